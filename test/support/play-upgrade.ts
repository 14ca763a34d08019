/** Simulates an upgrade of a Backend.AI cluster whose run may lose its owners. */

import upgradeBackendAi from '../../jobs/upgrade-backend-ai.ts';
import type { SiteWindow } from '../../src/common/time/window.ts';
import type { Clients } from '../../src/context.ts';
import { isOver, type RunRecord } from '../../src/core/engine/runs/runs.ts';
import type { BackendAiCluster } from '../modules/backend-ai/support/backend-ai-cluster.ts';
import { clientsOver } from './clients.ts';
import { type DeathPoint, eventually, type TestBed } from './engine.ts';
import { FakeCloud } from './fake-cloud.ts';
import { readLabels } from './step-labels.ts';

const JOBS = { 'upgrade-backend-ai': upgradeBackendAi };
const TIMINGS = { renewMs: 200, reconcileMs: 100, graceMs: 30_000 };
/** Who waits looks again soon. */
const CLOCK = { now: () => new Date(), realMs: (ms: number) => ms / 600 };
const KIM = { by: 'kim', why: 'read it all' };

export interface Wish {
  readonly release?: string;
  readonly options?: object;
  readonly acting?: boolean;
  readonly backup?: readonly string[];
  /** Given before they are asked for. */
  readonly answers?: Readonly<Record<string, 'yes' | 'no'>>;
  readonly window?: SiteWindow;
  readonly host?: Clients['host'];
  readonly deathAt?: (point: DeathPoint) => boolean;
}

const SAVE = ['sh', '-c', 'echo save the database >>"$CLUSTER/acts"; echo /backup/today'];
const YES = { 'upgrade to 24.03.10': 'yes', 'upgrade to 24.09.0': 'yes', '24.09.0: by hand': 'yes' } as const;

export async function playUpgrade(
  testBed: TestBed,
  cluster: BackendAiCluster,
  { release, options: more, acting = true, backup = SAVE, answers = YES, window, host, deathAt }: Wish = {},
) {
  const clients = clientsOver({
    cloud: new FakeCloud([], []),
    host: host ?? ((name) => cluster.host(name)),
    ...(window && { window }),
  });
  const own = { clients, timings: TIMINGS, takeoverMs: 1000, clock: CLOCK };
  const first = await testBed.engine<Clients>(JOBS, { ...own, ...(deathAt && { deathAt }) });
  const { engine } = deathAt ? await testBed.engine<Clients>(JOBS, own) : first;
  const options = { components: cluster.components, backup, settleSeconds: 0, pollSeconds: 0.1 };
  const id = await first.engine.create({
    job: 'upgrade-backend-ai',
    options: { ...options, ...more, ...(release !== undefined && { release }) },
    trigger: { kind: 'cli', by: 'kim' },
    acting,
  });
  const answer = (key: string, yes: 'yes' | 'no') => engine.control.approve(id, { key, answer: yes, ...KIM });
  for (const [key, yes] of Object.entries(answers)) await answer(key, yes);
  if (deathAt) await Promise.race([first.died, first.engine.work(id)]);
  const until = (what: string, is: (run: RunRecord) => boolean): Promise<RunRecord> =>
    eventually(what, async () => {
      await engine.work(id);
      const run = await engine.runs.get(id);
      return run !== undefined && is(run) && run;
    });
  const end = () => until('the end of the run', ({ state }) => isOver(state) || state === 'needs-decision');
  return {
    id,
    answer,
    labels: () => readLabels(engine, id),
    end,
    /** Until it waits for something of which `words` are a part. */
    waits: (words: string) =>
      until(`it to wait for ${words}`, ({ waiting, state, error }) => {
        if (isOver(state)) throw new Error(`it did not wait for ${words}, but ${state}: ${error}`);
        return waiting?.for.includes(words) === true;
      }),
    /** `freeze`, and '' for the thaw. */
    setMode: (mode: 'freeze' | '') => engine.control.setMode(mode, KIM),
    resume: async () => {
      await engine.control.resume(id, KIM);
      return end();
    },
    cancel: () => engine.control.cancel(id, KIM),
  };
}
