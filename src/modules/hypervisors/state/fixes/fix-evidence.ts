/** The evidence for a required fix: what is kept of each check, and what it shows about the whole cloud. */

import { fingerprint } from '../../../../common/fingerprint.ts';
import { byName } from '../../../../common/names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { isOwnReason, maintenanceOf, rebootRunOf } from '../../compute-service/disable-reason.ts';
import type { RequiredFix, RequiredFixes } from '../../options/required-fixes.ts';
import type { HostPackages } from '../../probe/packages/host-packages.ts';
import type {
  CheckedHost,
  FixWatch,
  HostEvidence,
  Requirement,
  StoredVerdict,
} from '../../tables/fix-evidence.ts';
import { type FixFinding, isProtected } from '../../tables/fix-verdict.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { PlanObstacle } from '../../tables/plan-obstacles.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import { presentPlan } from '../present-reasons.ts';
import { packagesNamed } from './judge-fix.ts';
import { questionAbout, type UpdatePlan } from './plan-updates.ts';

/** Long enough for a campaign that runs once a week. */
const MAX_AGE_MS = 8 * DAY_MS;

export function requirementKey({ fixedIn, mitigation }: RequiredFix): string {
  return fingerprint(JSON.stringify([fixedIn, mitigation?.check]));
}

/** A package that has been updated again since an earlier check still has at least the version that the boot started. */
export function withVersionsAtBoot(host: HostPackages, earlier: CheckedHost | undefined): HostPackages {
  if (earlier?.bootId !== host.bootId) return host;
  const installed = host.installed.map((one) => {
    const atBoot = one.atBoot ?? earlier.atBoot[one.name];
    return atBoot === undefined ? one : { ...one, atBoot };
  });
  return { ...host, installed };
}

interface Judgement extends Pick<UpdatePlan, 'verdicts' | 'remedies'> {
  readonly fixes: RequiredFixes;
  readonly earlier: CheckedHost | undefined;
  readonly now: Date;
}

export function checkedHost(
  host: HostPackages,
  { fixes, verdicts, remedies, earlier, now }: Judgement,
): CheckedHost {
  const at = now.toISOString();
  const stored = Object.entries(fixes).flatMap(([id, fix]) => {
    const [verdict, key, before] = [verdicts[id], requirementKey(fix), earlier?.verdicts[id]];
    if (verdict === undefined) return [];
    const since = isProtected(verdict.state) ? (before?.since ?? at) : undefined;
    return [[id, { ...verdict, key, remedy: remedies[id], since }] as const];
  });
  const atBoot = questionAbout(fixes)
    .names.flatMap((name) => packagesNamed(name, host))
    .flatMap((one) => (one.atBoot ? [[one.name, one.atBoot] as const] : []));
  const { system, bootId } = host;
  return { at, system, bootId, verdicts: Object.fromEntries(stored), atBoot: Object.fromEntries(atBoot) };
}

export interface HostFix extends Omit<StoredVerdict, 'key'> {
  readonly name: string;
  readonly system?: string | undefined;
  readonly bootId?: string | undefined;
  readonly checkedAt?: string | undefined;
  /** It is disabled and has no servers, so it exposes nobody. */
  readonly isOutOfService: boolean;
  /** A failed reboot has left it disabled, so no campaign will touch it. */
  readonly hasFailed?: boolean;
  /** An operator has disabled it, or drained it for maintenance, so no campaign will touch it. */
  readonly isWithheld?: boolean;
  /** Why the latest plan could not drain it. */
  readonly obstacle?: string | undefined;
}

export interface FixStatus extends Requirement {
  readonly id: string;
  /** Every hypervisor that Nova lists, by name. */
  readonly hosts: readonly HostFix[];
  /** The hypervisors that are neither protected nor out of service. */
  readonly open: readonly HostFix[];
  readonly watch: FixWatch | undefined;
}

