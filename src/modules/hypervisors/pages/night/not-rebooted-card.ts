/** The hypervisors that a night has not rebooted, each with the reason and the next step. */

import { formatCount } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { badge, captioned, card, shortened, table } from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import type { Tone } from '../../../../core/console/parts/icons.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { richText } from '../../../../core/console/parts/report-lines.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { type NightSummary, nameNotRebooted, nameUndone } from '../../campaign/reports/night-summary.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import type { NotRebooted } from '../../tables/nights.ts';
import { readNextSteps } from '../hypervisor/next-step.ts';
import { hypervisorLinks } from '../links.ts';

const TONES: Readonly<Record<NotRebooted['state'], Tone>> = {
  failed: 'failed',
  returned: 'held',
  blocked: 'blocked',
  unknown: 'held',
  disabled: 'held',
  skipped: 'skipped',
  postponed: 'next',
};

/** The next step follows from the present state of a hypervisor, so only the latest night shows it. */
export async function notRebootedCard(
  visit: Visit,
  summary: NightSummary,
  { isLatestNight }: { readonly isLatestNight: boolean },
): Promise<HtmlContent> {
  const groups = summary.notRebooted;
  const all = groups.flatMap(({ names }) => names);
  if (all.length === 0) return undefined;
  const describeNextStep = await readNextSteps(visit);
  const currentStatuses = new Map<string, HypervisorStatus>(
    isLatestNight ? visit.overview.hypervisors.map((host) => [host.name, host]) : [],
  );
  // A group is split if its hypervisors have come into different states since the night.
  const nextStepKey = (name: string): string => {
    const { label, state, run } = currentStatuses.get(name) ?? {};
    return state === 'up-to-date' ? state : `${label} ${state} ${run}`;
  };
  const splitGroups = groups.flatMap((group) =>
    [...Map.groupBy(group.names, nextStepKey).values()].map((names) => ({ ...group, names })),
  );
  const row = (group: NotRebooted): HtmlContent[] => {
    const { names, state, why, awaitsRing } = group;
    const status = currentStatuses.get(names[0] ?? '');
    return [
      hypervisorLinks(names),
      badge({ tone: awaitsRing ? 'next' : TONES[state], word: nameNotRebooted(group) }),
      richText(asSentence(shortened(why, 600))),
      status && describeNextStep(status),
    ];
  };
  const titles = ['Hypervisor', 'State', 'Reason', 'Next step'];
  return card(
    captioned(`Not ${nameUndone(all, summary)}`, formatCount(all.length, 'hypervisor')),
    paged(
      visit,
      'left',
      splitGroups,
      (page) => html`<div class="reasons">${table(titles, page.map(row))}</div>`,
    ),
  );
}
