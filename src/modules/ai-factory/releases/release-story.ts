/** The answer to `why release`: the state of a release and its next step, then its plan, bundle and history. */

import { formatCount, formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { asSentence, capitalised, endSentence } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { Note } from '../../../core/engine/job.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import {
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  textItems,
} from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { type ReportText, reportText } from '../../../core/reports/text.ts';
import { ownWordsSections } from '../announcements/own-words.ts';
import { authorOf, combineOffers } from '../announcements/statements.ts';
import { laterMails, type VendorMails } from '../announcements/vendor-mails.ts';
import type { UpdatePlan } from '../update/plan-format.ts';
import { openItems, type UpdateProgress } from '../update/update-progress.ts';
import { approvalSection, noticeSection } from '../update/update-report.ts';
import { formatBundleSize, formatDowntime, formatPlanDowntime, nameOf } from './format-release.ts';
import { supersededBy } from './release-order.ts';
import {
  type AnnouncementFacts,
  type ReleaseRecord,
  type ReleaseState,
  redactUrl,
  releaseKey,
} from './release-record.ts';
import { describeCorrection, nextStepDuringUpdate, nextStepFor } from './release-report.ts';
import { disputedSums } from './release-state.ts';

interface ReleaseFacts {
  /** All known releases. */
  readonly cases: readonly ReleaseRecord[];
  readonly plan: UpdatePlan | undefined;
  /** Absent if no update has started. */
  readonly update?: UpdateProgress | undefined;
  readonly mails?: VendorMails;
}

interface ReleaseEvent {
  readonly at: string;
  readonly text: ReportText;
}

/** Each continues the name of the release. */
const STATES: Readonly<Record<ReleaseState, string>> = {
  announced: 'has been announced',
  waiting: 'is waiting for its bundle',
  verified: 'is verified',
  unverified: 'is not verified',
  refused: 'has a bundle that was refused',
  disputed: 'has conflicting checksums',
  withdrawn: 'has been withdrawn',
};
const KINDS = { release: 'announced', correction: 'corrected', withdrawal: 'withdrew' } as const;
const MAX_EVENTS = 40;
const MAX_OF_A_KIND = 10;

export function describeRelease(release: ReleaseRecord, facts: ReleaseFacts): StructuredReport {
  const { cases, plan, update } = facts;
  const next = nextStepDuringUpdate(release, update) ?? nextStepFor(release, supersededBy(release, cases));
  const open = update === undefined ? [] : openItems(update).map(({ name }) => name);
  const { url, notes, upgradeGuide } = combineOffers(release.announcements);
  const links = {
    Bundle: url && redactUrl(url),
    'Release notes': notes && redactUrl(notes),
    'Upgrade guide': upgradeGuide && redactUrl(upgradeGuide),
  };
  const events = listEvents(release, facts).toSorted((a, b) => compareText(a.at, b.at));
  return {
    headline: `${nameOf(release)} ${STATES[release.state]}. ${toSentence(release.why, 500)}`,
    sections: [
      { key: 'to-do', title: 'What to do', text: capitalised(endSentence(next)) },
      { key: 'open', title: 'Still open', text: open.length === 0 ? '' : formatList(open, 12) },
      ...planSections(release, plan),
      bundleSection(release),
      { key: 'links', title: 'Links', items: labelledItems(links) },
      {
        key: 'events',
        title: 'History',
        text: release.told.length === 0 ? 'Operators have not been notified.' : '',
        items: events.slice(-MAX_EVENTS).map(({ at, text }) => ({ text: reportText`${{ at }}: ${text}` })),
      },
      ...ownWordsSections(release),
    ],
  };
}

/** The same for scripts, which read the plan from `sheet` and the rest from `lines`. */
export function releaseNote(release: ReleaseRecord, { sections }: StructuredReport, zone: string): Note {
  const sheet = sections.find(({ key }) => key === 'plan')?.sheet;
  return {
    subject: `release ${releaseKey(release)}`,
    verdict: release.state,
    why: plainName(release.why, 500),
    since: release.since,
    ...(sheet?.rows.length ? { sheet } : {}),
    lines: renderSections(sections.map(withoutSheet), { zone }).slice(1),
  };
}

function withoutSheet(section: ReportSection): ReportSection {
  const { sheet: _, ...rest } = section;
  return rest;
}

/** One item for each value that is known. */
export function labelledItems(values: Readonly<Record<string, string | undefined>>): ReportItem[] {
  return Object.entries(values).flatMap(([subject, text]) => (text === undefined ? [] : [{ subject, text }]));
}

