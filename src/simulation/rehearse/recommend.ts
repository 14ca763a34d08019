/**
 * Recommends settings for a campaign. An *estimate* is a quick calculation, and a *rehearsal* runs the real jobs on a
 * simulated cloud. The site's own settings and the advised ones are both estimated, but only the advised ones are
 * rehearsed. If there is nothing to advise, the site's own are rehearsed.
 */
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { ParallelSchema } from '../../modules/hypervisors/options/parallel-options.ts';
import type { AdvisedSettings } from '../../modules/hypervisors/tables/forecasts.ts';
import { applyAdvice, listAdvisedOptions } from './apply-advice.ts';
import { type Estimate, type Estimator, openEstimator } from './estimate.ts';
import type { Forecast, Spread } from './forecast.ts';
import { inWorkspace, type RehearsalHooks, type RehearsalOptions, rehearse } from './rehearse.ts';
import { campaignOptionsOf, type Options } from './site.ts';

/** One set of settings, and how the campaign is estimated to go with them. */
interface Variant {
  /** One phrase for each change, such as "name the isolated aggregates". Empty for the site's own settings. */
  readonly names: readonly string[];
  /** The values that override the site's configuration, by the full path of their key. */
  readonly settings: AdvisedSettings;
  readonly estimate: Estimate;
}

/** Only a rehearsal can measure these. */
type Measured =
  | 'moves'
  | 'movedGib'
  | 'restarts'
  | 'coldMoves'
  | 'fullestShare'
  | 'headroomShare'
  | 'ownersMailed'
  | 'calls';

export interface Trial extends Variant {
  /** The part of `settings` that sets options of the campaign, by the name of the option. */
  readonly changes: Options;
  /** The number of hypervisors that may be out of service at once. */
  readonly atOnce: number;
  /** The result of the rehearsal. A trial that was not rehearsed has its estimate here, and null for what is measured. */
  readonly forecast: Omit<Forecast, Measured> & Record<Measured, Spread<number | null>>;
}

export interface Recommendation {
  /** The site's own settings, followed by the advised ones if they differ. */
  readonly trials: readonly Trial[];
  /** The index of the trial that was rehearsed. */
  readonly best: number;
  readonly rehearsal: Forecast;
  /** The lines of text that a dry run prints if the site's own settings miss its deadline. */
  readonly advice: readonly string[];
}

export interface RecommendHooks extends RehearsalHooks {
  /** Called before the rehearsal. */
  readonly rehearsing?: (changeDescriptions: readonly string[]) => void;
}

/** Throws like `rehearse`. */
export async function recommend(
  options: RehearsalOptions,
  hooks: RecommendHooks = {},
): Promise<Recommendation> {
  const { site } = options;
  const { variants, advice } = await inWorkspace(hooks.signal, async (workspace) => {
    const estimator = await openEstimator(options, workspace);
    try {
      return await askAdviser(options, estimator);
    } finally {
      await estimator.close();
    }
  });
  const best = variants.at(-1)!;
  hooks.rehearsing?.(best.names);
  const rehearsal = await rehearse({ ...options, site: applyAdvice(site, best.settings) }, hooks);
  const trials = variants.map((variant) => {
    const changes = listAdvisedOptions(site, variant.settings);
    const parallel = ParallelSchema.parse(changes.parallel ?? campaignOptionsOf(site).parallel ?? {});
    const forecast = variant === best ? rehearsal : asForecast(variant.estimate);
    return { ...variant, changes, atOnce: parallel.hypervisors, forecast };
  });
  return { trials, best: trials.length - 1, rehearsal, advice };
}

async function askAdviser({ fleet, site }: RehearsalOptions, estimator: Estimator) {
  const { estimate, suggestion, advice } = await estimator.estimate(site);
  const variants: Variant[] = [{ names: [], settings: {}, estimate }];
  const changeDescriptions = [...(suggestion?.changes ?? [])];
  const overrides = { ...suggestion?.settings };
  // Only a fleet file tells which aggregates Nova isolates. A campaign that does not know them wastes attempts.
  if (fleet.isolatedAggregates.length > 0 && campaignOptionsOf(site).isolatedAggregates === undefined) {
    changeDescriptions.push('name the isolated aggregates');
    overrides[`jobs.${CAMPAIGN_JOB}.options.isolatedAggregates`] = fleet.isolatedAggregates;
  }
  if (changeDescriptions.length > 0) {
    const advised = await estimator.estimate(applyAdvice(site, overrides));
    variants.push({ names: changeDescriptions, settings: overrides, estimate: advised.estimate });
  }
  return { variants, advice };
}

function asForecast({ nights, nightsWithFailures, finished, left }: Estimate): Trial['forecast'] {
  const unknown = { p50: null, p90: null };
  return {
    courses: [],
    finished: { p50: finished, p90: finished },
    nights: { p50: nights, p90: nightsWithFailures },
    left: { p50: left.length, p90: left.length },
    unfinished: left.map(({ name, why }) => ({ hypervisor: name, why, courses: 0 })),
    moves: unknown,
    movedGib: unknown,
    restarts: unknown,
    coldMoves: unknown,
    fullestShare: unknown,
    headroomShare: unknown,
    ownersMailed: unknown,
    calls: unknown,
  };
}
