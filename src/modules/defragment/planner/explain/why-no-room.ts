/**
 * Reasons why the servers of a hypervisor do not fit on the others in use after the plan. "No room" is said only where
 * that is proven; otherwise the reason is that no way was found.
 */
import { formatCount, formatList } from '../../../../common/format.ts';
import type { CandidatePlan } from '../candidate-plan.ts';
import { tryToEmpty } from '../drain.ts';
import type { Weights } from '../heuristic-weights.ts';
import type { Model } from '../model.ts';

export interface HeldExplanation {
  /** The kind of reason. The report groups hypervisors by it. */
  readonly code: string;
  readonly why: string;
  readonly servers: readonly { readonly server: number; readonly why: string }[];
}

const MB_PER_GIB = 1024;
/** Servers without a target are listed only if there are at most this many on a hypervisor. */
const NAMED = 3;

/** Returns a function that explains one hypervisor in use. It leaves the draft unchanged. */
export function noRoomExplainer(draft: CandidatePlan, weights: Weights): (h: number) => HeldExplanation {
  const { model, placement } = draft;
  const spare = spareByPool(draft);
  const fitsElsewhere = targetTest(draft);
  return (h) => {
    const all = [...placement.on(h)];
    const arrived = all.filter((s) => model.home[s] !== h).length;
    const its = `its ${all.length === 1 ? 'server' : `${all.length} servers`}${arrived === 0 ? '' : ` (${arrived} moved there by this plan)`}`;
    const stuck = all.filter((s) => !fitsElsewhere(s));
    if (stuck.length > 0)
      return {
        code: 'no-target',
        why: `no other hypervisor in use can take ${describeShare(stuck.length, all.length)}${its}${
          reachesOnlyEmpty(draft, stuck[0]!) ? ', and filling an empty one instead would gain nothing' : ''
        }`,
        servers: (stuck.length > NAMED ? [] : stuck).map((server) => ({
          server,
          why: whyNoTarget(draft, server),
        })),
      };
    const missing = shortageOf(draft, h, spare);
    if (missing.length > 0)
      return {
        code: 'no-room',
        why: `the other hypervisors in use have no room for ${its}: they are short of ${formatList(missing)}`,
        servers: [],
      };
    const mark = draft.mark();
    const fits = tryToEmpty(draft, h, { weights, maxMoves: Infinity });
    draft.undo(mark);
    const why = fits
      ? `there is room for ${its}, but no plan within the limits was found`
      : `no way was found to fit ${its} on the other hypervisors in use${model.mostCost === Infinity ? '' : ' within maxGibPerHypervisor'}`;
    return { code: fits ? 'no-plan' : 'no-fit', why, servers: [] };
  };
}

function describeShare(some: number, all: number): string {
  if (all === 1) return '';
  return some === all ? 'any of ' : `${some} of `;
}

/** Whether the server is allowed on other hypervisors, all of which are empty. */
function reachesOnlyEmpty({ model, placement }: CandidatePlan, server: number): boolean {
  const reach = reachOf(model, server);
  const isOther = (h: number): boolean => h !== placement.at[server];
  return reach.some(isOther) && !reach.some((h) => isOther(h) && placement.count[h]! > 0);
}

/** Returns a test for whether another hypervisor in use can take a server. Servers of one kind share the search. */
function targetTest({ model, placement }: CandidatePlan): (server: number) => boolean {
  const { kindOf, apartOf } = model;
  const byKind = new Map<number, readonly number[]>();
  return (server) => {
    const kind = kindOf[server]!;
    const isInGroup = apartOf.start[server] !== apartOf.start[server + 1];
    // Two are enough, as only one of them can be where the server is.
    const targets =
      (isInGroup ? undefined : byKind.get(kind)) ??
      reachOf(model, server)
        .values()
        .filter((h) => placement.count[h]! > 0 && placement.fits(server, h, placement.cellsFor(kind, h)))
        .take(2)
        .toArray();
    if (!isInGroup) byKind.set(kind, targets);
    return targets.some((h) => h !== placement.at[server]);
  };
}

function whyNoTarget({ model, placement }: CandidatePlan, server: number): string {
  let [allowed, inUse, barred] = [0, 0, 0];
  for (const h of reachOf(model, server)) {
    if (h === placement.at[server]) continue;
    allowed++;
    if (placement.count[h] === 0) continue;
    inUse++;
    if (!placement.isApart(server, h)) barred++;
  }
  if (allowed === 0) return 'the server is not allowed on any other hypervisor';
  if (inUse === 0)
    return `the server is allowed on ${formatCount(allowed, 'other hypervisor')}, which the plan keeps empty`;
  const targets = `the server is allowed on ${formatCount(inUse, 'other hypervisor')} in use`;
  if (barred === 0) return `${targets}, but there is no room for it there`;
  return `${targets}, but anti-affinity ${barred === inUse ? 'prevents a move there' : `excludes ${barred} of them, and the rest have no room`}`;
}

function reachOf({ kinds, kindOf }: Model, server: number) {
  return kinds.reach[kinds.reachOf[kindOf[server]!]!]!;
}

/** Free capacity of the hypervisors in use, at pool × resourceCount + resource. */
function spareByPool({ model, placement }: CandidatePlan): Float64Array {
  const { poolOf, poolCount, resourceCount, canTake } = model;
  const spare = new Float64Array(poolCount * resourceCount);
  for (const [h, pool] of poolOf.entries()) {
    if (canTake[h] === 0 || placement.count[h] === 0) continue;
    for (let r = 0; r < resourceCount; r++)
      spare[pool * resourceCount + r]! += Math.max(0, placement.free[h * resourceCount + r]!);
  }
  return spare;
}

/** By how much the servers of `h` exceed the free capacity of the others in its pool: `2 vCPUs`, `12 GiB`. */
function shortageOf({ model, placement }: CandidatePlan, h: number, spare: Float64Array): string[] {
  const { resourceCount, capacity, poolOf, fleet } = model;
  const formats: ((amount: number) => string)[] = [
    (vcpus) => formatCount(vcpus, 'vCPU'),
    (mb) => `${Math.ceil(mb / MB_PER_GIB)} GiB`,
    (gb) => `${gb} GiB of disk`,
    ...fleet.extraResources.map((name) => (amount: number) => `${amount} ${name}`),
  ];
  return formats.flatMap((format, r) => {
    const free = placement.free[h * resourceCount + r]!;
    const used = capacity[h * resourceCount + r]! - free;
    const elsewhere = spare[poolOf[h]! * resourceCount + r]! - Math.max(0, free);
    return used > elsewhere ? [format(used - elsewhere)] : [];
  });
}
