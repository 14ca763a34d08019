/** What is kept of a failed command's output. */
import { expect, it } from 'vitest';
import { tailOf } from '../../../src/core/steps/output-tail.ts';

it('keeps the last 20 lines with text, and the blank lines between them', () => {
  const lines = Array.from({ length: 30 }, (_, n) => `line ${n}`);

  expect(tailOf({ stdout: lines.join('\n\n'), stderr: '' }).read()).toEqual({
    stdout: lines.slice(10).join('\n\n'),
    stderr: '',
  });
});

it('masks a secret wherever the text is cut', () => {
  for (let length = 1480; length < 1510; length += 1) {
    const tail = tailOf({ stdout: '', stderr: `ZZZZZZZZZZ${'.'.repeat(length)}` });

    const { stderr } = tail.read((text) => text.replaceAll('ZZZZZZZZZZ', '[secret]'));

    expect(stderr).not.toContain('Z');
    expect(stderr.length).toBeLessThanOrEqual(1501);
  }
});
