/** A failure that was not one of the checks keeps its words, and says what is still to repair. */
import { expect, it } from 'vitest';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import { explainPresentFailure } from '../../../../src/modules/hypervisors/obstacles/describe-outcome.ts';

const FAILURE = {
  verdict: Verdict.failed,
  at: 1,
  why: 'apt-get failed',
  kernel: '6.1',
  run: 'a',
  errors: 0,
  took: [],
};

it.each([
  [
    { kind: 'broken', why: 'the installation is unfinished' },
    'apt-get failed. The installation is unfinished',
  ],
  [{ kind: 'answers' }, 'apt-get failed'],
  [{ kind: 'healed' }, 'it passes its checks now'],
] as const)('after the check %o, a failed installation reads "%s"', (finding, text) => {
  expect(explainPresentFailure(FAILURE, { ...finding, failedAt: 1, since: 2, isEnabled: false })).toBe(text);
});
