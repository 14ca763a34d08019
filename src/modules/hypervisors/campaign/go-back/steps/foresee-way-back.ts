/**
 * Works out what the rejection of a kernel leads to, with the checks, the plan and the forecast of a campaign. Pass a draft
 * of a step's scope in which the kernel is rejected. It changes no machine.
 */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { asTyped } from '../../../../../common/text/shell-quote.ts';
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import { withOneLogin } from '../../../../../core/engine/one-login.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { readWatchedServers } from '../../../harm/signs/steps/record-signs.ts';
import type { BootLoader } from '../../../machine/next-boot/boot-loader.ts';
import { describeSharedCause } from '../../../machine/probes/steps/ask-host.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { isNewerKernel } from '../../../names/kernel-releases.ts';
import { describeVersion, sortByWeight } from '../../../names/update.ts';
import { findOutcomes } from '../../../notices/outcomes/steps/find-outcomes.ts';
import { readOpenRecords } from '../../../notices/outcomes/steps/read-server-records.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';
import { examineMachines } from '../../../reboot/steps/readiness/readiness.ts';
import type { KernelHistory } from '../../../tables/bad-kernels.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import type { PinFailure } from '../../../tables/last-seen.ts';
import { readKernelHistory } from '../../../tables/steps/kernel-history.ts';
import { recordFleetCheck } from '../../../tables/steps/record-seen.ts';
import { isSuspect } from '../../../tables/watched-servers.ts';
import { checkPackages } from '../../../updates/patched/steps/check-packages.ts';
import { askBootLoader, planPin } from '../../../updates/pins/steps/plan-pin.ts';
import { listUndoneFixes } from '../../../updates/reboot-need/next-boot.ts';
import { resolveNames } from '../../planning/steps/check-fleet.ts';
import { makeForecast } from '../../planning/steps/make-forecast.ts';
import { reviewHypervisors } from '../../planning/steps/review-hypervisors.ts';
import type { ReturningMachine, WayBackPlan } from '../way-back-report.ts';
import {
  type ListedMachine,
  listBootingMachines,
  recordNewHypervisors,
  settingsOfMachine,
} from './list-machines.ts';

const AT_ONCE = 16;

interface WayBackRequest {
  readonly kernel: string;
  readonly start: EpochMs | undefined;
  /** Those that this run may reboot, as they were typed. Empty: all. */
  readonly hosts: readonly string[];
}

export async function foreseeWayBack(
  ctx: CampaignContext,
  draft: StepScope,
  { kernel, start, hosts }: WayBackRequest,
): Promise<WayBackPlan> {
  const now = draft.now().getTime();
  await recordNewHypervisors(ctx, draft);
  const listed = await listBootingMachines(ctx, draft);
  const machines = (
    await mapWithLimit(listed, AT_ONCE, (machine) =>
      withOneLogin(() => foreseeMachine(ctx, draft, { machine, kernel })),
    )
  ).filter((one) => one !== undefined);
  const needs = Object.fromEntries(
    machines.flatMap(({ name, isController, need }) =>
      need && !isController ? [[name, need] as const] : [],
    ),
  );
  const fleet = await ctx.cloud.fleet();
  const allNames = fleet.hypervisors.map(({ name }) => name);
  const only = hosts.length === 0 ? undefined : resolveNames(allNames, hosts);
  await recordFleetCheck(draft, { fleet, needs, at: now });
  const site = { ...ctx, options: { ...ctx.options, hosts: Object.keys(needs) } };
  const obstructed = await reviewHypervisors(ctx, draft, { site, needs });
  const subject = { site, needs, obstructed, extraStart: start };
  const { dates, restarts = {} } = await makeForecast(ctx, draft, subject);
  const chosen = Object.entries(needs).filter(([name]) => only?.includes(name));
  const own =
    chosen.length === 0
      ? undefined
      : await makeForecast(ctx, draft, {
          ...subject,
          site: { ...site, options: { ...site.options, hosts: chosen.map(([name]) => name) } },
          needs: Object.fromEntries(chosen),
        });
  const view = await readViewInStep(ctx, draft);
  return {
    kernel,
    isPreview: !ctx.acting,
    run: ctx.runId,
    start,
    only,
    machines,
    dates: { ...dates, ...own?.dates },
    restarts,
    calledOff: await foreseeCalledOff(ctx, draft, machines),
    keptVersions: await readKeptVersions(draft, kernel),
    obstructed,
    controllersAt: (await ctx.scheduleOf?.(ROLL_SERVICES_JOB).startsWithin?.(60 * DAY_MS, draft))?.[0],
    suspects: (await readWatchedServers(draft)).filter(isSuspect),
    breakers: Object.fromEntries(await draft.table(BREAKERS).all()),
    view,
  };
}

