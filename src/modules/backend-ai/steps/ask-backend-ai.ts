/** Runs commands on the hosts of a Backend.AI cluster, as the right user. */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { PermanentError } from '../../../common/errors.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import type { CommandResult } from '../../../core/hosts/host.ts';
import { lastWords } from '../../../core/hosts/host.ts';
import { runRemotely } from '../../../core/steps/remote-command.ts';
import { COMPONENTS, type InstalledComponent, listInstalledComponents } from '../backend-ai.ts';
import { componentsAt } from '../replacements.ts';
import type { BackendAiSettings } from '../upgrade-options.ts';

export type Ctx = Context<BackendAiSettings>;

export interface HostCommand {
  readonly host: string;
  readonly argv: readonly string[];
  readonly scope: StepScope;
}

/** Subject of the notes, and name of the handback file. */
export const SUBJECT = 'Backend.AI';

const ASK_MS = 5 * 60_000;
/** After this time a person has to look at the command. */
const WORK_MINUTES = 120;
/** Jump hosts limit the number of simultaneous connections. */
const AT_ONCE = 8;

/** Runs a short command. */
export function runShort(
  ctx: Ctx,
  { host, argv, scope }: HostCommand,
  timeoutMs = ASK_MS,
): Promise<CommandResult> {
  return ctx.host(host).run(argv, { timeoutMs, signal: scope.signal });
}

/** Runs a short command and returns its output, without the trailing newline. Permanent error if it fails. */
export async function outputOf(ctx: Ctx, asked: HostCommand): Promise<string> {
  const answer = await runShort(ctx, asked);
  if (answer.exit === 0) return answer.stdout.trimEnd();
  throw new PermanentError(`${asked.host}: ${formatFailure(answer)}`);
}

/** The last error line of a command. Alembic prints its error to standard output. */
export function formatFailure(answer: CommandResult): string {
  return (
    /^\s*(FAILED: .*)/m.exec(answer.stdout)?.[1] ??
    lastWords({ ...answer, stdout: '' }) ??
    `the command exited with code ${answer.exit}`
  );
}

/**
 * Runs a long, repeatable command; resolves with its last lines of output. Neither a freeze nor a cancel stops it,
 * because everything is down by then and the way out is to complete the upgrade.
 */
export function runLong(
  ctx: Ctx,
  key: string,
  command: Omit<HostCommand, 'scope'> & { readonly label?: string },
): Promise<readonly string[]> {
  const how = { withinMinutes: WORK_MINUTES, disruptive: false, repeatable: true };
  return runRemotely(ctx, key, { ...command, ...how, pollMs: ctx.options.pollSeconds * 1000 });
}

export function onEach<T, R>(items: readonly T[], act: (item: T) => Promise<R>): Promise<readonly R[]> {
  return mapWithLimit(items, AT_ONCE, act);
}

export function asOwner({ options }: Ctx, argv: readonly string[]): readonly string[] {
  return options.user === undefined ? argv : ['sudo', '-nHu', options.user, ...argv];
}

/** A program in the environment of the manager, run in the folder with alembic.ini and the configuration. */
export function asManager(ctx: Ctx, program: string, args: readonly string[]): readonly string[] {
  const path = `${managerOf(ctx).environment}/bin/${program}`;
  return asOwner(ctx, ['env', `--chdir=${ctx.options.folder}`, path, ...args]);
}

/** The configured parts that this release has. */
export function partsAt({ options }: Ctx, release: string): readonly InstalledComponent[] {
  return listInstalledComponents(componentsAt(options.components, release), options.environment);
}

/** All configured parts, whichever release has them. */
export function partsIn({ options }: Ctx): readonly InstalledComponent[] {
  return listInstalledComponents(options.components, options.environment);
}

/** The manager from which the database is migrated. */
export function managerOf(ctx: Ctx): InstalledComponent {
  return partsIn(ctx)[0]!;
}

export function unitOf({ component }: InstalledComponent): string {
  return COMPONENTS[component].unit;
}
