/** Returns a hypervisor to service that was closed for a restart of its servers, once that restart is called off. */
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { CAMPAIGN_JOB, RETURN_RESERVED_JOB as job } from '../names/jobs.ts';
import { readLists } from '../notices/clients/read-lists.ts';
import { readConfiguredSite } from '../options/site.ts';
import { findOpenBreaker } from '../outlook/fleet/current-reasons.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { readFleetView } from '../outlook/fleet/fleet-view.ts';
import { isClaimed } from '../outlook/fleet/read-incidents.ts';
import { RESERVATIONS } from '../tables/reservations.ts';
import type { Due, Watch } from './watch-loop.ts';

/** It asks for no arming, because it only undoes what an armed run has done. */
export function closureWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const rows = [...(await engine().control.rows(RESERVATIONS))];
    const closed = rows.filter(([, { forRestarts, until }]) => forRestarts && now < until);
    if (closed.length === 0 || config.dryRun) return;
    // A campaign may be about to reboot them, or to give their owners a new date.
    if ((await engine().runs.open()).some((run) => run.job === CAMPAIGN_JOB && run.state === 'running'))
      return;

    const clients = clientsOf(job);
    const site = readConfiguredSite(clients);
    const view = await readFleetView(engineSource(engine(), new Date(now)), site, now);
    const entries = await readLists(engine(), () => true, now, site);
    const announced = new Set(
      entries.flatMap(({ entry, isOpenRestart }) => (isOpenRestart ? entry.server.id : [])),
    );

    async function isCalledOff(name: string): Promise<boolean> {
      const facts = view.observed.get(name);
      // Whoever has claimed it may rely on its being disabled.
      if (facts === undefined || isClaimed(view, name)) return false;
      if (findOpenBreaker(facts) !== undefined) return true;
      return !(await clients.cloud.serversOn(name)).some(({ id }) => announced.has(id));
    }

    for (const [run, ofRun] of Map.groupBy(closed, ([, row]) => row.run)) {
      const hypervisors: string[] = [];
      for (const [name] of ofRun) if (await isCalledOff(name)) hypervisors.push(name);
      if (hypervisors.length === 0) continue;
      const [key, options] = [[run, ...hypervisors].join(), { run, until: toIso(now), hypervisors }];
      yield { kind: 'new-run', job, key, repeatAfterMs: HOUR_MS, options, trigger: { kind: 'run', by: run } };
    }
  }

  return { what: 'check the hypervisors that await a restart', everyMs: 15 * MINUTE_MS, findDue };
}