async function readKeptVersions(scope: StepScope, kernel: string): Promise<string[]> {
  const boots = Object.values(await readMachines(scope)).flatMap(({ boot }) => boot ?? []);
  return sortByWeight(boots.flatMap((boot) => (boot.kernel === kernel && boot.brings?.added) || [])).map(
    describeVersion,
  );
}

/** The servers whose announced restarts were only for the rejected kernel. */
async function foreseeCalledOff(
  ctx: CampaignContext,
  draft: StepScope,
  machines: readonly ReturningMachine[],
): Promise<string[]> {
  if (ctx.options.owners === false) return [];
  // A real run has just checked the whole fleet.
  if (!ctx.acting) {
    const at = draft.now().getTime();
    const fleet = await ctx.cloud.fleet();
    const announced = new Set((await readOpenRecords(draft, {})).map(({ work }) => work.hypervisor));
    const needs = await examineMachines(ctx, draft, {
      names: fleet.hypervisors.map(({ name }) => name).filter((name) => announced.has(name)),
      settings: ctx.options,
      foreseeKernel: async (name) => machines.find((machine) => machine.name === name)?.target,
    });
    await recordFleetCheck(draft, { fleet, needs, at });
  }
  return (await findOutcomes(ctx, draft)).flatMap(({ entry, isUnsent }) =>
    entry.kind === 'called-off' && !isUnsent ? entry.server.name : [],
  );
}

interface Subject {
  readonly machine: ListedMachine;
  readonly kernel: string;
}

/** Undefined if the machine neither runs the kernel nor would boot it. */
async function foreseeMachine(
  ctx: CampaignContext,
  draft: StepScope,
  subject: Subject,
): Promise<ReturningMachine | undefined> {
  const {
    machine: { name, isController, settings },
    kernel,
  } = subject;
  try {
    const loader = await askBootLoader(ctx, name, settings, draft.signal);
    const history = await readKernelHistory(draft, name);
    if (![loader.running, loader.next, history.pin?.insteadOf].includes(kernel)) return undefined;
    const found = { name, isController, runsIt: loader.running === kernel };
    const target = await findTarget(ctx, draft, { ...subject, loader, history });
    if (typeof target !== 'string') return { ...found, failure: target };
    return {
      ...found,
      target,
      ...(found.runsIt && (await examineAsPinned(ctx, draft, subject.machine, target))),
    };
  } catch (error) {
    draft.signal.throwIfAborted();
    const { running, next } = (await draft.table(FIX_EVIDENCE).get(name))?.answer?.kernels ?? {
      next: kernel,
    };
    const why = joinClauses(
      'it cannot be asked now, so a later campaign will look at it',
      describeSharedCause(error),
    );
    return [running, next].includes(kernel)
      ? { name, isController, runsIt: running === kernel, isSilent: true, failure: { why } }
      : undefined;
  }
}

/** The kernel that the machine boots once it is pinned, or why it stays on the rejected one. */
async function findTarget(
  ctx: CampaignContext,
  { signal }: StepScope,
  {
    machine,
    kernel,
    loader,
    history,
  }: Subject & { readonly loader: BootLoader; readonly history: KernelHistory },
): Promise<string | PinFailure> {
  const { name, settings, whyLeftAlone } = machine;
  if (isNewerKernel(loader.next, kernel))
    return { why: `it boots the newer kernel ${loader.next} next, which takes its normal rings` };
  if (loader.next !== kernel) return loader.next;
  if (whyLeftAlone !== undefined) return { why: whyLeftAlone };
  if (ctx.acting)
    return history.pinFailure ?? { why: 'it has not been pinned, so the next campaign tries again' };
  const plan = await planPin(ctx.host(name), { loader, settings, history }, signal);
  return plan.kind === 'possible' ? plan.pin.kernel : plan.failure;
}

async function examineAsPinned(
  ctx: CampaignContext,
  draft: StepScope,
  { name, isController }: ListedMachine,
  target: string,
): Promise<Pick<ReturningMachine, 'need' | 'reopens'>> {
  const settings = { ...settingsOfMachine(ctx, isController), nextKernel: asTyped(['echo', target]) };
  const needs = await examineMachines(ctx, draft, { names: [name], settings });
  if (ctx.fixes === undefined) return { need: needs[name] };
  const checked = await checkPackages(ctx, draft, { name, nextKernel: target, settings });
  return {
    need: needs[name],
    reopens: checked.kind === 'known' ? listUndoneFixes(checked.host, ctx.fixes) : [],
  };
}
