/** Builds the findings that say why a host lacks a fix. They are the same for the kernel and for other packages. */

import type { FixFinding } from '../../tables/fix-verdict.ts';
import type { HostPackages, JudgedHost } from '../package-managers/host-packages.ts';
import { type FixedVersions, judgeVersion, nameSeries } from './fixed-versions.ts';

/** Package lists that are older than this many seconds do not show that a fix is not available. */
export const FRESH_LISTS_SECONDS = 3 * 24 * 3600;

export type FindingFacts = Omit<FixFinding, 'kind'>;

export function explainOtherSeries(
  version: string,
  fixed: FixedVersions,
  facts: FindingFacts,
): FixFinding | undefined {
  const kind = judgeVersion(version, fixed);
  if (kind === 'fixed' || kind === 'vulnerable') return undefined;
  return { kind, ...facts, detail: nameSeries(fixed.manager, version) };
}

export function explainUnfinished(host: HostPackages, facts: FindingFacts): FixFinding {
  return { kind: 'unfinished', ...facts, detail: host.unfinished.join(', ') };
}

export function explainPending({ repositories }: HostPackages, facts: FindingFacts): FixFinding {
  const release = repositories.kind === 'known' ? repositories.newRelease : undefined;
  return release === undefined
    ? { kind: 'pending', ...facts }
    : { kind: 'new-release', ...facts, detail: release };
}

export function explainNotOffered({ repositories, snapshot }: JudgedHost, facts: FindingFacts): FixFinding {
  if (snapshot?.kind === 'behind') return { kind: 'old-snapshot', ...facts, detail: snapshot.selected };
  if (repositories.kind === 'unknown') return { kind: 'no-lists', ...facts, detail: repositories.why };
  const { refreshFailure } = repositories;
  if (refreshFailure !== undefined)
    return { kind: 'no-lists', ...facts, detail: refreshFailed(refreshFailure) };
  const isFresh = repositories.listsAge <= FRESH_LISTS_SECONDS && repositories.notRefreshed === undefined;
  if (isFresh) return { kind: 'not-offered', ...facts };
  return { kind: 'old-lists', ...facts, detail: String(Math.floor(repositories.listsAge / (24 * 3600))) };
}

export function refreshFailed(error: string): string {
  return `a repository could not be read: "${error}"`;
}
