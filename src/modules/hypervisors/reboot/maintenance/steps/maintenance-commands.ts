/** The commands of a maintenance. Each starts only while the hypervisor is empty, and is never repeated. */

import { codeOf, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { FROZEN } from '../../../../../core/engine/errors.ts';
import { commandText, formatCommandOn } from '../../../../../core/steps/detached-command.ts';
import { isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import {
  publishErasure,
  recordCommandEnd,
  withdrawErasure,
} from '../../../machine/compute-service/steps/publish-erasure.ts';
import { askBoot, askGuests } from '../../../machine/probes/steps/ask-host.ts';
import { runLongSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { placeholdersFor } from '../../../names/placeholders.ts';
import { whyGuardsRefuse, withoutUpdate } from '../../../obstacles/steps/ask-guards.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { fillCommand, type LongSiteCommand } from '../../../options/site-command.ts';
import { markAsErased } from '../../../tables/disable-reason.ts';
import { ERASURES } from '../../../tables/erasures.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import { type ExpectedHost } from '../../boot-checks/post-reboot-checks.ts';
import { askCommand } from '../../boot-checks/steps/check-command.ts';
import { type PausedSystems, renewPauses } from '../../hold-off/steps/pause-other-systems.ts';
import { whyNotEmpty } from '../../steps/readiness/confirm-empty.ts';
import { checkData } from './check-data.ts';
import { drainMandate } from './plan-maintenance.ts';
import { changeHost } from './stored-row.ts';

/** Why the command with this index must not start. */
type WhyNot = (scope: StepScope, index: number) => Promise<string | undefined>;

/** The step that follows the commands. */
export const STORE_KEY = 'store the maintenance';

interface Drained {
  readonly expected: ExpectedHost;
  readonly paused: PausedSystems;
}

/** For a drain without a date. Stops at the first command that fails or is cancelled, and returns its error. */
export async function runCommands(ctx: Ctx, name: string, drained: Drained): Promise<Error | undefined> {
  const commands = commandsFor(ctx.options.commands, name);
  const whyNot: WhyNot = async (scope, index) =>
    (await renewPauses(ctx, name, {
      paused: drained.paused,
      scope,
      forMinutes: commands[index]!.withinMinutes,
    })) ??
    (await whyNotEmpty(ctx, name, scope))?.facts.finding ??
    (await checkData(ctx, scope, name, { isErased: index > 0 })).refusal ??
    (await publishErasure(ctx, scope, name)) ??
    (await whyGuardsRefuse(ctx, scope, { act: 'command', name, mandate: drainMandate(ctx) }));
  // Disarming would otherwise cancel the run, and that ends a maintenance before its time.
  const step: Ctx['step'] = (key, options, act) => ctx.step(key, { ...options, ifDisarmed: 'fail' }, act);
  const error = await runEach({ ...ctx, step }, commands, {
    keySuffix: '',
    whyNot,
    before: (key, command) => recordCommand(ctx, name, { ...drained, key, command }),
  });
  if (commands.length > 0) await recordEnd(ctx, name, error);
  return error;
}

function recordCommand(
  ctx: Ctx,
  name: string,
  { key, command, expected, paused }: Drained & { readonly key: string; readonly command: LongSiteCommand },
): Promise<void> {
  const options = { effect: 'idempotent', added: true, label: `Record the command for ${name}` } as const;
  return ctx.step(`record ${key}`, options, async (scope) => {
    const { table, now } = scope;
    // An earlier version of the job lacked this step, and may have finished the commands long ago.
    if (scope.journal().some((step) => step.key === STORE_KEY)) return;
    const erases = ctx.options.erases !== undefined;
    const { on: host, run: argv } = command;
    table(ERASURES).set(name, {
      kind: erases ? 'provision' : 'whileEmpty',
      run: ctx.runId,
      since: now().getTime(),
      reason: erases ? markAsErased(ctx.disableReason) : ctx.disableReason,
      command: { host, idempotencyKey: `${ctx.runId}/${key}`, text: commandText({ host, argv }) },
      expected: { ...expected },
      roles: paused.roles.known,
    });
  });
}

/** A command that is not known to have ended keeps its record, and so keeps the host disabled. */
function recordEnd(ctx: Ctx, name: string, error: Error | undefined): Promise<void> {
  const options = { effect: 'idempotent', added: true, label: 'Check that the commands have ended' } as const;
  return ctx.step('record the end of the commands', options, async (scope) => {
    const erasure = await scope.table(ERASURES).get(name);
    if (erasure?.run !== ctx.runId) return;
    const started = scope
      .journal()
      .filter(({ key, isBeforePoint }) => /^command \d+$/.test(key) && !isBeforePoint);
    if (started.length === 0) return withdrawErasure(ctx, scope, name);
    const last = started.at(-1)!;
    if (error !== undefined && last.state !== 'done') {
      const state = await askCommand(ctx, erasure, scope.signal);
      // A host that keeps no records has run the command over the connection, which has shown its failure.
      const hasFailedPlainly =
        last.state === 'failed' && erasure.kind === 'whileEmpty' && 'isUnrecorded' in state;
      if (state.kind !== 'ended' && !hasFailedPlainly) return;
    }
    return (erasure.kind === 'whileEmpty' ? withdrawErasure : recordCommandEnd)(ctx, scope, name);
  });
}

/** Runs the commands of an outage, if the host has become ready and has not had them. */
export async function runOutageCommands(
  ctx: Ctx,
  row: Maintenance,
  name: string,
  now: EpochMs,
): Promise<Maintenance> {
  const { commands, from } = row.outage!;
  const { stage, commandsAt } = row.hosts[name]!;
  if (commands.length === 0 || now < from || stage !== 'ready' || commandsAt !== undefined) return row;
  await changeHost(ctx, 'begin the commands', name, { stage: 'running-commands', commandsAt: now });
  const problem = await runOnReadyHost(ctx, name, commandsFor(commands, name));
  return changeHost(ctx, 'record the commands', name, {
    stage: problem === undefined ? 'ready' : 'not-ready',
    problem,
    commandFailure: problem,
  });
}

/** Returns what has gone wrong. Nova may be switched off by now, so only the host says whether it is empty. */
async function runOnReadyHost(
  ctx: Ctx,
  name: string,
  commands: readonly LongSiteCommand[],
): Promise<string | undefined> {
  const whyNot = async (scope: StepScope) => {
    const guests = await askGuests(ctx, name, ctx.options.listDomains, scope.signal);
    if (!guests.known) return guests.why;
    if (guests.domains.length + guests.processes > 0) return `${name} is no longer empty`;
    return whyGuardsRefuse(ctx, scope, { act: 'command', name, mandate: withoutUpdate('outage') });
  };
  const error = await runEach(ctx, commands, { keySuffix: ` for ${name}`, whyNot });
  if (error === undefined) return undefined;
  const options = { effect: 'read', label: `Check whether ${name} is off` } as const;
  const isOff = await ctx.step(
    `look whether ${name} is off`,
    options,
    async ({ signal }) => 'away' in (await askBoot(ctx, name, signal)),
  );
  return isOff ? undefined : joinClauses('a maintenance command has failed', error.message);
}

async function runEach(
  ctx: Ctx,
  commands: readonly LongSiteCommand[],
  {
    keySuffix,
    whyNot,
    before,
  }: { keySuffix: string; whyNot: WhyNot; before?: (key: string, command: LongSiteCommand) => Promise<void> },
): Promise<Error | undefined> {
  try {
    for (const [i, command] of commands.entries()) {
      const key = `command ${i + 1}${keySuffix}`;
      await before?.(key, command);
      const ran = await tryStep(() =>
        runLongSiteCommand(ctx, key, {
          hasPointOfNoReturn: true,
          ...command,
          whyNot: (scope) => whyNot(scope, i),
          orPlainly: true,
        }),
      );
      if (ran.ok) continue;
      if (codeOf(ran.error) !== FROZEN) return ran.error;
      // Whoever returns the host must know how far its commands have got.
      const what = `command ${i + 1} of ${commands.length}, ${formatCommandOn({ host: command.on, argv: command.run })},`;
      return new PermanentError(joinClauses(`${what} was not started`, ran.error.message));
    }
    return undefined;
  } catch (error) {
    if (isCancelled(error)) return error;
    throw error;
  }
}

export function commandsFor(commands: readonly LongSiteCommand[], name: string): LongSiteCommand[] {
  return commands.map((command) => fillCommand(command, placeholdersFor(name)));
}
