/** An owner opens each kind of mail in Chromium on a phone. With `SCREENSHOTS=FOLDER`, her pages are saved there. */
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import type { Json } from '../../../../../src/core/engine/job.ts';
import { openServer } from '../../../../../src/core/http/server.ts';
import { startDrain } from '../../../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { parseSite } from '../../../../../src/modules/hypervisors/options/site.ts';
import { engineSource } from '../../../../../src/modules/hypervisors/outlook/fleet/engine-source.ts';
import { readFleetView } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import { isPlanned } from '../../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { OWNER_REPLIES } from '../../../../../src/modules/openstack/owners/tables.ts';
import { ACCEPT_REPLY } from '../../../../../src/modules/patching/actions/replies.ts';
import { launchChromium, openUser } from '../../../../core/console/support/browser.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';
import { finding, host, poll } from '../../../patching/support/polls.ts';

const SERVER = 'web-hv1-0';
const RESTARTS = { by: '2027-01-25', owners: { ask: true, otherwise: 'restart' } };

const PATCHES = {
  feed: 'pakiti',
  policy: { preset: 'none', rules: [{ match: {}, grace: '7d' }], digest: { days: ['wed'] } },
};

let browser: Browser;
beforeAll(async () => void (browser = await launchChromium()));
afterAll(() => browser.close());

/** The only hypervisor has one GPU server. It is Wednesday 13 January at noon, and its owner has had her first mail. */
async function openSite(options: Record<string, Json>) {
  const reported = host(SERVER, [finding('CVE-2027-1234', { package: 'openssl' })], { os: 'Debian 12' });
  const site = await openDaemonSite({
    hosts: 1,
    gpuNodes: ['hv1'],
    jobs: {
      'reboot-hypervisors': {
        armed: true,
        schedule: '30 22 * * *',
        window: 'nightly',
        options: { pollMs: 60_000, ...options },
      },
      'drain-hypervisor': { armed: true },
      'patch-compliance': { armed: true },
    },
    more: { http: { listen: '127.0.0.1:0', publicUrl: 'https://nightshift.example.org' } },
    clients: { feed: (name) => ({ name, poll: async () => poll(new Date(site.world.now), [reported]) }) },
  });
  // GPU servers would end by themselves.
  site.world.state.events.length = 0;
  await site.pass(2 * HOUR_MS);
  await site.skip(12 * HOUR_MS);
  const { config } = site.asOperator();
  const log = { info() {}, warn() {}, error: console.error };
  const limits = { silenceMs: 60_000, answerMs: 60_000 };
  const server = await openServer({ engine: site.engine, config, log, limits });
  onTestFinished(() => server.close());
  const owner = await openUser(browser, { device: 'phone', scheme: 'light', script: true }, server.url);
  const { page } = owner;

  async function read(name: string): Promise<string> {
    await owner.audit();
    const folder = process.env.SCREENSHOTS;
    if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
    return page.locator('main').innerText();
  }

  return Object.assign(site, {
    page,
    read,
    /** Opens the link of her latest mail with such a subject. */
    async follow(subject: RegExp): Promise<void> {
      expect(site.mailsToOwners().map((one) => one.subject)).toContainEqual(expect.stringMatching(subject));
      const mail = site.mailsToOwners().findLast((one) => subject.test(one.subject));
      await page.goto(/\/mail\/reply\/\S+/.exec(mail!.text)![0]);
    },
    async send(): Promise<void> {
      await Promise.all([page.waitForEvent('load'), page.getByRole('button').click()]);
    },
    choose: (day: string) => page.getByRole('combobox').selectOption({ label: `${day} Jan 2027 22:30 UTC` }),
    chosenNight: () => page.locator('option:checked').innerText(),
    async plan() {
      const { now } = site.world;
      const view = await readFleetView(
        engineSource(site.engine, new Date(now)),
        parseSite(config, 'UTC'),
        now,
      );
      return view.hypervisors.flatMap((status) => [isPlanned(status), status.plannedFor]);
    },
  });
}

