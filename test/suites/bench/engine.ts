/**
 * Benchmark of the engine's overhead and takeover time against the figures in the manual, on a Redis that fsyncs every
 * write.
 *
 *   node test/suites/bench/engine.ts [--json] [--only steps | takeover | instants | daemon | migration]
 *
 * Exit codes: 0 all targets are met, 1 one is missed.
 */
import { parseArgs } from 'node:util';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import { redisServer } from '../../core/engine/support/redis-server.ts';
import { type Figure, machineWith, renderMeasured } from './figures.ts';
import { measureIdleDaemon } from './idle-daemon.ts';
import { measureInstants } from './instants.ts';
import { exitCodeOf } from './size.ts';
import { measureSteps } from './step-ratio.ts';
import { measureTakeOver } from './takeover.ts';

const { values } = parseArgs({ options: { json: { type: 'boolean' }, only: { type: 'string' } } });
const server = await redisServer();
const redis = await openRedis({ url: server.socket, stateDir: server.dir, onError: () => {} });

const parts: Readonly<Record<string, () => Promise<Figure[]>>> = {
  steps: () => measureSteps(redis, server.dir),
  takeover: measureTakeOver,
  instants: measureInstants,
  daemon: () => measureIdleDaemon(server.socket),
  // Loaded late, because it brings all modules into this process.
  migration: async () => (await import('./migration-time.ts')).measureMigration(),
};

const figures: Figure[] = [];
try {
  for (const [name, measure] of Object.entries(parts)) {
    if (values.only !== undefined && values.only !== name) continue;
    console.error(`Measuring: ${name}.`);
    figures.push(...(await measure()));
  }
  const measured = { machine: machineWith(await versionOf()), figures };
  console.log(values.json ? JSON.stringify(measured, undefined, 2) : renderMeasured(measured));
} finally {
  await redis.close();
  await server.remove();
}
process.exitCode = exitCodeOf({ missed: figures.some(({ met }) => met === false) });

async function versionOf(): Promise<string> {
  const connection = redis.connect();
  const info = await connection.info('server');
  connection.disconnect();
  return /redis_version:(\S+)/.exec(info)?.[1] ?? 'unknown';
}
