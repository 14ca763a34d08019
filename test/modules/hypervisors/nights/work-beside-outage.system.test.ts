/** Campaigns respect outages and maintenances. On the real daemon in simulated time. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { FORECASTS } from '../../../../src/modules/hypervisors/tables/forecasts.ts';
import { OWNER_NOTICES } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { openRackSite } from '../../../support/campaigns/rack-site.ts';

const KERNEL = '6.1.0-30-amd64';
const OLD = ['HW_CPU_X86_AVX2'];

/** By default, hv1 to hv3 are too full to take each other's servers. hv4 is empty, and has a newer CPU. */
function openFullSite(patchWithin: string, serverGib = 80) {
  const hypervisors = ['hv1', 'hv2', 'hv3', 'hv4'].map((name) => ({
    name,
    vcpus: 96,
    ramMb: 131_072,
    diskGb: 3000,
    cpu: name === 'hv4' ? [...OLD, 'HW_CPU_X86_AVX512F'] : OLD,
  }));
  const servers = [
    ['db', 'hv1', serverGib],
    ['b', 'hv2', serverGib],
    ['c', 'hv3', serverGib],
    ['idle', 'hv3', 1],
  ] as const;
  const fleet = {
    hypervisors,
    servers: servers.map(([id, hypervisor, gib]) => ({
      id,
      hypervisor,
      vcpus: 2,
      ramMb: gib * 1024,
      diskGb: 10,
    })),
  };
  const campaign = { armed: true, schedule: '30 22 * * *' };
  return openRackSite({
    fleet,
    campaign,
    rules: { install: 'needed', rings: [], owners: {} },
    more: { patchWithin },
  });
}

type Site = Awaited<ReturnType<typeof openFullSite>>;
const needs = async (site: Site) => (await site.status()).needs.map(({ headline }) => headline);

it.for([
  ['14d', false],
  ['3d', true],
] as const)(
  'keeps servers off a host that they could not leave, with a deadline of %s',
  async ([within, isLate]) => {
    const site = await openFullSite(within);
    await site.drain('hv4,');
    site.world.named('hv1').packages = { mirror: { kernel: KERNEL } };

    await site.passUntil(site.world.now + 12 * HOUR_MS);

    expect([site.running(['hv1']), (await site.rows()).map(({ name }) => name)]).toEqual([['db'], ['hv4']]);
    expect((await needs(site)).length > 0).toBe(isLate);
    expect(site.subjects().some((subject) => subject.includes('deadline'))).toBe(isLate);
    const mail = site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');
    expect(mail).toContain(isLate ? 'are in the outage of hv4' : 'Saturday night hv1, hv2 and hv3');
  },
);

it('raises no alarm for a host in maintenance that does not answer, nor after its return', async () => {
  const site = await openFullSite('14d', 8);
  const end = site.world.now + DAY_MS;
  await site.drain('hv4', { from: undefined, until: new Date(end).toISOString(), outsideWindow: true });
  site.switchOff(['hv4']);

  await site.passUntil(end - HOUR_MS);
  expect(await needs(site)).toEqual([]);
  site.switchOn(['hv4']);
  await site.passUntil(end + HOUR_MS);

  expect([await site.stages(), await needs(site)]).toEqual([[], []]);
  expect(
    site
      .mailsToOperators()
      .map(({ text }) => text)
      .join(),
  ).not.toMatch(/SSH|could not be checked/);
});

it('renews the forecast once a shutdown has used up the notice of a restart', async () => {
  const site = await openFullSite('14d');
  const { world, engine } = site;
  await site.drain('hv4');
  await site.passUntil(world.now + 12 * HOUR_MS);
  const { id } = site.servers().find(({ name }) => name === 'db')!;
  const nights = { from: world.now + DAY_MS, until: world.now + 3 * DAY_MS };
  const value = {
    email: 'alice@example.org',
    by: 'user',
    at: world.now,
    run: 'campaign',
    receipt: 'mail',
    entry: { kind: 'restart', cause: 'device', server: { id, name: 'db' }, ...nights },
    work: { kind: 'reboot', hypervisor: 'hv1' },
    restart: { hypervisor: 'hv1', receipt: 'mail', ...nights },
  } as const;
  await engine.control.setRow({ table: OWNER_NOTICES, key: id, value }, { by: 'kim', why: 'a test' });
  const [from, until] = [1, 5].map((hours) => new Date(world.now + hours * HOUR_MS).toISOString());

  await site.drain('hv1', { from, until, reason: 'A cable', ignoreLimits: true });
  await site.pass(HOUR_MS);

  const stoppedAt = (await site.rows()).find(({ name }) => name === 'hv1')!.servers[id]!.off!.at;
  const forecast = await engine.control.row(FORECASTS, 'reboot-hypervisors');
  expect(Date.parse(forecast!.at)).toBeGreaterThanOrEqual(stoppedAt);
});
