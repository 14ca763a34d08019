/** For `check-config --connect`: applies the readiness check of campaigns to one hypervisor, without a run and without Redis. */

import { messageOf } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Connection } from '../../../core/connections/check.ts';
import type { Clients } from '../../../core/context.ts';
import { REAL_TIMERS } from '../../../core/engine/clock.ts';
import { whyOccupied } from '../drain/steps/find-occupied.ts';
import { previewHealthChecks } from '../harm/cloud-health/steps/await-health.ts';
import { withRoles } from '../machine/roles/host-roles.ts';
import type { CheckScope } from '../names/check-scope.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { checkReadiness, whyNotReady } from '../reboot/steps/readiness/readiness.ts';
import { findNeed } from '../updates/reboot-need/steps/find-need.ts';

const TIMEOUT_MS = 10 * 60_000;

/** Never rejects. A hypervisor that needs no reboot today is checked as if it did. */
export async function tryReadiness(clients: Clients, name: string): Promise<Connection> {
  const scope = scopeWithoutRun();
  const settings = readSiteRules(clients);
  try {
    const observed = await findNeed(clients, name, scope, {
      settings,
      refresh: settings.install !== undefined && 'private',
    });
    const needingReboot = observed.need === 'no' ? { ...observed, need: 'yes' as const } : observed;
    const need = await checkReadiness(clients, scope, { name, need: needingReboot, settings });
    const emptyFleet = { servers: [] };
    const search = { fleet: emptyFleet, listDomains: settings.listDomains, signal: scope.signal };
    const why = whyNotReady(need) ?? (await whyOccupied(clients, name, search));
    if (why !== undefined) return notReady(name, why);
    const [warning] = await previewHealthChecks({ ...clients, options: settings }, name, scope.signal);
    if (warning !== undefined) return { name: 'readiness', result: 'failed', detail: warning };
    const detail = withRoles({ ...need, why: `${name} can be rebooted once it is drained` });
    return { name: 'readiness', result: 'ok', detail };
  } catch (error) {
    return notReady(name, messageOf(error));
  }
}

function notReady(name: string, why: string): Connection {
  return { name: 'readiness', result: 'failed', detail: joinClauses(`${name} cannot be rebooted now`, why) };
}

/** The tables of this scope are empty, and keep nothing. */
function scopeWithoutRun(): CheckScope {
  const ignore = () => {};
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  return {
    signal,
    revoked: signal,
    since: new Date(),
    timers: REAL_TIMERS,
    hasEnded: async () => false,
    now: () => new Date(),
    log: { info: ignore, warn: ignore, error: ignore },
    table: () => ({
      get: async () => undefined,
      all: async () => new Map<string, never>(),
      set: ignore,
      setUnlessOlder: ignore,
      update: async () => {},
      delete: ignore,
    }),
  };
}
