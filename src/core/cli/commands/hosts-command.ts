/** `nightshift hosts`: lists targets and tests the login to each. Trusts only host keys that a person has confirmed. */

import { createInterface } from 'node:readline';
import { type Command, Option } from 'commander';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { formatCount, formatList } from '../../../common/format.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { UserError } from '../../../common/user-error.ts';
import { type RawOptions, valuesOf } from '../../actions/job-options.ts';
import type { FoundHosts, HostStatus } from '../../hosts/list-hosts.ts';
import type { NewHostKey } from '../../hosts/ssh/known-hosts.ts';
import { chooseKeys, testAndTrust } from '../../hosts/trust-keys.ts';
import { checkConfig } from '../../installation/check-config.ts';
import { openClients } from '../../installation/clients.ts';
import { renderTable } from '../../reports/text-table.ts';
import type { TargetCandidate } from '../../yaml-jobs/targets/targets.ts';
import { currentUser, type GlobalOptions, terminalFor } from '../command-context.ts';
import { describeArgument } from '../describe-argument.ts';
import { EXIT } from '../exit-codes.ts';
import { parseOptionFlag } from '../option-flag.ts';
import type { Terminal } from '../output/terminal.ts';

interface HostsOptions extends GlobalOptions {
  readonly job?: string;
  readonly option?: RawOptions;
  readonly from?: string;
  readonly where?: RawOptions;
  readonly connect: boolean;
  readonly trust?: true;
  readonly fingerprint?: readonly string[];
}

/** By default, the sshd of a jump host starts to refuse connections at ten pending logins. */
const AT_ONCE = 8;

export function defineHosts(command: Command): void {
  describeArgument(command, "list only these hosts; * matches any text, and '!NAME' excludes a host");
  command
    .description(
      'Lists the machines on which jobs can run, and logs in to each machine. Exits with 1 if a login fails, a host key is unknown, or no machine matches the given names.',
    )
    .addOption(
      new Option(
        '--from <source>',
        'the kind of target to list (default: hosts if inventories are configured, otherwise hypervisors)',
      )
        .choices(['hosts', 'hypervisors', 'servers'])
        .conflicts('job'),
    )
    .option(
      '--where <key=value>',
      "a filter, such as group=web, 'tag=!pilot' or metadata.role=db; repeatable",
      parseOptionFlag,
    )
    .option('--job <job>', 'list the targets of this YAML job')
    .option(
      '-o, --option <name=value>',
      'set an option of the job given with --job; repeatable',
      parseOptionFlag,
    )
    .addOption(
      new Option('--no-connect', 'list the hosts without logging in to them').conflicts([
        'trust',
        'fingerprint',
      ]),
    )
    .option('--trust', 'show all new host keys and ask once whether to trust them')
    .option(
      '--fingerprint <sha256>',
      'trust the new or changed host key of the named hosts if it has this fingerprint, also if they are in no inventory; repeatable',
      (one: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), one],
    )
    .action(async (names: string[], _: unknown, self: Command) => {
      process.exitCode = await showHosts(names, self.optsWithGlobals<HostsOptions>());
    });
}

async function showHosts(names: readonly string[], options: HostsOptions): Promise<number> {
  const { job, from, option = {}, connect, trust, fingerprint } = options;
  const terminal = terminalFor(options);
  if (fingerprint && names.length === 0)
    throw new UserError('--fingerprint needs the name of the host that the key belongs to.');
  if (trust && !fingerprint && !(terminal.interactive && process.stdin.isTTY))
    throw new UserError(
      '--trust needs a terminal. In a script, use: nightshift hosts NAME --fingerprint SHA256:…',
    );
  const config = await checkConfig(options.config, { allowBrokenJobs: true });
  const knownHosts = config.ssh?.knownHosts[0];
  if (connect && knownHosts === undefined)
    throw new UserError('`ssh` is not configured. To list hosts without logging in, add --no-connect.');
  if ((trust || fingerprint) && config.ssh?.config !== undefined)
    throw new UserError(
      "With ssh.config, Nightshift cannot add host keys. Add them, or their certificate authority, to OpenSSH's known_hosts file.",
    );
  // Loads the SSH library.
  const {
    findHosts,
    hostStatusOf: statusOf,
    replaceHostKey,
    trustHostKeys,
  } = await import('../../hosts/list-hosts.ts');
  const opened = await openClients(config, []);
  try {
    const clients = opened.forRun({ job: '', acting: false });
    const found = await findHosts(config, clients, {
      job,
      from,
      where: filterOf(names, options.where),
      plainNames: trust || fingerprint ? names : [],
      optionsFor: (schema) => valuesOf(option, schema),
    });
    const { candidates } = found;
    const test = (some: readonly TargetCandidate[]): Promise<HostStatus[]> => {
      let tested = 0;
      return mapWithLimit(some, AT_ONCE, async (candidate) => {
        terminal.transient(`Testing ${++tested} of ${some.length}`);
        return statusOf(candidate, config, connect ? clients : undefined);
      });
    };
    const hosts =
      knownHosts === undefined || !(trust || fingerprint)
        ? await test(candidates)
        : await testAndTrust(candidates, {
            test,
            warn: (message) => terminal.warn(message),
            confirm: async (keys) =>
              fingerprint ? keepGiven(keys, fingerprint, terminal) : askAbout(keys, terminal),
            async trust(keys) {
              await trustHostKeys(knownHosts, keys, currentUser());
              const which = keys.length === 1 ? `the key of ${keys[0]?.host}` : `${keys.length} keys`;
              terminal.print(`Added ${which} to ${knownHosts}.`);
            },
          });
    // A pattern replaces nothing, because one machine could then take the place of all that it matches.
    const isNamed = names.every((name) => !/[*!]/.test(name));
    for (const [index, { changedKey }] of hosts.entries()) {
      if (
        !fingerprint ||
        !isNamed ||
        !changedKey ||
        keepGiven([changedKey], fingerprint, terminal).length === 0
      )
        continue;
      await replaceHostKey(config.ssh!.knownHosts, changedKey, currentUser());
      terminal.print(`Replaced the key of ${changedKey.host} in ${knownHosts}.`);
      hosts[index] = (await test([candidates[index]!]))[0]!;
    }
    terminal.print(...renderHosts(found, hosts, terminal.width));
    terminal.json(hosts);
    const isMissing = names.length > 0 && hosts.length === 0;
    return isMissing || hosts.some(({ connection }) => connection === 'failed' || connection === 'new key')
      ? EXIT.failed
      : EXIT.done;
  } finally {
    opened.close();
  }
}

