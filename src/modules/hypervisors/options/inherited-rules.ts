/**
 * Which of the site's rules a job inherits. Restrictions and checks hold for every job that moves a server or reboots a
 * hypervisor. Permissions, and the size and pace of a run, belong to the job for which they were written.
 */

import { z } from 'zod';
import { isMapping } from '../../../common/is-mapping.ts';
import { layerOptions } from '../../../common/option-layers.ts';
import { campaignSettings } from './campaign-options.ts';
import type { RebootSettings } from './reboot-options.ts';

type Options = Readonly<Record<string, unknown>>;

/** Only `rebootSettings` and `self` reach every entry point, so no other option can be a rule for all of them. */
type KindOf<Name> =
  (Name extends keyof RebootSettings | 'self' ? 'rule' : 'rule of campaigns') | 'permission' | 'run';

/** A new option of the campaign does not compile until it is listed here. */
const OPTION_KINDS = {
  projects: 'rule',
  classes: 'rule',
  avoid: 'rule',
  self: 'rule',
  owners: 'rule',
  headroom: 'rule',
  cpuDirection: 'rule',
  cellPrefixes: 'rule',
  crossAzAttach: 'rule',
  isolatedAggregates: 'rule',
  mbPerSecond: 'rule',
  migrateAtLeastSeconds: 'rule',
  migrateAtMostSeconds: 'rule',
  stalledAfterSeconds: 'rule',
  mostRewrites: 'rule',
  monitor: 'rule',
  watchSeconds: 'rule',
  gate: 'rule',
  holdOff: 'rule',
  silences: 'rule',
  kernels: 'rule',
  nextKernel: 'rule',
  setKernel: 'rule',
  bootFiles: 'rule',
  bootFreeMb: 'rule',
  listDomains: 'rule',
  listAllDomains: 'rule',
  reboot: 'rule',
  stopWithinSeconds: 'rule',
  backWithinMinutes: 'rule',
  backWithin: 'rule',
  devices: 'rule',
  acceptDifferences: 'rule',
  checks: 'rule',
  canary: 'rule',
  soakMinutes: 'rule',

  hosts: 'rule of campaigns',
  rings: 'rule of campaigns',
  ringDays: 'rule of campaigns',
  budgets: 'rule of campaigns',
  rackPrefixes: 'rule of campaigns',
  breaker: 'rule of campaigns',
  approveEach: 'rule of campaigns',
  approveWithinMinutes: 'rule of campaigns',

  allow: 'permission',
  movable: 'permission',
  makeRoom: 'permission',
  resetIfHung: 'permission',
  outsideWindow: 'permission',
  install: 'permission',
  removeOldKernels: 'permission',
  update: 'permission',
  updateProbe: 'permission',
  before: 'permission',
  reinstall: 'permission',
  snapshot: 'permission',
  snapshotProbe: 'permission',
  allowOlderSnapshot: 'permission',
  maxUptimeDays: 'permission',
  firmwareProbe: 'permission',

  limit: 'run',
  by: 'run',
  parallel: 'run',
  parallelEmpty: 'run',
  maxFailed: 'run',
  maxGivenBack: 'run',
  maxWaiting: 'run',
  waitDays: 'run',
  waitPollSeconds: 'run',
  updateWithinMinutes: 'run',
  pollMs: 'run',
  keepDays: 'run',
  customers: 'run',
  noticeHours: 'run',
} satisfies { [Name in keyof typeof campaignSettings]: KindOf<Name> };

const RULES = Object.entries(OPTION_KINDS)
  .filter(([, kind]) => kind === 'rule' || kind === 'rule of campaigns')
  .map(([name]) => name);

const CampaignOptions = z.object(campaignSettings);

/** The site's rules among the options `names`, with the job's `own` options on top. */
export function inheritedRules(configured: Options, names: readonly string[], own: Options = {}): Options {
  const rules = names
    .filter((name) => RULES.includes(name) && configured[name] !== undefined)
    .map((name) => [name, name === 'owners' ? noticesOnly(configured[name]) : configured[name]] as const);
  const layered = layerOptions(CampaignOptions, Object.fromEntries(rules), own);
  return Object.fromEntries(rules.map(([name]) => [name, layered[name]]));
}

/** Telling owners is a duty. The other settings under `owners` permit restarts. */
function noticesOnly(owners: unknown): Options | false {
  if (owners === false) return false;
  return isMapping(owners) ? { noticeHours: owners.noticeHours, announceMoves: owners.announceMoves } : {};
}
