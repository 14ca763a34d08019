/** The page of the standing rule, `patchWithin`: whether it will be met, what is open, and the evidence for a period. */

import { formatDay, nameZone } from '../../../../common/format.ts';
import { capitalised } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import { jobButton } from '../../../../core/console/parts/actions.ts';
import {
  buttons,
  captioned,
  card,
  empty,
  heading,
  notice,
  table,
} from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { downloadButton, offsetOf, PAGE_SIZE, pager } from '../../../../core/console/parts/lists.ts';
import { reportDetails } from '../../../../core/console/parts/report.ts';
import type { PageHandler, Visit } from '../../../../core/console/visit.ts';
import { Problem } from '../../../../core/http/problem.ts';
import { withoutEmptySections } from '../../../../core/reports/report.ts';
import { withShortHeadline } from '../../../../core/reports/short-headline.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { adviceSections } from '../../outlook/advice/deadline-advice.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { isOpenRecord, type JudgedRecord } from '../../outlook/standing-rule/judge-records.ts';
import { type RecordSource, readRecords } from '../../outlook/standing-rule/read-records.ts';
import {
  type EvidenceReading,
  type EvidenceRow,
  PeriodSchema,
  readRuleEvidence,
  resolvePeriod,
} from '../../outlook/standing-rule/rule-evidence.ts';
import { describeRule, RULE_PATH } from '../../outlook/standing-rule/rule-report.ts';
import type { RuleStatus } from '../../outlook/standing-rule/rule-status.ts';
import { type EndReason, recordEnd, recordStart } from '../../tables/security-updates.ts';
import { rolloutCard } from '../rollout-card.ts';
import { deadlineChart, type UnpatchedPeriod } from './deadline-chart.ts';
import { ruleEvidenceFile } from './rule-evidence-file.ts';

const TITLE = 'Security updates';

const END_LABELS: Readonly<Record<EndReason, string>> = {
  retired: 'The machine was retired',
  withdrawn: 'The update was no longer needed',
  'out-of-service': 'The machine left service',
  'back-in-service': 'The machine returned to service',
  'new-due-date': 'The due date was changed',
  'rule-removed': 'The deadline was removed',
};

/** Validates the period, which comes from a form or a client. Throws `Problem`. */
export function findEvidence(
  source: RecordSource,
  view: FleetView,
  { from, to }: { from?: string; to?: string },
): Promise<EvidenceReading> {
  const { data: period } = PeriodSchema.safeParse({ from: from || undefined, to: to || undefined });
  const beginsAfterToday = !period?.to && (period?.from ?? '') > localDay(view.now, view.zone);
  if (period === undefined || beginsAfterToday)
    throw new Problem(
      'faulty-request',
      'Give the period as two dates such as 2027-01-31, the earlier one first',
    );
  return readRuleEvidence(source, view, period);
}

/** A period that cannot be used leads back to its form. */
function withEvidence(
  handler: (visit: Visit, evidence: EvidenceReading, ended: AbortSignal) => ReturnType<PageHandler>,
): PageHandler {
  return async (visit, ended) => {
    try {
      return await handler(visit, await findEvidence(visit.control, visit.overview, visit.query), ended);
    } catch (error) {
      if (!(error instanceof Problem && error.kind === 'faulty-request')) throw error;
      const body = [
        heading(TITLE),
        notice('needs', error.message),
        card('Evidence', periodForm(visit.query)),
      ];
      return { title: TITLE, body, isStatic: true, isRefusal: true };
    }
  };
}

