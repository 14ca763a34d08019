/** The whole daemon with the file of `init`, but without the section `mail`. Nobody can be told, so nobody may suffer for it. */
import '../../../../src/use-modules.ts';
import { utimesSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { openSite } from '../../../suites/promises/site/site.ts';

async function openWithoutMail() {
  const layout = {
    seed: 5,
    hypervisors: 3,
    gpuNodes: 1,
    percentFull: 20,
    repairs: 'nothing',
    hasAttentiveOperators: false,
  } as const;
  const site = await openSite(layout, () => {});
  const relay = site.settings.mail;
  site.settings.mail = undefined;
  Object.assign(site.options, { pollMs: 20_000, waitPollSeconds: 3600 });
  return Object.assign(site, {
    passDays: (days: number) => site.passUntil(site.world.now + days * DAY_MS),
    async addRelay(): Promise<void> {
      site.settings.mail = relay;
      await site.reload();
    },
  });
}

it('keeps GPU servers running past the date of their restart, calls nobody notified, and says what is missing', async () => {
  await using site = await openWithoutMail();
  site.options.owners = { ask: true, otherwise: 'restart' };
  site.settings.patchWithin = '4d';
  await site.reload();
  const { id } = site.servers().at(-1)!;
  await site.publish({ kernel: site.archive.nextKernel });

  // The restart is planned for Wednesday night.
  await site.passDays(3);

  expect(site.world.log.filter(({ what }) => what === 'booted')).toHaveLength(2);
  expect(site.world.log.filter(({ what }) => what === 'guest stopped')).toEqual([]);
  expect(await site.show(['status'])).toMatch(
    /^Needs attention\n +2 notices to owners cannot be sent, because no mail relay is configured\. Set mail\.smtp/,
  );
  const history = await site.show(['why', id]);
  expect(history).toContain('Not notified. No mail relay is configured');
  expect(history).not.toContain('Notified');
});

it('escalates nobody, and gives an owner her first notice once there is a relay', async () => {
  await using site = await openWithoutMail();
  const server = site.servers()[0]!;
  const file = site.folder.at('scan.csv');
  async function scanAndPassDay(): Promise<void> {
    const now = new Date(site.world.now);
    writeFileSync(
      file,
      `serverId,lastReport,id,tags\n${server.id},${now.toISOString()},CVE-2024-6387,Critical\n`,
    );
    utimesSync(file, now, now);
    await site.passDays(1);
  }
  const policy = { minServerAge: '1h', preset: 'none', rules: [{ match: {}, grace: '1d' }] };
  Object.assign(site.settings, {
    patchWithin: undefined,
    feeds: { scans: { drop: { file } } },
    jobs: { 'patch-compliance': { armed: true, schedule: '0 9 * * *', options: { feed: 'scans', policy } } },
  });
  await site.reload();
  for (let day = 0; day < 6; day += 1) await scanAndPassDay();

  const { email } = site.ownerOf(server);
  expect(await site.show(['show', 'patch-compliance'])).toContain('Past the due date, but not escalated');
  const explanation = await site.show(['why', server.id]);
  expect(explanation).toContain(`${email}, who has not been notified`);
  expect(explanation).not.toMatch(/was (last )?sent/);

  await site.addRelay();
  await scanAndPassDay();

  expect(site.relay.mails.map(({ to, subject }) => `${to}: ${subject}`)).toEqual([
    `${email}: 1 of your servers needs security updates by Tue 19 Jan 2027`,
  ]);
});
