/** Gives jobs access to machines other than hypervisors: the inventory hosts and the daemon's own machine. */
import { mkdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { once } from '../../common/once.ts';
import type { Config } from '../config/read-config.ts';
import { readYaml } from '../config/read-yaml.ts';
import type { Clients } from '../context.ts';
import { readDataFile } from '../installation/data-files.ts';
import { contributions } from '../module-api/contributions.ts';
import { HostsFileSchema, hostsOfFile, type InventoryHost, mergeHosts } from './host-inventory.ts';
import { localHost } from './local-host.ts';
import type { LocalMachine } from './local-machine.ts';
import { sshSettingsOf } from './ssh/ssh-settings.ts';

/** The result serves one execution of a run, so that changes to inventories need no reload. */
export function machinesFor(config: Config, job: string): Pick<Clients, 'inventory' | 'local'> {
  const hasInventories = Object.keys(config.inventories).length > 0;
  return {
    inventory: hasInventories ? once(() => readInventories(config)) : undefined,
    local: config.localCommands.jobs.includes(job) ? localMachine(config) : undefined,
  };
}

export async function readInventories(config: Config): Promise<InventoryHost[]> {
  const fromAnsible = Object.entries(config.inventories).map(async ([name, { ansible }]) => {
    if (ansible === undefined) return [];
    const { readAnsibleInventory } = await import('./ansible.ts');
    return readAnsibleInventory(name, ansible, {
      cwd: config.jobsDir ?? dirname(ansible),
      env: { ...process.env, LC_ALL: 'C.UTF-8' },
      addresses: config.ssh?.addresses ?? {},
    });
  });
  return mergeHosts((await Promise.all([readHostFiles(config), ...fromAnsible])).flat());
}

async function readHostFiles({ inventories }: Pick<Config, 'inventories'>): Promise<InventoryHost[]> {
  const files = Object.entries(inventories).map(async ([name, { file }]) =>
    file === undefined ? [] : readHostFile(name, file),
  );
  return (await Promise.all(files)).flat();
}

async function readHostFile(inventory: string, file: string): Promise<InventoryHost[]> {
  const text = await readDataFile(file);
  const isOwnFormat = /^hosts:/m.test(text);
  const readersOfModules = isOwnFormat ? [] : await contributions('hostFiles');
  for (const read of readersOfModules) {
    const hosts = read({ inventory, file, text });
    if (hosts !== undefined) return hosts;
  }
  return hostsOfFile(inventory, await readYaml(file, HostsFileSchema));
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
    const hosts = onlyHost === undefined ? mergeHosts(await readHostFiles({ inventories })) : [onlyHost];
    return {
      sources:
        onlyHost === undefined ? Object.values(inventories).flatMap(({ ansible }) => ansible ?? []) : [],
      inventory: formatAnsibleInventory(hosts, settings),
      sshConfig: formatSshConfig(hosts, settings),
      key,
    };
  };
}
