/** Upgrades a Backend.AI cluster by one release. All its components are down meanwhile. */

import { isPermanent, messageOf, PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { StepScope } from '../../../core/context.ts';
import { asRoot } from '../../../core/hosts/as-root.ts';
import { describeRefusal } from '../../../core/reports/refusal.ts';
import { isCancelled, tryStep } from '../../../core/steps/try-step.ts';
import {
  formatParts,
  type InstalledComponent,
  type InstalledPart,
  isSamePart,
  type PythonEnvironment,
  releaseOf,
} from '../backend-ai.ts';
import type { PathForecast } from '../forecast.ts';
import { describeHealthFaults } from '../health.ts';
import { downMs, manualStepsQuestion } from '../messages.ts';
import { environmentsAt, replacesWsproxy } from '../replacements.ts';
import type { Hop } from '../upgrade-path.ts';
import {
  type Ctx,
  managerOf,
  onEach,
  outputOf,
  partsAt,
  runLong,
  SUBJECT,
  unitOf,
} from './ask-backend-ai.ts';
import { awaitSessions, hasNewSessions, type SessionDrain } from './await-sessions.ts';
import { awaitAnswers, findUnreachable } from './check-backend-ai-health.ts';
import { inspectParts, LONG_READ, pipInstallCommand } from './inspect-backend-ai.ts';
import { type AppProxyMigration, migrateAppProxy, planAppProxy } from './migrate-app-proxy.ts';
import { assertMigratable, migrate } from './migrate-backend-ai.ts';

export interface Upgrade extends SessionDrain {
  readonly published: readonly string[];
  /** What was installed when the run began. */
  readonly parts: readonly InstalledPart[];
  readonly forecast: PathForecast;
  /** Manual steps, to be done once everything is stopped. */
  readonly byHand: readonly string[];
  /** `byHand` includes a downgrade of the database. */
  readonly needsDowngrade: boolean;
  /** If set, `byHand` includes new Python environments, so the old release is no longer installed afterwards. */
  readonly python: string | null;
}

type Checked = {
  /** Components whose health URL was unreachable before the upgrade. Only their systemd state is checked afterwards. */
  readonly unasked: readonly InstalledComponent[];
  /** Absent if the app-proxy database stays as it is. */
  readonly appProxy?: AppProxyMigration;
};

const UNITS = { effect: 'idempotent', timeoutMs: 30 * 60_000 } as const;

/**
 * Waits for the window and for compute sessions to end, then stops everything, upgrades it and starts it again.
 *
 * If something fails before the new release is installed, the old one is started again. After that there is no automatic
 * way back: the run fails at the step that needs a person, and continues there when it is resumed. Returns the parts
 * that could not be asked for their health.
 */
export async function upgradeOnce(ctx: Ctx, upgrade: Upgrade): Promise<readonly InstalledComponent[]> {
  const { hop, published, parts } = upgrade;
  const { to } = hop;
  // `had` lists the Alembic revisions that the database had before the upgrade.
  const { had, unasked, appProxy } = await stopWhenIdle(ctx, upgrade);
  await restartOnFailure(ctx, hop, unasked, () => prepare(ctx, upgrade));
  await whileDown(hop, async () => {
    await install(ctx, to, environmentsAt(to, partsAt(ctx, to), parts));
    await migrate(ctx, { hop, published, had }, upgrade.forecast.hops[to]!.pauses);
    if (appProxy !== undefined) await migrateAppProxy(ctx, to, appProxy);
    await start(ctx, `${to}: start`, { release: to, unasked });
  });
  ctx.note({ subject: SUBJECT, verdict: 'done', why: `all components are running ${to}` });
  return unasked;
}

/** Waits again if a session starts at the last moment, which a frozen manager allows since 26.4. */
async function stopWhenIdle(
  ctx: Ctx,
  upgrade: Upgrade,
): Promise<Checked & { readonly had: readonly string[] }> {
  const { hop } = upgrade;
  for (let attempt = 1; ; attempt += 1) {
    const prefix = attempt === 1 ? hop.to : `${hop.to}, attempt ${attempt}`;
    await awaitSessions(ctx, prefix, upgrade);
    const had = await recheckInstallation(ctx, `${prefix}: look again`, upgrade);
    const checked = await checkComponents(ctx, `${prefix}: check the components`, upgrade);
    const outcome = await restartOnFailure(ctx, hop, checked.unasked, () =>
      stop(ctx, `${prefix}: stop`, upgrade),
    );
    if (outcome !== 'busy') return { ...checked, had };
  }
}

function stop(ctx: Ctx, key: string, upgrade: Upgrade): Promise<'busy' | 'stopped'> {
  return ctx.step(key, { ...UNITS, disruptive: true, label: 'Stop all components' }, async (scope) => {
    if (await hasNewSessions(ctx, scope, upgrade)) {
      scope.skipped('a compute session has just started');
      return 'busy';
    }
    await ctx.handback.write(SUBJECT, formatRollbackCommands(ctx, upgrade));
    await systemctl(ctx, 'stop', upgrade.hop.from, scope);
    return 'stopped';
  });
}

async function checkComponents(ctx: Ctx, key: string, { hop, forecast }: Upgrade): Promise<Checked> {
  const parts = partsAt(ctx, hop.from);
  return ctx.step(key, { ...LONG_READ, label: 'Check the components' }, async (scope): Promise<Checked> => {
    const unasked = (await findUnreachable(ctx, scope, parts, forecast.unreachable)).map(({ part }) => part);
    if (forecast.hops[hop.to]!.revisions.appProxy === 0) return { unasked };
    return { unasked, appProxy: await planAppProxy(ctx, scope, hop) };
  });
}

/**
 * Repeats the checks, because the run may have waited for an answer and a window since it was planned. Returns the history
 * of the database. Permanent error if it cannot be migrated.
 */
function recheckInstallation(
  ctx: Ctx,
  key: string,
  { hop, published, needsDowngrade }: Upgrade,
): Promise<readonly string[]> {
  const { from, to } = hop;
  const label = 'Check the installed release and the database';
  return ctx.step(key, { ...LONG_READ, label }, async (scope) => {
    const installed = releaseOf(await inspectParts(ctx, scope, partsAt(ctx, from)));
    if ('refused' in installed)
      throw new PermanentError(joinClauses(`the upgrade to ${to} was not started`, installed.refused));
    if (installed.release !== from)
      throw new PermanentError(
        `the upgrade to ${to} was not started. It was planned from ${from}, but ${installed.release} is now installed`,
      );
    return assertMigratable(ctx, scope, { hop, published, willDowngrade: needsDowngrade });
  });
}

/** The backup and the manual steps. */
async function prepare(ctx: Ctx, upgrade: Upgrade): Promise<void> {
  const { from, to } = upgrade.hop;
  const downtimeNote = `Backend.AI is down for the upgrade from ${from} to ${to}. The handback folder of the state directory has the commands to roll back without Nightshift`;
  ctx.note({ subject: SUBJECT, verdict: 'stands still', why: downtimeNote });
  const backupCommand = { host: managerOf(ctx).host, argv: ctx.options.backup };
  const lastLine = (await runLong(ctx, `${to}: back up the database`, backupCommand)).at(-1) ?? 'no output';
  ctx.note({
    subject: SUBJECT,
    verdict: 'stands still',
    why: `${downtimeNote}. The database has been backed up: ${lastLine}`,
  });
  if (upgrade.byHand.length > 0) await awaitManualSteps(ctx, upgrade);
}

/** Starts the old release again if `act` fails. */
async function restartOnFailure<T>(
  ctx: Ctx,
  hop: Hop,
  unasked: readonly InstalledComponent[],
  act: () => Promise<T>,
): Promise<T> {
  const { from, to } = hop;
  try {
    return await act();
  } catch (error) {
    if (!isPermanent(error)) throw error;
    await whileDown(hop, () => start(ctx, `${to}: start ${from} again`, { release: from, unasked }));
    const why = `nothing was installed, and all components are running ${from} again`;
    ctx.note({ subject: SUBJECT, verdict: 'given back', why });
    throw isCancelled(error) ? error : new PermanentError(joinClauses(messageOf(error), why));
  }
}

async function awaitManualSteps(
  ctx: Ctx,
  { hop, parts, byHand, needsDowngrade, python, published }: Upgrade,
): Promise<void> {
  const question = manualStepsQuestion(hop, byHand);
  const withinMs = downMs(hop, ctx.options);
  const key = `${hop.to}: by hand`;
  const about = parts.map(({ component, host }) => `${component} on ${host}`);
  const answered = await ctx.approval(key, { ...question, about, withinMs, otherwise: 'no' });
  if (answered.answer === 'no')
    throw new PermanentError(`the manual steps were not confirmed. ${describeRefusal(answered)}`);
  const label = 'Make sure that all components are still stopped';
  // The person, or a reboot of a host, may have started something.
  await ctx.step(`${hop.to}: stop again`, { ...UNITS, label }, async (scope) => {
    await systemctl(ctx, 'stop', hop.from, scope);
    if (replacesWsproxy(ctx.options.components, hop)) {
      // These fail if a new component lacks its environment or its unit.
      await inspectParts(ctx, scope, partsAt(ctx, hop.to));
      await systemctl(ctx, 'stop', hop.to, scope);
    }
    // Verifying a manual downgrade of the database takes the old release, which new Python environments lack.
    const isOldReleaseInstalled = python === null;
    if (!needsDowngrade || !isOldReleaseInstalled) return;
    await assertMigratable(ctx, scope, { hop, published, willDowngrade: false });
  });
}

/** Adds the state of Backend.AI to permanent errors of `act`. */
async function whileDown({ from, to }: Hop, act: () => Promise<void>): Promise<void> {
  try {
    await act();
  } catch (error) {
    // Rethrows the same error, because it names the step at which the run is resumed.
    if (error instanceof Error && isPermanent(error))
      error.message = joinClauses(
        `the upgrade from ${from} to ${to} failed, and Backend.AI is completely or partly down`,
        'To roll back, see the handback folder of the state directory',
        error.message,
      );
    throw error;
  }
}

/** Installs everywhere, even if one installation fails. */
async function install(ctx: Ctx, release: string, environments: readonly PythonEnvironment[]): Promise<void> {
  const outcomes = await onEach(environments, (environment) => {
    const key = `${release}: install ${environment.packages.join(' ')} on ${environment.host}`;
    return tryStep(() =>
      runLong(ctx, key, { host: environment.host, argv: pipInstallCommand(ctx, environment, { release }) }),
    );
  });
  for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
}

/** Permanent error if a component does not run this release, does not keep running, or does not answer. */
async function start(
  ctx: Ctx,
  key: string,
  { release, unasked }: { readonly release: string; readonly unasked: readonly InstalledComponent[] },
): Promise<void> {
  await ctx.step(key, { ...UNITS, label: `Start the components of ${release}` }, async (scope) => {
    await systemctl(ctx, 'start', release, scope);
    // Resets the counters of automatic restarts.
    await systemctl(ctx, 'reset-failed', release, scope);
    await scope.timers.pause(ctx.options.settleSeconds * 1000, scope.signal);
    const parts = partsAt(ctx, release);
    const asked = parts.filter((part) => !unasked.some((one) => isSamePart(one, part)));
    const healthFaults = await awaitAnswers(ctx, scope, asked);
    const seen = await inspectParts(ctx, scope, parts);
    const unhealthy = seen.filter((part) => !part.isSteady || part.release !== release);
    const first = unhealthy[0] ?? healthFaults[0]?.part;
    if (first !== undefined) {
      const lead = (parts: string): string =>
        `these components are unhealthy after starting ${release}: ${parts}`;
      const problem =
        unhealthy.length > 0 ? lead(formatParts(unhealthy)) : describeHealthFaults(lead, healthFaults);
      throw new PermanentError(
        `${problem}. For details, run journalctl --unit ${unitOf(first)} on ${first.host}`,
      );
    }
    await ctx.handback.clear(SUBJECT, { writtenBy: 'any run' });
  });
}

/** Component by component in order, each on all its hosts. Continues with the others if one fails. */
async function systemctl(
  ctx: Ctx,
  verb: 'start' | 'stop' | 'reset-failed',
  release: string,
  scope: StepScope,
): Promise<void> {
  const errors: unknown[] = [];
  const kinds = [...Map.groupBy(partsAt(ctx, release), ({ component }) => component).values()];
  for (const parts of verb === 'stop' ? kinds.toReversed() : kinds)
    await onEach(parts, async (part) => {
      try {
        await outputOf(ctx, { host: part.host, argv: asRoot(['systemctl', verb, unitOf(part)]), scope });
      } catch (error) {
        scope.signal.throwIfAborted();
        errors.push(error);
      }
    });
  if (errors.length > 0) throw errors[0];
}

/** Commands that bring the old release back, whatever has been done until then. */
function formatRollbackCommands(ctx: Ctx, { hop: { from, to }, parts }: Upgrade): readonly string[] {
  const environments = environmentsAt(from, partsAt(ctx, from), parts);
  const units = partsAt(ctx, from).map((part) => `ssh ${part.host} sudo systemctl start ${unitOf(part)}`);
  return [
    `# Backend.AI is down for the upgrade from ${from} to ${to}. If ${to} is already installed on any host, reinstall ${from}:`,
    ...environments.map(
      (environment) =>
        `ssh ${environment.host} ${pipInstallCommand(ctx, environment, { release: from }).join(' ')}`,
    ),
    `# If ${to} has already changed a database, restore that database from the latest backup. Then start the components:`,
    ...units,
  ];
}
