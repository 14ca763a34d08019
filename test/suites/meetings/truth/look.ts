/** One look at a site: what its pages and routes say. Nothing in this folder imports a reader or a rule of the product. */
import type { Site } from '../../promises/site/site.ts';
import { replyPath } from '../../promises/wording.ts';

export interface ToldEvent {
  readonly at: number;
  readonly code: string;
  readonly text: string;
  readonly run?: string | undefined;
}

interface ListedHost {
  readonly name: string;
  readonly servers?: number;
  readonly bootedAt?: string;
  readonly kernel?: string;
}

interface PlannedNight {
  readonly night: string;
  readonly hypervisors: readonly string[];
  readonly erasures: readonly string[];
  readonly possibleErasures: readonly string[];
  readonly moves: readonly { readonly servers: readonly string[] }[];
  readonly outages: readonly { readonly hypervisors: readonly string[] }[];
}

export interface Look {
  readonly site: Site;
  readonly now: number;
  /** The HTML by path. A page that could not be read is absent. */
  readonly pages: ReadonlyMap<string, string>;
  /** The status with which each such page was refused. */
  readonly refused: ReadonlyMap<string, string>;
  /** What `why` has for each host and server, by its name or id. The newest event comes first. */
  readonly histories: ReadonlyMap<string, readonly ToldEvent[]>;
  readonly hypervisors: readonly ListedHost[];
  readonly nights: readonly PlannedNight[];
  readonly status: { readonly facts: unknown; readonly needs: readonly { readonly headline: string }[] };
  /** Newest first. */
  readonly activity: readonly { readonly via: string; readonly what: string }[];
  /** For each owner: her latest mail with a link that works, and the page behind it. */
  readonly ownersLinks: readonly Readonly<Record<'to' | 'text' | 'html', string>>[];
  /** A campaign has run, and so has looked up the owners of the servers that no mail has named. */
  readonly areOwnersKnown: boolean;
  /** Oldest first. */
  readonly earlier: readonly Look[];
}

/** Says what is wrong. */
export type Rule = (look: Look) => Iterable<string>;

const LINK = /href="(\/(?:hypervisors|servers|nights|maintenances)\/[^"?#]+)"/g;

/** `followed` has the links that have worked before. Those to hosts are tried at each look, because hosts leave. */
export async function takeLook(
  site: Site,
  { earlier, followed }: Pick<Look, 'earlier'> & { readonly followed: Set<string> },
): Promise<Look> {
  const [pages, refused] = [new Map<string, string>(), new Map<string, string>()];
  const read = (path: string): Promise<unknown> =>
    site.read(path).then(
      (html) => pages.set(path, html),
      (error: Error) => refused.set(path, /with (\d+)/.exec(error.message)?.[1] ?? error.message),
    );
  const { hypervisors } = await site.readJson<Pick<Look, 'hypervisors'>>('/hypervisors');
  const { nights } = await site.readJson<Pick<Look, 'nights'>>('/forecast');
  const status = await site.readJson<Look['status']>('/status');
  const { entries: activity } = await site.readJson<{ entries: Look['activity'] }>('/activity?limit=1000');
  for (const path of ['/', '/hypervisors', '/nights', '/maintenances', '/activity']) await read(path);
  if (nights[0] !== undefined) await read(`/nights/${nights[0].night}`);

  const histories = new Map<string, ToldEvent[]>();
  const hosts = [...site.hosts().map(({ name }) => name), ...(earlier.at(-1)?.histories.keys() ?? [])];
  for (const subject of new Set([...hosts, ...site.servers().map(({ id }) => id)])) {
    const kind = isServer(subject) ? 'server' : 'hypervisor';
    const { history } = await site
      .readJson<{ history?: { at: string; code?: string; text: string; run?: string }[] }>(
        `/why/${kind}/${subject}`,
      )
      .catch(() => ({ history: undefined }));
    if (history === undefined) continue;
    histories.set(
      subject,
      history.map(({ at, code = '', text, run }) => ({ at: Date.parse(at), code, text, run })),
    );
    await read(`/${kind}s/${subject}`);
  }

  const links = [...pages.values()].flatMap((html) => [...mainOf(html).matchAll(LINK)]);
  for (const path of new Set(links.map((link) => link[1]!))) {
    if (pages.has(path) || refused.has(path) || followed.has(path)) continue;
    await read(path);
    if (pages.has(path) && !path.startsWith('/hypervisors/')) followed.add(path);
  }
  const ownersLinks = await readOwnersLinks(site);
  const campaigns = await site.readJson<{ runs: unknown[] }>(
    '/runs?job=reboot-hypervisors&state=succeeded&limit=1',
  );
  const areOwnersKnown = campaigns.runs.length > 0;
  const now = site.world.now;
  return {
    site,
    now,
    pages,
    refused,
    histories,
    hypervisors,
    nights,
    status,
    activity,
    ownersLinks,
    areOwnersKnown,
    earlier,
  };
}

async function readOwnersLinks({ relay, read }: Site): Promise<Look['ownersLinks']> {
  const links: Look['ownersLinks'][number][] = [];
  for (const [to, mail] of new Map(relay.mails.filter(replyPath).map((one) => [one.to, one]))) {
    const html = await read(replyPath(mail)!).catch((error: Error) => {
      // The link has expired, or its reader has left the project.
      if (!error.message.includes('with 410')) throw error;
    });
    if (html !== undefined) links.push({ to, text: mail.text, html });
  }
  return links;
}

export function isServer(subject: string): boolean {
  return subject.startsWith('vm-');
}

function mainOf(html: string): string {
  return /<main.*<\/main>/s.exec(html)?.[0] ?? html;
}

/** The words of a page, with a bar after each cell or paragraph. */
export function wordsOf(html = ''): string {
  return mainOf(html)
    .replaceAll(/<(script|style|svg|form|code|pre)\b.*?<\/\1>/gs, ' ')
    .replaceAll(/<\/(p|li|tr|td|th|h\d|dd|dt|div|a|span|small)>/g, ' | ')
    .replaceAll(/<[^>]+>/g, ' ')
    .replaceAll(/\s+/g, ' ');
}
