/** How much of a command's output reaches the log. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { OutputLog } from '../../../src/core/steps/output-log.ts';

async function logged(count: number, maxBytes?: number, lines: string[] = []): Promise<string[]> {
  const write = (line: string) => void lines.push(line);
  {
    await using output = new OutputLog(
      { log: { info: write, warn: write, error: write }, async *searchLog() {} },
      maxBytes,
    );
    for (let n = 1; n <= count; n += 1) output.onLine('stdout', `${n}`);
  }
  return lines;
}

it('keeps 50,000 lines of command output in the log by default', async () => {
  expect(await logged(50_000)).toHaveLength(50_000);
});

it('logs the beginning and end of output that exceeds the limit, and says how much was omitted', async () => {
  expect(await logged(1000, 700)).toEqual([
    '1',
    '2',
    '3',
    expect.stringContaining('The output is long'),
    expect.stringContaining('995 lines of output are omitted'),
    '999',
    '1000',
  ]);
});

it.for([
  ['five hosts print 20,000 lines each', 5, 20_000],
  ['a hundred hosts print 200 lines each', 100, 200],
  ['the lines that were held back are written', 1, 100_000],
] as const)('lets other work run after a few hundred lines when %s', async ([, hosts, count]) => {
  const lines: string[] = [];
  let most = 0;

  const all = Promise.all(Array.from({ length: hosts }, () => logged(count, undefined, lines)));
  for (let before = 0; lines.length < hosts * count; before = lines.length) {
    await nextTurn();
    most = Math.max(most, lines.length - before);
  }
  await all;

  expect(most).toBeLessThanOrEqual(500);
});
