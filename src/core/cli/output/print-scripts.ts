/** Prints the scripts of a job line by line. Unlike other text, they are neither wrapped nor adapted to the reader. */
import { stripControlChars, toSingleLine } from '../../../common/text/strip-control-chars.ts';
import type { Config } from '../../config/read-config.ts';
import {
  explainWithheld,
  type JobScripts,
  type StepScript,
  scriptMasker,
} from '../../yaml-jobs/shown-scripts.ts';
import type { Terminal } from './terminal.ts';

const SECRET_WAIT_MS = 10_000;

/** Returns what it has printed, for the JSON output. */
export async function printScripts(
  terminal: Terminal,
  config: Config,
  found: JobScripts | undefined,
): Promise<readonly StepScript[] | undefined> {
  if (found === undefined) return undefined;
  const shown = await scriptMasker(config, SECRET_WAIT_MS)(found);
  if (shown.kind === 'withheld') {
    terminal.warn(explainWithheld(shown.unreadableSecrets));
    return undefined;
  }
  terminal.printVerbatim(shown.scripts.flatMap(renderScript));
  return shown.scripts;
}

function renderScript({ step, file, text }: StepScript): string[] {
  const lines = text
    .replace(/\n$/, '')
    .replaceAll(/[^\n\t]+/g, stripControlChars)
    .split('\n');
  return [
    '',
    toSingleLine(`Script of the step "${step}"${file === undefined ? '' : ` (${file})`}`),
    ...lines.map((line) => line && `    ${line}`),
  ];
}
