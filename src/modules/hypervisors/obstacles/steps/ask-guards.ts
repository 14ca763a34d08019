/** Reads the present facts of a host, and asks the table of guards about an act on it. For use inside a step. */

import { rootJobOf } from '../../../../common/run-names.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { type Server } from '../../../openstack/fleet/cloud.ts';
import type { Who } from '../../names/hypervisor-work.ts';
import type { Update } from '../../names/update.ts';
import { cloudForRules } from '../../options/rule-references.ts';
import { listRulesOfJob, readSiteRules } from '../../options/site-rules.ts';
import { CLAIMS, currentClaim } from '../../tables/claims.ts';
import { findHoldingClaim, type Maintenance } from '../../tables/maintenances.ts';
import { readHost, type StoredHost } from '../../tables/read-host.ts';
import type { PresentFacts } from '../guards.ts';
import { whyRefused } from '../may-do.ts';
import { whyUntouchable } from '../servers/drain-policy.ts';

type Scope = Pick<StepScope, 'table' | 'now' | 'resumed' | 'resumedAt'>;

/** On whose word, and for what, a machine is worked on. */
export interface Mandate {
  readonly who: Who;
  /** The update for which it is worked on. `kernel` is given once it is known, because it may not be the intended one. */
  readonly readUpdate: (scope: Scope, kernel?: string) => Promise<Update | undefined>;
  /** The run is about this one host, so a person who resumes the run vouches for the host. */
  readonly isAboutOneHost?: true | undefined;
  /** The person who has asked for a drain. Her own claim does not hold it. */
  readonly drainedBy?: string | undefined;
}

/** For work that boots nothing. */
export function withoutUpdate(who: Who): Mandate {
  return { who, readUpdate: async () => undefined };
}

type Request = { readonly name: string; readonly mandate: Mandate; readonly kernel?: string | undefined } & (
  | { readonly act: 'disable' | 'reboot' | 'reset' | 'command' }
  | ({ readonly act: 'move' } & Pick<PresentFacts, 'server' | 'target' | 'limit' | 'takesMs'>)
  | ({ readonly act: 'stop' } & Pick<PresentFacts, 'server' | 'limit'>)
  | ({ readonly act: 'install' } & Pick<PresentFacts, 'limit' | 'isInService'>)
);

/** Undefined if the act may happen now. */
export async function whyGuardsRefuse(
  ctx: Pick<Context<unknown>, 'zone'>,
  scope: Scope,
  { act, name, mandate, kernel, ...present }: Request,
): Promise<string | undefined> {
  const { who, isAboutOneHost, drainedBy } = mandate;
  const update = await mandate.readUpdate(scope, kernel);
  const host = await readHost(scope, name);
  const callers: Who[] = [who, ...(isAboutOneHost ? findWhoVouches(scope, host) : [])];
  if (drainedBy !== undefined && host.claim?.by === drainedBy) callers.push('knowsClaim');
  // `Request` demands the facts of each act.
  const facts = { ...host, ...present, update, isForCluster: who === 'controller' } as StoredHost &
    PresentFacts;
  return whyRefused(act, facts, callers, ctx);
}

/** Whoever resumes a run knows of the claims until then, but not of a later one. */
export function findWhoVouches({ resumed, resumedAt }: Scope, { claim }: Pick<StoredHost, 'claim'>): Who[] {
  return resumed && (claim?.since ?? 0) <= (resumedAt?.getTime() ?? Infinity) ? ['resume', 'knowsClaim'] : [];
}

/** On whose word the maintenance `own` returns a host, although that is claimed. */
export function findWhoOutranksClaim(
  own: Maintenance | undefined,
  name: string,
  { claim }: Pick<StoredHost, 'claim'>,
): Who[] {
  if (own === undefined || findHoldingClaim(own, name, claim) !== undefined) return [];
  const { askedBack } = own.hosts[name]!;
  return askedBack && !askedBack.isIndirect ? ['knowsClaim'] : ['cleanup'];
}

/** The facts about a server that is to be moved or stopped. The rules of a run may be days old, so these are today's. */
export async function readVeto(
  ctx: Context<unknown>,
  id: string,
  known?: Server,
): Promise<PresentFacts['server']> {
  const layers = [readSiteRules(ctx), ...listRulesOfJob(ctx, rootJobOf(ctx.runId))];
  const cloud = layers.map((rules) => cloudForRules(ctx.cloud, rules)).find((one) => one !== ctx.cloud);
  const lacksName = cloud !== undefined && known?.projectName === undefined;
  const server = known === undefined || lacksName ? await (cloud ?? ctx.cloud).server(id) : known;
  return (
    server && { name: server.name, veto: layers.map((rules) => whyUntouchable(server, rules)).find(Boolean) }
  );
}

export async function readTarget(
  { table, now }: Scope,
  name: string | undefined,
): Promise<PresentFacts['target']> {
  if (name === undefined) return undefined;
  return { name, claim: currentClaim(Object.fromEntries(await table(CLAIMS).all()), name, now().getTime()) };
}
