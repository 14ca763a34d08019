/** One request for each route of the product, about subjects that the site of the benchmark has. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import { hostName } from './interfaces-daemon.ts';
import { type Caller, FIX, NEW_KERNEL, type ServerSite } from './interfaces-servers-site.ts';

/** A test keeps this file equal to the routes of the server. */
const ROUTES = join(import.meta.dirname, '../../core/http/support/route-rules.txt');
/** Streams, files, and Rundeck's API, which is off by default. A submitted form runs an action that the API has too. */
const LEFT_OUT = /\/events|\/assets\/|\/api\/:version|^POST \/(?!api\/|mail\/)/;

export interface RouteRequest {
  readonly method: string;
  readonly caller?: Caller;
  readonly path: string;
  readonly body?: object | undefined;
}

export interface Subjects {
  readonly server: string;
  readonly owner: string;
  readonly project: string;
  readonly run: string;
  readonly outage: string;
  readonly token: { readonly reply: string; readonly verify: string };
}

export async function findSubjects({ request, dir, redis }: ServerSite): Promise<Subjects> {
  const read = async <T>(path: string) => (await (await request(`/api/v1/${path}`)).json()) as T;
  type Named = { id: string };
  const { findings } = await read<{ findings: { server: Named; project: Named; owner: string }[] }>(
    'findings',
  );
  const { server, project, owner } = findings[0]!;
  const { runs } = await read<{ runs: Named[] }>('runs?job=reboot-hypervisors');
  const mails = readdirSync(join(dir, 'mail'))
    .slice(0, 50)
    .map((file) => readFileSync(join(dir, 'mail', file), 'utf8').replaceAll(/=\r?\n/g, ''))
    .join();
  const tokenFor = (purpose: string) => new RegExp(`/mail/${purpose}/([\\w-]+)`).exec(mails)?.[1] ?? 'none';
  const [outage = 'none'] = await redis.hkeys('{nightshift}:table:maintenances');
  const token = { reply: tokenFor('reply'), verify: tokenFor('verify') };
  return { server: server.id, project: project.id, owner, run: runs[0]!.id, outage, token };
}

/** A team reads what its token allows, and then an operator uses every route. */
export function listRequests(subjects: Subjects): RouteRequest[] {
  const lines = readFileSync(ROUTES, 'utf8').trim().split('\n');
  const ofTeams = requestsFor(
    lines.filter((line) => /^(filters|own job): GET/.test(line)),
    subjects,
  );
  return [
    ...ofTeams.map((asked) => ({ ...asked, caller: 'team' as const })),
    ...requestsFor(lines, subjects),
  ];
}

/** The requests that change something come last, and among them those that undo another. */
function requestsFor(lines: readonly string[], subjects: Subjects): RouteRequest[] {
  const routes = lines.map((line) => line.split(': ')[1]!);
  const rank = (route: string) =>
    route.startsWith('GET') ? 0 : /^DELETE|thaw|unpause|\/end$|erase/.test(route) ? 2 : 1;
  return routes
    .filter((route) => !LEFT_OUT.test(route))
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap((route): RouteRequest[] => {
      const [method = '', url = ''] = route.split(' ');
      const path = fillIn(url, subjects);
      if (method !== 'GET') return [{ method, path, body: bodyFor(route, subjects) }];
      return queriesFor(url, subjects).map((query) => ({
        method,
        path: query === '' ? path : `${path}?${query}`,
      }));
    });
}

function fillIn(url: string, { server, owner, run, outage, token }: Subjects): string {
  const byParent: Readonly<Record<string, string>> = {
    runs: run,
    jobs: 'reboot-hypervisors',
    servers: server,
    people: owner,
    addresses: owner,
    fixes: FIX,
    maintenances: outage,
    nights: toIso(Date.now()).slice(0, 10),
    kernels: NEW_KERNEL,
    exemptions: `server ${server}`,
    manual: 'concepts',
    'mail-preview': 'patch-notice',
    ...token,
  };
  return url
    .replace('why/:noun/:name', `why/owner/${owner}`)
    .replace(':folder/:name', 'jobs/patch-compliance')
    .replace('jobs/:job/runs', 'jobs/read-bounces/runs')
    .replaceAll(
      /([\w-]+)\/(?::\w+|\*)/g,
      (_, parent: string) => `${parent}/${encodeURIComponent(byParent[parent] ?? hostName(1))}`,
    );
}

function queriesFor(url: string, { server, owner, project, run }: Subjects): string[] {
  if (/security-updates|compliance\/updates/.test(url)) return ['', `from=${inDays(-365)}`];
  if (url.endsWith('report.csv')) return ['table=projects', 'table=overdue'];
  if (url.endsWith('/log/search')) return ['text=cmp'];
  if (url === '/search') return ['q=cmp00', 'q=vm-', 'q=CVE'];
  if (url === '/why')
    return [`server ${server}`, `owner ${owner}`, `project ${project}`, 'CVE-2026-1000', 'nothing'].map(
      (subject) => `subject=${encodeURIComponent(subject)}`,
    );
  if (url === '/api/v1/findings' || url === '/api/v1/owners') return ['', 'limit=10000'];
  if (url === '/owner-mails' || url === '/compliance/notice') return [`owner=${owner}`];
  if (!url.startsWith('/do/')) return [''];
  const hypervisor = hostName(1);
  return [
    new URLSearchParams({
      run,
      server,
      address: owner,
      hypervisor,
      kernel: NEW_KERNEL,
      job: 'reboot-hypervisors',
    }).toString(),
  ];
}

function bodyFor(route: string, { server }: Subjects): object | undefined {
  const [reason, until] = ['A benchmark', inDays(3)];
  if (route.startsWith('DELETE') || route.includes('/mail/')) return undefined;
  if (route.endsWith('/exemptions')) return { server, until, reason };
  if (/(claims|drains)\/:hypervisor$/.test(route)) return { until, reason };
  if (/reboot-requests|go-back/.test(route)) return { reason };
  if (route.endsWith('/runs') || route.includes('webhooks')) return {};
  const needed = {
    approve: { key: 'go', answer: 'yes' },
    decide: { step: 'go', happened: 'no' },
    'accepted-differences': { differences: ['memory'] },
    confirm: { sha256: '0'.repeat(64) },
    done: { step: ['1'] },
  };
  return { why: reason, ...Object.entries(needed).find(([word]) => route.includes(`/${word}`))?.[1] };
}

export function inDays(days: number): string {
  return toIso(Date.now() + days * DAY_MS).slice(0, 10);
}
