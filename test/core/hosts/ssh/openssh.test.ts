/** OpenSSH's client as the transport, against real servers that accept only certificates. */
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withOneLogin } from '../../../../src/core/engine/one-login.ts';
import { formatSshConfig } from '../../../../src/core/hosts/ansible.ts';
import { openSshFault, openSshHosts } from '../../../../src/core/hosts/ssh/openssh.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { eventually } from '../../../support/engine.ts';
import { freePort } from '../../../support/ports.ts';
import { generateKey, type Sshd, startQuickSshd } from '../../../support/sshd.ts';

const PATIENT = { timeoutMs: 600_000 };

const dir = mkdtempSync(join(tmpdir(), 'ns-openssh-'));
const file = (name: string) => join(dir, name);
const read = (name: string) => (existsSync(file(name)) ? readFileSync(file(name), 'utf8') : '');
let sshd: Sshd;

beforeAll(async () => {
  for (const key of ['ca', 'host']) generateKey(file(key), 'ed25519');
  const sign = (...args: string[]) =>
    execFileSync('ssh-keygen', ['-q', '-s', file('ca'), '-I', 'test', ...args]);
  sign('-h', '-n', '127.0.0.1', file('host.pub'));
  sshd = await startQuickSshd([
    `HostKey ${file('host')}`,
    `HostCertificate ${file('host-cert.pub')}`,
    `TrustedUserCAKeys ${file('ca.pub')}`,
    'PubkeyAcceptedKeyTypes ssh-ed25519-cert-v01@openssh.com',
  ]);
  sign('-n', sshd.user, `${sshd.userKeyFile}.pub`);
  writeFileSync(file('known_hosts'), `@cert-authority * ${read('ca.pub')}`);
});
afterAll(() => {
  sshd.stop();
  rmSync(dir, { recursive: true });
});

let configs = 0;

/** Every name leads to the server, unless `lines` say otherwise. ssh finds the certificate beside the key. */
function writeConfig(...lines: string[]): string {
  const config = file(`config${++configs}`);
  const common = ['HostName 127.0.0.1', `Port ${sshd.port}`, `User ${sshd.user}`, 'IdentitiesOnly yes'];
  const keys = [`IdentityFile ${sshd.userKeyFile}`, `UserKnownHostsFile ${file('known_hosts')}`];
  writeFileSync(config, [...lines, 'Host *', ...common, ...keys].join('\n'), { mode: 0o600 });
  return config;
}

function open(...lines: string[]) {
  const hosts = openSshHosts({ user: sshd.user }, writeConfig(...lines));
  onTestFinished(() => hosts.close());
  return hosts;
}

