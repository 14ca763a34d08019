/** The steps of a job file before validation, so that each step can be checked even if other steps have errors. */
import { readingFault } from '../../common/errors.ts';
import type { Fault } from '../../common/validation-messages.ts';

const STEP_LISTS = ['steps', 'onError', 'finally'] as const;
export type StepList = (typeof STEP_LISTS)[number];

export interface RawStep {
  readonly list: StepList;
  readonly index: number;
  readonly path: readonly PropertyKey[];
  readonly keys: Readonly<Record<string, unknown>>;
  /** The step whose failure it handles. */
  readonly parent?: RawStep;
}

/** All steps in order, each followed by the steps of its error handler. */
export function rawStepsOf(data: unknown): RawStep[] {
  return STEP_LISTS.flatMap((list) =>
    mappingsIn(mappingOf(data)[list]).flatMap((keys, index) => {
      const parent = { list, index, keys, path: [list, index] };
      const handler = mappingsIn(mappingOf(keys.onError).steps);
      return [
        parent,
        ...handler.map((keys, index) => ({
          list,
          index,
          keys,
          parent,
          path: [...parent.path, 'onError', 'steps', index],
        })),
      ];
    }),
  );
}

/** The keys of a step without its handler, and without the texts that are never templates. */
export function templatesOf({ keys }: RawStep): Record<string, unknown> {
  const { script, copy, ansible, capture: _, onError: __, ...rest } = keys;
  return {
    ...rest,
    ansible: { ...mappingOf(ansible), text: undefined },
    copy: { to: mappingOf(copy).to },
    script: { interpreter: mappingOf(script).interpreter },
  };
}

/** Reads a file beside the job. It must be UTF-8. `exactly` keeps a byte order mark. */
export type ReadFile = (path: string, exactly: boolean) => string;

/** Puts scripts and files to copy into `data`, so that a run keeps those that it began with. */
export function inlineFiles(data: unknown, readFile: ReadFile): Fault[] {
  const readScript = (file: string) =>
    readFile(file, false)
      .replace(/^\uFEFF/, '')
      .replaceAll('\r\n', '\n');
  return [
    ...inline(data, ['script', 'file'], readScript),
    ...inline(data, ['copy', 'from'], (file) => readFile(file, true)),
  ];
}

function inline(
  data: unknown,
  [type, key]: readonly [string, string],
  read: (file: string) => string,
): Fault[] {
  // Steps that are YAML aliases share one object.
  const users = new Map(rawStepsOf(data).map(({ keys, path }) => [mappingOf(keys[type]), path]));
  return [...users].flatMap(([settings, step]) => {
    const [file, path] = [settings[key], [...step, type, key]];
    if (typeof file !== 'string') return [];
    if (settings.text !== undefined) return [{ path, message: 'cannot be combined with `text`' }];
    try {
      settings.text = read(file);
      return [];
    } catch (error) {
      // Avoids a second error for the missing text.
      settings.text = 'false';
      return [{ path, message: `${file} ${readingFault(error)}` }];
    }
  });
}

export function mappingOf(value: unknown): Record<string, unknown> {
  return value !== null && typeof value === 'object' && !Array.isArray(value)
    ? (value as Record<string, unknown>)
    : {};
}

function mappingsIn(list: unknown): Record<string, unknown>[] {
  return Array.isArray(list) ? list.map(mappingOf) : [];
}
