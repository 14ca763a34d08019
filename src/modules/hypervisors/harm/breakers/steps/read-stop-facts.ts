/** Reads the rules and the records by which a failure is judged. For use inside a step. */

import { isMapping } from '../../../../../common/is-mapping.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../../../core/engine/table-name.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { configuredRules, readSiteRules } from '../../../options/site-rules.ts';
import { parseStopRules, type StopRules } from '../../../options/stop-rules.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { WATCHED_MACHINES, type WatchedBoot } from '../../../tables/watched-machines.ts';
import { findTrial, fingerprintRings } from '../../trial/find-trial.ts';
import { type StopFacts } from '../decide-stops.ts';

type Options = Readonly<Record<string, unknown>>;
type ReadRows = <Row extends Json>(table: DeclaredTable<Row>) => Promise<ReadonlyMap<string, Row>>;

export async function readStopFacts(ctx: Context<unknown>, scope: StepScope): Promise<StopFacts> {
  const options = await readCampaignOptions(ctx, scope);
  return gatherStopFacts((table) => scope.table(table).all(), {
    options,
    now: scope.now().getTime(),
    zone: ctx.zone,
  });
}

/** The rules that do not depend on the size of the fleet, which are cheap to read. */
export async function readRolloutRules(
  ctx: Context<unknown>,
  scope: StepScope,
): Promise<Pick<StopRules, 'rings' | 'ringDays'> & Pick<StopRules['breaker'], 'percent'>> {
  const { rings, ringDays, breaker } = parseStopRules(await readCampaignOptions(ctx, scope), 0);
  return { rings, ringDays, percent: breaker.percent };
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

export async function gatherStopFacts(
  rows: ReadRows,
  { options, ...time }: { readonly options: Options } & Pick<StopFacts, 'now' | 'zone'>,
): Promise<StopFacts> {
  const hosts = await rows(LAST_SEEN);
  return {
    ...time,
    hosts,
    rules: parseStopRules(options, hosts.size),
    reboots: Array.from(await rows(REBOOTS), ([name, record]) => ({ ...record, name })),
    breakers: Object.fromEntries(await rows(BREAKERS)),
    machines: Object.fromEntries(await rows(WATCHED_MACHINES)),
  };
}

/** A campaign may have been started with limits of its own. They hold for its runs until it ends, and the site's for all others. */
async function readCampaignOptions(ctx: Context<unknown>, { requestOf }: StepScope): Promise<Options> {
  const { kind, by } = ctx.trigger;
  const requests = [await requestOf(ctx.runId), kind === 'run' && by ? await requestOf(by) : undefined];
  const given = requests.find((request) => request?.job === CAMPAIGN_JOB)?.options;
  return { ...configuredRules(ctx), ...(isMapping(given) && given) };
}
