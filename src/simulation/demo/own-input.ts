/** Reads the file that the visitor has brought, and makes the simulated cloud for it. */

import { resolve } from 'node:path';
import { formatCount, formatList } from '../../common/format.ts';
import { asSentence } from '../../common/text/sentence.ts';
import { MINUTE_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { UserError } from '../../common/user-error.ts';
import { readDataFile } from '../../core/installation/data-files.ts';
import { contributions } from '../../core/module-api/contributions.ts';
import { parseFleet } from '../../modules/openstack/fleet/fleet-file.ts';
import type { SimulatorState } from '../cloud/state.ts';
import type { DemoOptions } from '../commands/demo-command.ts';
import type { SiteJobs } from './extra-jobs.ts';
import { copyFleet, type FleetOptions, publishKernel, seedFleet } from './fleet.ts';
import type { OwnInput } from './folder.ts';
import { type ListedHost, seedListedCloud } from './listed-cloud.ts';
import { demoTimes } from './scenario.ts';

declare module '../../core/module-api/define-module.ts' {
  interface Contributions {
    /** Reads the file of `nightshift demo --feed`. Throws `UserError` if it is not a patch list. */
    readonly readPatchList: (path: string, timezone: string) => Promise<PatchList>;
  }
}

interface PatchList {
  /** The entry of `feeds` that reads the same file. */
  readonly feed: object;
  readonly hosts: readonly ListedHost[];
  /** What could not be read, or looks like a mistake. */
  readonly faults: readonly string[];
}

export interface OwnCloud {
  readonly input: OwnInput;
  readonly state: SimulatorState;
  /** Tells the visitor what was made of the file. */
  readonly introduction: readonly string[];
}

/** Undefined if the options name no file. */
export async function readOwnCloud(
  { feed, fleet, seed }: Pick<DemoOptions, 'feed' | 'fleet' | 'seed'>,
  now: EpochMs,
): Promise<OwnCloud | undefined> {
  if (feed !== undefined) return readFeed(feed, seed, now);
  return fleet === undefined ? undefined : readFleet(fleet, seed, now);
}

/** The demo's own cloud, for a visitor who brings only jobs. */
export function cloudForJobs({ folder, names, hosts }: SiteJobs, options: FleetOptions): OwnCloud {
  if (names.length === 0)
    throw new UserError(`${folder} has no jobs. A job is a file such as restart-nginx.yaml.`);
  const state = seedFleet(options);
  publishKernel(state);
  const groups = [...new Set(hosts.flatMap((host) => host.groups))];
  return {
    input: { kind: 'jobs' },
    state,
    introduction: [
      `Nightshift has loaded ${formatList(names, 10)}.`,
      `It simulates ${options.hypervisors} hypervisors, and ${hosts.length} other hosts in the ${groups.length === 1 ? 'group' : 'groups'} ${formatList(groups, 10)}.`,
      'If a YAML step cannot be simulated, the run leaves it out and says so.',
    ],
  };
}

async function readFleet(file: string, seed: number, now: EpochMs): Promise<OwnCloud> {
  const warnings: string[] = [];
  const fleet = parseFleet(await readDataFile(file), file, (warning) => warnings.push(warning));
  const { hypervisors, servers } = fleet;
  if (hypervisors.length === 0)
    throw new UserError(`${file} has no hypervisors, so there is nothing to patch.`);
  return {
    input: { kind: 'fleet' },
    state: copyFleet(fleet, { seed, at: demoTimes(now).lastNight - 5 * MINUTE_MS }),
    introduction: [
      `Nightshift plays last night on a copy of ${file}, with ${formatCount(hypervisors.length, 'hypervisor')} and ${formatCount(servers.length, 'server')}.`,
      'A real round would first try the kernel on two hypervisors for a day.',
      ...warnings.map((warning) => `Warning: ${asSentence(warning)}`),
    ],
  };
}

async function readFeed(file: string, seed: number, now: EpochMs): Promise<OwnCloud> {
  const [readPatchList] = await contributions('readPatchList');
  if (readPatchList === undefined)
    throw new UserError('--feed needs the module patching, which is not installed.');
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  const { feed, hosts, faults } = await readPatchList(resolve(file), timeZone);
  if (hosts.length === 0) throw new UserError(`${file} lists no hosts, so nobody would get a mail.`);
  const state = seedListedCloud(hosts, { seed, at: now });
  const source = hosts.some(({ owner }) => owner !== undefined) ? 'from the file' : 'made up';
  return {
    input: { kind: 'feed', feed },
    state,
    introduction: [
      `Nightshift has made ${formatCount(Object.keys(state.servers).length, 'simulated server')} for the hosts in ${file}.`,
      `The owners in this cloud are ${source}. A real cloud has its own, in OpenStack.`,
      'The demo does not know which CVEs are exploited. A real site gives those more urgency.',
      ...faults.map((fault) => `Warning: ${asSentence(fault)}`),
    ],
  };
}
