/**
 * Context of a command: the opened installation or Redis, the terminal, and the user. Always closed again. Every
 * command loads this file, so the engine, the configuration and the jobs are imported only where they are opened.
 */

import type { Command } from 'commander';
import { messageOf } from '../../common/errors.ts';
import { renderLogLine } from '../actions/format-log.ts';
import type { SchemaContext } from '../config/schema-context.ts';
import { userName } from '../config/state.ts';
import type { Access as EngineAccess } from '../engine/redis/redis-trust.ts';
import type { Controls } from '../installation/controls.ts';
import type { Installation } from '../installation/installation.ts';
import { EXIT } from './exit-codes.ts';
import { runWithCleanup } from './exit-handling.ts';
import { configFlag, programAsTyped, programForOthers } from './invocation.ts';
import type { View } from './output/render-runs.ts';
import { type Terminal, terminalOn } from './output/terminal.ts';

/** Global options, which every command has. */
export interface GlobalOptions {
  readonly config?: string;
  readonly json?: true;
}

/** An open installation, and the terminal of the person who uses it. */
export interface CommandContext {
  readonly installation: Installation;
  readonly engine: Installation['engine'];
  readonly terminal: Terminal;
  /** Time zone and width for output on this terminal. */
  readonly view: View;
  readonly common: GlobalOptions;
}

/** Shown while Redis is not trusted. */
export const ACCEPT_HINT =
  'No jobs are started until an operator has checked this and runs: nightshift accept-redis';

/** The commands that work before and during a migration. */
const FOR_ANY_FORMAT: ReadonlySet<string> = new Set([
  'freeze',
  'halt',
  'thaw',
  'cancel',
  'kill',
  'accept-redis',
]);

/** An open Redis without the rest of the installation, and the terminal of the person who uses it. */
export interface RedisContext extends Omit<CommandContext, 'installation'> {
  readonly settings: Controls['settings'];
}

/**
 * A commander action that opens the installation, acts, and always closes it again. `act` resolves with the exit
 * code; its further arguments are those of the command, then its options.
 */
export function withInstallation(
  act: (context: CommandContext, ...args: never[]) => Promise<number>,
): (...actionArguments: unknown[]) => Promise<void> {
  return async (...actionArguments) => {
    const { self, common, terminal, args, anyFormat } = partsOf(actionArguments);
    await actAsService(common);
    process.exitCode = await runWithCleanup({
      open: () =>
        openInstallationForCommand(common, terminal, { despiteErrors: self.name() === 'status', anyFormat }),
      act: async (installation) => {
        const { engine, config } = installation;
        const { formatOutdated, outdatedDaemons } = await import('../installation/daemon-status.ts');
        terminal.warn(
          ...(config.notes ?? []),
          ...(config.standIn ? [] : await outdatedDaemons(config.stateDir)).map(formatOutdated),
        );
        if (self.name() !== 'accept-redis') warnOfDoubt(engine, terminal);
        if (self.name() !== 'status') await warnOfFreeze(engine, terminal, config.timezone);
        return act({ installation, engine, ...outputIn(config.timezone, common), common }, ...args);
      },
      close: (installation) => closeQuietly(installation, terminal),
      readOnly: false,
    });
  };
}

/** Opens the whole installation, with everything that its jobs need. */
export async function openInstallationForCommand(
  { config }: GlobalOptions,
  terminal: Terminal,
  { despiteErrors = false, anyFormat = false } = {},
): Promise<Installation> {
  const open = despiteErrors
    ? (await import('../installation/open-despite-errors.ts')).openDespiteErrors
    : (await import('../installation/installation.ts')).openInstallation;
  return open({
    path: config,
    anyFormat,
    isCommand: true,
    logTo: logOn(terminal),
    program: programForOthers(config),
  });
}

/** Lets root continue as the user of the service: it then sees what the service sees, and leaves no files of root. */
export async function actAsService({ config }: GlobalOptions): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const user = currentUser();
  // Loaded first, because the user of the service cannot read root's compile cache.
  await import('../installation/installation.ts');
  const { becomeServiceUser } = await import('../installation/service-user.ts');
  await becomeServiceUser(config);
  if (process.getuid() !== 0) rememberedUser = user;
}

