/** Plays one night on a uniform simulated cloud, and counts what Nightshift asks of OpenStack. */
import type { Redis } from 'ioredis';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import type { CallScript } from '../../../src/core/engine/redis/scripts.ts';
import { parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { countRows } from '../../../src/simulation/cloud/api/http.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { openEnvironment } from '../../../src/simulation/rehearse/environment.ts';
import { REHEARSED_PACE } from '../../../src/simulation/rehearse/rehearse.ts';
import { readSite, withCampaignOptions } from '../../../src/simulation/rehearse/site.ts';
import { openTestBed } from '../engine.ts';

export interface LoadedNight {
  readonly hypervisors: number;
  readonly serversEach: number;
  /** The options of the campaign. */
  readonly options: Readonly<Record<string, Json>>;
  /** How long the simulated services take for each row of a list. */
  readonly rowMs?: number;
  /** Serialising every response takes a while. */
  readonly countBytes?: boolean;
  /** Changes the cloud behind Nightshift's back. Called before each request. */
  readonly meddle?: (world: World) => void;
  /** Gets the daemon's own connections before each request. */
  readonly useRedis?: (world: World, connections: readonly Redis[]) => Promise<void>;
}

/** A Tuesday, half an hour before the campaign of the example configuration. */
const EVENING = Date.UTC(2027, 0, 12, 22);

export async function countLoad({
  hypervisors,
  serversEach,
  options,
  rowMs = 3,
  countBytes = false,
  meddle,
  useRedis,
}: LoadedNight) {
  const site = withCampaignOptions(await readSite(undefined, ['reboot-hypervisors']), options);
  const pace = { ...REHEARSED_PACE, rowMs };
  const simulator = openFleetSimulator(uniformFleet(hypervisors, serversEach), {
    seed: 1,
    at: EVENING,
    pace,
  });
  const load = { requests: 0, servers: 0, rows: 0, bytes: 0, completeLists: 0, replayed: 0 };
  /** How often a response had more than one row, by the last part of its path. */
  const lists: Record<string, number> = {};
  const bytesOf: Record<string, number> = {};
  const connections: Redis[] = [];
  const exchange: typeof simulator.inProcess.exchange = async (request) => {
    meddle?.(simulator.world);
    await useRedis?.(simulator.world, connections);
    const response = await simulator.inProcess.exchange(request);
    const rows = countRows({ body: response.body as object | undefined });
    const isServerList = request.url.pathname.endsWith('/servers/detail');
    load.requests += 1;
    load.rows += rows;
    const what = request.url.pathname.replace(/\/detail$/, '').replace(/.*\//, '');
    if (rows > 1) lists[what] = (lists[what] ?? 0) + 1;
    if (isServerList) load.servers += rows;
    if (isServerList && request.url.searchParams.size === 1) load.completeLists += 1;
    if (countBytes) {
      const { length } = response.text;
      load.bytes += length;
      if (rows > 1) bytesOf[what] = (bytesOf[what] ?? 0) + length;
    }
    return response;
  };
  /** Counts the steps that runs fetch from Redis when they wake up. */
  const countReplays =
    (call: CallScript): CallScript =>
    async (script, ...args) => {
      const answer = await call(script, ...args);
      const journal = script === 'acquire-run' ? answer.rest[2] : undefined;
      if (Array.isArray(journal)) load.replayed += journal.length / 2;
      return answer;
    };
  const testBed = await openTestBed();
  const connect = () => {
    connections.push(testBed.redis.connect());
    return connections.at(-1)!;
  };
  const environment = await openEnvironment({
    jobs: site.jobs,
    simulator: { ...simulator, inProcess: { ...simulator.inProcess, exchange } },
    redis: { ...testBed.redis, connect },
    prefix: '{load}',
    stateDir: testBed.stateDir,
    schedules: site.schedules,
    engine: { around: countReplays },
    more: (job) => site.clientsOf(job),
  });
  try {
    await environment.play({ upTo: EVENING + 12 * HOUR_MS });
    const reboots = simulator.world.log.filter(({ what }) => what === 'booted');
    const runs = await environment.engine.runs.list({ job: 'reboot-hypervisor', limit: 10_000 });
    return {
      ...load,
      lists,
      bytesOf,
      rebooted: reboots.length,
      started: runs.length,
      log: simulator.world.log,
      lastBootAt: reboots.at(-1)?.at,
    };
  } finally {
    await environment.close();
    await testBed.close();
  }
}

export function hypervisorName(index: number): string {
  return `hv${String(index).padStart(4, '0')}`;
}

/** Hypervisors of 256 GiB with servers of 8 GiB, in two zones. Each rack has ten hypervisors of one zone. */
function uniformFleet(size: number, serversEach: number) {
  const hypervisors = Array.from({ length: size }, (_, i) => ({
    name: hypervisorName(i),
    vcpus: 128,
    ramMb: 262_144,
    diskGb: 2000,
    az: `az${(i % 2) + 1}`,
    rack: `r${(i % 2) + 2 * Math.floor(i / 20)}`,
  }));
  const servers = hypervisors.flatMap(({ name }, i) =>
    Array.from({ length: serversEach }, (_, k) => ({
      id: `${name}-s${k}`,
      hypervisor: name,
      vcpus: 2,
      ramMb: 8192,
      diskGb: 10,
      project: `p${(i * 7 + k) % 40}`,
    })),
  );
  const file = { format: 'fleet/1', name: 'uniform', migrationGbps: 10, hypervisors, servers, groups: [] };
  return parseFleet(JSON.stringify(file), 'the uniform fleet');
}