/** The filter as a job would write it in `targets.where`. */
function filterOf(names: readonly string[], where: RawOptions = {}): object {
  const filter = new Map<string, object | boolean>();
  for (const [path, words] of Object.entries(where)) {
    const [key = '', ...rest] = path.split('.');
    const isBoolean = ['up', 'enabled'].includes(key) && /^(true|false)$/.test(words.join());
    if (rest.length > 0) filter.set(key, { ...(filter.get(key) as object), [rest.join('.')]: words });
    else filter.set(key, isBoolean ? words[0] === 'true' : words);
  }
  if (names.length > 0) filter.set('name', [...names, ...(where.name ?? [])]);
  return Object.fromEntries(filter);
}

function keepGiven(keys: readonly NewHostKey[], given: readonly string[], terminal: Terminal): NewHostKey[] {
  for (const { host, fingerprint } of keys)
    if (!given.includes(fingerprint))
      terminal.warn(
        `The key of ${host} was not added: its fingerprint is ${fingerprint}, not the one you gave.`,
      );
  return keys.filter(({ fingerprint }) => given.includes(fingerprint));
}

/** Shows every fingerprint, and asks one question. Returns the keys that the person has confirmed. */
async function askAbout(keys: readonly NewHostKey[], terminal: Terminal): Promise<readonly NewHostKey[]> {
  if (process.stdin.readableEnded) return [];
  const width = Math.max(...keys.map(({ host }) => host.length));
  terminal.print(
    '',
    `${formatCount(keys.length, 'host presents', 'hosts present')} an unknown key:`,
    '',
    // A table would shorten the fingerprints on a narrow terminal.
    ...keys.map(({ host, fingerprint }) => `  ${host.padEnd(width)}  ${fingerprint}`),
    '',
    'To verify a key, run this on the console of its host. It must print the same fingerprint.',
    ...new Set(keys.map(({ check }) => `  ${check}`)),
    '',
  );
  const question =
    keys.length === 1
      ? 'Trust this key? (yes/no/paste the fingerprint) '
      : `Trust all ${keys.length} keys? (yes/no/paste the fingerprints to trust) `;
  const prompt = createInterface({ input: process.stdin, output: process.stdout, terminal: false });
  const answer = await new Promise<string>((resolve) => {
    prompt.once('close', () => resolve('no')).question(question, resolve);
  });
  prompt.close();
  return chooseKeys(keys, answer);
}

function renderHosts({ noun, where }: FoundHosts, hosts: readonly HostStatus[], width: number): string[] {
  if (hosts.length === 0) return [`No ${noun} is ${where}.`];
  const columns = [
    noun,
    'login',
    { hypervisor: 'aggregates', server: 'project' }[noun] ?? 'groups',
    'tags',
    'connection',
  ];
  const rows = hosts.map(({ name, login, groups, tags, connection }) => [
    name,
    login,
    groups.join(' ') || null,
    tags.join(' ') || null,
    connection,
  ]);
  const counts = [...Map.groupBy(hosts, ({ connection }) => connection)].map(
    ([word, { length }]) => `${length} ${word === 'new key' ? 'with an unknown host key' : word}`,
  );
  const keys = new Set(
    hosts.flatMap(({ newKey }) => (newKey ? [`new key  ${newKey.host}  ${newKey.fingerprint}`] : [])),
  );
  return [
    ...renderTable({ columns, rows }, width),
    '',
    `${formatCount(hosts.length, noun)}: ${counts.join(', ')}.`,
    ...hosts.flatMap(({ name, connection, why }) =>
      why === undefined ? [] : [toSingleLine(`${connection}  ${name}  ${why}`)],
    ),
    ...[...Map.groupBy(hosts, ({ caveat }) => caveat)].flatMap(([caveat, some]) => {
      // The reason of a failed login has it already.
      const names = some.filter(({ connection }) => connection !== 'failed').map(({ name }) => name);
      return caveat && names.length > 0 ? [toSingleLine(`warning  ${formatList(names, 5)}  ${caveat}`)] : [];
    }),
    ...keys,
    ...(keys.size === 0 ? [] : ['To confirm the unknown host keys, repeat this command with --trust.']),
  ];
}
