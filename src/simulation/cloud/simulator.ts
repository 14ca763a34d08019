/** Simulated cloud: Keystone, Nova, Placement and Neutron over HTTP, and hypervisors over SSH. */
import type { FleetFile } from '../../modules/openstack/fleet/fleet-file.ts';
import { createRequestHandler, openHttp, type RequestHandler } from './api/http.ts';
import { openCinder, openGlance } from './api/images.ts';
import { openKeystone } from './api/keystone.ts';
import { openMasakari } from './api/masakari.ts';
import { openNeutron } from './api/neutron.ts';
import { openNova } from './api/nova.ts';
import { openPlacement } from './api/placement.ts';
import { HANDLERS } from './event-handlers.ts';
import type { InjectedFaults } from './faults.ts';
import { type FleetSeed, worldOf } from './from-fleet.ts';
import { type Hosts, makeSshKeys, openHosts, type SshAccess } from './hosts/hosts.ts';
import { type InProcess, openInProcess } from './in-process.ts';
import { SIMULATOR_PASSWORD } from './password.ts';
import { loadState, type SavedSimulation, saveState } from './persistence.ts';
import { type Seed, seedWorld } from './seed.ts';
import { World } from './world.ts';

export interface SimulatorOptions extends Omit<Seed, 'at'> {
  /** Simulated time in ms since the epoch; may run faster than real time. */
  readonly clock: { now(): number };
  /** Loopback port of the HTTP services; any free one by default. */
  readonly port?: number;
  /**
   * File to save the cloud in. If it exists, the cloud continues from it and the seed is ignored. Tokens are not saved.
   */
  readonly keepIn?: string;
  /** Saves only on closing, instead of after every change. A large cloud is then much faster, but survives no crash. */
  readonly savesOnlyAtEnd?: boolean;
  /** The cloud to simulate, in place of a generated one. */
  readonly fleet?: FleetFile;
}

export interface Simulator {
  /** Keystone's URL, for `auth_url`. */
  readonly authUrl: string;
  /** OS_* variables of the administrator. */
  readonly env: Readonly<Record<string, string>>;
  readonly ssh: SshAccess;
  readonly world: World;
  /** Access to the same cloud and hosts without a network. */
  readonly inProcess: InProcess;
  /** Injected faults; may be changed at any time. */
  readonly faults: InjectedFaults;
  /** Closes all connections immediately. */
  close(): Promise<void>;
}

/** Interval in ms at which simulated time is updated. */
const TICK_MS = 10;

/** Deterministic: the same seed, and the same requests at the same times, lead to the same events. */
export async function openSimulator({
  clock,
  port = 0,
  keepIn,
  savesOnlyAtEnd = false,
  fleet,
  ...seed
}: SimulatorOptions): Promise<Simulator> {
  const kept = keepIn === undefined ? undefined : loadState(keepIn);
  const keys = kept?.keys ?? makeSshKeys();
  const start = { ...seed, at: clock.now() };
  const createWorld = () =>
    fleet === undefined ? seedWorld(start, HANDLERS) : worldOf(fleet, start, HANDLERS);
  const world = kept === undefined ? createWorld() : new World(kept.state, HANDLERS);

  let hosts: Hosts | undefined;
  const before = () => {
    world.advance(clock.now());
    hosts?.settle();
  };
  const save = stateSaver(world, keepIn, keys);
  const after = savesOnlyAtEnd ? () => {} : save;
  const hooks = { before, after };

  const handle = openServices(world, hooks);
  const http = await openHttp(handle, port);
  hosts = await openHosts(world, keys, hooks);
  const ticking = setInterval(() => {
    before();
    after();
  }, TICK_MS);
  after();

  const authUrl = `${http.url}/identity/v3`;
  return {
    authUrl,
    env: environment(authUrl),
    ssh: hosts.face,
    world,
    inProcess: openInProcess(world, handle, hooks),
    faults: world.state.faults,
    async close() {
      clearInterval(ticking);
      if (savesOnlyAtEnd) save();
      world.letGo();
      await Promise.all([http.close(), hosts?.close()]);
    },
  };
}

/** A simulated cloud without a network, whose time passes only by `world.advance`. */
export interface InProcessSimulator extends Pick<Simulator, 'env' | 'world' | 'faults' | 'inProcess'> {}

/** The same seed gives the same cloud as `openSimulator`. */
export function openInProcessSimulator(seed: Seed): InProcessSimulator {
  return inProcessSimulatorOf(seedWorld(seed, HANDLERS));
}

/** A simulated cloud built from a fleet file. */
export function openFleetSimulator(fleet: FleetFile, seed: FleetSeed): InProcessSimulator {
  return inProcessSimulatorOf(worldOf(fleet, seed, HANDLERS));
}

function inProcessSimulatorOf(world: World): InProcessSimulator {
  const hooks = { before: () => undefined, after: () => undefined };
  const inProcess = openInProcess(world, openServices(world, hooks), hooks);
  return { env: environment(inProcess.authUrl), world, faults: world.state.faults, inProcess };
}

function openServices(world: World, hooks: { before: () => void; after: () => void }): RequestHandler {
  const keystone = openKeystone(world);
  const services = {
    identity: keystone.answer,
    compute: openNova(world, keystone),
    placement: openPlacement(world, keystone),
    network: openNeutron(world, keystone),
    image: openGlance(world, keystone),
    volume: openCinder(world, keystone),
    'instance-ha': openMasakari(world, keystone),
  };
  return createRequestHandler(world, services, hooks);
}

/** OS_* variables of the administrator. */
function environment(authUrl: string): Readonly<Record<string, string>> {
  return {
    OS_AUTH_URL: authUrl,
    OS_USERNAME: 'admin',
    OS_PASSWORD: SIMULATOR_PASSWORD,
    OS_PROJECT_NAME: 'admin',
    OS_USER_DOMAIN_ID: 'default',
    OS_PROJECT_DOMAIN_ID: 'default',
    OS_REGION_NAME: 'RegionOne',
  };
}

/** Saves changes before the response is sent. */
function stateSaver(world: World, keepIn: string | undefined, keys: SavedSimulation['keys']): () => void {
  let version = -1;
  return () => {
    if (keepIn === undefined || version === world.version) return;
    version = world.version;
    saveState(keepIn, { state: world.state, keys });
  };
}
