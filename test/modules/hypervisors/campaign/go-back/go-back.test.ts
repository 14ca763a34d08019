/**
 * One command takes a simulated fleet back from a bad kernel, and the corrected one needs none.
 */
// @module-tag slow

import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { listBreakers, RESET_BREAKER, resetBreaker } from '../../../../../src/core/actions/breakers.ts';
import { BREAKERS, type Breaker } from '../../../../../src/core/breakers/breakers.ts';
import type { RunRecord } from '../../../../../src/core/engine/runs/records.ts';
import { handbackDir, handbackIn } from '../../../../../src/core/installation/handback.ts';
import { readColumn } from '../../../../../src/core/reports/sheet.ts';
import { CLAIM_HYPERVISOR } from '../../../../../src/modules/hypervisors/actions/claims.ts';
import { whyHypervisor } from '../../../../../src/modules/hypervisors/actions/why/explain-hypervisor.ts';
import { followGrubbyCommand } from '../../../../../src/modules/hypervisors/machine/next-boot/pin-commands.ts';
import { ALL_REBOOTS } from '../../../../../src/modules/hypervisors/names/breakers.ts';
import { shortRelease } from '../../../../../src/modules/hypervisors/names/update.ts';
import { markKernel } from '../../../../../src/modules/hypervisors/outlook/fleet/stopped-kernel.ts';
import { describeWayBack } from '../../../../../src/modules/hypervisors/outlook/fleet/way-back.ts';
import { isMet } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-evidence.ts';
import { describeFix } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-report.ts';
import { describeRule } from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-report.ts';
import { deadlineNeeds } from '../../../../../src/modules/hypervisors/pages/needs/deadline-needs.ts';
import { waitingForOthersSection } from '../../../../../src/modules/hypervisors/pages/status.ts';
import { kernelBreaker } from '../../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { leftoverWatch } from '../../../../../src/modules/hypervisors/watch/watch-leftovers.ts';
import { outdatedCheckWatch } from '../../../../../src/modules/hypervisors/watch/watch-outdated-checks.ts';
import { crashGuest, crashHost } from '../../../../../src/simulation/cloud/crashes.ts';
import { machineOf } from '../../../../../src/simulation/cloud/hosts/machine.ts';
import { runShell } from '../../../../../src/simulation/cloud/hosts/shell.ts';
import type { SimulatedHypervisor } from '../../../../../src/simulation/cloud/state.ts';
import type { World } from '../../../../../src/simulation/cloud/world.ts';
import { CVE, KERNEL_FIX } from '../../../../support/campaigns/fix-site.ts';
import {
  BAD,
  type BadKernelSite,
  CORRECTED,
  GOOD,
  LOADERS,
  openBadKernelSite,
} from '../../support/bad-kernel-site.ts';

const KIM = { by: 'kim', why: 'test' };
const FIXES = { fixes: { [CVE]: { ...KERNEL_FIX, by: '2027-01-21' } } };
const USUAL_RIGHTS = ['/usr/bin/virsh list --name', '/usr/bin/systemctl reboot', 'SETENV: /usr/bin/apt-get'];

function itemsOf({ report }: RunRecord, key: string) {
  return report?.sections?.find((section) => section.key === key)?.items;
}

function stop({ engine, world }: BadKernelSite, key: string, more: Partial<Breaker> = {}): Promise<void> {
  return engine.control.setRow(
    { table: BREAKERS, key, value: { state: 'open', since: world.now, why: 'harm', ...more } },
    KIM,
  );
}

async function askWhy(site: BadKernelSite, name: string): Promise<string> {
  return JSON.stringify(await whyHypervisor(site.engine, name, await site.view()));
}

async function paste({ world }: BadKernelSite, command = ''): Promise<number> {
  const session = {
    machine: machineOf(world, world.named('hv1')),
    user: { name: 'root', id: 0 },
    args: ['sh'],
    signal: new AbortController().signal,
  };
  return runShell({ ...session, streams: { in: '', out() {}, err() {} } }, command);
}

