/** Opens the breakers that failed hypervisors call for. Only a stored breaker stops anything. For use inside a step. */

import { isMapping } from '../../../../../common/is-mapping.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../../../core/engine/table-name.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { configuredRules } from '../../../options/site-rules.ts';
import { parseStopRules } from '../../../options/stop-rules.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { open } from '../causes.ts';
import { decideStops, type Reboot, type StopFacts } from '../decide-stops.ts';

type Options = Readonly<Record<string, unknown>>;
type ReadRows = <Row extends Json>(table: DeclaredTable<Row>) => Promise<ReadonlyMap<string, Row>>;

/** Call it in the step that records the failure. `unrecorded` are the failures of runs that could record nothing. */
export async function storeStops(
  ctx: Context<unknown>,
  scope: StepScope,
  hypervisor: string,
  unrecorded: readonly Reboot[] = [],
): Promise<void> {
  const options = await readCampaignOptions(ctx, scope);
  const facts = await readStopFacts((table) => scope.table(table).all(), {
    options,
    now: scope.now().getTime(),
    zone: ctx.zone,
  });
  const latest = new Map([...facts.reboots, ...unrecorded].map((reboot) => [reboot.name, reboot]));
  for (const { breaker, ...opening } of decideStops(hypervisor, { ...facts, reboots: [...latest.values()] }))
    await scope.table(BREAKERS).update(breaker, (before) => open(before, opening));
}

export async function readStopFacts(
  rows: ReadRows,
  { options, ...time }: { readonly options: Options } & Pick<StopFacts, 'now' | 'zone'>,
): Promise<StopFacts> {
  return {
    ...time,
    rules: parseStopRules(options),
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
