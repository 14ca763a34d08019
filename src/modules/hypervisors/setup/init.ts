/** Creates a first configuration from what this machine has. It never overwrites a file, and connects to nothing. */

import { chmodSync, chownSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { UserError } from '../../../common/user-error.ts';
import { findConfigFile, SYSTEM_CONFIG, userConfig } from '../../../core/config/config-file.ts';
import { zoneFault } from '../../../core/config/forms.ts';
import { ownerOf } from '../../../core/config/state.ts';
import { generateKeyPair } from '../../../core/hosts/ssh/ssh-keygen.ts';
import { SettingFaults } from '../../openstack/api/faults.ts';
import { cloudChoiceOf } from '../../openstack/api/settings/cloud-choice.ts';
import { readClouds } from '../../openstack/api/settings/clouds-yaml.ts';
import { formatStarterConfig, type Starter } from './starter.ts';

export interface InitOptions {
  /** Default: /etc/nightshift for root, ~/.config/nightshift for others. */
  readonly config?: string;
  readonly cloud?: string;
  readonly sshUser?: string;
  readonly sshKey?: string;
}

export interface Initialized {
  readonly file: string;
  readonly text: string;
  /** What the operator has to do before anything can connect. */
  readonly todo: readonly string[];
  readonly isForService: boolean;
}

/** The account of the service, if root sets up an installation for it. It cannot use root's keys and files. */
type ServiceAccount = ReturnType<typeof ownerOf>;

const REFERENCE = resolve(import.meta.dirname, '../../../../config/nightshift.example.yaml');
const SYSTEM_STATE = '/var/lib/nightshift';

/** Throws `UserError`. */
export function initialize(options: InitOptions, tokenHash: string): Initialized {
  const { env } = process;
  const isRoot = process.getuid?.() === 0;
  const defaultFile = (isRoot ? undefined : userConfig(env)) ?? SYSTEM_CONFIG;
  const file = findConfigFile(options.config, { env, cwd: process.cwd() }) ?? defaultFile;
  if (existsSync(file))
    throw new UserError(
      `${file} already exists and was not changed. To check it: nightshift check-config --connect`,
    );
  const stateDir = chooseStateDir(file);
  const owner = ownerOf(stateDir);
  const serviceAccount = isRoot && owner?.uid !== 0 ? owner : undefined;
  const cloud = chooseCloud(options.cloud, serviceAccount);
  const login = chooseLogin(options.sshKey, serviceAccount);
  const needsNewKey = login === undefined;
  const newKey = join(dirname(file), 'id_ed25519');
  const needsOwnKnownHosts = serviceAccount !== undefined || !existsSync(join(homedir(), '.ssh'));
  const knownHosts = needsOwnKnownHosts ? join(dirname(file), 'known_hosts') : undefined;
  const user = options.sshUser || (serviceAccount ? 'nightshift' : userInfo().username);
  const ssh = { user, ...(login ?? { key: `file:${newKey}` }), knownHosts };
  const text = formatStarterConfig({
    reference: REFERENCE,
    timezone: localZone(),
    stateDir,
    cloud,
    ssh,
    tokenHash,
  });
  try {
    mkdirSync(dirname(file), { recursive: true });
    if (needsNewKey) createKey(newKey, serviceAccount);
    if (knownHosts && !existsSync(knownHosts)) createReadable(knownHosts, '');
    createReadable(file, text);
  } catch (error) {
    throw new UserError(
      `Cannot write ${file} (${messageOf(error)}). Run this as root, or choose another file with --config.`,
    );
  }

  const todo = [];
  if (cloud === undefined) todo.push(cloudAdvice(serviceAccount));
  if (needsNewKey) todo.push(`Add ${newKey}.pub to the authorized_keys of ${user} on every hypervisor.`);
  return { file, text, todo, isForService: serviceAccount !== undefined };
}

/** For files without secrets: the service must be able to read them, whatever the umask is. */
function createReadable(file: string, text: string): void {
  writeFileSync(file, text, { flag: 'wx' });
  chmodSync(file, 0o644);
}

function chooseStateDir(file: string): string {
  if (file === SYSTEM_CONFIG) return SYSTEM_STATE;
  if (file !== userConfig(process.env)) return join(dirname(file), 'state');
  return join(process.env.XDG_STATE_HOME || join(homedir(), '.local/state'), 'nightshift');
}

function localZone(): string {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return timeZone && zoneFault(timeZone) === undefined ? timeZone : 'UTC';
}

/** The cloud that the `openstack` client would use here. Never guesses between several. */
function chooseCloud(wanted: string | undefined, serviceAccount: ServiceAccount): Starter['cloud'] {
  const environment = serviceAccount ? { env: {}, cwd: SYSTEM_STATE, home: SYSTEM_STATE } : cloudChoiceOf();
  const named = wanted ?? (process.env.OS_CLOUD || undefined);
  if (named === undefined && !serviceAccount && process.env.OS_AUTH_URL) return undefined;
  const faults = new SettingFaults();
  const found = readClouds(environment, faults);
  if (faults.lines.length > 0) throw new UserError(faults.lines.join('\n'));
  if (found === undefined) {
    if (named === undefined) return undefined;
    throw new UserError(
      `Found no clouds.yaml for the cloud ${named}. Put it in ${serviceAccount ? '' : '~/.config/openstack or '}/etc/openstack.`,
    );
  }
  const names = [...found.clouds.keys()];
  const cloud = named ?? (names.length === 1 ? names[0] : undefined);
  if (cloud !== undefined && names.includes(cloud)) return { cloud, file: found.path };
  throw new UserError(
    `The clouds in ${found.path} are: ${formatList(names)}. Choose one, for example: nightshift init --cloud ${asTyped([names[0] ?? 'NAME'])}`,
  );
}

function cloudAdvice(serviceAccount: ServiceAccount): string {
  if (serviceAccount)
    return 'Put a clouds.yaml with admin credentials in /etc/openstack, and make it readable by the user that runs the Nightshift service.';
  return process.env.OS_AUTH_URL
    ? 'Nightshift will use the cloud from your OS_* variables, so source the same openrc file in every new shell.'
    : 'Put a clouds.yaml with admin credentials in ~/.config/openstack, or source an openrc file.';
}

/** What `ssh` would log in with; undefined if there is nothing. */
function chooseLogin(
  key: string | undefined,
  serviceAccount: ServiceAccount,
): { key: string } | { agent: string } | undefined {
  if (key !== undefined) {
    if (key.endsWith('.pub') || !statSync(key, { throwIfNoEntry: false })?.isFile())
      throw new UserError(`--ssh-key: ${key} is not a private key file.`);
    return { key: `file:${resolve(key)}` };
  }
  if (serviceAccount) return undefined;
  if (process.env.SSH_AUTH_SOCK) return { agent: 'env:SSH_AUTH_SOCK' };
  const usersKey = ['id_ed25519', 'id_ecdsa', 'id_rsa']
    .map((name) => join(homedir(), '.ssh', name))
    .find(existsSync);
  return usersKey === undefined ? undefined : { key: `file:${usersKey}` };
}

function createKey(file: string, serviceAccount: ServiceAccount): void {
  if (existsSync(file)) return;
  const pair = generateKeyPair('nightshift');
  writeFileSync(file, pair.private, { flag: 'wx', mode: 0o600 });
  writeFileSync(`${file}.pub`, `${pair.public}\n`);
  if (serviceAccount) chownSync(file, serviceAccount.uid, serviceAccount.gid);
}
