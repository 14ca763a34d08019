/** Looks up the kind of obstacle that belongs to a reason. */
import { LIVE_MIGRATION } from '../../names/breakers.ts';
import type { Reason } from '../../names/reason.ts';
import { HOST_OBSTACLES } from './host-obstacles.ts';
import type { ObstacleKind } from './obstacle-kind.ts';
import { PLANNED_OBSTACLES } from './planned-obstacles.ts';
import { RECORDED_OBSTACLES } from './recorded-obstacles.ts';

const KINDS = { ...HOST_OBSTACLES, ...RECORDED_OBSTACLES, ...PLANNED_OBSTACLES };

/** Such a reason becomes one obstacle for each server, in `server-obstacles.ts`. */
type ServerReason = Extract<Reason, { code: 'servers-block' | 'stop-refused' | 'resized-away' }>;

export function isAboutServers(reason: Reason): reason is ServerReason {
  return reason.code === 'servers-block' || reason.code === 'stop-refused' || reason.code === 'resized-away';
}

/** If this does not compile, a code has no entry in any of the three tables. */
export function findKind({ code }: Exclude<Reason, ServerReason>): ObstacleKind<unknown> {
  return KINDS[code];
}

/** Whether only a plan can find this reason. No other reason is stored, because the view derives it. */
export function needsPlan(reason: Reason): boolean {
  // Whether that stop holds a hypervisor depends on its servers.
  if (reason.code === 'breaker-open') return reason.facts.name === LIVE_MIGRATION;
  return isAboutServers(reason) || reason.code in PLANNED_OBSTACLES;
}
