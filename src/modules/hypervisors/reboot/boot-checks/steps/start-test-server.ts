/** Starts one test server, sees whether it boots, and deletes it. For use inside a step. */

import { codeOf, isRetryable, messageOf } from '../../../../../common/errors.ts';
import { formatDuration } from '../../../../../common/format.ts';
import { asTyped } from '../../../../../common/text/shell-quote.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { type Polling, poll, pollUntil } from '../../../../../core/steps/pause.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { findRunOfTestServer, nameTestServer } from '../../../../openstack/fleet/test-servers.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { BOOT_SECONDS } from '../../../options/verification-options.ts';
import { TEST_SERVER_SUBJECT } from '../../../tables/hand-back.ts';
import { type TestServerSpec, WRITTEN_BY_BOOT } from '../test-servers.ts';

type Ctx = Context<RebootSettings>;

export type Start =
  | { readonly kind: 'booted' }
  | {
      /** `refused`: the request has not reached the hypervisor. `unknown`: the cloud does not tell. */
      readonly kind: 'refused' | 'not built' | 'not booted' | 'unknown';
      readonly finding: string;
    };

/** Without `isFinal`, the server may still boot. */
type Reading = Start & { readonly isFinal?: boolean };

export function timeToBootMs({ options: { canary } }: Ctx): number {
  return (canary ? canary.timeoutSeconds : BOOT_SECONDS) * 1000;
}

function pollingOf(ctx: Ctx, { signal, timers }: StepScope): Polling {
  return { everyMs: ctx.options.pollMs, withinMs: timeToBootMs(ctx), signal, timers };
}

/** `beforeDeletion` lets the caller act on the result at once, because the deletion may take long. */
export async function startTestServer(
  ctx: Ctx,
  scope: StepScope,
  { hypervisor, image, flavor }: TestServerSpec & { readonly hypervisor: string },
  beforeDeletion?: (start: Start) => Promise<void>,
): Promise<Start> {
  const name = nameTestServer(ctx.runId);
  const remains = await deleteTestServers(ctx, scope);
  if (remains !== undefined) return { kind: 'unknown', finding: remains };
  await ctx.handback.write(TEST_SERVER_SUBJECT + ctx.runId, [
    `# Nightshift has created a test server on ${hypervisor}, in its own project. The daemon deletes it within minutes, unless Nova fails.`,
    asTyped(['openstack', 'server', 'delete', '--force', name]),
  ]);
  const { network, image: writtenImage } = ctx.options.canary || {};
  // Without a network, some images wait for their metadata before they write anything.
  const hasConfigDrive = network === undefined && writtenImage === undefined;
  const start = await ctx.cloud
    .createServer({ name, hypervisor, flavor, image, network, hasConfigDrive })
    .then(
      (id) => awaitBoot(ctx.cloud, { id, hypervisor }, pollingOf(ctx, scope)),
      (error: unknown): Start => ({
        kind: isRetryable(error) ? 'unknown' : 'refused',
        finding: messageOf(error),
      }),
    );
  scope.log.info(`test server on ${hypervisor}: ${start.kind}`, { hypervisor, image, flavor, ...start });
  await beforeDeletion?.(start);
  await deleteTestServers(ctx, scope);
  return start;
}

type Placed = { readonly id: string; readonly hypervisor: string };

async function awaitBoot(cloud: Cloud, server: Placed, polling: Polling): Promise<Start> {
  let latest: Reading = { kind: 'booted' };
  const final = await poll(async () => {
    latest = await readBoot(cloud, server, formatDuration(polling.withinMs)).catch(
      (error: unknown): Reading => ({
        kind: 'unknown',
        finding: messageOf(error),
        isFinal: !isRetryable(error),
      }),
    );
    return latest.isFinal ? latest : undefined;
  }, polling);
  const { isFinal: _, ...start }: Reading = final ?? latest;
  return start;
}

async function readBoot(cloud: Cloud, { id, hypervisor }: Placed, limit: string): Promise<Reading> {
  const server = await cloud.server(id);
  if (server === undefined)
    return { kind: 'unknown', finding: 'somebody has deleted the server', isFinal: true };
  if (server.status === 'UNKNOWN') return { kind: 'unknown', finding: "the server's cell does not answer" };
  if (server.status === 'ERROR') {
    // After a build that has failed on its host, Nova says "Exceeded maximum number of retries" instead.
    const kind = server.fault?.startsWith('No valid host') ? 'refused' : 'not built';
    return {
      kind,
      finding: `the server is in ERROR: ${server.fault ?? 'Nova does not say why'}`,
      isFinal: true,
    };
  }
  if (server.status === 'BUILD') {
    const status = server.task === undefined ? server.status : `${server.status}, ${server.task}`;
    const kind = server.hypervisor === '' ? 'refused' : 'not built';
    return { kind, finding: `the server is still not running after ${limit} (${status})` };
  }
  if (server.hypervisor !== hypervisor)
    return {
      kind: 'refused',
      finding: `the server was started on ${server.hypervisor} instead`,
      isFinal: true,
    };
  if (server.status !== 'ACTIVE')
    return { kind: 'not booted', finding: `the server is ${server.status}`, isFinal: true };

  const { writtenBytes } = await cloud.diagnostics(id).catch((error: unknown) => {
    // Nova answers with a conflict if the guest has crashed or is paused.
    if (isRetryable(error) && codeOf(error) !== CLOUD_UNAVAILABLE) return { writtenBytes: 0 };
    throw error;
  });
  if (writtenBytes === undefined)
    return { kind: 'unknown', finding: 'Nova does not show what a guest writes to its disk', isFinal: true };
  if (writtenBytes >= WRITTEN_BY_BOOT) return { kind: 'booted', isFinal: true };
  return { kind: 'not booted', finding: `the server was ACTIVE, but did not boot within ${limit}` };
}

/** Deletes this run's test server and waits until it is gone. Otherwise it says why not, and the daemon tries later. */
export async function deleteTestServers(ctx: Ctx, scope: StepScope): Promise<string | undefined> {
  const name = nameTestServer(ctx.runId);
  const stillExists = `${name} still exists ${formatDuration(timeToBootMs(ctx))} after it was deleted`;
  let why: string | undefined;
  await pollUntil(
    async () => {
      try {
        const remaining = (await ctx.cloud.testServers()).filter((server) => server.name === name);
        for (const { id, task } of remaining) if (task !== 'deleting') await ctx.cloud.deleteTestServer(id);
        why = remaining.length === 0 ? undefined : stillExists;
        return remaining.length === 0;
      } catch (error) {
        why = messageOf(error);
        return !isRetryable(error);
      }
    },
    pollingOf(ctx, scope),
  );
  if (why === undefined) await ctx.handback.clear(TEST_SERVER_SUBJECT + ctx.runId);
  return why;
}

/** Deletes the test servers of runs that have ended. Their hand-back files go with them, so `status` stops listing them. */
export async function deleteLeftTestServers(
  { cloud, handback }: Context<unknown>,
  { signal, timers }: StepScope,
  ids: readonly string[],
): Promise<void> {
  const listLeft = async () => (await cloud.testServers()).filter(({ id }) => ids.includes(id));
  const servers = await listLeft();
  for (const id of ids) await cloud.deleteTestServer(id);
  const areGone = async () => (await listLeft()).length === 0;
  if (!(await pollUntil(areGone, { signal, timers, everyMs: 2000, withinMs: MINUTE_MS }))) return;
  for (const { name } of servers)
    await handback.clear(TEST_SERVER_SUBJECT + findRunOfTestServer(name), { writtenBy: 'any run' });
}
