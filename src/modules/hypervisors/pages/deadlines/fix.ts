/** The page of a required fix: the state of each machine, with its evidence. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { jobButton } from '../../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  captioned,
  card,
  columns,
  definitions,
  heading,
  link,
  linkButton,
  table,
  verdictBadge,
} from '../../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { reportDetails } from '../../../../core/console/parts/report.ts';
import { when } from '../../../../core/console/parts/times.ts';
import type { PageHandler, Visit } from '../../../../core/console/visit.ts';
import { Problem } from '../../../../core/http/problem.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { adviceSections } from '../../outlook/advice/deadline-advice.ts';
import { countMachines } from '../../outlook/deadlines/deadline-outlook.ts';
import { evidenceFiles } from '../../outlook/required-fixes/evidence-files.ts';
import { type FixStatus, type HostFix } from '../../outlook/required-fixes/fix-evidence.ts';
import {
  countPatched,
  describeFixDeadline,
  FIX_VERDICTS,
  FIXES_PATH,
  fixPath,
  groupAlike,
} from '../../outlook/required-fixes/fix-report.ts';
import { RULE_PATH } from '../../outlook/standing-rule/rule-report.ts';
import { FIX_STATES, isProtected } from '../../tables/fix-verdict.ts';
import { describeEvidence } from '../../updates/required-fixes/describe-finding.ts';
import { fleetTiles } from '../fleet-tiles.ts';
import { deadlineChart, type UnpatchedPeriod } from './deadline-chart.ts';

const NAMES_SHOWN = 8;

export function findFix(fixes: readonly FixStatus[], id: string | undefined): FixStatus {
  const fix = fixes.find((candidate) => candidate.id === id);
  if (fix !== undefined) return fix;
  throw new Problem('not-found', `The configuration has no required fix called "${id}"`);
}

export const fixPage: PageHandler = async (visit) => {
  const fix = findFix(visit.overview.fixes, visit.params.id);
  const head = heading(fix.id, {
    trail: link(FIXES_PATH, 'Required fixes'),
    lead: html`<strong>${capitalised(countPatched(fix))}.</strong> ${describeFixDeadline(fix, visit.overview)}`,
    aside: buttons(
      jobButton(visit, CAMPAIGN_JOB, 'Check now'),
      linkButton(`${fixPath(fix.id)}/evidence.csv`, 'Download the evidence'),
      linkButton(`${fixPath(fix.id)}/evidence.json`, 'JSON'),
      linkButton(RULE_PATH, 'Past deadlines'),
    ),
  });
  const progress = deadlineChart(visit.overview, listUnpatchedPeriods(fix), fix.dueMachines);
  const requirements = requirementsCard(fix);
  const advice = adviceSections(fix.dueMachines, visit.overview);
  return {
    title: fix.id,
    body: [
      head,
      progress ? columns(progress, requirements) : requirements,
      advice.length > 0 && card('Advice', reportDetails(visit, { sections: advice })),
      unpatchedCard(visit, fix),
      patchedCard(visit, fix),
    ],
  };
};

export function evidenceDownload(format: 'csv' | 'json'): PageHandler {
  return async ({ overview, params }) => evidenceFiles(findFix(overview.fixes, params.id))[format];
}

export function fixStateBadge({ state }: HostFix): Html {
  return badge(verdictBadge(FIX_VERDICTS[state]));
}

function hostLinks(names: readonly string[]): Html {
  const links = names.map((name, i) => html`${i > 0 && ', '}${link(pathTo('hypervisors', name), name)}`);
  if (names.length <= NAMES_SHOWN) return html`${links}`;
  return html`<details><summary>${formatCount(names.length, 'hypervisor')}</summary>${links}</details>`;
}

function unpatchedCard({ zone, overview }: Visit, { hosts }: FixStatus): HtmlContent {
  const unpatched = hosts
    .filter(({ state }) => !isProtected(state))
    .toSorted((a, b) => FIX_STATES.indexOf(a.state) - FIX_STATES.indexOf(b.state));
  if (unpatched.length === 0) return undefined;
  const obstacleBadges = new Map(
    fleetTiles(overview).flatMap((tile) => (tile.obstacles.length > 0 ? [[tile.name, badge(tile)]] : [])),
  );
  const rows = groupAlike(unpatched).map(({ names, first, evidence, next: nextStep }) => [
    first.isController ? names.join(', ') : hostLinks(names),
    html`${fixStateBadge(first)} ${obstacleBadges.get(first.name)}`,
    evidence,
    formatText(nextStep, zone),
  ]);
  return card(
    captioned('Not patched', countMachines(unpatched)),
    table(['Hypervisors', 'State', 'Evidence', 'Next step'], rows),
  );
}

/** Every machine counts as unpatched from the first check of any of them, unless its own first check found the fix. */
function listUnpatchedPeriods({ hosts, unpatched }: FixStatus): UnpatchedPeriod[] {
  const firstChecks = hosts.flatMap(({ firstCheckedAt }) => firstCheckedAt ?? []);
  if (firstChecks.length === 0) return [];
  const from = Math.min(...firstChecks);
  const patchedLater = hosts.filter(
    ({ since, firstCheckedAt }) => since !== undefined && since !== firstCheckedAt,
  );
  return [...patchedLater, ...unpatched].map(({ name, since: patchedAt }) => ({ name, from, to: patchedAt }));
}

function requirementsCard({ fixedIn, check: mitigationCheck }: FixStatus): Html {
  const versions = Object.entries(fixedIn).map(([system, packages]) => {
    const required = Object.entries(packages).map(
      ([name, version]) => `${name} ${[version].flat().join(' or ')}`,
    );
    return [`Fixed on ${system}`, `${formatList(required)}, or later`] as const;
  });
  const rules = {
    ...Object.fromEntries(versions),
    Mitigated: mitigationCheck && html`<code>${mitigationCheck}</code> succeeds`,
  };
  return card('What the fix requires', definitions('pairs', rules));
}

function patchedCard(visit: Visit, { hosts }: FixStatus): HtmlContent {
  const patched = hosts.filter(({ state }) => isProtected(state));
  if (patched.length === 0) return undefined;
  const here = { ...visit, now: visit.engine.clock.now() };
  const row = (host: HostFix): HtmlContent[] => [
    host.isController ? host.name : hostLinks([host.name]),
    fixStateBadge(host),
    host.system,
    describeEvidence(host),
    host.since && when(host.since, here),
    host.checkedAt && when(host.checkedAt, here),
  ];
  const titles = ['Hypervisor', 'State', 'System', 'Evidence', 'Since', 'Last checked'];
  return card(
    captioned(
      hosts.some(({ state }) => state === 'mitigated') ? 'Patched or mitigated' : 'Patched',
      countMachines(patched),
    ),
    paged(visit, 'protected', patched, (page) => table(titles, page.map(row))),
  );
}
