/** Each act, action and observation writes its event and keeps the lists current. Removing any one writer fails a test here. */

import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { resetBreaker } from '../../../../../src/core/actions/breakers.ts';
import { CANCEL_RUN } from '../../../../../src/core/actions/run-control.ts';
import { startRun } from '../../../../../src/core/actions/start-run.ts';
import type { Engine } from '../../../../../src/core/engine/engine.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import {
  ACCEPT_DIFFERENCES,
  REQUEST_REBOOT,
  WITHDRAW_REBOOT_REQUEST,
} from '../../../../../src/modules/hypervisors/actions/reboot-requests.ts';
import { startDrain } from '../../../../../src/modules/hypervisors/actions/start-maintenance.ts';
import {
  readHostEvents,
  readServerHistories,
} from '../../../../../src/modules/hypervisors/outlook/history/clients/read-history.ts';
import { describeHostEvents } from '../../../../../src/modules/hypervisors/outlook/history/describe-host-event.ts';
import { SERVER_LISTS } from '../../../../../src/modules/hypervisors/tables/servers.ts';
import { crashHost } from '../../../../../src/simulation/cloud/crashes.ts';
import { beginShutdown } from '../../../../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';
import { OFFERED_KERNEL, openOutageSite } from '../../../../support/campaigns/outage-site.ts';
import { on, openRackSite } from '../../../../support/campaigns/rack-site.ts';
import { BAD, openBadKernelSite } from '../../support/bad-kernel-site.ts';
import { openReinstallSite, REINSTALL } from '../../support/reinstall-site.ts';

interface Site {
  readonly engine: Pick<Engine, 'control' | 'runs'>;
}

/** Oldest first. */
async function eventsOf({ engine }: Site, host: string) {
  return describeHostEvents(await readHostEvents(engine, host)).toReversed();
}

async function codesOf(site: Site, host: string): Promise<string[]> {
  return (await eventsOf(site, host)).map(({ code }) => code);
}

async function serverCodesOf({ engine }: Site, id: string): Promise<string[]> {
  const [events = []] = await readServerHistories(engine, [{ id, name: id }]);
  return events.map(({ code }) => code).toReversed();
}

async function listOf({ engine }: Site, host: string): Promise<string[]> {
  const list = (await engine.control.row(SERVER_LISTS, host)) ?? [];
  return list.map(({ name, status }) => `${name} ${status}`).toSorted();
}

const NIGHT = [
  'disabled',
  'moved-away',
  'installed',
  'shut-down',
  'reboot-began',
  'booted',
  'started',
  'enabled',
];

async function playNight({ isKilled = false } = {}) {
  const site = await openOutageSite();
  await site.pass(25 * MINUTE_MS);
  if (isKilled) site.killAtEachStep();
  const lists: Promise<string[][]>[] = [];
  site.onEvent('reboot asked', () => lists.push(Promise.all([listOf(site, 'hv1'), listOf(site, 'hv2')])));
  site.onEvent('uncordoned', () => lists.push(listOf(site, 'hv1').then((list) => [list])));
  await site.pass(5 * MINUTE_MS);
  // The daemon does not look at Nova meanwhile.
  await (isKilled ? site.pass(HOUR_MS) : site.skip(HOUR_MS));
  return Object.assign(site, { lists: await Promise.all(lists) });
}

it('records each act of a night, and its effect on the lists', async () => {
  const site = await playNight();

  const events = await eventsOf(site, 'hv1');
  expect(events.map(({ code }) => code).toSorted()).toEqual(['checked', ...NIGHT, 'rebooted'].toSorted());
  expect(events.map(({ text }) => formatText(text, 'UTC'))).toEqual(
    expect.arrayContaining([
      'Nightshift disabled it in Nova for the reboot of hv1.',
      'Nightshift moved 1 server away for the reboot of hv1.',
      'Nightshift shut 1 server down for the reboot of hv1.',
      `It booted kernel ${OFFERED_KERNEL}.`,
      '1 server was started again.',
    ]),
  );
  expect(site.lists).toEqual([
    [['web-hv1-0 SHUTOFF'], ['web-hv1-1 ACTIVE', 'web-hv2-0 ACTIVE', 'web-hv2-1 ACTIVE']],
    [['web-hv1-0 ACTIVE']],
  ]);
});

it('records each act once, although every step loses its process', async () => {
  const site = await playNight({ isKilled: true });

  expect((await codesOf(site, 'hv1')).toSorted()).toEqual(['checked', ...NIGHT, 'rebooted'].toSorted());
});

it('records a silence and its end, a crash with its boot, and the harm to a server', async () => {
  const site = await playNight();
  const before = (await codesOf(site, 'hv1')).length;

  const mend = site.network.cut(['hv1']);
  await site.pass(15 * MINUTE_MS);
  mend();
  await site.pass(15 * MINUTE_MS);
  crashHost(site.world, site.hv1, 'reboots');
  await site.pass(45 * MINUTE_MS);

  const later = (await codesOf(site, 'hv1')).slice(before);
  expect(later.slice(0, 2)).toEqual(['fell-silent', 'answered']);
  expect(later).toEqual(expect.arrayContaining(['crashed', 'booted']));
  expect(await serverCodesOf(site, 'web-hv1-0')).toEqual(['shut-down', 'running-again', 'harmed']);
});

