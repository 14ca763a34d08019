/** A planned power cut of a rack, from the command to the return, on the real daemon in simulated time. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { formatInstant, formatList } from '../../../../src/common/format.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { CANCEL_RUN } from '../../../../src/core/actions/run-control.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { installMasakari } from '../../../../src/simulation/cloud/masakari.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';
import { sectionItems, sectionText } from '../../../support/report-sections.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const ALL_THAT_RAN = ['big-1', 'big-2', 'db-1', 'db-2', 'web-1', 'web-2'];
/** It says that the hosts would boot an untried kernel. */
const LAST_DAY = 'The outage of rack-a begins on Sat 16 Jan 05:00 UTC';
const READY = 'rack-a is ready to be switched off';
/** Work that is announced for a time may begin this much later, because the daemon looks around every five minutes. */
const LEEWAY_MS = 10 * MINUTE_MS;
const KIM = { by: 'kim', why: 'an incident' };

async function planUntil(time: number, site?: Site): Promise<Site> {
  const opened = site ?? (await openRackSite());
  expect(await opened.drain()).toMatchObject({ state: 'succeeded' });
  await opened.passUntil(time);
  return opened;
}

async function expectAllBack(site: Site): Promise<void> {
  expect(await site.rows()).toEqual([]);
  expect(site.running()).toEqual(ALL_THAT_RAN);
  expect(site.disabled()).toEqual([]);
  expect(readdirSync(join(site.stateDir, 'handback'))).toEqual([]);
}

function countActions({ world }: Site, action: string): number {
  return world.state.actions.filter((one) => one.action === action).length;
}

/** What a dry run says will happen. */
async function preview(site: Site) {
  const { report } = await site.drain('rack-a', { go: false });
  const read = (key: string) => [sectionText(report, key), ...sectionItems(report, key)].join(' ');
  const timeIn = (key: string) => /\w+ \d+ Jan \d\d:\d\d UTC/.exec(read(key))?.[0];
  const namesIn = (key: string) => ALL_THAT_RAN.filter((name) => read(key).includes(name));
  return {
    closing: { hosts: RACK, at: timeIn('closing') },
    moves: { servers: namesIn('moves'), at: timeIn('moves') },
    stops: { servers: namesIn('stops'), at: timeIn('stops') },
    left: namesIn('left'),
  };
}

/** The same, from the log of the cloud. Call it just before the power is cut. */
function observe(site: Site): Awaited<ReturnType<typeof preview>> {
  const nameOf = (id: string) => site.world.server(id)!.name;
  const timeOf = (events: readonly { at: number }[]) => {
    const times = events.map(({ at }) => formatInstant(at - (at % LEEWAY_MS), 'UTC', at));
    return formatList([...new Set(times)]);
  };
  const closed = site.events('cordoned');
  const stopped = site.events('guest stopped').filter(({ server }) => nameOf(server) !== 'idle');
  const namesOf = (events: readonly { server: string }[]) =>
    events.map(({ server }) => nameOf(server)).toSorted();
  return {
    closing: { hosts: site.disabled(), at: timeOf(closed) },
    moves: { servers: namesOf(site.events('moved')), at: timeOf(site.events('migration began')) },
    stops: { servers: namesOf(stopped), at: timeOf(stopped) },
    left: site.running(RACK),
  };
}

it.each([
  ['undisturbed', undefined],
  ['when the daemon dies after each step has begun', { when: 'after', script: 'begin-step' }],
  ['when the daemon dies before each step is journalled', { when: 'before', script: 'finish-step' }],
] as const)(
  'moves the half of a rack that fits, stops the rest and starts it again, as previewed, %s',
  async (_, point) => {
    const site = await openRackSite();
    const previewed = await preview(site);
    const killed = point && site.killAtEachStep(point);

    await planUntil(on(15, '21:00'), site);
    expect([await site.stages(), site.disabled()]).toEqual([['planned', 'planned'], []]);
    await site.passUntil(on(16, '04:20'));
    expect([site.running(RACK), site.disabled()]).toEqual([['db-1', 'db-2'], RACK]);
    await site.passUntil(on(16, '05:05'));
    expect([site.running(RACK), await site.stages()]).toEqual([[], ['ready', 'ready']]);
    expect(observe(site)).toEqual(previewed);
    site.switchOff();
    await site.passUntil(on(16, '17:30'));
    site.switchOn();
    await site.passUntil(on(16, '18:30'));

    await expectAllBack(site);
    // One of the stops is that of `idle`, by its owner.
    expect(['stop', 'start'].map((action) => countActions(site, action))).toEqual([3, 2]);
    expect(site.events('migration began')).toHaveLength(2);
    expect(site.events('guest died')).toEqual([]);
    expect(site.subjects()).toEqual([LAST_DAY, READY, 'rack-a is back']);
    expect(killed?.size ?? Infinity).toBeGreaterThan(60);
  },
);

it('leaves a server with an encrypted volume to the operator, and stops one with a plain volume, as previewed', async () => {
  const site = await openRackSite();
  for (const server of site.servers().filter(({ name }) => name.startsWith('db-'))) {
    const encrypted = server.name === 'db-1';
    server.source = { kind: 'volume', id: `root-${server.id}`, properties: {}, encrypted };
  }

  const previewed = await preview(site);

  await site.drain();

  const servers = Object.values((await site.rows())[0]!.servers);
  expect(Object.fromEntries(servers.map(({ name, fate }) => [name, fate]))).toMatchObject({
    'db-1': { kind: 'left-to-you', ban: 'encrypted-volume' },
    'db-2': { kind: 'goes-off' },
  });
  await site.passUntil(on(16, '05:00'));
  expect(observe(site)).toEqual(previewed);
  expect(previewed).toMatchObject({ stops: { servers: ['db-2'] }, left: ['db-1'] });
});

