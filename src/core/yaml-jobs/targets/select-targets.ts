/** Selects the targets of a run, once, in a step of its journal. */

import { PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { UserError } from '../../../common/user-error.ts';
import type { Clients, Context } from '../../context.ts';
import { SELECTED_HOSTS } from '../../engine/runs/host-rows.ts';
import type { Definition } from '../definition.ts';
import { ONLY_HOSTS } from '../options.ts';
import { defersCleanup, needsAllTargets, onlyMailsOwners } from '../phases.ts';
import { optionValues } from '../run-values.ts';
import type { Values } from '../template.ts';
import { describeNeededHost, type Held, holdsFor } from './held-hosts.ts';
import { listTargetCandidates } from './target-sources.ts';
import {
  chooseTargets,
  filterCandidates,
  nounOf,
  type TargetCandidate,
  type TargetSelection,
  type Targets,
  unknownLabels,
} from './targets.ts';
import { withoutUndecided } from './undecided-targets.ts';

export async function selectTargets(
  ctx: Context<Readonly<Record<string, unknown>>>,
  definition: Definition,
  values: Values,
): Promise<TargetSelection> {
  const { name, targets, targetVars, options } = definition;
  if (targets === undefined) return { order: [], held: [], warnings: [] };
  // A dry run of an unarmed job still shows all targets.
  const isUnarmedDryRun = !ctx.acting && ctx.armed === false;
  const armed = isUnarmedDryRun ? true : ctx.armed;
  const namedHosts = chosenHosts(options, ctx.options);
  const label = 'Select the targets';
  return ctx.step<TargetSelection>('targets', { effect: 'read', label }, async (scope) => {
    const candidates = await listTargetCandidates(ctx, targets, values);
    // The owner of a server can be told even if no command can run on it.
    const matching = findMatching(candidates, { targets, values, namedHosts }).map((candidate) =>
      onlyMailsOwners(definition) ? { ...candidate, unusable: undefined } : candidate,
    );
    const chosen = chooseTargets(
      namedHosts ? narrow(matching, namedHosts, name) : matching,
      armed,
      targetVars,
    );
    const isScheduled = ctx.trigger.kind === 'cron';
    const { undecided, ...usable } = await withoutUndecided(chosen, { definition, isScheduled }, scope);
    const holds = await holdsFor(ctx, definition)(scope, usable.order);
    const { order, held, heldBack } = withoutHeld(usable, holds, definition);
    const limited = order.slice(0, targets.limit);
    if (ctx.acting && !onlyMailsOwners(definition))
      scope
        .table(SELECTED_HOSTS)
        .set(ctx.runId, { noun: nounOf(targets), names: limited.map(({ name }) => name) });
    return {
      order: limited,
      held,
      heldBack,
      undecided,
      warnings: unknownLabels(candidates, targets, values, armed),
      defersCleanup: defersCleanup(definition, limited.length),
    };
  });
}

type Chosen = Pick<TargetSelection, 'order' | 'held' | 'heldBack'>;

/** A held host does not count for `limit`, and is not missed if it is beyond that. */
function withoutHeld(chosen: Chosen, found: readonly Held[], definition: Definition): Chosen {
  const wanted = chosen.order.slice(0, definition.targets?.limit);
  const holds = found.filter(({ host }) => wanted.some(({ name }) => name === host));
  const heldNames = new Set(found.map(({ host }) => host));
  const order = chosen.order.filter(({ name }) => !heldNames.has(name));
  const held = [...chosen.held, ...holds.map(({ host, ...hold }) => ({ name: host, ...hold }))];
  const [first] = holds;
  if (first === undefined || (order.length > 0 && !needsAllTargets(definition))) return { order, held };
  const heldBack = describeNeededHost(first);
  const others = wanted.filter(({ name }) => !heldNames.has(name));
  return {
    order: [],
    held: [...held, ...others.map(({ name }) => ({ name, heldBy: first.heldBy, why: heldBack }))],
    heldBack,
  };
}

/** Throws `UserError` if the options name a host that is not a target, so that a typing error creates no run. */
export async function checkChosenHosts(
  clients: Clients,
  { name, targets, options: declared }: Definition,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const namedHosts = chosenHosts(declared, options);
  if (targets === undefined || namedHosts === undefined) return;
  // If the machines cannot be listed now, the run tries again and reports the reason.
  const candidates = await listTargetCandidates(clients, targets, optionValues(options)).catch(
    () => undefined,
  );
  const matching =
    candidates && findMatching(candidates, { targets, values: optionValues(options), namedHosts });
  const fault = matching && whyNotAmong(matching, namedHosts, name);
  if (fault !== undefined) throw new UserError(fault);
}

/**
 * The hosts to which the run is limited, if it is. A job that declares an option of that name itself is never limited.
 */
export function chosenHosts(
  declared: Definition['options'],
  options: Readonly<Record<string, unknown>>,
): readonly string[] | undefined {
  return ONLY_HOSTS in declared ? undefined : (options[ONLY_HOSTS] as readonly string[] | undefined);
}

/** Leaves out the others if all of `namedHosts` match, so that a run for one host need not sort thousands. */
function findMatching(
  candidates: readonly TargetCandidate[],
  {
    targets,
    values,
    namedHosts,
  }: { targets: Targets; values: Values; namedHosts: readonly string[] | undefined },
): TargetCandidate[] {
  const names = new Set(namedHosts);
  const named = filterCandidates(
    candidates.filter(({ target }) => names.has(target.name)),
    targets,
    values,
  );
  return names.size > 0 && named.length === names.size
    ? named
    : filterCandidates(candidates, targets, values);
}

function narrow(
  matching: readonly TargetCandidate[],
  namedHosts: readonly string[],
  job: string,
): TargetCandidate[] {
  const fault = whyNotAmong(matching, namedHosts, job);
  if (fault !== undefined) throw new PermanentError(fault);
  const wanted = new Set(resolveHosts(matching, namedHosts));
  return matching.filter(({ target }) => wanted.has(target.name));
}

/** Monitoring systems write `web01:9100` or `192.0.2.7:9100`. Such a label stands for the one target with that name or address. */
function resolveHosts(matching: readonly TargetCandidate[], namedHosts: readonly string[]): string[] {
  return namedHosts.map((typedName) => {
    const [, plain, bracketed] = /^(?:([^:]+)|\[(.+)\]):\d+$/.exec(typedName) ?? [];
    const host = plain ?? bracketed;
    if (host === undefined) return typedName;
    const named = [typedName, host].find((name) => matching.some(({ target }) => target.name === name));
    if (named !== undefined) return named;
    const atAddress = matching.filter(({ target }) => target.access?.address === host);
    return atAddress.length === 1 ? atAddress[0]!.target.name : typedName;
  });
}

function whyNotAmong(
  matching: readonly TargetCandidate[],
  namedHosts: readonly string[],
  job: string,
): string | undefined {
  const names = new Set(matching.map(({ target }) => target.name));
  const unknown = resolveHosts(matching, namedHosts).filter((name) => !names.has(name));
  if (unknown.length === 0) return undefined;
  const meant = unknown.length === 1 ? didYouMean(unknown[0]!, [...names]) : undefined;
  const guess = meant === undefined ? '' : ` Did you mean ${meant}?`;
  return `Nothing was started, because the targets of ${job} do not include ${formatList(unknown, 12)}.${guess} To list the targets, run: nightshift hosts --job ${job}`;
}
