/** The SSH client against a real sshd: quoting, host keys, and whether a failed command may have run. */
// @module-tag slow
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import ssh2, { type Client, type Connection, type ServerChannel, type Session } from 'ssh2';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withOneLogin } from '../../../../src/core/engine/one-login.ts';
import {
  type SshError,
  type SshHosts,
  type SshSettings,
  sshHosts,
} from '../../../../src/core/hosts/ssh/ssh.ts';
import { freePort } from '../../../support/ports.ts';
import { generateKey, type Sshd, startSshd } from '../../../support/sshd.ts';
import { startWithUser } from '../../../support/unusual-hosts.ts';

let sshd: Sshd;
beforeAll(async () => {
  sshd = await startSshd();
});
afterAll(() => sshd.stop());

describe('running a command over SSH', () => {
  it.each([
    ['printf', '%s\\n', '$(touch pwned)'],
    ['printf', '%s\\n', '`id`; id && id | id > /dev/null &'],
    ['printf', '%s\\n', "it's", '"quoted"', "''", '\\', '\\n'],
    ['printf', '%s|', '', ' ', '\t', 'two\nlines', '*', '~', '#', '!', '{a,b}', '$HOME', 'A=b'],
    ['printf', '%s\n', 'ü', '漢字', '🌙'],
  ])('delivers the arguments of an SSH command to the host unchanged: %j', async (...argv) => {
    const here = execFileSync(argv[0] ?? '', argv.slice(1), { encoding: 'utf8' });

    const there = await connected().host('hv01').run(argv, { timeoutMs: 60_000 });

    expect(there).toEqual({ exit: 0, stdout: here, stderr: '' });
  });

  it('never lets the remote shell interpret the arguments', async () => {
    const { exit, stderr } = await connected().host('hv01').run(['if'], { timeoutMs: 60_000 });

    expect(exit).toBe(127);
    expect(stderr).toContain('not found');
  });

  it.each([0, 1, 3, 255])('returns the exit code of an SSH command: %i', async (exit) => {
    const result = await shell(`echo out; echo err >&2; exit ${exit}`);

    expect(result).toEqual({ exit, stdout: 'out\n', stderr: 'err\n' });
  });

  it('returns the same exit code as a shell when a signal terminates the command', async () => {
    const result = await shell('kill -KILL $$');

    expect(result).toEqual({ exit: 137, stdout: '', stderr: '' });
  });

  it('keeps the text of .bashrc out of the output of a command that starts bash', {
    tags: 'quick',
  }, async () => {
    const result = await connected().host('hv01').run(['bash', '-c', 'echo out'], { timeoutMs: 60_000 });

    expect(result).toEqual({ exit: 0, stdout: 'out\n', stderr: '' });
  });

  it('gives an SSH command an empty standard input', async () => {
    await expect(shell('cat; echo over')).resolves.toMatchObject({ stdout: 'over\n' });
  });

  it('emits lines of output while the command is running', async () => {
    const flag = join(sshd.dir, 'go-on');
    const lines: string[] = [];
    const onLine = (stream: string, line: string) => lines.push(`${stream}: ${line}`);

    const running = shell(
      `echo one; until [ -e ${flag} ]; do sleep 0.05; done; printf 'two\\r\\nthree' >&2`,
      { onLine },
    );
    await vi.waitFor(() => expect(lines).toEqual(['stdout: one']), 120_000);
    execFileSync('touch', [flag]);
    await running;

    expect(lines).toEqual(['stdout: one', 'stderr: two', 'stderr: three']);
  });

  it('decodes multi-byte characters that are split between chunks', async () => {
    const bytes = [...Buffer.from('🌙ü\n')].map((byte) => `\\${byte.toString(8)}`);
    const lines: string[] = [];

    const { stdout } = await shell(bytes.map((byte) => `printf '${byte}'; sleep 0.02`).join('; '), {
      onLine: (_, line) => lines.push(line),
    });

    expect(stdout).toBe('🌙ü\n');
    expect(lines).toEqual(['🌙ü']);
  });

  it('emits every line of very long SSH output, but keeps only the beginning and end', async () => {
    let count = 0;

    const { stdout } = await shell('seq 1 600000; echo the end', { onLine: () => count++ });

    expect(count).toBe(600_001);
    expect(stdout.length).toBeLessThan(1.1 * 1024 * 1024);
    expect(stdout).toMatch(/^1\n2\n[^]*\n… \d+ characters cut …\n[^]*600000\nthe end\n$/);
  });

  it('runs several SSH commands concurrently', async () => {
    const hosts = connected();

    const all = await Promise.all(
      ['a', 'b', 'c', 'd', 'e', 'f'].map((word) =>
        hosts.host('hv01').run(['echo', word], { timeoutMs: 60_000 }),
      ),
    );

    expect(all.map((result) => result.stdout).join('')).toBe('a\nb\nc\nd\ne\nf\n');
  });

  it('rejects a command that contains a NUL character', async () => {
    await expect(connected().host('hv01').run(['echo', 'a\0b'], { timeoutMs: 60_000 })).rejects.toMatchObject(
      {
        name: 'SshError',
        retryable: false,
        sent: false,
      },
    );
  });
});

