/** A daemon that runs one job on real machines, driven through the command line. Its operators have a mail folder. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isOver, type RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../../support/engine.ts';
import { openSite } from '../../../support/nightshift.ts';
import type { Machines } from './machines.ts';

/** Time limit for a test on real machines, which may be busy. */
export const PLATFORM_MS = 20 * 60_000;
const POLL_MS = 2000;
/** Each look starts a process, so a long run is looked at less often. */
const SLOWEST_POLL_MS = 15_000;

export type JobDaemon = Awaited<ReturnType<typeof startJobDaemon>>;

/** No test waits a night for the members that follow the first one. */
const WITHOUT_TRIAL = '\n  reboot-hypervisors: { options: { ringDays: 0 } }';

export async function startJobDaemon({ ssh }: Machines, job: string, options: object) {
  const site = await openSite({
    settings: `  ${job}: ${JSON.stringify({ armed: true, options })}${job === 'roll-services' ? WITHOUT_TRIAL : ''}
ssh: ${JSON.stringify(ssh)}
operators: { mail: [ops@example.org] }`,
  });
  let daemon = site.start('daemon');
  // Without a daemon, the command line would execute the run itself.
  await eventually('the daemon', async () => existsSync(join(site.dir, 'state/daemon.json')), PLATFORM_MS);
  await daemon.says('http://');

  async function start(...args: readonly string[]): Promise<string> {
    return (await site.json<RunRecord>('run', job, ...args)).id;
  }

  /** Waits until the run has ended, or `is` holds. */
  function until(id: string, is: (run: RunRecord) => boolean = () => false): Promise<RunRecord> {
    let looks = 0;
    const look = async () => {
      const run = await site.json<RunRecord>('show', id);
      if (run.id !== id) throw new Error(`run ${id} cannot be shown: ${JSON.stringify(run)}`);
      return isOver(run.state) || is(run)
        ? run
        : pause(Math.min(++looks * POLL_MS, SLOWEST_POLL_MS), undefined);
    };
    return eventually(`run ${id}`, look, PLATFORM_MS);
  }

  return {
    nightshift: site.nightshift,
    start,
    until,
    run: async (...args: readonly string[]) => until(await start(...args)),
    /** Kills the daemon and starts another. */
    async crash(): Promise<void> {
      daemon.child.kill('SIGKILL');
      await daemon.ended;
      daemon = site.start('daemon');
    },
    /** Waits for a mail that contains this text. */
    mail(text: string): Promise<string> {
      const folder = join(site.dir, 'state/mail');
      return eventually(`a mail with "${text}"`, async () =>
        (existsSync(folder) ? readdirSync(folder) : [])
          .filter((file) => file.endsWith('.eml'))
          .map((file) => readFileSync(join(folder, file), 'utf8').replaceAll(/=\r?\n/g, ''))
          .find((mail) => mail.includes(text)),
      );
    },
    [Symbol.asyncDispose]: () => site.close(),
  };
}
