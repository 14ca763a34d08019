/** The operating system of a hypervisor, and what keeps it from getting a new one. Answers store these. */

import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import { adviseOnKeeps, type DataFinding, describeData } from './data-finding.ts';

/** What the probe has printed, such as `rocky 9.6`, or why it has printed nothing of use. */
export type ReportedSystem = { readonly name: string } | { readonly unknown: string };

export type SystemChange = { readonly from: string; readonly to: string };

/** Only `old` may be erased. A missing answer is `other`, and so is one that fits neither pattern. */
export function judgeSystem(
  system: ReportedSystem | undefined,
  { from, to }: SystemChange,
): 'old' | 'new' | 'other' {
  if (system === undefined || 'unknown' in system) return 'other';
  if (matchesWildcard(system.name, to)) return 'new';
  return matchesWildcard(system.name, from) ? 'old' : 'other';
}

export function describeSystem(system: ReportedSystem): string {
  return 'name' in system
    ? `the host reports ${system.name}`
    : joinClauses('its system is unknown', system.unknown);
}

export type EraseHindrance =
  | DataFinding
  | { readonly kind: 'soft-deleted'; readonly names: readonly string[] }
  | { readonly kind: 'runs-nightshift' }
  /** `on` is the host on which the command runs. */
  | { readonly kind: 'runs-command'; readonly on: string }
  | { readonly kind: 'no-runner'; readonly on: string; readonly why: string };

export function describeHindrance(hindrance: EraseHindrance): string {
  switch (hindrance.kind) {
    case 'servers':
      return `a reinstallation would erase ${formatList(hindrance.names, 3)}`;
    case 'soft-deleted':
      return `a reinstallation would erase ${formatList(hindrance.names, 3)}, which ${hindrance.names.length === 1 ? 'is' : 'are'} deleted but can still be restored`;
    case 'runs-nightshift':
      return 'Nightshift itself runs on the host, so a reinstallation would erase it';
    case 'runs-command':
      return `the host is the same machine as ${hindrance.on}, so the command would erase the host that it runs on`;
    case 'no-runner':
      return joinClauses(`${hindrance.on}, on which the reinstallation runs, does not answer`, hindrance.why);
    case 'containers':
    case 'file-systems':
    case 'unlisted-containers':
    case 'domains':
    case 'files':
    case 'no-access':
    case 'no-answer':
    case 'records':
    case 'services':
      return describeData(hindrance);
  }
}

export function adviseOnHindrance(hindrance: EraseHindrance): string {
  switch (hindrance.kind) {
    case 'soft-deleted':
      return 'Wait until Nova has removed it for good, or ask its owner to restore it.';
    case 'services':
    case 'files':
    case 'containers':
    case 'file-systems':
    case 'unlisted-containers':
      return `${adviseOnKeeps(hindrance, 'reinstall.keeps')}.`;
    case 'runs-nightshift':
    case 'runs-command':
      return 'Move that work to another machine, or reinstall this one by hand.';
    case 'domains':
    case 'no-access':
    case 'no-answer':
    case 'no-runner':
    case 'records':
    case 'servers':
      return 'Fix that, and check the host again with a dry run.';
  }
}
