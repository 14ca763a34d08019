/**
 * What a permission that names jobs gets to see of the engine: these jobs, their schedules, their part of the audit
 * trail, and their runs with all child runs. Routes that filter read through this view, so none has a filter of its own.
 *
 * It is only for showing things. Code that decides about the whole installation would take hidden runs for lost ones.
 */
import { isMapping } from '../../common/is-mapping.ts';
import { jobOfRun, RUN_ID } from '../../common/run-names.ts';
import type { Permission } from '../config/access.ts';
import type { AuditEntry, AuditTrail } from '../engine/audit-trail.ts';
import type { Cron } from '../engine/cron.ts';
import type { Engine } from '../engine/engine.ts';
import { DISMISSED_FAILURES } from '../engine/open-failures.ts';
import type { Runs } from '../engine/runs/runs.ts';
import { PAUSED_SCHEDULES } from '../engine/schedule-pauses.ts';
import { mayRead, readsEverything } from './permissions.ts';

/** A run that holds a lease is followed by its reason in parentheses, which names its job. */
const RUN_WITH_REASON = new RegExp(String.raw`${RUN_ID.source}(?: \(.*\))?`, 'gs');

/** The context with the engine as this permission sees it. */
export function seenWith<Context extends { readonly engine: Engine }>(
  may: Permission,
  context: Context,
): Context {
  if (readsEverything(may)) return context;
  const { engine } = context;
  const failures = async () => {
    const own = (await engine.failures()).filter(({ job }) => mayRead(may, job));
    return hideOtherRuns(may, own);
  };
  const view = overriding(engine, {
    jobs: new Map([...engine.jobs].filter(([job]) => mayRead(may, job))),
    runs: ownRuns(may, engine.runs),
    cron: ownSchedules(may, engine.cron),
    audit: ownAuditTrail(may, engine.audit),
    failures,
    health: async () => new Map((await failures()).map(({ job, health }) => [job, health])),
  });
  return { ...context, engine: view };
}

function ownRuns(may: Permission, runs: Runs): Runs {
  const isOwn = (id: string): boolean => mayRead(may, jobOfRun(id));
  const ownOf = <Run extends { readonly id: string }>(some: Run[]): Run[] =>
    some.filter(({ id }) => isOwn(id)).map((run) => hideOtherRuns(may, run));
  return overriding(runs, {
    get: async (id) => (isOwn(id) ? hideOtherRuns(may, await runs.get(id)) : undefined),
    getWithoutChildren: async (id) =>
      isOwn(id) ? hideOtherRuns(may, await runs.getWithoutChildren(id)) : undefined,
    state: async (id) => (isOwn(id) ? runs.state(id) : undefined),
    briefs: async (ids) => ownOf(await runs.briefs(ids)),
    latest: async (job, count) => ownOf(await runs.latest(job, count)),
    open: async () => ownOf(await runs.open()),
    list: async (filter) => ownOf(await runs.list({ ...filter, hasId: isOwn })),
    page: async (filter, after) => hideOtherRuns(may, await runs.page({ ...filter, hasId: isOwn }, after)),
  });
}

function ownSchedules(may: Permission, cron: Cron): Cron {
  const isOwn = ({ job }: { readonly job: string }): boolean => mayRead(may, job);
  return overriding(cron, {
    forecast: (from, count) => cron.forecast(from, count).filter(isOwn),
    faults: (now) => cron.faults(now).filter(isOwn),
    history: async (limit) => hideOtherRuns(may, await cron.history(limit, isOwn)),
  });
}

function ownAuditTrail(may: Permission, audit: AuditTrail): AuditTrail {
  return overriding(audit, {
    async page(query) {
      // A search must not find what the entry does not show.
      const matches = (entry: AuditEntry): boolean =>
        mayRead(may, jobOfEntry(entry)) && query.matches(hideOtherRuns(may, entry));
      return hideOtherRuns(may, await audit.page({ ...query, matches }));
    },
  });
}

/** A change to a table is stored as `set TABLE KEY` or `delete TABLE KEY`. */
function jobOfEntry({ run, act }: AuditEntry): string | undefined {
  const [, table, key = ''] = /^(?:set|delete) (.+) (\S+)$/.exec(act) ?? [];
  if (table === PAUSED_SCHEDULES) return key;
  return jobOfRun(table === DISMISSED_FAILURES ? key : run);
}

/** Replaces the runs of other jobs in every text. Options stay as they are, because a retry starts from them. */
export function hideOtherRuns<Value>(may: Permission, value: Value): Value {
  const inText = (text: string): string =>
    text.replace(RUN_WITH_REASON, (whole, id: string) =>
      mayRead(may, jobOfRun(id)) ? id + inText(whole.slice(id.length)) : 'another run',
    );
  const hide = (part: unknown): unknown => {
    if (typeof part === 'string') return part.includes('~') ? inText(part) : part;
    if (Array.isArray(part)) return part.map(hide);
    if (!isMapping(part)) return part;
    return Object.fromEntries(
      Object.entries(part).map(([key, field]) => [key, key === 'options' ? field : hide(field)]),
    );
  };
  return hide(value) as Value;
}

/** The other methods are bound to the original, because they use its private fields. */
function overriding<Target extends object>(target: Target, overrides: Partial<Target>): Target {
  return new Proxy(target, {
    get(_, key): unknown {
      if (Object.hasOwn(overrides, key)) return Reflect.get(overrides, key);
      const member: unknown = Reflect.get(target, key);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}
