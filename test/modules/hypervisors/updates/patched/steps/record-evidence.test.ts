/** What a check stores for the standing rule, and which rows it clears. */
import { expect, it } from 'vitest';
import type { Clients } from '../../../../../../src/core/context.ts';
import { FIX_EVIDENCE, FIX_WATCHES } from '../../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import {
  endedRecordsTable,
  RECENT_UPDATES,
} from '../../../../../../src/modules/hypervisors/tables/security-updates.ts';
import { pruneEvidence } from '../../../../../../src/modules/hypervisors/updates/patched/steps/prune-evidence.ts';
import { beginCheck } from '../../../../../../src/modules/hypervisors/updates/patched/steps/record-evidence.ts';
import { memoryScope, type StoredRow } from '../../../support/memory-scope.ts';
import { hostRunning } from '../../../support/stored-facts.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n)).toISOString();

const SITE = { patchWithin: '7d' } as Clients;
const [OLD, NEW] = ['6.1.76-1', '6.1.119-1'];
const UPDATE = { package: 'kernel', version: NEW, firstSeen: day(3) };
const APPLIED = { ...UPDATE, machine: 'hv1', due: day(10), runningSince: day(5), running: NEW };
const APPLIED_KEY = `hv1 kernel ${NEW} ${day(3)}`;
const JANUARY = endedRecordsTable(Date.parse(day(5)));

function waitingForUpdate(name: string): StoredRow {
  const updates = { open: [{ ...UPDATE, stage: 'installed' }] };
  const answer = { at: day(4), verdicts: {}, atBoot: {}, updates };
  return [FIX_EVIDENCE, name, { at: day(4), answer, records: [{ ...UPDATE, due: day(10) }] }];
}

/** Checks hv1 on 9 February. */
async function check(running: string, rows: readonly StoredRow[]) {
  const { scope, stored } = memoryScope(day(40), rows);
  (await beginCheck(SITE, scope, 'hv1')).recordAnswer(hostRunning(running), {});
  return stored;
}

it('records an update in the month in which it is first seen running, with its due date', async () => {
  const stored = await check(NEW, [waitingForUpdate('hv1')]);

  const applied = { ...APPLIED, runningSince: day(40) };
  expect(stored(endedRecordsTable(Date.parse(day(40))))).toMatchObject({ [APPLIED_KEY]: applied });
  expect(stored(RECENT_UPDATES)).toMatchObject({ hv1: [{ ...UPDATE, runningSince: day(40) }] });
  expect(stored(FIX_EVIDENCE)).toMatchObject({ hv1: { answer: { updates: { open: [] } } } });
});

it('ends the record of an update that has left the repositories, and keeps its due date', async () => {
  const { scope, stored } = memoryScope(day(20), [waitingForUpdate('hv1')]);
  const repositories = {
    kind: 'known',
    pending: [],
    offered: {},
    listsAge: 0,
    contentAt: Date.parse(day(19)),
  } as const;

  (await beginCheck(SITE, scope, 'hv1')).recordAnswer({ ...hostRunning(OLD), repositories }, {});

  expect(Object.values(stored(JANUARY))).toMatchObject([
    { due: day(10), endedAt: day(20), endReason: 'withdrawn' },
  ]);
});

it('does not take the open update of another machine', async () => {
  expect((await check(NEW, [waitingForUpdate('hv2')]))(RECENT_UPDATES)).toEqual({});
});

it.for([
  ['has gone back to the old kernel', OLD, 'hv1', true],
  ['is still running it', NEW, 'hv1', false],
  ['never had it, unlike another machine', OLD, 'hv2', false],
] as const)(
  'decides whether an update is open again if the machine %s',
  async ([, running, owner, isOpen]) => {
    const stored = await check(running, [
      [RECENT_UPDATES, owner, [APPLIED]],
      [JANUARY, APPLIED_KEY, APPLIED],
    ]);

    const [open, applied] = isOpen ? [[UPDATE], []] : [[], [APPLIED]];
    expect(stored(FIX_EVIDENCE)).toMatchObject({ hv1: { answer: { updates: { open } } } });
    expect([Object.values(stored(JANUARY)), stored(RECENT_UPDATES)[owner]]).toEqual([[APPLIED], applied]);
  },
);

it('keeps the last answer, and the doubt after a failed reboot, while the machine does not answer', async () => {
  const { scope, stored } = memoryScope(day(9), [waitingForUpdate('hv1')]);

  (await beginCheck(SITE, scope, 'hv1')).recordFailure({ kind: 'no-answer', afterReboot: true });
  (await beginCheck(SITE, scope, 'hv1')).recordFailure({ kind: 'no-answer' });

  expect(stored(FIX_EVIDENCE)).toMatchObject({
    hv1: { at: day(9), answer: { at: day(4) }, failure: { afterReboot: true }, records: [UPDATE] },
  });
});

it('dates a check no earlier than the one before, even if the clock was set back', async () => {
  const { scope, stored } = memoryScope(day(1), [waitingForUpdate('hv1')]);

  (await beginCheck(SITE, scope, 'hv1')).recordFailure({ kind: 'no-answer' });

  expect(stored(FIX_EVIDENCE)).toMatchObject({ hv1: { at: day(4) } });
});

it.for([
  ['is listed, and has not been checked for months', SITE, ['hv1'], 90, true],
  ['has not been listed for a few weeks', SITE, [], 33, true],
  ['has not been listed for over a month', SITE, [], 35, false],
] as const)(
  'decides whether to keep the evidence of a machine that %s',
  async ([, site, listed, n, isKept]) => {
    const { scope, stored } = memoryScope(day(n), [
      waitingForUpdate('hv1'),
      [RECENT_UPDATES, 'hv1', [APPLIED]],
    ]);

    await pruneEvidence(site, scope, listed);

    expect(['hv1' in stored(FIX_EVIDENCE), 'hv1' in stored(RECENT_UPDATES)]).toEqual([isKept, isKept]);
  },
);

it('keeps the evidence of a site that no longer has a rule, and forgets its applied updates', async () => {
  const { scope, stored } = memoryScope(day(5), [
    waitingForUpdate('hv1'),
    [RECENT_UPDATES, 'hv1', [APPLIED]],
  ]);

  await pruneEvidence({} as Clients, scope, ['hv1']);

  expect([Object.keys(stored(FIX_EVIDENCE)), stored(RECENT_UPDATES)]).toEqual([['hv1'], {}]);
});

it('forgets the reports on a fix that is no longer required', async () => {
  const { scope, stored } = memoryScope(day(5), [
    [FIX_WATCHES, 'kept', { since: 1 }],
    [FIX_WATCHES, 'removed', { since: 2 }],
  ]);

  await pruneEvidence({ fixes: { kept: {} } } as unknown as Clients, scope, []);

  expect(Object.keys(stored(FIX_WATCHES))).toEqual(['kept']);
});