it('starts all servers on Sunday if the daemon is off until then', async () => {
  const site = await planUntil(on(16, '05:05'));
  site.switchOff();
  await site.stayDown(13 * HOUR_MS);
  site.switchOn();
  await site.stayDown(15 * HOUR_MS);

  await site.pass(20 * MINUTE_MS);

  await expectAllBack(site);
  expect(site.subjects()).toEqual([LAST_DAY, READY, 'rack-a is back']);
});

it.each([false, true])(
  'starts the servers that the cut has killed while the daemon was off (Masakari: %s)',
  async (hasMasakari) => {
    const site = await openRackSite();
    if (hasMasakari) installMasakari(site.world, 'marked');
    await planUntil(on(16, '02:00'), site);
    await site.stayDown(3 * HOUR_MS);
    site.switchOff();
    await site.stayDown(13 * HOUR_MS);
    site.switchOn();
    await site.stayDown(5 * MINUTE_MS);

    await site.pass(45 * MINUTE_MS);

    expect([await site.rows(), site.running()]).toEqual([[], ALL_THAT_RAN]);
    expect(site.disabled()).toEqual(hasMasakari ? RACK : []);
    const { text } = site.mailsToOperators().findLast(({ subject }) => subject.includes('rack-a is back'))!;
    expect(text).toMatch(/db-\d and db-\d lost power while they were running/);
    expect(text.includes('Masakari detected host failed')).toBe(hasMasakari);
  },
);

it('reports the delay at 19:00 if Nova returns three hours late, and then needs no command', async () => {
  const site = await planUntil(on(16, '05:05'));
  const { api } = site.world.state.faults;
  site.switchOff();
  api.push({ service: 'compute', answer: 503 });
  await site.passUntil(on(16, '17:50'));
  site.switchOn();
  await site.passUntil(on(16, '19:10'));
  expect(site.subjects()).toEqual([LAST_DAY, READY, 'rack-a is not back yet']);
  await site.passUntil(on(16, '21:00'));

  api.length = 0;
  await site.pass(20 * MINUTE_MS);

  await expectAllBack(site);
  expect(site.subjects()).toEqual([LAST_DAY, READY, 'rack-a is not back yet', 'rack-a is back']);
});

it('does not keep the others waiting for a host that returns on Tuesday, and leaves that one to an operator', async () => {
  const site = await planUntil(on(16, '05:05'));
  site.switchOff();
  await site.passUntil(on(16, '17:30'));
  site.switchOn(['hv3']);
  await site.passUntil(on(19, '10:00'));
  expect([site.running(RACK), site.disabled(), await site.stages()]).toEqual([['db-1'], ['hv4'], ['late']]);
  expect(site.subjects()).toEqual([LAST_DAY, READY, 'rack-a is back, except hv4 and 1 server']);

  site.switchOn(['hv4']);
  await site.pass(30 * MINUTE_MS);
  expect(site.running(RACK)).toEqual(['db-1']);
  expect(site.mailsToOperators().at(-1)?.text).toContain('nightshift undrain hv4');
  await site.undrain('hv4');

  await expectAllBack(site);
});

it('raises an alarm if a freeze holds the stops, and makes them once it has ended', async () => {
  const site = await planUntil(on(16, '04:00'));
  await site.engine.control.setMode('freeze', KIM);
  await site.passUntil(on(16, '04:40'));
  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
  expect(site.subjects()).toContain('hv3 and hv4 cannot be prepared for the outage of rack-a');

  await site.engine.control.setMode('', KIM);
  await site.passUntil(on(16, '05:05'));

  expect([site.running(RACK), site.subjects().at(-1)]).toEqual([[], READY]);
});

it('reopens the hosts when the date is put off, and calls the outage off when its run is cancelled', async () => {
  const site = await planUntil(on(16, '02:00'));
  const [row] = await site.rows();

  await site.drain('hv3,hv4', { from: '2027-01-23T05:00', until: '2027-01-23T18:00' });
  await site.pass(5 * MINUTE_MS);
  expect(await site.rows()).toMatchObject([{ run: row!.run, until: on(23, '18:00') }]);
  expect([await site.stages(), site.disabled()]).toEqual([['planned', 'planned'], []]);
  await expect(site.undrain('rack-a', { at: '2027-01-22T12:00' })).rejects.toThrow('after the start');

  await CANCEL_RUN.run({ id: row!.run, now: false, force: false, why: 'no cut' }, site.asOperator());
  await site.pass(10 * MINUTE_MS);

  await expectAllBack(site);
  expect(site.subjects()).toEqual([LAST_DAY, 'The outage of rack-a is called off']);
});

it('counts a patched host as patched while it is off', async () => {
  const site = await openRackSite({ more: { patchWithin: '14d' } });
  for (const name of RACK) site.world.named(name).kernels = [site.world.named(name).boot.kernel];
  const listPatched = async () => {
    const trigger = { kind: 'cli', by: 'kim' } as const;
    await site.engine.create({
      job: 'reboot-hypervisors',
      options: { pollMs: 10_000 },
      trigger,
      acting: false,
    });
    await site.pass(5 * MINUTE_MS);
    const { hypervisors } = await readView(site.engine, site.asOperator());
    return hypervisors.flatMap(({ name, patched }) => (patched ? name : [])).toSorted();
  };
  expect(await listPatched()).toEqual(RACK);
  await planUntil(on(16, '05:10'), site);

  site.switchOff();

  expect(await listPatched()).toEqual(RACK);
});
