/**
 * Upgrade of a cloud that OSISM manages (the reference implementation of the Sovereign Cloud Stack), command by command
 * in the order that the site defines; or new containers for a few services, for a security fix. Hypervisors are rebooted
 * by `reboot-hypervisors`, which drains each of them first.
 */

import type { z } from 'zod';
import { PermanentError } from '../src/common/errors.ts';
import { formatList } from '../src/common/format.ts';
import { shortName } from '../src/common/names.ts';
import { readHtml } from '../src/common/text/html-to-text.ts';
import { didYouMeanMessage } from '../src/common/validation-messages.ts';
import { type Context, defineJob } from '../src/context.ts';
import { defineTable } from '../src/core/engine/table-name.ts';
import { withFailureHeadline } from '../src/core/steps/failure-headline.ts';
import { REFUSED } from '../src/core/steps/refused.ts';
import {
  checkRollServices,
  rollServicesAfterUpdate,
} from '../src/modules/hypervisors/campaign/steps/roll-after-update.ts';
import {
  checkCampaign,
  describeCampaign,
  type RebootScope,
  startCampaign,
} from '../src/modules/hypervisors/campaign/steps/start-campaign.ts';
import { describeNotice, MIGRATIONS } from '../src/modules/openstack/owners/customer-mails.ts';
import { announceUpdate } from '../src/modules/openstack/owners/steps/notify-customers.ts';
import { type FixedTag, findRole, formatTags, parseFixedTags } from '../src/modules/osism/fix.ts';
import type { ServiceEffect } from '../src/modules/osism/images.ts';
import { deploymentProbe } from '../src/modules/osism/node-probes.ts';
import {
  buildCommand,
  describeUpgrade,
  effectsOnCustomers,
  listFixCommands,
  listUpgradeCommands,
  type OsismPlan,
  quoteForWorker,
  Role,
  whereDeployed,
  withLimit,
} from '../src/modules/osism/osism.ts';
import { withHealthCheck } from '../src/modules/osism/steps/check-cloud.ts';
import { fetchAdvisory } from '../src/modules/osism/steps/fetch-advisory.ts';
import { checkOsismPlan, runPlan } from '../src/modules/osism/steps/osism-plan.ts';
import { releaseTurn } from '../src/modules/osism/steps/run-osism-command.ts';
import { ManagerQuery, requireOsism } from '../src/modules/osism/steps/survey-osism.ts';
import {
  assertNoHostIsLeft,
  previewVerification,
  readImagesBefore,
  verifyContainers,
} from '../src/modules/osism/steps/verify-containers.ts';
import { reportUpgrade } from '../src/modules/osism/upgrade-report.ts';
import declaration from './declarations/upgrade-osism.ts';

type Ctx = Context<z.output<typeof declaration.options>>;
type Plan = OsismPlan & { readonly reboots?: RebootScope };

/** Table of the latest upgrade of each manager. */
const UPGRADES = defineTable<OsismUpgradeRecord>('osism-upgrades');
type OsismUpgradeRecord = { readonly run: string; readonly isDone: boolean };

