/** One simulated site: its cloud, archive, relay and daemon, and a record of everything that has happened there. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  setVirtualTime,
  startVirtualTime,
  stopVirtualTime,
} from '../../../../src/core/engine/virtual-time.ts';
import { installMasakari } from '../../../../src/simulation/cloud/masakari.ts';
import { openFleetSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { SimulatedHypervisor, SimulatedServer, User } from '../../../../src/simulation/cloud/state.ts';
import { REHEARSED_PACE } from '../../../../src/simulation/rehearse/rehearse.ts';
import { Archive, type Offer } from './archive.ts';
import { typeCommand } from './command-line.ts';
import { type Daemon, startDaemon } from './daemon.ts';
import { History } from './history.ts';
import { CONTROLLERS, fleetOf, type Layout } from './layout.ts';
import { addController } from './new-machines.ts';
import { openNova } from './nova.ts';
import { openRelay } from './relay.ts';
import { CAMPAIGN, settingsOf, TOKEN } from './settings.ts';
import { openSsh } from './ssh.ts';
import { START } from './start.ts';

export type Site = Awaited<ReturnType<typeof openSite>>;

const never = (): boolean => false;

/** Takes over the clock of this process, so a process can have only one site open at a time. */
export async function openSite(
  layout: Layout,
  record: (text: string, at?: number) => void,
  fleet = fleetOf(layout),
) {
  startVirtualTime(START);
  const folder = mkdtempSync(join(tmpdir(), 'ns-site-'));
  const file = join(folder, 'nightshift.yaml');
  // The daemon slows the API down while its runs are working.
  const pace = { ...REHEARSED_PACE, apiMs: 0, rowMs: 0 };
  const simulator = openFleetSimulator(fleet, { seed: layout.seed, at: START, pace });
  const { world } = simulator;
  // GPU servers end only when their owners delete them, like all others.
  world.state.events.length = 0;
  world.state.resumesGuests = layout.repairs === 'guests resume';
  if (layout.repairs === 'Masakari') installMasakari(world, 'all');
  let traced = 0;
  /** Also records what has happened in the cloud since the last call. */
  function trace(text: string): void {
    for (const { at, ...event } of world.log.slice(traced, (traced = world.log.length)))
      if (!/^migration|service up/.test(event.what)) record(`cloud: ${Object.values(event).join(' ')}`, at);
    record(text);
  }
  const relay = await openRelay(trace);
  const nova = openNova(simulator, folder);
  const ssh = openSsh(simulator, layout.installationMs);
  const archive = new Archive(START, layout.choices);
  const history = new History();
  const hosts = (): SimulatedHypervisor[] => Object.values(world.state.hypervisors);
  const servers = (): SimulatedServer[] => Object.values(world.state.servers);
  for (const host of hosts()) archive.serve(Object.assign(host, { setup: { drivers: ['igc'] } }));
  const controllers = layout.choices?.hasControllers
    ? CONTROLLERS.map((name) => addController({ world, archive }, name))
    : [];
  const machines = (): SimulatedHypervisor[] => [...hosts(), ...controllers];
  const place = { stateDir: join(folder, 'state'), relayPort: relay.port, ownServer: servers()[0]!.id };
  const settings = settingsOf(layout, { ...place, snapshot: archive.newest.snapshot });
  let daemon: Daemon | undefined;

  async function stop(): Promise<void> {
    await daemon?.stop();
    daemon = undefined;
  }

  async function start(): Promise<void> {
    await stop();
    writeFileSync(file, JSON.stringify(settings));
    const log = (line: string): void => {
      if (/"error"|could not/.test(line)) trace(`log: ${line.trim()}`);
    };
    daemon = await startDaemon(file, world, {
      cloud: nova.connect(),
      host: ssh.connect,
      log,
      apiMs: layout.apiMs,
    });
    await daemon.keepHouse();
  }

  /** Stops early, within minutes after `isOver` has begun to hold, or as soon as `isOverAtOnce` does. */
  async function passUntil(end: number, isOver = never, isOverAtOnce = never): Promise<void> {
    await daemon?.workUntil(end, isOver, isOverAtOnce);
    if (!isOver() && !isOverAtOnce()) world.advance(end);
    setVirtualTime(world.now);
  }

  async function request(method: string, path: string, body?: object): Promise<Response> {
    const headers = { authorization: `Bearer ${TOKEN}`, ...(body && { 'content-type': 'application/json' }) };
    return fetch(daemon!.url + path, { method, headers, body: JSON.stringify(body) });
  }

  async function read(path: string): Promise<string> {
    const response = await request('GET', path);
    const text = await response.text();
    if (!response.ok) throw new Error(`GET ${path} was answered with ${response.status}: ${text}`);
    return text;
  }

  /** Applies the present `settings`, as `nightshift reload` would. */
  async function reload(): Promise<void> {
    if (daemon !== undefined) await start();
  }

  async function run(words: readonly string[]): ReturnType<typeof typeCommand> {
    const command = typeCommand(file, words);
    await daemon?.stayAliveDuring(command);
    const result = await command;
    daemon?.forgetTables();
    if (result.hasSucceeded) history.requests.push({ at: world.now, via: 'cli', text: words.join(' ') });
    trace(`$ nightshift ${words.join(' ')}\n${result.output.trimEnd()}`);
    return result;
  }

  await start();
  return {
    layout,
    world,
    relay,
    nova,
    ssh,
    /** It is removed with the site. */
    folder: { at: (name: string): string => join(folder, name) },
    archive,
    history,
    settings,
    options: settings.jobs[CAMPAIGN].options,
    trace,
    hosts,
    controllers,
    /** Hypervisors and controllers. */
    machines,
    servers,
    start,
    stop,
    reload,
    passUntil,
    get daemon(): Daemon | undefined {
      return daemon;
    },
    /** Its creator, or the project's contact once she has left. */
    ownerOf(this: void, { userId, projectId }: SimulatedServer): User {
      const { users, projects } = world.state;
      const creator = users.find(({ id }) => id === userId)!;
      if (!creator.leftProjects?.includes(projectId)) return creator;
      const contact = projects.find(({ id }) => id === projectId)!.email;
      return users.find(({ email }) => email === contact)!;
    },
    /** Records what a person has done on Nightshift's advice. */
    note(this: void, what: string, subject?: string): void {
      history.all.push({ what, subject, from: world.now, until: world.now, plannedUntil: world.now });
      trace(`${what} ${subject ?? ''}`);
    },
    /** Puts new versions on offer: on the mirror, or in a snapshot that the operators select. */
    async publish(versions: Partial<Offer>): Promise<void> {
      const offer = archive.add(world.now, versions);
      for (const machine of machines()) archive.serve(machine);
      world.changed();
      if (!layout.choices?.usesSnapshots) return;
      settings.jobs[CAMPAIGN].options.snapshot = offer.snapshot;
      await reload();
    },
    read,
    readJson: async <T>(path: string) => JSON.parse(await read(`/api/v1${path}`)) as T,
    /** Returns whether the daemon has accepted the request. It may refuse what does not fit the present state. */
    async ask(method: string, path: string, body: object = {}): Promise<boolean> {
      const response = await request(method, `/api/v1${path}`, body);
      const text = await response.text();
      trace(`${method} ${path}: ${response.status} ${text.slice(0, 200)}`);
      if (!response.ok && response.status !== 409) throw new Error(`${method} ${path} has failed: ${text}`);
      if (response.ok)
        history.requests.push({ at: world.now, via: 'api', text: `${path} ${JSON.stringify(body)}` });
      return response.ok;
    },
    /** Returns whether the command has succeeded. */
    type: async (words: readonly string[]): Promise<boolean> => (await run(words)).hasSucceeded,
    /** Returns what the command has printed. */
    show: async (words: readonly string[]): Promise<string> => (await run(words)).output,
    async [Symbol.asyncDispose](): Promise<void> {
      await stop();
      await relay.close();
      stopVirtualTime();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
