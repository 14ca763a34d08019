/** When the mail relay's failure ends a wait. The owner of the server `gpu` has been written to. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { ownerRulesOf, ownerSettings } from '../../../../../src/modules/hypervisors/options/owner-options.ts';
import type { AwaitedServer } from '../../../../../src/modules/hypervisors/reboot/waits/steps/read-consent-statuses.ts';
import { whyNobodyWasAsked } from '../../../../../src/modules/hypervisors/reboot/waits/steps/why-nobody-was-asked.ts';
import {
  NOTICE_RECEIPTS,
  type NoticeReceipt,
  OWNER_NOTICES,
} from '../../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { memoryScope } from '../../support/memory-scope.ts';

const NOW = '2027-01-13T02:00:00.000Z';

interface Story {
  readonly state?: NoticeReceipt['state'];
  readonly ageMs?: number;
  readonly work?: string;
  readonly otherwise?: string;
  /** The delivery of this wait's question, by server. */
  readonly deliveries?: Readonly<Record<string, string | undefined>>;
}

async function endOf({
  state = 'waiting',
  ageMs = 3 * HOUR_MS,
  work = 'wait',
  otherwise,
  deliveries = { gpu: 'sending' },
}: Story) {
  const postedAt = new Date(Date.parse(NOW) - ageMs).toISOString();
  const { scope } = memoryScope(NOW, [
    [NOTICE_RECEIPTS, 'mail', { state, postedAt, at: postedAt }],
    [OWNER_NOTICES, 'gpu', { receipt: 'mail', work: { kind: work, hypervisor: 'hv1' } }],
  ]);
  const servers = Object.entries(deliveries).map(
    ([id, kind]) => ({ server: { id }, notice: kind && { delivery: { kind } } }) as AwaitedServer,
  );
  const asking = ownerRulesOf({ owners: ownerSettings.owners.parse({ ask: true, otherwise }) });
  return (await whyNobodyWasAsked({ asking }, scope, servers))?.code;
}

it.each<[string, Story]>([
  ['the question has been in the outbox for three hours', {}],
  ['the relay has refused the question', { state: 'refused', deliveries: { gpu: 'undelivered' } }],
  ['another server has no owner', { deliveries: { other: 'no-owner', gpu: 'sending' } }],
])('ends a wait if %s', async (_, story) => {
  expect(await endOf(story)).toBe('question-not-sent');
});

it.each<[string, Story]>([
  ['the outage is short', { ageMs: 3 * HOUR_MS - 1 }],
  [
    'the relay has accepted the question, and it has bounced',
    { state: 'accepted', deliveries: { gpu: 'undelivered' } },
  ],
  ['another owner has got her question', { deliveries: { other: 'delivered', gpu: 'sending' } }],
  ['the site waits for servers to end anyway', { otherwise: 'wait' }],
  ['the mail was not about a wait', { work: 'reboot' }],
  ['the question was of an earlier wait', { deliveries: { gpu: undefined } }],
  ['the refusal is two days old', { state: 'refused', ageMs: 2 * DAY_MS }],
])('lets a wait go on if %s', async (_, story) => {
  expect(await endOf(story)).toBeUndefined();
});