export default defineJob({
  ...declaration,

  async run(ctx) {
    const { services, advisory, limit, from, customers, noticeHours } = ctx.options;
    const isUpgrade = services.length === 0 && advisory === undefined;
    if (!isUpgrade && from !== undefined)
      throw new PermanentError('the option `from` cannot be combined with `services` or `advisory`');
    const label = 'Plan the commands';
    const plan = await ctx.step<Plan>('plan', { effect: 'read', label }, async ({ signal }) => {
      const planned = await (isUpgrade ? planUpgrade : planFix)(ctx, signal);
      return ctx.options.thenReboot ? withReboots(ctx, planned, signal) : planned;
    });
    const { manager, commands, notes, reboots } = plan;
    const effects = [...effectsOnCustomers(commands), ...(reboots?.hypervisors.length ? [MIGRATIONS] : [])];
    const notice = effects.length === 0 ? [] : [describeNotice(ctx)];
    const refusals = await previewVerification(ctx, plan);
    const checks = [...refusals, ...(await checkRollServices(ctx))];
    const planned = describeUpgrade({ ...plan, notes: [...notes, ...checks, ...notice] });
    ctx.report({ ...planned, ...(refusals.length > 0 && { code: REFUSED }) });
    if (!ctx.acting) return;
    if (isUpgrade && (await wasUpgradedMeanwhile(ctx, manager)))
      return ctx.report({
        headline: 'Nothing was started, because another run has upgraded the cloud in the meantime.',
      });
    // A fault that is known now must not surface only after customers have waited for days.
    if (customers !== undefined && noticeHours > 0)
      await readImagesBefore(ctx, plan, 'check that the images can be read');
    const closeAnnouncement = await announceUpdate(ctx, effects, ctx.options.commandMinutes * 60_000);
    const result = await withHealthCheck(ctx, () => install(ctx, plan, !isUpgrade));
    await closeAnnouncement(result.toReboot?.length ? 'reboots-follow' : 'complete');
    await releaseTurn(ctx);
    const versionCheck = { effect: 'read', label: 'Read the installed versions' } as const;
    const versions = await ctx.step('versions', versionCheck, async ({ signal, table }) => {
      if (isUpgrade) table(UPGRADES).set(manager, { run: ctx.runId, isDone: limit === undefined });
      return (await new ManagerQuery(ctx, manager, signal).versions()).map(
        (version) => `Installed: ${version}`,
      );
    });
    const report = (next: string) => ctx.report(reportUpgrade({ ...result, manager, versions }, next));
    report('To reboot the hypervisors that need it, run: nightshift run reboot-hypervisors');
    await rollServicesAfterUpdate(ctx);
    if (result.toReboot !== undefined) report(await startCampaign(ctx, result.toReboot));
    if (isUpgrade && limit !== undefined)
      await withFailureHeadline(ctx, 'Only the hosts within the limit are known to be upgraded.', () =>
        assertNoHostIsLeft(ctx, manager, result.effects),
      );
  },
});

/** Runs the commands, and fails unless they have updated the services. */
async function install(ctx: Ctx, plan: Plan, isFix: boolean) {
  const before = await readImagesBefore(ctx, plan);
  let effects: readonly ServiceEffect[] = [];
  const done = await runPlan(ctx, plan, {
    async afterServices(plays) {
      effects = await verifyContainers(ctx, plan.manager, { before, done: plays, isFix });
    },
  });
  const updatedHosts = new Set(
    effects.flatMap(({ kind, hosts }) => (kind === 'replaced' ? hosts : [])).map(shortName),
  );
  // If no container is known to have been replaced, all planned hypervisors remain candidates for a reboot.
  const toReboot = plan.reboots?.hypervisors.filter(
    (name) => updatedHosts.size === 0 || updatedHosts.has(shortName(name)),
  );
  return { done, effects, toReboot };
}

async function withReboots(ctx: Ctx, plan: OsismPlan, signal: AbortSignal): Promise<Plan> {
  const nodes = await new ManagerQuery(ctx, plan.manager, signal).hosts(
    quoteForWorker(ctx.options.limit ?? 'all'),
  );
  const reboots = await checkCampaign(ctx, nodes);
  return { ...plan, reboots, notes: [...plan.notes, describeCampaign(reboots)] };
}

/**
 * If two runs are started, the second run waits for the first run, and has nothing to do if the first run succeeded.
 * Throws a permanent error if the first run failed, because an operator has to investigate before another upgrade
 * starts.
 */