it('previews the hosts, the night and the reopened fix, and changes nothing', { tags: 'quick' }, async () => {
  await using site = await openBadKernelSite({ hypervisors: 3, each: 1, onBad: 2, top: FIXES });

  const run = await site.goBack({});

  expect(run.report?.headline).toBe(
    `Kernel ${BAD} would be rejected. 2 hypervisors with 2 servers run it. No server would be restarted. Going back reopens ${CVE}, which is due on Thu 21 Jan.`,
  );
  expect(itemsOf(run, 'going-back')).toMatchObject([
    { subject: 'hv1 and hv2', text: `Kernel ${GOOD} would be pinned at once. The reboot follows tonight.` },
  ]);
  expect([site.next(), site.files(), await listBreakers(site.engine.control)]).toEqual([
    [BAD, BAD, GOOD],
    [],
    [],
  ]);
  expect(await site.statusOf()).toMatchObject({ patched: true, label: 'up-to-date' });
});

it('takes all hosts back in one night, although they lose a required fix', { tags: 'quick' }, async () => {
  await using site = await openBadKernelSite({ hypervisors: 2, each: 1, top: FIXES });

  await site.goBack();
  expect([site.running(), site.next()]).toEqual([
    [BAD, BAD],
    [GOOD, GOOD],
  ]);
  expect(await site.statusOf()).toMatchObject({
    patched: false,
    stoppedKernel: { isRunning: true, isRejected: true },
  });

  await site.night();
  const view = await site.view();
  expect(site.running()).toEqual([GOOD, GOOD]);
  expect(view.hypervisors[0]).toMatchObject({
    patched: false,
    obstacles: [{ code: 'awaits-kernel', who: 'nobody' }],
  });
  expect(view.fixes[0]?.hosts[0]?.findings).toMatchObject([{ kind: 'bad-kernel' }]);
  expect(describeWayBack(view)).toBe(
    `2 hypervisors are waiting for a corrected kernel. Your deadline for patching is still Thu 21 Jan. Kernel ${BAD} was rejected by ${site.context().by}.`,
  );
  expect(JSON.stringify([describeRule(view.rule!, view), await site.mails()])).not.toMatch(
    /remove (that|the) pin|install it|Left on an older/i,
  );
  const report = (await site.mails()).find(({ text }) => text.includes('back in service'));
  expect(report?.text.match(/waiting for a/g)).toHaveLength(1);
  expect(report?.text).toMatch(/hv1 and hv2 went back to kernel 6\.1\.0-50.*Going back.*was rejected/s);
});

it('counts the hosts that have yet to go back for each deadline, until a reset', {
  tags: 'quick',
}, async () => {
  await using site = await openBadKernelSite({
    hypervisors: 2,
    onBad: 0,
    top: FIXES,
    options: { rings: [] },
  });
  await site.night();
  await CLAIM_HYPERVISOR.run({ hypervisor: 'hv2', until: '30d', reason: 'dump' }, site.context());
  await site.goBack({ go: true, outsideWindow: true });

  const view = await site.view();
  const verdict = 'will be missed for hv1 and hv2 unless a corrected kernel comes in time.';
  expect(site.running()).toEqual([GOOD, BAD]);
  expect(describeRule(view.rule!, view).headline).toContain(verdict);
  expect(describeFix(view.fixes[0]!, view).headline).toBe(
    `1 of 2 hypervisors is patched against ${CVE}. Going back from the rejected kernel will undo the fix on hv2. The deadline of Thu 21 Jan ${verdict}`,
  );
  expect([deadlineNeeds(view, new Set()), view.tonight]).toEqual([[], { kind: 'none' }]);

  await resetBreaker(site.engine.control, { name: kernelBreaker(BAD), ...KIM }, site.context().now);
  expect((await site.view()).dueMachines.map(({ name }) => name)).toEqual(['hv1', 'hv1']);
});

