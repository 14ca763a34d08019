/** The history on the page of a hypervisor: what operators and runs have done to it. */

import { quoteReason } from '../../../../common/text/no-reason.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { LIST_ACTIVITY } from '../../../../core/actions/activity.ts';
import { card, link, remark, shortened } from '../../../../core/console/parts/blocks.ts';
import { type DatedEvent, eventList } from '../../../../core/console/parts/events.ts';
import { type Html, html } from '../../../../core/console/parts/html.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { richText } from '../../../../core/console/parts/report-lines.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { Verdict } from '../../names/verdict.ts';

const REBOOT_TONES = {
  [Verdict.rebooted]: 'done',
  [Verdict.failed]: 'failed',
  [Verdict.returnedToService]: 'held',
} as const;

export async function historyCard(
  visit: Visit,
  name: string,
  explanation: SubjectNote | undefined,
): Promise<Html> {
  const reboot = visit.overview.observed.get(name)?.reboot;
  const { entries } = await LIST_ACTIVITY.run({ search: name, all: false, limit: 20 }, visit);
  const byOperators = entries
    .filter(({ what, run }) => containsWholeName(`${what} ${run}`, name))
    .map(
      ({ at, by, what, why }): DatedEvent => ({
        at,
        tone: 'fine',
        text: quoteReason(`${by} ${what}`, shortened(why)),
      }),
    );
  const byRuns = (explanation?.history ?? []).map(
    ({ at, text, run }): DatedEvent => ({
      at,
      tone: reboot !== undefined && at === toIso(reboot.at) ? REBOOT_TONES[reboot.verdict] : 'fine',
      text: html`${richText(shortened(text, 400))} ${run && link(pathTo('runs', run), 'View run')}`,
    }),
  );
  const events = [...byOperators, ...byRuns];
  return card(
    'History',
    events.length === 0 ? remark('No events have been recorded yet.') : eventList(visit, events),
  );
}

/** The search for hv1 also finds hv10. In the ID of a run, a tilde precedes the name. */
function containsWholeName(text: string, name: string): boolean {
  return text.split(/[\s~"]/).includes(name);
}
