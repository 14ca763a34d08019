/** How much of a command's output reaches the log. */
import { expect, it } from 'vitest';
import { OutputLog } from '../../../src/core/steps/output-log.ts';

function logged(count: number, maxBytes?: number): string[] {
  const lines: string[] = [];
  const write = (line: string) => void lines.push(line);
  {
    using output = new OutputLog({ info: write, warn: write, error: write }, maxBytes);
    for (let n = 1; n <= count; n += 1) output.onLine('stdout', `${n}`);
  }
  return lines;
}

it('keeps 50,000 lines of command output in the log by default', () => {
  expect(logged(50_000)).toHaveLength(50_000);
});

it('logs the beginning and end of output that exceeds the limit, and says how much was omitted', () => {
  expect(logged(1000, 700)).toEqual([
    '1',
    '2',
    '3',
    expect.stringContaining('The output is long'),
    expect.stringContaining('995 lines of output are omitted'),
    '999',
    '1000',
  ]);
});