it('calls a host that stays on the rejected kernel overdue, but not for the fix that it has', async () => {
  await using site = await openBadKernelSite({ onBad: 0, top: FIXES, setup: { sudoRules: USUAL_RIGHTS } });
  await site.night();
  await site.goBack();
  await site.pass(18 * DAY_MS);
  await site.dryRun();

  const { rule, fixes } = await site.view();
  expect([site.running(), rule?.machines[0]?.state]).toEqual([[BAD], 'overdue']);
  expect([fixes[0]?.dueMachines, isMet(fixes[0]!)]).toEqual([[], false]);
});

describe.each(LOADERS)('with %s', (_, shape) => {
  it('installs nothing on the way back, and then the corrected kernel without a command', async () => {
    await using site = await openBadKernelSite(shape);
    await site.goBack();
    expect(site.files()).toMatchObject(['kernel pin of hv1']);
    site.offer(CORRECTED);

    await site.night();
    expect([site.running(), site.hosts[0]?.kernels]).toEqual([[GOOD], [GOOD, BAD]]);

    await site.night();
    expect(site.running()).toEqual([CORRECTED]);
    await site.night();
    expect([site.files(), await listBreakers(site.engine.control)]).toMatchObject([
      [],
      [{ state: 'closed' }],
    ]);
  });

  it('lifts the pin after a reset, before it has caused a reboot', async () => {
    await using site = await openBadKernelSite(shape);
    await site.goBack();
    await resetBreaker(site.engine.control, { name: kernelBreaker(BAD), ...KIM }, site.context().now);

    await site.night();

    expect([site.next(), site.hosts[0]?.boots, site.files()]).toEqual([[BAD], 0, []]);
  });
});

it("does not run the site's update on the way back", { tags: 'quick' }, async () => {
  await using site = await openBadKernelSite({ options: { update: 'false' } });
  await site.goBack({ go: true, outsideWindow: true });

  expect(site.running()).toEqual([GOOD]);
});

it('keeps the first reason that is given for a rejection', async () => {
  await using site = await openBadKernelSite({});

  for (const reason of [undefined, 'hosts crash', 'second try']) await site.goBack({ go: true, reason });

  expect(await askWhy(site, 'hv1')).toContain('hosts crash');
});

it('passes over the first bad kernel if its correction is bad too', async () => {
  await using site = await openBadKernelSite();
  await stop(site, kernelBreaker(BAD));
  site.offer(CORRECTED);
  await site.night();
  await site.night();

  await site.goBack({ go: true }, CORRECTED);

  expect(site.running()).toEqual([GOOD]);
});

it('reboots no other host outside the window, and gives that its other updates at night', {
  tags: 'quick',
}, async () => {
  await using site = await openBadKernelSite({ hypervisors: 2, onBad: 1 });
  const other = site.world.named('hv2');
  other.packages = { mirror: { kernel: BAD, 'qemu-system-x86': '1:7.2+dfsg-7+deb12u19' } };

  await site.goBack({ go: true, outsideWindow: true });
  expect([site.running(), other.boots]).toEqual([[GOOD, GOOD], 0]);

  await site.night();
  expect([other.kernels, other.boots]).toEqual([[GOOD], 1]);
});

it('waits for the window itself if no campaign is scheduled in it', async () => {
  await using site = await openBadKernelSite({ job: { schedule: '30 22 * * 6' } });

  expect([(await site.goBack()).state, site.running()]).toEqual(['waiting', [BAD]]);
  await site.pass(10 * HOUR_MS);
  expect(site.running()).toEqual([GOOD]);
});

it('names the server that must be restarted, and restarts it as soon as its notice allows', async () => {
  await using site = await openBadKernelSite({
    hypervisors: 0,
    gpus: [1],
    options: { owners: { otherwise: 'restart', noticeHours: 24 } },
  });

  expect(itemsOf(await site.goBack(), 'restarts')).toMatchObject([{ facts: { servers: ['gpu1-s1'] } }]);
  await site.night();
  expect(site.running()).toEqual([BAD]);
  await site.night();
  expect(site.running()).toEqual([GOOD]);
});

