/** A real daemon whose hosts are one OpenSSH server, for the tests and benchmarks of output. */
import { createHash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { eventually } from '../../../support/engine.ts';
import { openSite, type Running, type Site } from '../../../support/nightshift.ts';
import { freePort } from '../../../support/ports.ts';
import { startQuickSshd } from '../../../support/sshd.ts';
import { tokenOf } from './site.ts';

export const SECRET = 'pw-of-the-database';

export interface OutputSite extends Site {
  readonly url: string;
  readonly daemon: Running;
  /** Starts a job for real. Returns the id of its run. */
  go(job: string, options?: object): Promise<string>;
  ended(id: string): Promise<void>;
}

/** `jobs` gets the folder of the site. The users are `kim`, who may operate, and `lee`, who may read. */
export async function openOutputSite(
  hosts: readonly string[],
  jobs: (dir: string) => Readonly<Record<string, object>>,
  env: Readonly<Record<string, string>> = {},
): Promise<OutputSite> {
  const sshd = await startQuickSshd(['MaxStartups 200']);
  const site = await openSite({ env: { SECRET, ...env } });
  const url = `http://127.0.0.1:${await freePort()}`;
  const files = Object.entries(jobs(site.dir));
  const names = files.map(([name]) => name);
  mkdirSync(join(site.dir, 'jobs'));
  for (const [name, job] of files) site.write(`jobs/${name}.yaml`, stringify({ summary: name, ...job }));
  const access = () => ({ address: '127.0.0.1', port: sshd.port, tags: ['all'] });
  site.write('hosts.yaml', stringify({ hosts: Object.fromEntries(hosts.map((name) => [name, access()])) }));
  const tokens = Object.entries({ kim: 'operate', lee: 'read' }).map(([name, may]) => ({
    name,
    may,
    sha256: createHash('sha256').update(tokenOf(name)).digest('hex'),
  }));
  const settings = {
    dryRun: false,
    stateDir: 'state',
    jobsDir: 'jobs',
    jobs: Object.fromEntries(names.map((name) => [name, { armed: true }])),
    operators: { mail: ['ops@example.org'] },
    mail: { folder: 'mail', from: 'nightshift@example.org' },
    http: { listen: new URL(url).host, publicUrl: url, tokens },
    ssh: { user: sshd.user, key: `file:${sshd.userKeyFile}`, knownHosts: sshd.knownHosts() },
    inventories: { site: { file: 'hosts.yaml' } },
    secrets: { database: { from: 'env:SECRET', jobs: names } },
  };
  site.write('nightshift.yaml', stringify(settings));
  const close = async (): Promise<void> => {
    await site.close();
    sshd.stop();
  };
  const daemon = site.start('daemon');
  await daemon.says('nightshift is ready').catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return {
    ...site,
    url,
    daemon,
    close,
    async go(job, options) {
      const response = await fetch(`${url}/api/v1/jobs/${job}/runs`, {
        method: 'POST',
        headers: { authorization: `Bearer ${tokenOf('kim')}`, 'content-type': 'application/json' },
        body: JSON.stringify({ go: true, options }),
      });
      if (!response.ok) throw new Error(await response.text());
      return ((await response.json()) as { id: string }).id;
    },
    async ended(id) {
      const hasEnded = async () => Boolean(await site.redis.hget(`{nightshift}:run:${id}`, 'endedAt'));
      await eventually(`${id} to end`, hasEnded, 200_000);
    },
  };
}
