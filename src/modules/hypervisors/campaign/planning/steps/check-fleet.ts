/** Asks each machine whether it needs a reboot, and whether it is ready for one. */

import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import { markOccupied } from '../../../drain/steps/find-occupied.ts';
import { closeSupersededBreakers } from '../../../harm/breakers/steps/stopped-kernels.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { judgeSystem } from '../../../names/system.ts';
import { formatNoneChecked, noneChecked, notesOnUnchecked } from '../../../obstacles/unchecked.ts';
import { createErasableTest, type Reinstall } from '../../../options/reinstall-option.ts';
import { overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { advanceDeadlines } from '../../../outlook/deadlines/steps/advance-deadlines.ts';
import { advanceFleetRecords } from '../../../outlook/standing-rule/steps/advance-fleet-records.ts';
import { checkControllers } from '../../../reboot/steps/controllers/check-controllers.ts';
import { examineMachines } from '../../../reboot/steps/readiness/readiness.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { holdSource, readHolds } from '../../../tables/read-holds.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { recordFleetCheck } from '../../../tables/steps/record-seen.ts';
import { lookUpRecipients, recordServers } from '../../../tables/steps/record-servers.ts';
import { pruneEvidence } from '../../../updates/patched/steps/prune-evidence.ts';
import { foreseeLifts, type LiftSettings } from '../../../updates/pins/steps/foresee-lifts.ts';
import { followWithdrawals, mailWithdrawals } from '../../go-back/steps/follow-withdrawals.ts';
import { readFirmDates } from './read-firm-dates.ts';

export interface FleetCheckSettings extends LiftSettings {
  /** The hypervisors to ask. An empty list means all. */
  readonly hosts: readonly string[];
  /**
   * Refresh the hypervisors' own package lists where the job is armed. With the option `install`, all others get a
   * private refresh, so that every check sees what a campaign would.
   */
  readonly refresh?: boolean;
  /** The command that lists the guests of a host. By default, it is that of the site's campaigns. */
  readonly listDomains?: string;
  readonly listAllDomains?: string | undefined;
  readonly reinstall?: Reinstall | undefined;
}

/**
 * Returns the needs by hypervisor name. It fails if a named hypervisor does not exist, or if none could be reached.
 * Resuming the run then asks all of them again.
 */
export async function checkFleet(
  ctx: Context<unknown>,
  settings: FleetCheckSettings,
  key = 'needs',
): Promise<Readonly<Record<string, RebootNeed>>> {
  const label = 'Ask each hypervisor whether it needs a reboot';
  return ctx.step(key, { effect: 'read', timeoutMs: 30 * 60_000, label }, async (scope) => {
    const at = scope.now().getTime();
    const fleet = await ctx.cloud.fleet();
    const allNames = fleet.hypervisors.map(({ name }) => name);
    const controllers = controllersOf(ctx.optionsOf?.(ROLL_SERVICES_JOB), allNames);
    const coversAll = settings.hosts.length === 0;
    const machines = [...allNames, ...controllers];
    const ask = () => askMachines(ctx, scope, { fleet, controllers }, settings);
    const answers = await ask();
    const { found = [], ended = [] } = ctx.acting ? await followWithdrawals(scope, machines) : {};
    // Only all answers together show a withdrawal, and that changes what each machine needs.
    const { needs, needsBySiteRules } = found.length + ended.length > 0 ? await ask() : answers;
    await recordFleetCheck(scope, { fleet, needs: needsBySiteRules, at });
    if (ctx.acting && coversAll) await closeSupersededBreakers(scope, controllers);
    await recordServers(ctx, scope, { fleet, at, recipients: await lookUpRecipients(ctx, scope, fleet) });
    await advanceFleetRecords(ctx, scope, at);
    await pruneEvidence(ctx, scope, machines);
    await mailWithdrawals(ctx, scope, found);
    const withOldSystem = await readHostsWithOldSystem(ctx, scope);
    await advanceDeadlines(scope, { names: allNames, needs: needsBySiteRules, withOldSystem });
    const failedChecks = noneChecked(needs);
    const wasAnyChecked = failedChecks === undefined;
    if (wasAnyChecked) return needs;
    const { maintenances } = await readHolds(holdSource(scope));
    if (failedChecks.every(({ name }) => Object.hasOwn(maintenances, name))) return needs;
    for (const note of notesOnUnchecked(failedChecks)) ctx.note(note);
    throw new PermanentError(formatNoneChecked(failedChecks), { isUnanswered: true });
  });
}

async function readHostsWithOldSystem(ctx: Context<unknown>, { table }: StepScope): Promise<string[]> {
  const { reinstall } = readSiteRules(ctx);
  if (reinstall === undefined) return [];
  const seen = [...(await table(LAST_SEEN).all())];
  const isErasable = createErasableTest(
    reinstall,
    seen.map(([name, { aggregates }]) => ({ name, aggregates })),
  );
  return seen.flatMap(([name, { system }]) =>
    isErasable(name) && judgeSystem(system, reinstall) === 'old' ? name : [],
  );
}

async function askMachines(
  ctx: Context<unknown>,
  scope: StepScope,
  { fleet, controllers }: { readonly fleet: Fleet; readonly controllers: readonly string[] },
  settings: FleetCheckSettings,
) {
  const { hosts, refresh, hasUpdatedPins } = settings;
  const needs = await askHypervisors(ctx, scope, fleet, settings);
  // Only answers under the site's rules are stored. A run that overrides those asks the hypervisors a second time.
  const needsBySiteRules = overridesSiteOptions(ctx, settings, 'need')
    ? await askHypervisors(ctx, scope, fleet, { ...readSiteRules(ctx), hosts, refresh, hasUpdatedPins })
    : needs;
  if (hosts.length === 0) await checkControllers(ctx, scope, controllers, hasUpdatedPins);
  return { needs, needsBySiteRules };
}

async function askHypervisors(
  ctx: Context<unknown>,
  scope: StepScope,
  fleet: Fleet,
  settings: FleetCheckSettings,
): Promise<Readonly<Record<string, RebootNeed>>> {
  const names = resolveNames(
    fleet.hypervisors.map(({ name }) => name),
    settings.hosts,
  );
  const armed = fleet.hypervisors.filter(
    ({ aggregates }) => whyNotArmed(ctx.armed, aggregates) === undefined,
  );
  const refreshed = new Set(settings.refresh ? armed.map(({ name }) => name) : []);
  // The answers are stored, so they must be those that a campaign would get, whichever job asks.
  const site = readSiteRules(ctx);
  const {
    listDomains = site.listDomains,
    listAllDomains = site.listAllDomains,
    reinstall = site.reinstall,
  } = settings;
  const needs = await examineMachines(ctx, scope, {
    names,
    refreshOf: (name) => refreshed.has(name) || (settings.install !== undefined && 'private'),
    settings: { ...settings, listDomains, listAllDomains, reinstall },
    dates: await readFirmDates(ctx, scope, fleet),
    foreseeKernel: await foreseeLifts(ctx, scope, settings),
  });
  return markOccupied(ctx, scope, { fleet, needs, listDomains });
}

/** An empty list means all. Permanent error if a name is unknown. */
export function resolveNames(allNames: readonly string[], wanted: readonly string[]): string[] {
  if (wanted.length === 0) return [...allNames];
  const matches = wanted.map((typed) => findHypervisor(typed, allNames));
  const faults = matches.flatMap((match) => (typeof match === 'string' ? [] : [match.fault]));
  if (faults.length > 0) throw new PermanentError(joinClauses(...faults));
  return [...new Set(matches.filter((match) => typeof match === 'string'))];
}
