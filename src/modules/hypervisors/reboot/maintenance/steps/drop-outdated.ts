/**
 * Ends a maintenance that a restore of Redis has brought back, without acting on it. It may have been changed or called off
 * in the time that was lost, and its owners may have been told so. What it has done to its hosts remains as orphans.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { asTyped } from '../../../../../common/text/shell-quote.ts';
import { type EpochMs, toIso } from '../../../../../common/time/instant.ts';
import { STANDING_RUNS } from '../../../../../core/engine/runs/standing-runs.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { formatSet, listWords } from '../../../names/maintenance-name.ts';
import { maintenanceNoun } from '../../../names/work.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  listOpenHosts,
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type Maintenance,
  type Outage,
  withChanges,
} from '../../../tables/maintenances.ts';
import { holdSource, readMaintenances } from '../../../tables/read-holds.ts';
import { finishRow } from './stored-row.ts';

/** Fails the run if operators may be counting on the outage, so that `status` shows it. */
export async function dropIfOutdated(ctx: Ctx, run: string): Promise<void> {
  const key = 'check that the maintenance is in force';
  const alarm = await ctx.step<string | null>(key, { effect: 'idempotent' }, async (scope) => {
    const { table } = scope;
    if ((await table(STANDING_RUNS).get(run)) !== 'outdated') return null;
    const stored = await table(MAINTENANCES).get(run);
    const row = stored && withChanges(stored, (await table(MAINTENANCE_CHANGES).all()).values());
    const plannedAgain = (await readMaintenances(holdSource(scope)))
      .filter((other) => other.reason === row?.reason || other.outage?.from === row?.outage?.from)
      .flatMap(listOpenHosts);
    await finishRow(scope, run, 'Redis has lost data, so it may have been out of date');
    if (row?.outage === undefined || listOpenHosts(row).every((name) => plannedAgain.includes(name)))
      return null;

    const subject = `The ${maintenanceNoun(row)} of ${formatSet(row.name)} is no longer planned`;
    const headline = `${subject}, because Redis has lost data`;
    const { report, command } = describeDrop(row, row.outage, scope.now().getTime());
    ctx.report({ headline: `${headline}.`, ...report });
    const mail = operatorMail(ctx, subject, { headline: `${headline}.`, ...report });
    if (ctx.operators.length > 0) scope.mail('outdated', { ...mail, reportsFailure: true });
    return command === undefined ? headline : `${headline}. If it still takes place, run: ${command}`;
  });
  if (alarm !== null) throw new PermanentError(alarm);
}

function describeDrop(row: Maintenance, outage: Outage, now: EpochMs) {
  const command = now < outage.from ? formatCommand(row, outage) : undefined;
  const why = `The ${maintenanceNoun(row)} may have been changed or called off since the backup, so Nightshift will neither stop nor start any server for it.`;
  const orphans = {
    text:
      command === undefined && !outage.isFinal
        ? 'Return its hypervisors to service once they are back. Servers that have lost power must be started by hand.'
        : 'Return any hypervisors that it has already disabled to service.',
    actions: [{ label: 'To list them', command: 'nightshift orphan list' }],
  };
  const text = 'If it still takes place, repeat your command. Owners then get a new notice.';
  const items =
    command === undefined
      ? [orphans]
      : [orphans, { text, actions: [{ label: 'To plan it again', command }] }];
  return {
    command,
    report: {
      sections: [
        { key: 'why', text: why },
        { key: 'next', items },
      ],
    },
  };
}

function formatCommand({ name, until, reason }: Maintenance, outage: Outage): string {
  const formatTime = (at: EpochMs): string => `${toIso(at).slice(0, 16)}Z`;
  const period = outage.isFinal
    ? ['--by', formatTime(outage.from)]
    : ['--from', formatTime(outage.from), '--until', formatTime(until!)];
  return asTyped([
    'nightshift',
    'drain',
    ...listWords(name),
    ...period,
    '--reason',
    reason,
    ...outage.commands.flatMap(({ run }) => ['--exec', run[1] === '-c' ? run[2]! : asTyped(run)]),
    ...(outage.stopServers ? ['--stop-servers'] : []),
    ...(outage.ignoreLimits ? ['--ignore-limits'] : []),
    ...(outage.outsideWindow ? ['--outside-window'] : []),
    '--go',
  ]);
}
