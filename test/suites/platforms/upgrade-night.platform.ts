/** An earlier release leaves a night half done, a hypervisor that waits for an owner, and an outage with servers off. */
import { beforeAll, describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { APPROVE_RUN } from '../../../src/core/actions/approve.ts';
import { WAITING_HYPERVISORS } from '../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { cutPower, powerOn } from '../../../src/simulation/cloud/power.ts';
import { openDaemonSite, type Product } from '../../support/campaigns/daemon-site.ts';
import { listMaintenances } from '../../support/list-maintenances.ts';
import { hasCommit, loadRelease, releasesFrom } from './upgrade/release.ts';

type Site = Awaited<ReturnType<typeof openDaemonSite>>;

/** hv1 loses its power, and hv2 has a server whose owner must be asked. */
const [DARK, WAITING, ...OTHERS] = ['hv1', 'hv2', 'hv3', 'hv4', 'hv5', 'hv6'] as const;
const OUTAGE = {
  hypervisor: DARK,
  reason: 'The power is cut',
  from: '2027-01-15 21:00',
  until: '2027-01-16 08:00',
  stopServers: true,
};

function at(day: number, time: string): number {
  return Date.parse(`2027-01-${day}T${time}Z`);
}

function listServers(site: Site, what: 'guest stopped' | 'guest started'): string[] {
  return site.events(what).map(({ server }) => site.world.server(server)!.name);
}

function listHosts(site: Site, what: 'booted' | 'uncordoned'): string[] {
  return site
    .events(what)
    .map(({ hypervisor }) => hypervisor)
    .toSorted();
}

const MOMENTS: [string, (site: Site) => boolean][] = [
  ['a migration', (site) => site.events('booted').length > 0 && site.disabled().includes('hv4')],
  ['a reboot', (site) => site.events('reboot asked').length === 2],
];

describe.each(releasesFrom('0.11.0'))(
  'after an upgrade from %s (needs its commit in the git history)',
  (_, commit) => {
    let earlierRelease: Product;

    beforeAll(async () => {
      if (hasCommit(commit)) earlierRelease = await loadRelease(commit);
    });

    /** Plays until the campaign of Friday night begins. */
    async function openDarkSite(): Promise<Site> {
      const options = {
        hosts: [WAITING, ...OTHERS],
        limit: 10,
        rings: [],
        canary: false,
        owners: { ask: true, noticeHours: 1, gatherMinutes: 0 },
      };
      const jobs = {
        'drain-hypervisor': { armed: true },
        'reboot-hypervisors': { armed: true, window: 'nightly', schedule: '30 22 * * fri,sat', options },
      };
      const site = await openDaemonSite({ hosts: 6, gpuNodes: [DARK], jobs, earlierRelease });
      const { world, engine } = site;
      for (const host of [DARK, WAITING])
        world.server(`web-${host}-0`)!.metadata['nightshift:owner'] = `owner@${host}.example`;
      world.server(`web-${WAITING}-0`)!.metadata['nightshift:drain'] = 'ask';
      const trigger = { kind: 'cli', by: 'kim' } as const;
      await engine.create({ job: 'drain-hypervisor', options: OUTAGE, trigger, acting: true });
      while (world.now < at(15, '18:00')) {
        await site.pass(10 * MINUTE_MS);
        await site.skip(230 * MINUTE_MS);
      }
      await site.pass(at(15, '21:05') - world.now);
      cutPower(world, world.named(DARK));
      await site.pass(at(15, '22:30') - world.now);
      return site;
    }

    it.skipIf(!hasCommit(commit)).for(MOMENTS)(
      'ends the night, the wait and the outage, and repeats nothing, if the upgrade comes during %s',
      async ([, hasCome]) => {
        const site = await openDarkSite();
        const { world } = site;
        const readWaits = async () => Object.fromEntries(await site.engine.control.rows(WAITING_HYPERVISORS));
        while (!hasCome(site) && world.now < at(16, '01:00')) await site.skip(MINUTE_MS / 12);
        const waits = await readWaits();
        expect(site.patched()).toHaveLength(1);
        expect([Object.keys(waits), listServers(site, 'guest stopped')]).toEqual([[WAITING], ['web-hv1-0']]);
        const mailsBefore = site.mailsToOperators().length;

        await site.reload({});
        await site.pass(at(16, '07:55') - world.now);
        expect([site.patched(), site.disabled()]).toEqual([OTHERS, [DARK, WAITING]]);

        powerOn(world, world.named(DARK));
        await site.pass(HOUR_MS);
        expect([site.disabled(), listServers(site, 'guest started')]).toEqual([[WAITING], ['web-hv1-0']]);

        const key = `stop ${world.server('web-hv2-0')!.id}`;
        await APPROVE_RUN.run({ id: waits[WAITING]!.run, key, answer: 'yes', why: '' }, site.asOperator());
        await site.pass(HOUR_MS / 2);
        await site.skip(at(16, '21:55') - world.now);
        await site.pass(5 * HOUR_MS);

        const all = [DARK, WAITING, ...OTHERS];
        for (const what of ['booted', 'uncordoned'] as const)
          expect(listHosts(site, what), what).toEqual(all);
        for (const what of ['guest stopped', 'guest started'] as const)
          expect(listServers(site, what), what).toEqual(['web-hv1-0', 'web-hv2-0']);
        expect([await readWaits(), await listMaintenances(site.engine)]).toEqual([{}, []]);
        expect([await site.openBreakers(), (await site.status()).needs]).toEqual([[], []]);
        expect(await site.engine.runs.list({ state: 'failed' })).toEqual([]);
        expect(site.mailsToOwners().map(({ subject }) => subject)).toEqual([
          expect.stringContaining('web-hv1-0 will be off'),
          expect.stringContaining('May we restart'),
          expect.stringContaining('web-hv1-0 is running again'),
          expect.stringContaining('web-hv2-0 is running again'),
        ]);
        expect(
          site
            .mailsToOperators()
            .slice(mailsBefore)
            .map(({ subject }) => subject),
        ).toEqual([
          expect.stringContaining('4 hypervisors patched, nothing to do'),
          expect.stringContaining('hv1 is back'),
          expect.stringContaining('1 hypervisor patched, nothing to do'),
        ]);
      },
    );
  },
);
