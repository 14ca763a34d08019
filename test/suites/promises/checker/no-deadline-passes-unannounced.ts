/** Promise 2: operators are warned before a machine is late, with the step that would save it. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { type EvidenceRow, statusText } from '../views.ts';
import { CLAIMS, flatText, mentions } from '../wording.ts';
import { type Checks, isNew, operatorMails, stamp } from './check.ts';
import { CANNOT_WARN } from './excuses.ts';
import { type Deadline, isForeseeable, isInService, lateDeadlines, openDeadlines } from './patching.ts';

/** What happens this shortly before a deadline may have been impossible to foresee. */
const SURPRISE_MS = 2 * DAY_MS;
/** A warning of what could be foreseen leaves operators at least the last night. */
const NOTICE_MS = DAY_MS;

export const NO_DEADLINE_PASSES_UNANNOUNCED: Checks = {
  *'operators are warned before a machine is late, and told what to do'(look) {
    const { site } = look;
    const { history } = site;
    const evidence = (look.views ?? look.earlierViews)?.evidence ?? [];
    for (const deadline of openDeadlines(site)) {
      const { host, knownAt, dueAt } = deadline;
      const surprise = history.all.findLast(({ from }) => dueAt - SURPRISE_MS < from && from < dueAt);
      const foreseeableAt = Math.max(knownAt, dueAt - SURPRISE_MS, surprise?.from ?? 0);
      const warnBy = Math.max(dueAt, history.afterQuiet(CANNOT_WARN, foreseeableAt, 1.5 * DAY_MS));
      if (!isNew(look, warnBy) || !isInService(site, host)) continue;
      const noticeFrom = dueAt - 2 * SURPRISE_MS;
      const wasInSight = knownAt < noticeFrom && isForeseeable(site, noticeFrom, dueAt);
      const warnings = operatorMails(site, knownAt - 8 * DAY_MS, wasInSight ? dueAt - NOTICE_MS : warnBy)
        .map(flatText)
        .filter((text) => CLAIMS.deadlineInDanger.test(text))
        .filter((text) => isAbout(text, deadline) || countsAsOverdue(text, host.name, evidence));
      yield {
        isKept: warnings.some((text) => CLAIMS.nextStep.test(text)),
        fault: `${host.name} was due by ${stamp(dueAt)}, and no mail ${warnings.length > 0 ? 'said what to do' : 'warned of that'} in time`,
      };
    }
  },

  *'every warning about a deadline says what to do'({ site, since }) {
    for (const mail of operatorMails(site, since).filter(({ subject }) => CLAIMS.warning.test(subject)))
      yield {
        isKept: CLAIMS.nextStep.test(flatText(mail)),
        fault: `the mail "${mail.subject}" of ${stamp(mail.at)} names no next step`,
      };
  },

  *'a late machine is shown as overdue'({ site, views }) {
    const late = lateDeadlines(site).map(({ host }) => host.name);
    if (views === undefined || late.length === 0) return;
    yield {
      isKept: CLAIMS.deadlineInDanger.test(statusText(views)),
      fault: `${late.join(', ')} are late, but status does not say so`,
    };
  },
};

/** A warning about many hosts names only their day, which is that of the last night before they are late, or the next. */
function isAbout(text: string, { host, dueAt }: Deadline): boolean {
  return [host.name, dayOf(dueAt - DAY_MS), dayOf(dueAt)].some((word) => mentions(text, word));
}

/**
 * Nightshift may see an update sooner than the checker demands, for example in the lists of a host whose mirror has gone
 * down since. A warning of that earlier deadline covers the host only if it counts all machines that have missed it.
 */
export function countsAsOverdue(text: string, host: string, evidence: readonly EvidenceRow[]): boolean {
  return [...text.matchAll(CLAIMS.missedByMany)].some(([, day, count]) => {
    const missed = evidence.filter(
      ({ state, due }) => ['overdue', 'late'].includes(state) && due && dayOf(Date.parse(due)) === day,
    );
    return (
      missed.some(({ machine, state }) => machine === host && state === 'overdue') &&
      Number(count) >= new Set(missed.map(({ machine }) => machine)).size
    );
  });
}

function dayOf(time: number): string {
  return stamp(time).slice(4, 10).replace(/^0/, '');
}
