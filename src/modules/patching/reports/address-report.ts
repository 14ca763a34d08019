/** The report to operators about the addresses that rejections and bounces have marked. */

import { formatCount } from '../../../common/format.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { Mail } from '../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { reportText, toSentences } from '../../../core/reports/text.ts';
import { NOTHING_NEW } from '../../../core/steps/refused.ts';
import type { DeliveryProblem } from '../../openstack/owners/delivery-problems.ts';
import type { BounceReading } from '../notices/bounces.ts';

/** An address that was marked just now. */
export type MarkedAddress = DeliveryProblem & { readonly address: string };

/** The result of reading refusals and bounces. */
export type MarkingResult = {
  readonly marked: readonly MarkedAddress[];
  /** Mails that were read. */
  readonly mails: number;
  /** Reason → number of mails that were ignored for it. */
  readonly ignored: Readonly<Record<string, number>>;
};

const STATES = {
  bounced: 'will no longer receive mail',
  complained: 'reported a mail as spam, but will still receive mail',
  doubtful: 'rejected one mail, but will still receive mail',
  clear: 'will receive mail again',
} as const satisfies Record<DeliveryProblem['state'], string>;
const SHOWN = 50;

/** Number of ignored mails per reason. */
export function countIgnored(readings: readonly BounceReading[]): Readonly<Record<string, number>> {
  const reasons = readings.flatMap((reading) => ('ignored' in reading ? [reading.ignored] : []));
  return Object.fromEntries(
    Object.entries(Object.groupBy(reasons, (reason) => reason)).map(([why, all]) => [why, all?.length ?? 0]),
  );
}

export function mergeMarkingResults(results: readonly MarkingResult[]): MarkingResult {
  const ignored: Record<string, number> = {};
  for (const [why, count] of results.flatMap((one) => Object.entries(one.ignored))) {
    ignored[why] = (ignored[why] ?? 0) + count;
  }
  return {
    marked: results.flatMap(({ marked }) => marked),
    mails: results.reduce((sum, { mails }) => sum + mails, 0),
    ignored,
  };
}

/** The run's report. */
export function describeMarkingResult({ marked, mails, ignored }: MarkingResult): StructuredReport {
  const ignoredMails = Object.values(ignored).reduce((sum, count) => sum + count, 0);
  const ignoredNote = ignoredMails === 0 ? '' : ` Ignored ${formatCount(ignoredMails, 'mail')}.`;
  const sheet = createSheet(
    { address: 'address', state: 'state', since: 'since', reason: 'why' },
    marked.map(({ address, state, since, why }) => [address, state, { at: since }, why]),
  );
  return {
    headline: `Read ${formatCount(mails, 'mail')} and marked ${formatCount(marked.length, 'address', 'addresses')}.${ignoredNote}`,
    ...(mails + marked.length === 0 && { code: NOTHING_NEW }),
    sheet: marked.length > 0 ? sheet : undefined,
    sections: [
      {
        key: 'ignored',
        title: 'Ignored',
        sheet: createSheet(
          { mails: 'mails', reason: 'why' },
          Object.entries(ignored).map(([why, count]) => [count, why]),
        ),
      },
    ],
  };
}

/** The mail to operators about newly marked addresses. */
export function addressMail(site: MailSite, marked: readonly MarkedAddress[]): Mail {
  const all = { label: 'List all addresses', command: 'nightshift addresses', path: '/compliance/addresses' };
  const groups = Object.entries(STATES).map(([state, what]): ReportSection => {
    const group = marked.filter((mark) => mark.state === state);
    const rest = { text: `There are ${group.length - SHOWN} more.` };
    const items = [...group.slice(0, SHOWN).map(addressItem), ...(group.length > SHOWN ? [rest] : [])];
    return { key: state, title: `Addresses that ${what}`, items };
  });
  const subject = `${formatCount(marked.length, 'mail address has', 'mail addresses have')} delivery problems`;
  const text =
    'Notices that cannot be delivered appear in your reports instead. When an address works again, resume its mail.';
  const report = { headline: `${subject}.`, sections: [{ key: 'summary', text }, ...groups] };
  return operatorMail(site, subject, report, all);
}

function addressItem({ address, state, since, why, mail }: MarkedAddress): ReportItem {
  const about = mail === undefined ? '' : ` (mail ${mail})`;
  const path = withQuery('/do/clear-address', { address });
  return {
    subject: address,
    text: toSentences(why, reportText`This was on ${{ at: since }}${about}`),
    actions: [
      { label: state === 'bounced' ? 'Resume mail' : 'Clear the mark', command: clearCommand(address), path },
    ],
  };
}

/** The address is untrusted, and operators paste this command, so only a plain address is filled in. */
export function clearCommand(address: string): string {
  return /^\w[\w.+-]*@[\w.-]+$/.test(address)
    ? `nightshift address clear ${address} --reason '…'`
    : 'nightshift address clear --help';
}
