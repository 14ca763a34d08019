/**
 * Texts of a Backend.AI upgrade for people: the plan, the questions, the manual steps, and the mails to users. A hop is
 * one upgrade on the way to the requested release.
 */

import { formatCount, formatEstimate, formatList } from '../../common/format.ts';
import { capitalised, endSentence } from '../../common/text/sentence.ts';
import type { Answered, Question } from '../../core/engine/job.ts';
import { describeRefusal } from '../../core/reports/refusal.ts';
import { type ReportItem, type StructuredReport, textItems } from '../../core/reports/report.ts';
import { createSheet } from '../../core/reports/sheet.ts';
import { type ComputeSession, formatParts, formatSessions, type InstalledComponent } from './backend-ai.ts';
import { REQUIRED_DOWNGRADES } from './entries.ts';
import { formatRevisions, type PathForecast } from './forecast.ts';
import { describeHealthFaults } from './health.ts';
import { isAtLeast, releaseLineOf } from './releases.ts';
import type { BackendAiSettings } from './upgrade-options.ts';
import type { Hop } from './upgrade-path.ts';

/** Expected downtime by kind of upgrade, manual steps included. */
type UpgradeDurations = Pick<BackendAiSettings, 'minorMinutes' | 'majorMinutes'>;

type UpgradeQuestion = Required<Pick<Question, 'question' | 'details'>>;

const SOURCES = 'https://github.com/lablup/backend.ai/blob/main';

export const SET_WATCHER_TOKEN =
  'set a token for the agent watchers, unless one is already set: `backend.ai mgr etcd put config/watcher/token "$(openssl rand -hex 32)"`';

/**
 * The manual steps for entering each release line. They are done in this order while everything is stopped and the old release
 * is still installed. Source: MIGRATION.md of the project, October 2026, without what the upgrade finds out by itself,
 * such as the Python version and how to migrate the database.
 */
const MANUAL_STEPS: Readonly<Record<string, readonly string[]>> = {
  '23.03': [
    'remove all compute session containers, because none may be running when a 23.03 agent starts',
    'migrate virtual folders to the v3 structure, now or soon after the upgrade: `python -m ai.backend.storage.migration -h`',
  ],
  '23.09': [
    'add the sections [webserver], [logging] and [debug] to webserver.conf, and replace session.redis.host and session.redis.port with session.redis.addr',
  ],
  '24.09': ['upgrade PostgreSQL from 15.1 to 16.3: dump its data first, and restore the dump afterwards'],
  '24.12': [
    'move the etcd key config/network/overlay to config/plugins/network/overlay',
    'update any tool that reads the database column endpoints.desired_session_count, which is renamed to replicas',
  ],
  '26.10': [
    SET_WATCHER_TOKEN,
    'copy the etcd keys under config/redis to the [redis] section of manager.toml, agent.toml and storage-proxy.toml, then delete the keys from etcd',
  ],
};

/**
 * `python`: the version that the release needs, if it is not the installed one. `needDowngrade`: the releases that the
 * database has to be downgraded for.
 */
export function manualStepsFor(
  hop: Hop,
  python: string | null,
  needDowngrade: readonly string[] = [],
  forecast?: PathForecast,
): readonly string[] {
  const { from, to } = hop;
  // These include the steps of a line that is passed over.
  const lineSteps = Object.entries(MANUAL_STEPS).flatMap(([line, steps]) =>
    !isAtLeast(from, `${line}.0`) && isAtLeast(to, `${line}.0`) ? steps : [],
  );
  const siteSteps = forecast?.hops[to]?.byHand ?? [];
  const steps = [...new Set([...describeDowngrade(hop, needDowngrade), ...lineSteps, ...siteSteps])];
  if (python === null) return steps;
  return [
    ...steps,
    `recreate each Python environment at the same path with Python ${python}, and reinstall the other packages that it contained`,
  ];
}

function describeDowngrade({ from, to }: Hop, needDowngrade: readonly string[]): string[] {
  const downgrade = REQUIRED_DOWNGRADES[releaseLineOf(to)];
  if (downgrade === undefined || !needDowngrade.includes(to)) return [];
  return [
    `downgrade the database while ${from} is still installed, by running this in the manager's folder: \`alembic downgrade ${downgrade.to}\`. ${downgrade.harm}. Before you start, make sure that the backup can be restored`,
  ];
}

export function downMs({ major }: Hop, { minorMinutes, majorMinutes }: UpgradeDurations): number {
  return (major ? majorMinutes : minorMinutes) * 60_000;
}

