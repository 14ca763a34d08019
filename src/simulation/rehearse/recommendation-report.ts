/** Formats recommended settings for people: what was compared, what to configure, and what that gains and costs. */

import { formatCount } from '../../common/format.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { isAwaited } from '../../modules/hypervisors/obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../../modules/hypervisors/options/owner-options.ts';
import { readSiteRules } from '../../modules/hypervisors/options/site-rules.ts';
import { formatAdvice } from '../../modules/hypervisors/outlook/advice/describe-advice.ts';
import type { AdvisedSettings } from '../../modules/hypervisors/tables/forecasts.ts';
import type { FleetFile } from '../../modules/openstack/fleet/fleet-file.ts';
import type { Recommendation, Trial } from './recommend.ts';
import { campaignOptionsOf, type RehearsedSite } from './site.ts';

interface Subject {
  readonly fleet: FleetFile;
  readonly site: RehearsedSite;
}

export function describeSettings(names: Trial['names']): string {
  return names.length === 0 ? 'current' : names.join(', ');
}

/** `lines` end with the heading for the rehearsal, which gives the reason for each hypervisor that is left. */
export function describeRecommendation(
  { trials, best, rehearsal, advice }: Recommendation,
  subject: Subject,
) {
  const [current, chosen] = [trials[0]!, trials[best]!];
  const sheet = {
    columns: ['nights', 'with failures', 'left out', 'estimated settings'],
    rows: trials.map(({ names, estimate: { nights, nightsWithFailures, left } }, index) => [
      nights,
      nightsWithFailures,
      left.length,
      describeSettings(names) + (index === best ? ' (best)' : ''),
    ]),
  };
  const isTooSlow = advice.length > 0;
  const keep = isTooSlow ? [] : adviseNoChange(rehearsal.left.p50);
  const paragraphs = [
    isTooSlow ? ['Your current settings miss your deadline.', ...advice] : [],
    chosen === current ? keep : describeChanges(chosen, current),
    warnOfShortfall(chosen, rehearsal.left.p50),
    warnOfFailures(chosen),
    warnOfWorkers(chosen, subject),
    suggestWaits(subject),
    [`This is the rehearsal with ${chosen === current ? 'your current' : 'the recommended'} settings:`],
  ];
  return { sheet, lines: paragraphs.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])) };
}

function adviseNoChange(unpatchedCount: number): string[] {
  if (unpatchedCount === 0)
    return ['Keep your current settings. The campaign is fast enough, or no change would save a night.'];
  return [
    `Your current settings leave ${formatCount(unpatchedCount, 'hypervisor')} unpatched, and none of the alternatives does better.`,
    'The reasons are listed at the end.',
  ];
}

function describeChanges(chosen: Trial, current: Trial): string[] {
  const { changes, settings, atOnce } = chosen;
  const costs = [
    'limit' in changes && 'A faulty update reaches more hypervisors in one night.',
    atOnce > current.atOnce &&
      `Up to ${atOnce} hypervisors are out of service at once instead of ${current.atOnce}, and their migrations share the network.`,
    'makeRoom' in changes && 'More servers are migrated twice.',
  ].filter((cost) => cost !== false);
  return [
    `With these settings, the campaign ${describeGain(chosen, current)}:`,
    ...listKeys(settings),
    ...('isolatedAggregates' in changes
      ? ['', 'If the fleet file is anonymised, use the real names of the aggregates.']
      : []),
    ...(costs.length > 0 ? ['', 'What this costs:', ...costs.map((cost) => `  ${cost}`)] : []),
  ];
}

function describeGain({ estimate: advised }: Trial, { estimate: current }: Trial): string {
  const extraReboots = current.left.length - advised.left.length;
  const takes = `should take ${formatCount(advised.nights, 'night')}`;
  if (extraReboots > 0) return `${takes}, and reboot ${formatCount(extraReboots, 'more hypervisor')}`;
  if (advised.nights < current.nights) return `${takes} instead of ${current.nights}`;
  return takes;
}

function warnOfShortfall({ estimate }: Trial, unpatchedCount: number): string[] {
  if (unpatchedCount <= estimate.left.length) return [];
  return [
    `The rehearsal left ${formatCount(unpatchedCount, 'hypervisor')} unpatched instead of the estimated ${estimate.left.length}. Rely on the rehearsal.`,
  ];
}

function warnOfFailures({ estimate }: Trial): string[] {
  if (estimate.nightsWithFailures <= estimate.nights) return [];
  return [
    'A failed hypervisor may cost a night. With a higher maxFailed the campaign continues, but a faulty update can break more hypervisors.',
  ];
}

/** Neither an estimate nor a rehearsal is limited by the workers of a daemon. */
function warnOfWorkers({ atOnce, settings }: Trial, { site: { concurrency } }: Subject): string[] {
  if (atOnce === 1 || atOnce < concurrency || 'engine.concurrency' in settings) return [];
  return [
    `Raise engine.concurrency from ${concurrency} to at least ${atOnce + 1}, or one daemon cannot drain ${atOnce} hypervisors at once.`,
  ];
}

/** A rehearsal cannot tell how owners would answer, so these options are only suggested. */
function suggestWaits({ fleet: { servers }, site }: Subject): string[] {
  const options = campaignOptionsOf(site);
  const pinned = servers.filter((server) => server.pinned && server.status === 'ACTIVE');
  const blockedCount = new Set(pinned.map(({ hypervisor }) => hypervisor)).size;
  if (blockedCount === 0) return [];
  const rules = readSiteRules({ optionsOf: () => options });
  const leftOut = [
    `The estimates leave out ${formatCount(blockedCount, 'hypervisor')} with servers that cannot be moved.`,
    ...(rules.maxWaiting > 0 && pinned.some((server) => isAwaited(server, rules))
      ? ['The rehearsal waits for them, so it may take more nights and finish more hypervisors.']
      : []),
  ];
  const changes: Record<string, number | boolean> = {};
  if (blockedCount > 1 && options.maxWaiting === undefined)
    changes[`jobs.${CAMPAIGN_JOB}.options.maxWaiting`] = blockedCount;
  if (ownerRulesOf(rules)?.ask === false) changes[`jobs.${CAMPAIGN_JOB}.options.owners.ask`] = true;
  if (Object.keys(changes).length === 0) return leftOut;
  return [
    ...leftOut,
    'The following options were not rehearsed, because the result depends on the owners. If they agree,',
    'their servers are restarted after the notice period. A waiting hypervisor accepts no new servers.',
    ...listKeys(changes),
  ];
}

function listKeys(settings: AdvisedSettings): string[] {
  return formatAdvice(settings).map((line) => `  ${line}`);
}
