/**
 * Decides which options a user may override if their permission covers only some jobs. The other options of built-in
 * jobs contain shell commands or disable safeguards, and would give that user the rights of the SSH user. All options of
 * a site's own jobs are allowed, except the option that overrides the maintenance window.
 */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import { shorten } from '../../common/text/shorten.ts';
import type { Permission, Requester } from '../config/access.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import { declaredJobs } from '../installation/declared-jobs.ts';
import { modulesInUse } from '../module-api/contributions.ts';
import { formatPermission, mayOperate, mustStayInScope, permissionToStart } from './permissions.ts';
import { Problem } from './problem.ts';

type Options = Readonly<Record<string, unknown>>;

const OUTSIDE_WINDOW = 'outsideWindow';

export async function settableOptions(may: Permission, job: string): Promise<(option: string) => boolean> {
  if (may === 'operate') return () => true;
  if (!(await declaredJobs()).has(job)) return (option) => option !== OUTSIDE_WINDOW;
  return (option) => modulesInUse().some(({ scopeOptions }) => scopeOptions?.includes(option));
}

/** The configured options for which the permission allows no other value. Lists and some numbers can be narrowed. */
export async function fixedOptions(config: Config, may: Permission, job: string): Promise<string[]> {
  if (!mustStayInScope(may, job)) return [];
  const isBuiltIn = (await declaredJobs()).has(job);
  return Object.entries(config.jobs[job]?.options ?? {})
    .filter(([, value]) => !Array.isArray(value) && !(isBuiltIn && typeof value === 'number'))
    .map(([option]) => option);
}

/** Completes "kim …" for somebody whose permission does not name a restricted job. */
export function formatRestriction(job: string): string {
  return `may not start ${job}, because that job is restricted. It needs a permission that names it, such as \`may: { operate: ["*", ${job}] }\``;
}

/**
 * Throws unless the requester may start the job with these options. It applies to dry runs too, because they run
 * commands that only read. Repeating a configured value is allowed.
 */
export async function assertMayStart(
  { config, engine }: { readonly config: Config; readonly engine: Pick<Engine, 'jobs'> },
  { name, may: granted }: Requester,
  job: string,
  options: Options,
): Promise<void> {
  if (!mayOperate(granted, job))
    throw new Problem('forbidden', `${name} ${formatPermission(granted)}, so nothing was started`);
  const may = permissionToStart(granted, job, engine.jobs.get(job)?.job.restricted === true);
  if (may === undefined) throw new Problem('forbidden', `${name} ${formatRestriction(job)}`);
  const isSettable = await settableOptions(may, job);
  const configured = config.jobs[job]?.options ?? {};
  const changed = Object.keys(options).filter(
    (option) =>
      !isDeepStrictEqual(options[option], configured[option]) &&
      !(option === OUTSIDE_WINDOW && options[option] === false),
  );
  const refuse = (names: readonly string[], why: string): void => {
    if (names.length === 0) return;
    const list = formatList(
      names.map((one) => shorten(one, 60)),
      5,
    );
    throw new Problem(
      'forbidden',
      `${name} may start ${job}, but setting ${list} ${why}; nothing was started`,
    );
  };
  refuse(
    changed.filter((option) => !isSettable(option)),
    'needs `may: operate`',
  );
  if (!mustStayInScope(may, job)) return;

  const isBuiltIn = (await declaredJobs()).has(job);
  const scope = isBuiltIn ? { ...defaultsOf(engine.jobs.get(job)?.job.options), ...configured } : configured;
  const wider = changed.filter((option) => !narrows(options[option], scope[option], isBuiltIn));
  refuse(wider, 'to that value would go beyond the configured scope, which needs `withinScope: false`');
}

/**
 * Whether `value` asks for no more than `bound`. An empty list often means "all", so it never narrows. Only for built-in
 * jobs is it known that an empty list allows everything and that a smaller number does less.
 */
export function narrows(value: unknown, bound: unknown, isBuiltIn: boolean): boolean {
  if (bound === undefined || isDeepStrictEqual(value, bound)) return true;
  if (typeof value === 'number' && typeof bound === 'number') return isBuiltIn && value <= bound;
  if (!Array.isArray(value) || !Array.isArray(bound) || value.length === 0) return false;
  const allowed = new Set(bound);
  return (isBuiltIn && bound.length === 0) || value.every((item) => allowed.has(item));
}

function defaultsOf(schema: z.ZodType | undefined): Options {
  const fields = schema instanceof z.ZodObject ? Object.entries<z.ZodType>(schema.shape) : [];
  return Object.fromEntries(fields.map(([name, field]) => [name, field.safeParse(undefined).data]));
}