function totalDowntimeMs(hops: readonly Hop[], minutes: UpgradeDurations): number {
  return hops.reduce((sum, hop) => sum + downMs(hop, minutes), 0);
}

/** Since 26.4, each line has a changelog of its own. */
function linkChangelogs(hops: readonly Hop[]): string {
  const files = hops.map(({ to }) =>
    isAtLeast(to, '26.4.0') ? `CHANGELOG/${releaseLineOf(to)}.md` : 'CHANGELOG.md',
  );
  return [...new Set(files)].map((file) => `${SOURCES}/${file}`).join(' ');
}

/** The first upgrade, and the minor ones that follow it without another question. */
export function approvedTogether(hops: readonly Hop[]): readonly Hop[] {
  const next = hops.findIndex(({ major }, i) => i > 0 && major);
  return next < 0 ? hops : hops.slice(0, next);
}

interface PlanFacts {
  readonly minutes: UpgradeDurations;
  readonly sessions: readonly ComputeSession[];
  /** The version that the first upgrade needs, if it is not the installed one. */
  readonly python: string | null;
  /** The releases for which the database has to be downgraded first. */
  readonly takesBack?: readonly string[];
  /** The releases that are left out because their package has no migrations. */
  readonly passedOver?: readonly string[];
  readonly forecast?: PathForecast;
}

export function describeUpgrades(hops: readonly Hop[], facts: PlanFacts): StructuredReport {
  const { minutes, sessions, python, takesBack, passedOver = [], forecast } = facts;
  const [first, last] = [hops[0]!, hops.at(-1)!];
  const majorCount = hops.filter(({ major }) => major).length;
  const hopForecasts = hops.map(({ to }) => forecast?.hops[to]);
  const byHand = hops.map((hop, i) =>
    manualStepsFor(hop, i === 0 ? python : (hopForecasts[i]?.python ?? null), takesBack, forecast),
  );
  const unreachable = Map.groupBy(forecast?.unreachable ?? [], ({ part }) => part.component);
  return {
    headline: `Upgrading Backend.AI from ${first.from} to ${last.to} takes ${formatCount(hops.length, 'upgrade')} (${majorCount === 0 ? 'no' : majorCount} major). The cluster will be down for ${formatEstimate(totalDowntimeMs(hops, minutes))} in total.`,
    sheet: createSheet(
      {
        rank: '#',
        from: 'from',
        to: 'to',
        kind: 'kind',
        downtime: 'downtime',
        database: 'database',
        manualWork: 'manual work',
      },
      hops.map((hop, i) => [
        i + 1,
        hop.from,
        hop.to,
        hop.major ? 'major' : 'minor',
        formatEstimate(downMs(hop, minutes)),
        hopForecasts[i] === undefined ? 'unknown' : formatRevisions(hopForecasts[i].revisions),
        byHand[i]!.length === 0 ? 'none' : formatCount(byHand[i]!.length, 'step'),
      ]),
    ),
    sections: [
      {
        key: 'manual',
        title: 'Manual steps',
        items: hops.flatMap((hop, i) => manualItems(hop, byHand[i]!)),
      },
      {
        key: 'before',
        title: 'Before you start',
        items: textItems([
          ...passedOver.map(
            (release) =>
              `${release} will be skipped, because its published package has no database migrations.`,
          ),
          ...[...unreachable.values()].map(
            (faults) =>
              `${describeHealthFaults((parts) => `The health check cannot reach ${parts}, so only the systemd state will be checked`, faults)}. To use a different URL, set the \`health\` option.`,
          ),
          ...(hopForecasts.some((hopForecast) => hopForecast?.revisions.appProxy)
            ? ['The app proxy database will be migrated. Make sure that the backup includes it.']
            : []),
          sessions.length === 0
            ? 'No compute sessions are running.'
            : `The upgrade will wait for ${formatSessions(sessions)} to end. Notify the users who own them.`,
          `Read the changelog of each release first: ${linkChangelogs(hops)}`,
        ]),
      },
    ],
  };
}

interface ApprovalFacts {
  /** The manual steps of the first upgrade. */
  readonly byHand: readonly string[];
  readonly minutes: UpgradeDurations;
  readonly forecast?: PathForecast;
}

