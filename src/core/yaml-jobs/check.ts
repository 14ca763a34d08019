/** Checks of a YAML job beyond its schema: values that a shell would interpret, and step order. */
import { type Fault, formatPath } from '../../common/validation-messages.ts';
import type { PositionedStep } from './definition.ts';
import { type RawStep, templatesOf } from './raw-steps.ts';
import type { Targets } from './targets/targets.ts';
import { namesInTemplates, namesUnder } from './template.ts';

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
export function commandFaults(steps: readonly RawStep[]): Fault[] {
  const commands = steps.flatMap((step) => commandsIn(templatesOf(step), step.path));
  return commands.flatMap(({ path, words }) =>
    words.flatMap((word, i): Fault[] => {
      if (namesInTemplates(word).length === 0) return [];
      const interpreter = interpreterOf(words.slice(0, i));
      if (interpreter === undefined) return [];
      const message = `${interpreter} would execute this argument, including the inserted value, as code; pass the value as a separate argument: [sh, -c, 'echo "$1"', sh, "{{ ${namesInTemplates(word)[0]} }}"]`;
      return [{ path: [...path, i], message }];
    }),
  );
}

/** Commands that are allowed, but probably do something else than their author expects. */
export function commandWarnings(steps: readonly RawStep[]): Fault[] {
  return steps.flatMap((step) =>
    commandsIn(templatesOf(step), step.path).flatMap(({ path, words }) => {
      const names = words.map((word) => word.split('/').at(-1)!);
      const at = names.findIndex((name) => INTERPRETERS.has(name));
      const readsCode =
        at >= 0 &&
        path.length === step.path.length + 1 &&
        words.slice(at + 1).every((word) => word.startsWith('-'));
      const inInput = readsCode && namesInTemplates(step.keys.stdin).length > 0;
      return [
        ...(inInput
          ? [
              {
                path: [...step.path, 'stdin'],
                message: `${names[at]} executes its input, including the inserted value, as code; use \`script\`, and pass the value in \`env\``,
              },
            ]
          : []),
        ...words.flatMap((word, i) => {
          const message = warningAbout(word, at >= 0 && at < i ? names[at] : undefined, names.slice(0, i));
          return message === undefined ? [] : [{ path: [...path, i], message }];
        }),
      ];
    }),
  );
}

function warningAbout(
  word: string,
  interpreter: string | undefined,
  before: readonly string[],
): string | undefined {
  if (
    interpreter !== undefined &&
    /^--(session-)?command$/.test(word.includes('=') ? word.split('=')[0]! : before.at(-1)!) &&
    namesInTemplates(word).length > 0
  )
    return `${interpreter} executes this argument, including the inserted value, as code; use \`sudo: USER\` instead`;
  if (interpreter !== undefined || before.some((name) => JOINERS.has(name))) return undefined;
  return /^(\|\|?|&&|2?>>?|<)$|^\/\S*\*\S*$/.test(word)
    ? `${word} is passed to the program literally, because commands are not run by a shell; use \`script\` for pipes, redirections and wildcards`
    : undefined;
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
  { hasTargets, targets }: { hasTargets: boolean; targets: Targets | undefined },
): Fault[] {
  return [
    ...nameFaults(placed),
    ...hostFaults(placed, hasTargets),
    ...drainFaults(placed, targets),
    ...aloneFaults(placed, { hasTargets, targets }),
    ...ownerMailFaults(placed, { hasTargets, targets }),
  ];
}

function nameFaults(placed: readonly PositionedStep[]): Fault[] {
  return placed.flatMap(({ path, step }, i) => {
    const first = placed.findIndex((other) => other.step.label === step.label);
    if (first === i) return [];
    const other = placed[first]!;
    return [
      {
        path: [...path, 'name'],
        message: `${step.label} is already the name of ${formatPath(other.path)}`,
      },
    ];
  });
}

/** The owner of a server could give it the name of a hypervisor. */
function drainFaults(placed: readonly PositionedStep[], targets: Targets | undefined): Fault[] {
  return placed
    .filter(({ keys }) => 'drain' in keys && targets?.from === 'servers')
    .map(({ path }) => ({ path, message: 'works only on hypervisors, not on servers' }));
}

/** An owner gets one mail for all her servers, and must learn nothing about those of others. */
function ownerMailFaults(
  placed: readonly PositionedStep[],
  { hasTargets, targets }: { hasTargets: boolean; targets: Targets | undefined },
): Fault[] {
  const lacksServers = !hasTargets || (targets !== undefined && targets.from !== 'servers');
  return placed.flatMap(({ path, keys, list, parent, step }) => {
    if (!step.action.mailsOwners) return [];
    const fault = (message: string) => ({ path: [...path, 'mail'], message });
    if (lacksServers) return fault('writes to `owners`, so the job needs `targets` with `from: servers`');
    if (list !== 'steps' || parent !== undefined)
      return fault('writes to `owners`, which is not allowed in `onError` and `finally`');
    if (step.each)
      return fault(
        'cannot use {{ target.… }}, because each owner gets one mail, which lists all their servers',
      );
    return placed
      .filter((other) => other.step.each && namesUnder(`steps.${other.step.label}`, keys.mail).length > 0)
      .map((other) =>
        fault(
          `cannot use an output of ${other.step.label}, which would show every owner the servers of the others`,
        ),
      );
  });
}

function hostFaults(placed: readonly PositionedStep[], hasTargets: boolean): Fault[] {
  return placed
    .filter(({ step }) => !hasTargets && step.action.needsHost && step.on === undefined)
    .map(({ path }) => ({
      path,
      message: 'has no host to run on; add `targets` to the job, or add `on: HOST` to the step',
    }));
}

function aloneFaults(
  placed: readonly PositionedStep[],
  { hasTargets, targets }: { hasTargets: boolean; targets: Targets | undefined },
): Fault[] {
  const { pool, batch = 1, from = 'hypervisors' } = targets ?? {};
  const [key, places] = pool === undefined ? ['batch', batch] : ['pool', pool];
  const alone = placed.filter(({ kind }) => kind.alone);
  return alone.flatMap(({ path }, i) => {
    const fault = (message: string) => ({ path, message });
    return [
      ...(hasTargets ? [] : [fault('runs on each target, but the job has no `targets`')]),
      ...(from === 'hypervisors' ? [] : [fault(`works only on hypervisors, not on ${from}`)]),
      ...(places !== 1
        ? [fault(`runs on one hypervisor at a time, so \`targets.${key}\` cannot be ${places}`)]
        : []),
      ...(i > 0 ? [fault('may be used only once in a job')] : []),
    ];
  });
}

/** Every command under a key `ssh` or `local`. */
function commandsIn(
  value: unknown,
  path: readonly PropertyKey[],
): { path: readonly PropertyKey[]; words: readonly string[] }[] {
  return partsIn(value).flatMap(([key, part]) => {
    const here = [...path, key];
    if ((key !== 'ssh' && key !== 'local') || !Array.isArray(part)) return commandsIn(part, here);
    return [{ path: here, words: part.map(String) }];
  });
}

function partsIn(value: unknown): [PropertyKey, unknown][] {
  if (Array.isArray(value)) return value.map((part, i) => [i, part]);
  return typeof value === 'object' && value !== null ? Object.entries(value) : [];
}
