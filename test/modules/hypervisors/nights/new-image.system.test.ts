/** A new QEMU in the containers of all hosts gets its trial, its stop and its way out, with the settings of `init`. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { afflictGuest } from '../../../../src/simulation/cloud/guest-life.ts';
import {
  deployImage,
  doLater,
  listen,
  openSmallSite,
  passNight,
  publish,
  readStops,
} from '../../../suites/harms/small-site.ts';
import { WAYS_IN } from '../../../suites/harms/ways-in.ts';
import { Agenda } from '../../../suites/promises/agenda.ts';
import { logged } from '../../../suites/promises/checker/check.ts';
import { qemuVersion } from '../../../suites/promises/site/archive.ts';
import { CAMPAIGN, suggestedJobs } from '../../../suites/promises/site/settings.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const [OLD, BAD, CORRECTED] = [18, 19, 20];
const STOP = `update container/qemu ${qemuVersion(BAD)}`;
const DEFRAGMENT = 'defragment-hypervisors';

/** Six hosts with two guests each. A guest hangs six hours after it has arrived on the bad QEMU. */
async function openSite() {
  const site = await openSmallSite([{ kind: 'intel', hosts: 6, guestsOnEach: 2 }], 'OVN', () => {});
  const { world } = site;
  const agenda = new Agenda(site);
  site.settings.jobs[CAMPAIGN].schedule = '30 22 * * *';
  site.settings.jobs['drain-hypervisor'] = { armed: true };
  deployImage(site, OLD);
  await site.reload();
  const isOn = (id: string, qemu: number) => world.server(id)?.domain?.qemu === qemuVersion(qemu);
  listen(site, (event) => {
    if (event.what !== 'moved') return;
    doLater(site, agenda, 6 * HOUR_MS, () => {
      if (isOn(event.server, BAD)) afflictGuest(world, world.server(event.server)!, { what: 'guests hang' });
    });
  });
  return Object.assign(site, {
    agenda,
    async passNights(count: number) {
      for (let night = 0; night < count; night += 1) await passNight(site, agenda);
    },
    guestsOn: (qemu: number) => site.servers().filter(({ id }) => isOn(id, qemu)),
    stops: async () => (await readStops(site)).map(({ name }) => name),
    reboots: () => logged(site, 'reboot asked').length,
  });
}

it('stops a bad image after the guests of two hosts, and not the kernel of two days before', async () => {
  await using site = await openSite();
  await publish(site, 'a kernel');
  await site.passNights(3);
  expect(site.reboots()).toBe(6);

  deployImage(site, BAD);
  await site.passNights(2);

  expect([await site.stops(), site.reboots()]).toEqual([[STOP], 8]);
  expect(await site.show(['status'])).toContain('deploy the previous image');

  // Without the rule, nobody is advised to add it, which would move more guests to the stopped QEMU.
  site.settings.patchWithin = undefined;
  await site.reload();
  expect(JSON.stringify(await site.readJson('/hypervisors'))).not.toContain('older-guests');
});

it('tries an image at a site without a standing rule, where it leaves hosts unpatched but not due', async () => {
  await using site = await openSite();
  async function listVerdicts() {
    type Row = { patched: boolean; obstacles: { code: string }[] };
    const { hypervisors } = await site.readJson<{ hypervisors: Row[] }>('/hypervisors');
    return hypervisors.map(({ patched, obstacles }) => [patched, obstacles.map(({ code }) => code)]);
  }
  site.settings.patchWithin = undefined;
  await site.reload();
  deployImage(site, BAD);
  await site.passNights(1);
  expect(site.reboots()).toBe(0);
  expect(await listVerdicts()).toEqual(Array.from({ length: 6 }, () => [false, ['older-guests']]));

  await publish(site, 'a kernel');
  await site.passNights(2);

  expect(await site.stops()).toContain(STOP);
  expect(site.reboots()).toBe(2);
  expect((await listVerdicts()).flat(2)).not.toContain('older-guests');
});

it('stops both if a kernel and an image are untried, and neither if both are good', async () => {
  for (const [qemu, stops, reboots] of [
    [BAD, ['kernel', 'update'], 2],
    [CORRECTED, [], 6],
  ] as const) {
    await using site = await openSite();
    await site.agenda.passUntil(site.world.now + HOUR_MS);
    await publish(site, 'a kernel');
    deployImage(site, qemu);
    await site.passNights(2);

    const stopped = (await site.stops()).map((name) => name.replace(/ .*/, '')).toSorted();
    expect([stopped, site.reboots()]).toEqual([stops, reboots]);
  }
});

