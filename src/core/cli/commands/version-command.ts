/** `nightshift version`: the same as `--version`. */
import type { Command } from 'commander';
import { version } from '../../engine/version.ts';
import { terminalFor } from '../command-context.ts';

export function defineVersion(command: Command): void {
  command.description('Prints the version of Nightshift.').action(() => {
    const terminal = terminalFor(command.optsWithGlobals());
    terminal.print(version());
    terminal.json({ version: version() });
  });
}
