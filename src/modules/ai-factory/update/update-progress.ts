/** Stored progress of updates, and the installed version that follows from it. */

import { DAY_MS } from '../../../common/time/duration.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { compareVersions } from '../releases/version.ts';
import type { PlanStep } from './plan-format.ts';
import { installedOf, type SiteInventory } from './site-inventory.ts';

/** By `releaseKey`. */
export const RELEASE_UPDATES = defineTable<UpdateProgress>('release-updates');

/** A notice that was sent, and the earliest start that it promises. All times are ISO 8601 in UTC. */
export type SentNotice = {
  readonly who: string;
  readonly at: string;
  readonly notBefore: string;
  /** What the notice covers. Without a list, it covers the whole update. */
  readonly components?: readonly string[];
};

export type UpdateProgress = {
  readonly product: string;
  readonly version: string;
  /** The installed version in the inventory when the update started. */
  readonly over?: string;
  /** The last run that wrote this. */
  readonly run: string;
  readonly told: readonly SentNotice[];
  /** Everything that has to be done before the release counts as installed. Absent until a run has listed it. */
  readonly required?: readonly UpdateItem[];
  /** Components that were updated and verified, or that the operator `by` has confirmed. */
  readonly done: readonly (UpdateItem & {
    readonly at: string;
    readonly by?: string;
    readonly why?: string;
  })[];
  /** By component: a digest of the output of its `versions` commands before it was first updated. */
  readonly baselines?: Readonly<Record<string, string>>;
  /** The run has done all that it can. Unlike the record of the run, this is never removed. */
  readonly hasConcluded?: true;
  /** When the last required item was done. */
  readonly endedAt?: string;
};

/** A component, or a component on one node: `node-os hv01`. */
export type UpdateItem = { readonly component: string; readonly name: string };

const MAX_NAMED_NODES = 5;
/** Older notices expire, and people are notified again. */
const NOTICE_VALID_MS = 45 * DAY_MS;

/** The items of these steps: one for each node if a step names its nodes. */
export function itemsOf(steps: readonly PlanStep[]): readonly UpdateItem[] {
  return steps.flatMap((step) => {
    const { component, name, nodes } = step;
    return nodes?.names.length ? nodes.names.map((node) => nodeItem(step, node)) : [{ component, name }];
  });
}

export function nodeItem({ component, name }: UpdateItem, node: string): UpdateItem {
  return { component: `${component} ${node}`, name: `${name} of ${node}` };
}

export function isDone({ done }: Pick<UpdateProgress, 'done'>, { component }: UpdateItem): boolean {
  return done.some((item) => item.component === component);
}

/** Whether the step is done, on all its nodes if it has any. */
export function isStepDone(progress: Pick<UpdateProgress, 'done'>, step: PlanStep): boolean {
  return itemsOf([step]).every((item) => isDone(progress, item));
}

export function openItems(progress: Pick<UpdateProgress, 'required' | 'done'>): readonly UpdateItem[] {
  return (progress.required ?? []).filter((item) => !isDone(progress, item));
}

/** Completes the sentence "The release is …" for an update with open items. */
export function describeUnfinished(done: readonly UpdateItem[]): string {
  return done.length === 0 ? 'not installed' : 'only partly installed';
}

/** Adds items that are done. The update ends with its last required item, and not before. */
export function withDone(
  progress: UpdateProgress & Required<Pick<UpdateProgress, 'required'>>,
  items: readonly UpdateItem[],
  stamp: { readonly at: string; readonly by?: string; readonly why?: string },
): UpdateProgress {
  const added = items.filter((item) => !isDone(progress, item));
  const done = [...progress.done, ...added.map(({ component, name }) => ({ component, name, ...stamp }))];
  const { endedAt = stamp.at, ...next } = { ...progress, done };
  return openItems(next).length === 0 ? { ...next, endedAt } : next;
}

/** The command that confirms open items. It names a few nodes individually, and many by their component. */
export function confirmCommand(version: string, items: readonly UpdateItem[]): string {
  // In an item such as `node-os hv01`, the first word is the component and the last is the node.
  const wordIndex = items.length > MAX_NAMED_NODES ? 0 : -1;
  const steps = new Set(items.map(({ component }) => component.split(' ').at(wordIndex)));
  return `nightshift release done ${version} --step ${[...steps].join(' --step ')} --reason '…'`;
}

/** Runs whose update has started and is not complete. */
export function unfinished(updates: Iterable<UpdateProgress>): readonly string[] {
  return [...updates].flatMap(({ run, endedAt }) => (endedAt === undefined ? [run] : []));
}

/** The progress of an earlier run that is still valid. If the installed version in the inventory has changed, everything is done again. */
export function reusableProgress(
  stored: UpdateProgress | undefined,
  { over: startVersion, now }: { readonly over: string | undefined; readonly now: Date },
): Pick<UpdateProgress, 'told' | 'done'> {
  const told = (stored?.told ?? []).filter(
    ({ notBefore }) => now.getTime() - Date.parse(notBefore) < NOTICE_VALID_MS,
  );
  return { told, done: stored?.over === startVersion ? (stored?.done ?? []) : [] };
}

/**
 * The inventory with the versions that Nightshift has installed since. If a person has changed the installed version since
 * an update started, the inventory takes precedence.
 */
export function withUpdates(
  inventory: SiteInventory | undefined,
  updates: readonly UpdateProgress[],
  names: readonly string[],
): SiteInventory | undefined {
  const [latest] = updates
    .filter(
      ({ endedAt, product, over: startVersion }) =>
        endedAt !== undefined && installedOf(inventory, [product, ...names]) === startVersion,
    )
    .toSorted((a, b) => compareVersions(b.version, a.version));
  if (latest === undefined) return inventory;
  const { product, version } = latest;
  const productNames = new Set([product, ...names].map((name) => name.toLowerCase()));
  const others = Object.entries(inventory?.installed ?? {}).filter(
    ([name]) => !productNames.has(name.toLowerCase()),
  );
  return {
    nodes: {},
    tell: {},
    ...inventory,
    installed: { ...Object.fromEntries(others), [product]: version },
  };
}