describe('a host that prints text of its own', () => {
  async function runOn(options: Parameters<typeof startSshd>[0], script: string) {
    const server = await startSshd(options);
    onTestFinished(() => server.stop());
    return connected({}, server).host('hv01').run(['sh', '-c', script], { timeoutMs: 60_000 });
  }

  it('returns only the output and the exit code of the command', async () => {
    const chatter = 'printf hello; printf hello >&2';
    const config = [`ForceCommand ${chatter}; sh -c "$SSH_ORIGINAL_COMMAND"; ${chatter}`];

    const result = await runOn({ config }, 'printf "a<"; printf b >&2; exit 3');

    expect(result).toEqual({ exit: 3, stdout: 'a<', stderr: 'b' });
  });

  it('quotes a host that ends the session before the command', async () => {
    const failed = runOn({ config: ['ForceCommand echo Your password has expired; exit 1'] }, 'true');

    await expect(failed).rejects.toMatchObject({ retryable: false, sent: false });
    await expect(failed).rejects.toThrow('Your password has expired');
  });

  it('reports an unknown outcome if the host diverts the output of the command', {
    tags: 'quick',
  }, async () => {
    const config = ['ForceCommand sh -c "$SSH_ORIGINAL_COMMAND" >/dev/null 2>&1'];

    await expect(runOn({ config }, 'exit 1')).rejects.toMatchObject({ retryable: true, sent: true });
  });

  it('keeps the command out of the arguments of the shell that marks its output', async () => {
    const { stdout } = await shell('cat /proc/$PPID/cmdline # needle');

    expect(stdout).toContain('/bin/sh');
    expect(stdout).not.toContain('needle');
  });
});

describe('an SSH command with an unknown outcome', () => {
  const outcomeUnknown = { name: 'SshError', retryable: true, sent: true };

  it('reports an unknown outcome when an SSH command times out', async () => {
    const failed = shell('sleep 60', { timeoutMs: 1500 });

    await expect(failed).rejects.toMatchObject(outcomeUnknown);
    await expect(failed).rejects.toThrow(
      /`sh -c sleep 60` was sent to hv01, .* Timed out after 1\.5 s.* may still be running/,
    );
  });

  it('reports an unknown outcome when an SSH command is aborted', async () => {
    const off = new AbortController();

    const failed = shell('echo begun; sleep 60', { signal: off.signal, onLine: () => off.abort() });

    await expect(failed).rejects.toMatchObject(outcomeUnknown);
    await expect(failed).rejects.toThrow('The command was aborted');
  });

  it('reports an unknown outcome when the SSH client is closed', async () => {
    const hosts = connected();

    const failed = hosts
      .host('hv01')
      .run(['sh', '-c', 'echo begun; sleep 60'], { timeoutMs: 60_000, onLine: () => hosts.close() });

    await expect(failed).rejects.toMatchObject(outcomeUnknown);
  });

  it('reports an unknown outcome when the SSH server dies', async () => {
    const failed = shell('echo begun; exec sleep 60', { onLine: () => sshd.signalSessions('SIGKILL') });

    await expect(failed).rejects.toMatchObject(outcomeUnknown);
    await expect(failed).rejects.toThrow('The connection was lost');
  });

  it.each([
    { title: 'closes the session without an exit code', end: (channel: ServerChannel) => channel.close() },
    {
      title: 'disconnects between the exit code and the end of its output',
      end: (channel: ServerChannel, client: Connection) => {
        channel.exit(0);
        channel.write('half a li', () => setImmediate(() => client.end()));
      },
    },
  ])('reports an unknown outcome when the SSH server $title', async ({ end }) => {
    const port = await answerCommands(end);

    const failed = connected({ port, knownHosts: [sshd.knownHosts(`127.0.0.1 ${sshd.hostKey}`)] })
      .host('hv01')
      .run(['true'], { timeoutMs: 60_000 });

    await expect(failed).rejects.toMatchObject(outcomeUnknown);
  });

  it('reports an unknown outcome when the SSH server stops responding', async () => {
    const hosts = connected({ keepaliveMs: 100 });

    const failed = hosts.host('hv01').run(['sh', '-c', 'echo begun; exec sleep 60'], {
      timeoutMs: 60_000,
      onLine: () => sshd.signalSessions('SIGSTOP'),
    });

    await expect(failed).rejects.toMatchObject({
      ...outcomeUnknown,
      cause: { message: 'Keepalive timeout' },
    });
    sshd.signalSessions('SIGKILL');
  });

  // OpenSSH before 9.8 does not pass on signals to commands of root.
  it('terminates an SSH command on the host when it times out', async ({ skip }) => {
    const isRoot = process.getuid?.() === 0;
    skip(
      isRoot && spawnSync('unshare', ['--mount', 'true']).status !== 0,
      'root may not mount, so it cannot add a user',
    );
    const server = isRoot ? await startWithUser('ordinary') : await startSshd();
    onTestFinished(() => server.stop());
    const flag = join(server.dir, 'told');
    const user = isRoot ? 'ordinary' : server.user;
    const limit = new AbortController();

    // The time is up as soon as the command has begun, however long the login takes.
    const failed = connected({ user }, server)
      .host('hv01')
      .run(['sh', '-c', `trap 'touch ${flag}; exit' TERM; echo begun; while :; do sleep 0.1; done`], {
        timeoutMs: 600_000,
        signal: limit.signal,
        onLine: () => limit.abort(new DOMException('', 'TimeoutError')),
      });

    await expect(failed).rejects.toMatchObject(outcomeUnknown);
    await vi.waitFor(() => expect(existsSync(flag)).toBe(true), 120_000);
  });
});