it('counts a host whose guests are restarted for the rings of an image, and stops the image if they do not boot', async () => {
  await using site = await openSmallSite([{ kind: 'gpu', hosts: 3, guestsOnEach: 1 }], 'OVN', () => {});
  const agenda = new Agenda(site);
  WAYS_IN['hosts that have waited'].prepare(site);
  deployImage(site, BAD);
  await site.reload();
  listen(site, (event) => {
    if (event.what === 'guest started')
      (site.world.state.faults.guests ??= {})[event.server] = { what: 'guests do not boot' };
  });

  for (let night = 0; night < 4; night += 1) await passNight(site, agenda);

  expect((await readStops(site)).map(({ name }) => name)).toEqual([STOP]);
  expect(logged(site, 'reboot asked')).toHaveLength(2);
});

it('lets defragmentation empty only the hosts of the first ring, and counts them for it', async () => {
  await using site = await openSite();
  await site.passNights(1);
  Object.assign(site.settings.jobs[CAMPAIGN], { schedule: undefined });
  const options = { wanted: 'max', iterations: 100 };
  site.settings.jobs[DEFRAGMENT] = {
    ...suggestedJobs()[DEFRAGMENT],
    schedule: '0 22 * * *',
    armed: true,
    options,
  };
  await site.reload();
  deployImage(site, CORRECTED);
  const sources = () => new Set(logged(site, 'moved').map(({ from }) => from));

  await site.passNights(1);
  expect(sources().size).toBe(2);

  site.settings.jobs[CAMPAIGN].schedule = '30 22 * * *';
  await site.reload();
  await site.passNights(1);
  expect(site.guestsOn(CORRECTED)).toHaveLength(12);
});

it("refuses a person's drain onto a stopped image, unless it ignores the limits", async () => {
  await using site = await openSite();
  await site.passNights(1);
  deployImage(site, BAD);
  await site.passNights(1);
  const exposed = new Set(site.guestsOn(BAD).map(({ host }) => host));
  const { name, host } = site
    .hosts()
    .find(({ host }) => site.world.aboard(host).length > 0 && !exposed.has(host))!;
  const drain = { until: '3h', reason: 'a disk is failing', outsideWindow: true, go: true, attended: true };

  const aboard = site.world.aboard(host).length;
  await site.ask('POST', `/drains/${name}`, drain);
  await site.agenda.passUntil(site.world.now + HOUR_MS);
  const { runs } = await site.readJson<{ runs: { id: string }[] }>('/runs?job=drain-hypervisor');
  expect(await site.read(`/api/v1/runs/${runs[0]!.id}`)).toContain('add --ignore-limits');
  expect(site.world.aboard(host)).toHaveLength(aboard);

  await site.ask('POST', `/drains/${name}`, { ...drain, ignoreLimits: true, go: false });
  await site.agenda.passUntil(site.world.now + HOUR_MS);
  const later = await site.readJson<{ runs: { id: string }[] }>('/runs?job=drain-hypervisor');
  const preview = await site.read(`/api/v1/runs/${later.runs.find(({ id }) => id !== runs[0]!.id)!.id}`);
  await site.ask('POST', `/drains/${name}`, { ...drain, ignoreLimits: true });
  await site.agenda.passUntil(site.world.now + HOUR_MS);

  expect([await site.stops(), site.world.aboard(host)]).toEqual([[STOP], []]);
  expect(preview).toContain('that version is stopped');
});

it('moves the guests off a stopped QEMU once the old image is back, and ends the stop after a corrected one', async () => {
  await using site = await openSite();
  await site.passNights(1);
  deployImage(site, BAD);
  const [spared, ...hung] = await site.passNights(1).then(() => site.guestsOn(BAD));
  // This guest has recovered, but still runs the stopped QEMU.
  delete spared!.domain!.ailment;
  await site.passNights(1);
  expect([await site.stops(), site.reboots()]).toEqual([[STOP], 2]);

  deployImage(site, OLD);
  for (const { id } of hung) actAsOwner(site.world, id, 'delete');
  await site.agenda.passUntil(site.world.now + DAY_MS);
  expect([await site.stops(), site.reboots(), site.guestsOn(BAD)]).toEqual([[STOP], 3, []]);

  deployImage(site, CORRECTED);
  await site.passNights(3);
  expect([await site.stops(), site.guestsOn(CORRECTED).length]).toEqual([[], site.servers().length]);
});
