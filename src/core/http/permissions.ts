/** Permission rules, the same for the API and the console. */
import { formatList } from '../../common/format.ts';
import { jobOfRun } from '../../common/run-names.ts';
import { EVERYTHING, type Permission } from '../config/access.ts';

/** `job` is undefined for changes that concern the whole installation, such as a freeze. */
export function mayOperate(may: Permission, job: string | undefined): boolean {
  return mayOperateAll(may) || (job !== undefined && jobsNamedBy(may).includes(job));
}

export function readsEverything(may: Permission): boolean {
  return typeof may === 'string' || may.readsEverything === true || mayOperateAll(may);
}

/** `job` is undefined for what belongs to no job, such as the hypervisors. A run belongs to the job at the top of its tree. */
export function mayRead(may: Permission, job: string | undefined): boolean {
  return readsEverything(may) || mayOperate(may, job);
}

/** The permission that applies to starting a job, or undefined if the job is restricted and `may` does not name it. */
export function permissionToStart(
  may: Permission,
  job: string,
  isRestricted: boolean,
): Permission | undefined {
  if (isRestricted && !jobsNamedBy(may).includes(job)) return undefined;
  // The wildcard lifts `withinScope`, except for a restricted job, which the wildcard does not cover.
  if (isRestricted && mustStayInScope(may, job)) return may;
  return mayOperateAll(may) ? 'operate' : may;
}

function mayOperateAll(may: Permission): boolean {
  return typeof may === 'string' ? may === 'operate' : may.operate.includes(EVERYTHING);
}

function jobsNamedBy(may: Permission): readonly string[] {
  return typeof may === 'string' ? [] : may.operate.filter((job) => job !== EVERYTHING);
}

/** The job that the path of a request names, itself or by one of its runs. */
export function jobOfRoute(
  route: string,
  params: { readonly id?: string; readonly job?: string; readonly name?: string },
): string | undefined {
  if (route.includes('/runs/:id')) return jobOfRun(params.id ?? '');
  if (route === '/jobs/:name') return params.name;
  return route.includes('/:job') ? params.job : undefined;
}

/** The union of the permissions of these groups; undefined if none of them is configured. */
export function permissionOfGroups(
  groups: readonly string[],
  configured: Readonly<Record<string, Permission>>,
): Permission | undefined {
  const granted = Object.entries(configured).flatMap(([group, may]) => (groups.includes(group) ? [may] : []));
  if (granted.length === 0) return undefined;
  const general = granted.some(mayOperateAll) ? [EVERYTHING] : [];
  const jobs = new Set(granted.flatMap(jobsNamedBy));
  if (jobs.size === 0 && granted.some(readsEverything)) return general.length > 0 ? 'operate' : 'read';
  // A job stays limited to its configured scope only if every group that names it has that limit.
  const withinScope = [...jobs].filter((job) =>
    granted.every((may) => !jobsNamedBy(may).includes(job) || mustStayInScope(may, job)),
  );
  return {
    operate: [...general, ...jobs],
    withinScope,
    ...(granted.includes('read') && { readsEverything: true }),
  };
}

/** Whether requests with this permission may only narrow the configured options of the job. */
export function mustStayInScope(may: Permission, job: string): boolean {
  if (typeof may === 'string') return false;
  const { withinScope = !mayOperateAll(may) } = may;
  return typeof withinScope === 'boolean' ? withinScope : withinScope.includes(job);
}

/** Completes "kim …". */
export function formatPermission(may: Permission): string {
  if (mayOperateAll(may)) return 'may operate';
  return may === 'read' ? 'may only read' : `may only operate ${formatList(jobsNamedBy(may), 5) || 'no job'}`;
}
