/** Test environment for YAML jobs: a fake cloud whose hypervisors are reached through a real OpenSSH server. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Clients } from '../../../../src/context.ts';
import type { EngineOptions } from '../../../../src/core/engine/engine.ts';
import type { Outcome } from '../../../../src/core/engine/execution/execution.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { RegisteredJob } from '../../../../src/core/engine/registry.ts';
import { isOver, type RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { type SshHosts, sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { callHttp } from '../../../../src/core/http-client/call-http.ts';
import { readYamlJob, restoreYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import type { Hypervisor } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor } from '../../../support/builders.ts';
import {
  type DeathPoint,
  eventually,
  openTestBed,
  type TestBed,
  type TestEngine,
} from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { SHIPPED_TEMPLATES } from '../../../support/owner-mails.ts';
import { type Sshd, startQuickSshd } from '../../../support/sshd.ts';

export interface World {
  readonly testBed: TestBed;
  readonly dir: string;
  /** Lines that commands have appended to a file in the test folder. */
  readonly lines: (file?: string) => string[];
  /** Opens an engine with these jobs; engines with the same `place` share their Redis data. */
  process(jobs: Readonly<Record<string, string>>, options?: ProcessOptions): Promise<TestEngine<Clients>>;
  /** Runs the job to its end in a new engine. */
  run(text: string, options?: RunOptions): Promise<RunRecord>;
  close(): Promise<void>;
}

interface ProcessOptions extends Pick<EngineOptions<Clients>, 'schedules' | 'alertMail'> {
  readonly place?: string;
  readonly takeoverMs?: number;
  readonly graceMs?: number;
  readonly deathAt?: (point: DeathPoint) => boolean;
  readonly clients?: Partial<Clients>;
}

interface RunOptions extends ProcessOptions {
  readonly options?: Readonly<Record<string, Json>>;
  readonly acting?: boolean;
}

export const HYPERVISORS: readonly Hypervisor[] = [
  hypervisor('hv1', { aggregates: ['general'] }),
  hypervisor('hv2', { aggregates: ['general'] }),
  hypervisor('hv3', { aggregates: ['general', 'canary'] }),
  hypervisor('hv10', { up: false, disabled: 'disk swap, ask Kim', zone: 'attic' }),
];

export async function openWorld(): Promise<World> {
  const testBed = await openTestBed();
  // Many sessions start at once, of which sshd would refuse some with its default.
  const sshd: Sshd = await startQuickSshd(['MaxStartups 200']);
  const dir = mkdtempSync(join(tmpdir(), 'ns-yaml-'));
  const addresses = Object.fromEntries(HYPERVISORS.map(({ name }) => [name, `127.0.0.1:${sshd.port}`]));
  const hosts: SshHosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts(), sshd.knownHosts(`server-id ${sshd.hostKey}\n`)],
    port: sshd.port,
    addresses,
  });

  async function process(
    jobs: Readonly<Record<string, string>>,
    { place = 'one', takeoverMs = 6000, graceMs = 30_000, deathAt, clients, ...more }: ProcessOptions = {},
  ): Promise<TestEngine<Clients>> {
    const world: Clients = {
      cloud: new FakeCloud(HYPERVISORS),
      host: (name, access) => hosts.host(name, access),
      http: callHttp,
      feed: (name) => ({ name, poll: () => Promise.reject(new Error('no feed in this test')) }),
      mailbox: (name) => {
        throw new Error(`no mailbox ${name} in this test`);
      },
      operators: ['ops@example.org'],
      letter: SHIPPED_TEMPLATES,
      armed: true,
      handback: { write: async () => {}, read: async () => undefined, clear: async () => {} },
      ...clients,
    };
    const registry = new Map(Object.entries(jobs).map(([name, text]) => [name, registered(name, text)]));
    return testBed.engine<Clients>(
      {},
      {
        ...more,
        jobs: registry,
        revive: restoreYamlJob,
        clients: world,
        prefix: `{${place}}`,
        mailHost: place,
        stateDir: join(testBed.stateDir, place),
        takeoverMs,
        timings: { renewMs: takeoverMs / 5, reconcileMs: 1000, graceMs },
        ...(deathAt === undefined ? {} : { deathAt }),
      },
    );
  }

  return {
    testBed,
    dir,
    process,
    lines: (file = 'file') => linesOf(join(dir, file)),
    async run(text, { options = {}, acting = true, ...more } = {}) {
      const { engine } = await process({ job: text }, more);
      const id = await engine.create({
        job: 'job',
        options: { dir, ...options },
        trigger: { kind: 'cli', by: 'kim' },
        acting,
      });
      return workToEnd(engine, id);
    },
    async close() {
      await testBed.close();
      hosts.close();
      sshd.stop();
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** Executes a run until it ends or needs a decision. */
export async function workToEnd(engine: TestEngine<Clients>['engine'], id: string): Promise<RunRecord> {
  return eventually(`the end of ${id}`, async () => {
    const outcome: Outcome | 'refused' = await engine.work(id);
    const run = await engine.runs.get(id);
    return run !== undefined && (isOver(run.state) || outcome === 'needs-decision') && run;
  });
}

function registered(name: string, text: string): RegisteredJob<Clients> {
  const read = readYamlJob(name, text);
  if ('faults' in read) throw new Error(read.faults.map(({ message }) => message).join('\n'));
  const { job, source } = read;
  return { name, job, source, definition: `sha256:${source.length}-${text.length}` };
}

function linesOf(file: string): string[] {
  try {
    return readFileSync(file, 'utf8').trim().split('\n');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return [];
    throw error;
  }
}
