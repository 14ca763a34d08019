/** Reads a patch feed from a Pakiti 3 server. */

import { formatCount, formatInstant, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';
import { HttpError } from '../../../../core/http-client/error.ts';
import type { PatchFeed, Poll, PollRequest } from '../../polls/patch-feed.ts';
import { latestTime } from '../../reports/report-times.ts';
import { readRows } from '../csv-rows.ts';
import { futureFault, timeReader } from '../parse-feed-values.ts';
import { readCveTags, readExceptions } from './exports.ts';
import { type Listing, readListing } from './hosts.ts';
import { emptyResponse, openPakitiApi, type PakitiApi, type PakitiServer, tryOptional } from './http.ts';
import { pairsOf, readPackages } from './packages.ts';
import { hostsOf } from './reported.ts';
import { checkpointOf, findCut, findWithdrawn } from './verify.ts';

export interface PakitiSettings extends PakitiServer {
  /** Time zone of the server, which returns local times: `Europe/London`. */
  readonly timezone: string;
  /** Order of tags, worst first. Unlisted tags come last. */
  readonly tags?: readonly string[];
  /** Only machines of this host group (`site` in reports). */
  readonly hostGroup?: string;
  /** If the newest report is older than this, reports do not arrive, and no finding counts as resolved. */
  readonly staleMs?: number;
  /** Look up which package fixes a CVE, with one call per CVE and operating system. */
  readonly packages?: boolean;
  /** Default: the system clock. */
  readonly now?: (() => Date) | undefined;
}

/**
 * A value for Pakiti's filter `activity` that is so long that it leaves out only the hosts whose report is lost. At such
 * a host, a PHP error would end the list.
 */
const WITH_ANY_REPORT = '36500d';
const NO_TAGS =
  'Pakiti has no enabled CVE tags, so it lists no hosts, however vulnerable they are. Tag the CVEs that matter in Pakiti, or import tags with its importCvesTags.php';

/**
 * Pakiti lists only machines with a tagged CVE. A patched machine leaves the list; one that no longer reports stays, with
 * its old report. Sends no request before the first poll. @throws HttpError if a poll fails
 */
export function openPakiti(name: string, settings: PakitiSettings): PatchFeed {
  return {
    name,
    async poll(signal, request = { open: new Set() }) {
      const takenAt = (settings.now?.() ?? new Date()).toISOString();
      const api = openPakitiApi(settings, signal);
      try {
        return buildPoll(await queryPakiti(api, settings, request), settings, { feed: name, takenAt });
      } finally {
        api.close();
      }
    },
  };
}

/** An optional request gives what it `got`, and its `faults`. `doubts` are the reasons why the list may be incomplete. */
async function queryPakiti(
  api: PakitiApi,
  { hostGroup, packages: wantsPackages = true }: PakitiSettings,
  request: PollRequest,
) {
  const listing = await askHosts(api, hostGroup);
  // Read after the list: a response proves that the database was up until the list was complete.
  const cveTags = await tryOptional(() => api.readText('exportCvesTags.php', {}, readCveTags), []);
  const hasNoTags = listing.rows === 0 && cveTags.got.length === 0 && cveTags.faults.length === 0;
  if (hasNoTags) throw new HttpError(NO_TAGS, { retryable: false, status: 200 });
  const exceptions = await tryOptional(
    () => api.readText('exportCvesExceptions.php', {}, readExceptions),
    [],
  );
  const pairs = pairsOf(listing);
  const packages = await readPackages(api, wantsPackages ? pairs : []);
  const answers = { listing, pairs, tags: cveTags.got, exceptions: exceptions.got, packages: packages.got };
  const listCve = (cveName: string) => askHosts(api, hostGroup, { cveName, activity: WITH_ANY_REPORT });
  const cutOffCheck = await tryOptional(() => findCut(listing, request, listCve), []);
  const withdrawn = await tryOptional(() => findWithdrawn(api, answers, request), []);
  const unverified = [
    ...cutOffCheck.faults,
    ...withdrawn.faults,
    ...(request.open.size > 0 ? exceptions.faults : []),
  ];
  const doubts = [
    ...cveTags.faults.map((fault) =>
      joinClauses('the list may be cut off, and the dates of tags are unknown', fault),
    ),
    ...cutOffCheck.got,
    ...unverified.map((fault) =>
      joinClauses('no findings are closed, because the list cannot be verified', fault),
    ),
  ];
  const checkpoint = checkpointOf(answers, request);
  return { listing, cveTags, exceptions, packages, doubts, checkpoint, withdrawn: withdrawn.got };
}

type Responses = Awaited<ReturnType<typeof queryPakiti>>;

function buildPoll(
  { listing, cveTags, exceptions, packages, doubts, checkpoint, withdrawn }: Responses,
  { timezone, tags: order, staleMs = Infinity }: PakitiSettings,
  { feed, takenAt }: Pick<Poll, 'feed' | 'takenAt'>,
): Poll {
  const hosts = hostsOf(listing, { timezone, order, advice: cveTags.got, packages: packages.got });
  const newest = latestTime(hosts.map(({ lastReport }) => lastReport));
  const timeOf = timeReader(timezone);
  const stale = staleFault(newest, takenAt, { timezone, staleMs });
  return {
    feed,
    takenAt,
    complete: doubts.length === 0 && stale.length === 0,
    warnings: [
      ...doubts,
      ...stale,
      ...futureFault(newest, takenAt),
      ...formatUnclear(listing),
      ...exceptions.faults.map((fault) => joinClauses('the exceptions could not be read from Pakiti', fault)),
      ...formatExceptions(exceptions.got),
      ...packages.faults,
    ],
    listsClean: false,
    leavesWhenPatched: true,
    endVerified: true,
    reporter: 'pakiti-client',
    withdrawn,
    checkpoint,
    taggedAt: latestTime(cveTags.got.map(({ since }) => timeOf(since))),
    hosts,
  };
}

/** The whole list, or that of one CVE. The filter `tag` would leave out other tags of the same CVE. */
async function askHosts(
  api: PakitiApi,
  hostGroup: string | undefined,
  filter: { cveName?: string; activity?: string } = {},
): Promise<Listing> {
  const rows = readListing(hostGroup);
  const query = hostGroup === undefined ? filter : { ...filter, hostGroup };
  const listing = await api.read('hosts.php', query, async (answer, called) => {
    let isEmpty = true;
    const isWhole = await readRows(answer.body, (cells) => {
      isEmpty = false;
      rows.take(cells);
    });
    if (isEmpty) throw emptyResponse(called, answer);
    if (!isWhole) throw Object.assign(new Error('the last row is cut off'), { retryable: true });
    return rows.listing();
  });
  // Pakiti returns all machines if it does not know the group.
  if (hostGroup !== undefined && listing.rows > 0 && listing.rows === listing.ofOthers) {
    const why = `Pakiti returned no hosts of the host group ${quoteValue(hostGroup)}, but ${formatCount(listing.rows, 'row')} of other groups. This happens when the group does not exist; check \`hostGroup\``;
    throw new HttpError(why, { retryable: false, status: 200 });
  }
  return listing;
}

function staleFault(
  newest: string | undefined,
  takenAt: string,
  { timezone, staleMs }: { timezone: string; staleMs: number },
): string[] {
  if (newest === undefined || Date.parse(takenAt) - Date.parse(newest) <= staleMs) return [];
  return [
    `no host has reported since ${formatInstant(new Date(newest), timezone)}; check that reports are reaching the Pakiti server`,
  ];
}

function formatUnclear({ unclear }: Listing): string[] {
  return unclear === 0 ? [] : [`skipped ${formatCount(unclear, 'row')} without a host or a CVE`];
}

/** Pakiti leaves excepted packages out of its list. */
function formatExceptions(exceptions: readonly { cve: string; package: string; reason: string }[]): string[] {
  if (exceptions.length === 0) return [];
  const descriptions = exceptions.map(({ cve, package: name, reason }) =>
    quoteValue(`${cve} in ${name}: ${reason}`),
  );
  return [`Pakiti omits these findings because of its exceptions: ${formatList(descriptions, 3)}`];
}
