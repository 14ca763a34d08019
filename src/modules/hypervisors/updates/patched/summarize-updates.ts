/** Sums up the pending updates of a host in the few facts that lists and reports need. */

import type { UpdateRules } from '../../options/need-options.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { PackageRole, UpdateStatus } from '../../tables/updates.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { roleOn } from '../package-managers/package-roles.ts';
import { refreshFailed } from '../required-fixes/missing-fix.ts';
import { findAvoidedKernel, findCorrectedKernel } from './boot-kernel.ts';
import { isStale } from './compare-with-offer.ts';
import { describeStaleContent } from './describe-updates.ts';
import { listRoles, listRolesAwaitingBoot, type OutdatedComponents } from './outdated-components.ts';
import { isKernelAllowed } from './update-rules.ts';

interface OpenWork {
  readonly outdated: OutdatedComponents;
  readonly openFixes: readonly string[];
  readonly pinnedKernel: string | undefined;
  readonly containerQemu: string | undefined;
}

export function summarizeUpdates(host: JudgedHost, openWork: OpenWork, rules: UpdateRules): UpdateStatus {
  const { repositories } = host;
  const {
    listsAge = 0,
    contentAge,
    refreshFailure,
    newRelease,
  } = repositories.kind === 'known' ? repositories : {};
  const whyUnlisted = repositories.kind === 'unknown' ? repositories.why : undefined;
  const pending = listWhatIsPending(host, openWork, rules);
  const isAnythingPending = Object.values(pending).some((value) => value !== undefined);
  if (isAnythingPending)
    return { kind: 'pending', ...pending, refreshFailure, newRelease, unlisted: whyUnlisted, listsAge };
  if (refreshFailure !== undefined) return { kind: 'unknown', why: refreshFailed(refreshFailure) };
  if (whyUnlisted !== undefined) return { kind: 'unknown', why: whyUnlisted };
  const why = whyNotEnoughForRule(host, contentAge ?? 0, rules);
  return why === undefined
    ? { kind: 'none', listsAge, contentAge }
    : { kind: 'unknown', why, isListed: true };
}

/** Each field is undefined if there is nothing of its kind. */
function listWhatIsPending(
  host: JudgedHost,
  { outdated, openFixes, pinnedKernel, containerQemu }: OpenWork,
  rules: UpdateRules,
) {
  const { repositories, snapshot, unfinished } = host;
  const pending = repositories.kind === 'known' ? repositories.pending : [];
  const avoidedKernel = findAvoidedKernel(host);
  const lacksKernel = Object.values(outdated)
    .flat()
    .some(({ name }) => name === KERNEL);
  const isAvoided = (role: PackageRole | undefined): boolean =>
    role === 'kernel' && avoidedKernel !== undefined;
  const heldOfKernel = outdated.held.filter(({ role }) => role === 'kernel').map(({ name }) => name);
  return {
    roles: unlessEmpty(
      listRoles([...outdated.pending.filter(({ role }) => !isAvoided(role)), ...outdated.held]),
    ),
    held: unlessEmpty(listRoles(outdated.held)),
    heldDrivers: heldOfKernel.includes(KERNEL) ? undefined : unlessEmpty(heldOfKernel),
    inactive: unlessEmpty(listRolesAwaitingBoot(outdated)),
    containerQemu,
    unfinished: unlessEmpty(unfinished),
    fixes: unlessEmpty(openFixes),
    ...(avoidedKernel === undefined
      ? { pinnedKernel, correctedKernel: pinnedKernel && findCorrectedKernel(host) }
      : { avoidedKernel: lacksKernel ? avoidedKernel : undefined }),
    snapshot: snapshot?.kind === 'behind' ? snapshot.selected : undefined,
    forbiddenKernel: pending.find(({ kernel, isOptional }) => !isOptional && !isKernelAllowed(kernel, rules))
      ?.kernel,
    security: unlessEmpty(
      pending.filter(({ name, isSecurity }) => isSecurity && !isAvoided(roleOn(host, name))),
    )?.length,
  };
}

/** Why the standing rule does not call a host patched, although nothing is on offer to it. */
function whyNotEnoughForRule(
  { runningKernel, snapshot }: JudgedHost,
  contentAge: number,
  { patchWithinMs }: UpdateRules,
) {
  if (patchWithinMs === undefined) return undefined;
  if (runningKernel === undefined) return 'its running kernel is not from the distribution';
  if (snapshot?.kind === 'unknown') return 'snapshotProbe does not show its snapshot';
  return isStale(contentAge * 1000, patchWithinMs) ? describeStaleContent(contentAge) : undefined;
}

function unlessEmpty<Item>(list: readonly Item[]): readonly Item[] | undefined {
  return list.length === 0 ? undefined : list;
}
