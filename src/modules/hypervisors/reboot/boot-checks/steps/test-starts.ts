/**
 * A migrated guest does not boot through the new firmware, and Nova does not build its definition afresh. So a ring host
 * also starts test servers. It must be enabled for that, because Nova starts nothing on a disabled service.
 */

import { messageOf, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { changeBoot, readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { describeUntriedStarts, type UntriedStarts } from '../../../names/untried-starts.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import type { WatchedBoot } from '../../../tables/watched-machines.ts';
import { disableAgain, enableAgain } from '../../steps/recovery/re-disable.ts';
import { FLAVORS_TRIED, IMAGES_TRIED } from '../choose-test-servers.ts';
import { isRingHost, listHostsToCompare, startsTestServers, type TestServerSpec } from '../test-servers.ts';
import { findTestServers } from './find-test-servers.ts';
import { deleteTestServers, type Start, startTestServer, timeToBootMs } from './start-test-server.ts';

type Ctx = Context<RebootSettings>;

interface Test {
  readonly name: string;
  /** Absent unless this run has rebooted the hypervisor. */
  readonly boot: WatchedBoot | undefined;
}

/** A full hypervisor refuses a test server, which costs nothing, so the next one is asked. */
const HOSTS_ASKED = 3;
/**
 * For each of two firmwares, a pair of an image and a flavor can take two starts on the host and one elsewhere. Each start
 * waits for the server and for its deletion.
 */
const MOST_WAITS = 2 * IMAGES_TRIED * FLAVORS_TRIED * 3 * 2 + 1;

/** Throws, with the hypervisor disabled again, if it cannot start a guest. A resumed run makes the test again. */
export async function testStarts(ctx: Ctx, name: string): Promise<void> {
  const { canary } = ctx.options;
  const isWanted = startsTestServers(canary, ctx.armed);
  // The site may have turned the test off after a failure, which the resumed step must still undo.
  if (!isWanted && !ctx.hasBegun(`canary on ${name}`)) return;
  const timeoutMs = MOST_WAITS * timeToBootMs(ctx) + 30 * MINUTE_MS;
  const options = { effect: 'idempotent', timeoutMs } as const;
  const creation = { ...options, added: true, label: `Start a test server on ${name}` };
  await ctx.step(`canary on ${name}`, creation, async (scope) => {
    // A failed attempt has left it disabled.
    if (scope.attempt > 1) await enableAgain(ctx, scope, name);
    if (!isWanted) return scope.skipped('the test has been turned off');
    const machines = await readMachines(scope);
    const boot = machines[name]?.boot?.run === ctx.runId ? machines[name].boot : undefined;
    if (!canary && !(await isInRing(scope, boot)))
      return scope.skipped('only the hypervisors of a ring do that');
    const { untriedStarts, bootedImages } = await tryAllFirmwares(ctx, scope, { name, boot });
    scope.signal.throwIfAborted();
    if (untriedStarts !== undefined) scope.skipped(describeUntriedStarts(untriedStarts));
    await changeBoot(scope, name, { untriedStarts, bootedImages });
  });
  if (!canary && !ctx.hasBegun(`no canary on ${name}`)) return;
  await ctx.step(
    `no canary on ${name}`,
    { ...options, label: `Delete the test server on ${name}` },
    async (scope) => {
      const remains = await deleteTestServers(ctx, scope);
      if (remains === undefined) {
        await enableAgain(ctx, scope, name);
        return;
      }
      await disableAgain(ctx, scope, name);
      throw new PermanentError(remains);
    },
  );
}

async function isInRing(scope: StepScope, boot: WatchedBoot | undefined): Promise<boolean> {
  if (boot === undefined) return false;
  const records = await scope.table(REBOOTS).all();
  const machines = Object.entries(await readMachines(scope));
  const sound = machines.filter(([name]) => records.get(name)?.verdict !== Verdict.failed);
  return isRingHost(boot, Object.fromEntries(sound));
}

/** `untriedStarts` is the first reason for which a firmware stays untried. */
async function tryAllFirmwares(
  ctx: Ctx,
  scope: StepScope,
  test: Test,
): Promise<Pick<WatchedBoot, 'untriedStarts' | 'bootedImages'>> {
  const known = { canary: ctx.options.canary, machines: await readMachines(scope) };
  const choices = await findTestServers(ctx.cloud, test.name, known).catch((error: unknown) => [
    notPossible(error),
  ]);
  const bootedImages: string[] = [];
  let untriedStarts: UntriedStarts | undefined;
  for (const choice of choices) {
    const result = 'code' in choice ? choice : await tryInTurn(ctx, scope, test, choice);
    if ('code' in result) untriedStarts ??= result;
    else bootedImages.push(result.image);
  }
  return { untriedStarts, bootedImages };
}

function notPossible(error: unknown): UntriedStarts {
  return { code: 'not-possible', finding: messageOf(error) };
}

/**
 * Returns the test server that has booted, or else why the first has not. A refusal leads to the next pair, and an image
 * that also fails without the update leads to the next image.
 */
async function tryInTurn(
  ctx: Ctx,
  scope: StepScope,
  test: Test,
  [spec, ...others]: readonly TestServerSpec[],
): Promise<TestServerSpec | UntriedStarts> {
  if (spec === undefined) return { code: 'no-flavor' };
  const { reason, isRefused } = await tryStart(
    ctx,
    scope,
    { ...test, isLastPair: others.length === 0 },
    spec,
  );
  if (reason === undefined) return spec;
  const otherImages =
    reason.code === 'fails-elsewhere' ? others.filter(({ image }) => image !== spec.image) : [];
  const next = await tryInTurn(ctx, scope, test, isRefused ? others : otherImages);
  return 'code' in next ? reason : next;
}

/**
 * The hypervisor fails only if its test server fails twice, and boots on a host without the update in between. The image
 * may be broken, or Glance may have been away for a moment. Each failed build puts a host last for new servers, so there
 * is no third try.
 */
async function tryStart(
  ctx: Ctx,
  scope: StepScope,
  test: Test & { readonly isLastPair: boolean },
  spec: TestServerSpec,
): Promise<{ readonly reason?: UntriedStarts; readonly isRefused?: true }> {
  const { name, isLastPair } = test;
  const image = spec.imageName;
  /** The hypervisor is disabled before the deletion, which may fail as well. */
  async function startHere(isFatal: (start: Start) => boolean, summary: string): Promise<Start> {
    const start = await startTestServer(ctx, scope, { ...spec, hypervisor: name }, async (result) => {
      if (isFatal(result)) await disableAgain(ctx, scope, name);
    });
    if (start.kind !== 'booted' && isFatal(start))
      throw new PermanentError(joinClauses(summary, start.finding));
    return start;
  }

  // A site that has named its test server knows that every hypervisor can build it.
  const breaksWrittenRule = ({ kind }: Start): boolean =>
    Boolean(ctx.options.canary) && ((kind === 'refused' && isLastPair) || kind === 'not built');
  const first = await startHere(breaksWrittenRule, 'the test server of the option canary could not be built');
  if (first.kind === 'booted') return {};
  if (first.kind === 'refused')
    return { reason: spec.exceedsQuota ? { code: 'no-quota' } : notPossible(first.finding), isRefused: true };
  if (!hasFailed(first)) return { reason: notPossible(first.finding) };

  const other = await startElsewhere(ctx, scope, test, spec);
  if (other?.start.kind !== 'booted') {
    const code = other !== undefined && hasFailed(other.start) ? 'fails-elsewhere' : 'no-comparison';
    return { reason: { code, image, finding: first.finding } };
  }
  const lacking = test.boot === undefined ? '' : ', which lacks the update';
  const second = await startHere(
    hasFailed,
    `a test server of ${image} has failed twice on ${name}, but booted on ${other.hypervisor}${lacking}`,
  );
  return second.kind === 'booted' ? {} : { reason: notPossible(second.finding) };
}

function hasFailed({ kind }: Start): boolean {
  return kind === 'not built' || kind === 'not booted';
}

/** Undefined if no hypervisor without the update takes the server. */
async function startElsewhere(
  ctx: Ctx,
  scope: StepScope,
  { name, boot }: Test,
  spec: TestServerSpec,
): Promise<{ readonly hypervisor: string; readonly start: Start } | undefined> {
  const hypervisors = await ctx.cloud.hypervisors().catch(() => []);
  const claims = Object.fromEntries(await scope.table(CLAIMS).all());
  const claimed = hypervisors.filter((host) => currentClaim(claims, host.name, scope.now().getTime()));
  const others = listHostsToCompare(hypervisors, {
    name,
    update: boot,
    machines: await readMachines(scope),
    armed: ctx.armed,
    claimed: claimed.map((host) => host.name),
    freeDiskGb: spec.freeDiskGb,
  });
  for (const hypervisor of others.slice(0, HOSTS_ASKED)) {
    const start = await startTestServer(ctx, scope, { ...spec, hypervisor });
    if (start.kind !== 'refused') return { hypervisor, start };
  }
  return undefined;
}
