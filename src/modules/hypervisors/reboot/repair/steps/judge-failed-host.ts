/**
 * The one judgement of a hypervisor that is out of service, which `resume`, a person's enabling, the daemon's second look,
 * `undrain` and the return of an orphan share. It has the checks that follow a reboot, but expects no particular boot.
 */

import { CallError } from '../../../../../common/errors.ts';
import { formatList } from '../../../../../common/format.ts';
import { BREAKERS, isOpenFor } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { type Clients } from '../../../../../core/context.ts';
import { changeMachine, resumeWatch } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { askNextKernel } from '../../../machine/next-boot/steps/check-kernel.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import type { HostBoot } from '../../../machine/probes/host-boot.ts';
import { judgeReach, type MachineReading } from '../../../machine/probes/reach.ts';
import { askSystem } from '../../../machine/probes/steps/ask-system.ts';
import { unlessCloudIsAway } from '../../../machine/probes/steps/probe-machines.ts';
import { asSystemVersion, isStandIn } from '../../../names/stand-ins.ts';
import { judgeSystem } from '../../../names/system.ts';
import { bootTimeoutOf } from '../../../options/boot-timeout.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { withAnswer } from '../../../tables/merge-last-seen.ts';
import { kernelBreaker } from '../../../tables/reboot-breakers.ts';
import type { CheckFindings } from '../../../tables/reboots.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { PACKAGE_MANAGERS } from '../../../updates/package-managers/package-managers.ts';
import { askPackages } from '../../../updates/package-managers/steps/ask-packages.ts';
import { listRemovedVersions } from '../../../updates/patched/boot-versions.ts';
import { describeNextBootProblem } from '../../../updates/reboot-need/next-boot.ts';
import { findNeed } from '../../../updates/reboot-need/steps/find-need.ts';
import { STOPPED_VERSION } from '../../boot-checks/new-boot.ts';
import {
  type BootReply,
  describeFailedChecks,
  describeWrongKernel,
  summarizeFailedChecks,
} from '../../boot-checks/post-reboot-checks.ts';
import { checkNewBoot, recordNewBoot } from '../../boot-checks/steps/judge-new-boot.ts';
import { type Inspection, verifyBoot } from '../../boot-checks/steps/verify-boot.ts';
import {
  beginWatchingForCrashes,
  type CheckingClients,
  type CheckingScope,
  createInspector,
  recordErasureChecked,
} from '../../boot-checks/steps/verify-host.ts';
import type { FailedWork } from '../failed-work.ts';
import { chooseWayBack, isSameOrNewer, type WayBack } from '../ways-back.ts';

export interface SoundHost {
  readonly way: WayBack;
  readonly kernel: string;
  readonly bootId: string;
  readonly checks: readonly HostCheck[];
  /** The versions of its update that somebody has removed. */
  readonly removed?: readonly string[] | undefined;
}

interface FailedHost extends FailedWork {
  readonly name: string;
  /** No failure is on record. If the host has fallen back, nobody has heard of that, and no breaker holds the kernel. */
  readonly isUnrecorded?: boolean;
  /** The record of an interrupted erasure has no findings, so the error must say how to accept one. */
  readonly isErased?: boolean;
}

type KernelCheck = HostCheck & Partial<Pick<SoundHost, 'way' | 'bootId' | 'removed'>>;

/** A device that a guest is using has another driver, and the host's own tools no longer list it. */
const CHANGED_BY_GUESTS = ['driver:*', 'device:*', 'mdev-type:*'];

/** Runs as the step `key`. Throws a permanent error with the present reason unless the host is sound. */
export async function judgeFailedHost(
  ctx: Context<RebootSettings>,
  key: string,
  host: FailedHost,
): Promise<SoundHost> {
  const { name, expected } = host;
  const checks: readonly KernelCheck[] = await verifyBoot(ctx, {
    name,
    key,
    expected: {},
    wasRebooted: expected.bootId !== undefined,
    isUnrecorded: host.isUnrecorded === true || host.isErased,
    backWithinMinutes: bootTimeoutOf(ctx.options, expected.state?.model ?? null),
    inspector: (scope) => createRepairInspector(ctx, scope, host),
    async onPassed(scope, boot) {
      await recordErasureChecked(scope, name, expected);
      const watched = (await scope.table(WATCHED_MACHINES).get(name))?.boot;
      // A new watch would forget the crashes. The reboot of a maintenance must not count as one more.
      const hasCrashed = watched?.kernel === boot.running && watched.crashes.length > 0;
      if (hasCrashed && expected.bootId !== undefined) return;
      const isMaintenance = host.stage === 'drain' && expected.bootId === undefined;
      if (isMaintenance && (await recordNewBoot(ctx, scope, { name, expected, boot }))) return;
      const isUpdateRemoved = (await askRemovedVersions(ctx, host, scope.signal))?.length !== 0;
      // The repeated checks of the run have begun a watch, by which the host would count for the update.
      if (isUpdateRemoved) await changeMachine(scope, name, { boot: undefined });
      if (chooseWayBack(host, boot, isUpdateRemoved) === 'updated')
        await beginWatchingForCrashes(ctx, scope, { name, expected, boot });
      else {
        await resumeWatch(scope, name, boot.bootId);
        await renewAnswer(ctx, scope, name);
      }
    },
  });
  const {
    way = 'not-rebooted',
    saw: kernel = '',
    bootId = '',
    removed,
  } = checks.find((check) => check.name === 'kernel') ?? {};
  return { way, kernel, bootId, checks, removed };
}

