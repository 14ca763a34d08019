/** A night that a passing fault has ended goes on, but only within its window and its limits. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { PAUSED_SCHEDULES } from '../../../../src/core/engine/schedule-pauses.ts';
import { RELAY_OUTAGES, UNTOLD } from '../../../../src/core/health/relay-outages.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { deleteServer } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { readNightReports } from '../../../support/campaigns/night-report.ts';

type Site = Awaited<ReturnType<typeof openSite>>;

const ANNOUNCED = 'Your server web-hv1-0 will be restarted on Wed 13 Jan 2027';

/** The campaign may start work until 01:00. */
function openSite(schedule = '30 22 * * *', options = {}) {
  const campaign = {
    armed: true,
    window: 'nightly',
    schedule,
    options: { limit: 2, pollMs: 30_000, ...options },
  };
  return openDaemonSite({ hosts: 3, jobs: { 'reboot-hypervisors': campaign } });
}

function lastMail(site: Site): string | undefined {
  return site.mailsToOperators().at(-1)?.text.replaceAll(/\s+/g, ' ');
}

/** The steps with which the only campaign has gone on. It must have ended, because a freeze would delay them. */
async function listContinuations({ engine: { runs } }: Site) {
  const campaigns = await runs.latest('reboot-hypervisors', 9);
  expect(campaigns.map(({ state }) => isOver(state))).toEqual([true]);
  return (await runs.journal(campaigns[0]!.id)).filter(({ key }) => key.startsWith('start continued'));
}

/** The message bus is away from 22:25, so the campaign finds every hypervisor down. */
async function loseBusFor(site: Site, ms: number): Promise<void> {
  await site.skip(25 * MINUTE_MS);
  const reconnect = site.network.cutBus();
  await site.skip(ms);
  expect(site.patched()).toEqual([]);
  reconnect();
}

it('goes on once the message bus is back', async () => {
  const site = await openSite();
  await loseBusFor(site, 30 * MINUTE_MS);

  await site.pass(HOUR_MS);

  expect([site.patched().length, (await site.status()).needs]).toEqual([2, []]);
});

/** It is 22:00 on the evening of the announced restart of web-hv1-0. */
async function openSiteBeforeRestart(): Promise<Site> {
  const site = await openSite(undefined, {
    owners: { otherwise: 'restart', noticeHours: 12 },
    classes: [{ class: 'unmovable', name: 'web-hv1-0', drain: 'ask' }],
  });
  await site.reload({ patchWithin: '14d' });
  await site.skip(DAY_MS);
  expect(listOwnerSubjects(site)).toEqual([ANNOUNCED]);
  return site;
}

function listOwnerSubjects(site: Site): string[] {
  return site.mailsToOwners().map(({ subject }) => subject);
}

it.for<[string, (site: Site) => () => void]>([
  ['the message bus', ({ network }) => network.cutBus()],
  ['SSH', ({ network }) => network.cutSsh()],
])('keeps the night of an announced restart if it goes on once %s is back', async ([, cut]) => {
  const site = await openSiteBeforeRestart();
  site.after(HOUR_MS, cut(site));

  await site.pass(2 * HOUR_MS);

  expect(site.patched()).toContain('hv1');
  expect(listOwnerSubjects(site)).toEqual([ANNOUNCED, 'Your server web-hv1-0 is running again']);
});

it('waits for the end of an outage that has silenced every machine before the campaign began', async () => {
  const site = await openSiteBeforeRestart();
  for (const reconnect of [site.network.cutBus(), site.network.cutSsh()]) site.after(HOUR_MS, reconnect);
  await site.pass(25 * MINUTE_MS);
  expect(site.mailsToOperators().at(-1)?.subject).toContain('do not answer');

  await site.pass(2 * HOUR_MS);

  expect(site.patched()).toContain('hv1');
  expect(listOwnerSubjects(site)).toEqual([ANNOUNCED, 'Your server web-hv1-0 is running again']);
  expect((await site.status()).needs).toEqual([]);
});

