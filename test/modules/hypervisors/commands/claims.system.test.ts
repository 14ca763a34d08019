/** The commands that claim a hypervisor, list claims and end one. Invalid input writes nothing. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openSite, type Site } from '../../../support/nightshift.ts';

let site: Site;
beforeEach(async () => {
  site = await openSite();
});
afterEach(() => site.close());

it('nightshift claim reserves a hypervisor, claims lists the reservation, and unclaim ends it', async () => {
  const made = await site.nightshift('claim', 'hv11', '--until', '2099-11-27T17:00', '--reason', 'disk swap');
  const listed = await site.nightshift('claims');
  const json = await site.json('claims');
  const why = await site.nightshift('why', 'hv11');
  const ended = await site.nightshift('unclaim', 'hv11');
  const after = await site.nightshift('claims');

  expect(made.out).toBe(
    'hv11 is claimed by kim until Fri 27 Nov 2099 17:00 UTC: "disk swap". Jobs will skip it until then.\n',
  );
  expect(made.err).toContain('The name hv11 could not be checked');
  expect(made.exit).toBe(0);
  expect(listed.out).toMatch(/hv11\s+kim\s+Fri 27 Nov 2099 17:00 UTC\s+disk swap/);
  expect(json).toMatchObject([
    { hypervisor: 'hv11', by: 'kim', reason: 'disk swap', until: '2099-11-27T17:00:00.000Z' },
  ]);
  expect(why.out).toMatch(/hv11.* claimed.*disk swap[^]*kim/i);
  expect(ended.out).toBe('hv11 is no longer claimed. kim had claimed it: "disk swap".\n');
  expect(after.out).toBe('No hypervisors are claimed.\n');
});

it('nightshift claim rejects an invalid or past time, and writes nothing', async () => {
  const none = await site.nightshift('claim', 'hv11', '--until', 'someday', '--reason', 'x');
  const past = await site.nightshift('claim', 'hv11', '--until', '2020-01-01', '--reason', 'x');
  const unsaid = await site.nightshift('claim', 'hv11', '--until', '3d');

  expect(none.err).toContain('--until: "someday" is not a valid time; write 2026-11-27');
  expect(past.err).toContain('--until: Wed 1 Jan 2020 23:59 UTC is in the past');
  expect(unsaid.err).toContain("required option '--reason <text>'");
  expect([none.exit, past.exit, unsaid.exit]).toEqual([2, 2, 2]);
  expect(await site.json('claims')).toEqual([]);
});

it('nightshift unclaim lists the existing claims if the given hypervisor is not claimed', async () => {
  await site.nightshift('claim', 'hv11', '--until', '3d', '--reason', 'disk swap');

  const { err, exit } = await site.nightshift('unclaim', 'hv12');

  expect(err).toContain('hv12 is not claimed; the claimed hypervisors are hv11');
  expect(exit).toBe(2);
});
