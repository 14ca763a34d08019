/** Conversion of the steps of Rundeck's Ansible plugin that run a playbook. Values reach the playbook as variables. */
import { isPair, isScalar, Scalar, visit } from 'yaml';
import { isMapping } from '../../common/is-mapping.ts';
import { parseYamlDocuments, parseYamlValue } from '../../common/yaml-documents.ts';
import { type CommandConversion, environmentOf } from './convert-commands.ts';
import type { Fields } from './fields.ts';
import { NO_PROJECT, NotConvertible } from './notes.ts';
import { environmentName } from './shell-text.ts';
import { splitShellWords } from './split-arguments.ts';
import { IN_COMMAND } from './variables.ts';

/** Settings of the plugin, and the environment variables with which Ansible does the same. */
const ENVIRONMENT = {
  'ansible-become-user': 'ANSIBLE_BECOME_USER',
  'ansible-become-method': 'ANSIBLE_BECOME_METHOD',
  'ansible-config-file-path': 'ANSIBLE_CONFIG',
};
/** These change nothing here. Exports list the first one with its default even if it is not used. */
const IRRELEVANT = [
  'ansible-ssh-passphrase-option',
  'ansible-encrypt-extra-vars',
  'ansible-generate-inventory',
  'ansible-binaries-dir-path',
];
/** Keys whose values Ansible evaluates as expressions. */
const CONDITION = /^(when|failed_when|changed_when|until|that|var)$/;

export function convertPlaybook(step: Fields, conversion: CommandConversion): object {
  const { variables, notes, place } = conversion;
  const settings = step.child('configuration');
  const [playbook, inline, inventory, cwd] = [
    'playbook',
    'playbook-inline',
    'inventory',
    'base-dir-path',
  ].map((key) => settings.text(`ansible-${key}`));
  settings.ignore(...IRRELEVANT);
  const login = settings.keys.filter((key) => key.startsWith('ansible-ssh-') && !IRRELEVANT.includes(key));
  settings.ignore(...login);
  if (login.length > 0)
    notes.decisions.add(
      `${place}: the playbook now logs in with the user and key under \`ssh\` in the configuration`,
    );
  if (playbook !== undefined)
    notes.decisions.add(
      `${place}: copy ${playbook} to the daemon's machine; a relative path refers to the job's \`workDir\``,
    );

  const pasted = inline?.match(IN_COMMAND) ?? [];
  const { vars: given, ...flags } = flagsOf(settings.text('ansible-extra-param') ?? '', conversion);
  const extra = settings.text('ansible-extra-vars') ?? '';
  const vars = {
    ...Object.fromEntries(pasted.map((written) => [variableFor(written), variables.fill(written)])),
    ...extraVarsOf(extra, conversion),
    ...given,
  };
  if (pasted.length > 0 || extra.search(IN_COMMAND) >= 0)
    notes.decisions.add(
      `${place}: options are now passed to the playbook as strings; add \`| bool\` or \`| int\` where the playbook needs another type`,
    );
  const env = {
    ...environmentOf(inline ?? '', variables).env,
    ...Object.fromEntries(
      Object.entries(ENVIRONMENT).flatMap(([key, name]) => {
        const value = settings.text(key);
        return value === undefined ? [] : [[name, variables.fill(value)]];
      }),
    ),
  };
  if (!inventory && conversion.project === undefined) notes.missing.add(NO_PROJECT);
  return {
    ansible: {
      ...(playbook === undefined
        ? { text: withVariables(inline ?? '') }
        : { playbook: variables.fill(playbook) }),
      ...(inventory && { inventory }),
      ...(!inventory && conversion.project !== undefined && { inventories: [conversion.project] }),
      ...limitOf(step, conversion),
      ...flags,
      ...(Object.keys(vars).length > 0 && { vars }),
      ...(settings.flag('ansible-become') && { become: true }),
    },
    ...(cwd && { cwd: variables.fill(cwd) }),
    ...(Object.keys(env).length > 0 && { env }),
  };
}

/** The plugin limits a playbook to the nodes of the job. A job without a node filter has one node, Rundeck's server. */
function limitOf(step: Fields, { notes, place, isLocal }: CommandConversion): { limit?: string } {
  const isUnlimited = step.child('configuration').flag('ansible-disable-limit') === true;
  if (isUnlimited && !isLocal && step.flag('nodeStep'))
    throw new NotConvertible(
      'the playbook was started once per node, but ran on all hosts each time; write an `ansible` step with `limit`',
    );
  const [limit, where] = chooseLimit({ isUnlimited, isLocal });
  notes.decisions.add(`${place}: the playbook ${where}`);
  return limit === undefined ? {} : { limit };
}

