/** A detached command keeps its output, and is not disturbed by the way in which it writes that. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ENDED, formatRequest } from '../../../src/core/steps/detached-script.ts';
import { DEFAULT_OUTPUT_BYTES } from '../../../src/core/steps/output-log.ts';

it('keeps a long output that begins with single lines, after which GNU dd prints a warning', () => {
  const HOME = mkdtempSync(join(tmpdir(), 'ns-'));
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  const command = 'echo 1; until [ -s "$HOME/.nightshift/record/log" ]; do sleep 0.01; done; seq 2 100000';
  const request = ['begin', 'record', '1 1 1', 'apart', '', `${DEFAULT_OUTPUT_BYTES} `, 'sh', '-c', command];

  const { stdout, stderr } = spawnSync('sh', {
    input: formatRequest(request),
    env: { ...process.env, HOME },
    encoding: 'utf8',
  });

  expect(stderr.trim()).toBe(`${ENDED}0`);
  expect(stdout.trim().split('\n').slice(1).map(Number)).toEqual(
    Array.from({ length: 100_000 }, (_, i) => i + 1),
  );
});
