/** A real Prometheus, Alertmanager or node exporter for one test, on free loopback ports and in their own folders. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { machine, tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from './engine.ts';
import { freePort } from './ports.ts';

interface Monitor {
  readonly url: string;
  stop(): Promise<void>;
}

/** Left out on a machine that has them not: the test run names what it left untried. */
export const HAS_ALERTMANAGER = isHere('prometheus-alertmanager') && isHere('amtool');
export const HAS_PROMETHEUS = isHere('prometheus');
export const HAS_NODE_EXPORTER = isHere('prometheus-node-exporter');

export function startAlertmanager(
  config = 'route: { receiver: none }\nreceivers: [{ name: none }]\n',
): Promise<Monitor> {
  return start('prometheus-alertmanager', (dir, port) => [
    writeConfig(dir, config),
    `--storage.path=${dir}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--cluster.listen-address=',
  ]);
}

/** Without a `config` it scrapes nothing, so it knows what a query makes up itself. */
export function startPrometheus(config = 'global: {}\n'): Promise<Monitor> {
  return start('prometheus', (dir, port) => [
    writeConfig(dir, config),
    `--storage.tsdb.path=${dir}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ]);
}

/** It serves only this file of a collector. */
export function startNodeExporter(
  file: string,
  metrics: string,
  writtenAt: Date,
  { hasOldKernel = false } = {},
): Promise<Monitor> {
  return start('setarch', (dir, port) => {
    writeFileSync(join(dir, file), metrics);
    utimesSync(join(dir, file), writtenAt, writtenAt);
    return [
      machine(),
      // Linux then tells the program that its version is 2.6.
      ...(hasOldKernel ? ['--uname-2.6'] : []),
      'prometheus-node-exporter',
      '--collector.disable-defaults',
      '--collector.uname',
      '--collector.stat',
      '--collector.textfile',
      `--collector.textfile.directory=${dir}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ];
  });
}

/** Returns the flag that names the file. */
function writeConfig(dir: string, config: string): string {
  writeFileSync(join(dir, 'config.yml'), config);
  return `--config.file=${join(dir, 'config.yml')}`;
}

async function start(program: string, argsOf: (dir: string, port: number) => string[]): Promise<Monitor> {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-monitor-'));
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const child = spawn(program, argsOf(dir, port), {
    stdio: 'ignore',
  });
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  await eventually(`${program} to be ready`, async () => {
    const answer = await fetch(`${url}/-/ready`).catch(() => undefined);
    return answer?.ok;
  });
  return {
    url,
    async stop() {
      child.kill('SIGKILL');
      await ended;
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** `ask`: with what it ends well at once. */
export function isHere(program: string, ask = '--version'): boolean {
  return spawnSync(program, [ask], { stdio: 'ignore' }).status === 0;
}
