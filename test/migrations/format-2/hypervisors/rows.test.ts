/** The converters for evidence, plans, forecasts and the record of morning mails. */
import { expect, it } from 'vitest';
import {
  convertClocks,
  convertEvidence,
  type OldClock,
} from '../../../../src/migrations/format-2/hypervisors/evidence.ts';
import { listMailedFacts } from '../../../../src/migrations/format-2/hypervisors/mailed-obstacles.ts';
import {
  convertForecast,
  convertPlan,
  type OldForecast,
  type OldHypervisor,
  type OldPlan,
} from '../../../../src/migrations/format-2/hypervisors/outlook.ts';

const [MON, TUE, WED] = ['2027-01-11T22:00:00.000Z', '2027-01-12T22:00:00.000Z', '2027-01-13T22:00:00.000Z'];

it.for([
  ['its own first check', { firstCheckedAt: MON, since: TUE }, MON],
  ['the start of its protection', { since: TUE }, TUE],
  ['the latest answer', {}, WED],
] as const)('takes %s as the earliest known check of a fix', ([, verdict, firstCheckedAt]) => {
  const row = convertEvidence({ answer: { at: WED, verdicts: { fix: verdict } } }, []);

  expect(row).toEqual({ at: WED, answer: { at: WED, verdicts: { fix: { ...verdict, firstCheckedAt } } } });
});

it('invents no time for a machine that has never answered', () => {
  expect(convertEvidence({}, [])).toEqual({});
});

const clock = (version: string | undefined, more: Partial<OldClock> = {}): OldClock => ({
  package: 'qemu',
  version,
  firstSeen: MON,
  replaces: '7.1',
  ...more,
});
const SNAPSHOT = clock('week+b2', { package: 'snapshot' });

it.for<[string, OldClock[], string[], OldClock[]]>([
  ['joins a rebuild and its source', [clock('7.2+b3'), clock('7.2', { firstSeen: TUE })], [], [clock('7.2')]],
  ['drops a rebuild of the source that was running', [clock('7.1+b3')], [], []],
  ['drops a rebuild whose source has been applied', [clock('7.2+b3')], ['7.2'], []],
  ['keeps a source version that was rolled back', [clock('7.2')], ['7.2'], [clock('7.2')]],
  ['keeps a hold without a version', [clock(undefined)], [], [clock(undefined)]],
  ['keeps the name of a snapshot', [SNAPSHOT], [], [SNAPSHOT]],
])('%s among the clocks of updates', ([, clocks, versions, expected]) => {
  const applied = versions.map((version) => ({ package: 'qemu', version }));

  expect(convertClocks(clocks, applied)).toEqual(expected);
});

const PLAN = { why: 'no room', bootId: 'a' };
const SEEN = { at: TUE, answer: { need: 'yes', bootId: 'a' } };
const UNEXPLAINED = { ...PLAN, at: TUE, reasons: [{ code: 'unexplained', facts: { finding: 'no room' } }] };
const KEPT = [{ code: 'servers-block' }, { code: 'breaker-open', facts: { name: 'live migration' } }];
const DERIVED = [
  { code: 'claimed' },
  { code: 'not-armed' },
  { code: 'breaker-open', facts: { name: 'reboot-hypervisors' } },
];

it.for<[string, OldPlan, OldHypervisor | undefined, OldPlan | undefined]>([
  ['has only a sentence', PLAN, SEEN, UNEXPLAINED],
  [
    'has derived reasons',
    { ...PLAN, reasons: [...DERIVED, ...KEPT] },
    SEEN,
    { ...PLAN, at: TUE, reasons: KEPT },
  ],
  ['is of another boot', { ...PLAN, bootId: 'b' }, SEEN, undefined],
  ['is of a need that has ended', PLAN, { at: TUE, answer: { need: 'no', bootId: 'a' } }, undefined],
  ['is of an unknown hypervisor', PLAN, undefined, undefined],
  ['is of a hypervisor that is enabled again', { ...PLAN, whileDisabled: true }, SEEN, undefined],
  [
    'is of one that is still disabled',
    { ...PLAN, whileDisabled: true },
    { ...SEEN, disabled: '' },
    UNEXPLAINED,
  ],
  ['has a time', UNEXPLAINED, undefined, UNEXPLAINED],
])('converts or drops a plan that %s', ([, row, seen, expected]) => {
  expect(convertPlan(row, seen)).toEqual(expected);
});

it.for<[string, Partial<OldForecast>, object]>([
  ['an end', { finishAt: WED, undated: ['hv2'] }, { dates: { hv1: Date.parse(WED) }, sections: [] }],
  ['only lines', { lines: ['', 'Blocked:', '  hv2: no room'] }, { dates: {}, sections: [] }],
  ['both already', { finishAt: WED, lines: ['a'], dates: {}, sections: [] }, {}],
])('gives dates and sections to a forecast that has %s', ([, given, added]) => {
  const row = { finishAt: null, lines: [], ...given };

  expect(convertForecast(row, ['hv1', 'hv2'])).toEqual({ ...row, ...added });
});

it('counts the obstacles of a hypervisor as told in the night in which it was named', () => {
  const ages = new Map<string, { since: Record<string, string>; reportedOn?: string }>([
    ['hv1', { since: { claimed: MON, 'passthrough 7f3a': MON }, reportedOn: '2027-01-12' }],
    ['hv2', { since: { claimed: MON } }],
  ]);

  expect(listMailedFacts(ages)).toEqual({ 'hv1 claimed': '2027-01-12', 'hv1 passthrough': '2027-01-12' });
});
