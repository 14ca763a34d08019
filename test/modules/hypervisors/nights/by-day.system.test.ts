/** What people have done by day is told as such, and leaves the record of the night as it was. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { openSmallSite, publish } from '../../../suites/harms/small-site.ts';
import { CAMPAIGN } from '../../../suites/promises/site/settings.ts';
import { START } from '../../../suites/promises/site/start.ts';
import type { Status } from '../../../suites/promises/views.ts';

it.for([
  ['before noon', 22],
  ['in the afternoon', 25],
] as const)('keeps the last night after runs %s', async ([, hours]) => {
  await using site = await openSmallSite([{ kind: 'intel', hosts: 3, guestsOnEach: 1 }], 'OVN', () => {});
  site.options.rings = [];
  await site.reload();
  await site.type(['claim', 'intel3', '--until', '5d', '--reason', 'benchmark']);
  await publish(site, 'a kernel');
  await site.passUntil(START + hours * HOUR_MS);
  const look = async () => {
    const { facts } = await site.readJson<Status>('/status');
    const [lastNight, byDay] = ['Last night', 'By day'].map(
      (wanted) => facts.find(({ label }) => label === wanted)?.text,
    );
    const pages = await Promise.all(
      ['/', `/nights/${new Date(START).toISOString().slice(0, 10)}`].map(site.read),
    );
    const figures = pages.map(
      (page) => /Nightshift rebooted.*?\.[^]*?Window used[^]*?(Work ran[^<]*)/.exec(page)?.[1],
    );
    const totals = /Left to do[^]*?\/nights\/2027-01-11[^]*?<\/tr>/.exec(await site.read('/nights'));
    const [rebooted, left] = totals![0]
      .replaceAll(/<[^>]*>/g, ' ')
      .trim()
      .split(/\s+/)
      .slice(-2);
    return { lastNight, byDay, figures, rebooted, left, hasClaim: pages[1]!.includes('benchmark') };
  };
  const runCampaign = async (outsideWindow: boolean) => {
    await site.ask('POST', `/jobs/${CAMPAIGN}/runs`, {
      go: true,
      options: { hosts: ['intel3'], outsideWindow },
    });
    await site.passUntil(site.world.now + HOUR_MS / 30);
    expect((await look()).lastNight).toBe(night.lastNight);
    await site.passUntil(site.world.now + HOUR_MS / 2);
  };
  const night = await look();
  expect(night).toEqual({
    lastNight: 'Nightshift rebooted 2 hypervisors. No server was shut down.',
    byDay: undefined,
    figures: [expect.stringContaining('22:30'), expect.stringContaining('22:30')],
    rebooted: '2',
    left: '1',
    hasClaim: true,
  });
  await site.type(['unclaim', 'intel3']);

  await runCampaign(false);
  expect(await look()).toEqual(night);

  await runCampaign(true);
  expect(await look()).toEqual({ ...night, byDay: 'intel3 was rebooted. 1 server was live-migrated.' });
  expect(site.relay.mails.at(-1)?.subject).toContain('(by day)');
});

it('keeps the failure of a night after the hypervisor has been resumed in the morning', async () => {
  await using site = await openSmallSite([{ kind: 'intel', hosts: 2, guestsOnEach: 1 }], 'OVN', () => {});
  const { world } = site;
  const host = world.named('intel1');
  site.options.rings = [];
  await site.reload();
  world.state.faults.reboots.intel1 = 'failed unit';
  await publish(site, 'a kernel');
  await site.passUntil(START + 21 * HOUR_MS);

  host.boot = { ...host.boot, fault: undefined };
  await site.type(['resume', 'intel1']);
  await site.passUntil(START + 22 * HOUR_MS);

  expect(host.disabled).toBe(false);
  expect(await site.read('/nights/2027-01-11')).toContain('intel1 failed');
});

it('says who would get the mail of a server that nobody has been mailed about', async () => {
  await using site = await openSmallSite([{ kind: 'intel', hosts: 2, guestsOnEach: 1 }], 'OVN', () => {});
  await site.passUntil(START + 20 * HOUR_MS);
  const [server] = site.servers();
  const expected = `its mail would go to ${site.ownerOf(server!).email}.`;

  expect((await site.show(['why', server!.id])).replaceAll(/\s+/g, ' ')).toContain(expected);
  expect(await site.read(`/servers/${server!.id}`)).toContain(expected);
});
