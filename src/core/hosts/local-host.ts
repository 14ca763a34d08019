/** Runs commands on the daemon's machine. They get only the given environment, because the daemon's contains secrets. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { CallError, codeOf, messageOf } from '../../common/errors.ts';
import { assertMayAct } from '../../common/step-guard.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { timeoutSignal } from '../engine/timer.ts';
import type { Host } from './host.ts';
import { Output, readInTurns } from './ssh/ssh-output.ts';

export function localHost(place: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }): Host {
  return {
    async run([program = '', ...args], { timeoutMs, signal, onLine, input }) {
      assertMayAct();
      const timeout = timeoutSignal(timeoutMs);
      const child = spawn(program, args, {
        ...place,
        signal: AbortSignal.any([timeout, ...(signal ? [signal] : [])]),
      });
      const collect = (stream: 'stdout' | 'stderr'): Output => {
        const output = new Output((line) => onLine?.(stream, line));
        readInTurns(child[stream], (text) => output.push(text));
        return output;
      };
      const [stdout, stderr] = [collect('stdout'), collect('stderr')];
      // A command may exit without reading its input.
      child.stdin.on('error', () => {}).end(input);
      try {
        const [exit, endedBy] = (await once(child, 'close')) as [number | null, string];
        if (exit === null) throw new Error(`the command was terminated by ${endedBy}`);
        return { exit, stdout: stdout.end(), stderr: stderr.end() };
      } catch (error) {
        child.stdout.destroy();
        child.stderr.destroy();
        if (codeOf(error) === 'ENOENT') return { exit: 127, stdout: '', stderr: `${program}: not found` };
        const why = timeout.aborted ? `timed out after ${timeoutMs / 1000} s` : messageOf(error);
        const sent = child.pid !== undefined;
        throw new CallError(joinClauses(`${program} failed on the daemon's machine`, why), {
          retryable: true,
          sent,
          why,
        });
      }
    },
  };
}
