/** Gives a run the site's rules for the options that it has not set itself. */
import type { Context } from '../../../../core/context.ts';
import { inheritedRules } from '../inherited-rules.ts';
import { cloudForRules, type RulesWithCloudNames } from '../rule-references.ts';
import { configuredRules, parseRulesWithoutDefaults } from '../site-rules.ts';

interface InheritingJob {
  /** The schemas of the job's options, by name. */
  readonly settings: object;
  /** The step that plans the work. Once it has begun, the run's rules no longer change. */
  readonly planningStep: string;
}

export async function followSiteRules<Options extends RulesWithCloudNames>(
  requested: Context<Options>,
  job: InheritingJob,
): Promise<Context<Options>> {
  const ctx = await inheritRules(requested, job);
  return { ...ctx, cloud: cloudForRules(ctx.cloud, ctx.options) };
}

/** The rules are stored in the journal, so that a long run keeps those with which it began. */
async function inheritRules<Options extends object>(
  requested: Context<Options>,
  { settings, planningStep }: InheritingJob,
): Promise<Context<Options>> {
  // The options are also the drain policy, which has to know the server that this process runs on.
  const ctx = { ...requested, options: { ...requested.options, ownServer: requested.ownServer } };
  const key = `read the site's rules to ${planningStep}`;
  const wasPlannedByEarlierRelease = ctx.predates(key, planningStep);
  if (wasPlannedByEarlierRelease) return ctx;

  // Nightshift's own servers are protected even from a job that has no option for them.
  const unset = [...new Set([...Object.keys(settings), 'self'])].filter((name) => !ctx.isOptionSet?.(name));
  const inherited = inheritedRules(configuredRules(ctx), unset);
  // A replay must repeat the step even if the site has removed its rules since.
  const isReplayingStep = ctx.hasBegun(key);
  if (Object.keys(inherited).length === 0 && !isReplayingStep) return ctx;

  const label = `Read the site's rules`;
  const stored = await ctx.step(key, { effect: 'read', label }, async () => JSON.stringify(inherited));
  return { ...ctx, options: { ...ctx.options, ...parseRulesWithoutDefaults(stored) } };
}
