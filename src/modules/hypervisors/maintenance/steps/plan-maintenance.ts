/** The plan of a maintenance on demand, made by the planner of campaigns. Changes nothing. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatEstimate, formatList } from '../../../../common/format.ts';
import { plainName, serverName } from '../../../../common/names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { parseInstants } from '../../../../common/time/instant.ts';
import { deadlineFrom } from '../../../../common/time/parse-deadline.ts';
import { whyNotNow } from '../../../../common/time/window.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { domainsOf } from '../../../openstack/fleet/failure-domains.ts';
import {
  describeDisabled,
  isOwnReason,
  maintenancePurposeInReason,
  maintenanceReason,
  runIdInReason,
} from '../../compute-service/disable-reason.ts';
import { resolveHypervisor } from '../../compute-service/steps/resolve-hypervisor.ts';
import { type DrainEffect, effectsOn } from '../../drain/drain-effects.ts';
import { decideDrain, whyStoppedStays } from '../../drain/drain-policy.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { DetectedRole } from '../../names/roles.ts';
import type { MaintenanceContext, MaintenanceOrder } from '../../options/maintenance-options.ts';
import { cloudForRules } from '../../options/rule-references.ts';
import { configuredRules, parseStoredRules } from '../../options/site-rules.ts';
import { askNeed } from '../../probe/steps/ask-need.ts';
import { planReboots } from '../../reboot/plan/reboot-order.ts';
import type { RebootPlan } from '../../reboot/plan/reboot-plan.ts';
import { createStartRules, NO_START_LIMITS } from '../../reboot/plan/start-limits.ts';
import { readInputForOne } from '../../reboot/steps/read-input-for-one.ts';
import { checkReadiness } from '../../reboot/steps/readiness.ts';
import { type Exclusions, whyAllStopped } from '../../state/exclusions.ts';
import { readExclusions } from '../../state/steps/read-exclusions.ts';
import type { Maintenance } from '../../tables/maintenances.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { WAITING_HYPERVISORS } from '../../tables/waiting-hypervisors.ts';

/** `held` says why the hypervisor cannot be drained. */
export type MaintenancePlan = { readonly campaign: RebootPlan; readonly effects: readonly DrainEffect[] } & (
  | { readonly held: string }
  | {
      readonly bootId: string;
      readonly drainSeconds: number;
      readonly roles?: readonly DetectedRole[] | undefined;
    }
);

/** Journals the hypervisor, the end and the rules, so that a later change of the configuration cannot affect this run. */
export async function openMaintenance(
  jobCtx: Context<MaintenanceOrder>,
): Promise<{ ctx: MaintenanceContext; maintenance: Maintenance }> {
  const { options, runId: run, trigger, zone = 'UTC' } = jobCtx;
  const { rules, takenOver, ...target } = await jobCtx.step(
    'read the request',
    { effect: 'read' },
    async ({ now }) => {
      if (options.until === undefined && options.commands.length === 0)
        throw new PermanentError(
          'set `until`, `commands` or both; otherwise the hypervisor would be enabled again immediately',
        );
      const end = options.until === undefined ? undefined : deadlineFrom(options.until, { now: now(), zone });
      if (end !== undefined && 'fault' in end) throw new PermanentError(`until: ${end.fault}`);
      const hypervisor = await resolveHypervisor(jobCtx, options.hypervisor);
      const disabled = options.takeOver ? (await jobCtx.cloud.service(hypervisor)).disabled : undefined;
      return {
        hypervisor,
        // What another run has disabled is never taken over.
        takenOver: disabled !== undefined && !isOwnReason(disabled) ? disabled : undefined,
        until: end?.toISOString() ?? null,
        rules: JSON.stringify(configuredRules(jobCtx)),
      };
    },
  );
  const reason = plainName(options.reason, 1000);
  const optionsWithRules = { ...parseStoredRules(rules), ...options, ownServer: jobCtx.ownServer };
  const window = jobCtx.window ?? jobCtx.scheduleOf?.(CAMPAIGN_JOB).window;
  return {
    ctx: {
      ...jobCtx,
      cloud: cloudForRules(jobCtx.cloud, optionsWithRules),
      window,
      zone,
      options: optionsWithRules,
      takenOver,
      disableReason: maintenanceReason(run, reason),
    },
    maintenance: {
      ...parseInstants(target, { until: true }),
      run,
      by: trigger.by ?? trigger.kind,
      reason,
      state: 'draining',
      problem: null,
    },
  };
}