describe('a login', () => {
  it('works with certificates on both sides, where the built-in client is refused', async () => {
    const { user, port, userKey: key } = sshd;
    const builtIn = sshHosts({ user, port, key, knownHosts: [sshd.knownHosts()] });
    await expect(builtIn.host('127.0.0.1').run(['true'], PATIENT)).rejects.toThrow('refused the login');

    expect(await open().host('hv01').run(['id', '-un'], PATIENT)).toEqual({
      exit: 0,
      stdout: `${user}\n`,
      stderr: '',
    });
  });

  it('goes through one shared connection to a jump host, although the login shell here is nologin', async () => {
    vi.stubEnv('SHELL', '/usr/sbin/nologin');
    onTestFinished(() => void vi.unstubAllEnvs());
    const relay = `sh -c 'echo x >>${file('bastion-logins')}; exec ssh -F ${writeConfig()} -W %h:%p outer'`;
    const hosts = open('Host hv*', 'ProxyJump bastion', 'Host bastion', `ProxyCommand ${relay}`);
    const wait = `echo begun; until [ -e ${file('go')} ]; do sleep 0.05; done`;
    const begun = Promise.withResolvers<void>();
    const first = hosts.host('hv01').run(['sh', '-c', wait], { ...PATIENT, onLine: () => begun.resolve() });
    await Promise.race([begun.promise, first]);

    const others = await Promise.all(['hv02', 'hv03'].map((name) => hosts.host(name).run(['true'], PATIENT)));
    writeFileSync(file('go'), '');

    expect([await first, ...others].map(({ exit }) => exit)).toEqual([0, 0, 0]);
    expect(read('bastion-logins')).toBe('x\n');
  });

  it.each([
    ['a host', []],
    ['a jump host', ['Host hv01', 'ProxyJump bastion', 'Host bastion']],
  ])('is refused for the unknown key of %s, even if the file allows any key', async (_, lines) => {
    const hosts = open(
      ...lines,
      'StrictHostKeyChecking no',
      'NoHostAuthenticationForLocalhost yes',
      'UserKnownHostsFile /dev/null',
    );

    await expect(hosts.host('hv01').run(['true'], PATIENT)).rejects.toMatchObject({
      message: expect.stringContaining('Host key verification failed'),
      retryable: false,
      sent: false,
    });
  });

  it.each([
    ['has no certificate', async () => 'PubkeyAcceptedKeyTypes ssh-ed25519', /Permission denied/, false],
    ['finds the port closed', async () => `Port ${await freePort()}`, /Connection refused/, true],
    [
      'has a ProxyCommand that fails',
      async () => 'ProxyCommand sh -c "echo no ticket >&2"',
      /no ticket/,
      true,
    ],
  ])('that %s has certainly sent nothing', async (_, line, message, retryable) => {
    await expect(
      open(await line())
        .host('hv01')
        .run(['true'], PATIENT),
    ).rejects.toMatchObject({
      message: expect.stringMatching(message),
      retryable,
      sent: false,
    });
  });

  it("uses an inventory's jump host and key name", async () => {
    writeFileSync(file('by-id'), `server-id ${read('host.pub')}`);
    const hosts = open('Host web', `UserKnownHostsFile ${file('by-id')}`, 'ProxyCommand false');

    const access = { jump: `localhost:${sshd.port}`, keyName: 'server-id' };
    expect(await hosts.host('web', access).run(['true'], PATIENT)).toMatchObject({ exit: 0 });
  });

  it('works with the configuration that playbooks get', async () => {
    const settings = { user: sshd.user, config: writeConfig(), knownHosts: ['unused'] as const };
    writeFileSync(file('ansible'), formatSshConfig([{ name: 'hv01', access: {} }], settings));

    const { stdout } = await promisify(execFile)('ssh', ['-F', file('ansible'), 'hv01', 'echo it works']);

    expect(stdout).toContain('it works');
  });
});

describe('a command', () => {
  it('keeps its words, input, streams and exit code, and is no argument of ssh', async () => {
    const word = `it's "$(private)" \\ 100% !\nü`;
    // The shell of `Match exec` is a child of ssh.
    const hosts = open(`Match exec "cat /proc/$PPID/cmdline >${file('arguments')}"`);
    const argv = ['sh', '-c', 'printf %s "$0"; cat >&2; exit 255', word];

    const result = await hosts.host('hv01').run(argv, { ...PATIENT, input: 'a\nb' });

    expect(read('arguments')).toContain('hv01');
    expect(read('arguments')).not.toContain('private');
    expect(result).toEqual({ exit: 255, stdout: word, stderr: 'a\nb' });
  });

  it.each([
    ['-oProxyCommand=true', {}],
    ['hv01', { user: '`id`' }],
    ['hv01', { address: 'a$(id)' }],
    ['hv01', { jump: '-oProxyCommand=true' }],
    ['hv01', { keyName: 'a b' }],
    ['hv01', { keyFile: '%d/key' }],
  ])('is not started for the name %s with %j', async (name, access) => {
    await expect(open().host(name, access).run(['true'], PATIENT)).rejects.toMatchObject({
      message: expect.stringContaining('cannot be used with ssh.config'),
      retryable: false,
      sent: false,
    });
  });

  it('is stopped when the call is aborted, and its outcome is then unknown', async () => {
    const abort = new AbortController();
    const script = `trap 'echo TERM >${file('signal')}; exit' TERM; echo begun; while :; do sleep 0.05; done`;

    const running = open()
      .host('hv01')
      .run(['sh', '-c', script], { ...PATIENT, signal: abort.signal, onLine: () => abort.abort() });

    await expect(running).rejects.toMatchObject({ sent: true, retryable: true });
    await eventually('the signal', async () => read('signal') === 'TERM\n');
  });

  it("has an unknown outcome if the connection breaks, and none of ssh's messages is its output", async () => {
    const lines: string[] = [];
    const onLine = (_: string, line: string) => lines.push(line) === 1 && sshd.signalSessions('SIGKILL');

    const running = open()
      .host('hv01')
      .run(['sh', '-c', 'echo begun >&2; exec sleep 600'], { ...PATIENT, onLine });

    await expect(running).rejects.toMatchObject({
      sent: true,
      retryable: true,
      why: 'the connection was lost',
    });
    expect(lines).toEqual(['begun']);
  });
});

