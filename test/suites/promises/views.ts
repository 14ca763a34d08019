/** What a user can read at one moment: the API's JSON, the evidence, the metrics and the owners' pages. */
import { DAY_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { CAMPAIGN } from './site/settings.ts';
import type { Site } from './site/site.ts';
import { type News, readNews, readPage, replyPath } from './wording.ts';

export interface Status {
  readonly facts: readonly { readonly label: string; readonly text: string }[];
  readonly needs: readonly { readonly headline: string; readonly run?: string }[];
  readonly sections: readonly { readonly key: string; readonly items?: readonly object[] }[];
}

export interface EvidenceRow {
  readonly machine: string;
  readonly state: string;
  readonly package?: string;
  readonly version?: string;
  readonly due?: string;
  readonly runningSince?: string;
}

interface FixEvidence {
  readonly hypervisors: readonly {
    readonly hypervisor: string;
    readonly state: string;
    readonly protected: boolean;
  }[];
}

interface Hypervisor {
  readonly name: string;
  readonly label: string;
  readonly patched: boolean;
  readonly obstacles: readonly { readonly restarts?: { servers: number; unnotified: number } }[];
}

export interface Breaker {
  readonly name: string;
  readonly state: string;
  readonly since: string;
  readonly why: string;
}

const LINK_USED_FOR_MS = 10 * DAY_MS;

export type Views = Awaited<ReturnType<typeof readViews>>;

export async function readViews(site: Site) {
  const { read, readJson } = site;
  const status = await readJson<Status>('/status');
  const { hypervisors } = await readJson<{ hypervisors: Hypervisor[] }>('/hypervisors');
  const breakers = await readBreakers(site);
  const samples = (await read('/metrics')).matchAll(/^nightshift_patch_machines\{state="(.+)"\} (\d+)$/gm);
  return {
    status,
    latestReport: site.history.during(['project misspelt'], site.world.now)[0] ? await readReport(site) : '',
    fixes: await Promise.all(
      site.history.fixes.map(async (fix) => ({
        fix,
        ...(await readJson<FixEvidence>(`/fixes/${fix.name}/evidence`)),
      })),
    ),
    hypervisors,
    breakers,
    why: await readWhy(site, hypervisors),
    evidence: await readEvidence(site),
    datedRestarts: await readDatedRestarts(site),
    ownersPages: await readOwnersPages(site),
    /** The metric of machines by state. */
    machines: new Map([...samples].map(([, state = '', count]) => [state, Number(count)])),
  };
}

/** What `why` says of one hypervisor. They take turns, and the list begins with those that have problems. */
async function readWhy({ world, readJson }: Site, hypervisors: readonly { readonly name: string }[]) {
  const { name } = hypervisors[Math.floor(world.now / DAY_MS) % Math.min(3, hypervisors.length)] ?? {};
  return name === undefined
    ? undefined
    : { name, note: await readJson<{ report?: { headline: string } }>(`/why/hypervisor/${name}`) };
}

export async function readBreakers({ readJson }: Site): Promise<Breaker[]> {
  return (await readJson<{ breakers: Breaker[] }>('/breakers')).breakers;
}

/** A site without a standing rule keeps none. */
async function readEvidence({ settings, readJson }: Site): Promise<EvidenceRow[]> {
  if (settings.patchWithin === undefined) return [];
  return (await readJson<{ updates: EvidenceRow[] }>('/security-updates/evidence?from=2027-01-01')).updates;
}

/** What each owner sees behind the link of her latest mail about a restart, if that is recent. */
async function readOwnersPages({ relay, world, read }: Site): Promise<Map<string, News[]>> {
  // The link of a creator who has left shows nothing.
  const departed = new Set(
    world.state.users.flatMap(({ email, leftProjects }) => (leftProjects ? [email] : [])),
  );
  const recent = relay.mails
    .filter(({ to }) => !departed.has(to))
    .filter((mail) => mail.at > world.now - LINK_USED_FOR_MS && replyPath(mail))
    .filter((mail) => readNews(mail).some(({ kind }) => kind !== 'other'));
  const pages = new Map<string, News[]>();
  for (const [owner, mails] of Map.groupBy(recent, ({ to }) => to)) {
    // Each link of a project's contact shows only the servers of its mail.
    const isContact = world.state.projects.some(({ email }) => email === owner);
    const news: News[] = [];
    for (const mail of isContact ? mails : mails.slice(-1))
      news.push(...readPage(await read(replyPath(mail)!), world.now));
    pages.set(owner, news);
  }
  return pages;
}

/** The firm dates that owners have got from the run that made the latest forecast, with what `why` says of each server. */
async function readDatedRestarts({ relay, world, readJson, show }: Site) {
  const news = relay.mails.filter(({ at }) => at > world.now - DAY_MS).flatMap(readNews);
  const firm = [...new Map(news.map((one) => [one.server, one])).values()].filter(
    ({ kind, isPossible, times, server }) =>
      kind === 'restart' && !isPossible && times.length === 2 && world.server(server),
  );
  if (firm.length === 0) return [];
  const run = (await readJson<{ forecast: { run: string } | null }>('/forecast')).forecast?.run;
  if (run === undefined) return [];
  const { createdAt, endedAt = '' } = await readJson<{ createdAt: string; endedAt?: string }>(`/runs/${run}`);
  const ofRun = firm.filter(({ at }) => Date.parse(createdAt) <= at && at <= Date.parse(endedAt) + MINUTE_MS);
  const onePerHost = new Map(ofRun.map((one) => [world.server(one.server)!.host, one]));
  const dated: (News & { readonly why: string })[] = [];
  for (const one of onePerHost.values())
    dated.push({ ...one, why: (await show(['why', one.server])).replaceAll(/\s+/g, ' ') });
  return dated;
}

/** The report of the latest campaign. */
async function readReport({ readJson }: Site): Promise<string> {
  const { runs } = await readJson<{ runs: { id: string }[] }>(`/runs?job=${CAMPAIGN}&limit=1`);
  return runs[0] === undefined
    ? ''
    : textOf((await readJson<{ report?: object }>(`/runs/${runs[0].id}`)).report);
}

/** Only its facts have their dates in words. */
export function statusText(views: Pick<Views, 'status'> | undefined): string {
  return textOf([views?.status.facts, views?.status.sections]);
}

/** Every text in a piece of JSON, each on a line of its own. */
export function textOf(json: unknown): string {
  if (typeof json === 'string') return json;
  return typeof json === 'object' && json !== null ? Object.values(json).map(textOf).join('\n') : '';
}
