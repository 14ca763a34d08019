/** When failed drains stop a campaign. */
import { expect, it } from 'vitest';
import { whyNoMoreDrains } from '../../../../src/modules/hypervisors/campaign/failed-drains.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import type { RebootOutcome } from '../../../../src/modules/hypervisors/reboot/reboot-outcome.ts';

type Ended = Pick<RebootOutcome, 'name' | 'verdict' | 'cancelled'>;

/** `b`: given back · `c`: given back, its run cancelled · `k`: given back, as on an earlier night · `d`: done · `h`: held. */
function worked(ends: string) {
  const verdicts = { b: 'given back', c: 'given back', k: 'given back', d: 'done', h: 'held' } as const;
  const outcomes = ends.split('').map(
    (end, i): Ended => ({
      name: `hv${i}`,
      verdict: verdicts[end as keyof typeof verdicts],
      ...(end === 'c' && { cancelled: true }),
    }),
  );
  const order = ends.split('').map((end, i) => ({
    name: `hv${i}`,
    ...(end === 'k' && { givenBackAt: '2026-11-23T23:00:00.000Z' }),
  }));
  return { outcomes, order };
}

const IN_A_ROW = '3 drains failed in a row, and the option maxGivenBack allows 2';

it.each([
  { what: 'no drain has finished', ends: '', why: null },
  { what: 'the allowed number of drains failed', ends: 'bb', why: null },
  { what: 'one drain more than allowed failed', ends: 'dbbb', why: IN_A_ROW },
  { what: 'drains succeeded between the failures', ends: 'bbdbbdbb', why: null },
  { what: 'a hypervisor was skipped between the failures', ends: 'bbhb', why: IN_A_ROW },
  { what: 'hypervisors that failed on earlier nights fail again', ends: 'kkkkkk', why: null },
  { what: 'a hypervisor that failed on an earlier night succeeds', ends: 'bbdbb', why: null },
  { what: 'a repeated failure occurs among new failures', ends: 'bkbkb', why: IN_A_ROW },
  { what: 'an operator has cancelled some drains', ends: 'bbcc', why: null },
])('decides whether failed drains stop the campaign when $what', ({ ends, why }) => {
  expect(whyNoMoreDrains(worked(ends), 2)).toBe(why);
});

it('stops the campaign at the first failed drain if no failures are allowed', () => {
  expect(whyNoMoreDrains(worked('b'), 0)).toBe(
    '1 drain failed in a row, and the option maxGivenBack allows 0',
  );
});

it('counts boot loaders that keep their old kernel only until some host has booted', () => {
  const ignored = { name: 'hv2', verdict: Verdict.returnedToService, code: 'kernel-ignored' } as const;

  expect(whyNoMoreDrains({ outcomes: [ignored], order: [] }, 0)).not.toBeNull();
  expect(
    whyNoMoreDrains({ outcomes: [{ name: 'hv1', verdict: Verdict.rebooted }, ignored], order: [] }, 0),
  ).toBeNull();
});
