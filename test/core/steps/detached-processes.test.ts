/** Which processes the script on a host counts as those of a command. A folder stands for /proc, to choose their ids. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { formatRequest } from '../../../src/core/steps/detached-script.ts';

const MEMBERS = /^members\(\) \{$.*?^\}$/ms.exec(formatRequest([]))?.[0] ?? '';

it.each([
  ['follows that of its parent', 5000, 5001],
  ['has one more digit', 9999, 10_000],
  ['has wrapped around', 32_767, 301],
])('finds a child with a session of its own whose id %s', (_, parent, child) => {
  const proc = mkdtempSync(join(tmpdir(), 'nightshift-proc-'));
  onTestFinished(() => rmSync(proc, { recursive: true }));
  for (const [pid, parentPid] of [
    [parent, 1],
    [child, parent],
    [700, 1],
  ]) {
    mkdirSync(join(proc, `${pid}`));
    writeFileSync(join(proc, `${pid}`, 'stat'), `${pid} (sleep) S ${parentPid} ${pid} ${pid} 0\n`);
  }
  const script = `${MEMBERS.replace('/proc/', '"$PROC"/')}\nsessions=${parent}; members; echo $found`;

  const found = execFileSync('sh', ['-c', script], { env: { ...process.env, PROC: proc }, encoding: 'utf8' });

  expect(found).toBe(`${parent} ${child}\n`);
});
