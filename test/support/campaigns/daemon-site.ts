/**
 * The real installation with the daemon's watches, on a small simulated cloud and in simulated time. All hypervisors need
 * `NEW_KERNEL`. The story begins on Tuesday 12 January 2027 at 22:00, half an hour before the first scheduled campaign.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { codeOf } from '../../../src/common/errors.ts';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { actionContext } from '../../../src/core/actions/action.ts';
import { SHOW_STATUS } from '../../../src/core/actions/status.ts';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { isMailRecipient } from '../../../src/core/channels/notification-routing.ts';
import type { Clients } from '../../../src/core/context.ts';
import { FenceLost } from '../../../src/core/engine/errors.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import type { OutgoingMail } from '../../../src/core/engine/outbox.ts';
import type { CallScript } from '../../../src/core/engine/redis/scripts.ts';
import type { RegisteredJob } from '../../../src/core/engine/registry.ts';
import { openInstallation } from '../../../src/core/installation/installation.ts';
import { ownJobs as loadBuiltInJobs } from '../../../src/core/installation/jobs.ts';
import { parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { CLOUD_UNAVAILABLE } from '../../../src/modules/openstack/fleet/no-cloud.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { openSimulatedDaemon } from '../../../src/simulation/demo/simulated-daemon.ts';
import { connectInProcess } from '../../../src/simulation/rehearse/environment.ts';
import { REHEARSED_PACE } from '../../../src/simulation/rehearse/rehearse.ts';
import { openTestBed } from '../engine.ts';
import { openNetwork } from './network.ts';

type Backup = readonly (readonly [key: string, dump: Buffer | null])[];
type Settings = Readonly<Record<string, Json>>;

const THIS_VERSION = { openInstallation, openSimulatedDaemon };
export type Product = typeof THIS_VERSION & {
  /** Before 0.11.0, owners got no mail by default, and `owners: false` was refused. */
  readonly lacksDefaultNotices?: boolean;
};

interface Layout {
  /** It runs the site until the first `reload`. */
  readonly earlierRelease?: Product | undefined;
  readonly hosts?: number;
  readonly serversPerHost?: number;
  /** The hypervisors and servers of a fleet file, in place of equal ones. */
  readonly fleet?: { readonly hypervisors: readonly object[]; readonly servers: readonly object[] };
  /** The times of the window `nightly`. */
  readonly window?: Settings;
  /** The key `jobs` of the configuration. */
  readonly jobs: Settings;
  /** Further keys at the top of the configuration. */
  readonly more?: Settings;
  /** The site's own YAML jobs, by name. */
  readonly ownJobs?: Settings;
  /** The site's own TypeScript jobs, by name. */
  readonly codedJobs?: Readonly<Record<string, RegisteredJob<Clients>['job']>>;
  /** They replace those of the installation. */
  readonly clients?: Partial<Clients>;
  /** The hypervisors in the aggregate `canary`. Their servers are in the project `pilot`. */
  readonly canaries?: readonly string[];
  /** The servers of these hypervisors have a GPU. */
  readonly gpuNodes?: readonly string[];
  /** Webhooks and chats get real requests. */
  readonly callsChannels?: boolean;
  /** Sees each mail first, and throws if the relay does not accept it. */
  readonly relay?: (mail: OutgoingMail) => void;
}

/** The write to the journal at which a process dies. */
export interface KillPoint {
  readonly when: 'before' | 'after';
  readonly script: 'begin-step' | 'pass-point' | 'finish-step';
}

export const NEW_KERNEL = '6.1.0-28-amd64';
export const OPERATORS = 'operators@example.org';
const START = Date.UTC(2027, 0, 12, 22);
const TURN_MS = 5 * MINUTE_MS;