/** What a campaign has found while the host was broken would stay in every view until the next one. */
async function renewAnswer(ctx: Context<RebootSettings>, scope: StepScope, name: string): Promise<void> {
  const rows = scope.table(LAST_SEEN);
  if ((await rows.get(name))?.answer?.need !== 'unclear') return;
  const at = scope.now().getTime();
  const need = await findNeed(ctx, name, scope, { settings: ctx.options });
  await rows.update(name, (seen) => seen && withAnswer(seen, need, at));
}

type PresentState =
  | { readonly kind: 'away' | 'broken'; readonly why: string; readonly findings?: CheckFindings }
  | { readonly kind: 'sound'; readonly boot: HostBoot };

/** One round of the same checks, which changes nothing and awaits no heartbeats. Without `work`, the host need only answer. */
export async function findPresentState(
  ctx: CheckingClients,
  scope: CheckingScope,
  { name, work }: { readonly name: string; readonly work: FailedWork | undefined },
  reading: MachineReading,
): Promise<PresentState> {
  const { answer, service } = reading;
  if (answer.kind !== 'answered')
    return {
      kind: 'away',
      why: `${name} ${service?.up ? 'reports to Nova, but cannot be reached over SSH' : 'answers neither Nova nor SSH'}`,
    };
  if (judgeReach(reading) === 'only-ssh')
    return {
      kind: 'broken',
      why: `${name} answers over SSH, but its compute service does not report to Nova`,
    };
  const findings = work && (await findWhatIsStillBroken(ctx, scope, { ...work, name }, answer.boot));
  if (findings === undefined) return { kind: 'sound', boot: answer.boot };
  return { kind: 'broken', why: describeFailedChecks(name, {}, undefined, findings.faults), findings };
}

async function findWhatIsStillBroken(
  ctx: CheckingClients,
  scope: CheckingScope,
  host: FailedHost,
  boot: HostBoot,
): Promise<CheckFindings | undefined> {
  const { name, expected } = host;
  const { checks, outage } = await createRepairInspector(ctx, scope, host)(boot);
  if (outage !== undefined) throw new CallError(outage, { retryable: true, sent: true });
  const agents = await ctx.cloud.agents(name);
  const dead = (expected.agents ?? []).filter(
    (binary) => !agents.some((agent) => agent.binary === binary && agent.alive),
  );
  const failed = [
    ...checks.filter((check) => !check.ok && check.name !== 'heartbeat' && check.name !== 'network agents'),
    ...dead.map((binary) => ({ name: binary, ok: false, saw: `the network agent ${binary} is not alive` })),
  ];
  if (failed.length === 0) return undefined;
  const findings = summarizeFailedChecks(failed, { wasRebooted: expected.bootId !== undefined });
  return failed.some((check) => check.name === STOPPED_VERSION)
    ? { ...findings, isVersionStopped: true }
    : findings;
}

function createRepairInspector(
  ctx: CheckingClients,
  scope: CheckingScope,
  host: FailedHost,
): (boot: BootReply) => Promise<Inspection> {
  let inspect: ReturnType<typeof createInspector> | undefined;
  return async (boot) => {
    inspect ??= await createHostInspector(ctx, scope, host);
    const inspection = await inspect(boot);
    if ('away' in boot) return inspection;
    const own: KernelCheck[] = [await checkKernel(ctx, scope, host, boot)];
    if (host.stage === 'drain') own.push(...(await checkNewBoot(ctx, scope, { ...host, boot })));
    const whyUnfinished =
      host.stage === 'update' ? await whyUpdateIsUnfinished(ctx, host, scope.signal) : undefined;
    if (whyUnfinished !== undefined) own.push({ name: 'packages', ok: false, saw: whyUnfinished });
    const outage = own.every(({ ok }) => ok) ? inspection.outage : undefined;
    return { checks: [...inspection.checks, ...own], outage };
  };
}