function variableFor(placeholder: string): string {
  return environmentName(placeholder.slice(2, -1)).toLowerCase();
}

/** The playbook with Jinja variables in place of Rundeck's. Everything else stays as it was written. */
function withVariables(playbook: string): string {
  const [first] = playbook.match(IN_COMMAND) ?? [];
  if (first === undefined) return playbook;
  const refusal = new NotConvertible(
    `Rundeck inserted values such as ${first} into an expression or into the structure of the playbook; pass them in \`ansible.vars\` instead`,
  );
  if (parseYamlValue(playbook, { schema: 'failsafe' }) === undefined) throw refusal;
  const document = parseYamlDocuments(playbook, { schema: 'failsafe' }).documents[0]!;
  const toJinja = (text: string) => text.replaceAll(IN_COMMAND, (written) => `{{ ${variableFor(written)} }}`);
  let result = '';
  let copiedUpTo = 0;
  visit(document, {
    Scalar(role, { value, range, type }, path) {
      const text = String(value);
      if (text.search(IN_COMMAND) < 0) return;
      const { key } = path.findLast(isPair) ?? {};
      const isInJinja = RegExp(String.raw`\{[{%](?:(?![}%]\})[^])*${IN_COMMAND.source}`).test(text);
      if (role === 'key' || isInJinja || (isScalar(key) && CONDITION.test(String(key.value)))) throw refusal;
      const [start, end] = range!;
      const replaced =
        type === Scalar.PLAIN ? JSON.stringify(toJinja(text)) : toJinja(playbook.slice(start, end));
      result += playbook.slice(copiedUpTo, start) + replaced;
      copiedUpTo = end;
    },
  });
  return result + playbook.slice(copiedUpTo);
}

function extraVarsOf(text: string, { variables }: CommandConversion): object {
  const vars = parseYamlValue(text.trim() === '' ? '{}' : text, { version: '1.1' });
  if (!isMapping(vars) || /\{[{%]/.test(text))
    throw new NotConvertible(
      "the step's extra variables contain Jinja or are not a YAML mapping; define them in `ansible.vars` or in the playbook",
    );
  return JSON.parse(JSON.stringify(vars), (_, value: unknown) =>
    typeof value === 'string' ? variables.fill(value) : value,
  ) as object;
}

interface PlaybookFlags {
  vars: Record<string, string>;
  tags?: string[];
  skipTags?: string[];
  check?: true;
}

/** The further arguments of ansible-playbook, as keys of the step. */
function flagsOf(line: string, { variables }: CommandConversion): PlaybookFlags {
  const flags: PlaybookFlags = { vars: {} };
  const words = splitShellWords(line).flatMap((word) => /^(--[\w-]+)=(.*)/.exec(word)?.slice(1) ?? word);
  const listOf = (text = '') => text.split(',').map((item) => variables.fill(item.trim()));
  for (let flag = words.shift(); flag !== undefined; flag = words.shift()) {
    if (flag === '--check' || flag === '-C') flags.check = true;
    else if (flag === '--tags' || flag === '-t')
      flags.tags = [...(flags.tags ?? []), ...listOf(words.shift())];
    else if (flag === '--skip-tags') flags.skipTags = [...(flags.skipTags ?? []), ...listOf(words.shift())];
    else if ((flag === '--extra-vars' || flag === '-e') && isPlainAssignments(words[0] ?? ''))
      for (const [, name, value] of words.shift()!.matchAll(/(\w+)=(\S*)/g))
        flags.vars[name!] = variables.fill(value!);
    else if (!/^-v+$/.test(flag))
      throw new NotConvertible(
        `the ansible-playbook argument ${flag} has no equivalent; run ansible-playbook in a \`local\` step instead`,
      );
  }
  return flags;
}

/** True for `a=1 b=2`, without quotes or Jinja. */
function isPlainAssignments(text: string): boolean {
  return /^\w+=[^\s"']*( +\w+=[^\s"']*)*$/.test(text) && !text.includes('{{');
}

/** The value of `limit` for the step, and what that means for the playbook. */
function chooseLimit({
  isUnlimited,
  isLocal,
}: Record<'isUnlimited' | 'isLocal', boolean>): [limit: string | undefined, where: string] {
  if (isUnlimited)
    return [
      'all,localhost',
      "is not limited to the job's targets, so check which hosts it matches in the inventories",
    ];
  if (isLocal) return ['localhost', 'was limited to the Rundeck server, and is now limited to localhost'];
  return [undefined, 'now runs once for each target'];
}
