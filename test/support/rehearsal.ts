/**
 * A night in virtual time for tests: uses the rehearsal environment of the product, with a small cloud and
 * manually started runs.
 */
import type { z } from 'zod';
import type { Clients } from '../../src/context.ts';
import type { Job, Json } from '../../src/core/engine/job.ts';
import type { OutgoingMail } from '../../src/core/engine/outbox.ts';
import type { RunRecord, RunSummary } from '../../src/core/engine/runs/runs.ts';
import type { FleetFile } from '../../src/modules/openstack/fleet/fleet-file.ts';
import type { Seed } from '../../src/simulation/cloud/seed.ts';
import {
  type InProcessSimulator,
  openFleetSimulator,
  openInProcessSimulator,
} from '../../src/simulation/cloud/simulator.ts';
import { type Environment, openEnvironment } from '../../src/simulation/rehearse/environment.ts';
import { openTestBed } from './engine.ts';
import { SHIPPED_TEMPLATES } from './owner-mails.ts';

export interface Rehearsal {
  readonly simulator: InProcessSimulator;
  readonly engine: Environment['engine'];
  /** For what people ask meanwhile: to cancel, to freeze, to decide. */
  readonly control: Environment['engine']['control'];
  /** The way back, as it lies on disk. */
  readonly handback: Environment['handback'];
  /** Runs a job until it ends, or until nothing goes on by itself; answers what became of it. */
  readonly play: (job: string, options: Json, acting?: boolean) => Promise<RunRecord>;
  /** Lets a run go on until it ends, or until nothing goes on by itself. */
  readonly goOn: (id: string) => Promise<RunRecord>;
  /** Lets so much time go by. */
  readonly pass: (ms: number) => Promise<void>;
  /** Every run there is, by id. */
  runs(): Promise<readonly RunSummary[]>;
  /** Every mail so far, in the order in which they left. */
  mails(this: void): Promise<readonly OutgoingMail[]>;
  close(): Promise<void>;
}

const START = Date.UTC(2026, 10, 24, 22, 30);

/** On the cloud that `fleet` tells of, where there is one. */
export async function openRehearsal(
  jobs: Readonly<Record<string, Job<z.ZodType, Clients>>>,
  { fleet, ...seed }: Partial<Seed> & { readonly fleet?: FleetFile | undefined },
  more: Partial<Clients> = {},
): Promise<Rehearsal> {
  const testBed = await openTestBed();
  const usual = { seed: 7, at: START, ...seed };
  const simulator =
    fleet === undefined
      ? openInProcessSimulator({ hypervisors: 5, servers: 0, ...usual })
      : openFleetSimulator(fleet, usual);
  const stage = await openEnvironment({
    jobs: new Map(
      Object.entries(jobs).map(([name, job]) => [name, { name, job, definition: 'sha256:test' }]),
    ),
    simulator,
    redis: testBed.redis,
    prefix: '{rehearsal}',
    stateDir: testBed.stateDir,
    more: () => ({ letter: SHIPPED_TEMPLATES, ...more }),
  });
  const { engine } = stage;
  let played = 0;

  async function goOn(id: string): Promise<RunRecord> {
    await stage.play({ run: id });
    const run = await engine.runs.get(id);
    if (run === undefined) throw new Error(`there is no run ${id}`);
    return run;
  }

  return {
    simulator,
    engine,
    control: engine.control,
    handback: stage.handback,
    async play(job, options, acting = true) {
      played += 1;
      const id = `${job}~20261124T2230${String(played).padStart(2, '0')}Z`;
      await engine.create({ job, id, options, trigger: { kind: 'cli', by: 'kim' }, acting });
      return goOn(id);
    },
    goOn,
    pass: (ms) => stage.play({ upTo: simulator.world.now + ms }),
    runs: () => engine.runs.list({ limit: 10_000 }),
    mails: () => stage.mails(),
    async close() {
      await stage.close();
      await testBed.close();
    },
  };
}
