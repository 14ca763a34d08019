/** A command runs once and keeps its output, whatever its host prints and whether or not it can keep a record. */
// @module-tag slow
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CallError } from '../../../src/common/errors.ts';
import type { CommandResult, Host } from '../../../src/core/hosts/host.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { startQuickSshd } from '../../support/sshd.ts';
import { thisMachine } from '../../support/this-machine.ts';
import { MAY_MOUNT, startWithDisk, startWithReadOnlyHome } from '../../support/unusual-hosts.ts';
import { openWorld, type World } from './support/world.ts';

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

/** Runs a command that counts its starts in a file. */
async function count(host: Host, effect: string): Promise<{ state: string; starts: number }> {
  const place = randomUUID();
  const job = `
summary: Count
options: { dir: { type: string } }
steps:
  - ssh: [sh, -c, 'echo x >>${world.dir}/${place}; echo out; echo err >&2']
    on: hv1
    expect: { stdout: out, stderr: err }
    effect: ${effect}
    ${effect === 'verify' ? 'verify: { ssh: ["false"] }' : ''}`;
  const { state } = await world.run(job, { place, clients: { host: () => host } });
  return { state, starts: world.lines(place).length };
}

const around = (before: string, after = 'true') =>
  startQuickSshd([`ForceCommand ${before}; sh -c "$SSH_ORIGINAL_COMMAND"; ${after}`]);

for (const { title, start, mounts = false } of [
  { title: 'text at login', start: () => startQuickSshd() },
  { title: 'text without a final newline', start: () => around('printf Welcome') },
  { title: 'text on stderr', start: () => around('printf Welcome >&2') },
  { title: 'text at logout', start: () => around('true', 'echo Goodbye; echo Goodbye >&2') },
  { title: 'a full disk', start: () => startWithDisk(64, { isFull: true }), mounts: true },
  { title: 'a read-only home', start: startWithReadOnlyHome, mounts: true },
])
  describe.skipIf(mounts && !MAY_MOUNT)(`a host with ${title}`, () => {
    let host: Host;
    beforeAll(async () => {
      const sshd = await start();
      const { user, port, userKey: key } = sshd;
      host = sshHosts({ user, port, key, knownHosts: [sshd.knownHosts()] }).host('127.0.0.1');
      return () => sshd.stop();
    });

    it.each(['read', 'idempotent', 'verify', 'once'])(
      'runs a command with the effect %s once',
      async (effect) => {
        expect(await count(host, effect)).toEqual({ state: 'succeeded', starts: 1 });
      },
    );
  });

describe('a host whose answer leaves the outcome open', () => {
  function answering(change: (result: CommandResult, nth: number) => CommandResult): Host {
    const host = thisMachine({ HOME: world.dir });
    let calls = 0;
    return { run: async (argv, options) => change(await host.run(argv, options), ++calls) };
  }

  it.each(['Welcome\n', 'nightshift is welcome\n', 'The shell: unable to comply\n'])(
    'asks an operator instead of running the command again after the answer %j',
    { tags: 'quick' },
    async (text) => {
      const host = answering((result) => ({ ...result, stdout: text + result.stdout }));

      expect(await count(host, 'once')).toEqual({ state: 'needs-decision', starts: 1 });
    },
  );

  it('does not run the command directly if the host has lost its disk since an unanswered request', {
    tags: 'quick',
  }, async () => {
    const host = answering((_, nth) => {
      if (nth === 1) throw new CallError('the connection was lost', { retryable: true, sent: true });
      return { exit: 0, stdout: 'nightshift unable the folder cannot be written\n', stderr: '' };
    });

    expect(await count(host, 'once')).toEqual({ state: 'needs-decision', starts: 1 });
  });
});
