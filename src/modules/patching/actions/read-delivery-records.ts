/** Reads what is known about mail that did not arrive, outside a run. */
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { REFUSALS } from '../../../core/mail/refusals.ts';
import { ADDRESSES } from '../../openstack/owners/delivery-problems.ts';
import type { DeliveryRecords } from '../../openstack/owners/undeliverable-addresses.ts';

export async function readDeliveryRecords(control: RunControl): Promise<DeliveryRecords> {
  const [marks, refusals] = await Promise.all([control.rows(ADDRESSES), control.rows(REFUSALS)]);
  return { marks, refusals };
}
