/** Ends a rolling update by comparing what was requested with what the machines show. */

import { PermanentError } from '../../../common/errors.ts';
import { formatCount, formatList } from '../../../common/format.ts';
import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import type { Context } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { operatorMail } from '../../../core/reports/operator-mail.ts';
import { addSections, type StructuredReport } from '../../../core/reports/report.ts';
import { whyMailIsDue } from '../../hypervisors/outlook/fleet/reminders.ts';
import { nightOf } from '../../hypervisors/tables/nights.ts';
import { leftOutSection } from '../../hypervisors/updates/install/left-out.ts';
import { selectedSnapshot, whyNotOn } from '../../hypervisors/updates/snapshots/package-snapshot.ts';
import type { RollSettings } from '../roll-options.ts';
import { listClusterMembers, type SkippedMachine } from '../rolling.ts';
import type { HeldMachine } from '../rolling-order.ts';
import { describeRolled, describeSkippedWork } from '../rolling-report.ts';
import { inspectSnapshots } from './inspect-packages.ts';
import type { WithPrepared } from './install-packages.ts';
import { assertNoneOverdue } from './late-machines.ts';
import { isFollowUp, recordFollowers } from './member-trials.ts';
import { readClaims } from './plan-services.ts';
import type { Rolled } from './roll-services.ts';

type Ctx = Context<RollSettings> & WithPrepared;

/** By machine that stays unpatched: the latest night whose mail named it, as in `2026-11-24`. */
const REPORTED_MACHINES = defineTable<string>('reported-machines');

/** Reports the result. Throws a permanent error if a machine lacks its packages or the requested snapshot. */
export async function concludeRolling(ctx: Ctx, rolled: Rolled): Promise<void> {
  const { done, plan, stopped } = rolled;
  const { late } = plan;
  await recordFollowers(ctx, plan);
  const onWrongSnapshot = await findOnWrongSnapshot(ctx, rolled);
  const lacking = [...new Set([...late, ...onWrongSnapshot].map(({ name }) => name))];
  const { prepared = {} } = ctx;
  const downloads = Object.entries(prepared).map(([name, { unfetched }]) => ({ name, unfetched }));
  const report = addSections(
    describeRolled({ done, plan, lacking, stopped }),
    leftOutSection(prepared, downloads),
  );
  ctx.report(report);
  assertNoneOverdue(late);
  if (onWrongSnapshot.length > 0)
    throw new PermanentError(
      `${reasonsByName((names) => `the requested snapshot ${ctx.options.snapshot} is not in use on ${names}`, onWrongSnapshot)}. Check \`snapshotProbe\` and the report of this run, then start a new run`,
    );
  assertNoneCutOff(plan.held, prepared);
  await remindOperators(ctx, plan.held, report);
}

/** The other machines have had their turns, but a script must not take a dead mirror for a success. */
function assertNoneCutOff(skipped: readonly SkippedMachine[], prepared: NonNullable<Ctx['prepared']>): void {
  const names = skipped
    .map(({ name }) => name)
    .filter((name) => (prepared[name]?.whyUnprepared ?? prepared[name]?.leftOut?.repository) !== undefined);
  if (names.length > 0)
    throw new PermanentError(
      `${formatList(names)} could not get all updates. Repair the repository that the report names, then start a new run`,
    );
}

/** Operators hear of a machine that stays unpatched when that begins, and then every week. They know of their own claims. */
async function remindOperators(
  ctx: Ctx,
  skipped: readonly SkippedMachine[],
  report: StructuredReport,
): Promise<void> {
  if (ctx.operators.length === 0) return;
  await ctx.step('check for a reminder', { effect: 'read' }, async (scope) => {
    const whyClaimed = await readClaims(ctx, scope);
    const machines = listClusterMembers(ctx.options.clusters);
    const stuck = machines.filter(
      (name) => skipped.some((machine) => machine.name === name) && !whyClaimed(name),
    );
    const rows = scope.table(REPORTED_MACHINES);
    const reported = await rows.all();
    // A run that ignores kernels cannot tell that an obstacle is gone.
    const freed = ctx.options.restartsOnly ? [] : machines.filter((name) => !stuck.includes(name));
    for (const name of freed) rows.delete(name);
    const night = nightOf(scope.now(), ctx.zone);
    const mailReason = whyMailIsDue(
      stuck.map((name) => reported.get(name)),
      night,
    );
    if (mailReason === undefined) return;
    for (const name of stuck) rows.set(name, night);
    const state = `${mailReason === 'reminder' ? 'still ' : ''}cannot be ${describeSkippedWork(skipped, stuck)}`;
    const subject = [
      `${formatList(stuck, 3)} ${state}`,
      `${formatCount(stuck.length, 'machine')} ${state}`,
    ] as const;
    scope.mail('report', operatorMail(ctx, subject, report));
  });
}

/** Leaves out the machines that an operator has claimed, and those whose turn comes in another run. */
async function findOnWrongSnapshot(
  ctx: Ctx,
  { done, plan, stopped }: Rolled,
): Promise<readonly HeldMachine[]> {
  const snapshot = selectedSnapshot(ctx.options);
  if (snapshot === undefined) return [];
  const unstarted = stopped === undefined ? [] : [...plan.order, ...plan.waits, ...plan.late];
  const postponed = [...unstarted, ...(plan.followers ?? [])];
  const isLeftAlone = (name: string): boolean =>
    isFollowUp(ctx) && !done.some((action) => action.name === name);
  const label = 'Check that the machines use the requested snapshot';
  return ctx.step('compare snapshots', { effect: 'read', label }, async (scope) => {
    const whyClaimed = await readClaims(ctx, scope);
    return Object.entries(await inspectSnapshots(ctx, scope)).flatMap(([name, locked]) => {
      const why = whyNotOn(locked, snapshot);
      const isExcused = whyClaimed(name) !== undefined || postponed.some((machine) => machine.name === name);
      return why === undefined || isExcused || isLeftAlone(name) ? [] : [{ name, why }];
    });
  });
}
