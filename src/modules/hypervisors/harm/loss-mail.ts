/** The mail that tells operators at once that servers have failed after a migration or a restart, and what to do. */

import { formatList } from '../../../common/format.ts';
import type { Mail } from '../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import type { LostServer } from '../tables/watched-servers.ts';
import { isHostFailure } from '../tables/watched-servers.ts';
import {
  countLosses,
  lossesInAlarm,
  MAX_NAMED,
  type OwnersOfLosses,
} from './lost-servers/describe-losses.ts';

interface Alarm {
  readonly lost: readonly LostServer[];
  readonly owners: OwnersOfLosses;
  readonly incidents: ReportSection;
}

export function lossMail(site: MailSite, { lost, owners, incidents }: Alarm): Mail {
  const hosts = formatList([...new Set(lost.map(({ hypervisor }) => hypervisor))], MAX_NAMED);
  const subject = `${countLosses(lost)} on ${hosts}`;
  const blamed = lost.filter(({ isBlamed, isTolerated }) => isBlamed && !isTolerated);
  return operatorMail(site, subject, {
    headline: `${subject}. ${describeConsequence(lost, blamed)}`,
    sections: [incidents, lossesInAlarm(lost, owners), { key: 'sudo', items: adviseOnSudo(lost) }],
  });
}

function describeConsequence(lost: readonly LostServer[], blamed: readonly LostServer[]): string {
  if (lost.every(isHostFailure))
    return 'The cause is a failure of the hypervisor, so find out why it went down.';
  if (lost.every(({ isTolerated }) => isTolerated))
    return 'Correct the state in Nova, and the host returns to service by itself.';
  return blamed.length > 0
    ? 'Look for the cause there, in the network and in the logs of libvirt and the kernel.'
    : 'Nightshift has stopped migrating servers until its next run.';
}

function adviseOnSudo(lost: readonly LostServer[]): ReportItem[] {
  const rules = new Set(
    lost.flatMap(({ symptom }) => (symptom.kind === 'stopped' && symptom.missingRule) || []),
  );
  return Array.from(rules, (rule) => ({
    text: "A guest may only have shut itself down, but Nightshift is not allowed to read libvirt's log.",
    actions: [{ label: 'To prevent such alarms, allow this in sudoers on each hypervisor', command: rule }],
  }));
}