/** The hypervisors are hv1, hv2 and so on, and the servers of hv1 are web-hv1-0, web-hv1-1 and so on. */
export async function openDaemonSite(layout: Layout) {
  const { hosts = 4, serversPerHost = 1, window, jobs, more, ownJobs = {} } = layout;
  const testBed = await openTestBed({ durable: true });
  const redis = testBed.redis.connect();
  // No machine loses its power here, and waiting for the disk would take most of the time.
  await redis.config('SET', 'appendfsync', 'everysec');
  redis.disconnect();
  const { stateDir } = testBed;
  // The API answers at once, because the watches cannot wait for simulated time.
  const pace = { ...REHEARSED_PACE, apiMs: 0, rowMs: 0 };
  const simulator = openFleetSimulator(equalFleet(hosts, serversPerHost, layout), {
    seed: 1,
    at: START,
    pace,
  });
  const { world } = simulator;
  const network = openNetwork(simulator);
  const cloud = connectInProcess(simulator, stateDir);
  const mails: (OutgoingMail & { readonly at: number })[] = [];
  const jobsDir = join(stateDir, 'own-jobs');
  mkdirSync(jobsDir);
  for (const [name, job] of Object.entries(ownJobs))
    writeFileSync(join(jobsDir, `${name}.yaml`), JSON.stringify(job));
  const settings = {
    dryRun: false,
    stateDir,
    jobsDir,
    timezone: 'UTC',
    windows: { nightly: window ?? { open: '22:00', startBy: '01:00', backBy: '02:00' } },
    operators: { mail: [OPERATORS] },
    mail: { smtp: 'smtp://relay.invalid', from: 'nightshift@example.org' },
    jobs,
    ...more,
  };

  /** Set once runs are to lose their owner. It has the steps at which they have. */
  let killedAt: Set<string> | undefined;

  let killPoint: KillPoint & { readonly spared: RegExp | undefined };
  const killedWithinStep = new Set<string>();
  let beforeStep = (_key: string): unknown => undefined;
  let apiMsInRuns = 0;

  function around(call: CallScript): CallScript {
    return async (script, args, blob) => {
      if (script === 'begin-step' && 'key' in args) await beforeStep(String(args.key));
      if (script === 'begin-step') setApiMs(apiMsInRuns);
      if (killedAt === undefined) return call(script, args, blob);
      const step = JSON.stringify(['run' in args && args.run, 'key' in args && args.key]);
      const owner = JSON.stringify(['run' in args && args.run, 'fence' in args && args.fence]);
      if (script === 'finish-step' && killedWithinStep.has(owner)) throw new FenceLost('the process is dead');
      if (script === killPoint.script && !killedAt.has(step) && !killPoint.spared?.test(step)) {
        killedAt.add(step);
        // Otherwise the step would journal this error as its own.
        if (script === 'pass-point') killedWithinStep.add(owner);
        if (killPoint.when === 'after') await call(script, args, blob);
        throw new FenceLost('the process is dead');
      }
      return call(script, 'leaseMs' in args ? { ...args, leaseMs: 1, patienceMs: 0 } : args, blob);
    };
  }

  function setApiMs(apiMs: number): void {
    if (apiMsInRuns > 0) Object.assign(world.state.pace, { apiMs });
  }

  async function deliver(mail: OutgoingMail): Promise<void> {
    layout.relay?.(mail);
    mails.push({ ...mail, at: world.now });
  }

  async function startDaemon(product = THIS_VERSION) {
    const path = join(stateDir, 'nightshift.yaml');
    writeFileSync(path, JSON.stringify(settings));
    const { installation, ...daemon } = await product.openSimulatedDaemon({
      world,
      cloud,
      host: network.host,
      adaptEngine: () => ({ around, mostLosses: 1000 }),
      async install(surroundings) {
        const opened = await product.openInstallation({
          path,
          anyFormat: true,
          builtInJobs: layout.codedJobs && (await withCodedJobs(layout.codedJobs)),
          logTo: { write: () => {} },
          surroundings: {
            ...surroundings,
            adaptClients(clients) {
              const simulated = surroundings.adaptClients(clients);
              return {
                ...simulated,
                forRun: (run) => ({ ...simulated.forRun(run), ...layout.clients }),
                deliver: (mail, done) =>
                  layout.callsChannels && !mail.to.every(isMailRecipient)
                    ? clients.deliver(mail, done)
                    : deliver(mail),
              };
            },
          },
        });
        if (product === THIS_VERSION) await opened.migrate();
        return opened;
      },
    });
    return { ...installation, ...daemon };
  }

  let daemon = await startDaemon(layout.earlierRelease);
  onTestFinished(async () => {
    await daemon.close();
    await testBed.close();
  });

  /** They must not sleep in the simulated world, where the engine would take them for a run that has nothing to do. */
  const timers = new Set<{ readonly at: number; readonly act: () => void }>();

  async function play(upTo: number): Promise<void> {
    do {
      const { size } = timers;
      const next = Math.min(upTo, ...Array.from(timers, ({ at }) => at));
      await daemon.play({ upTo: next, when: () => timers.size > size });
      for (const timer of timers) if (timer.at <= world.now && timers.delete(timer)) timer.act();
    } while (world.now < upTo);
    setApiMs(0);
  }

  const asOperator = () => ({ ...actionContext(daemon, 'kim', 'cli'), now: new Date(world.now) });

  return {
    world,
    network,
    stateDir,
    redis: testBed.redis,
    get engine() {
      return daemon.engine;
    },
    /** Lets the daemon work. It looks around every five minutes. */
    async pass(ms: number): Promise<void> {
      for (const end = world.now + ms; world.now < end;) {
        await play(Math.min(end, world.now + TURN_MS));
        await daemon.keepHouse(ignoreOutage);
        setApiMs(0);
      }
    },
    /** From now on, OpenStack takes this long to answer a run, so that time passes within a step. */
    slowDownApi(ms: number): void {
      apiMsInRuns = ms;
    },
    /** Like `pass`, but the daemon does not look around, which is much cheaper. */
    skip: (ms: number) => play(world.now + ms),
    /** From now on, each step loses its process once, unless its run is `spared`. Returns these steps. */
    killAtEachStep(
      point: KillPoint = { when: 'before', script: 'finish-step' },
      spared?: RegExp,
    ): ReadonlySet<string> {
      killPoint = { ...point, spared };
      return (killedAt = new Set());
    },
    /** Replaces keys at the top of the configuration. */
    async reload(edit: Settings): Promise<void> {
      Object.assign(settings, edit);
      await daemon.close();
      daemon = await startDaemon();
    },
    /** Lets time pass without a daemon. */
    async stayDown(ms: number): Promise<void> {
      await daemon.close();
      world.advance(world.now + ms);
      daemon = await startDaemon();
    },
    /** Returns a backup for `loseRedis`. */
    async backUpRedis(): Promise<Backup> {
      const connection = testBed.redis.connect();
      const keys = await connection.keys('*');
      const dumps = await Promise.all(
        keys.map(async (key) => [key, await connection.dumpBuffer(key)] as const),
      );
      connection.disconnect();
      return dumps;
    },
    /** The daemon dies, Redis has only the backup, and an operator accepts that. Work is then frozen. */
    async loseRedis(backup: Backup = []): Promise<void> {
      daemon.engine.abandonRuns();
      await daemon.close();
      const connection = testBed.redis.connect();
      const restoring = connection.multi().flushall();
      for (const [key, dump] of backup) if (dump !== null) restoring.restore(key, 0, dump);
      await restoring.exec();
      connection.disconnect();
      daemon = await startDaemon();
      await daemon.engine.control.acceptRedis({ by: 'kim' });
    },
    /** Calls `act` once, at the nth event of this kind from now on. */
    onEvent<What extends LoggedEvent['what']>(
      what: What,
      act: (event: LoggedEvent & { what: What }) => void,
      nth = 1,
    ) {
      const record = world.record.bind(world);
      let left = nth;
      world.record = (event) => {
        record(event);
        if (event.what === what && --left === 0) act(world.log.at(-1) as LoggedEvent & { what: What });
      };
    },
    /** Calls `act` once, just before a step whose key fits, which waits for it. */
    beforeStep(key: RegExp, act: () => unknown) {
      beforeStep = (next) => {
        if (!key.test(next)) return undefined;
        beforeStep = () => {};
        return act();
      };
    },
    after: (ms: number, act: () => void) => void timers.add({ at: world.now + ms, act }),
    asOperator,
    status: () => SHOW_STATUS.run({}, asOperator()),
    patched: () =>
      Object.values(world.state.hypervisors).flatMap(({ name, boot }) =>
        boot.kernel === NEW_KERNEL ? [name] : [],
      ),
    mailsToOperators: () => mails.filter(({ to }) => to.includes(OPERATORS)),
    mailsToOwners: () => mails.filter(({ to }) => !to.includes(OPERATORS)),
    events: <What extends LoggedEvent['what']>(what: What) =>
      world.log.filter((event): event is LoggedEvent & { what: What } => event.what === what),
    disabled: () =>
      Object.values(world.state.hypervisors).flatMap(({ name, disabled }) => (disabled ? [name] : [])),
    openBreakers: async () =>
      [...(await daemon.engine.control.rows(BREAKERS))]
        .flatMap(([name, { state }]) => (state === 'open' ? [name] : []))
        .toSorted(),
  };
}

