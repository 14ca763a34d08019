/** Checks of a YAML job beyond its schema: names in templates, values that a shell would interpret, and step order. */
import { didYouMeanMessage, type Fault } from '../common/validation-messages.ts';
import type { Parts, PositionedStep } from './definition.ts';
import { isGiven, type Option } from './options.ts';
import { isBroken, namesIn } from './template.ts';

/** Keys whose values may contain templates. */
const TEMPLATE_KEYS = new Set([
  'ssh',
  'on',
  'stdout',
  'stderr',
  'contains',
  'question',
  'subject',
  'text',
  'options',
  'url',
  'headers',
  'body',
  'aggregate',
  'zone',
]);

interface KnownNames {
  /** The valid options, and the names of all. */
  readonly options: Readonly<Record<string, Option>>;
  readonly declared: readonly string[];
  readonly hasTargets: boolean;
}

/** Unknown names in templates, and templates where none are allowed. */
export function templateFaults(parts: Parts, { options, declared, hasTargets }: KnownNames): Fault[] {
  const known = [
    ...declared.map((name) => `options.${name}`),
    'run.id',
    ...(hasTargets ? ['target.name', 'target.zone'] : []),
  ];
  const { options: _, ...rest } = parts;
  return textsIn(rest, []).flatMap(({ path, text }): Fault[] => {
    const names = namesIn(text);
    if (isBroken(text))
      return [
        {
          path,
          message:
            'contains {{ that is not closed or contains braces; to pass braces to a program, write {{ "{{" }}',
        },
      ];
    if (names.length > 0 && !mayHaveTemplate(path))
      return [{ path, message: 'templates are not allowed here' }];
    return names.flatMap((name) => {
      const message = nameFault(name, { known, options, path });
      return message === undefined ? [] : [{ path, message: `{{ ${name} }}: ${message}` }];
    });
  });
}

function nameFault(
  name: string,
  {
    known,
    options,
    path,
  }: { known: readonly string[]; options: Readonly<Record<string, Option>>; path: readonly PropertyKey[] },
): string | undefined {
  if (name.startsWith('.'))
    return `unknown name; to pass it to a program unchanged, write {{ "{{${name}}}" }}`;
  if (!known.includes(name)) {
    const qualified = known.find((candidate) => candidate.split('.')[1] === name);
    return qualified === undefined
      ? didYouMeanMessage('name', name, known)
      : `unknown name, did you mean \`${qualified}\`?`;
  }
  if (path[0] === 'targets' && !name.startsWith('options.'))
    return 'is not known yet when the targets are selected';
  const option = options[name.replace(/^options\./, '')];
  if (!name.startsWith('options.') || option === undefined || isGiven(option)) return undefined;
  return 'may have no value: make the option `required`, or give it a `default`';
}

function mayHaveTemplate(path: readonly PropertyKey[]): boolean {
  if (path[0] === 'targets') return path[1] === 'where' && path[2] !== undefined;
  return path.at(-1) !== 'matches' && path.some((part) => TEMPLATE_KEYS.has(String(part)));
}

/** Programs that interpret an argument as code. */
const INTERPRETERS = new Set([
  'sh',
  'bash',
  'dash',
  'ash',
  'zsh',
  'ksh',
  'su',
  'runuser',
  'python',
  'python3',
  'perl',
  'ruby',
  'node',
]);
/** Programs that pass all their arguments to a shell. */
const JOINERS = new Set(['ssh', 'eval', 'watch']);

/** Templates in arguments that a shell or interpreter would execute as code. */
export function commandFaults(parts: Parts): Fault[] {
  return commandsIn(parts, []).flatMap(({ path, words }) =>
    words.flatMap((word, i): Fault[] => {
      if (namesIn(word).length === 0) return [];
      const interpreter = interpreterOf(words.slice(0, i));
      if (interpreter === undefined) return [];
      const message = `${interpreter} would execute this argument, including the inserted value, as code; pass the value as a separate argument: [sh, -c, 'echo "$1"', sh, "{{ ${namesIn(word)[0]} }}"]`;
      return [{ path: [...path, i], message }];
    }),
  );
}

