/** The interface of a host role: something that runs on a hypervisor, or watches it, and would notice its reboot. */
import type { Clients } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import type { ServiceProcess } from '../../../names/service-processes.ts';
import type { ClusteredService } from '../clusters/cluster-schema.ts';
import type { RoleSettings } from '../host-roles.ts';

/** A hypervisor with the services that were found on it. */
export type ProbedHost = { readonly name: string; readonly services: readonly ServiceProcess[] };

/** Another hypervisor with the same role that a run has taken down, or is about to. */
export type TakenDownHost = { readonly name: string; readonly inMaintenance: boolean };

/** What every method of a role receives. All of them are called inside a step. */
export interface RoleContext {
  readonly ctx: Clients;
  readonly scope: CheckScope;
  readonly settings: RoleSettings;
  /** The hypervisor. */
  readonly name: string;
  readonly othersDown: readonly TakenDownHost[];
}

export interface RoleRefusal {
  /** A sentence that names the role. */
  readonly why: string;
  /** Nightshift has not been set up to handle the role. A check that is set up and fails never says this. */
  readonly isUnconfigured?: boolean;
}

/** `State` is what the role was like before the host went down. It is journalled. */
export interface HostRole<State extends Json = Json> {
  /** Its name in messages. */
  readonly title: string;
  /** The processes that give a host this role. */
  readonly processes?: readonly ServiceProcess[];
  /** A label for each of the hosts that has the role. */
  detect(ctx: Clients, hosts: readonly ProbedHost[]): Promise<ReadonlyMap<string, string>>;
  /** Whether this cluster of `roll-services` is the service behind the role. */
  isServedBy?(cluster: ClusteredService): boolean;
  /** Why the host must not go down now, together with those that are down. Without `state` nothing is prepared yet. */
  whyNot(call: RoleContext, state?: State): Promise<RoleRefusal | undefined>;
  /** Why the next host must still wait, now that this one is back. */
  whyNotRecovered?(call: RoleContext, state: State): Promise<string | undefined>;
  readonly preparation?: RolePreparation<State>;
}

/** What a role changes while the host is down. `apply` and `undo` must tolerate being repeated. */
interface RolePreparation<State extends Json> {
  observe(call: RoleContext): Promise<State>;
  /** How an operator can undo `apply` by hand; no lines if `apply` changes nothing. */
  describeUndo(call: RoleContext, state: State): readonly string[];
  apply(call: RoleContext, state: State): Promise<void>;
  /** Set if `apply` leaves a state that must last until `undo`. Both must then work while the host is down. */
  isInEffect?(call: RoleContext, state: State): Promise<boolean>;
  /** Must work while the host is down, and after an `apply` that was interrupted. */
  undo(call: RoleContext, state: State): Promise<void>;
}

/** The result of `detect`, from a function that returns the label of a host with the role. */
export function labelHosts(
  hosts: readonly ProbedHost[],
  labelOf: (host: ProbedHost) => string | undefined,
): ReadonlyMap<string, string> {
  return new Map(
    hosts.flatMap((host) => {
      const label = labelOf(host);
      return label === undefined ? [] : [[host.name, label] as const];
    }),
  );
}