it('restarts a server in the last night that its owner has chosen, and shows each choice at once', async () => {
  const site = await openSite(RESTARTS);
  const plannedOn = (day: number) => [true, Date.UTC(2027, 0, day, 22, 30)];
  await site.follow(/will be restarted/);
  expect(await site.read('restart')).toMatch(
    /A restart is planned for 1 server on Thu 14 Jan.*ends all running/s,
  );

  await site.choose('Sat 16');
  await site.send();
  expect(await site.plan()).toEqual(plannedOn(16));
  await site.page.getByLabel('Comment').fill('Our experiment ends on Saturday.');
  await site.send();
  expect([await site.chosenNight(), await site.plan()]).toEqual([
    expect.stringContaining('Sat 16'),
    plannedOn(16),
  ]);

  await site.skip(HOUR_MS);
  await site.choose('Wed 20');
  await site.send();
  expect(await site.read('later-night')).toMatch(/^(?!.*new date).*Restart on Wed 20 Jan 2027 22:30/s);
  expect(await site.plan()).toEqual(plannedOn(20));

  await site.skip(HOUR_MS);
  await site.choose('Mon 18');
  await site.send();
  expect(await site.plan()).toEqual(plannedOn(18));

  // The night gets a notice of its own, and the first link goes on working.
  await site.skip(DAY_MS);
  await site.page.goto(site.page.url());
  expect(await site.chosenNight()).toContain('Mon 18');
  await site.skip(5 * DAY_MS);

  expect(site.events('booted').map(({ at }) => new Date(at).getUTCDate())).toEqual([18]);
  await site.follow(/running again/);
  expect(await site.read('outcome')).toMatch(
    /Nothing is planned.*from Mon 18 Jan.*check that your services/s,
  );
});

it('keeps an exception accepted when its owner adds a comment, but not when she asks for more', async () => {
  const site = await openSite(RESTARTS);
  const replies = async () => [...(await site.engine.control.rows(OWNER_REPLIES)).values()];
  const requests = () => site.mailsToOperators().filter(({ subject }) => subject.includes('your decision'));
  await site.follow(/will be restarted/);
  await site.page.locator('[value="more-time"]').check();
  await site.page.locator('[name="until"]').fill('2027-02-10');
  await site.send();
  await ACCEPT_REPLY.run({ id: (await replies())[0]!.id }, site.asOperator());

  await site.page.getByLabel('Comment').fill('Thank you.');
  await site.send();
  await site.pass(HOUR_MS / 4);
  expect(await replies()).toMatchObject([{ comment: 'Thank you.', decision: { verdict: 'accepted' } }]);
  expect(requests()).toHaveLength(1);

  await site.page.locator('[name="until"]').fill('2027-02-20');
  await site.send();
  await site.pass(HOUR_MS / 4);
  expect((await replies()).map(({ decision }) => decision)).toEqual([undefined]);
  expect(requests()).toHaveLength(2);
});

it('tells an owner of her patch request, her restart and an outage, whichever of their mails she opens', async () => {
  const site = await openSite(RESTARTS);
  await site.engine.create({
    job: 'patch-compliance',
    options: PATCHES,
    trigger: { kind: 'cron' },
    acting: true,
  });
  const dates = { from: '2027-01-16T05:00', until: '2027-01-16T18:00' };
  await startDrain(
    'hv1',
    { ...dates, reason: 'The power is cut', stopServers: true, go: true },
    site.asOperator(),
  );
  await site.pass(HOUR_MS / 4);

  await site.follow(/security/);
  const ofPatches = await site.read('patch');
  await site.follow(/will be off/);
  const ofOutage = await site.read('outage');
  await site.follow(/will be restarted/);
  await site.choose('Mon 18');
  await site.send();

  for (const text of [ofPatches, ofOutage])
    for (const words of [
      'An outage will affect 1 server on Sat 16',
      'A restart is planned',
      'use the link in our mail about that restart',
      'deadline is Wed 20',
    ])
      expect(text).toContain(words);
  expect([ofPatches, ofOutage].map((text) => /CVE-2027-1234.*sudo apt update/s.test(text))).toEqual([
    true,
    false,
  ]);
  expect(await site.read('night-and-outage')).toMatch(
    /^(?!.*will not restart).*The outage from Sat 16.*cannot wait/s,
  );
});

it('lets an owner who is asked agree to a night, and shows her answer', async () => {
  const site = await openSite({ owners: { ask: true } });
  await site.follow(/^May we restart/);
  expect(await site.read('question')).toMatch(
    /We have asked whether we may restart 1 server.*Please tell us by/s,
  );

  await site.page.getByLabel('Yes, you may stop').check();
  await site.choose('Mon 18');
  await site.send();

  const answered = await site.read('question-answered');
  expect(answered).toContain('You may stop and restart it from Mon 18 Jan');
  expect(answered).toMatch(
    /A restart is planned for 1 server on Mon 18 Jan.*Restart on Mon 18 Jan.*as agreed/s,
  );
  expect(answered).not.toMatch(/Please tell us by|We have asked/);
  expect(await site.chosenNight()).toContain('Mon 18');
});
