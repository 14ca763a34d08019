/** Ends the stops that the failure of a hypervisor has caused, once it is back in service. For use inside a step. */

import { asSentence } from '../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Mail } from '../../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../../core/reports/operator-mail.ts';
import {
  causedBy,
  failureCause,
  isSinceLastReset,
  updateFailureCause,
  withoutCause,
} from '../../../harm/breakers/causes.ts';
import { endCause, openBreaker } from '../../../harm/breakers/steps/change-breakers.ts';
import { ALL_REBOOTS, describeStop } from '../../../names/breakers.ts';
import { type Update } from '../../../names/update.ts';
import { nameInOwnStop, updateBreaker } from '../../../tables/reboot-breakers.ts';
import { hasMissedUpdate, type RebootRecord } from '../../../tables/reboots.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { WAYS_BACK, type WayBack } from '../ways-back.ts';

/** `update` is the one that the failed run was to bring. Returns the breakers that this has closed. */
export async function endFailure(
  scope: StepScope,
  name: string,
  { at, ...update }: Pick<RebootRecord, keyof Update | 'at' | 'hostDid' | 'hasBootedOtherKernel'>,
  way: WayBack | undefined,
): Promise<string[]> {
  const cause = updateFailureCause(name, update);
  const closed = await endCause(scope, failureCause(name));
  if (way === undefined) return closed;
  if (WAYS_BACK[way].clearsKernel) return [...closed, ...(await endCause(scope, cause))];
  if (hasMissedUpdate(update)) return closed;

  // At a site without rings, only the breaker for all reboots has kept other hosts from this update.
  const breakers = await scope.table(BREAKERS).all();
  const isHeld = breakers.values().some(({ causes }) => causes?.some(({ faults }) => faults.includes(cause)));
  const breaker = updateBreaker(update);
  if (closed.includes(ALL_REBOOTS) && !isHeld && isSinceLastReset(breakers.get(breaker), at))
    await openBreaker(scope, breaker, {
      why: `${name} did not come up with ${nameInOwnStop(update)}`,
      causes: causedBy([cause]),
    });
  return closed;
}

/** Such a stop must not keep a person from finishing the update that would end it. */
export async function isStoppedOnlyBy(
  { table, now }: Pick<StepScope, 'table' | 'now'>,
  name: string,
  update: Update,
): Promise<boolean> {
  const breaker = await table(BREAKERS).get(updateBreaker(update));
  return (
    breaker?.state === 'open' &&
    withoutCause(breaker, updateFailureCause(name, update), now().getTime()).state !== 'open'
  );
}

/** Whoever was told of the failure is told of its end. */
export function backInServiceMail(
  site: MailSite,
  {
    name,
    why,
    way,
    isHandedOver,
  }: Pick<HypervisorResult, 'name' | 'why' | 'isHandedOver'> & { readonly way: WayBack | undefined },
  closed: readonly string[],
): Mail {
  const subject = `${name} ${isHandedOver ? 'has recovered, and stays disabled' : 'is back in service'}`;
  const sentences = [
    `${subject}${way === 'fell-back' ? '' : ', so there is nothing to do'}.`,
    way === 'updated' || way === 'fell-back' || isHandedOver
      ? asSentence(why)
      : 'A later campaign will reboot it.',
    ...closed.map((breaker) => asSentence(describeStop(breaker, 'no longer stopped'))),
  ];
  const actions = [{ label: 'To see what keeps it from its update, run', command: `nightshift why ${name}` }];
  const sections = way === 'fell-back' ? [{ key: 'next', items: [{ text: '', actions }] }] : [];
  return operatorMail(site, subject, { headline: sentences.join(' '), sections });
}