export interface StoredFixes {
  readonly requirements: ReadonlyMap<string, Requirement>;
  readonly evidence: ReadonlyMap<string, HostEvidence>;
  readonly seen: ReadonlyMap<string, SeenHypervisor>;
  readonly watches: ReadonlyMap<string, FixWatch>;
  readonly reboots: ReadonlyMap<string, RebootRecord>;
  readonly obstacles: ReadonlyMap<string, PlanObstacle>;
}

/** The earliest deadline first. */
export function fixStatuses(
  { requirements, evidence, seen, watches, reboots, obstacles }: StoredFixes,
  now: Date,
): FixStatus[] {
  const hypervisors = [...seen].toSorted(([a], [b]) => byName(a, b));
  return [...requirements]
    .toSorted(([, a], [, b]) => Date.parse(a.deadline) - Date.parse(b.deadline))
    .map(([id, requirement]) => {
      const hosts = hypervisors.map(([name, hypervisor]) => ({
        name,
        ...presentVerdict(evidence.get(name), { id, key: requirement.key, now }),
        isOutOfService: isOutOfService(hypervisor, reboots.get(name)),
        ...(hasFailed(hypervisor, reboots.get(name)) && { hasFailed: true }),
        ...(isWithheld(hypervisor) && { isWithheld: true }),
        obstacle: whyLeftOut(
          presentPlan(obstacles.get(name), { ...hypervisor, bootId: evidence.get(name)?.answer?.bootId }),
        ),
      }));
      const open = hosts.filter((host) => !isProtected(host.state) && !host.isOutOfService);
      return { id, ...requirement, hosts, open, watch: withoutOldForecast(watches.get(id), open.length) };
    });
}

function isWithheld({ disabled }: SeenHypervisor): boolean {
  return disabled !== undefined && (!isOwnReason(disabled) || maintenanceOf(disabled) !== undefined);
}

/** Whether a hypervisor is disabled is known from a newer record than its plan. */
function whyLeftOut(plan: PlanObstacle | undefined): string | undefined {
  return plan?.reasons?.some(({ code }) => code === 'disabled') ? undefined : plan?.why;
}

/** A forecast counts hypervisors, so it is out of date once another number of them is unprotected. */
function withoutOldForecast(watch: FixWatch | undefined, open: number): FixWatch | undefined {
  if (watch === undefined || Object.values(watch.left).at(-1) === open) return watch;
  return { ...watch, forecast: undefined };
}

/** A hypervisor that is in the middle of its reboot is about to return to service. */
function isOutOfService(seen: SeenHypervisor, reboot: RebootRecord | undefined): boolean {
  if (seen.disabled === undefined || seen.servers > 0) return false;
  return rebootRunOf(seen.disabled) === undefined || hasFailed(seen, reboot);
}

function hasFailed({ disabled = '' }: SeenHypervisor, reboot: RebootRecord | undefined): boolean {
  return reboot?.verdict === 'failed' && reboot.run === rebootRunOf(disabled);
}

/** An empty list of hypervisors proves nothing. */
export function isMet({ hosts, open }: FixStatus): boolean {
  return hosts.length > 0 && open.length === 0;
}

function presentVerdict(
  { answer, failure }: HostEvidence = {},
  { id, key, now }: { readonly id: string; readonly key: string; readonly now: Date },
): Omit<HostFix, 'name' | 'isOutOfService'> {
  const stored = answer?.verdicts[id];
  const host = { system: answer?.system, bootId: answer?.bootId, checkedAt: answer?.at };
  const unknown = (finding: FixFinding) => ({
    ...host,
    state: 'unknown' as const,
    findings: [finding] as const,
  });
  if (failure !== undefined) return unknown(failure);
  if (answer === undefined || stored?.key !== key) return unknown({ kind: 'not-checked' });
  if (now.getTime() - Date.parse(answer.at) > MAX_AGE_MS) return unknown({ kind: 'too-old' });
  return { ...host, ...stored };
}
