/**
 * A hypervisor with servers that cannot be migrated waits until their owners delete them or agree to a restart. This
 * estimates how long that takes, and says which options would help.
 */

import { formatCount, formatDuration } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { daysUntilAllEnd } from '../../../openstack/fleet/server-lifetimes.ts';
import { isAwaited, isLeftUnasked } from '../../obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import { DEFAULT_WAIT_DAYS } from '../../options/reboot-options.ts';
import { type RebootPlanInput } from '../../planner/reboot-plan.ts';
import { type Backlog } from './campaign-backlog.ts';

export interface UnmovableOutlook {
  /** The number of such hypervisors. */
  readonly count: number;
  /** The number of further ones that stay in service, because nobody has asked for a wait. */
  readonly unawaited?: number;
  /** For each one that can be estimated, the days until its last such server is deleted. The shortest comes first. */
  readonly days: readonly number[];
}

/** The campaign's options for such hypervisors. */
export interface WaitingOptions {
  readonly maxWaiting: number;
  readonly waitDays?: number | undefined;
  readonly owners?: { readonly ask: boolean } | false | undefined;
}

export function estimateTimeUntilDeleted(
  { fleet, policy, lifetimes, exclusions }: RebootPlanInput,
  { withUnmovableServers: hypervisors, blocked }: Backlog,
): UnmovableOutlook {
  const byHost = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  const days = hypervisors.flatMap((name) => {
    const unmovable = (byHost.get(name) ?? []).filter((server) => isAwaited(server, policy));
    return unmovable.length === 0 ? [] : (daysUntilAllEnd(lifetimes, unmovable, exclusions.now) ?? []);
  });
  const unawaited = blocked.filter(({ reasons = [] }) =>
    reasons.some(({ code, facts }) => code === 'servers-block' && facts.servers.some(isLeftUnasked)),
  ).length;
  return { count: hypervisors.length, unawaited, days: days.toSorted((a, b) => a - b) };
}

export function describeUnmovableOutlook(
  { count, unawaited = 0, days }: UnmovableOutlook,
  options: WaitingOptions,
): ReportSection[] {
  if (count + unawaited === 0) return [];
  const { maxWaiting, waitDays = DEFAULT_WAIT_DAYS } = options;
  const owners = ownerRulesOf(options);
  // If owners are asked, their answers end the wait.
  const tooLongCount = owners?.ask ? 0 : days.filter((dayCount) => dayCount > waitDays).length;
  const advice = [
    days.length > 0 &&
      `Judging by the lifetimes of similar servers, the wait will take ${formatRange(days)} for ${formatCount(days.length, 'hypervisor')}.`,
    tooLongCount > 0 &&
      `waitDays=${waitDays} is probably too short for ${formatCount(tooLongCount, 'hypervisor')}. Raise it to ${Math.ceil(days.at(-1) ?? 0)}, or the wait will end before the servers are deleted.`,
    count > maxWaiting &&
      `The option maxWaiting lets only ${formatCount(maxWaiting, 'hypervisor')} wait at a time. With maxWaiting=${count}, all of them wait at once, but they accept no new servers during the wait.`,
    !owners?.ask && 'Set the option owners.ask to have Nightshift ask the owners to agree to a restart.',
  ].filter((line) => line !== false);
  if (advice.length === 0) return [];
  const heading = `${formatCount(count + unawaited, 'hypervisor has', 'hypervisors have')} servers that cannot be moved:`;
  return [{ key: 'waits', title: heading, items: advice.map((text) => ({ text })) }];
}

function formatRange(sortedDays: readonly number[]): string {
  const [shortest, longest] = [sortedDays[0], sortedDays.at(-1)].map((days = 0) =>
    formatDuration(days * DAY_MS),
  );
  return shortest === longest ? `about ${longest}` : `between ${shortest} and ${longest}`;
}