describe('an SSH command that is never sent', () => {
  it('does not send an SSH command that has already been aborted', async () => {
    const failed = shell('echo never', { signal: AbortSignal.abort() });

    await expect(failed).rejects.toMatchObject({ name: 'SshError', retryable: true, sent: false });
  });

  it('reports a retryable error if nothing is listening on the SSH port', async () => {
    const failed = connected({ port: await freePort() })
      .host('hv01')
      .run(['true'], { timeoutMs: 60_000 });

    await expect(failed).rejects.toMatchObject({ name: 'SshError', retryable: true, sent: false });
    await expect(failed).rejects.toThrow(/^hv01 \(127\.0\.0\.1:\d+\) cannot be reached: .*ECONNREFUSED/);
  });

  it('reports a retryable error if the SSH server does not respond', async () => {
    const port = await listenAndDo((socket) => socket.resume());

    const failed = connected({ port, connectTimeoutMs: 300 })
      .host('hv01')
      .run(['true'], { timeoutMs: 60_000 });

    await expect(failed).rejects.toMatchObject({ retryable: true, sent: false });
    await expect(failed).rejects.toThrow('within 0.3 s');
  });

  it('reports a retryable error if the SSH server closes the connection', async () => {
    const port = await listenAndDo((socket) => socket.destroy());

    await expect(connected({ port }).host('hv01').run(['true'], { timeoutMs: 60_000 })).rejects.toMatchObject(
      {
        retryable: true,
        sent: false,
      },
    );
  });

  it('reports a retryable error if the host refuses to open a session', async () => {
    const full = await startSshd({ config: ['MaxSessions 0'] });
    onTestFinished(() => full.stop());

    const failed = connected({}, full).host('hv01').run(['true'], { timeoutMs: 60_000 });

    await expect(failed).rejects.toMatchObject({ name: 'SshError', retryable: true, sent: false });
  });

  it.each([
    [
      'refuses it',
      { retryable: false, sent: false, message: expect.stringContaining('refused to run `true`') },
    ],
    ['hangs up', { retryable: true, sent: true }],
  ])(
    'knows whether a command may have run if the host, instead of confirming it, %s',
    { tags: 'quick' },
    async (how, error) => {
      const port = await serveSessions((session, client) =>
        session.on('exec', (_, refuse) => (how === 'refuses it' ? refuse() : client.end())),
      );

      const failed = connected({ port, knownHosts: [sshd.knownHosts(`127.0.0.1 ${sshd.hostKey}`)] })
        .host('hv01')
        .run(['true'], { timeoutMs: 60_000 });

      await expect(failed).rejects.toMatchObject(error);
    },
  );

  it('reports a permanent error if the host name does not resolve', async () => {
    const failed = connected({ addresses: {} }).host('hv01.invalid').run(['true'], { timeoutMs: 60_000 });

    await expect(failed).rejects.toMatchObject({ retryable: false, sent: false });
    await expect(failed).rejects.toThrow('ssh.addresses');
  });
});

