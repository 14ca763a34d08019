/** The page of the standing rule, `patchWithin`: whether it will be met, what is open, and the evidence for a period. */

import { formatDay } from '../../../../common/format.ts';
import { capitalised } from '../../../../common/text/sentence.ts';
import { parseInstants } from '../../../../common/time/instant.ts';
import { jobButton } from '../../../../core/console/parts/actions.ts';
import {
  buttons,
  captioned,
  card,
  empty,
  heading,
  linkButton,
  table,
} from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { reportDetails } from '../../../../core/console/parts/report.ts';
import type { PageHandler, Visit } from '../../../../core/console/visit.ts';
import { Problem } from '../../../../core/http/problem.ts';
import { withoutEmptySections } from '../../../../core/reports/report.ts';
import { withShortHeadline } from '../../../../core/reports/short-headline.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { adviceSections } from '../../outlook/advice/deadline-advice.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { FactSource } from '../../outlook/fleet/stored-facts.ts';
import {
  PeriodSchema,
  type RuleEvidence,
  readRuleEvidence,
  ruleEvidenceFiles,
} from '../../outlook/standing-rule/rule-evidence.ts';
import { describeRule, RULE_PATH } from '../../outlook/standing-rule/rule-report.ts';
import { rolloutCard } from '../rollout-card.ts';
import { deadlineChart, type UnpatchedPeriod } from './deadline-chart.ts';

const TITLE = 'Security updates';

/** Validates the period, which comes from a form or a client. Throws `Problem`. */
export function findEvidence(
  source: Pick<FactSource, 'rows'>,
  view: FleetView,
  { from, to }: { from?: string; to?: string },
): Promise<RuleEvidence> {
  const { rule } = view;
  if (rule === undefined) throw new Problem('not-found', 'The configuration does not set patchWithin');
  const { data: period } = PeriodSchema.safeParse({ from: from || undefined, to: to || undefined });
  if (period === undefined)
    throw new Problem(
      'faulty-request',
      'Give the period as two dates such as 2027-01-31, the earlier one first',
    );
  return readRuleEvidence(source, { ...view, rule }, period);
}

export const rulePage: PageHandler = async (visit) => {
  const { overview: view, control, query } = visit;
  const { rule } = view;
  if (rule === undefined) {
    const hint =
      'To have security updates running within two weeks, add "patchWithin: 14d" to the configuration.';
    return { title: TITLE, body: [heading(TITLE), empty('No standing rule is set', hint)] };
  }
  const recent = await findEvidence(control, view, {});
  const hasChosenPeriod = query.from || query.to;
  const evidence = hasChosenPeriod ? await findEvidence(control, view, query) : recent;
  const { headline, sections } = withShortHeadline(describeRule(rule, view));
  return {
    title: TITLE,
    body: [
      heading(TITLE, { lead: headline, aside: buttons(jobButton(visit, CAMPAIGN_JOB, 'Check now')) }),
      deadlineChart(view, listUnpatchedPeriods(recent), rule.dueMachines, recent.from),
      rolloutCard(visit),
      card(
        'Machines',
        reportDetails(visit, {
          sections: withoutEmptySections([...adviceSections(rule.dueMachines, view), ...sections]),
        }),
      ),
      evidenceCard(visit, evidence),
    ],
  };
};

function listUnpatchedPeriods({ updates }: RuleEvidence): UnpatchedPeriod[] {
  return updates.flatMap(({ machine, state, firstSeen, runningSince }) =>
    firstSeen === undefined || state === 'out-of-service'
      ? []
      : parseInstants({ name: machine, from: firstSeen, to: runningSince }, { from: true, to: true }),
  );
}

export function ruleDownload(format: 'csv' | 'json'): PageHandler {
  return async ({ control, overview, query }) =>
    ruleEvidenceFiles(await findEvidence(control, overview, query))[format];
}

function evidenceCard(visit: Visit, { from, to, updates }: RuleEvidence): HtmlContent {
  const { now, zone } = visit.overview;
  const day = (at: string | undefined) => at && formatDay(new Date(at), zone, now);
  const row = (update: RuleEvidence['updates'][number]): HtmlContent[] => [
    update.machine,
    [update.package, update.version].join(' '),
    capitalised(update.state.replaceAll('-', ' ')),
    day(update.firstSeen),
    day(update.due),
    day(update.runningSince),
  ];
  const titles = ['Machine', 'Update', 'State', 'First seen', 'Due', 'Running since'];
  return card(captioned('Evidence', 'One row for each machine and update'), [
    html`<form class="body tools" action="${RULE_PATH}">
      <label>From <input type="date" name="from" value="${from}"></label>
      <label>To <input type="date" name="to" value="${to}"></label>
      <button class="button">Show</button>
      ${linkButton(withQuery(`${RULE_PATH}/evidence.csv`, { from, to }), 'Download as CSV')}
      ${linkButton(withQuery(`${RULE_PATH}/evidence.json`, { from, to }), 'JSON')}
    </form>`,
    updates.length === 0
      ? empty('No update was recorded in this period')
      : paged(visit, 'row', updates, (page) => table(titles, page.map(row))),
  ]);
}
