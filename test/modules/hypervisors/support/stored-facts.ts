/** Rows as the tables of hypervisors hold them, for tests of the rules that read them. */

import type { Armed } from '../../../../src/common/dry-run.ts';
import { readConfiguredSite } from '../../../../src/modules/hypervisors/options/site.ts';
import { hypervisorStatus } from '../../../../src/modules/hypervisors/outlook/fleet/judge-hypervisor.ts';
import {
  findCurrentPlan,
  type StoredFacts,
} from '../../../../src/modules/hypervisors/outlook/fleet/stored-facts.ts';
import type { PlanObstacles } from '../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import type { JudgedHost } from '../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';

export const SEEN_AT = Date.parse('2026-11-24T22:00:00Z');

export const NEEDS_REBOOT = {
  need: 'yes',
  why: 'new kernel',
  bootId: 'a',
  running: 'old',
  next: 'new',
  at: SEEN_AT,
} as const;

export const CLAIM = { by: 'kim', reason: 'disk', since: SEEN_AT, until: Date.parse('2026-11-27T17:00:00Z') };

/** A Debian host with this version of the kernel, and without updates. */
export function hostRunning(version: string): JudgedHost {
  return {
    manager: 'apt',
    system: 'debian 12',
    bootId: version,
    bootedAt: 1000,
    runningKernel: version,
    nextKernel: version,
    kernels: [{ release: version, version }],
    asked: ['kernel'],
    installed: [],
    unfinished: [],
    repositories: { kind: 'known', pending: [], offered: {}, listsAge: 0 },
    checks: {},
  };
}

export interface Rows extends Omit<StoredFacts, 'site' | 'plan' | 'evidence' | 'patchVerdict'> {
  readonly obstacle?: PlanObstacles;
  readonly armed?: Armed;
  readonly patchVerdict?: StoredFacts['patchVerdict'];
}

/** The status of a hypervisor with these rows, at a site with the default settings. Its packages are patched if it needs no reboot. */
export function statusFromRows(name: string, { obstacle, armed = true, ...rows }: Rows) {
  const isBehind = (rows.seen.answer?.need ?? 'yes') !== 'no' && rows.reboot?.verdict !== 'done';
  const patchVerdict = { openUpdates: [], doubt: isBehind ? 'not-checked' : undefined } as const;
  const facts = { patchVerdict, ...rows, evidence: {}, site: { ...readConfiguredSite({}), armed } };
  return hypervisorStatus(name, { ...facts, plan: findCurrentPlan(obstacle, facts) });
}
