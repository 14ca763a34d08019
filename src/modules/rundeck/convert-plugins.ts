/**
 * Conversion of the steps that Rundeck's plugins provide.
 *
 * Rundeck writes a variable as `${option.name}` in commands and plugin settings, which `IN_COMMAND` matches, and as
 * `@option.name@` in inline scripts.
 */

import { isMapping } from '../../common/is-mapping.ts';
import { shellQuote } from '../../common/text/shell-quote.ts';
import { parseYamlValue } from '../../common/yaml-documents.ts';
import { type CommandConversion, convertCommand, convertScript } from './convert-commands.ts';
import { convertPlaybook } from './convert-playbook.ts';
import { Fields } from './fields.ts';
import { NotConvertible } from './notes.ts';
import { splitArguments } from './split-arguments.ts';
import { IN_COMMAND } from './variables.ts';

/** This condition is always true. It only mentions the target, which makes a step run once per target, like a node step. */
export const PER_NODE = { when: { value: '{{ target.name }}', isNot: '' } };

/** Plugins that do what one command does: its first words, and the settings that follow them. */
const AS_COMMAND: Readonly<Record<string, readonly [string, ...string[]]>> = {
  'nixy-file-exists': ['test -f', 'file'],
  'nixy-file-not-exists': ['test ! -f', 'file'],
  'nixy-file-contains': ['grep --', 'pattern', 'file'],
};

export function convertPlugin(type: string, step: Fields, conversion: CommandConversion): object {
  const settings = step.child('configuration');
  const perNode = step.flag('nodeStep') && !conversion.isLocal && PER_NODE;
  const command = settings.text('command');
  if (type === 'localexec' && command !== undefined) {
    const converted: { env?: object } = convertCommand(withoutShellSyntax(command), {
      ...conversion,
      isLocal: true,
    });
    return conversion.isLocal
      ? converted
      : { ...converted, env: { ...converted.env, RD_NODE_NAME: '{{ target.name }}' } };
  }
  const script = type.startsWith('nixy-local-') ? settings.text('script') : undefined;
  if (script !== undefined) {
    const inline = new Fields({ script: toInlineScript(script), args: settings.text('arguments') });
    for (const [, name] of script.matchAll(IN_COMMAND)) conversion.variables.assertConvertible(name!);
    return { ...convertScript(inline, { ...conversion, isLocal: true }), ...perNode };
  }
  if (/AnsiblePlaybook/.test(type)) return convertPlaybook(step, conversion);
  if (Object.hasOwn(AS_COMMAND, type)) {
    const [program, ...keys] = AS_COMMAND[type]!;
    return convertCommand([program, ...keys.map((key) => settings.text(key) ?? "''")].join(' '), conversion);
  }
  if (type === 'nixy-waitfor-file-exists' && !conversion.isLocal)
    return convertWaitForFile(settings, conversion);
  if (type.startsWith('nixy-waitfor-sleep')) return { ...convertSleep(settings), ...perNode };
  if (/\.HttpWorkflow(Node)?StepPlugin$/.test(type))
    return { ...convertRequest(settings, conversion), ...perNode };
  if (type === 'copyfile' && !conversion.isLocal) return convertCopy(settings, conversion);
  throw new NotConvertible(
    `the plugin ${type} has no equivalent; replace it with a \`script\`, \`http\` or \`ansible\` step`,
  );
}

/** Turns `mail ops@${option.domain}` into `mail ops@@@option.domain@`. In an inline script, `@@` is a literal @. */
function toInlineScript(pluginScript: string): string {
  return pluginScript.replaceAll('@', '@@').replaceAll(IN_COMMAND, '@$1@');
}

/** Rundeck starts the program itself, so nothing in the line is shell syntax. */
function withoutShellSyntax(command: string): string {
  return splitArguments(command)
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word.replaceAll(IN_COMMAND, 'x')) ? word : shellQuote(word)))
    .join(' ');
}