/**
 * Like `withInstallation`, for a command that must work even when the rest of the configuration is invalid. With
 * `access` 'changes', faults there are reported in one line after the answer. With 'reads' the rest is not checked, and
 * nothing is created anywhere. `without` answers if no state exists yet; by default that is an error.
 */
export function withRedis(
  access: EngineAccess,
  act: (context: RedisContext, ...args: never[]) => Promise<number>,
  without?: (terminal: Terminal, where: string) => number,
): (...actionArguments: unknown[]) => Promise<void> {
  return async (...actionArguments) => {
    const { common, terminal, args, anyFormat } = partsOf(actionArguments);
    if (process.getuid?.() === 0) rememberedUser = currentUser();
    const { NoState, openControls } = await import('../installation/controls.ts');
    const answering = runWithCleanup({
      open: () => openControls({ path: common.config, access, anyFormat, logTo: logOn(terminal) }),
      act: async ({ engine, settings }) => {
        for (const note of settings.notes) terminal.warn(note);
        warnOfDoubt(engine, terminal);
        if (access === 'reads') await warnOfFreeze(engine, terminal, settings.timezone);
        const code = await act({ engine, settings, ...outputIn(settings.timezone, common), common }, ...args);
        if (access === 'changes' && code !== EXIT.configuration) {
          const { warnOfFaults } = await import('./warn-of-faults.ts');
          await warnOfFaults(common.config, terminal);
        }
        return code;
      },
      close: (controls) => closeQuietly(controls, terminal),
      readOnly: access === 'reads',
    });
    process.exitCode = await answering.catch((error: unknown) => {
      if (error instanceof NoState && without !== undefined) return without(terminal, error.where);
      throw error;
    });
  };
}

/** All jobs, also if the configuration has errors. */
export async function loadJobsOf({ jobsDir }: Controls['settings']): Promise<SchemaContext['jobs']> {
  const { availableJobs } = await import('../installation/check-config.ts');
  return availableJobs(jobsDir);
}

function partsOf(actionArguments: readonly unknown[]) {
  // commander passes the arguments, then the options, then the command itself.
  const self = actionArguments.at(-1) as Command;
  const common = self.optsWithGlobals<GlobalOptions>();
  const args = actionArguments.slice(0, -1) as never[];
  return { self, common, terminal: terminalFor(common), args, anyFormat: FOR_ANY_FORMAT.has(self.name()) };
}

export function logOn(terminal: Terminal): { write(line: string): void } {
  return { write: (line) => terminal.warn(renderLogLine(line.trimEnd())) };
}

function outputIn(zone: string, common: GlobalOptions): Pick<CommandContext, 'terminal' | 'view'> {
  const terminal = terminalFor(common);
  const view = {
    zone,
    width: terminal.width,
    colour: terminal.colour,
    // A getter, because a command may run all night.
    get now() {
      return new Date();
    },
  };
  return { terminal, view };
}

export function warnOfDoubt({ loss }: Installation['engine'], terminal: Terminal): void {
  if (loss !== undefined) terminal.warn(`${loss}.`, ACCEPT_HINT);
}

/** Without it, lists and dry runs would promise work that is not going to start. */
export async function warnOfFreeze(
  { control }: Installation['engine'],
  terminal: Terminal,
  zone: string,
): Promise<void> {
  const mode = await control.mode();
  if (mode.mode === '') return;
  const { formatMode } = await import('../actions/describe-runs.ts');
  terminal.warn(formatMode(mode, zone));
}

/** Never rejects: the answer is given, and a full disk on closing does not make it wrong. */
export async function closeQuietly(
  installation: { close(): Promise<void> },
  terminal: Terminal,
): Promise<void> {
  await installation
    .close()
    .catch((error: unknown) => terminal.warn(`Error while closing: ${messageOf(error)}`));
}

export function terminalFor({ json, config }: GlobalOptions): Terminal {
  const program = `${programAsTyped(process.env)}${configFlag(config)}`;
  return terminalOn({ out: process.stdout, err: process.stderr }, { json: json === true, program });
}

/** Kept, because root may continue as another user. */
let rememberedUser: string | undefined;

/** The person at the command line, for the audit log. */
export function currentUser(): string {
  const uid = process.getuid?.() ?? 0;
  return (uid === 0 ? undefined : rememberedUser) ?? process.env.SUDO_USER ?? userName(uid);
}
