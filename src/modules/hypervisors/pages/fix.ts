/** The pages of required fixes: the list, and the state of each hypervisor with its evidence. */

import { formatCount, formatList } from '../../../common/format.ts';
import type { Present } from '../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../core/console/needs.ts';
import { jobButton } from '../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  captioned,
  card,
  columns,
  definitions,
  empty,
  heading,
  itemList,
  link,
  linkButton,
  table,
  verdictBadge,
} from '../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { paged } from '../../../core/console/parts/lists.ts';
import { reportDetails } from '../../../core/console/parts/report.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { PageHandler, Visit } from '../../../core/console/visit.ts';
import { Problem } from '../../../core/http/problem.ts';
import { formatText, joinSentences } from '../../../core/reports/text.ts';
import { formatFinding, HYPERVISOR_FINDINGS } from '../../openstack/fleet/hypervisor-findings.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { adviceSections } from '../state/deadline-advice.ts';
import { countMachines } from '../state/deadline-outlook.ts';
import { evidenceFiles } from '../state/fixes/evidence-files.ts';
import { type FixStatus, type HostFix, isMet } from '../state/fixes/fix-evidence.ts';
import {
  countPatched,
  describeEvidence,
  describeFixDeadline,
  FIX_VERDICTS,
  FIXES_PATH,
  fixPath,
  groupAlike,
  needingAction,
  summarizeFix,
} from '../state/fixes/fix-report.ts';
import { FIX_STATES, isProtected } from '../tables/fix-verdict.ts';
import { deadlineChart, type Exposure } from './deadline-chart.ts';
import { fleetTiles } from './fleet-tiles.ts';

const NAMES_SHOWN = 8;

export function findFix(fixes: readonly FixStatus[], id: string | undefined): FixStatus {
  const fix = fixes.find((candidate) => candidate.id === id);
  if (fix !== undefined) return fix;
  throw new Problem('not-found', `The configuration has no required fix called "${id}"`);
}

export const fixesPage: PageHandler = async (visit) => {
  const title = 'Required fixes';
  const { fixes } = visit.overview;
  const hint = `Add a vulnerability to the section "fixes" of the configuration, and run ${CAMPAIGN_JOB}. A dry run is enough.`;
  const content =
    fixes.length === 0 ? empty('No fix is required', hint) : card('Hypervisors', fixList(visit, fixes));
  return { title, body: [heading(title), content] };
};

function fixList(visit: Visit, fixes: readonly FixStatus[]): Html {
  return itemList(
    fixes.map((fix) => ({
      name: fix.id,
      tone: isMet(fix) ? 'done' : 'needs',
      href: fixPath(fix.id),
      detail: summarizeFix(fix, presentOf(visit)),
    })),
  );
}

/** Deadlines are compared with the engine's clock, which is simulated in the demo. */
function presentOf({ engine, zone }: Visit): Present {
  return { now: engine.clock.now().getTime(), zone };
}

/** Lists the fixes that are not met yet, on the start page. */
export function openFixesSection(visit: Visit): HtmlContent {
  const open = visit.overview.fixes.filter((fix) => !isMet(fix));
  if (open.length === 0) return undefined;
  return html`<section class="section"><h2><a class="plain" href="${FIXES_PATH}">Required fixes</a></h2>${fixList(visit, open)}</section>`;
}

/** Shows the state of each fix on the page of a hypervisor. */
export function hypervisorFixesCard({ overview }: Visit, name: string): HtmlContent {
  const items = overview.fixes.flatMap(({ id, hosts }) => {
    const host = hosts.find((machine) => machine.name === name);
    return host
      ? [{ name: id, href: fixPath(id), aside: stateBadge(host), detail: describeEvidence(host) }]
      : [];
  });
  return items.length > 0 && card('Required fixes', itemList(items));
}

export async function feedFindingsCard({ control }: Visit, name: string): Promise<HtmlContent> {
  const items = [...(await control.rows(HYPERVISOR_FINDINGS))].flatMap(([feed, byHypervisor]) => {
    const findings = Object.hasOwn(byHypervisor, name) ? byHypervisor[name] : undefined;
    return findings
      ? [{ name: `From the feed ${feed}`, detail: formatList(findings.map(formatFinding), 20) }]
      : [];
  });
  return items.length > 0 && card('Findings', itemList(items));
}

/** Asks for attention where no campaign will bring a fix. The hypervisors in `withOwnCard` have a card of their own. */
export function fixNeeds(
  fixes: readonly FixStatus[],
  withOwnCard: ReadonlySet<string | undefined>,
): OperatorNeed[] {
  return fixes.flatMap((fix): OperatorNeed[] => {
    const needingOperator = needingAction(fix).filter(({ name }) => !withOwnCard.has(name));
    if (needingOperator.length === 0) return [];
    const machineNames = needingOperator.map(({ name }) => name);
    const lines = groupAlike(needingOperator).map(({ names, evidence, next }) =>
      joinSentences([`${formatList(names, 3)}: ${evidence}`, next]),
    );
    return [
      {
        tone: 'needs',
        headline: `No campaign will patch ${countMachines(needingOperator)} against ${fix.id}`,
        lines: lines.slice(0, 3),
        item: {
          subject: fix.id,
          text: `No campaign will patch ${formatList(machineNames, 3)}.`,
          actions: [{ label: 'To see why', command: `nightshift why ${fix.id}` }],
        },
        otherwise: 'The deadline of this fix will not be met.',
        command: `nightshift why ${fix.id}`,
        source: [fix.id, fixPath(fix.id)],
        forms: [],
      },
    ];
  });
}

