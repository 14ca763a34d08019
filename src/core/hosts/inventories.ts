/**
 * Reads the inventories of a site, for its runs, its address book and its console. Every call sees the edits that were
 * made before it, and a text is parsed only once.
 */
import { dirname } from 'node:path';
import { memoizeWeakly, rememberLast } from '../../common/memoize.ts';
import type { Config } from '../config/read-config.ts';
import { parseYamlFile } from '../config/read-yaml.ts';
import { readDataFile } from '../installation/data-files.ts';
import { contributions } from '../module-api/contributions.ts';
import { HostsFileSchema, hostsOfFile, type InventoryHost, mergeHosts } from './host-inventory.ts';

type Hosts = readonly InventoryHost[];

const readerOf = memoizeWeakly((config: Config) => {
  const inventories = Object.entries(config.inventories);
  const files = inventories.flatMap(([name, { file }]) =>
    file === undefined ? [] : [[name, fileReader(name, file)] as const],
  );
  const ofAnsible = inventories.flatMap(([name, { ansible }]) =>
    ansible === undefined ? [] : [ansibleReader(config, name, ansible)],
  );
  return {
    files,
    sources: [...files.map(([, read]) => read), ...ofAnsible],
    merge: rememberLast((...parts: Hosts[]): Hosts => mergeHosts(parts.flat())),
  };
});

/** All callers share the result, so it must not be changed. */
export async function readInventories(config: Config): Promise<Hosts> {
  const { sources, merge } = readerOf(config);
  return merge(...(await Promise.all(sources.map((read) => read()))));
}

/** The hosts of these inventories, except those that Ansible reads. */
export async function readHostFiles(config: Config, names: readonly string[]): Promise<Hosts> {
  const chosen = readerOf(config).files.filter(([name]) => names.includes(name));
  return mergeHosts((await Promise.all(chosen.map(([, read]) => read()))).flat());
}

function fileReader(inventory: string, file: string): () => Promise<Hosts> {
  const parse = rememberLast(async (text: string) => {
    const isOwnFormat = /^hosts:/m.test(text);
    const readersOfModules = isOwnFormat ? [] : await contributions('hostFiles');
    for (const read of readersOfModules) {
      const hosts = read({ inventory, file, text });
      if (hosts !== undefined) return hosts;
    }
    return hostsOfFile(inventory, parseYamlFile(file, text, HostsFileSchema));
  });
  return inTurns(async () => parse(await readDataFile(file)));
}

/** Only Ansible can tell whether its inventory has changed, because that may be a script or ask a cloud. */
function ansibleReader(config: Config, name: string, source: string): () => Promise<Hosts> {
  return inTurns(async () => {
    const { readAnsibleInventory } = await import('./ansible.ts');
    return readAnsibleInventory(name, source, {
      cwd: config.jobsDir ?? dirname(source),
      env: { ...process.env, LC_ALL: 'C.UTF-8' },
      addresses: config.ssh?.addresses,
      config: config.ssh?.config,
    });
  });
}

/** Runs one reading at a time. Those who call meanwhile share the next one, because the present one may miss their edit. */
function inTurns<T>(read: () => Promise<T>): () => Promise<T> {
  let present: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  return () =>
    (next ??= present.then(() => {
      next = undefined;
      const reading = read();
      present = reading.catch(() => {});
      return reading;
    }));
}
