/** Hands the simulated cloud over to the ordinary daemon, on the real clock and with the visitor's configuration. */

import { setTimeout as sleep } from 'node:timers/promises';
import { PermanentError } from '../../common/errors.ts';
import { actionContext } from '../../core/actions/action.ts';
import { SHOW_STATUS } from '../../core/actions/status.ts';
import { isAllClear } from '../../core/actions/status-sections.ts';
import { Daemon } from '../../core/cli/daemon.ts';
import { type Config, ConfigError } from '../../core/config/read-config.ts';
import type { OpenOptions, Surroundings } from '../../core/installation/installation.ts';
import { readView } from '../../modules/hypervisors/actions/read-view.ts';
import { engineSource } from '../../modules/hypervisors/outlook/fleet/engine-source.ts';
import { summarizeRule } from '../../modules/hypervisors/outlook/standing-rule/rule-report.ts';
import { readMaintenances } from '../../modules/hypervisors/tables/read-holds.ts';
import type { World } from '../cloud/world.ts';
import { switchPower } from './electrician.ts';
import { type Demo, openOutsideWorld } from './environment.ts';
import { type DemoFacts, readDemoFacts } from './facts.ts';
import { fasterMachines } from './fleet.ts';
import { readCrash } from './folder.ts';
import type { Narrator } from './narrator.ts';
import { type HeldPort, onHeldPort } from './ports.ts';
import { demoTimes } from './scenario.ts';
import type { Signals } from './signals.ts';
import { wakeOpenRuns } from './simulated-daemon.ts';
import { TOKEN } from './site.ts';
import { readStatusLines } from './status-lines.ts';
import { tellRun } from './story.ts';
import type { DemoOutcome } from './summary.ts';
import { whyNotSimulated } from './try-command.ts';

const POLL_MS = 500;
const MAX_RUNS = 1000;
const LATEST_RUNS = 20;

export interface Present extends AsyncDisposable {
  readonly daemon: Daemon;
  readonly consoleUrl: string;
  readonly facts: DemoFacts;
  readonly world: World;
}

/** From now on, the machines are faster than real ones, so that a visitor need not wait for them. */
export async function openPresent(demo: Demo, apiPort: HeldPort): Promise<Present> {
  const { folder, night } = demo;
  await using cleanup = new AsyncDisposableStack();
  const outside = cleanup.use(await openOutsideWorld(demo));
  const { world } = outside.simulator;
  const { state } = world;
  Object.assign(state.pace, fasterMachines(night.timesFaster));
  const check = night.input?.kind === 'feed' ? refuseRelay : undefined;
  const adaptClients: Surroundings['adaptClients'] = (clients) => ({
    ...clients,
    forRun: (run) => ({
      ...clients.forRun(run),
      http: refuseHttp,
      whyNotSimulated: (host, argv) => whyNotSimulated(world, host, argv),
    }),
  });
  const { daemon, consoleUrl } = await onHeldPort(apiPort, (held) =>
    startDaemon({ ...outside.configure(held.port).options, check, surroundings: { adaptClients } }, held),
  );
  cleanup.defer(() => daemon.close());
  const staging = { times: demoTimes(night.fleet.at), crash: readCrash(folder), cloud: state };
  const facts = await readDemoFacts(daemon.installation.engine, staging);
  const opened = cleanup.move();
  return { daemon, consoleUrl, facts, world, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

async function startDaemon(
  options: OpenOptions,
  port: HeldPort,
): Promise<Pick<Present, 'daemon' | 'consoleUrl'>> {
  const daemon = await Daemon.open({ ...options, demoToken: TOKEN });
  try {
    await wakeOpenRuns(daemon.installation);
    await port.release();
    return { daemon, consoleUrl: await daemon.start() };
  } catch (error) {
    await daemon.close();
    throw error;
  }
}

/** A job in TypeScript needs the answer, so its request cannot be left out like a step in YAML. */
async function refuseHttp(): Promise<never> {
  throw new PermanentError(
    'the demo sends no HTTP requests, so try this job in a job test or with your own configuration',
  );
}

/** The visitor may have added a relay in an earlier demo, whose owners did not exist. */
async function refuseRelay({ file = 'configuration', mail }: Config): Promise<void> {
  if (mail === undefined || 'folder' in mail) return;
  const message =
    'cannot be used with --feed, because the people in your list would get the mails; use mail.folder';
  throw new ConfigError(file, [{ path: ['mail', 'smtp'], message }]);
}

export async function readDemoOutcome({ daemon: { installation }, facts }: Present): Promise<DemoOutcome> {
  const { engine, config } = installation;
  const context = actionContext(installation, 'the demo', 'cli');
  const view = await readView(engine, { config, now: context.now });
  const { needs, sections } = await SHOW_STATUS.run({}, context);
  const instants = await engine.cron.history(MAX_RUNS);
  return {
    facts,
    rule: view.rule === undefined ? '' : summarizeRule(view.rule, view),
    needs: needs.map(({ headline }) => headline),
    isAllClear: isAllClear(sections),
    runs: await engine.runs.list({ limit: MAX_RUNS }),
    leftOut: instants.flatMap(({ job, at, leftOut }) =>
      leftOut === undefined ? [] : [`${job} of ${at}: ${leftOut}`],
    ),
  };
}

/** Continues the story with the results of the visitor's own runs and outages, and reloads on request, until the demo is stopped. */
export async function followVisitor(
  { daemon, world }: Present,
  narrator: Narrator,
  signals: Signals,
): Promise<void> {
  const { stop } = signals;
  const since = new Date().toISOString();
  const told = new Set<string>();
  while (!stop.aborted) {
    if (signals.takeReload()) await daemon.reload();
    const { engine } = daemon.installation;
    const runs = await engine.runs.list({ topLevel: true, limit: LATEST_RUNS });
    for (const { id, state, createdAt, trigger } of runs.toReversed()) {
      const isNews = createdAt >= since && trigger.kind !== 'cron' && !told.has(`${id} ${state}`);
      const run = isNews ? await engine.runs.get(id) : undefined;
      told.add(`${id} ${state}`);
      if (run !== undefined) narrator.tell(tellRun(run));
    }
    narrator.tell(switchPower(world, await readMaintenances(engineSource(engine, new Date())), Date.now()));
    narrator.showStatus(await readStatusLines(engine, narrator.width));
    await sleep(POLL_MS, undefined, { signal: stop }).catch(() => {});
  }
}
