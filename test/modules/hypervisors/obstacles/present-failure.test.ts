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

const REFUSED = 'hv04 was updated, but must not be rebooted. The next kernel lacks drivers. Install them';

it.each([
  ['the next kernel lacks drivers. Install them', REFUSED],
  [
    'the unit ovs has failed. The next kernel lacks drivers. Install them',
    `${REFUSED}. The unit ovs has failed.`,
  ],
  ['the installation is unfinished', `${REFUSED}. The installation is unfinished`],
])('adds only what is new if the check finds that %s', (faults, text) => {
  const finding = { kind: 'broken', why: `hv04 failed its checks. ${faults}`, findings: { faults } } as const;
  const check = { ...finding, failedAt: 1, since: 2, isEnabled: false };

  expect(explainPresentFailure({ ...FAILURE, why: REFUSED }, check)).toBe(text);
});
