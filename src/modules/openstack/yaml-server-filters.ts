/**
 * Turns the filters of `from: servers` into a narrow question to the cloud. A name that does not exist is an error,
 * because excluding it would select every server.
 */
import { PermanentError } from '../../common/errors.ts';
import { formatList } from '../../common/format.ts';
import { isSameHost } from '../../common/names.ts';
import { once } from '../../common/once.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { quoteValue } from '../../common/validation-messages.ts';
import { namedWords, wantedWords } from '../../core/yaml-jobs/targets/target-filter.ts';
import type { Targets } from '../../core/yaml-jobs/targets/targets.ts';
import type { Values } from '../../core/yaml-jobs/template.ts';
import type { Cloud, Hypervisor, ListedServer } from './fleet/cloud.ts';

/** Nova's statuses of servers that exist. */
const STATUSES = [
  'ACTIVE',
  'BUILD',
  'ERROR',
  'HARD_REBOOT',
  'MIGRATING',
  'PASSWORD',
  'PAUSED',
  'REBOOT',
  'REBUILD',
  'RESCUE',
  'RESIZE',
  'REVERT_RESIZE',
  'SHELVED',
  'SHELVED_OFFLOADED',
  'SHUTOFF',
  'SUSPENDED',
  'VERIFY_RESIZE',
];

type Key = 'hypervisor' | 'aggregate' | 'flavor' | 'image' | 'status';

interface FoundServers {
  /** All that the filters select, and perhaps others. */
  readonly servers: readonly ListedServer[];
  /** The id of each image that the filters name. */
  readonly imageIds: ReadonlyMap<string, string>;
}

export async function listFilteredServers(
  cloud: Cloud,
  hypervisors: readonly Hypervisor[],
  { where, except }: Targets,
  values: Values,
): Promise<FoundServers> {
  const named = (key: Key) => [
    ...new Set([where, ...except].flatMap((filter) => namedWords(filter[key], values))),
  ];
  const wanted = (key: Key) => wantedWords(where[key], values);
  const allServers = once(() => cloud.allServers());

  assertKnown(
    'hypervisor',
    named('hypervisor'),
    hypervisors.map(({ name }) => name),
  );
  assertKnown(
    'aggregate',
    named('aggregate'),
    hypervisors.flatMap(({ aggregates }) => aggregates),
  );
  assertKnown('status', named('status'), STATUSES);
  await assertFlavorsKnown(cloud, named('flavor'), allServers);
  const imageIds = new Map<string, string>();
  for (const word of named('image')) imageIds.set(word, await resolveImage(cloud, word));

  // Nova's own filter for flavors would miss the servers of a flavor that has been deleted, or created anew.
  const query = {
    hypervisors: hypervisorsAmong(hypervisors, wanted('hypervisor'), wanted('aggregate')),
    images: wanted('image')?.map((word) => imageIds.get(word)!),
    statuses: wanted('status'),
  };
  const isNarrow = Object.values(query).some((list) => list !== undefined);
  return { servers: await (isNarrow ? cloud.allServers(query) : allServers()), imageIds };
}

function hypervisorsAmong(
  all: readonly Hypervisor[],
  names: readonly string[] | undefined,
  aggregates: readonly string[] | undefined,
): readonly string[] | undefined {
  if (aggregates === undefined) return names;
  const members = all.filter((one) => one.aggregates.some((name) => aggregates.includes(name)));
  return members.map(({ name }) => name).filter((name) => names?.includes(name) ?? true);
}

function assertKnown(key: Key, words: readonly string[], known: readonly string[]): void {
  const unknown = words.find((word) => !known.includes(word));
  if (unknown === undefined) return;
  const meant = known.find((name) => isSameHost(name, unknown)) ?? didYouMean(unknown, [...new Set(known)]);
  throw new PermanentError(
    `No server was selected, because the cloud has no ${key} ${quoteValue(unknown)}.${meant === undefined ? '' : ` Did you mean "${meant}"?`}`,
  );
}

async function assertFlavorsKnown(
  cloud: Cloud,
  words: readonly string[],
  allServers: () => Promise<readonly ListedServer[]>,
): Promise<void> {
  if (words.length === 0) return;
  const offered = await cloud.flavorNames();
  if (words.every((word) => offered.includes(word))) return;
  const inUse = (await allServers()).flatMap(({ flavor }) => flavor?.name ?? []);
  assertKnown('flavor', words, [...offered, ...inUse]);
}

/** Anybody can upload an image under any name, so a name must be unique. The id of a deleted image counts while it is in use. */
async function resolveImage(cloud: Cloud, word: string): Promise<string> {
  const ids = await cloud.imagesCalled(word);
  if (ids.length === 1) return ids[0]!;
  if (ids.length > 1)
    throw new PermanentError(
      `No server was selected, because several images are called ${quoteValue(word)}. Select them by ID: ${formatList(ids)}.`,
    );
  const users = word === '' ? [] : await cloud.allServers({ images: [word] });
  if (users.some(({ image }) => image === word)) return word;
  throw new PermanentError(
    `No server was selected, because the cloud shows no image ${quoteValue(word)}. To see the names and IDs, run: openstack image list`,
  );
}