describe('what holds the way back', () => {
  it.each([false, { aggregates: ['gpu'] }])(
    'pins nothing with armed: %j',
    { tags: 'quick' },
    async (armed) => {
      await using site = await openBadKernelSite({ gpus: [0], onBad: 1, job: { armed } });
      await site.goBack();

      expect(site.next()).toEqual([BAD, GOOD]);
    },
  );

  it('rejects during a freeze, and afterwards only lists a host that was claimed meanwhile', {
    tags: 'quick',
  }, async () => {
    await using site = await openBadKernelSite({ hypervisors: 2 });
    const { control, runs } = site.engine;
    await control.setMode('freeze', KIM);
    expect(itemsOf(await site.goBack({}), 'decisions')).toMatchObject([{ code: 'freeze' }]);
    const { id } = await site.goBack();
    expect([site.next(), (await site.statusOf()).patched]).toEqual([[BAD, BAD], false]);

    await CLAIM_HYPERVISOR.run({ hypervisor: 'hv2', until: '1d', reason: 'dump' }, site.context());
    await control.setMode('', KIM);
    await site.pass(HOUR_MS);

    expect(site.next()).toEqual([GOOD, BAD]);
    expect(itemsOf((await runs.get(id))!, 'not-pinned')).toMatchObject([{ subject: 'hv2' }]);
  });

  it('names and obeys a stop that the kernel does not explain', async () => {
    await using site = await openBadKernelSite();
    await stop(site, ALL_REBOOTS);

    expect(itemsOf(await site.goBack(), 'decisions')).toMatchObject([{ code: 'breaker-open' }]);
    await site.night();
    expect(site.running()).toEqual([BAD]);
  });

  it('leaves the first host to a person if the kernel harms arriving guests and none is empty', async () => {
    await using site = await openBadKernelSite({ hypervisors: 2, each: 1 });
    await stop(site, kernelBreaker(BAD), { isStrict: true });

    expect(itemsOf(await site.goBack({}), 'decisions')).toMatchObject([{ code: 'no-safe-target' }]);
  });

  it('blocks a host without the sudo rules, and goes on once the commands are pasted', async () => {
    await using site = await openBadKernelSite({ setup: { sudoRules: USUAL_RIGHTS } });
    await site.goBack();
    const { label, why, obstacles } = await site.statusOf();
    expect([label, why]).toEqual(['blocked', expect.stringContaining('/usr/sbin/update-grub')]);

    expect(await paste(site, obstacles[0]?.actions[0]?.command)).toBe(0);
    await site.night();
    expect(site.running()).toEqual([GOOD]);
    site.offer(CORRECTED);
    await site.night();
    expect(site.running()).toEqual([CORRECTED]);
  });

  it('names a host that was not pinned, although the others go back at once', { tags: 'quick' }, async () => {
    await using site = await openBadKernelSite({ hypervisors: 2 });
    site.world.named('hv1').setup = { sudoRules: USUAL_RIGHTS };
    site.world.changed();

    const run = await site.goBack({ go: true, outsideWindow: true });

    expect([site.running(), itemsOf(run, 'not-pinned')]).toMatchObject([[BAD, GOOD], [{ subject: 'hv1' }]]);
    const texts = (await site.mails()).map(({ text }) => text);
    expect(texts).toContainEqual(expect.stringMatching(/Not going back\s+hv1[\s\S]*sudo update-grub/));
    expect(texts).toContainEqual(expect.stringContaining('will be missed for hv1 and hv2'));
  });

  it.each([
    [/no older kernel/, {}, { kernels: [BAD] }],
    [/cannot be unpacked/, {}, { truncatedInitramfs: GOOD }],
    [/lacks UPDATEDEFAULT=yes/, {}, { setup: { grubby: 'without UPDATEDEFAULT' } }],
    [/only the option setKernel/i, { nextKernel: 'uname -r' }, {}],
    [/exit code 1/, { setKernel: [{ on: '{{ machine }}', run: ['false', '{{ kernel }}'] }] }, {}],
    [
      /another setting overrides/,
      { setKernel: [{ on: '{{ machine }}', run: ['true', '{{ kernel }}'] }] },
      {},
    ],
  ])('blocks a host, and says %s', { tags: 'quick' }, async (why, options, state) => {
    await using site = await openBadKernelSite({ options });
    Object.assign(site.world.named('hv1'), state);
    site.world.changed();
    await site.goBack();

    expect([site.next(), await site.statusOf()]).toMatchObject([
      [BAD],
      { label: 'blocked', why: expect.stringMatching(why) },
    ]);
  });
});