describe('the SSH client', () => {
  it('the SSH client does not keep the process alive once its commands have finished or the client is closed', async () => {
    const settings = { user: sshd.user, key: sshd.userKey, knownHosts: [sshd.knownHosts()], port: sshd.port };
    const script = `
      import { sshHosts } from ${JSON.stringify(new URL('../../../../src/core/hosts/ssh/ssh.ts', import.meta.url))};
      const host = sshHosts(${JSON.stringify(settings)}).host('127.0.0.1');
      console.log((await host.run(['echo', 'there'], { timeoutMs: 600_000 })).stdout);
      const closed = sshHosts(${JSON.stringify(settings)});
      const run = closed.host('127.0.0.1').run(['sleep', '60'], { timeoutMs: 600_000 });
      setTimeout(() => closed.close(), 500);
      await run.catch((error) => console.log(error.name));`;

    const { stdout, stderr } = await promisify(execFile)(process.execPath, [
      '--input-type=module',
      '-e',
      script,
    ]);

    expect(stderr).toBe('');
    expect(stdout).toBe('there\n\nSshError\n');
  });
});

describe('one login for several commands', () => {
  /** The addresses and ports of the connection that a command uses. */
  async function connectionTo(hosts: SshHosts, name = 'hv01'): Promise<string> {
    return (await hosts.host(name).run(['printenv', 'SSH_CONNECTION'], { timeoutMs: 60_000 })).stdout;
  }

  async function ownServer(...config: string[]): Promise<Sshd> {
    const server = await startSshd({ config });
    onTestFinished(() => server.stop());
    return server;
  }

  it('uses one connection for each host, and closes them when the work ends', async () => {
    const server = await ownServer();
    const hosts = connected({ addresses: { hv01: '127.0.0.1', hv02: '127.0.0.1' } }, server);

    const used = await withOneLogin(async () => [
      await connectionTo(hosts, 'hv01'),
      await connectionTo(hosts, 'hv02'),
      await connectionTo(hosts, 'hv01'),
    ]);

    expect(used[2]).toBe(used[0]);
    expect(used[1]).not.toBe(used[0]);
    await vi.waitFor(() => expect(server.sessionCount()).toBe(0), 60_000);
  });

  it('gives its connection to no other work, which may be rebooting the host', async () => {
    const hosts = connected();
    const isIdle = Promise.withResolvers<string>();
    const mayEnd = Promise.withResolvers<void>();
    const work = withOneLogin(async () => {
      isIdle.resolve(await connectionTo(hosts));
      await mayEnd.promise;
    });

    const used = [
      await isIdle.promise,
      await connectionTo(hosts),
      await connectionTo(hosts),
      await withOneLogin(() => connectionTo(hosts)),
    ];
    mayEnd.resolve();
    await work;

    expect(new Set(used).size).toBe(4);
  });

  it('closes the connection of a command that outlives the work', async () => {
    const server = await ownServer();
    const hosts = connected({}, server);

    const { running } = await withOneLogin(async () => ({ running: connectionTo(hosts) }));
    await running;

    await vi.waitFor(() => expect(server.sessionCount()).toBe(0), 60_000);
  });

  it('works with a host that allows only one session for each login', async () => {
    const hosts = connected({}, await ownServer('MaxSessions 1'));

    const used = await withOneLogin(async () => [
      await connectionTo(hosts),
      await connectionTo(hosts),
      ...(await Promise.all([connectionTo(hosts), connectionTo(hosts)])),
    ]);

    expect(used).toEqual(Array(4).fill(expect.stringMatching(/^127/)));
  });

  it('logs in again after a command whose connection was lost, and does not repeat that command', {
    tags: 'quick',
  }, async () => {
    const server = await ownServer();
    const hosts = connected({}, server);
    const onLine = vi.fn(() => server.signalSessions('SIGKILL'));

    await withOneLogin(async () => {
      const first = await connectionTo(hosts);
      await expect(
        hosts.host('hv01').run(['sh', '-c', 'echo begun; exec sleep 60'], { timeoutMs: 60_000, onLine }),
      ).rejects.toMatchObject({ sent: true });

      expect(await connectionTo(hosts)).not.toBe(first);
    });

    expect(onLine).toHaveBeenCalledOnce();
  });

  it('logs in again if the host has closed the connection between two commands', async () => {
    const server = await ownServer();
    const hosts = connected({}, server);
    const logins = vi.spyOn(ssh2.Client.prototype, 'connect');
    onTestFinished(() => logins.mockRestore());

    await withOneLogin(async () => {
      const first = await connectionTo(hosts);
      await new Promise<void>((resolve) => {
        (logins.mock.contexts[0] as Client).once('close', resolve);
        server.signalSessions('SIGKILL');
      });

      expect(await connectionTo(hosts)).not.toBe(first);
    });
  });

  it('does not send a command that was aborted while the connection was idle', {
    tags: 'quick',
  }, async () => {
    const hosts = connected();

    await withOneLogin(async () => {
      await connectionTo(hosts);
      const aborted = hosts.host('hv01').run(['true'], { timeoutMs: 60_000, signal: AbortSignal.abort() });

      await expect(aborted).rejects.toMatchObject({ sent: false });
    });
  });
});

