/** Operator actions on undeliverable mail addresses, shared by the command line and the API. */

import { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { defineAction, Why } from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import type { DeliveryProblem } from '../../openstack/owners/delivery-problems.ts';
import { ADDRESSES, DeliveryProblemSchema } from '../../openstack/owners/delivery-problems.ts';
import { addressKey, presentMarks } from '../../openstack/owners/undeliverable-addresses.ts';
import { readDeliveryRecords } from './read-delivery-records.ts';

const AddressSchema = z
  .object({ address: z.string(), ...DeliveryProblemSchema.shape })
  .meta({ id: 'Address', description: 'A mail address that bounced a mail or reported it as spam' });
type ShownAddress = RecordOf<typeof AddressSchema>;

export const LIST_ADDRESSES = defineAction({
  id: 'addresses',
  route: ['GET', '/addresses', 'List undeliverable mail addresses, newest first'],
  result: z.array(AddressSchema),
  run: (_, { control, now }) => listAddresses(control, now),
  description:
    'Lists addresses that rejected or bounced a mail, or reported it as spam, newest first. Addresses that bounced receive no more mail, and operators are notified of the mail that could not be sent.',
  print(addresses) {
    if (addresses.length === 0) return ['No undeliverable addresses.'];
    const rows = addresses.map(({ address, state, since, retryAt, why }) => [
      address,
      state,
      { at: since },
      state === 'bounced' && retryAt !== undefined ? { at: retryAt } : null,
      why,
    ]);
    const hint = "To resume mail to an address, run: nightshift address clear ADDRESS --reason '…'";
    return [{ columns: ['address', 'state', 'since', 'next try', 'why'], rows }, '', hint];
  },
});

export const CLEAR_ADDRESS = defineAction({
  id: 'clearAddress',
  history: 'It concerns a person, and no host.',
  route: ['POST', '/addresses/:address/clear', 'Resume mail to an address; past bounces are ignored'],
  params: z.object({ address: z.string().min(1) }),
  body: z.strictObject({
    why: Why.describe('Why mail to the address could not be delivered, and how that was fixed'),
  }),
  result: AddressSchema,
  run: (input, { control, by, now }) => clearAddress(control, { ...input, by }, now),
  description:
    'Resumes sending mail to an address. Past bounces are ignored, but a new bounce blocks the address again.',
  print: ({ address, why }) => [`${quoteReason(`${address} will receive mail again`, why)}.`],
});

/** All marked addresses, the latest first. */
export async function listAddresses(control: RunControl, now: Date): Promise<readonly ShownAddress[]> {
  const rows = presentMarks(await readDeliveryRecords(control), now);
  return [...rows]
    .map(([address, mark]) => ({ address, ...mark }))
    .filter(({ state }) => state !== 'clear')
    .toSorted((a, b) => b.since.localeCompare(a.since) || a.address.localeCompare(b.address));
}

/** Resumes mail to an address; bounces from before `now` no longer count. Throws `RefusedError` if it is not marked. */
async function clearAddress(
  control: RunControl,
  { address, by, why }: { readonly address: string; readonly by: string; readonly why: string },
  now: Date,
): Promise<ShownAddress> {
  const key = addressKey(address);
  const marked = (await listAddresses(control, now)).map((one) => one.address);
  if (!marked.includes(key)) throw new RefusedError(notMarkedMessage(key, marked));
  const value: DeliveryProblem = { state: 'clear', since: now.toISOString(), why, source: 'person', by };
  await control.setRow({ table: ADDRESSES, key, value }, { by, why, did: `resumed mail to ${key}` });
  return { address: key, ...value };
}

function notMarkedMessage(address: string, marked: readonly string[]): string {
  const meant = didYouMean(address, marked);
  const hint = meant === undefined ? 'Nothing was changed.' : `Did you mean ${meant}?`;
  return `${JSON.stringify(address)} is not marked as undeliverable. ${hint}`;
}
