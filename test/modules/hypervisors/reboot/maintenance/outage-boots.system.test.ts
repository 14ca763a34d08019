/** What the hosts of a maintenance boot, on the real daemon. Each host has a newer kernel installed than it is running. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../../src/core/breakers/breakers.ts';
import { undrain } from '../../../../../src/modules/hypervisors/actions/maintenance.ts';
import { REBOOTS } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import { WATCHED_MACHINES } from '../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { actAsOwner } from '../../../../support/campaigns/owner-actions.ts';
import { on, openRackSite, RACK } from '../../../../support/campaigns/rack-site.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const [OLD, NEW] = ['6.1.0-18-amd64', '6.1.0-28-amd64'];
const BREAKER = `kernel ${NEW}`;
const WENT_OFF = ['db-1', 'db-2'];

async function stopKernel({ engine, world }: Site): Promise<void> {
  const value = { state: 'open', since: world.now, why: 'guests die on it' } as const;
  await engine.control.setRow({ table: BREAKERS, key: BREAKER, value }, { by: 'nightshift', why: value.why });
}

async function cutAndRestorePower(site: Site, afterBoot = () => {}): Promise<void> {
  site.switchOff();
  await site.passUntil(on(16, '17:30'));
  site.switchOn();
  await site.passUntil(on(16, '17:50'));
  afterBoot();
  await site.passUntil(on(16, '18:15'));
}

const kernelsOf = ({ world }: Site) => RACK.map((name) => world.named(name).boot.kernel);
const lastMailOf = (site: Site) => site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');

it('names and pins the hosts that would boot a stopped kernel, and starts their servers on the old one', async () => {
  const site = await openRackSite();
  await stopKernel(site);
  const warning = 'hv3 and hv4 would get kernel 6.1.0-28 with this boot. That kernel is stopped';

  expect(JSON.stringify((await site.drain()).report)).toContain(warning);
  await site.passUntil(on(15, '06:00'));
  expect(lastMailOf(site)).toContain(warning);
  await site.passUntil(on(16, '05:05'));
  await cutAndRestorePower(site);

  expect([kernelsOf(site), site.disabled(), site.running(RACK)]).toEqual([[OLD, OLD], [], WENT_OFF]);
});

it('leaves servers off if a stopped kernel boots anyway, until an operator types the command of the alarm', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '05:05'));
  await stopKernel(site);

  await cutAndRestorePower(site);

  expect([kernelsOf(site), site.disabled(), site.running(RACK)]).toEqual([[NEW, NEW], RACK, []]);
  expect(lastMailOf(site)).toContain('kernel 6.1.0-28, which is stopped');
  expect(lastMailOf(site)).toContain('nightshift undrain hv3 --accept-changes');

  await undrain('hv3', { acceptChanges: true, why: 'db-1 is needed' }, site.asOperator());
  await site.passUntil(on(16, '18:30'));

  expect([site.disabled(), site.running(RACK)]).toEqual([['hv4'], ['db-1']]);
});

it('records and watches a host that has booted a new kernel, and stops that kernel while another fails on it', async () => {
  const site = await openRackSite();
  const { control } = site.engine;
  const hv4 = site.world.named('hv4');
  await site.drain();
  await site.passUntil(on(16, '05:05'));

  await cutAndRestorePower(site, () => Object.assign(hv4.boot, { fault: 'failed unit' }));
  await site.passUntil(on(16, '19:10'));

  expect(await control.row(REBOOTS, 'hv3')).toMatchObject({ verdict: 'done', kernel: NEW });
  expect((await control.row(WATCHED_MACHINES, 'hv3'))?.boot).toMatchObject({
    kernel: NEW,
    brings: { previousKernel: OLD },
  });
  expect(await control.row(BREAKERS, BREAKER)).toMatchObject({ state: 'open' });

  Object.assign(hv4.boot, { fault: undefined });
  await site.pass(HOUR_MS / 3);

  expect(await site.rows()).toEqual([]);
  expect([site.disabled(), site.running(RACK)]).toEqual([[], WENT_OFF]);
  expect(await control.row(BREAKERS, BREAKER)).toMatchObject({ state: 'closed' });
});

it('keeps a host that was drained without a date disabled if it comes back on a stopped kernel', async () => {
  const site = await openRackSite();
  const { world } = site;
  for (const server of site.servers().filter(({ name }) => name === 'db-2'))
    actAsOwner(world, server.id, 'stop');
  await site.skip(HOUR_MS);
  await stopKernel(site);
  const run = await site.drain('hv4', {
    from: undefined,
    until: '2h',
    stopServers: false,
    outsideWindow: true,
  });
  expect(run.error).toBeUndefined();
  await site.passUntil(world.now + HOUR_MS / 2);

  site.switchOff(['hv4']);
  site.switchOn(['hv4']);
  await site.passUntil(world.now + 1.5 * HOUR_MS);
  await site.pass(HOUR_MS);

  expect([world.named('hv4').boot.kernel, site.disabled()]).toEqual([NEW, ['hv4']]);
  expect(lastMailOf(site)).toContain('kernel 6.1.0-28, which is stopped');
});
