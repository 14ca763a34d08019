/** Lets a double that knows single probes answer the command that runs several of them. */
import type { CommandResult } from '../../src/core/hosts/host.ts';
import { END_OF_PROBE, SEVERAL_PROBES } from '../../src/modules/hypervisors/machine/probes/several-probes.ts';

/** Undefined for any other command. */
export function answerInTurn(
  argv: readonly string[],
  run: (probe: readonly string[]) => Promise<CommandResult>,
): Promise<CommandResult> | undefined {
  return argv[2] === SEVERAL_PROBES ? runAll(argv.slice(4).map(unquote), run) : undefined;
}

async function runAll(probes: string[][], run: (probe: string[]) => Promise<CommandResult>) {
  const all = { exit: 0, stdout: '', stderr: '' };
  for (const probe of probes) {
    const { exit, stdout, stderr } = await run(probe);
    all.stdout += `${stdout}\n${END_OF_PROBE} ${exit}\n`;
    all.stderr += `${stderr}\n${END_OF_PROBE}\n`;
  }
  return all;
}

function unquote(line: string): string[] {
  const words = line.matchAll(/'((?:'\\''|[^'])*)'/g);
  return Array.from(words, ([, word = '']) => word.replaceAll(`'\\''`, "'"));
}
