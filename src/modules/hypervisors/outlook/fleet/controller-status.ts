/** Derives the state, the obstacles and the expected date of each controller, by the rules for hypervisors. */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../core/breakers/breakers.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { Reason } from '../../names/reason.ts';
import { findHostReasons } from '../../obstacles/kinds/host-obstacles.ts';
import type { SiteSettings } from '../../options/site.ts';
import { withRejection } from '../../tables/bad-kernels.ts';
import {
  CONTROLLER_FORECASTS,
  CONTROLLERS,
  type ControllerForecast,
  controllersOf,
  MEMBER_TRIALS,
  UNVERIFIED_CONTROLLERS,
} from '../../tables/controllers.ts';
import { needsReboot } from '../../tables/current-need.ts';
import { FIX_EVIDENCE, type HostEvidence } from '../../tables/fix-evidence.ts';
import type { SeenMachine } from '../../tables/last-seen.ts';
import { isGoingBack, type RebootNeed } from '../../tables/reboot-need.ts';
import { describeUpdates } from '../../updates/patched/describe-updates.ts';
import { judgePatched } from '../../updates/patched/patch-verdict.ts';
import { whyNoUpdates } from '../../updates/patched/update-rules.ts';
import { NEEDS_SOMEBODY, NO_FORECAST, type PatchEstimate, patchedBy } from '../forecast/patch-estimate.ts';
import { countOtherUpdates, withPatchVerdict } from './apply-patch-verdict.ts';
import type { MachineStatus } from './hypervisor-status.ts';
import { chooseLabel, listObstacles, needsSomebody } from './obstacles.ts';
import { findStoppedKernel } from './stopped-kernel.ts';
import type { FactSource } from './stored-facts.ts';
import { checkValidity } from './validity.ts';

export interface ControllerStatus extends MachineStatus {
  readonly evidence: HostEvidence;
  readonly seenAt?: EpochMs;
  /** It is undefined if the controller needs neither an update nor a reboot. */
  readonly estimate?: PatchEstimate;
  readonly goesBack?: true | undefined;
}

interface ControllerFacts {
  readonly site: SiteSettings;
  readonly now: EpochMs;
  readonly seen: SeenMachine | undefined;
  readonly forecast: ControllerForecast | undefined;
  /** It is waiting for the trial on another member, after which the daemon starts a run for it. */
  readonly isFollower: boolean;
  /** The controllers that a run has left without passing their checks, by name. */
  readonly failures: ReadonlyMap<string, Reason>;
}

export async function readControllers(
  source: FactSource,
  site: SiteSettings,
  hypervisors: readonly string[],
  now: EpochMs,
): Promise<ControllerStatus[]> {
  const names = controllersOf(site.controllerJob.options, hypervisors);
  if (names.length === 0) return [];
  const seen = await source.rows(CONTROLLERS);
  const forecast = (await source.rows(CONTROLLER_FORECASTS)).get(ROLL_SERVICES_JOB);
  const failures = new Map<string, Reason>();
  for (const [name, { run, at }] of await source.rows(UNVERIFIED_CONTROLLERS))
    if (names.includes(name) && !(await source.isOpen(run)))
      failures.set(name, { code: 'unverified', facts: { run, at: toIso(at) } });
  const breakers = Object.fromEntries(await source.rows(BREAKERS));
  const evidenceByName = await source.rows(FIX_EVIDENCE);
  const trials = await source.rows(MEMBER_TRIALS);
  const isArmed = site.schedules.controllerJob?.armed === true;
  return names.map((name) => {
    const isFollower = isArmed && trials.get(name)?.waiting !== undefined;
    const status = judgeController(name, { site, now, seen: seen.get(name), forecast, isFollower, failures });
    const evidence = withRejection(evidenceByName.get(name) ?? {}, breakers);
    return {
      ...withPatchVerdict(status, judgePatched(evidence, site.patchWithinMs, now)),
      evidence,
      goesBack: isGoingBack(seen.get(name)?.answer) || undefined,
      stoppedKernel: findStoppedKernel(evidence, breakers, {}),
    };
  });
}

function judgeController(
  name: string,
  facts: ControllerFacts,
): Omit<ControllerStatus, 'patched' | 'evidence'> {
  const { seen, site, failures } = facts;
  if (seen?.answer === undefined)
    return { name, label: 'unknown', why: 'no job has checked it yet', obstacles: [] };

  const { label, why } = describeNeed(seen.answer);
  const failure = failures.get(name);
  const reasons = (failure === undefined ? listControllerReasons(seen.answer, site) : [failure]).filter(
    ({ code }) => code !== 'not-scheduled' || !facts.isFollower,
  );
  const obstacles = listObstacles(name, reasons, { seen }, seen.unpatched?.since ?? seen.at);
  const unpatchedSince = seen.unpatched?.since;
  const otherUpdates =
    seen.answer.need === 'no' && failure === undefined ? countOtherUpdates(seen.answer.updates) : undefined;
  const status = { name, label, why, otherUpdates, obstacles, unpatchedSince, seenAt: seen.at };

  if (failure !== undefined) return { ...status, label: 'failed', estimate: NEEDS_SOMEBODY };
  if (label === 'up-to-date') return status;
  const estimate = needsSomebody(status) ? NEEDS_SOMEBODY : findDate(facts);
  if (label !== 'needs-reboot') return { ...status, estimate };
  // An obstacle turns "needs reboot" into "blocked" or "skipped".
  return { ...status, estimate, label: chooseLabel(reasons) ?? label };
}

function describeNeed(need: RebootNeed): { label: MachineStatus['label']; why: string } {
  if (needsReboot(need)) return { label: 'needs-reboot', why: need.why };
  if (need.need === 'unclear') return { label: 'unknown', why: need.why };
  const { updates, why } = need;
  if (updates === undefined || updates.kind === 'none') return { label: 'up-to-date', why };
  return { label: updates.kind === 'pending' ? 'needs-update' : 'unknown', why: describeUpdates(updates) };
}

function listControllerReasons(need: RebootNeed, { rules, controllerJob }: SiteSettings): Reason[] {
  const notScheduled: Reason = { code: 'not-scheduled', facts: {} };
  if (need.need !== 'no') {
    // `rebootsOnSchedule` covers the arming of the job, so the check for hypervisors is given `armed: true`.
    const reasons = findHostReasons({ rules, need, aggregates: [], armed: true });
    return needsReboot(need) && !controllerJob.rebootsOnSchedule ? [...reasons, notScheduled] : reasons;
  }
  const noUpdates = need.updates && whyNoUpdates(need.updates, controllerJob.rules);
  if (noUpdates !== undefined) return [noUpdates];
  const willBePatched = controllerJob.rebootsOnSchedule && controllerJob.installsUpdates;
  return need.updates?.kind === 'pending' && !willBePatched ? [notScheduled] : [];
}

/** No controller has a date while another has failed, because `roll-services` then reboots nothing. */
function findDate({ forecast, seen, site, now, isFollower, failures }: ControllerFacts): PatchEstimate {
  const date = isFollower ? forecast?.followersAt : forecast?.finishAt;
  if (forecast === undefined || date === undefined || failures.size > 0) return NO_FORECAST;
  const validity = checkValidity(forecast, {
    fingerprint: site.fingerprints?.controllerJob,
    unpatchedSince: seen?.unpatched?.since,
  });
  return validity === 'valid' && date > now ? patchedBy(date) : NO_FORECAST;
}
