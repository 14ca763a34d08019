/** Plays one story on the site of the promises, and sends what operators saw. A site takes over the clock of its process. */
import '../../../src/use-modules.ts';
import { appendFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import { listenLocally } from '../../../src/simulation/demo/ports.ts';
import { openDownloadSite, prepareRelease } from '../../../src/simulation/demo/vendor.ts';
import { simulatePakiti } from '../../../src/simulation/pakiti.ts';
import { ConsoleClient } from '../../core/console/support/client.ts';
import { eventually } from '../../support/engine.ts';
import { OPERATORS, PUBLIC_URL, TOKEN } from '../promises/site/settings.ts';
import { openSite } from '../promises/site/site.ts';
import { START } from '../promises/site/start.ts';

export type StoryName = keyof typeof STORIES;

export interface Seen {
  readonly mails: readonly { readonly day: number; readonly subject: string; readonly text: string }[];
  /** One for each time that the story has looked. */
  readonly views: readonly Record<'status' | 'facts' | 'firstPage' | 'latestMail', string>[];
}

const LIST = 'ai-factory-announce.lists.ai-factory.example';
const ROBOT = 'ai-factory-announce-bounces@lists.ai-factory.example';
const CVE = 'CVE-2027-1001';
const OS = 'Debian 12';

const layout = { seed: 4, hypervisors: 5, gpuNodes: 1, percentFull: 55, hasAttentiveOperators: false };
const site = await openSite({ ...layout, repairs: 'nothing' }, () => {});
const { world, settings, folder } = site;
const pakiti = simulatePakiti('UTC');
/** An mbox, because a folder is read by its files' ctime, which cannot be set to the simulated time. */
const inbox = folder.at('inbox');
const views: Seen['views'][number][] = [];
const mailsToOperators = () => site.relay.mails.filter(({ to }) => to === OPERATORS);
const flat = (text: string): string => text.replaceAll(/\s+/g, ' ');
let refusesLogin = false;

/** A day begins at noon. */
const passUntilDay = (day: number): Promise<void> => site.passUntil(START + day * DAY_MS);

async function look(): Promise<void> {
  const operator = await ConsoleClient.signedIn(site.daemon!.url, TOKEN);
  views.push({
    status: flat(await site.show(['status'])),
    facts: JSON.stringify((await site.readJson<{ facts: unknown }>('/status')).facts),
    firstPage: flat((await operator.open('/')).text),
    latestMail: flat(mailsToOperators().at(-1)?.text ?? ''),
  });
}

/** Adds Pakiti and the vendor's list, which are read on `days` of the week. Pakiti has tagged one CVE. */
async function addSources(cleanup: AsyncDisposableStack, days: string): Promise<void> {
  const server = createServer((request, response) =>
    refusesLogin ? response.writeHead(403).end() : pakiti.listener(request, response),
  );
  const { port } = cleanup.use(await listenLocally(server));
  await prepareRelease(folder, START);
  const { announcements } = cleanup.use(await openDownloadSite(folder));
  writeFileSync(inbox, '');
  utimesSync(inbox, new Date(0), new Date(0));
  pakiti.tag({ cve: CVE, tag: 'EGI-Critical', at: new Date(START) });
  pakiti.vulnerable({ cve: CVE, os: OS, package: 'openssl', fixed: '3.0.15-1' });
  for (const guest of site.servers()) Object.assign(guest, { createdAt: START - 200 * DAY_MS });
  settings.feeds = { pakiti: { pakiti: { url: `http://127.0.0.1:${port}/pakiti` } } };
  settings.announcements = { ...announcements, sources: { list: { mbox: inbox } } };
  const options = { feed: 'pakiti', policy: { preset: 'recommended' } };
  settings.jobs['patch-compliance'] = { armed: true, schedule: `0 9 * * ${days}`, options };
  settings.jobs['watch-announcements'] = { schedule: `0 8 * * ${days}` };
  await site.reload();
}

function removeCampaign(): void {
  Object.assign(settings, { patchWithin: undefined, jobs: {} });
}

/** Every server reports to Pakiti, and the first `unpatched` of them have the CVE. */
function reportToPakiti(unpatched: number): void {
  for (const [i, { name }] of site.servers().entries())
    pakiti.report({ host: name, os: OS, at: new Date(world.now), cves: i < unpatched ? [CVE] : [] });
}

/** The daemon watches the mbox in real time, so only seconds are simulated until it has started a run. */
async function receive({ from, subject, list = LIST, body = '' }: Record<string, string>): Promise<void> {
  const latestRun = async () => (await site.daemon!.engine.runs.latest('watch-announcements', 1))[0]?.id;
  const earlierRun = await latestRun();
  const at = new Date(world.now);
  const headers = [
    `From ${from} ${at.toUTCString()}`,
    ...(list === '' ? [] : [`List-Id: <${list}>`]),
    `From: ${from}`,
    `Subject: ${subject}`,
    `Date: ${at.toUTCString()}`,
    `Message-ID: <${world.now}@ai-factory.example>`,
  ];
  appendFileSync(inbox, `${headers.join('\n')}\n\n${body}\n\n`);
  utimesSync(inbox, at, at);
  await eventually('a run for the new mail', async () => {
    await site.passUntil(world.now + 1000);
    return (await latestRun()) !== earlierRun;
  });
}

function securityRelease(version: string) {
  const url = `https://downloads.ai-factory.example/releases/${version}/ai-factory-${version}.tar.gz`;
  const subject = `[SECURITY] AI Factory ${version} released`;
  return { from: 'release@ai-factory.example', subject, body: `This release fixes CVE-2027-1111.\n\n${url}` };
}

const STORIES = {
  /** The last server is patched, and then Pakiti hears from nobody. The list drops the mailbox, and the vendor moves. */
  async 'sources fall silent'(cleanup: AsyncDisposableStack) {
    removeCampaign();
    await addSources(cleanup, 'tue');
    reportToPakiti(1);
    await passUntilDay(2);
    reportToPakiti(0);
    const arrivals = [
      { from: ROBOT, subject: 'Your subscription for Ai-factory-announce mailing list has been disabled' },
      { from: ROBOT, subject: 'You have been unsubscribed from the Ai-factory-announce mailing list' },
      { ...securityRelease('2.4.0'), from: 'news@ai-factory.example', list: 'news.ai-factory.example' },
      { ...securityRelease('2.4.1'), from: 'security@ai-factory.example', list: '' },
    ];
    for (const [week, mail] of arrivals.entries()) {
      await passUntilDay(3 + 7 * week);
      await receive(mail);
    }
    await passUntilDay(65);
    await look();
  },

  /** Pakiti refuses the login, and the mailbox is gone. */
  async 'sources fail'(cleanup: AsyncDisposableStack) {
    removeCampaign();
    await addSources(cleanup, 'mon-fri');
    reportToPakiti(3);
    await passUntilDay(1);
    refusesLogin = true;
    rmSync(inbox);
    await passUntilDay(4);
    await look();
  },

  /** Three owners never patch, and nobody installs a security release. A kernel arrives in the second week. */
  async 'nobody acts'(cleanup: AsyncDisposableStack) {
    const schedule = '0 22 * * mon-thu';
    settings.jobs['defragment-hypervisors'] = { armed: true, window: 'nightly', schedule };
    await addSources(cleanup, 'mon-fri');
    await receive(securityRelease('2.4.0'));
    for (let day = 0; day < 15; day++) {
      reportToPakiti(Math.max(3, 6 - day));
      if (day === 14) await site.publish({ kernel: site.archive.nextKernel });
      await passUntilDay(day + 0.75);
      if (day === 14) await look();
      await passUntilDay(day + 1);
    }
  },

  /** The owner of a GPU server chooses a later night for its restart. */
  async 'an owner replies'() {
    await site.publish({ kernel: site.archive.nextKernel });
    await passUntilDay(1);
    await look();
    const notice = site.relay.mails.find(({ text }) => text.includes('/mail/reply/'))!;
    const [link = ''] = /\S+\/mail\/reply\/\S+/.exec(notice.text)!;
    const from = toIso(START + 7 * DAY_MS).slice(0, 16);
    const body = new URLSearchParams({ server: 'all', answer: 'may-stop', from });
    const response = await fetch(link.replace(PUBLIC_URL, site.daemon!.url), { method: 'POST', body });
    if (!response.ok) throw new Error(`The reply was refused: ${await response.text()}`);
    await look();
    await site.passUntil(world.now + 2 * HOUR_MS);
    await look();
  },
};

{
  await using cleanup = new AsyncDisposableStack();
  cleanup.use(site);
  await STORIES[process.argv[2] as StoryName](cleanup);
}
const mails = mailsToOperators().map(({ at, subject, text }) => ({
  day: Math.floor((at - START) / DAY_MS),
  subject,
  text: flat(text),
}));
process.stdout.write(JSON.stringify({ mails, views } satisfies Seen), () => process.exit());