function planSections({ state }: ReleaseRecord, plan: UpdatePlan | undefined): ReportSection[] {
  const section = { key: 'plan', title: 'Plan' };
  if (plan === undefined)
    return state === 'announced' || state === 'waiting'
      ? [{ ...section, text: 'No update is planned yet.' }]
      : [];
  if (plan.verdict === 'nothing')
    return [{ ...section, text: `There is nothing to do. ${toSentence(plan.why)}` }];
  const { steps, approval } = plan;
  const skipped = plan.skipped.map(({ version, security }) => `${version}${security ? ' (security)' : ''}`);
  const ofSteps = (pick: (step: (typeof steps)[number]) => readonly string[]): ReportItem[] =>
    steps.flatMap((step) => pick(step).map((text) => ({ subject: step.name, text })));
  return [
    {
      ...section,
      text: `The update starts from ${plan.installed ?? 'an unknown version'} (${formatPlanDowntime(plan)}).`,
      sheet: createSheet(
        { rank: '#', component: 'component', downtime: 'downtime', reason: 'reason', commands: 'commands' },
        steps.map((step, i) => [
          i + 1,
          step.name,
          formatDowntime(step),
          step.why,
          step.commands.map(asTyped).join(' ; '),
        ]),
      ),
      items: textItems([
        ...(skipped.length === 0 ? [] : [`The update skips ${formatList(skipped)}.`]),
        ...(approval.length === 0 ? ['The upgrade guide says that no manual steps are required.'] : []),
        ...plan.assumes.map((one) => plainName(one, 300)),
      ]),
    },
    approvalSection(approval),
    noticeSection(plan.tell),
    { key: 'preconditions', title: 'Preconditions', items: ofSteps(({ gates }) => gates) },
    {
      key: 'checks',
      title: 'Checks after the update',
      items: ofSteps(({ verify }) => (verify.length === 0 ? [] : [verify.join('; ')])),
    },
    {
      key: 'rollback',
      title: 'How to roll back',
      items: ofSteps(({ rollback }) => (rollback === undefined ? [] : [rollback])),
    },
  ];
}

function bundleSection(release: ReleaseRecord): ReportSection {
  const { state, bundle, waiting } = release;
  const sums = disputedSums(release);
  return {
    key: 'bundle',
    title: 'Bundle',
    text:
      state === 'waiting' && waiting !== undefined
        ? reportText`Nightshift has been waiting for it since ${{ at: waiting.since }}, and will try again on ${{ at: waiting.until }}.`
        : '',
    items: labelledItems({
      'Announced checksums': sums.length > 1 ? sums.join(', ') : undefined,
      Folder: bundle && (bundle.path ?? 'Its files were not kept.'),
      Size: bundle && `${formatCount(bundle.files, 'file')}, ${formatBundleSize(bundle.bytes)}`,
      'SHA-256': bundle?.sha256,
      'Signed by': bundle?.signedBy && plainName(bundle.signedBy),
      'Copied to': bundle?.delivered && `${bundle.delivered.host}:${bundle.delivered.path}`,
    }),
  };
}

function listEvents(release: ReleaseRecord, { update, mails }: ReleaseFacts): ReleaseEvent[] {
  const { announcements, bundle, confirmed, correction, told, acted } = release;
  return [
    ...announcements.map(statementEvent),
    ...laterMails(release, acted === undefined ? mails : undefined)
      .slice(-MAX_OF_A_KIND)
      .map(({ date, subject }) => ({ at: date, text: `The vendor wrote again: "${subject}".` })),
    confirmed && {
      at: confirmed.at,
      text: endSentence(
        `${plainName(confirmed.by)} confirmed SHA-256 ${confirmed.sha256}: "${plainName(confirmed.why, 300)}"`,
      ),
    },
    bundle && {
      at: bundle.at,
      text: `The bundle was checked, and is ${bundle.state}. ${toSentence(bundle.why)}`,
    },
    correction && {
      at: correction.at,
      text: `${plainName(correction.by)} corrected the plan: ${endSentence(`"${plainName(correction.why, 300)}"`)} ${describeCorrection(correction)}`,
    },
    ...told
      .slice(-MAX_OF_A_KIND)
      .map(({ at, what }) => ({ at, text: `Operators were notified (${plainName(what)}).` })),
    ...(update === undefined ? [] : updateEvents(update)),
    acted && { at: acted.at, text: `Nightshift noticed that ${acted.installed} is installed.` },
  ].filter((event) => event !== undefined);
}

function statementEvent(statement: AnnouncementFacts): ReleaseEvent {
  const { kind, messageId, date, source, author, sha256, why } = statement;
  const signature = author.state === 'signed' ? 'signed' : 'not signed';
  const origin = [
    plainName(source.name),
    authorOf(statement) === 'hint' ? 'a hint' : signature,
    sha256 && `SHA-256 ${sha256.slice(0, 12)}…`,
    date === undefined && 'undated',
  ].filter(Boolean);
  const reasons = [why, author.why].filter(Boolean).map((one) => toSentence(one));
  return {
    at: date ?? statement.at,
    text: `The message ${plainName(messageId, 120)} ${KINDS[kind]} the release (${origin.join(', ')}). ${reasons.join(' ')}`,
  };
}

function updateEvents({ version, run, told, done, endedAt }: UpdateProgress): ReleaseEvent[] {
  return [
    ...told.map(({ who, at, notBefore }) => ({
      at,
      text: reportText`Nightshift told ${who} that the update will not start before ${{ at: notBefore }}.`,
    })),
    ...done.map(({ name, by, why = '', at }) => ({
      at,
      text:
        by === undefined
          ? `${name} was updated to ${version}.`
          : endSentence(`${plainName(by)} confirmed the update of ${name}: "${plainName(why, 300)}"`),
    })),
    ...(endedAt === undefined ? [] : [{ at: endedAt, text: `The run ${run} installed the release.` }]),
  ];
}

/** The reason may contain the words of somebody else. */
function toSentence(why: string, maxLength = 300): string {
  return asSentence(plainName(why, maxLength));
}
