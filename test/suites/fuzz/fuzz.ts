/**
 * `npm run test:fuzz -- [--seed N] [--runs N] [NAME…]`: feeds each parser random input, then checks that its CPU time
 * grows in proportion to the input. Finally it checks that the API refuses the largest wrong requests quickly and briefly.
 */
import '../../../src/use-modules.ts';
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import * as fc from 'fast-check';
import { openTestServer, type TestServerOptions } from '../../core/http/support/server.ts';
import { WRONG_REQUESTS } from '../../core/http/support/wrong-requests.ts';
import { watchLongestBlock } from '../../support/longest-block.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { feed, numbered, PARSERS, type Parser } from './parsers.ts';
import { neverCrashes } from './random-inputs.ts';

/** In characters. Each is four times the last, so linear time grows by 4 and quadratic time by 16. */
const SIZES = [500, 2000, 8000, 32_000, 128_000];
const MAX_GROWTH = 10;
/** Ratios of shorter times say more about the garbage collector than about the parser. */
const NOISE_MS = 40;
/** Work of more than 100 ms must not run on the thread that renews the leases. */
const REFUSAL = { ms: 100, characters: 10_000 };

const { values, positionals: names } = parseArgs({
  allowPositionals: true,
  options: { seed: { type: 'string' }, runs: { type: 'string', default: '2000' } },
});
const seed = Number(values.seed ?? randomInt(2 ** 31));
const isWanted = (name: string) => names.length === 0 || names.some((part) => name.includes(part));

console.log(`Seed ${seed}`);
for (const parser of PARSERS.filter(({ name }) => isWanted(name))) {
  const faults = await fc.assert(neverCrashes(parser), { seed, numRuns: Number(values.runs) }).then(
    (): string[] => [],
    (error: Error) => [`crashes with ${String(error.cause)}: ${error.message.slice(0, 700)}`],
  );
  let slowestMs = 0;
  let blockedMs = 0;
  for (const frame of parser.frames)
    for (const piece of parser.pieces) {
      const { ms, fault, longestBlockMs = 0 } = await measureGrowth(parser, frame, piece);
      blockedMs = Math.max(blockedMs, longestBlockMs);
      slowestMs = Math.max(slowestMs, ms);
      if (fault !== undefined)
        faults.push(
          `${fault}: ${JSON.stringify(piece.slice(0, 30))} repeated after ${JSON.stringify(frame[0].slice(-30))}`,
        );
    }
  console.log(
    `${faults.length === 0 ? 'ok    ' : 'FAILED'} ${parser.name}: the slowest input took ${slowestMs.toFixed(0)} ms, and the longest block of the event loop ${blockedMs.toFixed(0)} ms`,
  );
  for (const fault of faults) console.log(`         ${fault}`);
  if (faults.length > 0) process.exitCode = 1;
}
if (isWanted('requests')) await measureRequests();

/** Stops at the first fault, because the next size could take minutes. */
async function measureGrowth(
  parser: Parser,
  [before, after]: Parser['frames'][number],
  piece: string,
): Promise<{ ms: number; longestBlockMs?: number; fault?: string }> {
  const inputOf = (size: number) =>
    before + numbered(Array.from({ length: Math.ceil(size / piece.length) }, () => piece)) + after;
  let previousMs = Number.POSITIVE_INFINITY;
  let longestBlockMs = 0;
  for (const size of SIZES) {
    const text = inputOf(size);
    const isTooSlow = (ms: number) => ms > NOISE_MS && ms > MAX_GROWTH * previousMs;
    let ms: number;
    try {
      const endWatch = watchLongestBlock();
      ms = await cpuMs(() => feed(parser, text)).finally(() => (longestBlockMs = endWatch()));
      if (isTooSlow(ms)) [previousMs, ms] = await measureInTurns(parser, inputOf(size / 4), text);
    } catch (error) {
      return { ms: 0, fault: `crashes at ${size} characters (${String(error).slice(0, 100)})` };
    }
    if (isTooSlow(ms))
      return {
        ms,
        fault: `${ms.toFixed(0)} ms at ${size} characters, ${(ms / previousMs).toFixed(0)} times as long as a quarter of that`,
      };
    previousMs = ms;
  }
  return { ms: previousMs, longestBlockMs };
}

/** Returns the pair of times with the median ratio. A machine's speed varies, so only neighbouring times compare. */
async function measureInTurns(parser: Parser, small: string, large: string): Promise<[number, number]> {
  const pairs: [number, number][] = [];
  for (let i = 0; i < 5; i += 1)
    pairs.push([await cpuMs(() => feed(parser, small)), await cpuMs(() => feed(parser, large))]);
  return pairs.toSorted((a, b) => a[1] / a[0] - b[1] / b[0])[2]!;
}

/** The times include the client, which runs in this process. */
async function measureRequests(): Promise<void> {
  const server = await openTestServer({
    jobs: REBOOT_JOBS as unknown as NonNullable<TestServerOptions['jobs']>,
    durable: true,
  });
  try {
    for (const [name, { path, ...request }] of Object.entries(WRONG_REQUESTS)) {
      const { status, text } = await server.ask(path, request);
      const times: number[] = [];
      for (let i = 0; i < 5; i += 1) times.push(await cpuMs(() => server.ask(path, request)));
      const median = times.toSorted((a, b) => a - b)[2]!;
      const isOk = status >= 400 && median < REFUSAL.ms && text.length < REFUSAL.characters;
      if (!isOk) process.exitCode = 1;
      console.log(
        `${isOk ? 'ok    ' : 'FAILED'} a request with ${name}: ${status} after ${median.toFixed(0)} ms, ${text.length} characters`,
      );
    }
  } finally {
    await server.close();
  }
}

/** Of this thread, which is the one that holds leases. */
async function cpuMs(work: () => Promise<unknown>): Promise<number> {
  const start = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(start);
  return (user + system) / 1000;
}