describe('host keys', () => {
  it('rejects an unknown host key, and accepts it once the suggested line is added to known_hosts', async () => {
    const file = sshd.knownHosts('');
    const hosts = connected({ knownHosts: [file] });

    const error = await refused(hosts);
    const fingerprint = execFileSync('ssh-keygen', ['-lf', join(sshd.dir, 'host_ed25519.pub')], {
      encoding: 'utf8',
    }).split(' ')[1];
    expect(error.message).toContain(`hv01 (127.0.0.1:${sshd.port}) is unknown`);
    expect(error.message).toContain(fingerprint);
    execFileSync('sh', ['-c', /echo .* >> .*$/.exec(error.message)?.[0] ?? 'false']);

    await expect(hosts.host('hv01').run(['true'], { timeoutMs: 60_000 })).resolves.toMatchObject({ exit: 0 });
  });

  it('treats every host key as unknown if known_hosts does not exist', async () => {
    const file = join(sshd.dir, 'not-there');

    expect((await refused(connected({ knownHosts: [file] }))).message).toContain(`${file} has no key`);
  });

  it.each([
    {
      title: 'have changed',
      lines: (key: string) => `# comment\n[127.0.0.1]:${sshd.port} ${key}`,
      says: /has changed: .* line 2 has .*SHA256:.*SHA256:/,
    },
    {
      title: 'are revoked',
      lines: () => `127.0.0.1 ${sshd.hostKey}\n@revoked * ${sshd.hostKey}`,
      says: /is revoked by .* line 2/,
    },
    {
      title: 'are known only through a certificate authority',
      lines: () => `@cert-authority * ${sshd.hostKey}`,
      says: /line 1 names a certificate authority .* not supported/,
    },
  ])('rejects host keys that $title', async ({ lines, says }) => {
    generateKey(join(sshd.dir, `other ${lines.length} ${says.source.length}`), 'ed25519');
    const other = readFileSync(
      join(sshd.dir, `other ${lines.length} ${says.source.length}.pub`),
      'utf8',
    ).trim();

    const error = await refused(connected({ knownHosts: [sshd.knownHosts(lines(other))] }));

    expect(error.message).toMatch(says);
  });

  it('finds a host key in a known_hosts file that ssh-keygen has hashed', async () => {
    const file = sshd.knownHosts();
    execFileSync('ssh-keygen', ['-q', '-H', '-f', file], { stdio: 'ignore' });
    expect(readFileSync(file, 'utf8')).toMatch(/^\|1\|/);

    await expect(
      connected({ knownHosts: [file] })
        .host('hv01')
        .run(['true'], { timeoutMs: 60_000 }),
    ).resolves.toMatchObject({ exit: 0 });
  });

  it.each([
    { title: 'a wildcard', hosts: () => `[127.0.0.*]:${sshd.port}` },
    { title: 'the hypervisor’s name', hosts: () => `[hv01]:${sshd.port}` },
    { title: 'the address without a port', hosts: () => '127.0.0.1' },
  ])('accepts a host key that is listed under $title', async ({ hosts }) => {
    const file = sshd.knownHosts(`${hosts()} ${sshd.hostKey}\n`);

    await expect(
      connected({ knownHosts: [file] })
        .host('hv01')
        .run(['true'], { timeoutMs: 60_000 }),
    ).resolves.toMatchObject({ exit: 0 });
  });

  it('asks the server for the key type that known_hosts lists', async () => {
    const many = await startSshd({ hostKeyTypes: ['rsa', 'ecdsa', 'ed25519'] });
    onTestFinished(() => many.stop());

    for (const type of ['rsa', 'ecdsa', 'ed25519']) {
      const key = readFileSync(join(many.dir, `host_${type}.pub`), 'utf8');
      const hosts = connected({ knownHosts: [many.knownHosts(`127.0.0.1 ${key}`)] }, many);

      await expect(hosts.host('hv01').run(['echo', type], { timeoutMs: 60_000 })).resolves.toMatchObject({
        stdout: `${type}\n`,
      });
    }
  });
});