it('refuses anything but a known kernel, and completes one without its flavour', async () => {
  await using site = await openBadKernelSite();

  await expect(site.goBack({}, 'update qemu 1:7.2')).rejects.toThrow('install the previous version');
  await expect(site.goBack({}, '6.1.0-5')).rejects.toThrow(`The known kernels are ${BAD}`);
  await expect(site.goBack({}, `${BAD} ${GOOD}`)).rejects.toThrow('not the release of a kernel');
  for (const typed of ['6.1.0-51', `linux-image-${BAD}`])
    expect((await site.goBack({}, typed)).options).toMatchObject({ goBack: { kernel: BAD } });
});

it('gives pins by hand no ring, and asks to remove them only once a corrected kernel is on offer', async () => {
  await using site = await openBadKernelSite({ hypervisors: 2 });
  await stop(site, kernelBreaker(BAD));
  for (const host of site.hosts) host.pinnedKernel = GOOD;
  site.world.changed();

  await site.night();
  expect([site.running(), (await site.statusOf()).obstacles]).toMatchObject([
    [GOOD, GOOD],
    [{ who: 'nobody' }],
  ]);

  site.offer(CORRECTED);
  await site.night();
  expect((await site.statusOf()).obstacles).toMatchObject([
    { code: 'kernel-pinned', who: 'operator', nextStep: expect.stringContaining(CORRECTED) },
  ]);
  expect(site.next()).toEqual([GOOD, GOOD]);
});

it('marks a host that would boot a stopped kernel, and pins it without a reboot', async () => {
  await using site = await openBadKernelSite({ onBad: 0 });
  site.world.named('hv1').kernels = [GOOD, BAD];
  site.world.changed();
  await stop(site, kernelBreaker(BAD));
  await site.dryRun();
  expect(markKernel(await site.statusOf())).toBe(
    `${shortRelease(GOOD)} (boots the stopped ${shortRelease(BAD)} next)`,
  );

  await site.goBack();
  await site.night();

  expect([markKernel(await site.statusOf()), site.next(), site.hosts[0]?.boots]).toEqual([
    shortRelease(GOOD),
    [GOOD],
    0,
  ]);
});

it('reports a withdrawn kernel once, and calls all hosts patched when they are back', {
  tags: 'quick',
}, async () => {
  await using site = await openBadKernelSite({ hypervisors: 2, onBad: 1 });
  await site.pass(DAY_MS);
  site.offer(GOOD);
  await site.night();
  await site.night();
  const mails = (await site.mails()).filter(({ subject }) => subject.includes('withdrawn'));
  expect(mails).toMatchObject([
    { text: expect.stringMatching(/running\son\shv1\.[\s\S]*go-back 6.1.0-51-amd64/) },
  ]);

  await site.goBack();

  expect([site.running(), (await site.view()).hypervisors]).toMatchObject([
    [GOOD, GOOD],
    [
      { patched: true, obstacles: [] },
      { patched: true, obstacles: [] },
    ],
  ]);
});

