/** Stores the breakers that releases up to 0.7.0 derived from failed reboots whenever they planned, without storing them. */
import { BREAKERS } from '../../../core/breakers/breakers.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { open } from '../harm/breakers/causes.ts';
import { decideStops } from '../harm/breakers/decide-stops.ts';
import { gatherStopFacts } from '../harm/breakers/steps/read-stop-facts.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { Verdict } from '../names/verdict.ts';
import { REBOOTS } from '../tables/reboots.ts';

export default async function storeEarlierStops({ config, engine }: BackgroundContext): Promise<void> {
  const { control, clock } = engine();
  const unjudged = [...(await control.rows(REBOOTS))].filter(
    ([, { verdict, isUnattended }]) => verdict === Verdict.failed && isUnattended === undefined,
  );
  if (unjudged.length === 0) return;
  const facts = await gatherStopFacts((table) => control.rows(table), {
    options: config.jobs[CAMPAIGN_JOB]?.options ?? {},
    now: clock.now().getTime(),
  });
  // Those releases knew no kinds, and an upgrade lifts no stop.
  const rules = { ...facts.rules, breaker: { ...facts.rules.breaker, percent: undefined } };
  for (const [hypervisor] of unjudged)
    for (const { breaker: key, ...opening } of decideStops(hypervisor, { ...facts, rules })) {
      const value = open(await control.row(BREAKERS, key), opening);
      await control.setRow(
        { table: BREAKERS, key, value },
        { by: 'nightshift', why: opening.why, isUpgrade: true },
      );
    }
}
