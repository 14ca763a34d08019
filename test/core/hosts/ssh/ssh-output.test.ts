/** Command output is collected the same way however it is chunked, with bounded size and no colour codes. */

import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Output, readInTurns } from '../../../../src/core/hosts/ssh/ssh-output.ts';

function read(chunks: readonly string[]): { text: string; lines: string[] } {
  const lines: string[] = [];
  const output = new Output((line) => lines.push(line));
  for (const chunk of chunks) output.push(chunk);
  return { text: output.end(), lines };
}

it('returns the same text and lines regardless of how command output is split into chunks', async () => {
  const chunk = fc.string({ unit: fc.constantFrom('a', 'ü', '🌙', '\n') });

  await fc.assert(
    fc.property(fc.array(chunk), (chunks) => {
      const whole = chunks.join('');

      const { text, lines } = read(chunks);

      expect(text).toBe(whole);
      expect(lines).toEqual(
        whole
          .replace(/\n$/, '')
          .split('\n')
          .slice(whole === '' ? 1 : 0),
      );
    }),
  );
});

it('keeps the beginning and end of long command output, and says how much was cut', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 1_000_000 }),
      fc.integer({ min: 1000, max: 300_000 }),
      (surplus, size) => {
        const whole = 'x'.repeat(512 * 1024) + 'y'.repeat(surplus) + 'z'.repeat(512 * 1024);
        const chunks = Array.from({ length: Math.ceil(whole.length / size) }, (_, n) =>
          whole.slice(n * size, (n + 1) * size),
        );

        const { text } = read(chunks);

        expect(text).toBe(
          `${'x'.repeat(512 * 1024)}\n… ${surplus} characters cut …\n${'z'.repeat(512 * 1024)}`,
        );
      },
    ),
    { numRuns: 20 },
  );
});

it('emits a very long line of output in pieces', () => {
  const { lines } = read(Array.from({ length: 30 }, () => '.'.repeat(10_000)));

  expect(lines.length).toBeGreaterThan(1);
  expect(lines.join('')).toBe('.'.repeat(300_000));
});

it('removes colour codes regardless of how the output is split into chunks', () => {
  // `osism` prints colours even without a terminal.
  const whole =
    '\u001b[32m2026-12-23 03:00:57\u001b[0m | \u001b[1mINFO    \u001b[0m | \u001b[1mTasks are LOCKED by dragon\u001b[0m\n';
  const said = '2026-12-23 03:00:57 | INFO     | Tasks are LOCKED by dragon';

  for (let cut = 0; cut <= whole.length; cut += 1)
    expect(read([whole.slice(0, cut), whole.slice(cut)])).toEqual({ text: `${said}\n`, lines: [said] });
});

it.each([1000, 65_537, 1_000_000])('logs only the last state of a progress bar, in chunks of %i', (size) => {
  const bar = Array.from({ length: 9001 }, (_, n) => `Downloading ${n} of 9000\r`).join('');
  const whole = `${bar}\u001b[K\r\nDone\r\n`;
  const chunks = Array.from({ length: Math.ceil(whole.length / size) }, (_, n) =>
    whole.slice(n * size, (n + 1) * size),
  );

  expect(read(chunks).lines).toEqual(['Downloading 9000 of 9000', 'Done']);
});

it('reads the output of many hosts one piece at a time, and loses none of it', async () => {
  let pieces = 0;
  const hosts = Array.from({ length: 5 }, () => new PassThrough({ highWaterMark: 2 ** 20 }));
  const ended = Promise.all(hosts.map((host) => once(host, 'end')));
  for (const host of hosts) {
    readInTurns(host, () => (pieces += 1));
    await nextTurn();
  }

  for (const host of hosts) for (let n = 0; n < 10; n += 1) host.write('line\n'.repeat(2000));
  for (const host of hosts) host.end();
  await nextTurn();

  expect(pieces).toBeLessThanOrEqual(6);
  await ended;
  expect(pieces).toBe(50);
});
