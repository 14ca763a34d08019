/** Runs the real command line in this process, where it has the simulated time. */
import { mock } from 'node:test';
import { runCommandLine } from '../../../../src/core/cli/command-line.ts';

export async function typeCommand(config: string, words: readonly string[]) {
  let output = '';
  const collect = (text: unknown): boolean => {
    output += String(text);
    return true;
  };
  const writes = [process.stdout, process.stderr].map((stream) => mock.method(stream, 'write', collect));
  try {
    await runCommandLine(['--config', config, ...words]);
    return { hasSucceeded: process.exitCode === 0, output };
  } finally {
    for (const write of writes) write.mock.restore();
    process.exitCode = undefined;
  }
}
