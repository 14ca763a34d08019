/** A site for the command line whose hosts are real OpenSSH servers, each with its own host key. */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { openSite, type Site } from './nightshift.ts';
import type { Sshd } from './sshd.ts';

/** Jobs go into its folder `jobs`, and hosts into `hosts.yaml`. Closing it stops the servers. */
export async function openSshSite(
  servers: readonly Sshd[],
  settings: object,
  env: Readonly<Record<string, string>> = {},
): Promise<Site> {
  const site = await openSite({ env });
  const { user, userKeyFile } = servers[0]!;
  for (const other of servers.slice(1)) copyFileSync(`${userKeyFile}.pub`, `${other.userKeyFile}.pub`);
  mkdirSync(join(site.dir, 'jobs'));
  site.write('known_hosts', servers.map(({ port, hostKey }) => `[127.0.0.1]:${port} ${hostKey}\n`).join(''));
  site.write(
    'nightshift.yaml',
    stringify({
      dryRun: false,
      stateDir: 'state',
      jobsDir: 'jobs',
      http: { listen: '127.0.0.1:0' },
      operators: { mail: ['ops@example.org'] },
      ssh: { user, key: `file:${userKeyFile}`, knownHosts: 'known_hosts' },
      inventories: { site: { file: 'hosts.yaml' } },
      ...settings,
    }),
  );
  return {
    ...site,
    async close() {
      for (const server of servers) server.stop();
      await site.close();
    },
  };
}
