/** The demo's daemon on the real clock: it takes over from the simulated days, and serves the console. */

import { setTimeout as sleep } from 'node:timers/promises';
import { actionContext } from '../../core/actions/action.ts';
import { SHOW_STATUS } from '../../core/actions/status.ts';
import { takeSettingsSnapshot } from '../../core/config/settings-files.ts';
import { openServer } from '../../core/http/server.ts';
import { writeStatus } from '../../core/installation/daemon-status.ts';
import type { Installation } from '../../core/installation/installation.ts';
import { readView } from '../../modules/hypervisors/actions/read-view.ts';
import { summarizeRule } from '../../modules/hypervisors/outlook/standing-rule/rule-report.ts';
import { type Demo, openOutsideWorld } from './environment.ts';
import { type DemoFacts, readDemoFacts } from './facts.ts';
import { fasterMachines } from './fleet.ts';
import { readCrash } from './folder.ts';
import type { Narrator } from './narrator.ts';
import { onFreePort } from './ports.ts';
import { demoTimes } from './scenario.ts';
import { wakeOpenRuns } from './simulated-daemon.ts';
import { TOKEN } from './site.ts';
import { readStatusLines } from './status-lines.ts';
import { tellRun } from './story.ts';
import type { DemoOutcome } from './summary.ts';

const POLL_MS = 500;
const MAX_RUNS = 1000;
const LATEST_RUNS = 20;
const CANNOT_RELOAD =
  'The demo cannot reload its settings. To try your own jobs, restart it with --jobs DIR.';

export interface Present extends AsyncDisposable {
  readonly installation: Installation;
  readonly consoleUrl: string;
  readonly facts: DemoFacts;
}

/** From now on, the machines are faster than real ones, so that a visitor need not wait for them. */
export async function openPresent(demo: Demo): Promise<Present> {
  const { folder, night } = demo;
  await using cleanup = new AsyncDisposableStack();
  const outside = cleanup.use(await openOutsideWorld(demo));
  const { state } = outside.simulator.world;
  Object.assign(state.pace, fasterMachines(night.timesFaster));
  const { installation, server } = await onFreePort(night.apiPort, async (port) =>
    serve(await outside.install(port)),
  );
  cleanup.defer(() => installation.close());
  cleanup.defer(() => server.close());
  const staging = { times: demoTimes(night.fleet.at), crash: readCrash(folder), cloud: state };
  const facts = await readDemoFacts(installation.engine, staging);
  await wakeOpenRuns(installation);
  await installation.engine.start();
  const opened = cleanup.move();
  return { installation, consoleUrl: server.url, facts, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

async function serve(installation: Installation) {
  const { engine, config, log } = installation;
  try {
    return { installation, server: await openServer({ engine, config, log, demoToken: TOKEN }) };
  } catch (error) {
    await installation.close();
    throw error;
  }
}

/** Lets commands such as `check-config` find the demo's daemon. Returns the function that refuses a reload. */
export async function showAsDaemon({ config }: Installation): Promise<() => void> {
  const settings = await takeSettingsSnapshot(config, Date.now());
  const status = { settings, insteadOfReload: CANNOT_RELOAD };
  writeStatus(config.stateDir, status);
  return () =>
    writeStatus(config.stateDir, { ...status, reload: { beganAt: Date.now(), error: CANNOT_RELOAD } });
}

export async function readDemoOutcome({ installation, facts }: Present): Promise<DemoOutcome> {
  const { engine, config } = installation;
  const context = actionContext(installation, 'the demo', 'cli');
  const view = await readView(engine, { config, now: context.now });
  const { needs } = await SHOW_STATUS.run({}, context);
  const instants = await engine.cron.history(MAX_RUNS);
  return {
    facts,
    rule: view.rule === undefined ? '' : summarizeRule(view.rule, view),
    needs: needs.map(({ headline }) => headline),
    runs: await engine.runs.list({ limit: MAX_RUNS }),
    leftOut: instants.flatMap(({ job, at, leftOut }) =>
      leftOut === undefined ? [] : [`${job} of ${at}: ${leftOut}`],
    ),
  };
}

/** Continues the story with the results of the visitor's own runs, until `stop` aborts. */
export async function followVisitor(
  { engine }: Installation,
  narrator: Narrator,
  stop: AbortSignal,
): Promise<void> {
  const since = new Date().toISOString();
  const told = new Set<string>();
  while (!stop.aborted) {
    const runs = await engine.runs.list({ topLevel: true, limit: LATEST_RUNS });
    for (const { id, state, createdAt, trigger } of runs.toReversed()) {
      const isNews = createdAt >= since && trigger.kind !== 'cron' && !told.has(`${id} ${state}`);
      const run = isNews ? await engine.runs.get(id) : undefined;
      told.add(`${id} ${state}`);
      if (run !== undefined) narrator.tell(tellRun(run));
    }
    narrator.showStatus(await readStatusLines(engine, narrator.width));
    await sleep(POLL_MS, undefined, { signal: stop }).catch(() => {});
  }
}
