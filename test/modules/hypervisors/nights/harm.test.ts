/** Updates that harm servers, in virtual time. */
// @module-tag slow
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { NEW_KERNEL, openHarmSite } from '../../../support/campaigns/harm-site.ts';
import { OWNER_ACTIONS } from '../../../support/campaigns/owner-actions.ts';

const BOTH_BREAKERS = [expect.stringMatching(/^kernel /), 'reboot-hypervisors'];

it.for([
  ['guest dies', {}],
  ['guest dies', { parallel: { servers: 3 } }],
  ['guest stays paused', {}],
] as const)(
  'stops at the first server if every %s on the new kernel, with the options %j',
  { tags: 'quick' },
  async ([what, options]) => {
    const site = await openHarmSite({ faults: [{ what, seconds: 44 }] });

    const run = await site.campaign(options);

    const [booted, ...others] = site.events('booted');
    const { hypervisor } = booted!;
    const arrivals = site.events('moved').filter(({ to }) => to === hypervisor);
    expect([run.state, others, arrivals.length]).toEqual(['failed', [], 1]);
    expect(site.disabled()).toEqual([hypervisor]);
    expect(await site.openBreakers()).toEqual(BOTH_BREAKERS);
    expect(await site.control.row(BREAKERS, `kernel ${NEW_KERNEL}`)).toMatchObject({ isStrict: true });
    const [alarm, report, ...more] = await site.mailsToOperators();
    expect([alarm?.subject, more]).toEqual([`[nightshift] 1 server went down on ${hypervisor}`, []]);
    expect(alarm?.text).toMatch(new RegExp(`reset-breaker.*--enable.*The owner of \\S+, \\S+@`, 's'));
    expect(alarm?.text).toContain(arrivals[0]?.server);
    expect(report?.subject).toContain('1 server went down');
    expect(run.report?.lines?.join('\n')).toMatch(
      /all reboots and migrations are stopped and the rollout of (kernel \S+) is stopped.*reset-breaker reboot-hypervisors .*reset-breaker '\1-amd64'/s,
    );
    expect(report?.text).not.toMatch(/No server was shut down|back in service/);
  },
);

// With three hypervisors, a target with the old kernel is left, so only the loss itself can stop the drain.
it.for([2, 3])(
  'starts no migration among %i hosts once a later guest has died',
  { tags: 'quick' },
  async (hosts) => {
    const site = await openHarmSite({
      hosts,
      serversPerHost: 5,
      faults: [
        { what: 'guest dies', when: { nth: 2 } },
        { what: 'slow', seconds: 30 },
      ],
    });

    await site.campaign();

    const shownAt = site.events('guest died')[0]!.at + 15_000;
    expect(site.events('migration asked').at(-1)!.at).toBeLessThan(shownAt + 60_000);
    expect(await site.openBreakers()).toEqual(BOTH_BREAKERS);
  },
);

it('does not reboot a drained host if another has booted by itself since the drain began', {
  tags: 'quick',
}, async () => {
  const site = await openHarmSite({ serversPerHost: 1, faults: [{ what: 'slow', seconds: 120 }] });
  site.world.state.resumesGuests = true;
  site.world.state.faults.kernels = { [NEW_KERNEL]: { what: 'host reboots', seconds: 20 } };

  const { state } = await site.campaign();

  expect([state, site.events('reboot asked').length, site.disabled()]).toEqual(['failed', 1, []]);
  expect(await site.openBreakers()).toEqual([`kernel ${NEW_KERNEL}`]);
});

it('notices deaths during the day before it begins the next night', async () => {
  const site = await openHarmSite({ faults: [{ what: 'guest dies', seconds: 5 * 3600 }] });
  expect((await site.campaign({ limit: 2 })).state).toBe('succeeded');
  await site.pass(DAY_MS);

  const { report } = await site.campaign();

  expect(site.events('cordoned').filter(({ reason }) => reason.endsWith('planned reboot'))).toHaveLength(2);
  expect(await site.openBreakers()).toEqual(BOTH_BREAKERS);
  for (const { server } of site.events('guest died')) expect(report?.lines?.join()).toContain(server);
});

