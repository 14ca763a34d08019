/** Schema of the section `ssh`. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { z } from 'zod';
import type { SchemaContext } from '../schema-context.ts';
import { file, secret, Word } from '../schema-parts.ts';

export function sshSchema(site: SchemaContext) {
  const keys = z.strictObject({
    user: Word.describe('The user name for SSH logins'),
    key: secret(site)
      .optional()
      .describe('The private SSH key, as a secret reference such as file:/etc/nightshift/id_ed25519'),
    passphrase: secret(site).optional().describe('The passphrase of the private key, as a secret reference'),
    agent: secret(site, () => undefined)
      .transform((socket) => socket.reveal())
      .optional()
      .describe('The socket of an SSH agent to use instead of a private key, such as env:SSH_AUTH_SOCK'),
    config: file(site)
      .refine((path) => !/["\\*?[%$\p{Cc}]/u.test(path), {
        error:
          'must be a path without quotes, backslashes, wildcards, % and $, which OpenSSH would interpret',
      })
      .optional()
      .describe(
        'A configuration file for OpenSSH. If it is set, the program `ssh` runs all commands, so that you can use certificates, Kerberos and `ProxyCommand`. The file replaces `key`, `passphrase`, `agent`, `knownHosts` and `jump`',
      ),
    knownHosts: file(site)
      .transform((file): [string, ...string[]] => [file])
      .default([resolve(site.env.HOME ?? homedir(), '.ssh/known_hosts'), '/etc/ssh/ssh_known_hosts'])
      .describe(
        'The known_hosts file. Host keys are always checked. By default, ~/.ssh/known_hosts and /etc/ssh/ssh_known_hosts are used',
      ),
    jump: Word.optional().describe(
      'A jump host, written as user@host:port. Separate several jump hosts with commas',
    ),
    port: z.int().min(1).max(65_535).default(22).describe('The SSH port of the hosts'),
    addresses: z
      .record(z.string(), Word)
      .default({})
      .describe('The SSH addresses of hosts that cannot be reached by their name, as `name: address`'),
  });
  return keys.superRefine(({ key, agent, passphrase, knownHosts, jump, config }, ctx) => {
    const fault = (path: string, message: string) => ctx.addIssue({ code: 'custom', path: [path], message });
    if (config === undefined) {
      if (!key && !agent) fault('key', 'is missing; set either `key` or `agent`');
      if (passphrase && !key) fault('passphrase', 'requires key');
      return;
    }
    const replaced = (path: string, by: string) =>
      fault(path, `cannot be combined with \`config\`; set ${by} in that file instead`);
    if (key) replaced('key', 'IdentityFile');
    if (agent) replaced('agent', 'IdentityAgent');
    if (passphrase) replaced('passphrase', 'IdentityAgent');
    if (jump) replaced('jump', 'ProxyJump');
    // The default is two files.
    if (knownHosts.length === 1) replaced('knownHosts', 'UserKnownHostsFile');
  });
}