it('warns of a GRUB that ignores grubby, and blocks only that host until it is cured', async () => {
  await using site = await openBadKernelSite({ hypervisors: 2, onBad: 0 });
  const host = Object.assign(site.world.named('hv1'), { setup: { grubby: 'ignored' } });
  site.world.changed();
  expect(itemsOf(await site.dryRun(), 'boot-loaders')).toMatchObject([{ facts: { hypervisors: ['hv1'] } }]);

  await site.night();
  await paste(site, `grubby --set-default /boot/vmlinuz-${BAD}`);
  await site.night();
  expect([site.running(), host.disabled, host.boots, await listBreakers(site.engine.control)]).toEqual([
    [GOOD, BAD],
    false,
    0,
    [],
  ]);
  expect(await site.statusOf()).toMatchObject({
    label: 'blocked',
    obstacles: [{ actions: [{ command: followGrubbyCommand(BAD) }] }],
  });

  Object.assign(host, { setup: { grubby: 'followed' } });
  await site.edit({ options: { rings: [] } });
  await site.night();
  expect(site.running()).toEqual([BAD, BAD]);
});

it('gives the cause and stops no kernel if grubby names the new kernel and GRUB boots the old one', async () => {
  await using site = await openBadKernelSite({
    onBad: 0,
    setup: { grubby: 'ignored' },
    options: { maxFailed: 2 },
  });
  Object.assign(site.world.named('hv1'), { kernels: [GOOD, BAD], pinnedKernel: BAD });
  site.world.changed();

  await site.night();

  expect([(await site.statusOf()).why, await listBreakers(site.engine.control)]).toEqual([
    expect.stringContaining('lacks GRUB_DEFAULT=saved'),
    [],
  ]);
});

it('has the fleet checked when a crash has brought up the pinned kernel', async () => {
  await using site = await openBadKernelSite({ onBad: 0 });
  await site.night();
  await site.pass(12 * HOUR_MS);
  await site.goBack();
  crashHost(site.world, site.world.named('hv1'), 'reboots');
  await site.pass(HOUR_MS);
  await site.play('check-moved-servers', {});

  const due = await Array.fromAsync(outdatedCheckWatch(site.background()).findDue(site.world.now));

  expect([site.running(), due]).toMatchObject([[GOOD], [{ job: 'watch-deadline' }]]);
});

it("deletes the hand-back file of a pin that another machine's daemon has ended", async () => {
  await using site = await openBadKernelSite();
  const { id } = await site.goBack();
  await handbackIn(handbackDir(site.context().stateDir), id).write('kernel pin of hv1', ['# pinned']);
  const findDue = () => Array.fromAsync(leftoverWatch(site.background()).findDue(site.world.now));
  expect(await findDue()).toEqual([]);

  await resetBreaker(site.engine.control, { name: kernelBreaker(BAD), ...KIM }, site.context().now);
  await site.night();

  expect(await findDue()).toMatchObject([{ kind: 'delete-file' }]);
});

it.each([
  ['a host crashes', (world: World, name: string) => crashHost(world, world.named(name), 'freezes')],
  ['a guest dies', (world: World, name: string) => crashGuest(world, world.aboard(name)[0])],
])('goes on if %s on the rejected kernel during the way back', async (_, strike) => {
  await using site = await openBadKernelSite({ hypervisors: 3, each: 1, onBad: 0, options: { rings: [] } });
  const { world } = site;
  await site.night();
  let victim: SimulatedHypervisor | undefined;
  const record = world.record.bind(world);
  world.record = (event) => {
    record(event);
    if (event.what !== 'reboot asked' || victim !== undefined) return;
    victim = site.hosts.findLast(({ host }) => world.aboard(host).length > 0)!;
    strike(world, victim.name);
  };

  await site.goBack();

  expect(site.hosts.filter((host) => host !== victim).map(({ boot }) => boot.kernel)).toEqual([GOOD, GOOD]);
});

