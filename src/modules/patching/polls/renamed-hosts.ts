/** Detection of servers that may have left a list only because they are listed under a new or garbled name. */
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EvaluationInput, FeedBaseline, Histories } from '../findings/finding-history.ts';
import { hostName, type MatchedHosts } from './feed-match.ts';
import type { ReportedHost } from './patch-feed.ts';

/** A host that has not reported for this long is probably a deleted server, which Pakiti lists for ever. */
const ACTIVE_MS = 3 * DAY_MS;
/** New names kept per server. */
const MAX_NAMES = 3;
const WHY = 'this host appeared with the same finding when the server disappeared from the list';

/**
 * The possible new names of each missing server: hosts that match no server, have one of its open findings, and
 * appeared as it left. A name is kept while its host reports that finding, or until `policy.hosts` assigns it.
 */
export function findRenamed(
  previous: Histories,
  { poll, servers, policy, baseline }: EvaluationInput,
  { hosts, nobody }: MatchedHosts,
): FeedBaseline['renamed'] {
  if (baseline === undefined || nobody.length === 0) return {};
  const assigned = new Set(Object.keys(policy.hosts).map((name) => name.toLowerCase()));
  const activeSince = Date.parse(poll.takenAt) - ACTIVE_MS;
  const active = new Map(
    nobody
      .filter(({ lastReport }) => lastReport === undefined || Date.parse(lastReport) >= activeSince)
      .map((host) => [hostName(host).toLowerCase(), host] as const)
      .filter(([name]) => !assigned.has(name)),
  );
  const familiar = new Set([
    ...baseline.unmatched,
    ...previous.values().map(({ listedAs }) => listedAs?.[poll.feed]),
  ]);
  const appeared = namesByFinding(active.entries().filter(([name]) => !familiar.has(name)));

  const renamed: Record<string, string[]> = {};
  for (const { id } of servers) {
    if (hosts.has(id)) continue;
    const open = (previous.get(id)?.cases ?? [])
      .filter(({ seenBy }) => seenBy.includes(poll.feed))
      .map((one) => one.id);
    const kept = (baseline.renamed[id] ?? []).filter((name) =>
      active.get(name)?.findings.some((finding) => open.includes(finding.id)),
    );
    // A server that has been missing for longer did not leave because of today's new hosts.
    const names =
      id in baseline.renamed ? kept : [...new Set(open.flatMap((finding) => appeared.get(finding) ?? []))];
    if (names.length > 0) renamed[id] = names.slice(0, MAX_NAMES);
  }
  return renamed;
}

/** Treats the new names as ambiguous hosts: their servers keep their findings, and operators are asked. */
export function withRenamed(
  matched: MatchedHosts,
  renamed: FeedBaseline['renamed'],
  feed: string,
): MatchedHosts {
  const pairs = Object.entries(renamed).flatMap(([id, names]) => names.map((name) => ({ id, name })));
  const byName = Map.groupBy(pairs, ({ name }) => name);
  const doubt = joinClauses(`${feed} lists a host that may be this server`, WHY);
  return {
    ...matched,
    doubts: new Map([...matched.doubts, ...pairs.map(({ id }) => [id, doubt] as const)]),
    ambiguous: [
      ...matched.ambiguous,
      ...Array.from(byName, ([host, own]) => ({ host, candidates: own.map(({ id }) => id), why: WHY })),
    ],
    nobody: matched.nobody.filter((host) => !byName.has(hostName(host).toLowerCase())),
  };
}

function namesByFinding(hosts: Iterable<readonly [string, ReportedHost]>): Map<string, string[]> {
  const byFinding = new Map<string, string[]>();
  for (const [name, { findings }] of hosts)
    for (const { id } of findings) {
      const names = byFinding.get(id) ?? [];
      if (names.length < MAX_NAMES) byFinding.set(id, [...names, name]);
    }
  return byFinding;
}
