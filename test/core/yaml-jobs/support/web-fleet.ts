/** Hosts that have a version and a service, and YAML jobs that change them with HTTP requests. */
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import type { Clients } from '../../../../src/context.ts';
import { APPROVE_RUN } from '../../../../src/core/actions/approve.ts';
import { RETRY_RUN } from '../../../../src/core/actions/retry-run.ts';
import { KILL_RUN, RESUME_RUN } from '../../../../src/core/actions/run-control.ts';
import { startRun } from '../../../../src/core/actions/start-run.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { RegisteredJob } from '../../../../src/core/engine/registry.ts';
import { readYamlJob, restoreYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import type { TestBed } from '../../../support/engine.ts';

export interface FleetRequest {
  readonly run: string;
  readonly step: string;
  /** `all` for a step that runs once. */
  readonly host: string;
  readonly version: string;
}

export type WebFleet = Awaited<ReturnType<typeof openWebFleet>>;

/** The steps `stop`, `install` and `start` do what they say. Others change nothing. */
export function request(name: string, effect = 'once', host = '{{ target.name }}'): object {
  const url = `http://fleet.invalid/${name}/${host}/{{ options.version }}/{{ run.id }}`;
  return { name, effect, http: { method: 'POST', url } };
}

let fleets = 0;

/** The keys of a job, whose `targets` has only its pace. */
type FleetJob = { readonly targets?: object; readonly [key: string]: unknown };

function registered(name: string, job: FleetJob): RegisteredJob<Clients> {
  const options = {
    version: { type: 'string', default: '1' },
    env: { type: 'enum', values: ['test', 'live'], default: 'test' },
  };
  const text = JSON.stringify({
    summary: 'Deploy',
    options,
    ...job,
    targets: { from: 'hosts', ...job.targets },
  });
  const read = readYamlJob(name, text);
  if ('faults' in read) throw new Error(JSON.stringify(read.faults));
  return { name, job: read.job, source: read.source, definition: `sha256:${hash('sha256', read.source)}` };
}

/** The job has the name `deploy`. Fleets with another `place` have their own data in Redis. */
export async function openWebFleet(
  testBed: TestBed,
  names: readonly string[],
  job: FleetJob,
  { place = `fleet${++fleets}`, others = {} }: { place?: string; others?: Record<string, FleetJob> } = {},
) {
  const hosts = new Map(names.map((name) => [name, { version: '0', isRunning: true }]));
  const fleet = {
    hosts,
    /** Requests such as `stop a`, which then fail without an effect. */
    broken: new Set<string>(),
    /** The requests that have succeeded since the last `work` began. */
    requests: [] as FleetRequest[],
    /** Is awaited after a request has had its effect, and before it is answered. */
    onRequest: (() => turn()) as (sent: FleetRequest) => Promise<unknown>,
  };
  const clients: Partial<Clients> = {
    armed: true,
    operators: [],
    inventory: async () =>
      [...hosts.keys()].map((name) => ({
        name,
        inventories: [],
        groups: [],
        tags: [],
        vars: {},
        access: {},
      })),
    async http({ url }) {
      const [step = '', host = '', version = '', run = ''] = url.split('/').slice(3).map(decodeURIComponent);
      if (fleet.broken.has(`${step} ${host}`)) return { status: 404, body: '' };
      const state = hosts.get(host);
      if (step === 'install') state!.version = version;
      if (step === 'stop' || step === 'start') state!.isRunning = step === 'start';
      fleet.requests.push({ run, step, host, version });
      await fleet.onRequest({ run, step, host, version });
      return { status: 200, body: String(fleet.requests.length) };
    },
  };
  const jobs = new Map(
    Object.entries({ deploy: job, ...others }).map(([name, one]) => [name, registered(name, one)]),
  );
  const stateDir = place === 'nightshift' ? testBed.stateDir : join(testBed.stateDir, place);
  const { engine } = await testBed.engine<Clients>(
    {},
    {
      jobs,
      revive: restoreYamlJob,
      clients: clients as Clients,
      prefix: `{${place}}`,
      stateDir,
      // Only `forget` deletes runs, and spares the ten newest.
      keep: { runsDays: -1 },
    },
  );
  const config = {
    dryRun: false,
    secrets: {},
    jobs: Object.fromEntries(jobs.keys().map((name) => [name, { armed: true }])),
  };
  const { control } = engine;
  const context = { engine, control, config, stateDir, requester: 'local', by: 'kim', via: 'api' } as never;
  const get = async (id: string) => (await engine.runs.get(id))!;
  /** Executes the run as far as it gets. `did` lists its requests. */
  const work = async (id: string, ...broken: string[]) => {
    Object.assign(fleet, { broken: new Set(broken), requests: [] });
    while ((await engine.work(id)) === 'queued');
    return { ...(await get(id)), did: fleet.requests.map(({ step, host }) => `${step} ${host}`) };
  };
  const start = async (options: Record<string, Json> = {}, go = true, name = 'deploy') =>
    (await startRun(context, { job: name, options, go, trigger: { kind: 'cli' } })).id;
  return Object.assign(fleet, {
    engine,
    config,
    prefix: `{${place}}`,
    get,
    work,
    start,
    run: async (options: Record<string, Json> = {}, ...broken: string[]) =>
      work(await start(options), ...broken),
    resume: async (id: string, force = false) => (await RESUME_RUN.run({ id, force, why: '' }, context)).id,
    retry: async (id: string, flags: object = {}) =>
      (await RETRY_RUN.run({ id, go: true, held: false, why: '', ...flags }, context)).id,
    answer: async (id: string, answer: 'yes' | 'no', flags: object = {}) => {
      for (const { key } of (await get(id)).questions ?? [])
        await APPROVE_RUN.run({ id, key, answer, why: '', ...flags }, context);
      return id;
    },
    kill: (id: string) => KILL_RUN.run({ id, why: 'stuck' }, context),
  });
}
