/** Judges every machine against the standing rule, `patchWithin`. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { SiteRules } from '../../options/site-rules.ts';
import type { HostEvidence } from '../../tables/fix-evidence.ts';
import type { OpenUpdate } from '../../tables/security-updates.ts';
import type { DueMachine } from '../deadline-outlook.ts';
import { MAX_EVIDENCE_AGE_MS } from '../fixes/fix-evidence.ts';
import type { Machine } from '../machines.ts';
import type { Site } from '../site.ts';

/** The worst state comes first. */
export const RULE_STATES = ['overdue', 'unknown', 'due', 'out-of-service', 'up-to-date'] as const;
export type RuleState = (typeof RULE_STATES)[number];

/** Why a machine without an open update cannot be called up to date. */
export type Doubt = 'not-checked' | 'no-answer' | 'too-old' | 'incomplete' | 'old-lists';

export interface RuledMachine extends Machine {
  readonly state: RuleState;
  readonly doubt: Doubt | undefined;
  /** The updates that are not running yet, with the oldest first. */
  readonly open: readonly OpenUpdate[];
}

export interface RuleStatus {
  readonly periodMs: number;
  readonly machines: readonly RuledMachine[];
  readonly due: readonly DueMachine[];
}

export function dueDate({ firstSeen }: Pick<OpenUpdate, 'firstSeen'>, periodMs: number): EpochMs {
  return Date.parse(firstSeen) + periodMs;
}

/** Returns undefined if the site has no standing rule. */
export function ruleStatus(fleet: readonly Machine[], site: Site, now: EpochMs): RuleStatus | undefined {
  const { patchWithinMs: periodMs } = site;
  if (periodMs === undefined) return undefined;
  const machines = fleet.map((machine) => judgeMachine(machine, periodMs, now));
  const due = machines.flatMap((machine): DueMachine | [] => {
    const { name, isController, isOutOfService } = machine;
    const [oldest] = machine.open;
    if (oldest === undefined || isOutOfService) return [];
    const needsMoreThanReboot = !comesWithReboot(oldest, machine, site);
    const prospect = needsMoreThanReboot ? 'stuck' : (machine.prospect ?? 'stuck');
    return { name, isController, due: dueDate(oldest, periodMs), prospect, needsMoreThanReboot };
  });
  return { periodMs, machines, due };
}

function judgeMachine(machine: Machine, periodMs: number, now: EpochMs): RuledMachine {
  const open = machine.evidence.answer?.updates?.open ?? [];
  const doubt = findDoubt(machine.evidence, periodMs, now);
  const judged = { ...machine, open, doubt };
  const [oldest] = open;
  if (oldest === undefined && doubt === undefined) return { ...judged, state: 'up-to-date' };
  if (machine.isOutOfService) return { ...judged, state: 'out-of-service' };
  if (oldest === undefined) return { ...judged, state: 'unknown' };
  return { ...judged, state: dueDate(oldest, periodMs) < now ? 'overdue' : 'due' };
}

function findDoubt({ answer, failure }: HostEvidence, periodMs: number, now: EpochMs): Doubt | undefined {
  if (failure !== undefined) return 'no-answer';
  if (answer?.updates === undefined) return 'not-checked';
  const { listsAt } = answer.updates;
  if (now - Date.parse(answer.at) > MAX_EVIDENCE_AGE_MS) return 'too-old';
  if (listsAt === undefined) return 'incomplete';
  return Date.parse(answer.at) - Date.parse(listsAt) > periodMs ? 'old-lists' : undefined;
}

function comesWithReboot({ stage }: OpenUpdate, { isController }: Machine, { rules }: Site): boolean {
  const willBeInstalled = stage === 'pending' && (isController || installsUpdates(rules));
  return stage === 'installed' || willBeInstalled;
}

export function installsUpdates({ install, update, before }: SiteRules): boolean {
  return install !== undefined || update !== undefined || before.length > 0;
}
