/** Rundeck's context variables, such as `${option.version}`, as templates and environment variables of a YAML job. */
import type { ImportedOption } from './convert-options.ts';
import { DataCaptures } from './data-captures.ts';
import { NotConvertible } from './notes.ts';
import { PastedOptions } from './pasted-options.ts';
import { environmentName } from './shell-text.ts';

/** Matches a variable in commands, arguments and filters, such as `${option.version}`. Group 1 is its name. */
export const IN_COMMAND = /\$\{([a-zA-Z\d:]+\.[\w.:@*-]+)\}/g;
/** Matches a variable in inline scripts, such as `@option.version@`. Group 1 is its name. */
export const IN_SCRIPT =
  /@((?:(?:unquoted)?option|secureOption|node|job|data|export|globals|file|result)\.[\w.:-]+)@/g;

const OF_JOB = {
  'job.execid': '{{ run.id }}',
  'job.url': '{{ run.url }}',
  'job.username': '{{ run.by }}',
  'job.user.name': '{{ run.by }}',
  'job.retryAttempt': '0',
  'job.wasRetry': 'false',
};
const OF_TARGET = { 'node.name': '{{ target.name }}', 'node.hostname': '{{ target.address }}' };
const OF_SERVER = { 'node.name': 'localhost', 'node.hostname': 'localhost' };

export class Variables {
  /** Attributes of nodes that the job uses. */
  readonly attributes = new Set<string>();
  readonly captures = new DataCaptures();
  readonly pasted = new PastedOptions();
  /** The step whose error handler is being converted. */
  failedStep: string | undefined;
  readonly #templates: Map<string, string>;
  readonly #options: readonly ImportedOption[];
  readonly #hasTargets: boolean;

  /** `constants` are the variables whose values the export gives, such as `job.name`. */
  constructor(
    options: readonly ImportedOption[],
    hasTargets: boolean,
    constants: Readonly<Record<string, string>>,
  ) {
    this.#options = options;
    this.#hasTargets = hasTargets;
    this.#templates = new Map([
      ...Object.entries({ ...OF_JOB, ...(hasTargets ? OF_TARGET : OF_SERVER) }),
      ...Object.entries(constants).map(([name, value]) => [name, literally(value)] as const),
      ...options
        .filter(({ declaration, isExposed }) => !declaration && isExposed)
        .map(({ original, name }) => [`secureOption.${original}`, `{{ secrets.${name} }}`] as const),
      ...options.map(
        ({ original, name, declaration }) =>
          [`option.${original}`, `{{ ${declaration ? 'options' : 'secrets'}.${name} }}`] as const,
      ),
    ]);
  }

  /** Throws `NotConvertible` if the variable has no equivalent. Like `templateOf`, it records that the job uses it. */
  assertConvertible(name: string): void {
    this.templateOf(name);
  }

  templateOf(written: string): string {
    const name = written.replace(/^unquoted/, '');
    const known = this.#templates.get(name);
    if (this.optionOf(name)?.isExposed === false)
      throw new NotConvertible(
        `the job uses ${name}, whose value Rundeck did not expose to steps; pass a secret in \`env\` instead`,
      );
    if (known !== undefined) return known;
    if (name === 'result.message' && this.failedStep !== undefined)
      return `{{ steps.${this.failedStep}.error }}`;
    const captured = this.captures.templateOf(name);
    if (captured !== undefined) return captured;
    if (name === 'job.project')
      throw new NotConvertible(
        'the job uses job.project, which the export does not contain; run the import again with --project',
      );
    const [, group, key = ''] = /^(?:\d+:)?(\w+)\.(.*)/.exec(name) ?? [];
    if (group === 'node' && this.#hasTargets) {
      // Node files have osName for os-name, and so on.
      const attribute = key.replace(/^os[-_](\w)/, (_, letter: string) => `os${letter.toUpperCase()}`);
      this.attributes.add(attribute);
      return `{{ target.vars.${attribute} }}`;
    }
    if (group === 'option')
      throw new NotConvertible(`the option ${key} is used, but the job does not declare it`);
    if (group === 'data' || group === 'export')
      throw new NotConvertible(
        `the variable ${name} cannot be converted; add \`capture\` to the step that prints the value, and write {{ steps.STEP.NAME }}`,
      );
    throw new NotConvertible(
      `Nightshift has no variable ${name}; replace it with its value, or make it an option`,
    );
  }

  isSecret(name: string): boolean {
    return this.templateOf(name).startsWith('{{ secrets.');
  }

  /** The option that a name such as `option.version` refers to. */
  optionOf(name: string): ImportedOption | undefined {
    return this.#options.find(({ original }) => name === `option.${original}`);
  }

  mayBeEmpty(name: string): boolean {
    return this.optionOf(name)?.declaration?.default === '';
  }

  /** The text with templates in place of variables. Braces that it already has stay literal. */
  fill(text: string): string {
    return literally(text).replaceAll(IN_COMMAND, (_, name: string) => this.templateOf(name));
  }

  /** The `RD_*` variables of a script: all options, which programs that it calls may read, and others that it mentions. */
  environmentFor(code: string, placeholders: readonly string[] = []): Record<string, string> {
    const known = [
      ...placeholders,
      ...this.#templates.keys(),
      ...[...this.attributes].map((key) => `node.${key}`),
    ];
    const options = this.#options
      .filter(({ isExposed }) => isExposed)
      .map(({ original }) => `option.${original}`);
    // Options that the job does not declare are unset in Rundeck too.
    const mentioned = [
      ...code.matchAll(/\bRD_(NODE|JOB|DATA|EXPORT|GLOBALS|FILE|RESULT|SECUREOPTION)_(\w+)/g),
    ].map(
      ([variable, group, key]) =>
        known.find((name) => environmentName(name) === variable) ?? `${group}.${key}`.toLowerCase(),
    );
    return Object.fromEntries(
      [...options, ...mentioned].map((name) => [environmentName(name), this.templateOf(name)]),
    );
  }
}

function literally(text: string): string {
  return text.replaceAll('{{', '{{ "{{" }}');
}
