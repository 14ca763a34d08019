/** The check of the whole configuration after a command that needed only a part of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatCount } from '../../common/format.ts';
import { ConfigError } from '../config/read-config.ts';
import { checkConfig } from '../installation/check-config.ts';
import type { Terminal } from './output/terminal.ts';

/** Time limit for the check, which follows the command's own work: a secret may be read by a command that hangs. */
const CHECK_WITHIN_MS = 15_000;

/** Warns, in one line, about configuration faults that did not affect this command. */
export async function warnOfFaults(path: string | undefined, terminal: Terminal): Promise<void> {
  try {
    await Promise.race([checkConfig(path), sleep(CHECK_WITHIN_MS, undefined, { ref: false })]);
  } catch (error) {
    const count = error instanceof ConfigError ? error.faults.length : 1;
    terminal.warn(
      `The configuration has ${formatCount(count, 'error')} that did not affect this command. See: nightshift check-config`,
    );
  }
}