export const rulePage: PageHandler = withEvidence(async (visit, reading, ended) => {
  const { overview: view, control } = visit;
  const { rule } = view;
  const evidence = await evidenceCard(visit, reading, ended);
  if (rule === undefined) {
    const hint =
      'To have security updates running within two weeks, add "patchWithin: 14d" to the configuration.';
    return {
      title: TITLE,
      body: [heading(TITLE), empty('No standing rule is set', hint), evidence],
    };
  }
  const recent = resolvePeriod(view, {});
  const records = (await Array.fromAsync(readRecords(control, recent, view.now))).flat();
  const { headline, sections } = withShortHeadline(describeRule(rule, view));
  return {
    title: TITLE,
    body: [
      heading(TITLE, { lead: headline, aside: buttons(jobButton(visit, CAMPAIGN_JOB, 'Check now')) }),
      deadlineChart(view, listUnpatchedPeriods(records, rule, view.now), rule.dueMachines, recent.from),
      rolloutCard(visit),
      card(
        'Machines',
        reportDetails(visit, {
          sections: withoutEmptySections([...adviceSections(rule.dueMachines, view), ...sections]),
        }),
      ),
      evidence,
    ],
  };
});

/** The machines that the headline calls due or overdue are the ones that are unpatched now. */
function listUnpatchedPeriods(
  records: readonly JudgedRecord[],
  { machines }: RuleStatus,
  now: EpochMs,
): UnpatchedPeriod[] {
  const past = records
    .filter(({ fix, isOutOfService }) => fix === undefined && !isOutOfService)
    .map((record) => ({
      name: record.machine,
      from: recordStart(record),
      to: isOpenRecord(record) ? now : recordEnd(record),
    }));
  const due = machines.filter(({ state }) => state === 'due' || state === 'overdue');
  return [...past, ...due.map(({ name }) => ({ name, from: now }))];
}

export function ruleDownload(format: 'csv' | 'json'): PageHandler {
  return withEvidence(async (_, evidence) => ruleEvidenceFile(evidence, format));
}

/** Counts all rows, but keeps only those of the page. */
async function readPage(
  { batches }: EvidenceReading,
  offset: number,
  ended: AbortSignal,
): Promise<{ page: EvidenceRow[]; total: number }> {
  const page: EvidenceRow[] = [];
  let total = 0;
  for await (const { rows } of batches) {
    ended.throwIfAborted();
    page.push(...rows.slice(Math.max(0, offset - total), Math.max(0, offset + PAGE_SIZE - total)));
    total += rows.length;
  }
  return { page, total };
}

async function evidenceCard(
  visit: Visit,
  evidence: EvidenceReading,
  ended: AbortSignal,
): Promise<HtmlContent> {
  const { from, to, note, covers } = evidence.about;
  const { page, total } = await readPage(evidence, offsetOf(visit, 'row'), ended);
  const subject =
    covers === 'all-machines' ? 'Each machine and update' : 'Each machine that had an open update';
  const { now, zone } = visit.overview;
  const day = (at: string | undefined) => at && formatDay(new Date(at), zone, now);
  const hasEnds = page.some(({ endReason }) => endReason !== undefined);
  const row = (update: EvidenceRow): HtmlContent[] => [
    update.machine,
    update.fix ?? [update.package, update.version].join(' '),
    capitalised(update.state.replaceAll('-', ' ')),
    day(update.firstSeen),
    day(update.due),
    day(update.runningSince),
    ...(hasEnds ? [update.endReason && `${END_LABELS[update.endReason]} on ${day(update.endedAt)}.`] : []),
  ];
  const titles = [
    'Machine',
    'Update',
    'State',
    'First seen',
    'Due',
    'Running since',
    ...(hasEnds ? ['Ended'] : []),
  ];
  return card(captioned('Evidence', `${subject}, as of the end of the period (${nameZone({ zone })})`), [
    periodForm({ from, to }),
    note && html`<p class="body">${note}</p>`,
    total === 0
      ? empty('No update was recorded in this period')
      : [table(titles, page.map(row)), pager(visit, total, 'row')],
  ]);
}

function periodForm({ from, to }: { readonly from?: string; readonly to?: string }): HtmlContent {
  return html`<form class="body tools" action="${RULE_PATH}">
      <label>From <input type="date" name="from" value="${from}"></label>
      <label>To <input type="date" name="to" value="${to}"></label>
      <button class="button">Show</button>
      ${downloadButton(`${RULE_PATH}/evidence.csv`, 'Download as CSV')}
      ${downloadButton(`${RULE_PATH}/evidence.json`, 'JSON')}
    </form>`;
}
