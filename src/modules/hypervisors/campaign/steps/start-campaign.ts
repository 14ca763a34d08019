/** Starts the site's reboot campaign for the hypervisors that a platform update has changed. */
import { whyNotArmed } from '../../../../common/dry-run.ts';
import { PermanentError } from '../../../../common/errors.ts';
import { formatList } from '../../../../common/format.ts';
import { shortName } from '../../../../common/names.ts';
import type { Context } from '../../../../core/context.ts';
import type { Json } from '../../../../core/engine/job.ts';
import { waitUntilOpen } from '../../../../core/steps/maintenance-window.ts';
import { findHypervisor } from '../../names/find-hypervisor.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { configuredRules, readSiteRules } from '../../options/site-rules.ts';

/** Journals store these values in place of the campaign's options if it is not started. */
const NOT_ARMED = null;
const NO_HOSTS = false;

/** What a campaign after an update would cover. */
export type RebootScope = {
  /** The updated hypervisors, by their names in Nova. */
  readonly hypervisors: readonly string[];
  /** Updated hypervisors that the site's configuration keeps out of campaigns. */
  readonly excluded: readonly string[];
  /** How many one run of the campaign reboots. */
  readonly limit: number;
};

/** Call it in a step before the update. It fails if the campaign could not act afterwards. */
export async function checkCampaign(ctx: Context<unknown>, nodes: readonly string[]): Promise<RebootScope> {
  if (ctx.scheduleOf?.(CAMPAIGN_JOB).armed === false)
    throw new PermanentError(
      `nothing was started, because the option \`thenReboot\` needs the job ${CAMPAIGN_JOB}, which is not armed. Arm that job, or run the update without \`thenReboot\``,
    );
  return readScope(ctx, nodes);
}

/** A sentence for the dry run. */
export function describeCampaign({ hypervisors, excluded, limit }: RebootScope): string {
  const leftOut =
    excluded.length === 0
      ? ''
      : ` The configuration of ${CAMPAIGN_JOB} leaves out ${formatList(excluded, 10)}.`;
  if (hypervisors.length === 0) return `No hypervisor will be rebooted after the update.${leftOut}`;
  const limitRemark =
    hypervisors.length > limit ? ` That run reboots at most ${limit}; later runs continue.` : '';
  return `After the update, ${CAMPAIGN_JOB} will drain and reboot these hypervisors if they are updated and need a reboot: ${formatList(hypervisors, 10)}.${limitRemark}${leftOut}`;
}

/**
 * Starts the campaign for the hypervisors among the updated `nodes`, and returns a sentence for the report. The campaign
 * outlives this run.
 */
export async function startCampaign(ctx: Context<unknown>, nodes: readonly string[]): Promise<string> {
  const stepOptions = { effect: 'read', label: 'Read the options of the reboot campaign' } as const;
  const options = await ctx.step<Json>('options of the reboot campaign', stepOptions, async () => {
    if (ctx.scheduleOf?.(CAMPAIGN_JOB).armed === false) return NOT_ARMED;
    const { hypervisors: hosts } = await readScope(ctx, nodes);
    // An empty list would mean every hypervisor.
    if (hosts.length === 0) return NO_HOSTS;
    return { ...configuredRules(ctx), hosts };
  });
  if (options === NOT_ARMED) return `No reboots were started, because ${CAMPAIGN_JOB} is not armed.`;
  if (options === NO_HOSTS)
    return `No reboots were started, because ${CAMPAIGN_JOB} covers none of the updated nodes.`;
  const window = ctx.scheduleOf?.(CAMPAIGN_JOB).window;
  if (window !== undefined) await waitUntilOpen(ctx, 'window of the reboot campaign', window, 0);
  const run = await ctx.start('reboots', CAMPAIGN_JOB, options, 'Start the reboot campaign');
  return `The reboot campaign has started. To follow it: nightshift log -f ${run}`;
}

async function readScope(ctx: Context<unknown>, nodes: readonly string[]): Promise<RebootScope> {
  const { hosts, limit } = readSiteRules(ctx);
  const armed = ctx.scheduleOf?.(CAMPAIGN_JOB).armed ?? true;
  const hypervisors = (await ctx.cloud.fleet()).hypervisors;
  const names = hypervisors.map(({ name }) => name);
  // An inventory and Nova may know a node under different domains.
  const novaNames = nodes.map((node) =>
    names.includes(node) ? node : findHypervisor(shortName(node), names),
  );
  const updated = hypervisors.filter(({ name }) => novaNames.includes(name));
  const { covered = [], excluded = [] } = Object.groupBy(updated, ({ name, aggregates }) =>
    (hosts.length === 0 || hosts.includes(name)) && whyNotArmed(armed, aggregates) === undefined
      ? 'covered'
      : 'excluded',
  );
  return { hypervisors: covered.map(({ name }) => name), excluded: excluded.map(({ name }) => name), limit };
}