/** The state was recorded on the empty host, which may have guests again. */
async function createHostInspector(
  ctx: CheckingClients,
  scope: CheckingScope,
  { name, expected }: FailedHost,
) {
  const inAnyBoot = { ...expected, bootId: undefined, next: undefined };
  if (!(await unlessCloudIsAway(() => areDevicesInUse(ctx, name))))
    return createInspector(ctx, { name, expected: inAnyBoot }, scope);
  const options = { ...ctx.options, devices: undefined };
  return createInspector(
    { ...ctx, options },
    { name, expected: { ...inAnyBoot, accepted: [...(expected.accepted ?? []), ...CHANGED_BY_GUESTS] } },
    scope,
  );
}

async function areDevicesInUse({ cloud }: CheckingClients, name: string): Promise<boolean> {
  for (const { id, status } of (await cloud.occupancy(name)).servers)
    if (status === 'ACTIVE' && (await cloud.server(id))?.pinned !== undefined) return true;
  return false;
}

/** Undefined if the host does not list its packages. */
export async function askRemovedVersions(
  ctx: Clients,
  { name, stage, expected }: FailedHost,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  if (expected.system !== undefined) {
    const system = await askSystem(ctx, name, expected.system, signal);
    return judgeSystem(system, expected.system) === 'new' ? [] : [asSystemVersion(expected.system.to)];
  }
  const added = expected.brings?.added.filter((version) => !isStandIn(version)) ?? [];
  if (stage !== 'reboot' || added.length === 0) return [];
  const answer = await askPackages(ctx, name, { names: [], checks: [], refresh: false }, signal);
  return answer.kind === 'unknown' ? undefined : listRemovedVersions(added, answer.packages);
}

/** The intended kernel may be stopped by this very failure. */
async function checkKernel(
  ctx: Clients,
  { table, signal }: CheckingScope,
  host: FailedHost,
  boot: HostBoot,
): Promise<KernelCheck> {
  const { running, bootId } = boot;
  const removed = await askRemovedVersions(ctx, host, signal);
  if (removed === undefined)
    return {
      name: 'kernel',
      ok: false,
      saw: 'the host does not list its packages, so it is unknown whether it still has its update',
    };
  if (host.isUnrecorded && removed.length > 0)
    return { name: 'kernel', ok: false, saw: `the host no longer has ${formatList(removed)}` };
  const way = chooseWayBack(host, boot, removed.length > 0);
  if (
    host.isUnrecorded &&
    way === 'fell-back' &&
    bootId !== host.expected.bootId &&
    host.expected.next !== undefined
  )
    return { name: 'kernel', ok: false, saw: describeWrongKernel(running, host.expected.next) };
  const isNewer = way === 'updated' && running !== host.expected.next;
  const { kind } = (await table(LAST_SEEN).get(host.name)) ?? {};
  const isStopped = isNewer && isOpenFor(await table(BREAKERS).get(kernelBreaker(running)), kind);
  const saw = isStopped ? `the host is running kernel ${running}, which is stopped` : running;
  return { name: 'kernel', ok: !isStopped, saw, way, bootId, ...(removed.length > 0 && { removed }) };
}

async function whyUpdateIsUnfinished(
  ctx: CheckingClients,
  { name, expected }: FailedHost,
  signal: AbortSignal,
): Promise<string | undefined> {
  const answer = await askPackages(ctx, name, { names: [], checks: [], refresh: false }, signal);
  if (answer.kind === 'unknown' && !answer.hasNoManager) return answer.why;
  const host = answer.kind === 'unknown' ? undefined : answer.packages;
  if (host !== undefined && host.unfinished.length > 0) {
    const { repair } = PACKAGE_MANAGERS[host.manager];
    return describeNextBootProblem({ kind: 'unfinished', packages: host.unfinished, repair });
  }
  const boot = await askNextKernel(ctx.host(name), ctx.options, signal);
  if ('unfit' in boot) return boot.unfit;
  const intended = host?.kernels.find(({ release }) => release === expected.next)?.release;
  if (intended === undefined || isSameOrNewer(boot.next, intended)) return undefined;
  return `kernel ${intended} is installed, but the boot loader still starts ${boot.next}`;
}
