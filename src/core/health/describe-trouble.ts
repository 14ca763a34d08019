/** The words for each kind of trouble, as `status`, the console, `/readyz`, the log and mails show them. */
import { formatBytes, formatCount, formatDuration } from '../../common/format.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { type EpochMs, toIso } from '../../common/time/instant.ts';
import { formatText, joinSentences, type ReportText, reportText } from '../reports/text.ts';
import type { Trouble } from './trouble.ts';

export const ACCEPT_REDIS = 'nightshift accept-redis';
const CHECK_CONNECTIONS = 'nightshift check-config --connect';
const RUNS_WAIT = 'No run will start or continue.';
const RESTART = 'Look for the cause in its log, and restart it.';
const KEEP_LESS = 'To store less, lower the settings under `keep`.';

export interface TroubleText {
  readonly headline: string;
  readonly lines: readonly ReportText[];
  /** What happens if nobody acts. */
  readonly otherwise: string;
  readonly command?: string;
}

/** One line for logs and `/readyz`. The replies of the relay are left out, because they name recipients. */
export function summarizeTrouble(trouble: Trouble): string {
  if (trouble.kind === 'redis-unreliable' || trouble.kind === 'redis-away') return trouble.why;
  const { headline, lines } = describeTrouble(trouble);
  const hasReply = ['relay', 'mails-delayed', 'mails-dropped'].includes(trouble.kind);
  return hasReply ? headline : joinClauses(headline, ...lines.map((line) => formatText(line, 'UTC')));
}

export function describeTrouble(trouble: Trouble): TroubleText {
  const daemon = trouble.daemon === undefined ? 'The daemon' : `The daemon ${trouble.daemon}`;
  switch (trouble.kind) {
    case 'disk-full':
      return {
        headline: `The disk of ${trouble.path} on ${trouble.machine} is full`,
        lines: ['Free some space, but delete nothing in the folder `redis`.'],
        otherwise: 'Runs cannot record their progress.',
      };
    case 'redis-away':
      return {
        headline: `${daemon} cannot reach Redis`,
        lines: [trouble.why],
        otherwise: RUNS_WAIT,
        command: CHECK_CONNECTIONS,
      };
    case 'redis-unreliable':
      return {
        headline: 'Redis needs to be repaired',
        lines: [trouble.why],
        otherwise: 'Runs will wait while Redis refuses writes, and are lost if it drops them.',
      };
    case 'redis-untrusted':
      return {
        headline:
          trouble.remedy === 'migrate'
            ? 'The data has not been migrated yet'
            : 'The data in Redis cannot be used',
        lines: [trouble.why],
        otherwise: RUNS_WAIT,
        ...(trouble.remedy === 'accept' && { command: ACCEPT_REDIS }),
      };
    case 'redis-files-lost':
      return { headline: `${daemon} must be restarted`, lines: [trouble.why], otherwise: RUNS_WAIT };
    case 'leaving':
      return {
        headline: `${daemon} is shutting down`,
        lines: [],
        otherwise: 'Another daemon has to take its runs.',
      };
    case 'stuck':
      return { headline: `${daemon} is stuck`, lines: [trouble.why, RESTART], otherwise: RUNS_WAIT };
    case 'schedules-stopped':
      return {
        headline: `${daemon} is not starting scheduled runs`,
        lines: [
          `This is because ${trouble.why}.`,
          ...(trouble.isStuck ? [] : ['Work that is planned for a date may be waiting too.']),
        ],
        otherwise: 'Scheduled jobs will run only if another daemon starts them.',
        command: 'nightshift schedule',
      };
    case 'run-not-taken':
      return {
        headline: `${daemon} is not taking a run that is due`,
        lines: [
          `${trouble.run} has been waiting for a worker for ${formatDuration(trouble.forMs)}.`,
          RESTART,
        ],
        otherwise: 'The run will keep waiting.',
      };
    case 'relay':
      return {
        headline: 'The mail relay is not accepting any mail',
        lines: [
          reportText`It has accepted none since ${instant(trouble.since)}, and ${formatCount(trouble.waiting, 'mail is', 'mails are')} waiting.`,
          trouble.why,
          ...(trouble.refusesRecipients ? ['Ask the administrators of the relay why it refuses them.'] : []),
        ],
        otherwise: 'Neither operators nor owners will get mail. Nightshift keeps trying.',
        ...(!trouble.refusesRecipients && { command: CHECK_CONNECTIONS }),
      };
    case 'disk-filling': {
      const { unit, free } = trouble;
      return {
        headline: `The disk of ${trouble.path} on ${trouble.machine} is almost full`,
        lines: [
          `It has ${unit === 'bytes' ? formatBytes(free) : formatCount(free, 'inode')} left.`,
          KEEP_LESS,
        ],
        otherwise: 'All work will stop when the disk is full.',
      };
    }
    case 'redis-filling':
      return {
        headline: 'Redis is almost out of memory',
        lines: [
          `It uses ${formatBytes(trouble.usedBytes)} of ${formatBytes(trouble.limitBytes)}.`,
          KEEP_LESS,
        ],
        otherwise: 'All work will stop when Redis is full.',
      };
    case 'credential-expiring': {
      const { name, at, hasExpired, renewal } = trouble;
      return {
        headline: `${name} ${hasExpired ? 'has expired' : 'expires soon'}`,
        lines: [reportText`It ${hasExpired ? 'expired' : 'expires'} on ${instant(at)}.`, renewal],
        otherwise: 'Every job that needs it will fail.',
      };
    }
    case 'no-relay':
      return {
        headline: `${formatCount(trouble.count, 'notice')} to owners cannot be sent, because no mail relay is configured`,
        lines: ['Set mail.smtp and mail.from in the configuration, and reload it.'],
        otherwise: 'These owners do not count as notified, so servers that need a notice keep running.',
      };
    case 'mails-dropped':
      return {
        headline: `${formatCount(trouble.mails.length, 'message to operators was', 'messages to operators were')} not delivered`,
        lines: [
          joinSentences(
            trouble.mails.map(({ at, subject }) => reportText`"${subject}" was dropped on ${instant(at)}.`),
          ),
          trouble.mails.at(-1)!.why,
        ],
        otherwise: 'Nightshift will not try again, and shows each of them here for a week.',
      };
    case 'mails-delayed': {
      const { count, since, subject, why } = trouble;
      return {
        headline: `${formatCount(count, 'message is', 'messages are')} stuck in the outbox`,
        lines: [
          reportText`${count === 1 ? 'It' : 'The oldest'} has the subject "${subject}", and has been failing since ${instant(since)}.`,
          why,
        ],
        otherwise: 'Nightshift will keep trying for at least three weeks.',
      };
    }
  }
  // A daemon of a newer release has reported it.
  return {
    headline: `${daemon} has a problem`,
    lines: ['See its log.'],
    otherwise: 'It may not do its work.',
  };
}

function instant(at: EpochMs): { at: string } {
  return { at: toIso(at) };
}
