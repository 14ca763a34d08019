/** Finds or creates the SSH key for the first configuration. */

import { chownSync, existsSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { UserError } from '../../../common/user-error.ts';
import { generateKeyPair } from '../../../core/hosts/ssh/ssh-keygen.ts';
import type { ServiceAccount } from './service-account.ts';

/** What `ssh` would log in with; undefined if there is nothing. */
export function chooseLogin(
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

export function createKey(file: string, serviceAccount: ServiceAccount): void {
  if (existsSync(file)) return;
  const pair = generateKeyPair('nightshift');
  writeFileSync(file, pair.private, { flag: 'wx', mode: 0o600 });
  writeFileSync(`${file}.pub`, `${pair.public}\n`);
  if (serviceAccount) chownSync(file, serviceAccount.uid, serviceAccount.gid);
}
