/** How each member of `ctx` says what partial arming has to check before it acts. What has no rule is refused. */

import type { Armed } from '../../common/dry-run.ts';
import type { Context } from '../context.ts';
import type { StepScope } from '../engine/job.ts';
import type { HostAccess } from '../hosts/host.ts';

export type PartialArming = Exclude<Armed, boolean>;

/** Where the subject of an act lies. `why` is a clause, such as `hv05 is in no armed aggregate`. */
export type Placement =
  { readonly kind: 'inside' } | { readonly kind: 'outside' | 'unknown'; readonly why: string };

export const INSIDE: Placement = { kind: 'inside' };

/** The subjects of the core's clients. Only a module knows where they lie. `scope` is that of the current step. */
export interface Locator {
  host(name: string, access: HostAccess | undefined, scope: StepScope | undefined): Promise<Placement>;
  recipient(address: string, scope: StepScope | undefined): Promise<Placement>;
}

/** Each check throws a permanent error that begins with "cannot ACT", unless the act is allowed. */
export interface Guard {
  check(act: string, place: (scope: StepScope | undefined) => Promise<Placement>): Promise<void>;
  /** For an act on a whole machine. */
  checkHost(act: string, name: string): Promise<void>;
  /** For a command or a request, of which only the effect of its step says whether it changes anything. */
  checkCommand(act: string, host?: { readonly name: string; readonly access?: HostAccess }): Promise<void>;
  /** For a change that belongs to no aggregate or project. */
  checkUnplaced(act: string): Promise<void>;
}

/** It changes nothing outside Nightshift's own records. */
export const HARMLESS = 'harmless';

/** A rule for each of these members of `ctx`. A function returns the member with its checks. */
export type MemberRules<Members> = {
  readonly [Key in keyof Members]-?:
    | typeof HARMLESS
    | ((member: NonNullable<Members[Key]>, guard: Guard) => NonNullable<Members[Key]>);
};

/** A rule for each member of a client, so that a new method does not compile without one. */
export type MethodRules<Client> = {
  readonly [Key in keyof Client]-?:
    | typeof HARMLESS
    | (Client[Key] extends (...args: infer Args) => Promise<unknown>
        ? (...args: Args) => Promise<void>
        : never);
};

/** The same client, but each method passes its check first. It has only the members that `rules` names. */
export function withChecks<Client extends object>(client: Client, rules: MethodRules<Client>): Client {
  type Method = (...args: unknown[]) => unknown;
  const members = Object.entries(rules as Record<string, Method | typeof HARMLESS>).map(([key, rule]) => {
    const member: unknown = Reflect.get(client, key);
    if (typeof member !== 'function') return [key, member];
    if (rule === HARMLESS) return [key, member.bind(client)];
    const checked: Method = async (...args) => {
      await rule(...args);
      return member.apply(client, args);
    };
    return [key, checked];
  });
  return Object.fromEntries(members) as Client;
}

export interface ModuleArming {
  /** Called once each time a partly armed run is started or replayed. `ctx` has no checks. */
  readonly open: (
    ctx: Context<unknown>,
    armed: PartialArming,
  ) => { readonly rules: Partial<MemberRules<Context<unknown>>>; readonly locator?: Locator };
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** How partial arming checks the members that the module adds to `ctx`. */
    readonly arming: ModuleArming;
  }
}