describe('logging in over SSH', () => {
  it('fails to log in with a key that the host does not accept', async () => {
    const file = join(sshd.dir, 'stranger');
    generateKey(file, 'ed25519');
    const fingerprint = execFileSync('ssh-keygen', ['-lf', file], { encoding: 'utf8' }).split(' ')[1];

    const error = await refused(connected({ key: readFileSync(file) }));

    expect(error.message).toContain(`refused the login of ${sshd.user} with the key ${fingerprint}`);
    expect(error.message).toContain('authorized_keys');
  });

  it('names the type of the key as a possible cause if a host allows only the algorithms of FIPS', async () => {
    const fips = await startSshd({ config: ['PubkeyAcceptedAlgorithms ecdsa-sha2-nistp256,rsa-sha2-512'] });
    onTestFinished(() => fips.stop());
    const file = join(fips.dir, 'other-type');
    generateKey(file, 'ecdsa');
    const errorWith = (key: string | Buffer) => refused(connected({ key }, fips));

    expect((await errorWith(fips.userKey)).message).toContain('FIPS mode refuse Ed25519 keys');
    expect((await errorWith(readFileSync(file))).message).not.toContain('FIPS');
  });

  it('logs in with an encrypted key and its passphrase', async () => {
    const server = await startSshd();
    onTestFinished(() => server.stop());
    execFileSync('ssh-keygen', ['-q', '-p', '-N', 'open sesame', '-f', server.userKeyFile]);
    const settings = { key: readFileSync(server.userKeyFile), passphrase: 'open sesame' };

    await expect(
      connected(settings, server).host('hv01').run(['true'], { timeoutMs: 60_000 }),
    ).resolves.toMatchObject({ exit: 0 });
    expect(() => connected({ key: settings.key }, server)).toThrow(
      /cannot read the private key: .*passphrase/,
    );
    expect(() => connected({ ...settings, passphrase: 'sesame' }, server)).toThrow(
      /cannot read the private key: .*passphrase/,
    );
  });

  it('logs in with an SSH agent after the host has rejected the configured key', async () => {
    const agent = await startAgent(sshd);
    const stranger = join(sshd.dir, 'another-stranger');
    generateKey(stranger, 'ed25519');

    for (const key of [undefined, readFileSync(stranger)]) {
      const hosts = connected({ key, agent });

      await expect(hosts.host('hv01').run(['true'], { timeoutMs: 60_000 })).resolves.toMatchObject({
        exit: 0,
      });
    }
  });

  it('names the SSH agent in the error if the agent is not running', async () => {
    const agent = join(sshd.dir, 'no-agent');

    expect((await refused(connected({ key: undefined, agent }))).message).toContain(
      `the SSH agent at ${agent}, which failed with "Failed to connect`,
    );
  });

  it.each([
    { title: 'neither key nor agent', settings: { key: undefined }, says: 'no login method' },
    {
      title: 'an invalid key',
      settings: { key: 'secret words' },
      says: 'cannot read the private key: Unsupported key format',
    },
    {
      title: 'a public key',
      settings: { key: 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f' },
      says: 'the private key is needed',
    },
    {
      title: 'an invalid address of the jump host',
      settings: { jump: 'bastion:port' },
      says: '"bastion:port" is not a valid address',
    },
  ])('rejects SSH settings with $title before connecting', ({ settings, says }) => {
    expect(() => connected(settings)).toThrow(says);
    expect(() => connected(settings)).not.toThrow('secret words');
  });
});

describe('connecting through a jump host', () => {
  let bastion: Sshd;
  beforeAll(async () => {
    bastion = await startSshd();
  });
  afterAll(() => bastion.stop());

  function through(settings: Changes = {}): SshHosts {
    return connected({
      key: undefined,
      jump: `${bastion.user}@127.0.0.1:${bastion.port}`,
      knownHosts: [sshd.knownHosts(), bastion.knownHosts()],
      ...settings,
    });
  }

  it('connects through two jump hosts, and verifies the host key of the second jump host', async ({
    onTestFinished,
  }) => {
    // The first can reach only the second.
    const outer = await startSshd({ config: [`PermitOpen 127.0.0.1:${bastion.port}`] });
    onTestFinished(() => outer.stop());
    const agent = await startAgent(sshd, bastion, outer);
    const jump = `127.0.0.1:${outer.port},ssh://${bastion.user}@127.0.0.1:${bastion.port}`;
    const run = (...more: string[]) =>
      through({ agent, jump, knownHosts: [sshd.knownHosts(), outer.knownHosts(), ...more] })
        .host('hv01')
        .run(['true'], { timeoutMs: 60_000 });

    await expect(run(bastion.knownHosts())).resolves.toMatchObject({ exit: 0 });
    await expect(run()).rejects.toThrow(`key of 127.0.0.1:${bastion.port} is unknown`);
    await expect.poll(() => outer.sessionCount() + bastion.sessionCount()).toBe(0);
  });

  it('logs in to the jump host once for commands that overlap, and keeps it for the last of them', async ({
    onTestFinished,
  }) => {
    const narrow = await startSshd({ config: ['MaxStartups 1'] });
    onTestFinished(() => narrow.stop());
    const host = through({
      agent: await startAgent(sshd, narrow),
      jump: `127.0.0.1:${narrow.port}`,
      knownHosts: [sshd.knownHosts(), narrow.knownHosts()],
    }).host('hv01');

    const results = await Promise.all(
      ['0', '0', '0', '0', '2'].map((seconds) => host.run(['sleep', seconds], { timeoutMs: 120_000 })),
    );

    expect(results.map(({ exit }) => exit)).toEqual([0, 0, 0, 0, 0]);
  });

  it('logs in to the jump host again after its connection was lost', async () => {
    const host = through({ agent: await startAgent(sshd, bastion) }).host('hv01');
    const onLine = () => bastion.signalSessions('SIGKILL');
    await expect(
      host.run(['sh', '-c', 'echo begun; exec sleep 60'], { timeoutMs: 60_000, onLine }),
    ).rejects.toMatchObject({ sent: true });
    sshd.signalSessions('SIGKILL');

    expect(await host.run(['true'], { timeoutMs: 60_000 })).toMatchObject({ exit: 0 });
  });

  it("offers a host its own key, and the jump host the site's key", async () => {
    const host = through({ key: bastion.userKey }).host('hv01', { keyFile: sshd.userKeyFile });

    expect(await host.run(['true'], { timeoutMs: 60_000 })).toMatchObject({ exit: 0 });
  });

  it.each([
    [{ keyFile: '/no/such/key' }, 'The key /no/such/key from the inventory was not used'],
    [{ storedKey: 'keys/web.pem' }, "keys/web.pem in another program's key storage"],
  ])('names the key %j that it could not use when a login fails', async (access, says) => {
    const host = through({ key: bastion.userKey }).host('hv01', access);

    await expect(host.run(['true'], { timeoutMs: 60_000 })).rejects.toThrow(says);
  });

  it('names a second factor that the jump host requires', async ({ onTestFinished }) => {
    const strict = await startSshd({ config: ['AuthenticationMethods publickey,keyboard-interactive'] });
    onTestFinished(() => strict.stop());
    const host = through({
      key: strict.userKey,
      jump: `127.0.0.1:${strict.port}`,
      knownHosts: [strict.knownHosts()],
    }).host('hv01');

    await expect(host.run(['true'], { timeoutMs: 60_000 })).rejects.toThrow('by keyboard-interactive');
  });

  it('runs the command on the host behind the jump host', async () => {
    const agent = await startAgent(sshd, bastion);

    const { stdout } = await through({ agent })
      .host('hv01')
      .run(['sh', '-c', 'echo $SSH_CONNECTION'], { timeoutMs: 60_000 });

    expect(stdout).toMatch(new RegExp(`127\\.0\\.0\\.1 ${sshd.port}\n$`));
  });

  it.each([
    {
      title: "the jump host's key",
      listed: () => sshd.knownHosts(),
      says: () => `key of 127.0.0.1:${bastion.port} is unknown`,
    },
    {
      title: "the target host's key",
      listed: () => bastion.knownHosts(),
      says: () => `hv01 (127.0.0.1:${sshd.port}) is unknown`,
    },
  ])('refuses to connect through a jump host if it does not know $title', async ({ listed, says }) => {
    const agent = await startAgent(sshd, bastion);

    const error = await refused(through({ agent, knownHosts: [listed()] }));

    expect(error.message).toContain(says());
  });

  it('reports an error if the jump host cannot reach the target host', async () => {
    const agent = await startAgent(sshd, bastion);

    const failed = through({ agent, port: await freePort() })
      .host('hv01')
      .run(['true'], { timeoutMs: 60_000 });

    await expect(failed).rejects.toMatchObject({ name: 'SshError', retryable: true, sent: false });
    await expect(failed).rejects.toThrow(/could not connect to hv01 .*Connection refused/);
  });

  it('reports an error if the jump host does not allow forwarding', async () => {
    const strict = await startSshd({ config: ['AllowTcpForwarding no'] });
    onTestFinished(() => strict.stop());
    const agent = await startAgent(sshd, strict);

    const error = await refused(
      through({
        agent,
        jump: `127.0.0.1:${strict.port}`,
        knownHosts: [sshd.knownHosts(), strict.knownHosts()],
      }),
    );

    expect(error.message).toContain('AllowTcpForwarding');
  });

  it('closes the connection to the jump host when the target host dies', async () => {
    const agent = await startAgent(sshd, bastion);

    const failed = through({ agent })
      .host('hv01')
      .run(['sh', '-c', 'echo begun; exec sleep 60'], {
        timeoutMs: 60_000,
        onLine: () => sshd.signalSessions('SIGKILL'),
      });

    await expect(failed).rejects.toMatchObject({ name: 'SshError', retryable: true, sent: true });
    await vi.waitFor(() => expect(bastion.sessionCount()).toBe(0), 120_000);
  });

  it('reports an unknown outcome if the jump host dies during the command', async () => {
    const agent = await startAgent(sshd, bastion);

    const failed = through({ agent })
      .host('hv01')
      .run(['sh', '-c', 'echo begun; exec sleep 60'], {
        timeoutMs: 60_000,
        onLine: () => bastion.signalSessions('SIGKILL'),
      });

    await expect(failed).rejects.toMatchObject({ name: 'SshError', retryable: true, sent: true });
    sshd.signalSessions('SIGKILL');
  });
});

type Changes = { [Key in keyof SshSettings]?: SshSettings[Key] | undefined };

/** A client for which hv01 is at `server`; closed after the test. */
function connected(changes: Changes = {}, server = sshd): SshHosts {
  const settings = {
    user: server.user,
    key: server.userKey,
    knownHosts: [server.knownHosts()],
    port: server.port,
    addresses: { hv01: '127.0.0.1' },
    ...changes,
  };
  const set = Object.entries(settings).filter(([, value]) => value !== undefined);
  const hosts = sshHosts(Object.fromEntries(set) as unknown as SshSettings);
  onTestFinished(() => hosts.close());
  return hosts;
}

function shell(script: string, options: Partial<Parameters<ReturnType<SshHosts['host']>['run']>[1]> = {}) {
  return connected()
    .host('hv01')
    .run(['sh', '-c', script], { timeoutMs: 60_000, ...options });
}

/** The permanent error of a command. */
async function refused(hosts: SshHosts): Promise<SshError> {
  const error: unknown = await hosts
    .host('hv01')
    .run(['true'], { timeoutMs: 60_000 })
    .catch((error: unknown) => error);
  expect(error).toMatchObject({ name: 'SshError', retryable: false, sent: false });
  return error as SshError;
}

/** Starts an ssh-agent with the keys of these servers. Returns the path of its socket. */
async function startAgent(...servers: Sshd[]): Promise<string> {
  const socket = join(sshd.dir, `agent.${await freePort()}`);
  const agent = spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore' });
  onTestFinished(() => void agent.kill());
  const keys = servers.map((server) => server.userKeyFile);
  const addKeys = () =>
    execFileSync('ssh-add', ['-q', ...keys], {
      env: { ...process.env, SSH_AUTH_SOCK: socket },
      stdio: 'ignore',
    });
  await vi.waitFor(addKeys, 120_000); // its socket is there a moment before it listens
  return socket;
}

/** An SSH server with the host key of `sshd` that accepts every login and handles commands in ways that OpenSSH would not. */
function answerCommands(answer: (channel: ServerChannel, client: Connection) => void): Promise<number> {
  return serveSessions((session, client) => session.on('exec', (accept) => answer(accept(), client)));
}

async function serveSessions(serve: (session: Session, client: Connection) => void): Promise<number> {
  const hostKey = readFileSync(join(sshd.dir, 'host_ed25519'));
  const server = new ssh2.Server({ hostKeys: [hostKey] }, (client) => {
    client.on('error', () => {});
    client.on('authentication', (request) => request.accept());
    client.on('session', (accept) => serve(accept(), client));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as net.AddressInfo).port;
}

async function listenAndDo(what: (socket: net.Socket) => void): Promise<number> {
  const sockets = new Set<net.Socket>();
  const server = net.createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    what(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as net.AddressInfo).port;
}
