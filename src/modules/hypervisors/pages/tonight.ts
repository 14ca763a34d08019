/** Who is being waited for, and the plan of the next campaign, on the start page. */

import { formatCount, formatList } from '../../../common/format.ts';
import { confirmButton } from '../../../core/console/parts/actions.ts';
import { buttons, card, link, remark, table } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { reportDetails } from '../../../core/console/parts/report.ts';
import { hourAndMinute, onPage, when } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { joinSentences } from '../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { describeNotified } from '../obstacles/servers/describe-restarts.ts';
import { interpretStatus } from '../obstacles/servers/server-status.ts';
import { hasOnlyDryRuns } from '../options/timetable.ts';
import { listComingNights } from '../outlook/fleet/coming-nights.ts';
import { describePossibleErasures, describeTonightsMoves } from '../outlook/fleet/describe-coming-nights.ts';
import { describeTonight } from '../outlook/fleet/describe-tonight.ts';
import { isPlanned } from '../outlook/fleet/hypervisor-status.ts';
import type { PlannedRun } from '../outlook/fleet/tonight.ts';
import { SERVER_LISTS } from '../tables/servers.ts';
import { nightLink } from './links.ts';
import { waitingForOthersSection } from './status.ts';

const COLUMNS = ['Hypervisor', 'Back by', 'To migrate', 'To restart', 'Owners', 'Actions'];
const HOSTS_SHOWN = 6;
const SERVERS_SHOWN = 8;

export function waitingCard(visit: Visit): HtmlContent {
  const { key, title, items = [], summary = items } = waitingForOthersSection(visit.overview);
  return summary.length > 0 && card(title, reportDetails(visit, { sections: [{ key, items: summary }] }));
}

export async function tonightCard(visit: Visit): Promise<HtmlContent> {
  const { tonight, campaignTimetable } = visit.overview;
  const nights = listComingNights(visit.overview);
  const text = joinSentences([
    describeTonight(tonight, hasOnlyDryRuns(campaignTimetable)) ?? '',
    describePossibleErasures(nights, visit.overview) ?? '',
    describeTonightsMoves(nights, visit.overview) ?? '',
  ]);
  if (text.length === 0) return undefined;
  const planned = tonight.kind === 'run' ? tonight.hypervisors : [];
  // Of a long night, the hypervisors whose servers are restarted matter most.
  const mostNoticeable = planned.toSorted(
    (a, b) => Math.sign(b.restarts.length) - Math.sign(a.restarts.length),
  );
  const shown = planned.filter((host) => mostNoticeable.indexOf(host) < HOSTS_SHOWN);
  const namesTonight = new Set(planned.map(({ name }) => name));
  const later = visit.overview.hypervisors.filter((host) => isPlanned(host) && !namesTonight.has(host.name));
  const more = [
    shown.length < planned.length &&
      `The table has ${shown.length} of this night's ${planned.length} hypervisors.`,
    planned.length > 0 &&
      later.length > 0 &&
      `${formatCount(later.length, 'more is', 'more are')} planned for later nights.`,
  ].filter(Boolean);
  const start = tonight.kind === 'run' ? tonight.start : undefined;
  const isAhead = start !== undefined;
  return card(
    isAhead
      ? html`The plan <small>${when(start, { now: visit.engine.clock.now(), zone: visit.zone })}</small>`
      : 'The plan',
    [
      html`<p class="body">${onPage(text, visit)}</p>`,
      shown.length > 0 &&
        html`<div class="plan">${table(
          COLUMNS,
          await Promise.all(shown.map((host) => planRow(visit, host))),
        )}</div>`,
      more.length > 0 &&
        remark(html`${more.join(' ')} ${link('/hypervisors?state=planned', 'Show all that are planned')}`),
      nights[0] && remark(html`The next night with work: ${nightLink(nights[0].night)}`),
    ],
    isAhead && confirmButton(visit, { form: 'pause', label: 'Pause', subject: { job: CAMPAIGN_JOB } }),
  );
}

async function planRow(
  visit: Visit,
  { name, restarts }: PlannedRun['hypervisors'][number],
): Promise<HtmlContent[]> {
  const { hypervisors, restarts: announced } = visit.overview;
  const { plannedFor, label } = hypervisors.find((host) => host.name === name) ?? {};
  const notices = announced.find(({ hypervisor }) => hypervisor === name);
  return [
    link(pathTo('hypervisors', name), name),
    plannedFor === undefined ? 'Unknown' : hourAndMinute(plannedFor, visit.zone),
    await countToMigrate(visit, name, restarts),
    restarts.length > 0 && formatList(restarts, SERVERS_SHOWN),
    notices && describeNotified(notices),
    label !== 'in-progress' &&
      buttons(confirmButton(visit, { form: 'claim', label: 'Claim', subject: { hypervisor: name } })),
  ];
}

/** Stopped servers stay where they are. */
async function countToMigrate(
  { control }: Visit,
  name: string,
  restarts: readonly string[],
): Promise<string> {
  const servers = await control.row(SERVER_LISTS, name);
  if (servers === undefined) return 'Unknown';
  const running = servers.filter((server) => interpretStatus(server).kind !== 'at-rest');
  const count = running.length - restarts.length;
  return count > 0 ? formatCount(count, 'server') : 'None';
}
