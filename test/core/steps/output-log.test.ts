/** How much of a command's output reaches the log. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { OutputLog } from '../../../src/core/steps/output-log.ts';

async function logged(count: number, maxBytes?: number, lines: string[] = []): Promise<string[]> {
  const write = (line: string) => void lines.push(line);
  {
    await using output = new OutputLog({ info: write, warn: write, error: write }, maxBytes);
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

it('lets other work run while it writes the lines that it has held back', async () => {
  const lines: string[] = [];

  const all = logged(100_000, undefined, lines);
  const before = lines.length;
  await nextTurn();

  expect(lines.length - before).toBeLessThanOrEqual(1000);
  expect((await all).length - before).toBeGreaterThan(40_000);
});