async function wasUpgradedMeanwhile(ctx: Ctx, manager: string): Promise<boolean> {
  const options = { effect: 'read', label: 'Look up the previous upgrade' } as const;
  const lastEndedRun = await ctx.step('last upgrade', options, async ({ table, hasEnded }) => {
    const last = await table(UPGRADES).get(manager);
    return last !== undefined && (await hasEnded(last.run)) ? last.run : null;
  });
  await ctx.lease(`upgrade of ${manager}`, 'upgrading the cloud');
  const recheck = { effect: 'read', label: 'Check whether another run has upgraded the cloud' } as const;
  return ctx.step('last upgrade since', recheck, async ({ table, resumed }) => {
    const last = await table(UPGRADES).get(manager);
    const hasOtherRunStarted = last !== undefined && last.run !== lastEndedRun;
    if (hasOtherRunStarted && last.isDone) return true;
    if (hasOtherRunStarted && !resumed)
      throw new PermanentError(
        `nothing was started, because this run was waiting for another upgrade, which did not finish on all hosts. To see how to continue that upgrade, run \`nightshift show ${last.run}\``,
      );
    table(UPGRADES).set(manager, { run: ctx.runId, isDone: false });
    return false;
  });
}

async function planUpgrade(ctx: Ctx, signal: AbortSignal): Promise<OsismPlan> {
  const osism = requireOsism(ctx);
  const { manager } = osism;
  const { from, limit } = ctx.options;
  const sequence = await osism.sequence();
  const listed = sequence.commands.map(buildCommand);
  const startIndex =
    from === undefined ? 0 : listed.findIndex(({ role, name }) => [role, name].includes(from));
  if (startIndex < 0) {
    const names = listed.map(({ role, name }) => role ?? name);
    throw new PermanentError(
      `the option from=${from} names an ${didYouMeanMessage('command', from ?? '', names)}`,
    );
  }
  const query = new ManagerQuery(ctx, manager, signal);
  const remaining = listUpgradeCommands({
    ...sequence,
    commands: sequence.commands.slice(startIndex),
  });
  const optionalRoles = remaining.flatMap(({ when, role }) => (when === 'deployed' && role ? role : []));
  const deployed =
    optionalRoles.length === 0 ? undefined : await query.askNodes(deploymentProbe(optionalRoles), limit);
  const commands = whereDeployed(remaining, deployed?.answers ?? {}).map((command) =>
    withLimit(command, limit),
  );
  const notes = sequence.before.map((line) => `Before you start: ${line}`);
  if (deployed?.fault !== undefined)
    notes.push(`Warning: ${formatList(optionalRoles)} will be skipped, because ${deployed.fault}`);
  return checkOsismPlan({ manager, commands, notes }, await query.survey(commands));
}

async function planFix(ctx: Ctx, signal: AbortSignal): Promise<OsismPlan> {
  const { manager } = requireOsism(ctx);
  const { advisory, limit, syncConfiguration } = ctx.options;
  const fixes = advisory === undefined ? [] : await readAdvisory(ctx, advisory, signal);
  const services = [...new Set([...ctx.options.services, ...fixes.map(({ image }) => findRole(image))])];
  const sync = syncConfiguration ? [buildCommand({ apply: 'configuration' })] : [];
  const commands = [...sync, ...listFixCommands(services, limit, fixes)];
  const survey = await new ManagerQuery(ctx, manager, signal).survey(commands);
  const notes = formatTags(survey.tags, services).map((line) => `Image tags for ${line}`);
  if (advisory !== undefined)
    notes.push(
      `Before you start: read ${advisory}. This job only handles the images and tags in that advisory.`,
    );
  return checkOsismPlan({ manager, commands, notes }, survey);
}

async function readAdvisory(ctx: Ctx, advisory: string, signal: AbortSignal): Promise<readonly FixedTag[]> {
  const page = await fetchAdvisory(ctx, advisory, signal);
  const fixes = parseFixedTags(page.trimStart().startsWith('<') ? readHtml(page).text : page);
  // The page is not trusted to name a role that the option services would refuse.
  if (fixes.length > 0 && fixes.every(({ image }) => Role.safeParse(findRole(image)).success)) return fixes;
  throw new PermanentError(
    `${advisory} does not say which image tags to set. Read the advisory, and list the affected services in the option \`services\``,
  );
}
