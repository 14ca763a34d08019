/** The list of all hypervisors as jobs last saw them. It asks neither the cloud nor the hosts. */

import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { Present } from '../../../common/time/instant.ts';
import { defineRedisAction } from '../../../core/actions/action.ts';
import type { ExplainEngine } from '../../../core/actions/explain.ts';
import { formatText, joinSentences } from '../../../core/reports/text.ts';
import { HYPERVISOR_COLUMNS } from '../hypervisor-columns.ts';
import { campaignWork, WORDS } from '../names/work.ts';
import { isLaterTurn } from '../obstacles/ends-by-itself.ts';
import { type SiteSource } from '../options/settings-fingerprints.ts';
import { parseSite, readConfiguredSite } from '../options/site.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { readFleetView } from '../outlook/fleet/fleet-view.ts';
import {
  HYPERVISOR_LABELS,
  type HypervisorStatus,
  HypervisorStatusSchema,
  hypervisorAsJson,
  parseHypervisor,
  stateName,
} from '../outlook/fleet/hypervisor-status.ts';
import { mergeAlike } from '../outlook/fleet/obstructed.ts';
import { describeRebootDate } from '../outlook/fleet/planned-reboot.ts';

const MAX_NAMED = 8;

export const LIST_HYPERVISORS = defineRedisAction({
  id: 'hypervisors',
  redis: 'reads',
  route: [
    'GET',
    '/hypervisors',
    'List hypervisors with their last known state and kernel, starting with those that have problems',
  ],
  query: z.strictObject({
    state: z
      .enum([...HYPERVISOR_LABELS, 'claimed', 'patched', 'planned'])
      .optional()
      .describe('Show only hypervisors in this state'),
    zone: z.string().optional().describe('Show only hypervisors in this availability zone'),
  }),
  result: z.array(HypervisorStatusSchema),
  async run({ state, zone }, context) {
    const site = parseSite(context.config, context.zone);
    const { hypervisors } = await readFleetView(
      engineSource(context.engine, context.now),
      site,
      context.now.getTime(),
    );
    return hypervisors
      .filter(
        (hypervisor) =>
          state === undefined || [hypervisor.state, hypervisor.label, stateName(hypervisor)].includes(state),
      )
      .filter((hypervisor) => zone === undefined || hypervisor.zone === zone)
      .map((hypervisor) => ({ ...hypervisorAsJson(hypervisor), shownAs: stateName(hypervisor) }));
  },
  description:
    'Lists hypervisors with their last known state and kernel. Hypervisors with problems come first. Every run of reboot-hypervisors or audit-cloud, even a dry run, refreshes the list.',
  print(json, { zone, now }) {
    const hypervisors = json.map(parseHypervisor);
    const refresh = 'To refresh the list with a dry run: nightshift run reboot-hypervisors';
    const [first] = hypervisors;
    if (first === undefined) return [`No matching hypervisors were found. ${refresh}`];
    const present = { zone, now: now.getTime() };
    const sharedReasons = findSharedRebootReasons(
      hypervisors.filter((hypervisor) => describeRebootDate(hypervisor, present) === undefined),
    );
    const rows = hypervisors.map((hypervisor) => {
      const shown = { ...hypervisor, why: explainInRow(hypervisor, sharedReasons, present) };
      return Object.values(HYPERVISOR_COLUMNS).map((valueOf) => valueOf(shown) ?? null);
    });
    return [
      { columns: Object.keys(HYPERVISOR_COLUMNS), rows },
      '',
      ...[...sharedReasons].map(
        ([why, names]) => `${formatList(names, MAX_NAMED)} need a reboot. ${asSentence(why)}`,
      ),
      `Read from the cloud on ${formatInstant(first.seenAt, zone)}. ${refresh}`,
    ];
  },
});

/** Empty if the reason would only repeat the state and the kernel, or if it is printed once below the table. */
function explainInRow(
  hypervisor: HypervisorStatus,
  sharedReasons: ReadonlyMap<string, unknown>,
  present: Present,
): string {
  const { label, obstacles, why, newSystem } = hypervisor;
  const date = describeRebootDate(hypervisor, present);
  if (date !== undefined && obstacles.every(isLaterTurn))
    return `It should be ${WORDS[campaignWork(newSystem)].done} ${date}.`;
  if (label === 'up-to-date' || label === 'rebooted') return '';
  if (label === 'needs-reboot' && sharedReasons.has(why)) return '';
  if (label !== 'blocked' && label !== 'skipped') return why;
  const causes = mergeAlike(obstacles).map(({ cause }) => cause);
  return formatText(joinSentences(causes), present.zone) || why;
}

/** The reasons for a reboot that several hypervisors have, with their names. */
function findSharedRebootReasons(hypervisors: readonly HypervisorStatus[]): Map<string, string[]> {
  const byReason = Map.groupBy(
    hypervisors.filter(({ label }) => label === 'needs-reboot'),
    ({ why }) => why,
  );
  return new Map(
    [...byReason].flatMap(([why, group]) => (group.length > 1 ? [[why, group.map(({ name }) => name)]] : [])),
  );
}

/** For a simulated site, whose settings come from `source` instead of a file. */
export async function listHypervisors(
  engine: ExplainEngine,
  now: Date,
  source: SiteSource = {},
): Promise<readonly HypervisorStatus[]> {
  const view = await readFleetView(engineSource(engine, now), readConfiguredSite(source), now.getTime());
  return view.hypervisors;
}