/** For use inside a step. */
export async function planMaintenance(
  ctx: MaintenanceContext,
  maintenance: Maintenance,
  scope: StepScope,
): Promise<MaintenancePlan> {
  const { hypervisor: name } = maintenance;
  // A maintenance reboots nothing, so the right to reboot is not checked.
  const settings = { ...ctx.options, reboot: undefined };
  const need = await checkReadiness(ctx, scope, {
    name,
    need: await readNeedForMaintenance(ctx, name, scope),
    settings,
  });
  const fleet = asTakenOver(await ctx.cloud.trackedFleet([name]), name, ctx.takenOver);
  const servers = fleet.servers.filter(({ hypervisor }) => hypervisor === name);
  const exclusions = await readOthersExclusions(ctx, scope);
  // An unarmed job still shows what it would do.
  const isUnarmedDryRun = !ctx.acting && ctx.armed === false;
  const armed = isUnarmedDryRun ? true : ctx.armed;
  // Breakers of single kernels do not apply, because no kernel is booted.
  const campaign = planReboots(
    await readInputForOne(
      ctx,
      { name, armed, need, fleet, exclusions: { ...exclusions, breakers: {} } },
      scope,
    ),
  );
  const projects = await ctx.cloud.projectNames([...new Set(servers.map(({ projectId }) => projectId))]);
  const preview = { campaign, effects: effectsOn(servers, ctx.options, projects) };

  const refusal =
    whyUnavailable(fleet, maintenance, servers) ??
    whyStopIsRefused(ctx, servers) ??
    whyNotAllMoved(ctx, servers);
  // With an empty `campaign.held`, owners get no notice of a stop that will not happen.
  if (refusal !== undefined) return { ...preview, campaign: { ...campaign, held: [] }, held: refusal };
  const [planned] = campaign.order;
  if (planned === undefined || need.need === 'unclear') return { ...preview, held: whyNotPlanned(campaign) };
  const { drainSeconds } = planned;
  const whyPostponed =
    whyLimited(ctx, name, { fleet, exclusions }) ??
    whyNoTime(ctx, maintenance, scope.now(), drainSeconds * 1000);
  if (whyPostponed !== undefined) return { ...preview, held: whyPostponed };
  return { ...preview, bootId: need.bootId, drainSeconds, roles: need.roles };
}

/** The fleet as the planner should see it: the operator's own reason no longer keeps the hypervisor from being drained. */
function asTakenOver(fleet: Fleet, name: string, takenOver: string | undefined): Fleet {
  const hypervisors = fleet.hypervisors.map((hypervisor) => {
    const { disabled, ...enabled } = hypervisor;
    return hypervisor.name === name && disabled === takenOver ? enabled : hypervisor;
  });
  return { ...fleet, hypervisors };
}

/** Says what to do about a hypervisor that is down, in maintenance, or disabled by an operator. */
function whyUnavailable(
  { hypervisors }: Fleet,
  { hypervisor: name, run }: Maintenance,
  servers: readonly Server[],
): string | undefined {
  const { up = true, disabled } = hypervisors.find((host) => host.name === name) ?? {};
  if (!up && servers.length > 0)
    return (
      'its compute service is down, so its servers cannot be migrated. If the machine is dead, make sure that it is ' +
      'powered off, then rebuild each server elsewhere with `openstack server evacuate SERVER`. Evacuation loses local disks'
    );
  if (
    disabled !== undefined &&
    maintenancePurposeInReason(disabled) !== undefined &&
    runIdInReason(disabled) !== run
  )
    return `it is already in maintenance. To drain it in another way, first end that maintenance: nightshift undrain ${name}`;
  if (disabled === undefined || isOwnReason(disabled)) return undefined;
  return joinClauses(describeDisabled(disabled), 'To drain it anyway, add --take-over (option takeOver)');
}