async function withCodedJobs(jobs: NonNullable<Layout['codedJobs']>) {
  const coded = Object.entries(jobs).map(([name, job]) => [name, { name, job, definition: name }] as const);
  return new Map([...(await loadBuiltInJobs()), ...coded]);
}

/** A daemon only logs the error of a watch. Here, any error but an outage fails the test. */
function ignoreOutage(error: unknown): void {
  if (codeOf(error) !== CLOUD_UNAVAILABLE) throw error;
}

function equalFleet(
  hosts: number,
  serversPerHost: number,
  { canaries = [], gpuNodes = [], fleet: own }: Layout,
) {
  const hypervisors = Array.from({ length: hosts }, (_, i) => ({
    name: `hv${i + 1}`,
    vcpus: 96,
    ramMb: 131_072,
    diskGb: 3000,
    ...(canaries.includes(`hv${i + 1}`) && { aggregates: ['canary'] }),
  }));
  const servers = hypervisors.flatMap(({ name: hypervisor }) =>
    Array.from({ length: serversPerHost }, (_, i) => ({
      id: `web-${hypervisor}-${i}`,
      hypervisor,
      vcpus: 2,
      ramMb: 4096,
      diskGb: 10,
      ...(gpuNodes.includes(hypervisor) && { movable: false, pinned: 'PCI device of class gpu' }),
      ...(canaries.includes(hypervisor) && { project: 'pilot' }),
    })),
  );
  const file = { format: 'fleet/1', name: 'equal', migrationGbps: 10, groups: [], hypervisors, servers };
  return parseFleet(JSON.stringify({ ...file, ...own }), 'equal');
}
