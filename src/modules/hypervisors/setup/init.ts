/** Creates a first configuration from what this machine has. It never overwrites a file, and connects to nothing. */

import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../../common/errors.ts';
import { UserError } from '../../../common/user-error.ts';
import { findConfigFile, SYSTEM_CONFIG, userConfig } from '../../../core/config/config-file.ts';
import { zoneFault } from '../../../core/config/forms.ts';
import { chooseCloud, cloudAdvice } from './choose-cloud.ts';
import { chooseLogin, createKey } from './choose-login.ts';
import { findServiceAccount, SYSTEM_STATE } from './service-account.ts';
import { formatStarterConfig } from './starter.ts';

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

const REFERENCE = resolve(import.meta.dirname, '../../../../config/nightshift.example.yaml');

/** Throws `UserError`. */
export function initialize(options: InitOptions, tokenHash: string): Initialized {
  const file = chooseConfigFile(options.config);
  if (existsSync(file))
    throw new UserError(
      `${file} already exists and was not changed. To check it: nightshift check-config --connect`,
    );
  const stateDir = chooseStateDir(file);
  const serviceAccount = findServiceAccount(stateDir);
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
    const created = mkdirSync(dirname(file), { recursive: true });
    // The service account must be able to enter it, whatever the umask of root is.
    if (created !== undefined && serviceAccount !== undefined) chmodSync(dirname(file), 0o755);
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

function chooseConfigFile(typedPath: string | undefined): string {
  const { env } = process;
  const isRoot = process.getuid?.() === 0;
  const defaultFile = (isRoot ? undefined : userConfig(env)) ?? SYSTEM_CONFIG;
  return findConfigFile(typedPath, { env, cwd: process.cwd() }) ?? defaultFile;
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
