/** The commands of a run share a login to a real sshd, and still behave as if each had logged in by itself. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withOneLogin } from '../../../src/core/engine/one-login.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import { openSshHosts } from '../../../src/core/hosts/ssh/openssh.ts';
import { loginOf, type SshHosts, sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { eventually, openTestBed } from '../../support/engine.ts';
import { type Sshd, startQuickSshd } from '../../support/sshd.ts';
import { MAY_MOUNT, startWithUser } from '../../support/unusual-hosts.ts';
import { CLI, jobOf } from '../engine/support/jobs.ts';

const PATIENT = { timeoutMs: 120_000 };

function settingsFor(server: Sshd, user = server.user) {
  return { user, port: server.port, key: server.userKey, knownHosts: [server.knownHosts()] } as const;
}

function openWithOpenSsh(server: Sshd, user = server.user): SshHosts {
  const config = join(server.dir, 'ssh_config');
  const lines = [
    `IdentityFile ${server.userKeyFile}`,
    `UserKnownHostsFile ${server.knownHosts()}`,
    'KexAlgorithms ecdh-sha2-nistp256',
  ];
  writeFileSync(config, lines.join('\n'), { mode: 0o600 });
  return openSshHosts({ user, port: server.port }, config);
}

const print = async (host: Host, ...argv: string[]) => (await host.run(argv, PATIENT)).stdout.trim();
const connectionTo = (host: Host) => print(host, 'printenv', 'SSH_CONNECTION');

let sshd: Sshd;
beforeAll(async () => {
  sshd = await startQuickSshd();
});
afterAll(() => sshd.stop());

describe.each([
  {
    title: 'the built-in client',
    open: (server: Sshd, user?: string) => sshHosts(settingsFor(server, user)),
  },
  { title: "OpenSSH's client", open: openWithOpenSsh },
])('$title', ({ open }) => {
  function hostOf(server: Sshd, user?: string): Host {
    const hosts = open(server, user);
    onTestFinished(() => hosts.close());
    return hosts.host('127.0.0.1');
  }

  it('logs in once for the steps of a run, again for a wait, a pause and a retry, and leaves nothing open', async () => {
    const host = hostOf(sshd);
    const used: string[] = [];
    const look = async () => used.push(await connectionTo(host));
    const job = jobOf(async (ctx) => {
      await ctx.step('first', { effect: 'once' }, look);
      await ctx.step('second', { effect: 'once' }, look);
      await ctx.waitUntil('up', { why: 'the host', withinMs: 60_000 }, look);
      await ctx.step('poll', { effect: 'read' }, async ({ timers, signal }) => {
        await look();
        await timers.pause(1, signal);
        await look();
      });
      await ctx.step('retry', { effect: 'read', retry: { firstMs: 1 } }, async ({ attempt }) => {
        if (attempt === 1) throw Object.assign(new Error('not yet'), { retryable: true });
        await look();
      });
      await ctx.sleep('park', 60_000);
    });
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const { engine } = await testBed.engine({ job });

    expect(await engine.work(await engine.create({ job: 'job', ...CLI }))).toBe('waiting');

    expect(used.map((connection) => used.indexOf(connection))).toEqual([0, 0, 2, 2, 4, 5]);
    await eventually('the end of all sessions', async () => sshd.sessionCount() === 0);
  });

  it.runIf(MAY_MOUNT)(
    'runs a command once, with the groups that the command before has given its user',
    async () => {
      const server = await startWithUser('kim', { sudo: true });
      onTestFinished(() => server.stop());
      const host = hostOf(server, 'kim');

      await withOneLogin(async () => {
        const before = await connectionTo(host);
        await print(host, 'sudo', '-n', 'sh', '-c', 'echo builders:x:4712:kim >>/etc/group');

        expect(await print(host, 'sh', '-c', 'id -G >>~/groups; cat ~/groups')).toBe('4711 4712');
        const after = await connectionTo(host);
        expect(after).not.toBe(before);
        expect(await connectionTo(host)).toBe(after);
      });
    },
  );

  it('logs in again after a change of the files that decide about a login, whatever the host prints at logout', async () => {
    const server = await startQuickSshd(['ForceCommand sh -c "$SSH_ORIGINAL_COMMAND"; seq 1000']);
    onTestFinished(() => server.stop());
    const host = hostOf(server);
    mkdirSync(join(server.dir, '.ssh'));

    await withOneLogin(async () => {
      const before = await connectionTo(host);
      writeFileSync(join(server.dir, '.ssh/authorized_keys'), '');

      expect(await connectionTo(host)).not.toBe(before);
    });
  });

  it('sends no command on a connection that has fallen silent, as after a reset of the host', async () => {
    const server = await startQuickSshd();
    onTestFinished(() => server.stop());
    const host = hostOf(server);

    await withOneLogin(async () => {
      const before = await connectionTo(host);
      server.signalSessions('SIGSTOP');

      // Keepalives would end the connection only after half a minute.
      const { stdout } = await host.run(['printenv', 'SSH_CONNECTION'], { timeoutMs: 25_000 });

      expect(stdout).toMatch(/^127/);
      expect(stdout.trim()).not.toBe(before);
    });
  });
});

it('asks for the key once for each login, and not for each command', async () => {
  const settings = settingsFor(sshd);
  const currentLogin = vi.fn(async () => loginOf(settings));
  const host = sshHosts(settings, currentLogin).host('127.0.0.1');

  await withOneLogin(async () => [await connectionTo(host), await connectionTo(host)]);
  await connectionTo(host);

  expect(currentLogin).toHaveBeenCalledTimes(2);
});
