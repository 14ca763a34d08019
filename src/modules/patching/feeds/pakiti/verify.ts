/**
 * Checks for the reasons, other than a patch, for which a finding leaves Pakiti's list: the list broke off, or the CVE
 * lost its tags or its definition, or got an exception.
 */
import { mapWithLimit } from '../../../../common/concurrency-limit.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';
import type { FeedCheckpoint, PollRequest } from '../../polls/patch-feed.ts';
import type { CveTag, Exception } from './exports.ts';
import { type ListedHost, type Listing, marksByCve } from './hosts.ts';
import type { PakitiApi } from './http.ts';
import { askPackage, type CveOnSystem, PACKAGES_AT_ONCE, type Package, pairKey } from './packages.ts';

/** The responses of one poll. */
interface PakitiAnswers {
  readonly listing: Listing;
  /** The CVEs in the list, for each operating system. */
  readonly pairs: readonly CveOnSystem[];
  readonly tags: readonly CveTag[];
  readonly exceptions: readonly Exception[];
  readonly packages: ReadonlyMap<string, Package>;
}

/**
 * Detects a list that is cut off. After a PHP error, it still ends with a whole row and has status 200. So this goes
 * backwards through the end of the previous list, until it reaches a row that is still there. It queries the CVE of each
 * vanished row separately, and returns a fault if that finds a row which the list lacks. @throws HttpError
 */
export async function findCut(
  listing: Listing,
  { checkpoint }: PollRequest,
  listCve: (cve: string) => Promise<Listing>,
): Promise<string[]> {
  const findHost = (name: string) =>
    listing.hosts.find(({ hostname }) => hostname.toLowerCase() === name.toLowerCase());
  for (const { id, host } of checkpoint?.ending ?? []) {
    if (listCves(findHost(host), listing).includes(id)) break;
    const listOfCve = await listCve(id);
    const last = listOfCve.hosts.findLast((one) => listCves(one, listOfCve).includes(id));
    if (last === undefined) continue;
    const listed = findHost(last.hostname);
    // A host that has a newer report in the list may have been patched.
    const isSuperseded = listed !== undefined && listed.lastReport > last.lastReport;
    if (!isSuperseded && !listCves(listed, listing).includes(id))
      return [
        `the list is cut off: ${id} on ${quoteValue(last.hostname)} is missing, although a separate query for that CVE finds it`,
      ];
  }
  return [];
}

/** The open CVEs that Pakiti no longer checks on every machine. @throws HttpError */
export async function findWithdrawn(
  api: PakitiApi,
  { pairs, tags, exceptions }: PakitiAnswers,
  request: PollRequest,
): Promise<string[]> {
  const tagged = new Set(tags.map(({ cve }) => cve));
  const unchecked = new Set(exceptions.map(({ cve }) => cve));
  await mapWithLimit(unlistedDefinitions(pairs, request), PACKAGES_AT_ONCE, async ({ id, os }) => {
    if (tagged.has(id) && (await askPackage(api, id, os)) === undefined) unchecked.add(id);
  });
  return [...request.open].filter((id) => !tagged.has(id) || unchecked.has(id));
}

/** What the next poll needs for these checks: the last host of each CVE, and the CVEs that Pakiti has definitions for. */
export function checkpointOf(
  { listing, pairs, packages }: PakitiAnswers,
  request: PollRequest,
): FeedCheckpoint {
  const lastHosts = new Map<string, string>();
  for (const host of listing.hosts.toReversed()) {
    if (lastHosts.size === listing.cves.length) break;
    for (const id of listCves(host, listing).toReversed())
      if (!lastHosts.has(id)) lastHosts.set(id, host.hostname);
  }
  const defined = pairs.filter(({ cve, os }) => packages.has(pairKey(cve, os)));
  return {
    ending: Array.from(lastHosts, ([id, host]) => ({ id, host })),
    definitions: [
      ...defined.map(({ cve, os }) => ({ id: cve, os })),
      ...unlistedDefinitions(defined, request),
    ],
  };
}

/** The earlier definitions of open CVEs that are not among `pairs`. */
function unlistedDefinitions(
  pairs: readonly CveOnSystem[],
  { open, checkpoint }: PollRequest,
): FeedCheckpoint['definitions'] {
  const listed = new Set(pairs.map(({ cve, os }) => pairKey(cve, os)));
  return (checkpoint?.definitions ?? []).filter(({ id, os }) => open.has(id) && !listed.has(pairKey(id, os)));
}

function listCves(host: ListedHost | undefined, { cves }: Listing): string[] {
  return Array.from(marksByCve(host?.marks ?? []).keys(), (at) => cves[at]!);
}
