/**
 * A week of the example jobs on 32 hosts, while the daemon is killed at random. Each host is an OpenSSH server with its own
 * /etc and /var/log. Ansible, sudo, OpenSSL and curl are real; systemctl and LVM are stand-ins that record their calls.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomInt, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../support/engine.ts';
import type { Running, Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';

const WEB = Array.from({ length: 30 }, (_, i) => `web${String(i + 1).padStart(2, '0')}`);
const DB = ['db01', 'db02'];
const JOBS = ['check-backups', 'renew-certificates', 'clean-logs', 'apply-baseline', 'grow-volume'];
const TOKEN = 'ca-token-7f3e9b';
const PATIENCE_MS = 900_000;

/** Hides this machine's files from the jobs. If a mount fails, the server does not start. */
const ISOLATE = `
for folder in /mnt /root /var/log /var/backups /usr/local/sbin; do mount -t tmpfs -o mode=755 none $folder; done
mkdir /mnt/upper /mnt/work
mount -t overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work none /etc
exec "$@"`;
const WRAPPER = ['unshare', '--mount', 'sh', '-ec', ISOLATE, 'sh'];
/** Slow enough to be running when the next daemon takes over. */
const RECORDER = '#!/bin/sh\necho "${0##*/} $*" >>/mnt/calls\nsleep 5\n';
const isAble = spawnSync('env', [...WRAPPER, 'sudo', 'curl', '--version']).status === 0;

