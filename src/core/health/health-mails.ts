/** The messages to operators about the health of a daemon: the alarm, the all-clear, and warnings. */
import { hostname } from 'node:os';
import { formatDuration } from '../../common/format.ts';
import { jobOfRun } from '../../common/run-names.ts';
import { shorten } from '../../common/text/shorten.ts';
import { DAY_MS } from '../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../common/time/instant.ts';
import { recipientsOf } from '../channels/notification-routing.ts';
import { type Config, secretsIn } from '../config/read-config.ts';
import type { IdentifiedMail } from '../engine/runs/run-control.ts';
import { describeJobError } from '../engine/site-modules.ts';
import { textRedactor } from '../installation/redact.ts';
import { operatorMail } from '../reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';
import { reportText, toSentences } from '../reports/text.ts';
import { describeTrouble } from './describe-trouble.ts';
import type { Outage } from './outage.ts';
import type { Fault, Trouble, Warning } from './trouble.ts';

export type MailSettings = Pick<Config, 'operators' | 'notifications' | 'timezone'> & {
  readonly http: Pick<Config['http'], 'publicUrl'>;
};

const MAX_ERROR_LENGTH = 1000;
const WEEK_MS = 7 * DAY_MS;
const LAST_NOTICE_MS = 3 * DAY_MS;

export function alarmMail(config: MailSettings, { since }: Outage, faults: readonly Fault[]): IdentifiedMail {
  const areRunsHeld = faults.some(({ kind }) => kind !== 'relay');
  const subject = `The daemon on ${hostname()} cannot ${areRunsHeld ? 'do its work' : 'send mail'}`;
  const meanwhile =
    'Work that a run has begun may stay unfinished in the meantime, such as a stopped service or a disabled hypervisor. ';
  return write(config, { event: 'failure', id: alarmId(since) }, subject, [
    { key: 'summary', text: reportText`This began on ${{ at: toIso(since) }}.` },
    {
      key: 'attention',
      state: 'needs you',
      items: faults.map((fault) => itemOf(fault, { withHeadline: true })),
    },
    {
      key: 'reminders',
      text: `${areRunsHeld ? meanwhile : ''}You will get one more message when this is over.`,
    },
  ]);
}

/** It names the faults again, because the alarm may not have arrived. They are unknown after a restart. */
export function allClearMail(
  config: MailSettings,
  { since, wellSince }: Required<Outage>,
  faults: readonly Fault[],
): IdentifiedMail {
  const causes = faults.map((fault) => `"${describeTrouble(fault).headline}"`).join(' and ');
  const wasOnlyRelay = faults.length > 0 && faults.every(({ kind }) => kind === 'relay');
  const text = reportText`The trouble began on ${{ at: toIso(since) }}, and lasted ${formatDuration(wellSince - since)}.`;
  const mail = write(
    config,
    { event: 'recovery', id: `${alarmId(since)}.over` },
    `The daemon on ${hostname()} ${wasOnlyRelay ? 'can send mail' : 'is working'} again`,
    [
      { key: 'summary', text: causes === '' ? text : reportText`${text} It was reported as ${causes}.` },
      {
        key: 'status',
        items: [
          {
            text: '',
            actions: [{ label: 'See what needs attention', command: 'nightshift status', path: '/' }],
          },
        ],
      },
    ],
  );
  return { ...mail, thread: [alarmId(since)] };
}

/** The id changes when a reminder is due. Undefined for delayed and dropped mails, which one more mail would only join. */
export function warningMail(
  config: MailSettings,
  warning: Warning,
  now: EpochMs,
): IdentifiedMail | undefined {
  if (warning.kind === 'mails-delayed' || warning.kind === 'mails-dropped') return undefined;
  const { headline, otherwise } = describeTrouble(warning);
  return write(
    config,
    { event: 'failure', id: `health.${warning.kind}.${occasionOf(warning, now)}` },
    headline,
    [
      { key: 'summary', text: `If nobody acts: ${otherwise}` },
      { key: 'attention', state: 'needs you', items: [itemOf(warning, { withHeadline: false })] },
    ],
  );
}

/** An error that nothing has caught, and that no failed run reports. */
export interface StrayError {
  readonly error: unknown;
  /** The run whose code has caused it, if that is known. */
  readonly run: string | undefined;
  /** It ends the daemon. */
  readonly isFatal: boolean;
}

/** One mail a day for each job, because a mistake in the code comes back with every run. */
export function strayErrorMail(
  config: Config,
  { error, run, isFatal }: StrayError,
  now: EpochMs,
): IdentifiedMail {
  const id = `health.${isFatal ? 'crash' : 'stray'}.${hostname()}.${jobOfRun(run ?? '') ?? ''}.${Math.floor(now / DAY_MS)}`;
  const subject = `The daemon on ${hostname()} has ${isFatal ? 'ended after an' : 'met an unhandled'} error`;
  const ofRun = isFatal
    ? `The code of the run ${run} has thrown it. The other runs continue when a daemon is running`
    : `It came from the run ${run}, which had already ended and may not have done all its work. An \`await\` may be missing in its job`;
  const ofNoRun = isFatal
    ? 'Its cause is unknown. The runs continue when a daemon is running, and are quarantined if this keeps happening'
    : 'It belongs to no run, and the daemon goes on';
  const why = shorten(textRedactor(secretsIn(config))(describeJobError(error)), MAX_ERROR_LENGTH);
  const text = toSentences(why, run === undefined ? ofNoRun : ofRun, 'The log of the daemon has the details');
  return write(config, { event: 'failure', id }, subject, [
    { key: 'attention', state: 'needs you', items: [{ text }] },
  ]);
}

function occasionOf(warning: Warning, now: EpochMs): string {
  if (warning.kind === 'credential-expiring')
    return `${warning.at}.${warning.at - now > LAST_NOTICE_MS ? 'first' : 'last'}`;
  return `${'machine' in warning ? `${warning.machine}.` : ''}${Math.floor(now / WEEK_MS)}`;
}

function alarmId(since: EpochMs): string {
  return `health.${hostname()}.${since}`;
}

function itemOf(trouble: Trouble, { withHeadline }: { withHeadline: boolean }): ReportItem {
  const { headline, lines, command } = describeTrouble(trouble);
  return {
    text: toSentences(...(withHeadline ? [headline] : []), ...lines),
    actions: command === undefined ? [] : [{ label: 'Next step', command }],
  };
}

/** The message is about no job, so it goes to the entries of `notifications` that want all jobs. */
function write(
  config: MailSettings,
  { event, id }: { readonly event: 'failure' | 'recovery'; readonly id: string },
  subject: string,
  sections: readonly ReportSection[],
): IdentifiedMail {
  const cause = { event, job: '' };
  const site = {
    operators: recipientsOf(config, cause),
    zone: config.timezone,
    consoleUrl: config.http.publicUrl,
  };
  return { ...operatorMail(site, subject, { headline: `${subject}.`, sections }), id, cause };
}
