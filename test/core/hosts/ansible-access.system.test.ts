/** The way to a host in an Ansible inventory is the one that the real Ansible and OpenSSH take, or the difference is named. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { readAnsibleInventory } from '../../../src/core/hosts/ansible.ts';
import type { SiteRoutes } from '../../../src/core/hosts/ansible-access.ts';
import type { InventoryHost } from '../../../src/core/hosts/host-inventory.ts';
import type { HostStatus } from '../../../src/core/hosts/list-hosts.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { type Sshd, startQuickSshd } from '../../support/sshd.ts';

const common = (ansible_ssh_common_args: string) => ({ ansible_ssh_common_args });
const COMPARED = {
  'in-ssh-args': { ansible_host: '192.0.2.2', ansible_ssh_args: '-C -o ProxyJump=gate.example.org' },
  'in-extra-args': { ansible_ssh_extra_args: '-qJ ops@gate:2200,inner' },
  quoted: common(`-o 'ProxyJump ops@gate' -o "user = deploy" -oPort=2222`),
  'args-win': { ansible_user: 'var', ansible_port: 1, ansible_ssh_args: '-l args -p 2' },
  'variables-win': { ansible_user: 'var', ansible_port: 1, ...common('-l common -p 3') },
  'first-jump': { ansible_ssh_args: '-o ProxyJump=first', ...common('-o ProxyCommand="nc -x socks %h %p"') },
  'ssh-names-win': { ansible_host: 'a', ansible_ssh_host: 'b', ansible_user: 'c', ansible_ssh_user: 'd' },
  renamed: { ansible_host: 'db', ...common('-o HostName=%h.example.org') },
};

let site: Site;
let gate: Sshd;
let inner: Sshd;
const env = () => ({ PATH: process.env.PATH, HOME: site.dir, LANG: 'C.UTF-8' });
const run = async (program: string, ...args: string[]) =>
  (await promisify(execFile)(program, args, { cwd: site.dir, env: env() })).stdout;
const read = (source: string, routes: SiteRoutes = {}, more = {}) =>
  readAnsibleInventory('lab', source, { ...routes, cwd: site.dir, env: { ...env(), ...more } });
const byName = (hosts: readonly InventoryHost[]) => Object.fromEntries(hosts.map((one) => [one.name, one]));

beforeAll(async () => {
  [gate, inner] = await Promise.all([startQuickSshd(), startQuickSshd()]);
  site = await openSshSite([gate, inner], { inventories: { lab: { ansible: 'site.yaml' } } });
  site.write('password', 'open sesame');
});
afterAll(() => site.close());

it('finds the address, user, port and jump hosts that OpenSSH gets from Ansible', async () => {
  site.write('compared.yaml', stringify({ all: { hosts: COMPARED } }));
  // With -G, ssh prints its settings instead of connecting. The last argument is the command, which names the host.
  const script = '#!/bin/sh\nfor name; do :; done\nssh -G -F /dev/null "$@" >"$name.seen"';
  writeFileSync(join(site.dir, 'print-ssh'), script, { mode: 0o700 });
  const asked = [
    '-e',
    `ansible_ssh_executable=${site.dir}/print-ssh`,
    '-m',
    'raw',
    '-a',
    '{{ inventory_hostname }}',
  ];
  await run('ansible', 'all', '-i', 'compared.yaml', ...asked);

  const hosts = await read('compared.yaml');

  expect(hosts).toHaveLength(Object.keys(COMPARED).length);
  for (const { name, access, unusable } of hosts) {
    const seen = readFileSync(join(site.dir, `${name}.seen`), 'utf8');
    const setting = (key: string) => new RegExp(`^${key} (.*)`, 'm').exec(seen)?.[1];
    const { address = name, user = gate.user, port = 22, jump, caveat } = access;
    expect
      .soft([address, user, `${port}`, jump, caveat ?? unusable], name)
      .toEqual([...['hostname', 'user', 'port', 'proxyjump'].map(setting), undefined]);
  }
});

it('logs in through the jump host of a ProxyCommand, and names a setting that it does not use', async () => {
  const at = { ansible_host: '127.0.0.1', ansible_port: inner.port };
  const through = (user: string) =>
    common(`-o ProxyCommand="ssh -W %h:%p -q -p ${gate.port} ${user}@127.0.0.1"`);
  const hosts = {
    behind: { ...at, ...through(gate.user) },
    barred: { ...at, ...through('stranger') },
    'own-file': { ...at, ...common('-F ssh.cfg') },
    'own-file-and-user': { ...at, ansible_user: 'stranger', ...common('-F ssh.cfg') },
  };
  site.write('site.yaml', stringify({ all: { hosts } }));

  const statuses = await site.json<HostStatus[]>('hosts');
  const { out } = await site.nightshift('hosts', 'own-file', '--no-connect');

  expect(Object.fromEntries(statuses.map((one) => [one.name, one]))).toMatchObject({
    behind: { connection: 'ok' },
    barred: { connection: 'failed', why: expect.stringContaining('stranger') },
    'own-file': { connection: 'ok', caveat: expect.stringContaining('the file after -F') },
    'own-file-and-user': { connection: 'failed', why: expect.stringContaining('the file after -F') },
  });
  expect(out).toMatch(/warning +own-file +The inventory sets the file after -F/);
});

it('skips a host whose address is encrypted until the site lists it, and names an encrypted user', async () => {
  const secret = await run(
    'ansible-vault',
    'encrypt_string',
    '--vault-password-file',
    'password',
    '192.0.2.9',
  );
  site.write(
    'vault.yaml',
    `all:\n  hosts:\n    db:\n      ansible_host: ${secret}\n    web:\n      ansible_user: ${secret}`,
  );

  const { db, web } = byName(await read('vault.yaml'));
  const listed = byName(await read('vault.yaml', { addresses: { db: '192.0.2.9' } }));

  expect(db?.unusable).toMatch(/ansible_host is encrypted.*ssh\.addresses/);
  expect(web).toMatchObject({ access: { caveat: expect.stringContaining('ansible_user') } });
  expect(listed.db).not.toHaveProperty('unusable');
});

it('says how to give Ansible the password of an encrypted file, and then reads that file', async () => {
  mkdirSync(join(site.dir, 'locked/group_vars'), { recursive: true });
  site.write('locked/hosts', 'web1');
  site.write('locked/group_vars/all.yml', 'ansible_port: 2222');
  await run('ansible-vault', 'encrypt', '--vault-password-file', 'password', 'locked/group_vars/all.yml');

  await expect(read('locked/hosts')).rejects.toThrow('ANSIBLE_VAULT_PASSWORD_FILE');
  expect(await read('locked/hosts', {}, { ANSIBLE_VAULT_PASSWORD_FILE: 'password' })).toMatchObject([
    { access: { port: 2222 } },
  ]);
});
