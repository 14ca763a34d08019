/** The order of notices under the daily limit, and the forecast of what the limit will cost. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BOB, CONTACT, NoticeSite } from '../support/notices.ts';
import { dayAfter, host, policy, poll, servers } from '../support/polls.ts';

const MONDAY = 3;
const RULES = [{ match: {}, grace: '7d', remind: 'daily', critical: true }];

/** Every owner has the same CVE, and nobody patches. Returns the function that makes a day's run. */
function siteWith(count: number, rules: object[] = RULES) {
  const names = Array.from({ length: count }, (_, n) => `vm${n}`);
  const owners = Object.fromEntries(names.map((name) => [name, { ...BOB, email: `${name}@x.example` }]));
  const site = new NoticeSite({ servers: servers(...names), policy: policy({ rules }) }, owners);
  const hosts = names.map((name) => host(name, ['CVE-1']));
  return (day: number, maxOwnersPerDay: number) => {
    const notices = site.see(poll(dayAfter(day), hosts), { maxOwnersPerDay, contacts: { alpha: CONTACT } });
    return { ...notices, sent: notices.owners.flatMap((one) => ('send' in one ? one.send.kind : [])) };
  };
}

it('repeats no mail while an owner has heard nothing', () => {
  const runOn = siteWith(3);

  expect([MONDAY, 11, 12, 13].flatMap((day) => runOn(day, 1).sent)).toEqual([
    'first',
    'first',
    'first',
    'escalated',
  ]);
});

it('complains of an owner who had to wait only once she has had half of her time', () => {
  const runOn = siteWith(1);
  runOn(MONDAY, 0);

  const complaints = [10, 11, 12, 13, 14, 15].map((day) => runOn(day, 1).contacts.length);

  expect(complaints).toEqual([0, 0, 0, 0, 0, 1]);
});

it('warns of the limit on a day without a digest', () => {
  const runOn = siteWith(5, [{ match: {}, grace: '7d' }]);

  expect(runOn(1, 1).shortfall).toMatchObject({ limit: 1, owners: 3, needed: 3 });
});

it('says on the first day how many owners will lose half of their time, and names a limit that avoids it', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 1, max: 5 }), (count, limit) => {
      const untilThursday = (laterLimit: number) => {
        const runOn = siteWith(count);
        const days = [runOn(MONDAY, limit), ...[4, 5, 6].map((day) => runOn(day, laterLimit))];
        const told = days.flatMap(({ sent }) => sent).filter((kind) => kind === 'first');
        return { shortfall: days[0]!.shortfall, late: count - told.length };
      };
      const { shortfall, late } = untilThursday(limit);

      expect(shortfall?.owners ?? 0).toBe(late);
      expect(untilThursday(shortfall?.needed ?? limit).late).toBe(0);
    }),
    { numRuns: 25 },
  );
});
