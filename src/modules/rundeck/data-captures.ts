/** Rundeck's log filter `key-value-data` as `capture`: a later `${data.KEY}` becomes an output of the step that prints it. */
import type { Fields } from './fields.ts';
import { camelCase } from './names.ts';
import { NotConvertible } from './notes.ts';

const DEFAULT_REGEX = String.raw`^RUNDECK:DATA:\s*([^\s]+?)\s*=\s*(.+)$`;
const GROUP = /(?<!\\)\((?!\?)/g;

interface Source {
  readonly step: string;
  /** The command or script of the step. */
  readonly code: string;
  readonly regex: string;
  /** The key, if the regular expression has only a group for the value. */
  readonly key: string | undefined;
  /** Whether the regular expression may match a part of a line. */
  readonly matchesParts: boolean;
  readonly captures: Record<string, string>;
}

export class DataCaptures {
  readonly #sources: Source[] = [];

  /** Call it after the step has been converted, because only later steps see its data. */
  add(step: string, code: string, settings: Fields): void {
    const regex = settings.text('regex') ?? DEFAULT_REGEX;
    const key = regex.match(GROUP)?.length === 1 ? settings.text('name') : undefined;
    this.#sources.push({
      step,
      code,
      regex,
      key,
      matchesParts: settings.flag('matchSubstrings') === true,
      captures: {},
    });
  }

  /** Undefined unless `variable` is `data.KEY` and an earlier step may print that key. */
  templateOf(variable: string): string | undefined {
    const key = /^data\.([\w-]+)$/.exec(variable)?.[1];
    if (key === undefined) return undefined;
    const possible = this.#sources.filter(
      (source) => source.key === key || source.regex.match(GROUP)?.length === 2,
    );
    const naming = possible.filter(
      (source) => source.key === key || `${source.code} ${source.regex}`.includes(key),
    );
    const [source, other] = naming.length > 0 ? naming : possible;
    if (source === undefined) return undefined;
    if (other !== undefined)
      throw new NotConvertible(
        `${variable} could come from more than one log filter (in ${[...new Set([source.step, other.step])].join(' and ')}); add \`capture\` to the step that prints it`,
      );
    const name = camelCase(`data ${key}`, 'data');
    source.captures[name] = patternFor(source, key);
    return `{{ steps.${source.step}.${name} }}`;
  }

  capturesOf(step: string): Record<string, string> {
    return Object.fromEntries(
      this.#sources
        .filter((source) => source.step === step)
        .flatMap(({ captures }) => Object.entries(captures)),
    );
  }
}

/** Rundeck matches lines that are not empty, and the last match wins. */
function patternFor({ regex, key: fixed, matchesParts }: Source, key: string): string {
  const line = fixed === undefined ? regex.replace(/(?<!\\)\((?!\?)[^()]*\)/, key) : regex;
  const rest = matchesParts ? '.*?' : '';
  return `[^]*^(?=.)${rest}(?:${line.replaceAll(String.raw`\s*`, String.raw`[ \t]*`)})${rest}$`;
}
