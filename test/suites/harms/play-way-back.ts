/** Plays the way back from each harm of a kernel. The operator types `go-back` once, and otherwise only repairs. */

import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { CAMPAIGN_JOB } from '../../../src/modules/hypervisors/names/jobs.ts';
import { nextKernelOf } from '../../../src/simulation/cloud/hosts/boot-loader.ts';
import { cutPower, powerOn } from '../../../src/simulation/cloud/power.ts';
import { actAsOwner } from '../../support/campaigns/owner-actions.ts';
import { Agenda } from '../promises/agenda.ts';
import { kernelRelease } from '../promises/site/layout.ts';
import type { Site } from '../promises/site/site.ts';
import type { HarmCell, Outcome } from './cells.ts';
import { HARMS, type Harm } from './harms.ts';
import { countGuests, expose } from './play.ts';
import { USUAL_RINGS } from './rings.ts';
import { isPatched, openSmallSite, passNight, publish, readStops, type Trace } from './small-site.ts';

export const WAY_BACK_CELLS = (Object.keys(HARMS) as HarmCell['harm'][]).map(
  (harm) => ({ sequel: 'the way back', harm }) as const,
);

const MOST_NIGHTS = 7;

/** The harm reaches the second kind, so that sound hosts have to go back too. */
export async function playWayBack({ harm }: Pick<HarmCell, 'harm'>, trace: Trace): Promise<Outcome> {
  const { onlyOn: kind = 'zen' }: Harm = HARMS[harm];
  const way = kind === 'gpu' ? 'announced restarts' : 'a campaign';
  const cell = {
    harm,
    way,
    reach: 'one kind',
    update: 'a kernel',
    network: 'OVN',
    victims: 'all guests',
    onset: 'at once',
    rings: USUAL_RINGS,
  } as const;
  const pools = [
    { kind: 'intel', hosts: 2, guestsOnEach: 1 },
    { kind, hosts: harm === 'guests cannot migrate' ? 5 : 3, guestsOnEach: countGuests(cell) },
  ] as const;
  await using site = await openSmallSite(pools, cell.network, trace);
  const agenda = new Agenda(site);
  async function passUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (let night = 0; night < MOST_NIGHTS && !(await isDone()); night += 1) await passNight(site, agenda);
  }
  site.settings.jobs[CAMPAIGN_JOB].schedule = '30 22 * * *';
  await publish(site, 'a kernel');
  await site.reload();
  const bad = kernelRelease(site.archive.newest.kernel);
  const hits = expose(site, agenda, cell, (name) => nextKernelOf(site.world.named(name)) === bad);
  await passUntil(async () => (await readStops(site)).some(({ name }) => name === `kernel ${bad}`));

  const failed = (
    await site.readJson<{ hypervisors: { name: string }[] }>('/hypervisors?state=failed')
  ).hypervisors.map(({ name }) => name);
  const hung = /hang|port|do not boot/.test(harm) ? hits : [];
  const listOnBad = () =>
    site
      .hosts()
      .filter(({ boot, power }) => power === 'on' && boot.kernel === bad)
      .map(({ name }) => name);
  const drainable = listOnBad().filter(
    (name) => !name.startsWith('gpu') && !failed.includes(name) && hung.every(({ host }) => host !== name),
  );
  await site.ask('POST', `/kernels/${bad}/go-back`, { go: true });
  await agenda.passUntil(site.world.now + HOUR_MS);
  await site.show(['show', CAMPAIGN_JOB]);
  await passNight(site, agenda);
  await site.show(['status']);
  const late = listOnBad().filter((name) => drainable.includes(name));

  await repair(
    site,
    failed,
    hung.flatMap(({ guests }) => guests),
  );
  await publish(site, 'a kernel');
  const listUnpatched = () => site.hosts().filter(({ name, disabled }) => disabled || !isPatched(site, name));
  await passUntil(async () => listUnpatched().length === 0 && (await readStops(site)).length === 0);
  await site.show(['status']);
  const stops = (await readStops(site)).map(({ name }) => name);
  return {
    cost: `${drainable.length - late.length} hosts back in one night, ${failed.length} resumed`,
    stops,
    faults: [
      ...(hits.length === 0 || drainable.length === 0 ? ['there was nothing to go back from'] : []),
      ...late.map((name) => `${name} was not back after one night`),
      ...listUnpatched().map(({ name }) => `${name} is not in service with the corrected kernel`),
      ...stops.map((name) => `"${name}" has stayed open`),
    ],
  };
}

/** Does what the report of the command has left to people. */
async function repair(site: Site, failed: readonly string[], hungGuests: readonly string[]): Promise<void> {
  const { world } = site;
  Object.assign(world.state.faults, { reboots: {}, guests: {} });
  for (const id of hungGuests) actAsOwner(world, id, 'stop');
  for (const host of site.hosts().filter(({ name, power }) => failed.includes(name) || power !== 'on')) {
    // A choice at the console holds for one boot.
    if (host.power !== 'on' && failed.includes(host.name)) host.pinnedKernel = host.kernels.at(-2);
    cutPower(world, host);
    powerOn(world, host);
  }
  await site.passUntil(world.now + HOUR_MS);
  for (const host of site.hosts()) host.pinnedKernel = undefined;
  for (const name of failed) await site.type(['resume', name]);
}