function interpreterOf(before: readonly string[]): string | undefined {
  const names = before.map((word) => word.split('/').at(-1)!);
  const joiner = names.find((name) => JOINERS.has(name));
  if (joiner !== undefined) return joiner;
  const at = names.findIndex((name) => INTERPRETERS.has(name));
  if (at < 0) return undefined;
  // After `-c`, `-ec`, `-cx` or `-e`, the first argument that is not a flag is the code; the others are its arguments.
  const flags = names.slice(names.findLastIndex((name) => !name.startsWith('-')) + 1);
  return flags.some((flag) => /^-[a-z]{0,2}[ce][a-z]{0,2}$/i.test(flag)) ? names[at] : undefined;
}

/** Steps that are not allowed in their position. */
export function orderFaults(
  placed: readonly PositionedStep[],
  { hasTargets, batch }: { hasTargets: boolean; batch: number },
): Fault[] {
  return [
    ...nameFaults(placed),
    ...hostFaults(placed, hasTargets),
    ...barrierFaults(placed),
    ...aloneFaults(placed, { hasTargets, batch }),
  ];
}

function nameFaults(placed: readonly PositionedStep[]): Fault[] {
  return placed.flatMap(({ list, index, step }, i) => {
    const first = placed.findIndex((other) => other.step.label === step.label);
    if (first === i) return [];
    const other = placed[first]!;
    return [
      {
        path: [list, index, 'name'],
        message: `${step.label} is already the name of ${other.list}[${other.index}]`,
      },
    ];
  });
}

function hostFaults(placed: readonly PositionedStep[], hasTargets: boolean): Fault[] {
  return placed
    .filter(({ step }) => !hasTargets && step.action.needsHost && step.on === undefined)
    .map(({ list, index }) => ({
      path: [list, index],
      message: 'has no hypervisor to run on: give the job `targets`, or the step `on: hv01.example.org`',
    }));
}

/** A step that runs once for the whole job must not be between steps that run on each target: all targets would wait for it. */
function barrierFaults(placed: readonly PositionedStep[]): Fault[] {
  const steps = placed.filter(({ list }) => list === 'steps');
  const first = steps.findIndex(({ step }) => step.each);
  const last = steps.findLastIndex(({ step }) => step.each);
  return steps
    .filter(({ step }, i) => i > first && i < last && !step.each)
    .map(({ list, index }) => ({
      path: [list, index],
      message:
        'runs once, but is between steps that run on each target: move it before or after them, or use {{ target.name }} in it',
    }));
}

function aloneFaults(
  placed: readonly PositionedStep[],
  { hasTargets, batch }: { hasTargets: boolean; batch: number },
): Fault[] {
  const alone = placed.filter(({ kind }) => kind.alone);
  return alone.flatMap(({ list, index }, i) => {
    const fault = (message: string) => ({ path: [list, index], message });
    return [
      ...(hasTargets ? [] : [fault('runs on each target, but the job has no `targets`')]),
      ...(batch > 1
        ? [fault(`runs on one hypervisor at a time, so \`targets.batch\` cannot be ${batch}`)]
        : []),
      ...(i > 0 ? [fault('may be used only once in a job')] : []),
    ];
  });
}

function textsIn(
  value: unknown,
  path: readonly PropertyKey[],
): { path: readonly PropertyKey[]; text: string }[] {
  if (typeof value === 'string') return [{ path, text: value }];
  return partsIn(value).flatMap(([key, part]) => textsIn(part, [...path, key]));
}

/** Every command under a key `ssh`. */
function commandsIn(
  value: unknown,
  path: readonly PropertyKey[],
): { path: readonly PropertyKey[]; words: readonly string[] }[] {
  return partsIn(value).flatMap(([key, part]) => {
    const here = [...path, key];
    if (key !== 'ssh' || !Array.isArray(part)) return commandsIn(part, here);
    return [{ path: here, words: part.map(String) }];
  });
}

function partsIn(value: unknown): [PropertyKey, unknown][] {
  if (Array.isArray(value)) return value.map((part, i) => [i, part]);
  return typeof value === 'object' && value !== null ? Object.entries(value) : [];
}
