/** What the guards before a shutdown look up: a row for each key, and for each condition. */
import { expect, it } from 'vitest';
import type { Context } from '../../../../../../src/core/context.ts';
import type { Json } from '../../../../../../src/core/engine/job.ts';
import { whyNoticeForbids } from '../../../../../../src/modules/hypervisors/notices/steps/notice-guard.ts';
import {
  type DrainPolicy,
  LIVE_ONLY,
} from '../../../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import {
  NOTICE_RECEIPTS,
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  OWNER_REFUSALS,
} from '../../../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { REBOOTS } from '../../../../../../src/modules/hypervisors/tables/reboots.ts';
import { SERVER_MOVES } from '../../../../../../src/modules/hypervisors/tables/servers.ts';
import { ADDRESSES } from '../../../../../../src/modules/openstack/owners/delivery-problems.ts';
import { OWNER_REPLIES } from '../../../../../../src/modules/openstack/owners/tables.ts';
import { hypervisor, server } from '../../../../../support/builders.ts';
import { memoryScope, type StoredRow } from '../../../support/memory-scope.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n)).toISOString();

const GPU = server('gpu', 'hv1');
const OWNER = 'Ann@example.org';
const NOTICE = { email: OWNER, by: 'user', at: day(10), run: 'r', receipt: 'mail-1' };
const RESTART = { hypervisor: 'hv1', from: day(13), until: day(20), receipt: 'mail-1' };

type Changes = Readonly<Record<string, Json | undefined>>;

const receipt = (key: string, state: string, at = day(10)): StoredRow => [
  NOTICE_RECEIPTS,
  key,
  { state, at },
];
const bounce = (address: string): StoredRow => [ADDRESSES, address, { state: 'bounced', since: day(11) }];
const reboot = (name: string, verdict: string, n: number): StoredRow => [
  REBOOTS,
  name,
  { verdict, at: day(n) },
];
const move = (id: string, how: string, n: number): StoredRow => [
  SERVER_MOVES,
  id,
  [{ how, endedAt: day(n) }],
];
const refusal = (id: string): StoredRow => [OWNER_REFUSALS, id, { why: 'no', at: day(11) }];

function outcome(id: string, kind: string, noticeAt = NOTICE.at): StoredRow {
  return [OWNER_NEWS, newsKey('outcome', id), { entry: { kind }, at: day(12), noticeAt }];
}

function putOffTo(n: number): StoredRow {
  return [OWNER_NOTICES, 'gpu', { ...NOTICE, restart: { ...RESTART, putOff: { at: day(11), to: day(n) } } }];
}

/** By default, the owner asks for the server to keep running for another week. */
function reply(changes: Changes = {}, id = 'reply-1'): StoredRow {
  const asked = { id, at: day(11), askedAt: day(10), from: OWNER, topic: 'reboot', server: { id: 'gpu' } };
  return [OWNER_REPLIES, id, { ...asked, answer: 'more-time', time: day(21), ...changes }];
}

/** Asks on day 14, at a site whose notice period is two days. */
async function mayStop(rows: readonly StoredRow[], agreed?: DrainPolicy['agreed']): Promise<boolean> {
  const cloud = {
    trackedFleet: async () => ({ hypervisors: [hypervisor('hv1')], servers: [GPU], groups: [] }),
    owners: async () => ({ gpu: { email: OWNER, by: 'user' } }),
    memberships: async () => ({}),
    projectContacts: async () => ({}),
    mayHaveEncryptedVolume: async () => false,
  };
  const policy = { ...LIVE_ONLY, owners: { ask: false, noticeHours: 48 }, agreed };
  const { scope } = memoryScope(day(14), [receipt('mail-1', 'accepted'), ...rows]);
  return (await whyNoticeForbids({ cloud } as unknown as Context<unknown>, scope, GPU, policy)) === undefined;
}

