/** Converts Pakiti's list to reported hosts, with the worst tag first and times in UTC. */
import { memoize } from '../../../../common/memoize.ts';
import type { Finding, ReportedHost } from '../../polls/patch-feed.ts';
import { bounded, timeReader, USUAL_TAGS, unescapeHtml, worstTagFirst } from '../parse-feed-values.ts';
import type { CveTag } from './exports.ts';
import { type ListedHost, type Listing, marksByCve } from './hosts.ts';
import { type Package, pairKey } from './packages.ts';

export interface ListingContext {
  /** Time zone of the server. */
  readonly timezone: string;
  /** Tags, worst first. */
  readonly order?: readonly string[] | undefined;
  readonly advice: readonly CveTag[];
  readonly packages: ReadonlyMap<string, Package>;
}

/** Equal findings of several machines share one object. */
export function hostsOf(
  listing: Listing,
  { timezone, order = USUAL_TAGS, advice, packages }: ListingContext,
): ReportedHost[] {
  const timeOf = memoize(timeReader(timezone));
  const bySeverity = worstTagFirst(order);
  const advised = new Map(advice.map((each) => [`${each.cve} ${each.tag}`, each]));
  const findings = new Map<string, Finding>();

  const findingOf = (cveAt: number, tagsAt: readonly number[], os: string): Finding => {
    const key = `${cveAt} ${tagsAt.join()} ${os}`;
    const known = findings.get(key);
    if (known !== undefined) return known;
    const id = listing.cves[cveAt]!;
    const tags = tagsAt
      .map((at) => listing.tags[at]!)
      .filter((tag) => tag !== '')
      .toSorted(bySeverity);
    const { since = '', url } = advised.get(`${id} ${tags[0]}`) ?? {};
    const advisedAt = timeOf(since);
    const { name, names, fixed } = packages.get(pairKey(id, os)) ?? {};
    const finding = {
      id,
      tags,
      ...(name !== undefined && { package: name }),
      ...(names && { packages: names }),
      ...(fixed !== undefined && { fixed }),
      ...(advisedAt !== undefined && { advisedAt }),
      ...(url !== undefined && { url }),
    };
    findings.set(key, finding);
    return finding;
  };

  const systemOf = memoize((os: string) => bounded(unescapeHtml(os)));
  // By system and marks: machines that were built and patched together have the same list.
  const lists = new Map<string, readonly Finding[]>();
  const findingsOf = ({ os, marks }: ListedHost): readonly Finding[] => {
    const key = `${marks.join()} ${os}`;
    return lists.getOrInsertComputed(key, () =>
      Array.from(marksByCve(marks), ([cve, tags]) => findingOf(cve, tags, os)),
    );
  };

  return Array.from(listing.hosts, (host) => {
    const { hostname, os, lastReport, supersedes: older } = host;
    const system = systemOf(os);
    const reported = timeOf(lastReport);
    const supersedes = older && timeOf(older);
    return {
      hostname,
      ...(system !== undefined && { os: system }),
      ...(reported !== undefined && { lastReport: reported }),
      ...(supersedes && { supersedes }),
      findings: findingsOf(host),
    };
  });
}
