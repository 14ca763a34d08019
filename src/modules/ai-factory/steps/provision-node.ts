/** Provisions one compute node again, inside a maintenance that drains it before and checks it afterwards. */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { messageOf, PermanentError } from '../../../common/errors.ts';
import { shortName } from '../../../common/names.ts';
import { fillPlaceholders } from '../../../common/text/placeholders.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { waitUntilOpen } from '../../../core/steps/maintenance-window.ts';
import { readData } from '../../hypervisors/drain/steps/read-data.ts';
import { describeData } from '../../hypervisors/names/data-finding.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../../hypervisors/names/jobs.ts';
import { readSiteRules } from '../../hypervisors/options/site-rules.ts';
import type { UpdateSettings } from '../update/update-options.ts';
import { type DeliveredBundle, inRelease } from './on-bastion.ts';

const CHECK_MS = 2 * MINUTE_MS;
const NODES_AT_ONCE = 8;

/** Waits until a node can be provisioned inside the maintenance window. */
export async function awaitNodeWindow(ctx: Context<UpdateSettings>, key: string): Promise<void> {
  const { provision, outsideWindow } = ctx.options;
  const window = ctx.scheduleOf?.(DRAIN_JOB).window ?? ctx.scheduleOf?.(CAMPAIGN_JOB).window ?? ctx.window;
  if (window !== undefined && !outsideWindow)
    await waitUntilOpen(ctx, key, window, provision!.withinMinutes * MINUTE_MS);
}

/** For a preview: why the drains of these nodes would refuse to erase them. For use inside a step. */
export async function listUnerasable(
  ctx: Context<UpdateSettings>,
  scope: Pick<StepScope, 'signal' | 'table'>,
  nodes: readonly string[],
): Promise<string[]> {
  const { keeps } = ctx.options.provision!;
  const withRules = { ...ctx, options: readSiteRules(ctx) };
  const { hypervisors, servers } = await ctx.cloud.fleet();
  const hosts = hypervisors.filter(({ name }) => nodes.includes(name) || nodes.includes(shortName(name)));
  const reasons = await mapWithLimit(hosts, NODES_AT_ONCE, async ({ name }) => {
    const leaving = servers.flatMap(({ id, hypervisor }) => (hypervisor === name ? id : []));
    const findings = await readData(withRules, scope, name, { keeps, leaving });
    return findings.map((finding) => joinClauses(`${name} would not be erased`, describeData(finding)));
  });
  return reasons.flat();
}

/** Fails unless the node is back in service. If a command or a check fails, the maintenance waits for a person. */
export async function provisionNode(
  ctx: Context<UpdateSettings>,
  node: string,
  { bundle, reason }: { readonly bundle: DeliveredBundle; readonly reason: string },
): Promise<void> {
  const { provision, envFile, outsideWindow } = ctx.options;
  const { run, verify, keeps, withinMinutes } = provision!;
  const {
    id,
    state,
    error = state,
  } = await ctx.call(node, DRAIN_JOB, {
    hypervisor: node,
    reason,
    moveStopped: true,
    erases: { keeps },
    outsideWindow,
    commands: [
      { run: inRelease({ bundle, envFile }, forNode(run, node)), on: bundle.host, withinMinutes },
      { run: forNode(verify, node) },
    ],
  });
  if (state !== 'succeeded')
    throw new PermanentError(
      joinClauses(`${node} was not updated`, error, `To see what happened, run: nightshift show ${id}`),
    );
}

/**
 * Whether a node that operators update themselves passes `provision.verify`. It must also have booted since the release
 * was announced, because that command may still describe an earlier release. False if the node cannot be asked.
 */
export async function hasNewOperatingSystem(
  ctx: Context<UpdateSettings>,
  node: string,
  announcedAt: string | undefined,
  { signal, now, log }: StepScope,
): Promise<boolean> {
  const { provision } = ctx.options;
  if (provision === undefined || announcedAt === undefined) return false;
  const ask = (argv: readonly string[]) => ctx.host(node).run(argv, { timeoutMs: CHECK_MS, signal });
  try {
    const uptimeMs = 1000 * Number.parseFloat((await ask(['cat', '/proc/uptime'])).stdout);
    const hasBooted = now().getTime() - uptimeMs > Date.parse(announcedAt);
    return hasBooted && (await ask(forNode(provision.verify, node))).exit === 0;
  } catch (error) {
    signal.throwIfAborted();
    log.warn('could not check the operating system of the node', { host: node, why: messageOf(error) });
    return false;
  }
}

function forNode(argv: readonly string[], node: string): readonly string[] {
  return argv.map((word) => fillPlaceholders(word, { node }));
}