export const fixPage: PageHandler = async (visit) => {
  const fix = findFix(visit.overview.fixes, visit.params.id);
  const head = heading(fix.id, {
    trail: link(FIXES_PATH, 'Required fixes'),
    lead: html`<strong>${capitalised(countPatched(fix))}.</strong> ${describeFixDeadline(fix, presentOf(visit))}`,
    aside: buttons(
      jobButton(visit, CAMPAIGN_JOB, 'Check now'),
      linkButton(`${fixPath(fix.id)}/evidence.csv`, 'Download the evidence'),
      linkButton(`${fixPath(fix.id)}/evidence.json`, 'JSON'),
    ),
  });
  const progress = deadlineChart(visit.overview, listExposures(fix), fix.dueMachines);
  const rules = rulesCard(fix);
  const advice = adviceSections(fix.dueMachines, visit.overview);
  return {
    title: fix.id,
    body: [
      head,
      progress ? columns(progress, rules) : rules,
      advice.length > 0 && card('Advice', reportDetails(visit, { sections: advice })),
      unprotectedCard(visit, fix),
      protectedCard(visit, fix),
    ],
  };
};

export function evidenceDownload(format: 'csv' | 'json'): PageHandler {
  return async ({ overview, params }) => evidenceFiles(findFix(overview.fixes, params.id))[format];
}

function stateBadge({ state }: HostFix): Html {
  return badge(verdictBadge(FIX_VERDICTS[state]));
}

function hostLinks(names: readonly string[]): Html {
  const links = names.map((name, i) => html`${i > 0 && ', '}${link(pathTo('hypervisors', name), name)}`);
  if (names.length <= NAMES_SHOWN) return html`${links}`;
  return html`<details><summary>${formatCount(names.length, 'hypervisor')}</summary>${links}</details>`;
}

function unprotectedCard({ zone, overview }: Visit, { hosts }: FixStatus): HtmlContent {
  const open = hosts
    .filter(({ state }) => !isProtected(state))
    .toSorted((a, b) => FIX_STATES.indexOf(a.state) - FIX_STATES.indexOf(b.state));
  if (open.length === 0) return undefined;
  const obstructed = new Map(
    fleetTiles(overview).flatMap((tile) => (tile.obstacles.length > 0 ? [[tile.name, badge(tile)]] : [])),
  );
  const rows = groupAlike(open).map(({ names, first, evidence, next }) => [
    first.isController ? names.join(', ') : hostLinks(names),
    html`${stateBadge(first)} ${obstructed.get(first.name)}`,
    evidence,
    formatText(next, zone),
  ]);
  return card(
    captioned('Not patched', countMachines(open)),
    table(['Hypervisors', 'State', 'Evidence', 'Next step'], rows),
  );
}

/** Every machine counts as exposed from the first check of any of them. */
function listExposures({ hosts, unpatched }: FixStatus): Exposure[] {
  const [from] = hosts.flatMap(({ firstCheckedAt, since }) => firstCheckedAt ?? since ?? []).toSorted();
  if (from === undefined) return [];
  const fixedLater = hosts.filter(
    ({ since, firstCheckedAt }) => since !== undefined && since !== firstCheckedAt,
  );
  return [...fixedLater, ...unpatched].map(({ name, since }) => ({ name, from, to: since }));
}

function rulesCard({ fixedIn, check }: FixStatus): Html {
  const versions = Object.entries(fixedIn).map(([system, packages]) => {
    const required = Object.entries(packages).map(
      ([name, version]) => `${name} ${[version].flat().join(' or ')}`,
    );
    return [`Fixed on ${system}`, `${formatList(required)}, or later`] as const;
  });
  const rules = { ...Object.fromEntries(versions), Mitigated: check && html`<code>${check}</code> succeeds` };
  return card('What the fix requires', definitions('pairs', rules));
}

function protectedCard(visit: Visit, { hosts }: FixStatus): HtmlContent {
  const protectedHosts = hosts.filter(({ state }) => isProtected(state));
  if (protectedHosts.length === 0) return undefined;
  const row = (host: HostFix): HtmlContent[] => [
    host.isController ? host.name : hostLinks([host.name]),
    stateBadge(host),
    host.system,
    describeEvidence(host),
    host.since && when(host.since, { ...visit, now: visit.engine.clock.now() }),
    host.checkedAt && when(host.checkedAt, { ...visit, now: visit.engine.clock.now() }),
  ];
  const titles = ['Hypervisor', 'State', 'System', 'Evidence', 'Since', 'Last checked'];
  return card(
    captioned(
      hosts.some(({ state }) => state === 'mitigated') ? 'Patched or mitigated' : 'Patched',
      countMachines(protectedHosts),
    ),
    paged(visit, 'protected', protectedHosts, (page) => table(titles, page.map(row))),
  );
}
