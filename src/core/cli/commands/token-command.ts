/** `nightshift token`: creates a token for the HTTP API. */

import { createHash, randomBytes } from 'node:crypto';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Permission } from '../../config/access.ts';
import { type GlobalOptions, terminalFor } from '../command-context.ts';
import { describeArgument } from '../describe-argument.ts';

const TOKEN_BYTES = 32;

export function defineToken(command: Command): void {
  describeArgument(command, 'name of the person or program that will use it').argParser(parseName);
  command
    .description(
      'Creates a token for the API and the web console, and prints the configuration line that enables it. The token is shown only once. The configuration contains only its hash.',
    )
    .addOption(
      new Option(
        '--may <what>',
        'the permission that the token grants; operate:JOB,JOB limits it to some jobs',
      )
        .choices(['read', 'operate'])
        .argParser(parsePermission)
        .default('read'),
    )
    .addHelpText(
      'after',
      "\nExamples: nightshift token kim --may operate\n          nightshift token storage --may 'operate:storage-*,backup'",
    )
    .action((name: string, _: unknown, self: Command) => {
      const { may, ...common } = self.optsWithGlobals<GlobalOptions & { may: Permission }>();
      const { token, sha256 } = createToken();
      const terminal = terminalFor(common);
      terminal.print(
        `Token (shown only once): ${token}`,
        'Add this line below http.tokens in the configuration, then run `nightshift reload`:',
        `    - { name: ${name}, may: ${formatPermission(may)}, sha256: "${sha256}" }`,
      );
      terminal.json({ token, name, may, sha256 });
    });
}

/** A new token, and its hash for the configuration. */
export function createToken(): { token: string; sha256: string } {
  const token = `ns_${randomBytes(TOKEN_BYTES).toString('base64url')}`;
  return { token, sha256: createHash('sha256').update(token).digest('hex') };
}

/** The names of the jobs are checked when the configuration is loaded. */
function parsePermission(text: string): Permission {
  if (text === 'read' || text === 'operate') return text;
  const jobs = /^operate:(.+)$/
    .exec(text)?.[1]
    ?.split(',')
    .map((job) => job.trim());
  if (jobs?.every((job) => /^[\w*.-]+$/.test(job))) return { operate: jobs };
  throw new InvalidArgumentError(
    "Must be read, operate, or a list of jobs such as 'operate:storage-*,backup'.",
  );
}

/** The quotes keep YAML from reading a leading `*` as an alias. */
function formatPermission(may: Permission): string {
  return typeof may === 'string' ? may : `{ operate: [${may.operate.map((job) => `"${job}"`).join(', ')}] }`;
}

/** Accepts only names that need no quotes in YAML. */
function parseName(name: string): string {
  if (/^[a-z][\w.-]{0,62}$/i.test(name)) return name;
  throw new InvalidArgumentError(
    'Must start with a letter and contain only letters, digits, dots, dashes and underscores.',
  );
}
