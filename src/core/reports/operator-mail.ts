/** Turns a report into a mail to operators. Every such mail is made here, so that all of them are read the same way. */
import { type ReportMail, renderMail } from './render-mail.ts';
import type { ReportAction, ReportSection, StructuredReport } from './report.ts';
import { showAction } from './run-actions.ts';
import { summarized } from './summarize.ts';
import { verdictTone } from './verdicts.ts';

/** The context of a job fits this type. */
export interface MailSite {
  readonly operators: readonly string[];
  readonly zone?: string | undefined;
  /** Without it, the mail has commands instead of links. */
  readonly consoleUrl?: string | undefined;
  /** The run that has the details, if there is one. */
  readonly runId?: string | undefined;
}

/** A subject, or its versions from the longest to the shortest. The mail gets the first that fits, or else the last. */
export type Subject = string | readonly [string, ...string[]];

/** Including the prefix. Mail programs hide the rest, or fold the header. */
export const MAX_SUBJECT_LENGTH = 78;

/**
 * Use it as `ctx.mail(key, operatorMail(ctx, subject, report))`. The subject gets its prefix here. The mail ends with
 * `details`, which by default leads to the run.
 */
export function operatorMail(
  site: MailSite,
  subject: Subject,
  report: StructuredReport,
  details: ReportAction | undefined = site.runId === undefined ? undefined : showAction(site.runId),
): ReportMail & { readonly to: readonly string[]; readonly path?: string } {
  const link = {
    key: 'link',
    items: details === undefined ? [] : [{ text: '', actions: [oneWayTo(details, site)] }],
  };
  const sections = [...withDecisionsFirst(summarized(report)), link];
  return {
    to: site.operators,
    ...(details?.path && { path: details.path }),
    ...renderMail(chooseSubject(subject), { headline: report.headline, sections }, site),
  };
}

/** The link if there is a console, and otherwise the command. */
function oneWayTo(details: ReportAction, { consoleUrl }: MailSite): ReportAction {
  const { label, path } = details;
  return consoleUrl && path ? { label, path } : details;
}

function chooseSubject(subject: Subject): string {
  const versions = [subject].flat().map((version) => `[nightshift] ${version}`);
  return versions.find(({ length }) => length <= MAX_SUBJECT_LENGTH) ?? versions.at(-1)!;
}

/** Only the sentences that continue the headline stay in front of what somebody has to act on. */
function withDecisionsFirst({ sheet, sections }: StructuredReport): ReportSection[] {
  const end = sections.findIndex((section) => !isIntroduction(section));
  const introduction = end < 0 ? sections : sections.slice(0, end);
  const rest = sections.slice(introduction.length);
  return [
    ...introduction,
    ...rest.filter(needsPerson),
    ...(sheet ? [{ key: 'sheet', sheet }] : []),
    ...rest.filter((section) => !needsPerson(section)),
  ];
}

function isIntroduction({ title, state, sheet, items }: ReportSection): boolean {
  return (title ?? state ?? sheet ?? items) === undefined;
}

function needsPerson({ state }: ReportSection): boolean {
  return ['failed', 'needs'].includes(verdictTone(state ?? ''));
}
