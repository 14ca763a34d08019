/** `nightshift status`, and the other commands that tell the state of the installation. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { renderRows } from '../../../src/core/reports/text-table.ts';
import { openSite, type Site } from '../../support/nightshift.ts';

let site: Site;
beforeEach(async () => {
  site = await openSite({
    settings: 'windows: { nightly: { open: "22:00", startBy: "04:00", backBy: "05:00" } }',
  });
});
afterEach(() => site.close());

it('nightshift status begins with the missing daemon in a new installation', async () => {
  const { out, exit } = await site.nightshift('status');

  expect(out.split('\n')).toEqual([
    expect.stringMatching(/^No daemon is running, .* nightshift daemon$/),
    '',
    'Nothing else needs attention.',
    '',
  ]);
  expect(await site.json('status')).toMatchObject({
    daemons: 0,
    window: { isOpen: expect.any(Boolean) },
    running: [],
  });
  expect(exit).toBe(0);
});

it('shows a freeze at the top of the status, and warns about it in lists and dry runs', async () => {
  await site.nightshift('freeze', '--reason', 'Ceph is degraded');
  await site.ping();
  const frozen = /^Frozen since .* by kim: Ceph is degraded\..* nightshift thaw\n/;

  const { out, err } = await site.nightshift('status');

  expect(out).toMatch(frozen);
  expect(out).toMatch(/^Waiting runs\n {2}send-ping /m);
  expect(err).toBe('');
  for (const line of ['runs', 'jobs', 'schedule', 'hypervisors', 'run send-ping --dry-run'])
    expect((await site.nightshift(...line.split(' '))).err, line).toMatch(frozen);
});

it('nightshift status lists a failed run together with the command that shows its details', async () => {
  const id = await site.ping({ file: '/missing/pings' });

  const { out } = await site.nightshift('status');

  expect(out).toMatch(/Needs attention\n {2}send-ping .*\n.* nightshift show send-ping\n/);
  expect(await site.json('status')).toMatchObject({ daemons: 0, running: [], needs: [{ run: id }] });
});

it('filters runs by time, and by the state names that users see', async () => {
  const id = await site.ping();

  expect(await site.json('runs', '--since', '1h', '--state', 'Succeeded')).toMatchObject([{ id }]);
  expect(await site.json('runs', '--since', '2099-01-01')).toEqual([]);
  expect(await site.json('runs', '--state', 'needs attention')).toEqual([]);
});

it('colours the states of runs without misaligning the columns', () => {
  const table = { columns: ['state', 'why'], rows: [['Failed', 'failed']] };

  expect(renderRows(table, 80, true)).toEqual([
    '\u001b[1mSTATE\u001b[22m   \u001b[1mWHY\u001b[22m',
    '\u001b[31mFailed\u001b[39m  failed',
  ]);
});
