/**
 * Checks a plan of OSISM commands against the manager and runs it. The check is repeated after each change to the
 * manager.
 */

import { PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { withFailureHeadline } from '../../../core/steps/failure-headline.ts';
import { type Comparison, compareWithSurvey, prepare, whyQueuesStay } from '../checks.ts';
import type { OsismCommand, OsismPlan } from '../osism.ts';
import type { OsismSettings } from '../osism-options.ts';
import type { Survey } from '../survey.ts';
import { awaitTurn, runOsismCommand } from './run-osism-command.ts';
import { ManagerQuery } from './survey-osism.ts';

const WARNING = 'Warning: the run will stop unless one of its earlier commands fixes the following problem';

/** Throws a permanent error if a command cannot work. `notes` are added to what the comparison has found. */
export function checkOsismPlan({ manager, commands, notes }: OsismPlan, survey: Survey): OsismPlan {
  const {
    warnings,
    unchecked,
    skipped: skipReasons,
  } = assertNoProblems(manager, compareWithSurvey(commands, survey));
  const commandsBySkipReason = Map.groupBy(commands, (_, index) => skipReasons[index]);
  const skipNotes = [...commandsBySkipReason].flatMap(([why, group]) => {
    const names = formatList(group.map(({ name }) => name));
    return why ? joinClauses(`${names} will be skipped unless the configuration changes`, why) : [];
  });
  const keptQueues = commands.flatMap((command, index) => {
    const why = skipReasons[index] ? undefined : whyQueuesStay(command, commands.slice(0, index));
    return why === undefined ? [] : joinClauses(`${command.name} will be skipped`, why);
  });
  return {
    manager,
    commands: prepare(commands, survey),
    notes: [
      ...survey.versions.map((version) => `Installed: ${version}`),
      ...warnings.map((why) => joinClauses(WARNING, why)),
      ...unchecked.map((what) => `Could not check ${what}`),
      ...skipNotes,
      ...keptQueues,
      ...notes,
    ],
  };
}

interface PlanHooks {
  /** Called just before a command starts. It may give a reason not to start it. */
  readonly guard?: (command: OsismCommand, scope: StepScope) => Promise<string | undefined>;
  /** Called when the services are updated, before a later command can remove unused images. */
  readonly afterServices?: (done: readonly OsismCommand[]) => Promise<void>;
}

/** Runs the commands in order, and returns those that were not left out. */
export async function runPlan(
  ctx: Context<OsismSettings>,
  { manager, commands }: OsismPlan,
  { guard, afterServices }: PlanHooks = {},
): Promise<readonly OsismCommand[]> {
  const done: OsismCommand[] = [];
  const lastServiceCommand = commands.findLast(({ replacesContainers }) => replacesContainers);
  // Each survey of the manager replaces these reasons. A command without a reason is run.
  let skipReasonByCommand = new Map<OsismCommand, string | null | undefined>();

  async function runUnlessSkipped(command: OsismCommand, index: number): Promise<void> {
    const key = `${index + 1} ${command.name}`;
    // A new survey may find that a skipped command is needed after all.
    const mayRun = command.surveyFirst || !skipReasonByCommand.get(command);
    // The survey has to wait for the lock, too, because OSISM lists no roles while it is locked.
    if (mayRun) await awaitTurn(ctx, key, manager);
    if (command.surveyFirst) {
      const remainingCommands = commands.slice(index);
      const options = { effect: 'read', label: 'Check the remaining commands against the manager' } as const;
      const reasons = await ctx.step(`survey before ${key}`, options, async ({ signal }) => {
        const survey = await new ManagerQuery(ctx, manager, signal).survey(remainingCommands);
        return assertNoProblems(manager, compareWithSurvey(remainingCommands, survey)).skipped;
      });
      skipReasonByCommand = new Map(
        remainingCommands.map((remaining, position) => [remaining, reasons[position]]),
      );
    }
    const why =
      skipReasonByCommand.get(command) ?? (ctx.hasBegun(key) ? undefined : whyQueuesStay(command, done));
    if (why) {
      ctx.note({ subject: `command ${command.name}`, verdict: 'skipped', why });
    } else {
      await runOsismCommand(ctx, key, manager, {
        ...command,
        label: `Run command ${index + 1}: ${command.name}`,
        whyNot: (scope) => guard?.(command, scope),
      });
      done.push(command);
    }
  }

  for (const [index, command] of commands.entries()) {
    ctx.progress(index, commands.length, 'commands');
    const headline = `The run stopped at "${command.name}", which is command ${index + 1} of ${commands.length} on ${manager}.`;
    await withFailureHeadline(ctx, headline, () => runUnlessSkipped(command, index));
    if (command === lastServiceCommand) await afterServices?.(done);
  }
  ctx.progress(commands.length, commands.length, 'commands');
  return done;
}

function assertNoProblems(manager: string, comparison: Comparison): Comparison {
  const { problems } = comparison;
  if (problems.length > 0)
    throw new PermanentError(joinClauses(`the run cannot continue on ${manager}`, ...problems));
  return comparison;
}
