/** Those who read the inventories of a site share the work, and still see every edit. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Config } from '../../../src/core/config/read-config.ts';
import { readInventories } from '../../../src/core/hosts/inventories.ts';
import { eventually } from '../../support/engine.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'ns-'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

const write = (name: string, text: string) => writeFileSync(join(dir, name), text, { mode: 0o700 });
const configWith = (site: object) => ({ inventories: { site } }) as unknown as Config;
const namesIn = async (config: Config) => (await readInventories(config)).map(({ name }) => name);

it('parses a file again only after an edit, also if that keeps its size or mends it', async () => {
  const config = configWith({ file: join(dir, 'hosts.yaml') });
  write('hosts.yaml', 'hosts: { web1: {} }');
  const first = await readInventories(config);
  expect(await readInventories(config)).toBe(first);

  write('hosts.yaml', 'hosts: { web2: {} }');
  expect(await namesIn(config)).toEqual(['web2']);
  write('hosts.yaml', 'hosts: { web3: {');
  await expect(namesIn(config)).rejects.toThrow('hosts.yaml');
  write('hosts.yaml', 'hosts: { web3: {} }');
  expect(await namesIn(config)).toEqual(['web3']);
});

it('lets all who ask while Ansible is reading share its next reading, which has their edit', async () => {
  write('ansible-inventory', '#!/bin/sh\ncat "$3"; echo >>readings; until [ -e go ]; do sleep 0.02; done');
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  const config = configWith({ ansible: join(dir, 'listing') });
  write('listing', '{ "web": { "hosts": ["old"] } }');
  const early = namesIn(config);
  await eventually('the first reading', async () => existsSync(join(dir, 'readings')));

  write('listing', '{ "web": { "hosts": ["new"] } }');
  const late = [namesIn(config), namesIn(config), namesIn(config)];
  write('go', '');

  expect((await Promise.all([early, ...late])).flat()).toEqual(['old', 'new', 'new', 'new']);
  expect(readFileSync(join(dir, 'readings'), 'utf8')).toBe('\n\n');
});