const FOR_EVERY_NOTICE: [string, StoredRow[], boolean][] = [
  ['nothing has happened since', [], true],
  ['the relay has refused the mail', [receipt('mail-1', 'refused')], false],
  ['the relay has refused another mail', [receipt('mail-2', 'refused')], true],
  ['the relay accepted the mail only yesterday', [receipt('mail-1', 'accepted', day(13))], false],
  ['the mail has bounced', [bounce('ann@example.org')], false],
  ['a mail to somebody else has bounced', [bounce('bob@example.org')], true],
  ['the server has been stopped since', [move('gpu', 'stop', 12)], false],
  ['the server has been migrated cold since', [move('gpu', 'cold', 12)], false],
  ['the server has been live-migrated since', [move('gpu', 'live', 12)], true],
  ['the server was stopped before', [move('gpu', 'stop', 9)], true],
  ['another server has been stopped since', [move('web', 'stop', 12)], true],
  ['its owner has read that it is called off', [outcome('gpu', 'called-off')], false],
  ['its owner has read that it is postponed', [outcome('gpu', 'postponed')], false],
  ['an earlier notice was called off', [outcome('gpu', 'called-off', day(3))], true],
  ['the notice for another server was called off', [outcome('web', 'called-off')], true],
];

it.for<[string, StoredRow[], boolean]>([
  ...FOR_EVERY_NOTICE,
  ['it was about the last resort', [[OWNER_NOTICES, 'gpu', { ...NOTICE, restart: RESTART }]], false],
])('decides whether the notice for a drain policy allows a shutdown if %s', async ([, rows, expected]) => {
  expect(await mayStop([[OWNER_NOTICES, 'gpu', NOTICE], ...rows])).toBe(expected);
});

it.for<[string, StoredRow[], boolean]>([
  ...FOR_EVERY_NOTICE,
  [
    'it was about another hypervisor',
    [[OWNER_NOTICES, 'gpu', { ...NOTICE, restart: { ...RESTART, hypervisor: 'hv2' } }]],
    false,
  ],
  [
    'it went to an earlier owner',
    [[OWNER_NOTICES, 'gpu', { ...NOTICE, email: 'bob@example.org', restart: RESTART }]],
    false,
  ],
  ['a neighbour has put it off until today', [putOffTo(14)], true],
  ['a neighbour has put it off until tomorrow', [putOffTo(15)], false],
  ['a neighbour has put it off beyond its nights', [putOffTo(21)], false],
  ['its hypervisor was last rebooted before it', [reboot('hv1', 'done', 4)], true],
  ['its hypervisor could not be drained since', [reboot('hv1', 'given back', 13)], true],
  ['its hypervisor has been rebooted since', [reboot('hv1', 'done', 13)], false],
  ['another hypervisor has been rebooted since', [reboot('hv2', 'done', 13)], true],
  ['its owner has asked for more time', [reply()], false],
  ['its owner has asked for more time for another server', [reply({ server: { id: 'web' } })], true],
  ['its owner has asked for more time to patch it', [reply({ topic: 'patch' })], true],
  ['somebody else has asked for more time', [reply({ from: 'bob@example.org' })], true],
  [
    'its owner has withdrawn that request',
    [reply(), reply({ at: day(12), answer: 'may-stop', time: day(12) }, 'reply-2')],
    true,
  ],
  ['an operator has recorded a refusal', [refusal('gpu')], false],
  ['an operator has recorded a refusal for another server', [refusal('web')], true],
])('decides whether the notice of the last resort allows a shutdown if %s', async ([, rows, expected]) => {
  const notice: StoredRow = [OWNER_NOTICES, 'gpu', { ...NOTICE, restart: RESTART }];

  expect(await mayStop([notice, ...rows], { gpu: { by: 'notice' } })).toBe(expected);
});

it('does not take the notice for one server as one for another', async () => {
  const other: StoredRow = [OWNER_NOTICES, 'web', { ...NOTICE, restart: RESTART }];

  expect(await mayStop([[OWNER_NOTICES, 'web', NOTICE]])).toBe(false);
  expect(await mayStop([other], { gpu: { by: 'notice' } })).toBe(false);
});

it.for([
  ['link', true],
  ['operator', true],
  ['owner', false],
] as const)('decides whether consent by %s survives a notice that has bounced', async ([by, expected]) => {
  const rows: StoredRow[] = [[OWNER_NOTICES, 'gpu', NOTICE], bounce('ann@example.org')];

  expect(await mayStop(rows, { gpu: { by } })).toBe(expected);
});
