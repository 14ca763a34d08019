/** Which stored runs continue after the upgrade, and what becomes of the others. */
import { expect, it } from 'vitest';
import type { StepRecord } from '../../../../src/core/engine/execution/journal.ts';
import { decideFate } from '../../../../src/migrations/format-2/runs/fates.ts';
import { missingFields } from '../../../../src/migrations/format-2/runs/records.ts';

type Fields = Record<string, string>;

const STEP: StepRecord = { n: 0, effect: 'idempotent', state: 'done', tries: 1, startedAt: '' };
const OLD = { state: 'waiting', acting: '1', jobVersion: '1', trigger: '{"kind":"cron"}' };
const REBOOT = { job: 'reboot-hypervisor' };
const BY_PERSON = { trigger: '{"kind":"cli","by":"kim"}' };
const WAIT = ['cordon hv1', 'begin to wait for hv1'];
const CONTINUES = { kind: 'continues' };
const INSTALLING = { running: { host: 'hv1' } } as Partial<StepRecord>;

function runWith(fields: Fields) {
  return { id: 'job~1', key: '', fields: { ...OLD, ...fields } };
}

function journalOf(keys: readonly string[], facts: Partial<StepRecord> = {}) {
  return new Map(keys.map((key) => [key, { ...STEP, ...facts }]));
}

it.each<[string, Fields, string[], object]>([
  ['a job of the site continues', { job: 'rotate-keys' }, ['rotate'], CONTINUES],
  ['a run of 0.10.0 continues', { ...REBOOT, jobVersion: '8' }, ['cordon hv1'], CONTINUES],
  [
    'a run that 0.10.0 has only continued ends',
    { ...REBOOT, jobVersion: '8', jobChanged: '1' },
    ['cordon hv1'],
    { kind: 'ends' },
  ],
  ['a campaign of 0.10.0 ends', { job: 'reboot-hypervisors', jobVersion: '7' }, ['plan'], { kind: 'ends' }],
  ['a run that has not begun continues', { job: 'drain-hypervisor' }, [], CONTINUES],
  ['a reboot that has not begun ends with its campaign', { ...REBOOT, attached: '1' }, [], { kind: 'ends' }],
  ['an interrupted drain is undone', REBOOT, ['cordon hv1'], { kind: 'ends', cleanup: true, tells: false }],
  [
    'a person hears of her own run',
    { ...REBOOT, ...BY_PERSON },
    ['cordon hv1'],
    { cleanup: true, tells: true },
  ],
  [
    'a reboot in doubt is not undone',
    { ...REBOOT, state: 'needs-decision' },
    ['reboot hv1'],
    { cleanup: false },
  ],
  [
    'stopped servers never wait',
    { ...REBOOT, state: 'needs-decision' },
    ['stop a off hv1'],
    { cleanup: true },
  ],
  ['a wait for owners that has not become a row is undone', REBOOT, WAIT, { cleanup: true }],
  ['a drain after such a wait is undone', REBOOT, [...WAIT, 'look at hv1 after the wait'], { cleanup: true }],
  [
    'a failed reboot is only marked',
    { ...REBOOT, state: 'failed', failedStep: 'a' },
    ['a'],
    { kind: 'marked' },
  ],
  ['a run that has succeeded stays as it is', { ...REBOOT, state: 'succeeded' }, ['a'], CONTINUES],
  ['a reservation keeps its end', { job: 'return-reserved' }, ['a'], CONTINUES],
  [
    'a deadline outlives its run',
    { job: 'watch-deadline', jobVersion: '5' },
    ['record the deadline'],
    { kind: 'ends', why: expect.stringContaining('still counts') },
  ],
  ['a check of all deadlines ends', { job: 'watch-deadline' }, ['a'], { kind: 'ends' }],
  ['an old platform upgrade waits for a person', { job: 'upgrade-osism' }, ['a'], { kind: 'asks' }],
  ['its dry run ends', { job: 'upgrade-osism', acting: '' }, ['a'], { kind: 'ends' }],
])('%s', (_, fields, keys, fate) => {
  expect(decideFate(runWith(fields), journalOf(keys))).toMatchObject(fate);
});

it('leaves a hypervisor to a person while packages are being installed on it', () => {
  expect(decideFate(runWith(REBOOT), journalOf(['install'], INSTALLING))).toMatchObject({ cleanup: false });
});

it('leaves a maintenance to its person, and names the next step', () => {
  expect(decideFate(runWith({ job: 'drain-hypervisor' }), journalOf(['cordon hv1']))).toEqual({
    kind: 'ends',
    why: expect.stringContaining('nightshift orphan return hv1'),
  });
});

it.each([
  ['hv07: done, rebooted in 2 min.', undefined],
  ['hv07: given back, db-1 did not move.', 'given back'],
  ['hv07: held, it is claimed.', 'held'],
  ['3 needed a reboot: 1 held, 2 done.', undefined],
])('a report with the headline "%s" gets the code %s', (headline, code) => {
  const { report } = missingFields(runWith({ report: JSON.stringify({ headline }) }), new Map());

  expect(report).toBe(code && JSON.stringify({ headline, code }));
});

it('stores the question of a run of 0.1.0', () => {
  const run = runWith({ waitingFor: 'an answer to "Go on?"' });
  const { questions = '' } = missingFields(run, journalOf(['approval look'], { state: 'begun' }));

  expect(JSON.parse(questions)).toMatchObject([{ key: 'look', question: 'Go on?' }]);
});
