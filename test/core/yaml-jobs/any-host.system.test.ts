/** Jobs on inventory hosts, through the command line, with a real sshd. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import type { HostStatus } from '../../../src/core/hosts/list-hosts.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { formatRequest, RUN_REQUEST } from '../../../src/core/steps/detached-script.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';

const SECRET = `Zq7x*'$(id)"\\ Zq7x`;
const ON_WEB1 = 'targets: { from: hosts, where: { name: web1 } }';

let site: Site;
let sshd: Sshd;
beforeAll(async () => {
  sshd = await startSshd();
  const jobs = ['job'];
  site = await openSshSite(
    [sshd],
    {
      jobs: { job: { armed: true }, other: { armed: true } },
      // A host that is in no inventory has this port.
      ssh: { user: sshd.user, port: sshd.port, key: `file:${sshd.userKeyFile}`, knownHosts: 'known_hosts' },
      localCommands: { jobs },
      secrets: {
        a: { from: 'env:TOKEN', jobs },
        b: { from: 'file:b', jobs },
        c: { from: 'cmd:cat c', jobs },
      },
    },
    { TOKEN: SECRET },
  );
  const at = `address: 127.0.0.1, port: ${sshd.port}, groups: [web]`;
  site.write(
    'hosts.yaml',
    `hosts:\n  web1: { ${at}, vars: { n: "1.10" } }\n  web2: { ${at}, tags: [canary] }`,
  );
  site.write('b', 'Zq7x-first\nZq7x-second\n');
  site.write('c', 'Zq7x-command');
  for (const job of ['job', 'other']) site.write(`jobs/${job}.yaml`, 'summary: x\nsteps: [wait: 1s]');
});
afterAll(() => site.close());

const read = (file: string): string => readFileSync(join(site.dir, file), 'utf8');
async function run(text: string, job = 'job'): Promise<RunRecord> {
  site.write(`jobs/${job}.yaml`, `summary: Try\n${text}`);
  return site.json<RunRecord>('run', job, '--go');
}
async function succeeds(text: string): Promise<void> {
  const { state, error } = await run(text);
  expect([state, error]).toEqual(['succeeded', undefined]);
}

describe('a script step', () => {
  it('runs a script of any size with its interpreter, arguments and input, and removes the script afterwards', async () => {
    site.write(
      'jobs/a.sh',
      `#!/bin/bash -e\n#${'x'.repeat(200_000)}\necho "\${BASH_SOURCE[0]}|$#|$2|$N|$(cat)"`,
    );
    await succeeds(`${ON_WEB1}
options: { words: { type: list, default: [a, "b; $(c)"] } }
steps:
  - { name: a, script: { file: a.sh }, args: ["{{ options.words }}"], env: { N: "{{ target.vars.n }}" }, stdin: it's }
  - { local: [tee, "{{ target.name }}"], stdin: "{{ steps.a.stdout }}" }`);

    const [path = '', ...seen] = read('jobs/web1').split('|');
    expect(seen).toEqual(['2', 'b; $(c)', '1.10', "it's"]);
    expect(existsSync(path)).toBe(false);
  });

  it('does not start a script whose upload was incomplete', () => {
    const request = formatRequest(['begin', 'cut', '1 1 1', 'apart', '', '1000', 'sh'], 'touch ~/cut');
    const send = (input: string): boolean => {
      spawnSync(RUN_REQUEST[0]!, RUN_REQUEST.slice(1), { input, env: { ...process.env, HOME: site.dir } });
      return existsSync(join(site.dir, 'cut'));
    };
    expect([send(request.slice(0, -1)), send(request)]).toEqual([false, true]);
  });
});

describe('outputs and errors of steps', () => {
  it('makes step outputs and errors available to conditions, error handlers and the steps that run after all targets', async () => {
    await succeeds(`targets: { from: hosts, batch: 2 }
steps:
  - { name: a, ssh: [echo, '{"ids":[9007199254740993],"host":"{{ target.name }}"}'], capture: { n: 'web(\\d)' } }
  - name: b
    when: { value: "{{ steps.a.n }}", isNot: "1" }
    script: echo broken >&2; exit 3
    onError: { continue: true, steps: [{ local: [tee, handled], stdin: "{{ steps.a.json.ids.0 }} {{ steps.b.error }}" }] }
  - { local: [tee, outcomes], stdin: "{{ steps.b.outcome }}" }`);

    expect(read('jobs/handled')).toBe('9007199254740993 exit code 3: broken');
    expect(read('jobs/outcomes')).toBe('web1: skipped\nweb2: failed');
  });

  it.each([
    ['local: ["false"], onError: continue', 'stdout', 'has no value. A failed'],
    ['local: ["false"], onError: { continue: true, steps: [local: ["false"]] }', 'error', 'exit code 1'],
    ['local: [echo, -rf]', 'stdout', 'would read it as a flag'],
    ['local: [echo, a], capture: { n: b }', 'n', 'nothing in the output matches b'],
    [
      'local: [sleep, "60"], stdin: a, timeout: 1s, effect: read, retry: { tries: 2, pause: 1s }',
      'exit',
      'timeout is 1 s) (attempt 2)',
    ],
    ['local: [printenv, TOKEN]', 'stdout', 'exit code 1'],
  ])(
    'fails the run if the output of the step { %s } is missing or unsafe, instead of passing it on',
    async (first, output, why) => {
      const { error, steps } = await run(
        `steps: [{ name: a, ${first} }, { name: b, local: [echo, "{{ steps.a.${output} }}"] }]`,
      );
      expect(error).toContain(why);
      expect(steps.map(({ key }) => key)).not.toContain('b');
    },
  );

  it('makes the value entered in an approval available as a step output', async () => {
    const { id } = await run(`${ON_WEB1}
steps:
  - { name: size, approval: { question: How much?, within: 1h, value: { type: integer, max: 50 } } }
  - { local: [tee, size], stdin: "{{ steps.size.value }} by {{ steps.size.by }}" }`);
    const answer = (value: string) =>
      site.nightshift('approve', id, 'size', '--answer', 'yes', '--value', value);

    expect((await site.nightshift('show', id)).out).toMatch(
      /How much\?\s+web1\s+Value: a whole number of at most 50/,
    );
    expect(await answer('60')).toMatchObject({ exit: 2, err: expect.stringContaining('was not recorded') });
    await answer('20');
    expect((await answer('30')).out).toContain('had already answered "size" with yes, value 20');
    await site.nightshift('resume', id);
    expect(read('jobs/size')).toBe('20 by kim');
  });
});

describe('secrets', () => {
  it('passes secrets to commands and requests, but keeps them out of journals, logs, mails and process lists', async () => {
    let received: unknown;
    const echo = createServer(({ headers }, response) => response.end((received = headers.authorization)));
    await once(echo.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void echo.close());
    const { error } = await run(`${ON_WEB1}
steps:
  - { name: call, http: { url: "http://127.0.0.1:${(echo.address() as AddressInfo).port}/", headers: { authorization: "{{ secrets.c }}" } } }
  - name: leak
    script: |
      cd "$1"
      { printf '%s\\n' "$A"; cat; } | tee received
      printf %s "$A" | base64
      printf '%s\\n' "$A" | sed 's/["\\\\]/\\\\&/g'
      pid=$$
      until [ "$pid" = ${sshd.pid} ] || [ "$pid" -le 1 ]; do
        cat /proc/$pid/cmdline >>processes
        pid=$(awk '/^PPid/ { print $2 }' /proc/$pid/status)
      done
    args: [${site.dir}]
    env: { A: "{{ secrets.a }}" }
    stdin: "{{ secrets.b }}"
  - { ssh: ["true"], unless: { ssh: [cat, ${site.dir}/received], stdout: { contains: first } } }
  - { script: 'printf "%0195d%s" 0 "$A" >&2; exit 4', env: { A: "{{ secrets.a }}" } }
finally:
  - mail: { to: operators, subject: Output, text: "{{ steps.call.body }} {{ steps.leak.stdout }}" }`);

    expect(error).toContain('exit code 4');
    expect([received, read('received')]).toEqual(['Zq7x-command', `${SECRET}\nZq7x-first\nZq7x-second`]);
    const filesWith = (text: string, ...paths: string[]) =>
      spawnSync('grep', ['-rlF', text, ...paths], { cwd: site.dir, encoding: 'utf8' }).stdout;
    expect(filesWith('[secret]', 'state')).toMatch(/^(?=.*\.aof)(?=.*mail\/)(?=.*logs\/)/s);
    expect(read('processes')).toContain('eval "$(cat)"');
    expect(filesWith('Zq7x', 'state', 'processes', join(sshd.dir, '.nightshift'))).toBe('');
    expect(filesWith(btoa(SECRET).slice(0, 12), 'state')).toBe('');
  });

  it.each([
    ['{ ssh: [id], stdin: "{{ secrets.a }}" }', 'the job other is not allowed to use the secret a'],
    ['{ local: [id] }', 'add the job to `localCommands.jobs`'],
    ['{ ansible: { playbook: a.yml } }', 'add the job to `localCommands.jobs`'],
  ])(
    'fails a job before its first step if it is not allowed to use a secret or a local command: %s',
    async (step, why) => {
      const { error, steps } = await run(`${ON_WEB1}\nsteps: [{ ssh: [id] }, ${step}]`, 'other');
      expect(error).toContain(why);
      expect(steps).toHaveLength(1);
    },
  );
});

it('names the calling job in the error when a child run lacks a permission', async () => {
  site.write('jobs/job.yaml', 'summary: x\nsteps: [local: [id]]');
  expect((await run('steps: [job: { name: job }]', 'other')).error).toContain(
    'other is not allowed to run commands',
  );
});

describe('host keys', () => {
  const hosts = (...args: string[]) => site.json<HostStatus[]>('hosts', ...args);
  function replaceKnownHosts(text: string): void {
    const before = read('known_hosts');
    site.write('known_hosts', text);
    onTestFinished(() => site.write('known_hosts', before));
  }
  const fingerprint = () =>
    spawnSync('ssh-keygen', ['-lf', join(sshd.dir, 'host_ed25519.pub')], { encoding: 'utf8' }).stdout.split(
      ' ',
    )[1]!;

  it('trusts a new host key only if the given fingerprint matches', async () => {
    replaceKnownHosts('# no line end');
    expect(await hosts('--where', 'tag=!canary')).toMatchObject([{ name: 'web1', connection: 'new key' }]);
    expect(await site.nightshift('hosts', '--trust')).toMatchObject({ exit: 2 });
    expect(await site.nightshift('hosts', 'web1', '--fingerprint', 'SHA256:other')).toMatchObject({
      exit: 1,
    });
    expect(await hosts('web1', '--fingerprint', fingerprint())).toMatchObject([{ connection: 'ok' }]);
    expect(read('known_hosts')).toContain('confirmed by kim');
  });

  it('does not report a host key as confirmed if no host matches the given pattern', async () => {
    expect(await site.nightshift('hosts', 'web9*', '--fingerprint', fingerprint())).toMatchObject({
      exit: 1,
    });
  });

  it('trusts the key of a host that is in no inventory', async () => {
    replaceKnownHosts('');

    expect(await hosts('127.0.0.1', '--fingerprint', 'SHA256:other')).toMatchObject([
      { connection: 'new key' },
    ]);
    expect(await hosts('127.0.0.1', '--fingerprint', fingerprint())).toMatchObject([
      { name: '127.0.0.1', connection: 'ok' },
    ]);
  });

  it('replaces a changed host key only for a named host, and only if the given fingerprint matches', async () => {
    replaceKnownHosts(`[127.0.0.1]:${sshd.port} ${readFileSync(`${sshd.userKeyFile}.pub`, 'utf8')}`);
    const refused = [{ connection: 'failed', why: expect.stringContaining('has changed') }];
    expect(await hosts('web1', '--fingerprint', 'SHA256:other')).toMatchObject(refused);
    expect(await hosts('web1*', '--fingerprint', fingerprint())).toMatchObject(refused);

    expect(await hosts('web1', '--fingerprint', fingerprint())).toMatchObject([{ connection: 'ok' }]);
    expect(read('known_hosts').trim().split('\n')).toEqual([expect.stringContaining('confirmed by kim')]);
  });

  it('does not trust a cloud server merely because its host key is listed for its IP address', async () => {
    const ssh = sshHosts({ user: sshd.user, key: sshd.userKey, knownHosts: [sshd.knownHosts()] });
    const server = ssh.host('app', { address: '127.0.0.1', port: sshd.port, keyName: '3f2a' });
    await expect(server.run(['true'], { timeoutMs: 60_000 })).rejects.toMatchObject({
      newKey: { line: `3f2a ${sshd.hostKey}` },
    });
  });
});