describe('after a reset', () => {
  it('waits for no correction, has the fleet checked, and previews what the next campaign does', {
    tags: 'quick',
  }, async () => {
    await using site = await openBadKernelSite({ hypervisors: 2, onBad: 1 });
    await site.goBack({ go: true, outsideWindow: true });
    const findDue = () => Array.fromAsync(outdatedCheckWatch(site.background()).findDue(site.world.now));
    const input = { name: kernelBreaker(BAD), why: 'firmware' };

    const answer = RESET_BREAKER.print(await RESET_BREAKER.run(input, site.context()), site.context(), input);

    expect(JSON.stringify(answer)).toContain('lifts the pins');
    const view = await site.view();
    expect(describeWayBack(view)).toContain('lifts the pin of hv1');
    expect(JSON.stringify([view.hypervisors, describeRule(view.rule!, view)])).not.toMatch(
      /correct|Remove that pin|missed/,
    );
    expect(await findDue()).toMatchObject([{ job: 'watch-deadline' }]);

    const { report } = await site.dryRun();
    expect(report?.headline).toContain('2 hypervisors need a reboot');
    expect((await site.view()).dueMachines.map(({ estimate }) => estimate.kind)).toEqual(['dated', 'dated']);
    expect([site.next(), await findDue()]).toEqual([[GOOD, GOOD], []]);
    await site.night();
    expect(site.hosts.filter(({ boot }) => boot.kernel === BAD).map(({ name }) => name)).toEqual(
      readColumn(report!.sheet!, 'hypervisor'),
    );
  });

  it('says that a claimed host keeps its pin, and lifts that after the claim', async () => {
    await using site = await openBadKernelSite();
    await site.goBack();
    await CLAIM_HYPERVISOR.run({ hypervisor: 'hv1', until: '1d', reason: 'dump' }, site.context());
    await resetBreaker(site.engine.control, { name: kernelBreaker(BAD), ...KIM }, site.context().now);

    await site.night();
    expect([site.next(), await site.statusOf()]).toMatchObject([[GOOD], { patched: true, obstacles: [] }]);
    expect(await askWhy(site, 'hv1')).toContain('The first campaign after the claim lifts that pin.');

    await site.night();
    expect([site.next(), site.hosts[0]?.boots]).toEqual([[BAD], 0]);
  });
});

it('previews the restarts that it calls off, and tells owners and operators before the window', async () => {
  await using site = await openBadKernelSite({
    hypervisors: 1,
    gpus: [1],
    onBad: 1,
    options: { rings: [], owners: { otherwise: 'restart', noticeHours: 24 } },
  });
  await site.night();
  await site.pass(12 * HOUR_MS);
  const earlier = (await site.mails()).length;

  expect(itemsOf(await site.goBack({}), 'called-off')).toMatchObject([{ facts: { servers: ['gpu1-s1'] } }]);
  expect(await site.mails()).toHaveLength(earlier);
  await site.goBack({ go: true, reason: 'hosts crash' });

  const mails = await site.mails();
  expect(mails.filter(({ subject }) => subject.includes('called off'))).toHaveLength(1);
  expect(mails.filter(({ subject }) => subject.endsWith(`Going back from kernel ${BAD}`))).toMatchObject([
    { text: expect.stringMatching(/rejected by .*hosts crash/) },
  ]);
});

it('says that a disabled host and a claimed one still run the rejected kernel', async () => {
  await using site = await openBadKernelSite({ hypervisors: 3, onBad: 2 });
  Object.assign(site.world.named('hv1'), { disabled: true, reason: 'disk swap' });
  site.world.changed();
  await site.goBack({ go: true, reason: 'hosts crash' });
  await CLAIM_HYPERVISOR.run({ hypervisor: 'hv2', until: '1d', reason: 'dump' }, site.context());
  await site.dryRun();

  const view = await site.view();
  expect(JSON.stringify((await site.statusOf()).obstacles)).toContain(`on the rejected kernel ${BAD}`);
  expect(JSON.stringify(waitingForOthersSection(view))).toMatch(/hv2.*still running the rejected kernel/);
  expect(await askWhy(site, 'hv2')).toMatch(/hv2 is planned.*rejected by .*hosts crash/);
  expect(describeWayBack(view)).toContain('and 2 more will need it after going back');
});
