/** Heartbeat for external monitoring: a file or a URL that is updated only while the daemon is healthy. */

import { mkdir, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '../../common/errors.ts';
import type { Config } from '../config/read-config.ts';
import { readKeyFile } from '../config/read-key-file.ts';
import type { Log } from '../engine/job.ts';
import type { PeriodicTask } from '../engine/upkeep/periodic-tasks.ts';

/** The monitored daemon. */
export interface MonitoredDaemon {
  /** Why the daemon is unhealthy; undefined while it is healthy. */
  unhealthyReason(): Promise<string | undefined>;
  /** Name of the daemon in the file. */
  node(): string;
}

type Method = 'file' | 'url';

/**
 * Periodic tasks for the configured heartbeat; none without one. Logs when a problem begins and when it is over, not
 * its repetitions.
 */
export function heartbeatTasks(
  { heartbeat }: Pick<Config, 'heartbeat'>,
  daemon: MonitoredDaemon,
  log: Log,
): readonly PeriodicTask[] {
  if (heartbeat === undefined) return [];
  const { file, url, ca, everySeconds } = heartbeat;
  const methods: [Method, () => Promise<void>][] = [];
  if (file !== undefined) methods.push(['file', () => writeHeartbeat(file, daemon.node())]);
  if (url !== undefined) methods.push(['url', async () => call(await url.refresh(), ca)]);
  const reported = new Map<string, string>();

  /** Logs a problem once, and its end. */
  function report(what: string, why: string | undefined): void {
    const before = reported.get(what);
    if (why === undefined) {
      if (before !== undefined) log.info(`${what} works again`);
      reported.delete(what);
      return;
    }
    if (before === undefined) log.warn(`${what} failed`, { why });
    reported.set(what, why);
  }

  async function beat(): Promise<void> {
    const unhealthyReason = await daemon.unhealthyReason();
    report('the heartbeat', unhealthyReason);
    if (unhealthyReason !== undefined) return;
    for (const [method, send] of methods) {
      const failed = await send().then(() => undefined, messageOf);
      report(`the heartbeat ${method}`, failed);
    }
  }

  return [{ what: 'send heartbeat', everyMs: everySeconds * 1000, work: beat }];
}

/** Writes the file atomically, so that readers never see a partial line. */
async function writeHeartbeat(file: string, node: string): Promise<void> {
  const temporary = `${file}.${process.pid}`;
  await mkdir(dirname(file), { recursive: true });
  await writeFile(temporary, `${new Date().toISOString()} ${node}\n`);
  await rename(temporary, file);
}

async function call(url: string, ca: string | undefined): Promise<void> {
  const { ping } = await import('../channels/webhook.ts');
  await ping(url, ca && (await readKeyFile(ca)));
}
