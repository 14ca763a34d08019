/** Follows a fault of Nova or of its message bus from look to look, and puts it into words. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import type { CloudFault, CloudSymptom } from '../../tables/cloud-fault.ts';

/** A restart of the control plane, as in an upgrade, is over by then. */
const PATIENCE_MS = 30 * MINUTE_MS;
const MAX_NAMED = 3;

/** `isExplained`: a run or a planned outage has the fault in hand, and reports it itself. */
export function followFault(
  known: CloudFault | undefined,
  symptom: CloudSymptom,
  { now, isExplained }: { readonly now: EpochMs; readonly isExplained: boolean },
): CloudFault {
  const since = known?.since ?? now;
  return { ...symptom, since, isTold: known?.isTold || (!isExplained && now - since >= PATIENCE_MS) };
}

export function describeCloudFault(fault: CloudFault): { headline: string; lines: ReportText[] } {
  const at = { at: fault.since };
  if (fault.kind === 'nova')
    return {
      headline: 'Nova does not answer',
      lines: [
        reportText`Its list of compute services has been failing since ${at}, so Nightshift cannot see whether a hypervisor has died.`,
        asSentence(fault.why),
      ],
    };
  return {
    headline: `${nameHypervisors(fault.hypervisors)} do not report to Nova`,
    lines: [
      reportText`They have been down in Nova since ${at}. Those that Nightshift has asked answer over SSH, so their servers should still be running.`,
      'Check the message bus, nova-conductor and nova-compute.',
    ],
  };
}

export function cloudFaultMail(site: MailSite, fault: CloudFault): Mail {
  const { headline, lines } = describeCloudFault(fault);
  return operatorMail(site, headline, {
    headline: `Action needed. ${headline}. Nightshift will write again when this is over.`,
    sections: [{ key: 'fault', text: joinSentences(lines) }],
  });
}

/** `down` are all that are down in Nova now. Undefined if most of the fault's own are, as after a claim on them. */
export function endOfCloudFaultMail(
  site: MailSite,
  fault: CloudFault,
  { down, now }: { readonly down: readonly string[]; readonly now: EpochMs },
): Mail | undefined {
  const affected = fault.kind === 'bus' ? fault.hypervisors : [];
  const left = affected.filter((name) => down.includes(name));
  if (left.length > affected.length / 2) return undefined;
  const subject = fault.kind === 'nova' ? 'Nova is answering again' : 'Hypervisors report to Nova again';
  const rest =
    left.length === 0 ? '' : ` ${nameHypervisors(left)} ${left.length === 1 ? 'is' : 'are'} still down.`;
  const headline = `${subject}, after about ${formatDuration(now - fault.since)}.${rest}`;
  return operatorMail(site, subject, { headline, sections: [] });
}

function nameHypervisors(names: readonly string[]): string {
  return names.length > MAX_NAMED ? formatCount(names.length, 'hypervisor') : formatList(names);
}
