/**
 * This machine as a `Host`, for tests that do not need SSH: output arrives line by line, and time limits
 * apply.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { CallError } from '../../src/common/errors.ts';
import type { Host } from '../../src/core/hosts/host.ts';

/** With these variables beside those of the test. */
export function thisMachine(env: Readonly<Record<string, string>> = {}): Host {
  return {
    async run([program = '', ...args], { timeoutMs, signal, onLine, input }) {
      const child = spawn(program, args, {
        env: { ...process.env, ...env },
        timeout: timeoutMs,
        ...(signal === undefined ? {} : { signal }),
      });
      child.stdin.on('error', () => {}).end(input);
      const printed = { stdout: '', stderr: '' };
      for (const stream of ['stdout', 'stderr'] as const) {
        let line = '';
        child[stream].setEncoding('utf8').on('data', (text: string) => {
          printed[stream] += text;
          const [first = '', ...others] = text.split('\n');
          line += first;
          for (const next of others) {
            onLine?.(stream, line);
            line = next;
          }
        });
      }
      const [exit] = (await once(child, 'close')) as [number | null];
      if (exit !== null) return { exit, ...printed };
      throw new CallError('its end was not seen', { retryable: true, sent: true });
    },
  };
}
