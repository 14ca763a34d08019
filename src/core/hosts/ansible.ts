/** Reads Ansible inventories with `ansible-inventory`, and writes an inventory and SSH configuration for playbooks. */

import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { codeOf, PermanentError } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import type { SiteRoutes } from './ansible-access.ts';
import { findCauseOfRefusal, findEncodingFault } from './ansible-file-faults.ts';
import { hostsOfAnsible } from './ansible-inventory.ts';
import type { InventoryHost } from './host-inventory.ts';
import { aroundSiteConfig, isPortLeftToOpenSsh } from './ssh/openssh-options.ts';
import type { SshSettings } from './ssh/ssh.ts';
import type { SshEndpoint } from './ssh/ssh-connection.ts';
import { jumpsOf, routeTo } from './ssh/ssh-route.ts';

const TIMEOUT_MS = 120_000;
const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;
/** Otherwise Ansible skips a source that it cannot parse, and a job would silently miss hosts. */
const STRICT = {
  ANSIBLE_INVENTORY_UNPARSED_FAILED: 'true',
  ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED: 'true',
};

type NamedHost = Pick<InventoryHost, 'name' | 'access'> & Partial<InventoryHost>;

interface InventoryContext extends SiteRoutes {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** `source` is anything that `ansible -i` accepts: INI, YAML, a folder, a script or a plugin's configuration. */
export async function readAnsibleInventory(
  name: string,
  source: string,
  { cwd, env, ...site }: InventoryContext,
): Promise<InventoryHost[]> {
  const unreadable = (why: string) =>
    new PermanentError(joinClauses(`the inventory ${name} (${source}) cannot be read`, why));
  const path = resolve(cwd, source);
  const encodingFault = await findEncodingFault(path);
  if (encodingFault !== undefined) throw unreadable(encodingFault);
  try {
    const options = { cwd, env: { ...env, ...STRICT }, timeout: TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES };
    const { stdout } = await promisify(execFile)('ansible-inventory', ['--list', '-i', source], options);
    return hostsOfAnsible(name, JSON.parse(stdout), site);
  } catch (error) {
    throw unreadable(whyFailed(error, source, await findCauseOfRefusal(path)));
  }
}

/** Never repeats Ansible's message, which quotes lines of the inventory with their passwords. */
function whyFailed(error: unknown, source: string, cause: string | undefined): string {
  if (codeOf(error) === 'ENOENT') return 'ansible-inventory was not found; install ansible-core';
  const { killed, stderr } = error as { killed?: boolean; stderr?: string };
  if (killed) return `ansible-inventory did not finish within ${TIMEOUT_MS / 1000} s`;
  if (/no vault secrets/.test(stderr ?? ''))
    return "a file of the inventory is encrypted, and Ansible has no password that opens it; name a file with the password in ANSIBLE_VAULT_PASSWORD_FILE, in Nightshift's environment";
  const place = /(\/[^\s':]+)(?::(?=\d+:)|':\s+line\s+)(\d+)/.exec(stderr ?? '');
  const fault = place
    ? `Ansible found an error in line ${place[2]} of ${place[1]}`
    : 'ansible-inventory failed';
  return `${cause ?? fault}; to see the details, run \`${asTyped(['ansible-inventory', '--list', '-i', source])}\``;
}

export function formatAnsibleInventory(hosts: readonly NamedHost[], settings: SshSettings): string {
  const variables = hosts.map(({ name, access, vars }) => {
    const { host, port, user } = routeTo(name, settings, access).to;
    const key = access.keyFile && { ansible_ssh_private_key_file: access.keyFile };
    const ownPort = !isPortLeftToOpenSsh(settings, port) && { ansible_port: port };
    return [name, { ...vars, ...key, ansible_host: host, ...ownPort, ansible_user: user }] as const;
  });
  const groups = [...new Set(hosts.flatMap(({ groups = [] }) => groups))].map((group) => {
    const members = hosts.filter(({ groups }) => groups?.includes(group));
    return [group, { hosts: Object.fromEntries(members.map(({ name }) => [name, {}])) }] as const;
  });
  return JSON.stringify({ ...Object.fromEntries(groups), all: { hosts: Object.fromEntries(variables) } });
}

/** Makes OpenSSH use the same login, jump hosts and host keys as Nightshift. The first value of each setting counts. */
export function formatSshConfig(hosts: readonly NamedHost[], settings: SshSettings): string {
  if (settings.config !== undefined) return extendSiteConfig(hosts, settings, settings.config);
  const routes = hosts.map(({ name, access }) => routeTo(name, settings, access));
  const jumpHosts = new Set(
    [...jumpsOf(settings), ...routes.flatMap(({ jumps }) => jumps)].map(({ host }) => host),
  );
  return [
    ...[...jumpHosts].flatMap((host) => [`Host ${host}`, proxyJump([])]),
    ...routes.flatMap(({ to, jumps }) => [...hostBlock(to), proxyJump(jumps)]),
    'Host *',
    proxyJump(jumpsOf(settings)),
    `User ${settings.user}`,
    `Port ${settings.port ?? 22}`,
    ...(settings.key === undefined ? [] : [`IdentityFile \${NIGHTSHIFT_FILES}/key`]),
    ...(settings.agent === undefined ? [] : [`IdentityAgent "${settings.agent}"`]),
    `UserKnownHostsFile ${settings.knownHosts.map((file) => `"${file}"`).join(' ')}`,
    'StrictHostKeyChecking yes',
    'UpdateHostKeys no',
    '',
  ].join('\n');
}

/** The site's own configuration for OpenSSH chooses the jump hosts, unless an inventory names some. */
function extendSiteConfig(hosts: readonly NamedHost[], settings: SshSettings, config: string): string {
  const ofHosts = hosts.flatMap(({ name, access }) => {
    const { to, jumps } = routeTo(name, settings, access);
    return [...hostBlock(to), ...(access.jump === undefined ? [] : [proxyJump(jumps)])];
  });
  const defaults = [`User ${settings.user}`, `Port ${settings.port ?? 22}`];
  return [...ofHosts, ...aroundSiteConfig(config, defaults)].join('\n');
}

function hostBlock({ host, keyName }: SshEndpoint): string[] {
  return [`Host ${host}`, ...(keyName === undefined ? [] : [`HostKeyAlias ${keyName}`])];
}

function proxyJump(jumps: readonly SshEndpoint[]): string {
  return `ProxyJump ${jumps.map(({ user, host, port }) => `${user}@[${host}]:${port}`).join(',') || 'none'}`;
}
