/** Tests that long computations run in worker threads, and end when they are cancelled. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openComputeThread } from '../../../../src/core/engine/execution/worker-thread.ts';
import { countTo, describeThread, fail, spin } from '../support/computed.ts';

const MODULE = new URL('../support/computed.ts', import.meta.url).href;
const never = new AbortController().signal;

describe('computing in a worker thread', () => {
  it('returns the result of a function that ran in a worker thread, even if the result contains Maps', async () => {
    const counted = await openComputeThread(never)(MODULE, countTo, 3, new Map([['a', 1]]));
    expect(counted).toEqual(
      new Map([
        ['a', 1],
        ['counted', 3],
      ]),
    );
  });

  it('works in a process that was started with a limit on its memory', () => {
    const threads = new URL('../../../../src/core/engine/execution/worker-thread.ts', import.meta.url).href;
    const script = `import('${threads}')
      .then(({ computeAside }) => computeAside('feeds')('node:path', path.basename, '/a/b'))
      .then(console.log)
      .then(process.exit)`;
    expect(execFileSync(process.execPath, ['--max-old-space-size=500', '-e', script]).toString()).toBe('b\n');
  });

  it('gives a thread the compile cache that the process has enabled for itself', () => {
    const cache = mkdtempSync(join(tmpdir(), 'ns-thread-cache-'));
    onTestFinished(() => rmSync(cache, { recursive: true }));
    const threads = new URL('../../../../src/core/engine/execution/worker-thread.ts', import.meta.url).href;
    const script = `const { enableCompileCache, getCompileCacheDir } = require('node:module');
      enableCompileCache('${cache}');
      import('${threads}')
        .then(({ computeAside }) => computeAside('feeds')('node:module', getCompileCacheDir))
        .then(console.log)
        .then(process.exit)`;
    expect(execFileSync(process.execPath, ['-e', script], { env: {} }).toString()).toContain(cache);
  });

  it('runs a computation in a worker thread instead of the main thread', async () => {
    expect(await openComputeThread(never)(MODULE, describeThread)).toEqual({ main: false });
    expect(describeThread()).toEqual({ main: true });
  });

  it('keeps the main thread free during a computation, so that leases are renewed', async () => {
    const stop = new AbortController();
    const spinning = openComputeThread(stop.signal)(MODULE, spin);
    let turns = 0;
    const settled = spinning.catch((error: unknown) => error);
    while (turns < 100) {
      await new Promise(setImmediate);
      turns += 1;
    }
    stop.abort();
    expect(await settled).toMatchObject({ name: 'AbortError' });
  });

  it('rejects with the error that the function threw in the worker thread', async () => {
    await expect(openComputeThread(never)(MODULE, fail, 'no hypervisor is left')).rejects.toThrow(
      'no hypervisor is left',
    );
  });

  it('reports an error if the module for a worker thread does not export the requested function', async () => {
    const missing = (): void => {};
    await expect(openComputeThread(never)(MODULE, missing)).rejects.toThrow(
      /computed\.ts does not export a function named missing/,
    );
  });
});
