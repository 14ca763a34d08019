/** The commands that list open breakers and reset one, which requires a reason. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openSite, type Site } from '../../support/nightshift.ts';

let site: Site;
beforeEach(async () => {
  site = await openSite();
  const row = {
    state: 'open',
    since: '2026-11-24T23:12:00.000Z',
    why: 'hv7 was left disabled, and maxFailed=0',
  };
  await site.redis.hset('{nightshift}:table:breakers', 'reboot-hypervisors', JSON.stringify(row));
});
afterEach(() => site.close());

it('lists open circuit breakers with their reasons, and lets the job continue after the reset-breaker command', async () => {
  const shown = await site.nightshift('breaker');
  const reset = await site.nightshift('reset-breaker', 'reboot-hypervisors', '--reason', 'a bad DIMM');
  const after = await site.json('breaker');

  expect(shown.out).toMatch(/reboot-hypervisors\s+open\s+Tue 24 Nov 2026 23:12 UTC\s+hv7 was left disabled/);
  expect(shown.out).toContain(
    "If a breaker does not close by itself, fix its cause and run: nightshift reset-breaker NAME --reason '…'",
  );
  expect(reset.out).toBe(
    'The breaker "reboot-hypervisors" has been reset: "a bad DIMM". The jobs that it blocked will continue with their next run.\n',
  );
  expect(after).toMatchObject([
    { name: 'reboot-hypervisors', state: 'closed', by: 'kim', why: 'a bad DIMM' },
  ]);
});

it('reset-breaker requires a reason and the name of an open circuit breaker', async () => {
  const unsaid = await site.nightshift('reset-breaker', 'reboot-hypervisors');
  const slip = await site.nightshift('reset-breaker', 'reboot-hypervisor', '--reason', 'x');
  await site.nightshift('reset-breaker', 'reboot-hypervisors', '--reason', 'x');
  const twice = await site.nightshift('reset-breaker', 'reboot-hypervisors', '--reason', 'x');

  expect(unsaid.err).toContain("required option '--reason <text>'");
  expect(slip.err).toContain('no breaker "reboot-hypervisor" is open; did you mean "reboot-hypervisors"?');
  expect(twice.err).toContain('no breaker is open; nothing was changed');
  expect([unsaid.exit, slip.exit, twice.exit]).toEqual([2, 2, 2]);
});