/** The question covers the upgrades that are approved together. */
export function approvalQuestion(
  hops: readonly Hop[],
  { byHand, minutes, forecast }: ApprovalFacts,
): UpgradeQuestion {
  const { from, to, major } = hops[0]!;
  const coveredHops = approvedTogether(hops);
  const next = hops[coveredHops.length];
  const laterManualItems = coveredHops
    .slice(1)
    .flatMap((hop) =>
      manualItems(hop, manualStepsFor(hop, forecast?.hops[hop.to]?.python ?? null, [], forecast)),
    );
  const manual = [...manualItems(hops[0]!, byHand), ...laterManualItems];
  const laterVersions = coveredHops.slice(1).map((hop) => hop.to);
  return {
    question: `Upgrade Backend.AI from ${from} to ${to}${laterVersions.length === 0 ? '' : `, and then to ${formatList(laterVersions, 3)}`}?`,
    details: [
      ...textItems([
        `${major ? 'This is a major upgrade. ' : ''}The whole cluster will be down for ${formatEstimate(totalDowntimeMs(coveredHops, minutes))} in total.`,
        isAtLeast(from, '26.4.0')
          ? 'The upgrade first waits for all compute sessions to end. The manager will be frozen, but its v2 API still accepts new sessions, so ask the users not to start any.'
          : 'The upgrade first stops the manager from accepting new compute sessions, and waits for running sessions to end. Notify the users who own them.',
        ...(manual.length === 0 ? [] : ['While the cluster is down, you will need to do these steps:']),
      ]),
      ...manual,
      ...textItems([
        ...(next === undefined ? [] : [`You will be asked again before the upgrade to ${next.to}.`]),
        `Read the changelog: ${linkChangelogs(coveredHops)}`,
      ]),
    ],
  };
}

export function describeNotApproved({ from, to }: Hop, answered: Answered): StructuredReport {
  return {
    headline: `Backend.AI remains at ${from}, because the upgrade to ${to} was not approved.`,
    code: 'not-approved',
    sections: [{ key: 'answer', text: describeRefusal(answered) }],
  };
}

/** `unasked`: the components whose health checks could not be reached. */
export function describeUpgraded(
  release: string,
  { unasked, wasFrozen }: { readonly unasked: readonly InstalledComponent[]; readonly wasFrozen: boolean },
): StructuredReport {
  const health = unasked.length === 0 ? 'passed their health checks' : 'are running';
  return {
    headline: `Backend.AI has been upgraded to ${release}, and all components ${health}.`,
    sections: [
      {
        key: 'unchecked',
        text: unasked.length === 0 ? '' : `Only the systemd state was checked for ${formatParts(unasked)}.`,
      },
      {
        key: 'frozen',
        text: wasFrozen
          ? 'The manager is still refusing new compute sessions, as it was before the upgrade.'
          : '',
      },
    ],
  };
}

/** Sent once the first of these upgrades is approved. */
export function downtimeMail(hops: readonly Hop[], minutes: UpgradeDurations, start: string) {
  const approved = approvedTogether(hops);
  return {
    subject: 'Backend.AI will be down for an upgrade',
    text: `Backend.AI will be upgraded to ${approved.at(-1)!.to}, starting on ${start} at the earliest. Expected downtime: ${formatEstimate(totalDowntimeMs(approved, minutes))} in total.

The upgrade waits for compute sessions to end. Please save your work, end your sessions, and start no new ones.
`,
  };
}

export function availableAgainMail(release: string, { wasFrozen }: { readonly wasFrozen: boolean }) {
  if (wasFrozen)
    return {
      subject: 'Backend.AI has been upgraded',
      text: `Backend.AI has been upgraded to ${release}. As before the upgrade, it is not accepting new compute sessions yet.\n`,
    };
  return {
    subject: 'Backend.AI is available again',
    text: `Backend.AI has been upgraded to ${release}. You can start compute sessions again.\n`,
  };
}

/** Asked once everything is stopped. */
export function manualStepsQuestion({ from, to }: Hop, byHand: readonly string[]): UpgradeQuestion {
  return {
    question: `Have you completed the manual steps for ${to}?`,
    details: [
      { text: 'Backend.AI is down, and its database has been backed up. Do these steps in order:' },
      ...byHand.map((instruction, i) => ({ subject: `Step ${i + 1}`, text: toManualSentence(instruction) })),
      {
        text: `Answer yes to install ${to}. To restart ${from} instead, first undo your changes, then answer no.`,
      },
    ],
  };
}

function manualItems({ to }: Hop, byHand: readonly string[]): ReportItem[] {
  return byHand.map((instruction) => ({ subject: to, text: toManualSentence(instruction) }));
}

function toManualSentence(instruction: string): string {
  return capitalised(endSentence(instruction));
}
