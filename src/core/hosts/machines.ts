/** Gives jobs access to machines other than hypervisors: the inventory hosts and the daemon's own machine. */
import { mkdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { once } from '../../common/once.ts';
import type { Config } from '../config/read-config.ts';
import type { Clients } from '../context.ts';
import { readHostFiles, readInventories } from './inventories.ts';
import { localHost } from './local-host.ts';
import type { LocalMachine } from './local-machine.ts';
import { sshSettingsOf } from './ssh/ssh-settings.ts';

/** The result serves one execution of a run, so that changes to inventories need no reload. A job may sort its list. */
export function machinesFor(config: Config, job: string): Pick<Clients, 'inventory' | 'local'> {
  const hasInventories = Object.keys(config.inventories).length > 0;
  return {
    inventory: hasInventories ? once(async () => [...(await readInventories(config))]) : undefined,
    local: config.localCommands.jobs.includes(job) ? localMachine(config) : undefined,
  };
}

function localMachine(config: Config): LocalMachine {
  const { stateDir, jobsDir = stateDir, ssh } = config;
  const env = { HOME: stateDir, PATH: process.env.PATH, LANG: 'C.UTF-8' };
  return {
    machine: `${hostname()} (${stateDir})`,
    host: localHost({ cwd: jobsDir, env }),
    hostIn: (workDir) => ({
      async run(argv, options) {
        const cwd = join(stateDir, 'work', workDir);
        await mkdir(cwd, { recursive: true, mode: 0o700 });
        return localHost({ cwd, env }).run(argv, options);
      },
    }),
    ansibleAccess: ssh && prepareAnsibleAccess(config, ssh),
  };
}

function prepareAnsibleAccess(
  config: Config,
  ssh: NonNullable<Config['ssh']>,
): LocalMachine['ansibleAccess'] {
  return async (onlyHost, inventoryNames) => {
    const inventories = Object.fromEntries(
      Object.entries(config.inventories).filter(([name]) => inventoryNames?.includes(name) ?? true),
    );
    const { formatAnsibleInventory, formatSshConfig } = await import('./ansible.ts');
    const key = await ssh.key?.refresh();
    const settings = sshSettingsOf(ssh);
    const hosts = onlyHost === undefined ? await readHostFiles(config, Object.keys(inventories)) : [onlyHost];
    return {
      sources:
        onlyHost === undefined ? Object.values(inventories).flatMap(({ ansible }) => ansible ?? []) : [],
      inventory: formatAnsibleInventory(hosts, settings),
      sshConfig: formatSshConfig(hosts, settings),
      key,
    };
  };
}
