/** Decides by the fault rules whether an operation fails. */
import { createHash } from 'node:crypto';
import { FAILURES, type FailureOn, type FaultRule, type FaultyOperation } from './failures.ts';
import { glob } from './hosts/patterns.ts';
import type { SimulatedMigration, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

interface Subject {
  readonly hypervisor: string;
  readonly server?: SimulatedServer;
}

/** The first rule that applies to this operation. Each call counts as one operation. */
export function shouldFail<O extends FaultyOperation>(
  world: World,
  occasion: O,
  subject: Subject,
): (FaultRule & { readonly what: FailureOn<O> }) | undefined {
  return world.state.faults.rules.find((rule, place): rule is FaultRule & { what: FailureOn<O> } => {
    if (FAILURES[rule.what].on !== occasion || !isAbout(rule, subject)) return false;
    rule.seen = (rule.seen ?? 0) + 1;
    const { nth, probability } = rule.when ?? {};
    if (nth !== undefined && rule.seen !== nth) return false;
    return probability === undefined || chance(world, [place, rule.seen], subject) < probability;
  });
}

export function isPortLeftDown(world: World, { number, from }: SimulatedMigration): boolean {
  const { stalePorts } = world.state.faults;
  return stalePorts !== undefined && chance(world, [number], { hypervisor: from }) < stalePorts;
}

function isAbout({ when = {} }: FaultRule, { hypervisor, server }: Subject): boolean {
  if (when.hypervisor !== undefined && !fits(when.hypervisor, hypervisor)) return false;
  if (when.server === undefined) return true;
  return server !== undefined && (fits(when.server, server.name) || when.server === server.id);
}

function fits(pattern: string, name: string): boolean {
  return new RegExp(`^${glob(pattern)}$`).test(name);
}

/** Independent of the cloud's random numbers, so that additional rules do not change later ids. */
function chance({ state }: World, numbers: readonly number[], { hypervisor, server }: Subject): number {
  const text = [state.image, ...numbers, hypervisor, server?.id ?? ''].join(' ');
  return createHash('sha256').update(text).digest().readUInt32BE() / 2 ** 32;
}