describe.skipIf(!isAble)(
  'a week of operations (needs root, mount namespaces, sudo and curl)',
  { timeout: PATIENCE_MS },
  () => {
    const hosts = new Map<string, Sshd>();
    const issued: string[] = [];
    let dir: string;
    let site: Site;
    let daemon: Running;
    let daemonLogs = '';
    let kills = 0;

    const openssl = (args: string, input = ''): string =>
      execFileSync('openssl', args.split(' '), { cwd: dir, input, encoding: 'utf8', stdio: 'pipe' });
    const ca = createServer((request, response) => {
      if (request.headers.authorization !== `Bearer ${TOKEN}`) return void response.writeHead(401).end();
      void text(request).then((csr) => {
        const certificate = openssl('x509 -req -CA cert.pem -CAkey key.pem -days 90', csr);
        issued.push(new X509Certificate(certificate).subject);
        return response.end(certificate);
      });
    });

    const pathOn = (host: string, path: string): string => `/proc/${hosts.get(host)!.pid}/root${path}`;
    const readOn = (host: string, path: string): string => readFileSync(pathOn(host, path), 'utf8');
    function put(host: string, path: string, content: string | Buffer, ageDays = 0): void {
      const [file, time] = [pathOn(host, path), new Date(Date.now() - ageDays * 86_400_000)];
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, content, { mode: 0o755 });
      utimesSync(file, time, time);
    }

    beforeAll(async () => {
      dir = mkdtempSync(join(tmpdir(), 'ns-week-'));
      openssl('req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=old -days 10');
      await once(ca.listen(0, '127.0.0.1'), 'listening');
      for (const name of [...WEB, ...DB]) {
        hosts.set(name, await startSshd({ wrapper: WRAPPER, config: ['Subsystem sftp internal-sftp'] }));
        for (const program of ['systemctl', 'lvextend']) put(name, `/usr/local/sbin/${program}`, RECORDER);
        put(name, '/usr/local/sbin/lvs', '#!/bin/sh\necho "  120.00g"');
        for (const file of ['key.pem', 'cert.pem'])
          put(name, `/etc/nginx/tls/${file}`, readFileSync(join(dir, file)));
        put(name, '/var/log/old.gz', '', 40);
        put(name, '/var/log/new.gz', '', 3);
      }
      writeFileSync(
        join(dir, 'ansible-playbook'),
        `#!/bin/sh\necho started >>${dir}/plays\nPATH=\${PATH#*:}\nexec ansible-playbook "$@"`,
        { mode: 0o755 },
      );
      site = await openSshSite(
        [...hosts.values()],
        {
          inventories: { web: { file: 'hosts.yaml' }, db: { ansible: 'db.ini' } },
          secrets: { caToken: { from: 'env:CA_TOKEN', jobs: ['renew-certificates'] } },
          localCommands: { jobs: ['apply-baseline'] },
          jobs: Object.fromEntries(JOBS.map((job) => [job, { armed: true }])),
          engine: { leaseMs: 3000, renewMs: 500, reconcileMs: 300 },
          http: {
            listen: '127.0.0.1:0',
            tokens: [
              { name: 'monitoring', may: 'operate', sha256: openssl('sha256 -r', 'api').slice(0, 64) },
            ],
          },
        },
        { CA_TOKEN: TOKEN, PATH: `${dir}:${process.env.PATH}` },
      );
      const web = WEB.map(
        (name) => [name, { address: '127.0.0.1', port: hosts.get(name)!.port, groups: ['web'] }] as const,
      );
      site.write('hosts.yaml', stringify({ hosts: Object.fromEntries(web) }));
      site.write(
        'db.ini',
        [
          '[db]',
          ...DB.map(
            (name) => `${name} ansible_host=127.0.0.1 ansible_port=${hosts.get(name)!.port} volume=data/pg`,
          ),
          // Ansible cannot find Python by itself on a host whose shell prints a banner.
          '[db:vars]',
          'ansible_python_interpreter=/usr/bin/python3',
        ].join('\n'),
      );
      cpSync(join(import.meta.dirname, '../../../config/jobs'), join(site.dir, 'jobs'), { recursive: true });
      const renewal = readFileSync(join(site.dir, 'jobs/renew-certificates.yaml'), 'utf8');
      site.write(
        'jobs/renew-certificates.yaml',
        renewal.replace('https://ca.example.org', `http://127.0.0.1:${(ca.address() as AddressInfo).port}`),
      );
      await startDaemon();
    }, PATIENCE_MS);

    afterAll(async () => {
      ca.close();
      await site.close();
      rmSync(dir, { recursive: true });
    });

    async function startDaemon(): Promise<void> {
      daemon = site.start('daemon');
      daemon.child.stderr?.on('data', (lines: string) => (daemonLogs += lines));
      await daemon.says('nightshift is ready');
    }

    /** Starts a run through the API. */
    async function start(job: string, options: object = {}): Promise<string> {
      const url = [...daemonLogs.matchAll(/"url":"(.*?)"/g)].at(-1)?.[1];
      const response = await fetch(`${url}/api/v1/jobs/${job}/runs`, {
        method: 'POST',
        headers: { authorization: 'Bearer api', 'content-type': 'application/json' },
        body: JSON.stringify({ options, go: true }),
      });
      const body = (await response.json()) as RunRecord;
      expect(body).toMatchObject({ acting: true });
      return body.id;
    }

    /** Kills the daemon again and again, each time after up to `maxSteps` more steps, until the run ends or waits. */
    async function disturb(id: string, maxSteps: number): Promise<RunRecord> {
      const key = `{nightshift}:run:${id}`;
      const steps = () => site.redis.hlen(`${key}:journal`);
      const isBusy = async () => ['queued', 'running'].includes((await site.redis.hget(key, 'state')) ?? '');
      for (let done = 0; ;) {
        const due = done + 1 + randomInt(maxSteps);
        await eventually('progress', async () => (await steps()) >= due || !(await isBusy()), PATIENCE_MS);
        await sleep(randomInt(200));
        if (!(await isBusy())) return site.json<RunRecord>('show', id);
        daemon.child.kill('SIGKILL');
        await daemon.ended;
        kills += 1;
        done = await steps();
        await startDaemon();
      }
    }

    it('a scheduled job checks the backups on seven nights, and finds the damaged backup', async () => {
      for (let night = 1; night <= 7; night += 1) {
        const dump = gzipSync(`night ${night}`);
        for (const name of DB)
          put(
            name,
            `/var/backups/db/${night}.gz`,
            night === 4 && name === 'db02' ? dump.subarray(0, 15) : dump,
          );
        const { report } = await disturb(await start('check-backups'), 7);
        expect(report?.headline).toBe(night === 4 ? '1 host succeeded and 1 failed.' : '2 hosts succeeded.');
      }
    });

    it('renews 30 certificates in batches, each exactly once', async () => {
      const first = await disturb(await start('renew-certificates'), 20);
      const second = await disturb(await start('renew-certificates'), 40);

      expect(first).toMatchObject({ state: 'succeeded', report: { headline: '30 hosts succeeded.' } });
      expect(first.claims).toBeGreaterThan(3);
      expect(second.report?.headline).toBe('30 hosts needed no change.');
      const batches = Array.from({ length: 6 }, (_, i) =>
        issued.splice(0, i === 5 ? Infinity : 5).toSorted(),
      );
      expect(batches.flat()).toEqual(WEB.map((name) => `CN=${name}`));
      for (const name of WEB) {
        expect(new X509Certificate(readOn(name, '/etc/nginx/tls/cert.pem')).subject).toBe(`CN=${name}`);
        expect(readOn(name, '/mnt/calls')).toBe('systemctl reload nginx\n');
      }
    });

    it('a log cleanup job cleans up the logs on its target hosts', async () => {
      expect(await disturb(await start('clean-logs'), 20)).toMatchObject({ state: 'succeeded' });
      for (const name of hosts.keys()) expect(readdirSync(pathOn(name, '/var/log'))).toEqual(['new.gz']);
    });

    it('runs the Ansible playbook once for each host', async () => {
      expect(await disturb(await start('apply-baseline'), 2)).toMatchObject({
        state: 'succeeded',
        report: { headline: '2 hosts succeeded.' },
      });
      for (const name of DB) expect(readOn(name, '/etc/motd')).toContain('Contact: ops@example.org');
      expect(readFileSync(join(dir, 'plays'), 'utf8')).toBe('started\nstarted\n');
    });

    it('grows a volume once, by the amount that the on-call operator enters', async () => {
      const { id, questions } = await disturb(await start('grow-volume', { host: 'db01' }), 4);
      expect(questions?.[0]?.about[1]).toContain('120.00g free');
      await site.nightshift('approve', id, 'size-db01', '--answer', 'yes', '--value', '25');

      expect(await disturb(id, 1)).toMatchObject({ state: 'succeeded' });
      expect(readOn('db01', '/mnt/calls')).toBe('lvextend --resizefs --size +25g data/pg\n');
      expect(existsSync(pathOn('db02', '/mnt/calls'))).toBe(false);
    });

    it('stops a script at its timeout, even if an unprivileged user runs it with sudo', async () => {
      const { dir: home, port } = hosts.get('db02')!;
      put('db02', '/etc/passwd', `${readOn('db02', '/etc/passwd')}ops:*:4711:4711::${home}:/bin/sh\n`);
      put('db02', '/etc/sudoers.d/ops', 'ops ALL=(ALL) NOPASSWD: ALL\n');
      execFileSync('chown', ['4711', home]);
      rmSync(join(home, '.nightshift'), { recursive: true, force: true });
      const step = {
        script: 'id -un >/mnt/user; sleep 600',
        sudo: true,
        effect: 'read',
        timeout: '5s',
        on: `ops@127.0.0.1:${port}`,
      };
      site.write('jobs/clean-logs.yaml', stringify({ summary: 'Hang', steps: [step] }));

      const { id } = await site.json<RunRecord>('run', 'clean-logs', '--go');
      expect((await disturb(id, 1)).error).toContain('was stopped before it had finished');
      expect(readOn('db02', '/mnt/user')).toBe('root\n');
    });

    it('mails the output of all hosts, and never reveals the secret token', async () => {
      const mails = join(site.dir, 'state/mail');
      await eventually(
        'the mail',
        async () => spawnSync('grep', ['-r', 'web30: 1', mails]).status === 0,
        PATIENCE_MS,
      );
      const folders = [site.dir, ...[...hosts.values()].map((host) => host.dir)];
      expect(spawnSync('grep', ['-rl', TOKEN, ...folders], { encoding: 'utf8' }).stdout).toBe('');
      expect(daemonLogs).not.toContain(TOKEN);
      console.log(`The daemon was killed ${kills} times.`);
    });
  },
);
