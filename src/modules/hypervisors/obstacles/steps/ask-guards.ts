/** Reads the present facts of a host, and asks the table of guards about an act on it. For use inside a step. */

import type { Context, StepScope } from '../../../../core/context.ts';
import type { Who } from '../../names/hypervisor-work.ts';
import type { Update } from '../../names/update.ts';
import { type HostFacts, readHost } from '../../tables/read-host.ts';
import type { PresentFacts } from '../guards.ts';
import { whyRefused } from '../may-do.ts';

type Scope = Pick<StepScope, 'table' | 'now' | 'resumed' | 'resumedAt'>;

/** On whose word, and for what, a machine is worked on. */
export interface Mandate {
  readonly who: Who;
  /** The update for which it is worked on. `kernel` is given once it is known, because it may not be the intended one. */
  readonly readUpdate: (scope: Scope, kernel?: string) => Promise<Update | undefined>;
  /** The run is about this one host, so a person who resumes the run vouches for the host. */
  readonly isAboutOneHost?: true | undefined;
  /** The machine is to be erased, and gets a new system. */
  readonly isReinstallation?: true | undefined;
  /** The person who has asked for a drain. Her own claim does not hold it. */
  readonly drainedBy?: string | undefined;
}

/** For work that boots nothing. */
export function withoutUpdate(who: Who): Mandate {
  return { who, readUpdate: async () => undefined };
}

type Request = { readonly name: string; readonly mandate: Mandate; readonly kernel?: string | undefined } & (
  | { readonly act: 'disable' | 'move' | 'stop' | 'reboot' | 'command' }
  | ({ readonly act: 'install' } & Pick<PresentFacts, 'window' | 'isInService'>)
);

/** Undefined if the act may happen now. */
export async function whyGuardsRefuse(
  ctx: Pick<Context<unknown>, 'zone'>,
  scope: Scope,
  request: Request,
): Promise<string | undefined> {
  const { name, mandate, kernel } = request;
  const { who, isAboutOneHost } = mandate;
  const update = await mandate.readUpdate(scope, kernel);
  const facts = { ...asSeenBy(mandate, await readHost(scope, name)), update };
  const callers: Who[] = isAboutOneHost && isVouchedFor(scope, facts) ? [who, 'resume'] : [who];
  return request.act === 'install'
    ? whyRefused(
        'install',
        { ...facts, window: request.window, isInService: request.isInService },
        callers,
        ctx,
      )
    : whyRefused(request.act, facts, callers, ctx);
}

/** Whoever resumes a run knows of the claims until then, but not of a later one. */
export function isVouchedFor({ resumed, resumedAt }: Scope, { claim }: Pick<HostFacts, 'claim'>): boolean {
  return resumed && (claim?.since ?? 0) <= (resumedAt?.getTime() ?? Infinity);
}

function asSeenBy({ who, drainedBy }: Mandate, facts: HostFacts): HostFacts {
  // The stop of any kind of hypervisor holds a controller, and no image concerns it.
  if (who === 'controller') return { ...facts, kind: undefined, image: undefined };
  const isOwnClaim = drainedBy !== undefined && facts.claim?.by === drainedBy;
  return isOwnClaim ? { ...facts, claim: undefined } : facts;
}