it.for([
  [
    "after the trial, and libvirt's log can be read",
    ['ALL'],
    'its QEMU crashed or was killed',
    { ringDays: 0.1 },
  ],
  [
    "libvirt's log cannot be read",
    ['/usr/bin/virsh list --name', '/usr/bin/systemctl reboot'],
    'its owner may be the cause',
    {},
  ],
] as const)(
  'reports a single server that dies hours later, and continues (%s)',
  async ([, sudoRules, cause, rings]) => {
    const site = await openHarmSite({
      faults: [{ what: 'guest dies', seconds: 5 * 3600, when: { nth: 1 } }],
    });
    for (const host of Object.values(site.world.state.hypervisors)) host.setup = { sudoRules };
    await site.campaign({ limit: 2, ...rings });
    await site.pass(DAY_MS);

    const { state, report } = await site.campaign();

    expect([state, site.events('booted').length, await site.openBreakers()]).toEqual(['succeeded', 3, []]);
    expect(report?.lines?.join()).toContain(cause);
  },
);

it.for([
  ['defragment-hypervisors', {}],
  ['drain-hypervisor', { hypervisor: 'hv1', reason: 'disk swap', until: '1h' }],
  ['reboot-hypervisor', { hypervisor: 'hv1' }],
] as const)('notices in %s that the last server has died', { tags: 'quick' }, async ([job, options]) => {
  const site = await openHarmSite({ serversPerHost: 1, faults: [{ what: 'guest dies', seconds: 40 }] });
  for (const hypervisor of Object.values(site.world.state.hypervisors)) hypervisor.boots = 1;

  const { state, error } = await site.play(job, options);

  expect(error).toContain('stopped running after its migration to');
  expect([state, await site.openBreakers()]).toEqual(['failed', ['reboot-hypervisors']]);
  expect((await site.mails())[0]?.subject).toMatch(/ went down on hv/);
});

it('raises no alarm for what owners do to their servers after a move', async () => {
  const site = await openHarmSite({ serversPerHost: 3 });
  const actions = [...OWNER_ACTIONS];
  let seen = 0;
  site.world.watch(() => {
    const ended = site.events('migration ended')[seen];
    if (ended === undefined) return;
    seen += 1;
    if (actions.length > 0) site.actAsOwner(ended.server, actions.shift()!);
  });

  const { report } = await site.campaign({ rings: [] });

  expect([actions, site.events('booted').length, await site.openBreakers()]).toEqual([[], 3, []]);
  expect(report?.lines?.join()).toContain('showed signs of life');
});

it.for(['live', 'cold'])(
  'names another host with the bad kernel, and sends it no guest by %s migration',
  async (drain) => {
    const site = await openHarmSite({ faults: [{ what: 'guest dies', seconds: 10 }] });
    for (const id of ['web-hv1-0', 'web-hv1-1', 'web-hv2-0', 'web-hv2-1']) site.actAsOwner(id, 'stop');
    await site.pass(60_000);
    await site.campaign({ hosts: ['hv1', 'hv2'] });
    await site.play('reboot-hypervisor', { hypervisor: 'hv3' });
    const other = site.disabled().includes('hv1') ? 'hv2' : 'hv1';
    expect((await site.mails()).map(({ text }) => text).join()).toMatch(
      new RegExp(`also\\s+running\\s+on\\s+${other}`),
    );

    await site.pass(60_000);

    const { report } = await site.play('reboot-hypervisor', {
      hypervisor: 'hv3',
      allow: { cold: true },
      classes: [{ class: 'web', name: 'web-*', drain }],
    });

    expect(report?.headline).toMatch(
      /There is no safe target\. The rollout of kernel (\S+) is stopped, so no server is migrated to hv\d.* run: nightshift reset-breaker 'kernel \1-amd64' --reason '…'/,
    );
    expect(site.events('guest died')).toHaveLength(1);
  },
);

