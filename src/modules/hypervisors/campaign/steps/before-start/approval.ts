/** Check before a hypervisor: an operator has approved it. Nothing is disabled while the question is open. */

import { formatCount, formatDuration } from '../../../../../common/format.ts';
import { quoteReason } from '../../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { effectsOn } from '../../../drain/drain-effects.ts';
import type { DrainPolicy } from '../../../obstacles/servers/drain-policy.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { policyOfPlan } from '../../../planner/reboot-plan.ts';
import type { StartCheck } from './start-check.ts';

const LISTED_SERVERS = 30;

/** Asks once for each hypervisor, even if it gets several tries. The key of the question is the hypervisor's name. */
export const approvalCheck: StartCheck = {
  key: (_, { name }) => `servers on ${name} before its approval`,
  applies: (ctx, { candidate, night }) => ctx.options.approveEach && !night.approved.has(candidate.name),
  async run(ctx, { candidate: { name, why }, night, key }) {
    const affected = await tryStep(() =>
      describeServers(ctx, name, { key, policy: policyOfPlan(ctx.options, night.plan) }),
    );
    if (!affected.ok)
      return {
        kind: 'skipped',
        why: joinClauses('its servers cannot be listed', affected.error.message),
        waited: true,
      };
    const withinMs = ctx.options.approveWithinMinutes * 60_000;
    const answered = await ctx.approval(name, {
      question: `Drain and reboot ${name}?`,
      about: [`${name}: ${why}`, ...affected.value],
      withinMs,
      otherwise: 'no',
    });
    if (answered.answer === 'yes') {
      night.approved.add(name);
      return { kind: 'passed', waited: true };
    }
    if (answered.by === 'nobody')
      return { kind: 'stopped', why: `nobody approved ${name} within ${formatDuration(withinMs)}` };
    return { kind: 'skipped', why: quoteReason(`declined by ${answered.by}`, answered.why), waited: true };
  },
};

/** Says what the drain would do to each server. It asks Nova again, because earlier drains may have added servers. */
function describeServers(
  ctx: CampaignContext,
  name: string,
  { key, policy }: { readonly key: string; readonly policy: DrainPolicy },
): Promise<readonly string[]> {
  return ctx.step(key, { effect: 'read', label: `List the servers on ${name}` }, async () => {
    const servers = await ctx.cloud.serversOn(name);
    const lines = effectsOn(servers.slice(0, LISTED_SERVERS), policy, {}).map(
      ({ server, effect }) => `${server} ${effect}`,
    );
    const more = servers.length - lines.length;
    return more > 0 ? [...lines, formatCount(more, 'more server')] : lines;
  });
}
