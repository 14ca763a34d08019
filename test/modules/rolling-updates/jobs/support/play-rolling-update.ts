/** Runs `roll-services` on fake machines. If its daemon dies, another one takes over. */
import { join } from 'node:path';
import rollServices from '../../../../../jobs/roll-services.ts';
import type { SiteWindow } from '../../../../../src/common/time/window.ts';
import type { Clients } from '../../../../../src/context.ts';
import type { Json } from '../../../../../src/core/engine/job.ts';
import { isOver, type RunRecord } from '../../../../../src/core/engine/runs/runs.ts';
import type { Host } from '../../../../../src/core/hosts/host.ts';
import { CLAIMS } from '../../../../../src/modules/hypervisors/tables/claims.ts';
import { clientsOver } from '../../../../support/clients.ts';
import { withoutTrial } from '../../../../support/cluster-members.ts';
import { type DeathPoint, eventually, type TestBed } from '../../../../support/engine.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';
import { ServiceMachines } from '../../../../support/service-machines.ts';

const JOBS = { 'roll-services': rollServices };
export const KIM = { by: 'kim', why: 'disk swap' };
let places = 0;

interface PlayOptions {
  readonly options?: object;
  /** The clusters in the configuration. */
  readonly configured?: Json;
  /** One member goes first, as it does by default. */
  readonly hasTrial?: boolean;
  readonly acting?: boolean;
  readonly window?: SiteWindow;
  readonly deathAt?: (point: DeathPoint) => boolean;
  /** For the daemon that takes over. */
  readonly whyDisarmed?: () => string;
  /** Runs with the same place share their tables. */
  readonly place?: string;
  readonly claimed?: string;
  /** The version of the job that the first owner has. */
  readonly earlier?: typeof rollServices;
}

export async function play(
  testBed: TestBed,
  machines: { readonly hostOf: (name: string) => Host; readonly clusters: Json },
  {
    options = {},
    configured,
    hasTrial = false,
    acting = true,
    window,
    deathAt,
    place = `p${places++}`,
    claimed,
    earlier,
    whyDisarmed,
  }: PlayOptions = {},
): Promise<RunRecord> {
  const clients = clientsOver({
    cloud: new FakeCloud([], []),
    host: (name) => machines.hostOf(name),
    optionsOf: (job) =>
      job === 'roll-services' ? { clusters: configured } : hasTrial ? {} : withoutTrial(job),
    ...(window && { window }),
  });
  const own = { clients, prefix: `{${place}}`, stateDir: join(testBed.stateDir, place) };
  const name = 'roll-services';
  const jobs = earlier && new Map([[name, { name, job: earlier, definition: 'sha256:earlier' }]]);
  const first = await testBed.engine<Clients>(JOBS, {
    ...own,
    ...(jobs && { jobs }),
    ...(deathAt && { deathAt }),
  });
  let { engine } = first;
  const takeOver = async (): Promise<void> => {
    await first.died;
    engine = (await testBed.engine<Clients>(JOBS, { ...own, whyDisarmed })).engine;
  };
  const takenOver = takeOver();
  if (claimed !== undefined) {
    const value = {
      by: 'kim',
      reason: 'disk swap',
      since: Date.parse('2026-01-01T00:00:00Z'),
      until: Date.parse('2100-01-01T00:00:00Z'),
    };
    await first.engine.control.setRow({ table: CLAIMS, key: claimed, value }, KIM);
  }
  const id = await first.engine.create({
    job: 'roll-services',
    options: {
      clusters: machines.clusters,
      bootFiles: false,
      pollSeconds: 0.005,
      settleMinutes: 0,
      ...options,
    },
    trigger: { kind: 'cli', by: 'kim' },
    acting,
  });
  return eventually('the end of the run', async () => {
    await Promise.race([takenOver, engine.work(id)]);
    const run = await engine.runs.get(id);
    return run !== undefined && isOver(run.state) && run;
  });
}

/** All machines run old code, and the second one needs a new kernel, too. */
export function aged(): ServiceMachines {
  const machines = new ServiceMachines();
  for (const machine of machines.machines) machine.runsOld = true;
  machines.host('ctl2').awaitsKernel = true;
  return machines;
}

export const ROLLED = ['reboot ctl2', 'restart ctl3', 'restart ctl1'];