function convertSleep(settings: Fields): object {
  const [, count, unit] = /^([1-9]\d*)([smh]?)$/.exec(settings.text('interval') ?? '') ?? [];
  const length = Number(count) * Number(settings.text('cycles'));
  settings.ignore('progress');
  if (!(length > 0))
    throw new NotConvertible('the step does not sleep for a fixed time; run the sleep command instead');
  return { wait: `${length}${unit || 's'}` };
}

function convertWaitForFile(settings: Fields, { variables }: CommandConversion): object {
  const [seconds = 0, tries = 0] = ['interval', 'maxtry'].map((key) => Number(settings.text(key)));
  const file = settings.text('file') ?? '';
  if (!(seconds * tries > 0) || /[^\w@%+=:,./-]/.test(file.replaceAll(IN_COMMAND, '')))
    throw new NotConvertible(
      'the file name or the time limit of this step is not a plain value; write a `wait` step by hand',
    );
  return {
    wait: { ssh: ['test', '-f', variables.fill(file)], every: `${seconds}s`, within: `${seconds * tries}s` },
  };
}

function convertRequest(settings: Fields, { variables, notes, place }: CommandConversion): object {
  const [url = '', method = 'GET', body, headers = ''] = ['remoteUrl', 'method', 'body', 'headers'].map(
    (key) => settings.text(key),
  );
  if ((settings.text('authentication') ?? 'None') !== 'None')
    throw new NotConvertible(
      'the request uses authentication; write an `http` step with a secret in its Authorization header',
    );
  if (settings.flag('proxySettings') || settings.flag('printResponseToFile'))
    throw new NotConvertible(
      'the request uses its own proxy or saves the response to a file; use curl in a `script` step instead',
    );
  const pairs = headersOf(headers);
  if (settings.flag('sslVerify') === false && url.startsWith('https:'))
    notes.decisions.add(
      `${place}: the server's certificate is now verified; if a private CA issued it, set \`http.ca\``,
    );
  if (settings.flag('printResponse')) notes.noEquivalent.add(`${place}: logging the response body`);
  notes.decisions.add(
    `${place}: values in the URL are now URL-encoded, and the request is not retried unless it is read-only`,
  );
  const status = settings.text('responseCode');
  settings.ignore('timeout', 'printResponseCode');
  return {
    http: {
      method,
      url: variables.fill(url),
      ...(pairs.length > 0 && {
        headers: Object.fromEntries(pairs.map(([name, value]) => [name, variables.fill(value)])),
      }),
      ...(body && { body: variables.fill(body) }),
    },
    ...(settings.flag('checkResponseCode') && status && { expect: { status: Number(status) } }),
  };
}

/** The plugin takes them as JSON or YAML. */
function headersOf(text: string): [name: string, value: string][] {
  const headers = parseYamlValue(text.trim() === '' ? '{}' : text, { schema: 'failsafe' });
  if (!isMapping(headers) || Object.values(headers).some((value) => typeof value !== 'string'))
    throw new NotConvertible(
      "the request's headers are neither JSON nor `Name: value` lines; write an `http` step by hand",
    );
  const pairs = Object.entries(headers as Record<string, string>);
  const secret = pairs.find(
    ([name, value]) => /authorization|token|key|secret|cookie/i.test(name) && value.search(IN_COMMAND) < 0,
  );
  if (secret !== undefined)
    throw new NotConvertible(
      `the header ${secret[0]} seems to contain a secret, which was not copied; write an \`http\` step that uses \`secrets\``,
    );
  return pairs;
}

function convertCopy(settings: Fields, { variables, notes, place }: CommandConversion): object {
  const [from = '', destination = ''] = [settings.text('sourcePath'), settings.text('destinationPath')];
  settings.ignore('echo');
  if (settings.flag('recursive') || settings.text('pattern') || from.includes('${'))
    throw new NotConvertible(
      'a `copy` step copies only one file with a fixed name; use rsync in a `local` step instead',
    );
  notes.decisions.add(
    `${place}: copy ${from} to the daemon's machine; it must be a text file, and is read when the job is loaded`,
  );
  return {
    copy: {
      from,
      to: variables.fill(destination.endsWith('/') ? destination + from.split('/').at(-1)! : destination),
    },
  };
}
