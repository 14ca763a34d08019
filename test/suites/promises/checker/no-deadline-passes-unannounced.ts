/** Promise 2: operators are warned before a machine is late, with the step that would save it. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { CLAIMS, flatText } from '../wording.ts';
import { type Checks, isNew, operatorMails, stamp } from './check.ts';
import { CANNOT_MAIL } from './excuses.ts';
import { isInService, lateHosts, openDeadlines } from './patching.ts';

/** What happens this shortly before a deadline may have been impossible to foresee. */
const SURPRISE_MS = 2 * DAY_MS;

export const NO_DEADLINE_PASSES_UNANNOUNCED: Checks = {
  *'operators are warned before a machine is late, and told what to do'(look) {
    const { site } = look;
    const { history } = site;
    for (const { host, knownAt, dueAt } of openDeadlines(site)) {
      const surprise = history.all.findLast(({ from }) => dueAt - SURPRISE_MS < from && from < dueAt);
      const foreseeableAt = Math.max(knownAt, dueAt - SURPRISE_MS, surprise?.from ?? 0);
      const warnBy = Math.max(dueAt, history.afterQuiet(CANNOT_MAIL, foreseeableAt, 1.5 * DAY_MS));
      if (!isNew(look, warnBy) || !isInService(site, host)) continue;
      const warnings = operatorMails(site, knownAt - 8 * DAY_MS, warnBy)
        .map(flatText)
        .filter((text) => CLAIMS.deadlineInDanger.test(text));
      yield {
        isKept: warnings.some((text) => CLAIMS.nextStep.test(text)),
        fault: `${host.name} was due by ${stamp(dueAt)}, and no mail ${warnings.length > 0 ? 'said what to do' : 'warned of that'}`,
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
    const late = lateHosts(site).map(({ name }) => name);
    if (views === undefined || late.length === 0) return;
    yield {
      isKept: CLAIMS.deadlineInDanger.test(views.statusText),
      fault: `${late.join(', ')} are late, but status does not say so`,
    };
  },
};