it('records what people ask for, and what a check of the fleet finds', async () => {
  const site = await openDaemonSite({
    hosts: 3,
    serversPerHost: 0,
    jobs: { 'reboot-hypervisors': { armed: true } },
  });
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const start = async (go: boolean, hosts: string[], startsAt?: Date) => {
    const { id } = await startRun(site.asOperator(), {
      job: 'reboot-hypervisors',
      options: { hosts },
      trigger,
      go,
      startsAt,
    });
    await site.skip(10 * MINUTE_MS);
    return id;
  };
  await start(false, []);
  const [hypervisor, why] = ['hv1', 'a test'];

  await REQUEST_REBOOT.run({ hypervisor, reason: why }, site.asOperator());
  await WITHDRAW_REBOOT_REQUEST.run({ hypervisor, why }, site.asOperator());
  await ACCEPT_DIFFERENCES.run({ hypervisor, differences: ['unit:x'], why }, site.asOperator());
  await start(false, ['hv1']);
  await CANCEL_RUN.run(
    { id: await start(true, ['hv1'], new Date(site.world.now + HOUR_MS)), why } as never,
    site.asOperator(),
  );
  beginShutdown(site.world, site.world.named('hv2'));
  site.world.retireHypervisor(site.world.named('hv3'));
  await site.skip(20 * MINUTE_MS);
  await start(false, []);

  const actions = (await eventsOf(site, 'hv1')).filter(({ code }) => code === 'action');
  expect(actions.map(({ text }) => formatText(text, 'UTC').split(' ')[1]!).toSorted()).toEqual([
    'accepted',
    'cancelled',
    'requested',
    'scheduled',
    'withdrew',
  ]);
  expect(await eventsOf(site, 'hv2')).toMatchObject([
    { code: 'checked' },
    { code: 'booted', facts: { wasInService: true } },
  ]);
  expect(await codesOf(site, 'hv3')).toEqual(['checked', 'left-nova']);
});

it('records an outage for each of its hosts: its dates, its acts, its boot and its end', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  await site.drain();
  await site.drain('rack-a', { until: '2027-01-16T17:00' });
  await site.undrain('rack-a', { at: '2027-01-16T16:00' });
  await site.passUntil(on(16, '05:00'));
  site.switchOff();
  await site.passUntil(on(16, '12:00'));
  site.switchOn();
  await site.passUntil(on(16, '12:10'));
  await site.undrain();
  await site.pass(20 * MINUTE_MS);

  expect(await codesOf(site, 'hv4')).toEqual([
    'outage-planned',
    'redated',
    'redated',
    'disabled',
    'moved-away',
    'shut-down',
    'booted',
    'action',
    'passed',
    'started',
    'enabled',
    'maintenance-ended',
  ]);
  expect(await listOf(site, 'hv4')).toEqual(['db-2 ACTIVE']);
  expect(await serverCodesOf(site, 'db-2')).toEqual(['notified', 'shut-down', 'running-again']);
});

it('records a call-off once, with its reason, and only for the host that it concerns', async () => {
  const site = await openRackSite();
  await site.drain();

  await site.undrain('hv3');

  const events = await eventsOf(site, 'hv3');
  expect(events.filter(({ code }) => code === 'called-off').map(({ text }) => text)).toEqual([
    'kim called off the outage of rack-a for this hypervisor: "as agreed".',
  ]);
  expect(await codesOf(site, 'hv4')).not.toContain('called-off');
});

it('records the rejection of a kernel, the pin, and the end of the pin', async () => {
  const site = await openBadKernelSite();

  await site.goBack();

  expect(await codesOf(site, 'hv1')).toEqual(expect.arrayContaining(['kernel-rejected', 'pinned']));

  await resetBreaker(
    site.engine.control,
    { name: `kernel ${BAD}`, by: 'kim', why: 'it is sound' },
    new Date(site.world.now),
  );
  await site.night();
  expect(await codesOf(site, 'hv1')).toContain('unpinned');
});

it.each(['works', 'fails'])('records an erasure once if its command %s', async (how) => {
  const site = await openReinstallSite({ hosts: 2, options: { limit: 1, hosts: ['hv1'] } });
  const codesBeforeItsEnd: Promise<string[]>[] = [];
  if (how === 'works') site.onEvent('reboot asked', () => codesBeforeItsEnd.push(codesOf(site, 'hv1')));
  else await site.configure({ reinstall: { ...REINSTALL, run: ['false', '{{ machine }}'] } });

  await site.night();

  const erasures = (await eventsOf(site, 'hv1')).filter(({ code }) => code === 'erased');
  expect(erasures).toMatchObject([{ purpose: { work: 'reinstallation' } }]);
  if (how === 'works') expect(await codesBeforeItsEnd[0]).toContain('erased');
});

it('records a drain that is given up', async () => {
  const site = await openDaemonSite({ hosts: 3, jobs: { 'drain-hypervisor': { armed: true } } });
  site.world.state.faults.migrations['web-hv1-0'] = 'fail';

  await startDrain('hv1', { until: '2027-01-13T18:00', reason: 'a new fan', go: true }, site.asOperator());
  await site.skip(HOUR_MS);

  expect(await codesOf(site, 'hv1')).toEqual(['drained', 'disabled', 'enabled', 'maintenance-given-up']);
});