it('brings a corrected kernel to a cloud whose hypervisors all have guests and run a stopped kernel', async () => {
  const site = await openHarmSite();
  const key = `kernel ${site.world.named('hv1').boot.kernel}`;
  const value = { state: 'open', since: 0, why: 'hv2 crashed' } as const;
  await site.control.setRow({ table: BREAKERS, key, value }, { by: 'kim', why: 'a test' });

  const { state } = await site.campaign({ rings: [] });

  expect([state, site.events('booted').length]).toEqual(['succeeded', 3]);
});

it.for([
  ['ends the drain of a campaign', 'reboot-hypervisors', { hosts: ['hv1'] }, 1],
  ['finishes the drain that a person has asked for', 'reboot-hypervisor', { hypervisor: 'hv1' }, 3],
] as const)('%s if its kernel is stopped meanwhile', { tags: 'quick' }, async ([, job, options, moves]) => {
  const site = await openHarmSite({ hosts: 3, serversPerHost: 3 });
  const value = { state: 'open', since: 0, why: 'hv9 failed during its update to this kernel' } as const;
  let opened: Promise<void> | undefined;
  site.world.watch(() => {
    if (site.events('migration asked').length > 0)
      opened ??= site.control.setRow(
        { table: BREAKERS, key: 'kernel 6.1.0-28-amd64', value },
        { by: 'kim', why: 'a test' },
      );
  });

  await site.play(job, options);
  await opened;

  expect([site.events('moved').length, site.disabled()]).toEqual([moves, []]);
});

it('does not try another target for a failed migration during a freeze', async () => {
  const site = await openHarmSite({
    hosts: 3,
    serversPerHost: 1,
    faults: [{ what: 'fail', when: { nth: 1 } }],
  });
  let frozen: Promise<unknown> | undefined;
  site.world.watch(() => {
    if (site.events('migration asked').length > 0)
      frozen ??= site.control.setMode('freeze', { by: 'kim', why: 'a test' });
  });

  const { id, state } = await site.play('reboot-hypervisor', { hypervisor: 'hv1' });
  await frozen;
  expect([site.events('migration asked').length, state]).toEqual([1, 'waiting']);

  await site.control.setMode('', { by: 'kim', why: 'a test' });
  await site.goOn(id);
  expect([site.events('moved').length, site.events('booted').length, site.disabled()]).toEqual([1, 1, []]);
});

it('closes the breaker of a kernel that a newer one has replaced', async () => {
  const site = await openHarmSite({ hosts: 2, serversPerHost: 0 });
  const value = { state: 'open', since: 0, why: 'a server was lost' } as const;
  for (const key of ['kernel 6.1.0-20-amd64', 'kernel 6.1.0-28-amd64'])
    await site.control.setRow({ table: BREAKERS, key, value }, { by: 'kim', why: 'a test' });

  await site.campaign();

  expect(await site.openBreakers()).toEqual(['kernel 6.1.0-28-amd64']);
});

it.for([
  ['reboot-hypervisor', { hypervisor: 'hv1' }],
  ['defragment-hypervisors', { wanted: 'max' }],
] as const)(
  'stops %s when an outage of Neutron has put a server into ERROR',
  { tags: 'quick' },
  async ([job, options]) => {
    const site = await openHarmSite({ hosts: 4, faults: [{ what: 'Neutron down' }] });

    const run = await site.play(job, options);

    expect(run.state).toBe('failed');
    expect(JSON.stringify(run.notes)).toContain('Neutron seems to be down');
    const sources = site.events('migration asked').map(({ from }) => from);
    expect(sources).toEqual([...new Set(sources)]);
  },
);