function whyNotAllMoved({ options }: MaintenanceContext, servers: readonly Server[]): string | undefined {
  if (!options.moveStopped) return undefined;
  const staying = servers.flatMap((server) => {
    const why = decideDrain(server, options).does === 'stays' ? whyStoppedStays(server, options) : undefined;
    return why === undefined ? [] : [`${serverName(server)} ${why}`];
  });
  return staying.length === 0 ? undefined : `not all stopped servers can be moved: ${formatList(staying, 3)}`;
}

/** Call this before taking the hypervisor's lease. A campaign that waits for servers can hold that lease for days. */
export function whyBusy(ctx: MaintenanceContext, name: string): Promise<string | null> {
  return ctx.step('check that no campaign waits for it', { effect: 'read' }, async ({ table, hasEnded }) => {
    const wait = await table(WAITING_HYPERVISORS).get(name);
    if (wait === undefined || (await hasEnded(wait.run))) return null;
    return `a campaign is waiting for the servers on this hypervisor to be deleted or stopped; to stop waiting, run: nightshift cancel ${name}`;
  });
}

/** A campaign waits for servers that cannot be moved, which can take weeks. A maintenance is wanted now. */
function whyNotPlanned({ held, waits: [wait] }: RebootPlan): string {
  if (wait !== undefined) return joinClauses(wait.why, 'Arrange a shutdown with the owners, then try again');
  return held[0]?.why ?? 'Nova no longer lists this hypervisor';
}

function whyLimited(
  { options: { budgets, rackPrefixes, ignoreLimits }, window }: MaintenanceContext,
  name: string,
  { fleet, exclusions }: { readonly fleet: Fleet; readonly exclusions: Exclusions },
): string | undefined {
  if (ignoreLimits) return undefined;
  const startLimits = { ...NO_START_LIMITS, budgets, rackPrefixes, window };
  const { budget } = createStartRules({ fleet, needs: {}, lost: [], exclusions, startLimits }, []);
  const domains = fleet.hypervisors.flatMap((host) =>
    host.name === name ? domainsOf(host, rackPrefixes) : [],
  );
  const why = whyAllStopped(exclusions) ?? budget.whyNot({ name, domains, needSeconds: 0 });
  return why && joinClauses(why, 'To drain it anyway, add --ignore-limits (option ignoreLimits)');
}

/** The host must answer under its own name. Its next kernel does not matter, because nothing reboots it. */
async function readNeedForMaintenance(
  ctx: MaintenanceContext,
  name: string,
  { signal }: StepScope,
): Promise<RebootNeed> {
  const need = await askNeed(ctx, name, { nextKernel: 'uname -r' }, { signal });
  return need.need === 'unclear' ? need : { ...need, need: 'yes', why: 'maintenance' };
}

/** People are not held back by their own claims. */
async function readOthersExclusions(ctx: MaintenanceContext, scope: StepScope): Promise<Exclusions> {
  const exclusions = { ...(await readExclusions(ctx, scope)), zone: ctx.zone };
  const { kind, by } = ctx.trigger;
  if (kind === 'run' || kind === 'cron') return exclusions;
  const claims = Object.entries(exclusions.claims).filter(([, claim]) => claim.by !== by);
  return { ...exclusions, claims: Object.fromEntries(claims) };
}

/** Owners who accept a stop expect it to last as long as a reboot. */
function whyStopIsRefused({ options }: MaintenanceContext, servers: readonly Server[]): string | undefined {
  const stopped = servers.filter((server) => decideDrain(server, options).does === 'stop');
  if (options.stopServers || stopped.length === 0) return undefined;
  return `${formatList(stopped.map(serverName), 3)} would be down for the whole maintenance; to accept that, add --stop-servers (option stopServers)`;
}

function whyNoTime(
  { window, options }: MaintenanceContext,
  { until }: Maintenance,
  now: Date,
  drainMs: number,
): string | undefined {
  if (until !== null && now.getTime() + drainMs >= until)
    return `the maintenance would end before the drain has finished (the drain takes ${formatEstimate(drainMs)})`;
  const why = window === undefined || options.outsideWindow ? undefined : whyNotNow(window, now, drainMs);
  return why && joinClauses(why, 'To drain it anyway, add --outside-window (option outsideWindow)');
}
