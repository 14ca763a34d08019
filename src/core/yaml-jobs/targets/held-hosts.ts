/** Keeps a YAML job from changing a host that a claim or an outage holds. A host that the run has begun to change is finished. */

import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../context.ts';
import { isNamedByPerson } from '../../engine/runs/attended.ts';
import { type HostHold, readHostHolds } from '../../hosts/host-holds.ts';
import type { Definition, YamlStep } from '../definition.ts';
import type { Target } from './targets.ts';

type Ctx = Context<unknown>;
type HoldScope = Pick<StepScope, 'table' | 'now'>;

/** A target, or the host in the `on` of a step. */
type Machine = Pick<Target, 'name' | 'kind' | 'access'>;

/** `host` is the machine that is held. */
export type Held = HostHold & { readonly host: string };

/** Returns the machines that this run must leave out now. For use inside a step. */
export type FindHeld = (scope: HoldScope, machines: readonly Machine[]) => Promise<Held[]>;

export function holdsFor(ctx: Ctx, definition: Definition): FindHeld {
  const { steps, onError, finally: finallySteps, includeHeldHosts } = definition;
  if (includeHeldHosts || ![...steps, ...onError, ...finallySteps].some(mayChange)) return async () => [];
  return async (scope, machines) => {
    // An owner may give her server any name.
    const hosts = machines.filter(({ name, kind }) => kind !== 'server' && !isNamedByPerson(ctx, name));
    if (hosts.length === 0) return [];
    const holdOn = await readHostHolds(scope, ctx.zone);
    return hosts.flatMap(({ name, access }) => {
      const hold = holdOn(name) ?? holdOn(access?.address ?? name);
      return hold === undefined ? [] : { ...hold, host: name };
    });
  };
}

function mayChange({ action: { effect = 'read' }, handler }: YamlStep): boolean {
  return effect !== 'read' || handler.some(mayChange);
}

/** Why a step or a whole run is held back, although the hold is on one host. */
export function describeNeededHost({ host, why }: Held): string {
  return joinClauses(`the job needs ${host}`, why);
}

/** Ends a step that was about to make the first change. */
export class HostHeld extends Error {
  readonly held: Held;

  constructor(held: Held) {
    super(describeNeededHost(held));
    this.held = held;
  }
}

/** What the journal has for a step that a hold has kept from acting. */
type HeldStep = { readonly heldHost: Held };

/**
 * Asks for holds until the first change has been made. It asks inside the step that would make it, because that step may have
 * waited for the end of a freeze.
 */
export class FirstChange {
  readonly #findHeld: FindHeld;
  #isMade = false;

  constructor(findHeld: FindHeld) {
    this.#findHeld = findHeld;
  }

  /** For a step that asks the guards itself. */
  markMade(): void {
    this.#isMade = true;
  }

  /** A context whose first change throws `HostHeld` instead, if one of the machines is held. */
  guard(ctx: Ctx, machines: readonly Machine[]): Ctx {
    if (this.#isMade || machines.length === 0) return ctx;
    const ask = async (scope: StepScope): Promise<HeldStep | undefined> => {
      // An earlier try may have changed the host.
      const [heldHost] = scope.attempt > 1 ? [] : await this.#findHeld(scope, machines);
      if (heldHost !== undefined) scope.skipped(describeNeededHost(heldHost));
      return heldHost && { heldHost };
    };
    // A request that has not reached its host is sent again only if the host is still free.
    const actUnlessHeld = async <T>(scope: StepScope, act: (scope: StepScope) => Promise<T>): Promise<T> => {
      const pointOfNoReturn: StepScope['pointOfNoReturn'] = async (options) => {
        const held = await ask(scope);
        if (held !== undefined) throw new HostHeld(held.heldHost);
        await scope.pointOfNoReturn(options);
      };
      try {
        return await act({ ...scope, pointOfNoReturn });
      } catch (error) {
        if (error instanceof HostHeld) return { heldHost: error.held } as never;
        throw error;
      }
    };
    const pass = (result: unknown): void => {
      const held = (result as Partial<HeldStep> | null | undefined)?.heldHost;
      if (held === undefined) return;
      this.#isMade = false;
      throw new HostHeld(held);
    };
    return {
      ...ctx,
      step: async (key, options, act) => {
        if (!options.disruptive || this.#isMade) return ctx.step(key, options, act);
        this.#isMade = true;
        const result = await ctx.step(
          key,
          options,
          async (scope) => ((await ask(scope)) as never) ?? actUnlessHeld(scope, act),
        );
        pass(result);
        return result;
      },
      call: async (key, ...request) => {
        const askKey = `holds before ${key}`;
        const isAsked = !this.#isMade && !ctx.predates(askKey, `start ${key}`);
        this.#isMade = true;
        const label = 'Check for claims and outages';
        if (isAsked) pass(await ctx.step<HeldStep | void>(askKey, { effect: 'read', label }, ask));
        return ctx.call(key, ...request);
      },
    };
  }
}
