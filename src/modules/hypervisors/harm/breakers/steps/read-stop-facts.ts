/** Reads the rules and the records by which a failure is judged. For use inside a step. */

import { isMapping } from '../../../../../common/is-mapping.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { configuredRules, readSiteRules } from '../../../options/site-rules.ts';
import { parseStopRules, type StopRules } from '../../../options/stop-rules.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import type { WatchedBoot } from '../../../tables/watched-machines.ts';
import { findTrial, fingerprintRings } from '../../trial/find-trial.ts';
import { type StopFacts } from '../decide-stops.ts';

type Options = Readonly<Record<string, unknown>>;
/** What tells whose limits apply: the site's, or those of the campaign to which the run belongs. */
export type RunOfSite = Pick<Context<unknown>, 'optionsOf' | 'trigger' | 'runId'>;

export async function readStopFacts(ctx: Context<unknown>, scope: StepScope): Promise<StopFacts> {
  const hosts = await scope.table(LAST_SEEN).all();
  return {
    now: scope.now().getTime(),
    zone: ctx.zone,
    hosts,
    rules: parseStopRules(await readCampaignOptions(ctx, scope), hosts.size),
    reboots: Array.from(await scope.table(REBOOTS).all(), ([name, record]) => ({ ...record, name })),
    breakers: Object.fromEntries(await scope.table(BREAKERS).all()),
  };
}

export async function readMaxFailed(ctx: RunOfSite, scope: StepScope): Promise<number> {
  const hosts = await scope.table(LAST_SEEN).all();
  return parseStopRules(await readCampaignOptions(ctx, scope), hosts.size).maxFailed;
}

/** The rules that do not depend on the size of the fleet, which are cheap to read. */
async function readRolloutRules(
  ctx: Context<unknown>,
  scope: StepScope,
): Promise<Pick<StopRules, 'rings' | 'ringDays'>> {
  const { rings, ringDays } = parseStopRules(await readCampaignOptions(ctx, scope), 0);
  return { rings, ringDays };
}

export async function readTrial(
  ctx: Context<unknown>,
  scope: StepScope,
  hypervisor: string,
): Promise<Pick<WatchedBoot, 'trial' | 'siteRings'>> {
  const rules = await readRolloutRules(ctx, scope);
  const siteRings = fingerprintRings(readSiteRules(ctx));
  if (rules.rings.length === 0) return { siteRings };
  return { siteRings, trial: findTrial(hypervisor, rules, await scope.table(LAST_SEEN).all()) };
}

/** A campaign may have been started with limits of its own. They hold for its runs until it ends, and the site's for all others. */
async function readCampaignOptions(ctx: RunOfSite, { requestOf }: StepScope): Promise<Options> {
  const { kind, by } = ctx.trigger;
  const requests = [await requestOf(ctx.runId), kind === 'run' && by ? await requestOf(by) : undefined];
  const given = requests.find((request) => request?.job === CAMPAIGN_JOB)?.options;
  return { ...configuredRules(ctx), ...(isMapping(given) && given) };
}