it('postpones an announced restart if the fault returns before the night has gone on', async () => {
  const site = await openSiteBeforeRestart();
  site.after(HOUR_MS, site.network.cutBus());
  site.beforeStep(/^start continued/, () => site.network.cutSsh());

  await site.pass(2 * HOUR_MS);

  expect(site.patched()).not.toContain('hv1');
  expect(listOwnerSubjects(site)).toEqual([ANNOUNCED, 'The restart of your server web-hv1-0 is postponed']);
});

it('goes on once Nova is back', async () => {
  const site = await openSite();
  const { api } = site.world.state.faults;
  api.push({ service: 'compute', answer: 503 });
  await site.pass(1.5 * HOUR_MS);
  api.splice(0);

  await site.pass(HOUR_MS);

  expect([site.patched().length, (await site.status()).needs]).toEqual([2, []]);
});

it('goes on if Nova is away only while the campaign looks for hypervisors that have become free', async () => {
  const site = await openSite(undefined, { limit: 3, rings: [], owners: false });
  const { api } = site.world.state.faults;
  const server = site.world.server('web-hv1-0')!;
  server.metadata['nightshift:drain'] = 'never';
  site.beforeStep(/^plan again after turn/, () => {
    deleteServer(site.world, server);
    api.push({ service: 'compute', answer: 503 });
    site.beforeStep(/^look for a fault/, () => api.splice(0));
  });

  await site.pass(2.5 * HOUR_MS);

  expect(lastMail(site)).toContain('The work was interrupted, because requests to OpenStack failed.');
  expect([site.patched(), (await site.status()).needs]).toEqual([['hv1', 'hv2', 'hv3'], []]);
});

it('goes on after a failed reboot has recovered, with what is left of its limit', async () => {
  const site = await openSite();
  site.onEvent('went down', () => site.after(40 * MINUTE_MS, site.network.cutSsh()));

  await site.pass(2.5 * HOUR_MS);

  expect([site.patched().length, site.disabled(), await site.openBreakers()]).toEqual([2, [], []]);
  const moved = site.events('moved').map(({ server }) => server);
  expect(lastMail(site)).toContain(`${moved.length} live migrations succeeded. No server was shut down.`);
  expect(await readNightReports(site.engine)).toContain(
    `Servers afterwards ${new Set(moved).size} of ${new Set(moved).size} servers`,
  );
});

it('reports its first part if the rest cannot be planned', async () => {
  const site = await openSite(undefined, { maxFailed: 0 });
  site.onEvent('went down', () => site.after(40 * MINUTE_MS, site.network.cutSsh()));
  site.beforeStep(/^start continued/, () =>
    site.world.state.faults.api.push({ service: 'compute', answer: 503 }),
  );

  await site.pass(1.5 * HOUR_MS);

  expect(site.mailsToOperators().map(({ subject }) => subject)).toEqual([
    '[nightshift] hv1 does not answer',
    '[nightshift] hv1 is back in service',
    '[nightshift] A fault has cut the night short',
  ]);
  expect(lastMail(site)).toMatch(/1 live migration succeeded\..*Nova returned 503.*Rebooted hv1/);
  site.world.state.faults.api.splice(0);
  await site.pass(10 * MINUTE_MS);
  expect((await site.status()).needs).toEqual([]);
});

it('counts the migrations of another run in its report, as the page of the night does', async () => {
  const site = await openSite(undefined, { rings: [] });
  const options = { hosts: ['hv3'], pollMs: 30_000 };
  await site.engine.create({ job: 'reboot-hypervisors', options, trigger: { kind: 'cli' }, acting: true });

  await site.skip(1.5 * HOUR_MS);

  const moves = site.events('moved');
  const own = moves.filter(({ from }) => from !== 'hv3');
  expect(own.length).toBeLessThan(moves.length);
  expect(lastMail(site)).toContain(
    `are back in service. ${moves.length} live migrations succeeded, including ${moves.length - own.length} by other runs.`,
  );
});

it('goes on once SSH is back, with an alarm, an all-clear and one report', async () => {
  const site = await openSite();
  site.after(HOUR_MS, site.network.cutSsh());

  await site.pass(2 * HOUR_MS);

  expect([site.patched().length, (await site.status()).needs]).toEqual([2, []]);
  expect(site.mailsToOperators().map(({ subject }) => subject)).toEqual([
    '[nightshift] hv1, hv2 and hv3 do not answer',
    '[nightshift] hv1, hv2 and hv3 are answering again',
    '[nightshift] 2 hypervisors patched, nothing to do (night of 12 January)',
  ]);
});

