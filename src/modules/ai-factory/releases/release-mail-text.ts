/** Texts of the mails to operators about a release. */

import { formatDuration, formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { asSentence, capitalised, endSentence } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import {
  type ReportAction,
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  textItems,
} from '../../../core/reports/report.ts';
import { showAction } from '../../../core/reports/run-actions.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { joinSentences, type ReportText, reportText } from '../../../core/reports/text.ts';
import { announcedAt } from '../announcements/statements.ts';
import type { UpdatePlan } from '../update/plan-format.ts';
import {
  confirmCommand,
  describeUnfinished,
  openItems,
  type UpdateProgress,
} from '../update/update-progress.ts';
import { approvalSection, manualSection, noticeSection } from '../update/update-report.ts';
import { conditionsOf } from '../update/upgrade-conditions.ts';
import {
  argumentOf,
  formatBundleSize,
  formatDowntime,
  formatLevel,
  formatPlanDowntime,
  nameOf,
  whatToDo,
} from './format-release.ts';
import {
  type AnnouncementFacts,
  type ReleaseRecord,
  type ReleaseState,
  redactUrl,
  releaseKey,
} from './release-record.ts';
import { disputedSums } from './release-state.ts';
import { labelledItems } from './release-story.ts';
import { lineOf } from './version-lines.ts';

/** The reason for a mail. `here` presents a new release, and `disputed` means that its checksums conflict. */
export type Occasion =
  'here' | 'corrected' | 'withdrawn' | 'disputed' | 'waiting' | 'reminder' | 'unfinished';

export interface ReleaseMail {
  readonly subject: string;
  readonly report: StructuredReport;
  /** Leads to the release, which says more than the run that sends the mail. */
  readonly details: ReportAction;
}

export interface ReleaseMailData {
  readonly release: ReleaseRecord;
  readonly plan: UpdatePlan | undefined;
  readonly installed: string | undefined;
  readonly unfinished?: UpdateProgress;
  readonly now: Date;
}

const DOWNTIME_HINTS: Readonly<Record<UpdatePlan['downtime']['worst'], string>> = {
  none: ' (no downtime)',
  depends: '',
  'management-plane-only': ' (with downtime)',
  'maintenance-window': ' (with downtime)',
  'full-node': ' (with downtime)',
};
const BUNDLE_WARNINGS: Partial<Record<ReleaseState, string>> = {
  unverified: ', but its bundle is not verified',
  refused: ', but its bundle was refused',
};
/** The occasions whose subjects invite operators to update. */
const OFFERS: ReadonlySet<Occasion> = new Set(['here', 'corrected', 'reminder']);
const MAX_SHOWN_REASONS = 12;

/** The report has no secrets: links are shown without their query. */
export function releaseMail(occasion: Occasion, facts: ReleaseMailData): ReleaseMail {
  const { release } = facts;
  const details = {
    label: 'See the details',
    command: `nightshift why release ${argumentOf(release)}`,
    path: withQuery('/why', { subject: `release ${releaseKey(release)}` }),
  };
  return {
    subject: subjectOf(occasion, facts),
    report: REPORTS[occasion](facts),
    details,
  };
}

const REPORTS: Readonly<Record<Occasion, (facts: ReleaseMailData) => StructuredReport>> = {
  here: (facts) => ({
    headline: `${nameOf(facts.release)} is ${formatLevel(facts.release)}${describeBundle(facts.release)}.`,
    sections: [openingSection(facts), ...bundleSections(facts.release), ...planSections(facts)],
  }),
  corrected: (facts) => ({
    headline: `The announcement of ${nameOf(facts.release)} has been corrected since the last mail, and the bundle was verified again.`,
    sections: [openingSection(facts), ...bundleSections(facts.release), ...planSections(facts)],
  }),
  withdrawn: ({ release, installed }) => ({
    headline: `${nameOf(release)} has been withdrawn.`,
    sections: [
      {
        key: 'advice',
        text:
          installed === release.version
            ? 'This release is installed at your site. Find out why it was withdrawn and whether there is a replacement.'
            : 'Do not install this release. Nightshift no longer plans an update to it.',
      },
      {
        key: 'withdrawals',
        title: 'The withdrawal',
        items: release.announcements
          .filter(({ kind }) => kind === 'withdrawal')
          .map((withdrawal) => ({
            text: reportText`${asSentence(plainName(withdrawal.why, 300))} ${describeSource(withdrawal)}`,
          })),
      },
      {
        key: 'bundle',
        text:
          release.bundle?.path === undefined
            ? ''
            : `Its bundle is still stored and can be deleted: ${release.bundle.path}`,
      },
    ],
  }),
  disputed: ({ release }) => ({
    headline: `${nameOf(release)} has conflicting checksums.`,
    sections: [
      {
        key: 'effect',
        text: 'Nightshift will not download the bundle or plan an update until an operator confirms the correct checksum.',
      },
      toDoSection(release, confirmAction(release, 'SHA-256')),
      {
        key: 'checksums',
        title: 'The checksums',
        items: disputedSums(release).map((checksum) => checksumItem(release, checksum)),
      },
      {
        key: 'bundle',
        text:
          release.bundle?.state === 'verified'
            ? 'The bundle that was already verified is kept and will not be overwritten.'
            : '',
      },
    ],
  }),
  waiting: (facts) => {
    const { release } = facts;
    const retry =
      release.waiting === undefined
        ? 'Nightshift will retry automatically.'
        : reportText`Nightshift will try again on ${{ at: release.waiting.until }}. You will get another mail when the bundle is available.`;
    return {
      headline: `${nameOf(release)} is ${formatLevel(release)}, but its bundle is not available yet.`,
      sections: [
        openingSection(facts),
        {
          key: 'waiting',
          state: 'waits',
          items: textItems([asSentence(plainName(release.waiting?.why ?? release.why, 300)), retry]),
        },
      ],
    };
  },
  reminder: (facts) => ({
    headline: `${nameOf(facts.release)} fixes vulnerabilities in the installed version, and has not been installed yet.`,
    sections: [
      openingSection(facts),
      ...planSections(facts),
      {
        key: 'reminders',
        text: 'You will get reminders until Nightshift installs this release or a later one, or until the inventory lists it as installed.',
      },
    ],
  }),
  unfinished: ({ release, unfinished }) => {
    const open = openItems(unfinished!);
    const actions = [
      showAction(unfinished!.run, 'See what has to be done'),
      {
        label: 'Confirm the steps that you have done and checked',
        command: confirmCommand(release.version, open),
      },
    ];
    return {
      headline: `${nameOf(release)}, ${formatLevel(release)}, is ${describeUnfinished(unfinished!.done)}.`,
      sections: [
        {
          key: 'open',
          state: 'needs you',
          title: 'Still open',
          items: [{ text: `${formatList(open.map(({ name }) => name))}.`, actions }],
        },
        { key: 'reminders', text: 'You will get reminders until every step is done.' },
      ],
    };
  },
};

function subjectOf(
  occasion: Occasion,
  { release, plan, installed, unfinished, now }: ReleaseMailData,
): string {
  const name = nameOf(release);
  const security = release.security ? 'Security: ' : '';
  // A later mail may put the release on hold or change its downtime, so the subject neither offers it nor urges it.
  if (plan?.hasLaterMails && OFFERS.has(occasion))
    return `${security}${name}: read the vendor's later mail first`;
  switch (occasion) {
    case 'here':
      if (release.state === 'refused') return `${name} needs attention: its bundle was refused`;
      if (release.state === 'unverified') return `${security}${name} needs attention: it is not verified`;
      if (plan?.unmetCondition !== undefined)
        return `${security}${name}: no direct upgrade from ${installed}`;
      return `${security}${name} ${describeOffer(release, plan)}`;
    case 'corrected':
      return `${name} was corrected${BUNDLE_WARNINGS[release.state] ?? ': check its plan again'}`;
    case 'withdrawn':
      return installed === release.version
        ? `${name} was withdrawn, but is installed at your site`
        : `${name} was withdrawn: do not install it`;
    case 'disputed':
      return `${name} needs attention: its checksums conflict`;
    case 'waiting':
      return `${name} has no bundle yet, nothing to do`;
    case 'unfinished':
      return `${security}${name} is still ${describeUnfinished(unfinished!.done)}`;
    case 'reminder':
      return `Security: ${name} is still not installed after ${formatAge(release, now)}`;
  }
}

function describeOffer({ state }: ReleaseRecord, plan: UpdatePlan | undefined): string {
  if (plan === undefined) return 'has no update plan yet';
  if (plan.verdict === 'nothing') return 'is available, nothing to do';
  return `${state === 'announced' ? 'was announced' : 'is ready to install'}${DOWNTIME_HINTS[plan.downtime.worst]}`;
}

function formatAge({ announcements, since }: ReleaseRecord, now: Date): string {
  const days = Math.floor((now.getTime() - Date.parse(announcedAt(announcements) ?? since)) / DAY_MS);
  return days >= 2
    ? `${days} days`
    : formatDuration(Math.max(0, now.getTime() - Date.parse(announcedAt(announcements) ?? since)));
}

function openingSection({ release: { announcements, since }, installed }: ReleaseMailData): ReportSection {
  const at = announcedAt(announcements) ?? since;
  return {
    key: 'opening',
    text: reportText`It was announced on ${{ at }}. The installed version is ${installed ?? 'unknown'}.`,
  };
}

function toDoSection(release: ReleaseRecord, ...actions: readonly ReportAction[]): ReportSection {
  const text = capitalised(endSentence(whatToDo(release)));
  return { key: 'to-do', state: 'needs you', title: 'What to do', items: [{ text, actions }] };
}

function confirmAction({ version }: ReleaseRecord, checksum: string): ReportAction {
  return {
    label: 'Confirm the checksum when you know that it is correct',
    path: withQuery('/do/confirm-release', { version }),
    command: `nightshift release confirm ${version} --sha256 ${checksum} --reason '…'`,
  };
}

function describeBundle({ state }: ReleaseRecord): string {
  return state === 'verified' ? ', and its bundle is verified' : (BUNDLE_WARNINGS[state] ?? '');
}

/** What is wrong with the bundle, or what has verified it in place of a signature. `why` describes a signed one. */
function bundleSections(release: ReleaseRecord): ReportSection[] {
  const { bundle, state } = release;
  if (bundle === undefined) return [{ key: 'bundle', text: 'This release has no bundle.' }];
  const why = asSentence(plainName(bundle.why, 300));
  if (state === 'verified') return bundle.signedBy === undefined ? [{ key: 'bundle', text: why }] : [];
  const size = `${bundle.files} files, ${formatBundleSize(bundle.bytes)}`;
  const confirmation = state === 'unverified' ? [confirmAction(release, bundle.sha256)] : [];
  return [
    {
      key: 'bundle',
      title: `The bundle ${state === 'refused' ? 'was refused' : 'is not verified'}`,
      text: why,
      items: labelledItems({
        File: bundle.path && `${bundle.path} (${size})`,
        'SHA-256': bundle.sha256,
        'Signed by': bundle.signedBy,
        'Copied to': bundle.delivered && `${bundle.delivered.host}:${bundle.delivered.path}`,
      }),
    },
    toDoSection(release, ...confirmation),
  ];
}

function planSections({ release, plan }: ReleaseMailData): ReportSection[] {
  if (release.state === 'refused') return [{ key: 'plan', text: 'No update to this release is planned.' }];
  if (plan === undefined) return [{ key: 'plan', text: 'There is no update plan yet.' }];
  if (plan.verdict === 'nothing')
    return [{ key: 'plan', text: `There is nothing to do. ${asSentence(plainName(plan.why, 300))}` }];
  const reading = plan.read.flatMap(({ what, version, url }) =>
    url
      ? [
          {
            subject: `${capitalised(what)}${version === plan.version ? '' : ` of ${version}`}`,
            text: redactUrl(url),
          },
        ]
      : [],
  );
  return [
    componentsSection(plan),
    noticeSection(plan.tell),
    { key: 'read', title: 'Read first', items: reading },
    {
      key: 'assumptions',
      title: 'Notes',
      items: textItems(plan.assumes.map((assumption) => plainName(assumption, 300))),
    },
    ...(lineOf(release) === undefined
      ? [approvalOf(plan), previewSection(plan, release)]
      : manualStepsOf(plan, release)),
  ];
}

function componentsSection(plan: UpdatePlan): ReportSection {
  const { steps } = plan;
  if (plan.downtime.worst === 'none')
    return {
      key: 'plan',
      text: `It updates ${formatList(steps.map(({ name }) => name))}, with no downtime.`,
    };
  return {
    key: 'plan',
    title: 'These components will be updated, in this order',
    sheet: createSheet(
      { rank: '#', component: 'component', downtime: 'downtime' },
      steps.map((step, i) => [i + 1, step.name, formatDowntime(step)]),
    ),
    items: [{ subject: 'In total', text: formatPlanDowntime(plan) }],
  };
}

function manualStepsOf({ steps, hasLaterMails }: UpdatePlan, release: ReleaseRecord): ReportSection[] {
  const conditions = conditionsOf([release]).map(
    (condition) => `The announcement sets an upgrade condition: "${condition}".`,
  );
  return [
    {
      key: 'later-mails',
      state: 'needs you',
      text: hasLaterMails
        ? 'The vendor has written again since the announcement. Read that mail before you update.'
        : '',
    },
    { key: 'conditions', items: textItems(conditions) },
    ...steps.map(manualSection),
    toDoSection(release),
  ];
}

function approvalOf({ approval }: UpdatePlan): ReportSection {
  if (approval.length === 0)
    return { key: 'approval', text: 'The upgrade guide says that no manual steps are required.' };
  const more = approval.length - MAX_SHOWN_REASONS;
  return approvalSection([
    ...approval.slice(0, MAX_SHOWN_REASONS),
    ...(more > 0 ? [`There are ${more} more`] : []),
  ]);
}

function previewSection({ steps }: UpdatePlan, { version, state, bundle }: ReleaseRecord): ReportSection {
  if (steps.every(({ commands }) => commands.length === 0)) return { key: 'start' };
  const isReady = state === 'verified' && bundle?.delivered !== undefined;
  const preview = {
    label: isReady
      ? 'To preview the update (add --go to run it)'
      : 'To preview the update and see which prerequisites are missing',
    command: `nightshift run update-ai-factory --option release=${version}`,
  };
  return { key: 'start', items: [{ text: '', actions: [preview] }] };
}

function checksumItem({ announcements, bundle }: ReleaseRecord, checksum: string): ReportItem {
  const sources = announcements.filter(({ sha256 }) => sha256 === checksum).map(describeSource);
  const isStored = bundle?.state === 'verified' && bundle.sha256 === checksum;
  return {
    subject: checksum,
    text: joinSentences([...sources, isStored ? 'The verified bundle has this checksum.' : '']),
  };
}

/** The mail that said so, and whether its author is proven. */
function describeSource({ messageId, date, author }: AnnouncementFacts): ReportText {
  const when = date === undefined ? '' : reportText` of ${{ at: date }}`;
  return reportText`The message ${plainName(messageId, 120)}${when} says so. ${asSentence(plainName(author.why, 200))}`;
}