describe('one login for several commands', () => {
  const connectionTo = async (hosts: ReturnType<typeof open>, name = 'hv01') =>
    (await hosts.host(name).run(['printenv', 'SSH_CONNECTION'], PATIENT)).stdout;

  it('uses one connection for each host, gives it to no other work, and closes it in the end', async () => {
    const hosts = open();

    const used = await withOneLogin(async () => [
      await connectionTo(hosts),
      await connectionTo(hosts, 'hv02'),
      await withOneLogin(() => connectionTo(hosts)),
      await connectionTo(hosts),
    ]);
    used.push(await connectionTo(hosts));

    expect(used.map((connection) => used.indexOf(connection))).toEqual([0, 1, 2, 0, 4]);
    await eventually('the end of all sessions', async () => sshd.sessionCount() === 0);
  });

  it('logs in again after a lost connection, and does not repeat the command that it has cut off', async () => {
    const hosts = open();
    const onLine = vi.fn(() => sshd.signalSessions('SIGKILL'));

    await withOneLogin(async () => {
      const first = await connectionTo(hosts);
      sshd.signalSessions('SIGKILL');
      expect(await connectionTo(hosts)).not.toBe(first);
    });
    await withOneLogin(async () => {
      const cutOff = hosts
        .host('hv01')
        .run(['sh', '-c', 'echo begun; exec sleep 600'], { ...PATIENT, onLine });
      await expect(cutOff).rejects.toMatchObject({ sent: true });
      expect(await connectionTo(hosts)).toMatch(/^127/);
    });

    expect(onLine).toHaveBeenCalledOnce();
  });

  it('works with a host that allows only one session for each login', async () => {
    const strict = await startQuickSshd(['MaxSessions 1']);
    onTestFinished(() => strict.stop());
    const keys = [`IdentityFile ${strict.userKeyFile}`, `UserKnownHostsFile ${strict.knownHosts()}`];
    const host = open(`Port ${strict.port}`, ...keys).host('hv01');

    const result = await withOneLogin(() => host.run(['echo', 'done'], PATIENT));

    expect(result).toEqual({ exit: 0, stdout: 'done\n', stderr: '' });
  });

  it('says why a jump host has refused the login', async () => {
    const hosts = open('Host hv*', 'ProxyJump nobody@bastion');

    await expect(withOneLogin(() => connectionTo(hosts))).rejects.toMatchObject({
      message: expect.stringContaining('Permission denied'),
      retryable: false,
      sent: false,
    });
  });
});

describe('the check of the file', () => {
  it('accepts a valid file, and names the line of a misspelt setting', async () => {
    expect(await openSshFault(writeConfig())).toBeUndefined();
    expect(await openSshFault(writeConfig('ProxyJmp bastion'))).toMatch(
      /line 1: Bad configuration option: proxyjmp/,
    );
  });

  it('says what to install if there is no ssh', async () => {
    vi.stubEnv('PATH', dir);
    onTestFinished(() => void vi.unstubAllEnvs());

    expect(await openSshFault(writeConfig())).toContain('openssh-client');
    await expect(open().host('hv01').run(['true'], PATIENT)).rejects.toThrow('openssh-client');
  });
});