it('sends no second alarm for an outage that has already silenced a rebooted hypervisor', async () => {
  const site = await openSite();
  site.onEvent('cordoned', () => site.after(HOUR_MS, site.network.cut()), 2);

  await site.pass(3 * HOUR_MS);

  expect(site.mailsToOperators().map(({ subject }) => subject)).toEqual([
    expect.stringMatching(/hv\d, hv\d and hv\d do not answer/),
    expect.stringMatching(/hv\d, hv\d and hv\d are answering again/),
    expect.stringContaining('(night of 12 January)'),
  ]);
});

it.for([
  ['goes on once its health check passes again', HOUR_MS, '2 hypervisors patched'],
  ['stays stopped while its health check fails', 9 * HOUR_MS, 'Action needed: a health check failed'],
] as const)('%s, and is reported once', async ([, ms, result]) => {
  const site = await openSite(undefined, { gate: { services: 0 } });
  site.onEvent('reboot asked', () => site.after(ms, site.network.cutBus(['hv2'])));

  await site.skip(3.5 * HOUR_MS);
  await site.pass(5 * MINUTE_MS);

  expect(site.mailsToOperators().map(({ subject }) => subject)).toEqual([expect.stringContaining(result)]);
});

it('needs no command after SSH was away for the whole window', async () => {
  const site = await openSite();
  const reconnect = site.network.cutSsh();
  await site.skip(4 * HOUR_MS);
  await site.pass(5 * MINUTE_MS);
  expect((await site.status()).needs).not.toEqual([]);

  reconnect();
  await site.pass(10 * MINUTE_MS);

  expect([site.patched(), (await site.status()).needs]).toEqual([[], []]);
});

it('mentions an outage of the relay in its report', async () => {
  const site = await openSite();
  await site.engine.control.setRow(
    { table: RELAY_OUTAGES, key: UNTOLD, value: HOUR_MS },
    { by: 'nightshift', why: 'test' },
  );

  await site.skip(1.5 * HOUR_MS);
  await site.pass(5 * MINUTE_MS);

  expect(site.mailsToOperators().map(({ text }) => text)).toEqual([
    expect.stringContaining('The mail relay was away'),
  ]);
  expect(await site.engine.control.row(RELAY_OUTAGES, UNTOLD)).toBeUndefined();
});

it.for<[string, number, (site: Site) => Promise<void>]>([
  ['its window has closed', 3 * HOUR_MS, async () => {}],
  [
    'work is frozen',
    30 * MINUTE_MS,
    ({ engine }) => engine.control.setMode('freeze', { by: 'kim', why: 'RabbitMQ' }),
  ],
  [
    'its schedule is paused',
    30 * MINUTE_MS,
    ({ engine, world }) => {
      const pause = {
        job: 'reboot-hypervisors',
        by: 'kim',
        why: 'RabbitMQ',
        since: new Date(world.now).toISOString(),
      };
      return engine.control.setRow({ table: PAUSED_SCHEDULES, key: pause.job, value: pause }, pause);
    },
  ],
])('only corrects the state of the hypervisors if %s', async ([, ms, meanwhile]) => {
  const site = await openSite();
  await loseBusFor(site, ms);
  await meanwhile(site);

  await site.pass(20 * MINUTE_MS);

  const seen = [...(await site.engine.control.rows(LAST_SEEN)).values()];
  expect(seen.map(({ up }) => up)).toEqual([true, true, true]);
  expect(await listContinuations(site)).toEqual([]);
});

it('does not go on if a failed reboot recovers after the last start of its window', async () => {
  const site = await openSite('30 0 * * *');
  site.onEvent('went down', () => site.after(40 * MINUTE_MS, site.network.cutSsh()));
  await site.skip(2 * HOUR_MS);

  await site.pass(2 * HOUR_MS);

  expect([site.patched().length, site.disabled(), await listContinuations(site)]).toEqual([1, [], []]);
});

