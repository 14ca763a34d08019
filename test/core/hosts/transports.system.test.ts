/** The contract of both SSH transports, with a real daemon and a real OpenSSH server. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { eventually } from '../../support/engine.ts';
import type { Running, Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { type Sshd, startQuickSshd } from '../../support/sshd.ts';

/** Records that it has begun, with its process, and then waits for a file. `$0` is the prefix of its files. */
const SLOW = 'echo $$ >>"$0.begun"; until [ -e "$0.go" ]; do sleep 0.05; done; echo done >>"$0.done"';
const JOBS = ['crash', 'cancel', 'away'];

describe.each(['the built-in client', 'OpenSSH'])('%s', (transport) => {
  let sshd: Sshd;
  let site: Site;
  let daemon: Running;

  beforeAll(async () => {
    sshd = await startQuickSshd();
    const { user, port, userKeyFile } = sshd;
    site = await openSshSite(
      [sshd],
      {
        jobs: Object.fromEntries(JOBS.map((job) => [job, { armed: true }])),
        ...(transport === 'OpenSSH' && { ssh: { user, config: 'ssh_config' } }),
      },
      // A killed daemon leaves its temporary files behind.
      { TMPDIR: sshd.dir },
    );
    site.write('ssh_config', `IdentityFile ${userKeyFile}\nUserKnownHostsFile ${site.dir}/known_hosts\n`);
    site.write('hosts.yaml', stringify({ hosts: { db1: { address: '127.0.0.1', port } } }));
    for (const job of JOBS) {
      const steps = [{ name: 'work', ssh: ['sh', '-c', SLOW, join(site.dir, job)] }];
      site.write(`jobs/${job}.yaml`, stringify({ summary: 'Try', targets: { from: 'hosts' }, steps }));
    }
    await startDaemon();
  });
  afterAll(() => site.close());

  async function startDaemon(): Promise<void> {
    daemon = site.start('daemon');
    await daemon.says('nightshift is ready');
  }

  function lines(file: string): string[] {
    const path = join(site.dir, file);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').filter(Boolean) : [];
  }

  /** Resolves with the id of the run when its command has begun. */
  async function begin(job: string): Promise<string> {
    const { id } = await site.json<{ id: string }>('run', job, '--go');
    await eventually('the command to begin', async () => lines(`${job}.begun`).length > 0);
    return id;
  }

  const stateOf = (id: string) =>
    eventually('the run to stop', async () => {
      const state = await site.redis.hget(`{nightshift}:run:${id}`, 'state');
      return state !== 'queued' && state !== 'running' && state;
    });
  const logs = (id: string, text: string) =>
    eventually(`"${text}" in the log`, async () => lines(`state/logs/${id}.ndjson`).join().includes(text));

  it('runs a command once, although the daemon is killed meanwhile', async () => {
    const id = await begin('crash');

    daemon.child.kill('SIGKILL');
    await daemon.ended;
    await startDaemon();
    await logs(id, 'the command is still running');
    site.write('crash.go', '');

    expect(await stateOf(id)).toBe('succeeded');
    expect([lines('crash.begun').length, lines('crash.done')]).toEqual([1, ['done']]);
  });

  it('stops the command of a run that is cancelled with --now', async () => {
    const id = await begin('cancel');

    await site.nightshift('cancel', id, '--now');

    expect(await stateOf(id)).toBe('cancelled');
    const status = `/proc/${lines('cancel.begun')[0]}/status`;
    expect(existsSync(status) ? readFileSync(status, 'utf8') : 'State:\tZ').toContain('State:\tZ');
    expect(lines('cancel.done')).toEqual([]);
  });

  it('asks instead of repeating a command whose host has gone away and come back without it', async () => {
    const id = await begin('away');

    // A stopped server leaves new connections unanswered.
    process.kill(sshd.pid, 'SIGSTOP');
    const record = lines('away.begun')[0];
    const runner = /^PPid:\s(\d+)/m.exec(readFileSync(`/proc/${record}/status`, 'utf8'))?.[1];
    sshd.signalSessions('SIGKILL');
    for (const pid of [runner, record]) process.kill(Number(pid), 'SIGKILL');
    await logs(id, 'lost contact with the command');
    process.kill(sshd.pid, 'SIGCONT');

    expect(await stateOf(id)).toBe('needs-decision');
    expect(lines(`state/logs/${id}.ndjson`).join()).toContain('disappeared without an exit code');
    expect(lines('away.begun')).toHaveLength(1);
  });
});
