/** Commands on hosts with fish or tcsh as the login shell, or with a full disk, behind real OpenSSH servers. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import type { Sshd } from '../../support/sshd.ts';
import { MAY_MOUNT, startWithDisk, startWithLoginShell } from '../../support/unusual-hosts.ts';

const SHELLS = ['bash', 'fish', 'tcsh'];
const AWKWARD = [
  String.raw`x\'(echo executed)\'`,
  String.raw`a\\b`,
  '\\\\fileserver\\share\\',
  'one\necho executed\nthree\n',
  'x!y !! %s %',
  '$HOME `id` $(id) * ~ {a,b} "q" \'',
  'Grüße 😀 \u{F600}\u{FDD0}\t\r',
  '',
];

describe.runIf(MAY_MOUNT)('unusual hosts', () => {
  const servers = new Map<string, Sshd>();
  let site: Site;
  beforeAll(async () => {
    for (const shell of SHELLS) servers.set(shell, await startWithLoginShell(shell));
    servers.set('small', await startWithDisk(1024));
    servers.set('full', await startWithDisk(64, { isFull: true }));
    site = await openSshSite([...servers.values()], {
      jobs: { job: { armed: true } },
      keep: { outputMiB: 1 },
    });
    const hosts = [...servers].map(([name, { port }]) => `  ${name}: { address: 127.0.0.1, port: ${port} }`);
    site.write('hosts.yaml', ['hosts:', ...hosts].join('\n'));
  });
  afterAll(() => site.close());

  function run(host: string, steps: object[]): Promise<RunRecord> {
    const targets = { from: 'hosts', where: { name: host } };
    site.write('jobs/job.yaml', JSON.stringify({ summary: 'Try', targets, steps }));
    return site.json<RunRecord>('run', 'job', '--go');
  }
  const logOf = async ({ id }: RunRecord, ...flags: string[]) =>
    (await site.nightshift('log', id, ...flags)).out;

  it.each(SHELLS)('passes any argument unchanged through the login shell %s', async (shell) => {
    const sshd = servers.get(shell)!;
    const key = servers.get('bash')!.userKey;
    const host = sshHosts({ user: sshd.user, key, port: sshd.port, knownHosts: [sshd.knownHosts()] }).host(
      '127.0.0.1',
    );
    const print = async (words: string[]) =>
      (await host.run(['sh', '-c', 'printf "%s|" "$@" | base64', 'sh', ...words], { timeoutMs: 60_000 }))
        .stdout;
    const signs = fc.constantFrom(...'\\\'"!$`%#;&|()<>{}[]*?~^ \n\ta0é'.split(''));
    const samples = await fc.sample(fc.string({ unit: signs }), { numRuns: 400 });
    const unencoded = samples.filter((word) => !/[\\!\n\t]/.test(word));

    expect((await host.run(['printenv', 'SHELL'], { timeoutMs: 60_000 })).stdout).toContain(shell);
    for (const words of [AWKWARD, samples, unencoded])
      expect(Buffer.from(await print(words), 'base64').toString()).toBe(`${words.join('|')}|`);
  });

  it.each(SHELLS)('with the login shell %s, scripts run detached from the SSH connection', async (shell) => {
    const text = AWKWARD[0]!;
    const ended = await run(shell, [
      { script: 'printf %s "$1$A"', args: [text], env: { A: text }, expect: { stdout: text + text } },
    ]);

    expect(ended.state).toBe('succeeded');
    expect(await logOf(ended)).not.toMatch(/directly over the connection|stderr/);
  });

  it('keeps the beginning and end of long output without filling a small disk', async () => {
    const ended = await run('small', [
      { name: 'long', script: 'seq 1 400000; echo summary' },
      { name: 'next', script: 'head -c 200000 /dev/zero >~/.nightshift/room && echo hello' },
    ]);

    expect(ended.state).toBe('succeeded');
    const log = await logOf(ended, '--host', 'small', '--step', 'long');
    expect(log).toMatch(/ 1\n.* 1000\n.*omitted.* 400000\n.* summary/s);
    expect(log).not.toContain('hello');
  });

  it("runs a script even if the host's disk is full", async () => {
    const ended = await run('full', [{ script: 'echo cleaned', expect: { stdout: 'cleaned' } }]);

    expect(ended.state).toBe('succeeded');
    expect(await logOf(ended)).toContain('the disk may be full');
  });

  it('keeps the exit code of a command that fills the disk', async () => {
    const ended = await run('small', [{ script: 'cat /dev/zero >~/.nightshift/ballast; echo lost; exit 7' }]);

    expect(ended.error).toMatch(/^exit code 7: .*the disk is full/);
  });

  it('finishes a step even if its command leaves a background process running', async () => {
    const ended = await run('bash', [
      {
        script: 'tail --pid=$1 -f /dev/null & echo started',
        args: [`${servers.get('bash')!.pid}`],
        expect: { stdout: 'started' },
      },
    ]);

    expect(ended.state).toBe('succeeded');
  });
});
