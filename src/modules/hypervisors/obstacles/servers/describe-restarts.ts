/**
 * With `owners.otherwise: restart`, a server that cannot be moved is restarted after a notice, as a last resort. This
 * file words the planned restarts, and the reasons why a server must not be restarted that way.
 */
import { formatCount, formatList } from '../../../../common/format.ts';
import { type ReportText, reportText } from '../../../../core/reports/text.ts';
import type { Reason } from '../../names/reason.ts';
import type { RestartProhibition } from '../../names/restart-prohibition.ts';
import { describeLostFeatures } from '../describe-room.ts';
import { STEPS_OF_REBOOT_BY_HAND } from './describe-server-cause.ts';

export type PlannedRestarts = Extract<Reason, { code: 'restart-planned' }>['facts'];

/** A clause about the hypervisor. */
export function describeRestarts(
  servers: readonly { readonly name: string }[],
  { lacksRoom, lostFeatures, toOlderCpu }: Pick<PlannedRestarts, 'lacksRoom' | 'lostFeatures' | 'toOlderCpu'>,
): string {
  const names = formatList(
    servers.map(({ name }) => name),
    3,
  );
  const subject = `the ${servers.length === 1 ? 'server' : 'servers'} ${names}`;
  const where = toOlderCpu ? 'in place or on an older CPU' : 'in place';
  if (lostFeatures) return `${describeLostFeatures(lostFeatures)}, so ${subject} will be restarted ${where}`;
  if (lacksRoom) return `there is too little room elsewhere, so ${subject} will be restarted ${where}`;
  return `${subject} cannot be moved, and will be restarted ${where}`;
}

export function describePlannedRestarts({
  servers,
  from,
  isAboveCapacity,
  lacksRoom,
  lostFeatures,
  toOlderCpu,
  isPostponed,
}: PlannedRestarts): ReportText {
  const remedy = isAboveCapacity
    ? '. The usage of the hypervisor in Placement exceeds its capacity. If you raise that capacity first, its servers are migrated instead'
    : '';
  const when = isPostponed ? 'once campaigns continue' : reportText`after ${{ at: from }}`;
  return reportText`${describeRestarts(servers, { lacksRoom, lostFeatures, toOlderCpu })} ${when}${remedy}`;
}

/** The restarts of all hypervisors together. There must be at least one. */
export function summarizeRestarts(planned: readonly PlannedRestarts[]): ReportText {
  const servers = planned.flatMap((restarts) => restarts.servers);
  const firstRestartAt = planned.map(({ from }) => from).toSorted()[0]!;
  const starting = reportText`${formatCount(servers.length, 'server')} will be restarted, starting on ${{ day: firstRestartAt }}.`;
  return reportText`${starting} ${describeNotified({ servers })}`;
}

/** In a view, `notifiedAt` is set only once the relay has accepted the notice. */
export function describeNotified({ servers, isPostponed }: Omit<PlannedRestarts, 'from'>): string {
  if (isPostponed) return 'If the announced nights pass meanwhile, the owners get a new notice first.';
  const unnotifiedCount = servers.filter(({ notifiedAt }) => notifiedAt === undefined).length;
  if (unnotifiedCount === 0) return `${servers.length === 1 ? 'The' : 'Every'} owner has been notified.`;
  return `The notice for ${formatCount(unnotifiedCount, 'server')} has not been delivered yet.`;
}

/** Whole sentences about the server, with the next step for an operator. */
export function describeRestartProhibition(prohibition: RestartProhibition): ReportText {
  switch (prohibition.code) {
    case 'protected':
      return `Nightshift does not restart it while ${describeProtection(prohibition)}. Please contact the owner yourself.`;
    case 'needs-secret':
      return 'Nightshift may be unable to start it again, because it has a vTPM or a volume that is encrypted or cannot be checked. Ask the owner to shut it down.';
    case 'runs-nightshift':
      return `Nightshift itself runs on it, and could not start it again. Reboot this hypervisor by hand: ${STEPS_OF_REBOOT_BY_HAND}`;
    case 'cluster':
      return `It must not be down together with ${prohibition.member}, which belongs to the same cluster. Make sure that ${prohibition.member} is running on another hypervisor.`;
    case 'no-owner':
      return 'It cannot be restarted without a notice, and no owner is known. Give its project a contact, or shut it down yourself.';
    case 'undelivered':
      return 'It cannot be restarted without a notice, and mail to its owner was refused or has bounced. Correct the address, or shut it down yourself.';
    case 'exception':
      return prohibition.reply === undefined
        ? reportText`It is exempt from restarts until ${{ at: prohibition.until }}.`
        : reportText`Its owner has asked to keep it running until ${{ at: prohibition.until }}. It is not restarted unless you decline that.`;
  }
}

function describeProtection({
  isLocked,
  status,
}: Extract<RestartProhibition, { code: 'protected' }>): string {
  if (isLocked) return 'it is locked';
  return status === 'ACTIVE' ? 'its drain policy is `never`' : `its status is ${status}`;
}