it.for([
  ['25 seconds', 25_000, false],
  ['half an hour', 30 * MINUTE_MS, true],
] as const)(
  'knows the updates of a host that loses SSH for %s just after its checks',
  async ([, ms, isCheckedAgain]) => {
    const site = await openSite();
    site.onEvent('uncordoned', () => site.after(ms, site.network.cutSsh()), 2);

    await site.pass(2.5 * HOUR_MS);

    const seen = [...(await site.engine.control.rows(LAST_SEEN)).values()];
    expect(seen.filter(({ updatesAfterReboot }) => updatesAfterReboot?.kind === 'unknown')).toEqual([]);
    expect(JSON.stringify(await site.status())).not.toContain('cannot be listed');
    expect((await site.engine.runs.list({ job: 'watch-deadline', limit: 9 })).length > 0).toBe(
      isCheckedAgain,
    );
  },
);

it('needs no command after an outage has ended a scheduled defragmentation', async () => {
  const jobs = { 'defragment-hypervisors': { armed: true, schedule: '5 22 * * *' } };
  const site = await openDaemonSite({ hosts: 2, jobs });
  const { api } = site.world.state.faults;
  api.push({ service: 'compute', answer: 503 });
  await site.pass(1.5 * HOUR_MS);
  expect(await site.engine.runs.latest('defragment-hypervisors', 1)).toMatchObject([{ state: 'failed' }]);
  expect((await site.status()).needs).toHaveLength(1);

  api.splice(0);
  await site.pass(10 * MINUTE_MS);

  expect((await site.status()).needs).toEqual([]);
});

it.for([
  ['within its window', 1.75, ['hv1']],
  ['after its window', 6, []],
] as const)('plans again if a long freeze ends %s, and an obstacle has gone', async ([, hours, patched]) => {
  const site = await openSite(undefined, { hosts: ['hv1'], owners: { otherwise: 'restart' } });
  await site.reload({ patchWithin: '14d' });
  const server = site.world.server('web-hv1-0')!;
  const kim = { by: 'kim', why: 'an audit' };
  // The freeze holds the campaign at its notice to the owner.
  server.metadata['nightshift:drain'] = 'ask';
  await site.engine.control.setMode('freeze', kim);
  await site.pass(hours * HOUR_MS);

  deleteServer(site.world, server);
  await site.pass(5 * MINUTE_MS);
  await site.engine.control.setMode('', kim);
  await site.pass(HOUR_MS);

  expect(site.patched()).toEqual(patched);
});

it.for([
  ['reboots a hypervisor', 'needs it', ['hv1', 'hv2']],
  ['does not postpone a hypervisor', 'needs no reboot', ['hv1']],
] as const)(
  '%s that has first answered a dry run during a long freeze, and %s',
  async ([, need, rebooted]) => {
    const site = await openSite(undefined, { hosts: ['hv1', 'hv2'], owners: { otherwise: 'restart' } });
    await site.reload({ patchWithin: '14d' });
    const server = site.world.server('web-hv1-0')!;
    const kim = { by: 'kim', why: 'an audit' };
    server.metadata['nightshift:drain'] = 'ask';
    const hv2 = site.world.named('hv2');
    if (need === 'needs no reboot') hv2.boot = { ...hv2.boot, kernel: NEW_KERNEL };
    const reconnect = site.network.cutSsh(['hv2']);
    await site.engine.control.setMode('freeze', kim);
    await site.skip(HOUR_MS);
    reconnect();
    deleteServer(site.world, server);
    await site.engine.create({
      job: 'reboot-hypervisors',
      options: {},
      trigger: { kind: 'cli', by: 'kim' },
      acting: false,
    });
    await site.pass(0.75 * HOUR_MS);

    await site.engine.control.setMode('', kim);
    await site.pass(HOUR_MS);

    const { report } = (await site.engine.runs.get('reboot-hypervisors~20270112T223000Z'))!;
    expect(site.events('reboot asked').map(({ hypervisor }) => hypervisor)).toEqual(rebooted);
    expect(report?.sections?.map(({ key }) => key)).toContain('rebooted');
    expect(JSON.stringify(report)).not.toContain('obstacle-removed');
  },
);
