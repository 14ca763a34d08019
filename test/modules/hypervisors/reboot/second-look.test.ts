/** Which failed reboots the daemon resumes by itself. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { StepFailed } from '../../../../src/core/engine/errors.ts';
import {
  addUnanswered,
  deservesSecondLook,
  findStepToRepeat,
  findUnansweredStep,
  isOurBoot,
  nameSecondLook,
} from '../../../../src/modules/hypervisors/reboot/second-look.ts';
import { isLeftToDaemon } from '../../../../src/modules/hypervisors/tables/reboots.ts';

const CHECKS = 'prove hv1';
const reasonOf = (code: 'cloud-unavailable' | 'only-servers') => ({ code, facts: { finding: '' } });

it.for([
  ['its host did not answer', { isUnanswered: true }, CHECKS],
  ['OpenStack was away', { code: 'cloud-unavailable' }, CHECKS],
  ['our credential was refused', { code: 'credential-refused' }, CHECKS],
  ['its host came back different', { code: 'checks-failed' }, undefined],
] as const)('decides whether a step says nothing against its host if %s', ([, failure, expected]) => {
  expect(findUnansweredStep(new StepFailed(CHECKS, failure))).toBe(expected);
});

type Cause = 'host' | 'site';
type Failure = NonNullable<Parameters<typeof addUnanswered>[2]>;

/** The records after each of these failures of the checks, which are an hour apart. */
function failInTurn(causes: readonly Cause[], earlier?: Failure): Failure[] {
  let previous = earlier;
  return causes.map((cause, hour) => {
    const latest = { at: hour * HOUR_MS, wasSiteAway: cause === 'site' };
    previous = { at: 0, unansweredStep: CHECKS, unanswered: addUnanswered(CHECKS, latest, previous) };
    return previous;
  });
}

it.for([
  ['for the first time', undefined, false, true],
  ['after a failure at another step', 'state of hv1', false, true],
  ['for the second time', CHECKS, false, false],
  ["after a person's resume", undefined, true, false],
] as const)('decides on a second look at a step that got no answer %s', ([, earlier, resumed, expected]) => {
  const [failure] = failInTurn(['host'], { at: 0, unansweredStep: earlier });

  expect(deservesSecondLook(failure!, { resumed })).toBe(expected);
});

it.for<[Cause[], boolean]>([
  [['site', 'site'], true],
  [['site', 'host'], true],
  [['host', 'site'], true],
  [['site', 'host', 'site'], true],
  [['host', 'host'], false],
  [['host', 'site', 'host'], false],
  [['site', 'host', 'host'], false],
  [['host', 'host', 'site'], false],
  [Array<Cause>(5).fill('site'), true],
  [Array<Cause>(6).fill('site'), false],
])('counts only its own silences against a host: %j', ([causes, expected]) => {
  expect(deservesSecondLook(failInTurn(causes).at(-1)!, { resumed: false })).toBe(expected);
});

it('names a new retry for each outage, but none for a second failure of the host itself', () => {
  const keys = failInTurn(['host', 'site', 'site', 'host']).map((failure) => nameSecondLook(CHECKS, failure));

  expect(keys).toEqual(['', ', look 2', ', look 3', ', look 3'].map((end) => `fault-ended: ${CHECKS}${end}`));
});

it.for<[Cause[], boolean]>([
  [['site', 'site'], true],
  [['site', 'host'], false],
])('asks for no person within two hours of the latest outage: %j', ([causes, expected]) => {
  const run = 'reboot-hypervisors~20270112T223000Z';
  const record = { ...failInTurn(causes).at(-1)!, awaitsSecondLook: true, run } as const;

  expect(isLeftToDaemon(record, 2.5 * HOUR_MS)).toBe(expected);
});

it('looks again however often a freeze has kept it from enabling the host', () => {
  const failure = { ...failInTurn(['host', 'host']).at(-1), reason: reasonOf('only-servers') };

  expect(deservesSecondLook(failure, { resumed: false })).toBe(true);
});

const SILENT = { unansweredStep: CHECKS, awaitsSecondLook: true } as const;

it.for([
  ['its host did not answer', SILENT, CHECKS],
  ['it has failed for another reason', {}, undefined],
  ['it is left to a person', { unansweredStep: CHECKS }, undefined],
] as const)('decides where a run is resumed without a person if %s', ([, record, expected]) => {
  expect(findStepToRepeat(record)).toBe(expected);
});

const REBOOT = { key: 'reboot hv1', state: 'done', startedAt: new Date(0).toISOString() } as const;
const PASSED = { ...REBOOT, key: CHECKS, endedAt: new Date(HOUR_MS / 4).toISOString() };

it.for([
  ['two hours after our reboot', 2 * HOUR_MS, [REBOOT], true],
  ['later than that', 2 * HOUR_MS + 1, [REBOOT], false],
  ['late after a reboot whose outcome is unknown', 3 * HOUR_MS, [{ ...REBOOT, state: 'unknown' }], false],
  ['before it passed its checks', HOUR_MS / 5, [REBOOT, PASSED], true],
  ['again since it passed its checks', HOUR_MS, [REBOOT, PASSED], false],
  ['at an unknown time', undefined, [REBOOT], false],
  ['at any time, if the run has not rebooted it', undefined, [], true],
] as const)('decides whether to check a host that has booted %s', ([, bootedAt, journal, expected]) => {
  expect(isOurBoot('hv1', bootedAt, journal)).toBe(expected);
});
