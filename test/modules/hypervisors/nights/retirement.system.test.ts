/** Hypervisors are retired with `drain --by`, on the real daemon in simulated time. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { cancelMaintenance } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { reboot } from '../../../../src/simulation/cloud/power.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { on, RACK } from '../../../support/campaigns/rack-site.ts';
import { openRetirementSite } from '../../../support/campaigns/retirement-site.ts';

type Site = Awaited<ReturnType<typeof openRetirementSite>>;

const READY = 'gen2018 is retired, and ready to be switched off';
const NEEDS_HELP = 'The retirement of gen2018 needs your help before Sat 16 Jan';
const AT_ONCE = { by: '2h', ignoreLimits: true, outsideWindow: true };

function listMoved(site: Site): string[] {
  return site
    .events('moved')
    .map(({ server }) => site.world.server(server)!.name)
    .toSorted();
}

async function historyOf(site: Site, host: string): Promise<string[]> {
  const answer = await explainSubject(site.engine, host, site.asOperator());
  return answer!.history!.map(({ text }) => text);
}

it.for([
  ['one host at a time', {}],
  ['with `parallel`', { parallel: { hypervisors: 2, perZone: 2, perRack: 2, servers: 2 } }],
] as const)('moves each server once from Intel to AMD, after one notice, %s', async ([, rules]) => {
  const site = await openRetirementSite({ rules });
  site.server('db-2').locked = true;
  expect(await site.retire()).toMatchObject({ state: 'succeeded' });

  await site.passUntil(on(13, '09:00'));
  expect([site.on('hv1'), site.on('hv2'), site.disabled()]).toEqual([['web-1', 'web-2'], ['idle'], RACK]);
  expect(site.ownersSubjects()).toEqual(['Your server db-1 will be restarted on Thu 14 Jan 2027']);
  await site.passUntil(on(14, '21:55'));
  expect([site.running(RACK), await site.needs()]).toEqual([['db-1', 'db-2'], []]);
  await site.passUntil(on(15, '09:00'));
  expect(await site.stages()).toEqual(['ready', 'draining']);
  reboot(site.world, site.world.named('hv3'));
  await site.passUntil(on(16, '12:10'));

  expect(listMoved(site)).toEqual(['db-1', 'idle', 'web-1', 'web-2']);
  expect([site.running(), site.on('hv4')]).toEqual([['db-1', 'db-2', 'web-1', 'web-2'], ['db-2']]);
  expect([site.disabled(), site.events('uncordoned')]).toEqual([RACK, []]);
  expect(site.ownersSubjects().slice(1)).toEqual(['Your server db-1 is running again']);
  expect(site.subjects()).toEqual([NEEDS_HELP, 'The retirement of gen2018 is not finished']);
  expect(await site.needs()).toEqual(['The retirement of hv4 needs attention']);
});

it('gives a server no date of a reboot that was forecast before the retirement of its host', async () => {
  const site = await openRetirementSite({ campaign: { schedule: '30 22 * * *', window: 'nightly' } });
  await site.engine.create({
    job: 'reboot-hypervisors',
    options: {},
    trigger: { kind: 'cli' },
    acting: false,
  });
  await site.skip(MINUTE_MS);
  const why = async () => JSON.stringify(await explainSubject(site.engine, 'db-1', site.asOperator()));
  expect(await why()).toContain('should be rebooted by');

  await site.retire();

  expect(await why()).toMatch(/^(?!.*should be rebooted by).*retirement of/);
});

it('moves each server once if the daemon dies at every step', async () => {
  const site = await openRetirementSite();
  site.killAtEachStep();
  await site.retire(AT_ONCE);
  await site.passUntil(site.world.now + HOUR_MS);

  expect(listMoved(site)).toEqual(['db-1', 'db-2', 'idle', 'web-1', 'web-2']);
  expect([await site.stages(), site.subjects()]).toEqual([['ready', 'ready'], [READY]]);
  expect(site.ownersSubjects()).toEqual([
    '2 of your servers will be restarted on Tue 12 Jan 2027',
    '2 of your servers are running again',
  ]);
});

it('reports a cold migration that fails twice at once, and tries it again when the command is repeated', async () => {
  const site = await openRetirementSite();
  const { api } = site.world.state.faults;
  api.push({
    service: 'compute',
    method: 'POST',
    path: `/v2.1/servers/${site.server('idle').id}/action`,
    answer: 400,
  });
  await site.retire();
  await site.passUntil(on(13, '01:00'));
  expect(site.subjects()).toEqual([NEEDS_HELP]);
  expect(site.mailsToOperators()[0]!.text).toContain('idle has failed its cold migration twice.');

  api.splice(0);
  await site.retire({ outsideWindow: true });
  await site.passUntil(on(13, '01:30'));
  expect(site.on('hv2')).toEqual(['idle']);
});

it('calls no host ready on which libvirt has a domain, and enables hosts only for `undrain`', {
  tags: 'quick',
}, async () => {
  const site = await openRetirementSite();
  const { world } = site;
  const elsewhere = site.server('web-1');
  site.beforeStep(new RegExp(`^migrate ${site.server('db-1').id} `), () =>
    world.run(elsewhere, { host: world.named('hv3').host, running: false }),
  );
  await site.retire(AT_ONCE);
  await site.passUntil(world.now + 40 * MINUTE_MS);
  expect(await site.stages()).toEqual(['draining', 'ready']);
  expect((await site.rows())[0]!.hosts['hv3']!.problem).toContain('libvirt has 1 domain on the host');
  expect(await site.needs()).toEqual(['The retirement of hv3 needs attention']);

  const run = (await site.engine.runs.get((await site.rows())[0]!.run))!;
  expect(await cancelMaintenance(site.asOperator(), run, 'a mistake')).toBeUndefined();
  await site.undrain('gen2018');
  await site.pass(10 * MINUTE_MS);
  expect([site.disabled(), await site.rows()]).toEqual([[], []]);
  expect(site.subjects().at(-1)).toBe('The retirement of gen2018 is called off');
  for (const host of RACK)
    expect((await historyOf(site, host)).filter((text) => text.startsWith('kim'))).toEqual([
      'kim called off the retirement of gen2018 for this hypervisor: "as agreed".',
      expect.stringContaining('planned the retirement'),
    ]);
});

it('lends its hosts to a repair and to an outage, and gets them back disabled', {
  tags: 'quick',
}, async () => {
  const site = await openRetirementSite({ rules: { owners: false } });
  await site.retire({ by: '2027-03-31' });
  await site.passUntil(on(12, '23:00'));
  const reasons = () => RACK.map((name) => site.world.named(name).disabledReason);
  const retiring = reasons();

  site.server('db-2').metadata['nightshift:drain'] = 'stop';
  const repair = { from: undefined, until: '30m', reason: 'disk swap' };
  expect(await site.drain('hv4', repair)).toMatchObject({ state: 'succeeded' });
  expect(await site.drain('hv3', { from: '40m', until: '1h' })).toMatchObject({ state: 'succeeded' });
  await site.passUntil(on(12, '23:25'));
  expect(site.running(RACK)).toEqual([]);
  await site.passUntil(on(13, '00:40'));

  expect([site.running(RACK), reasons(), site.events('uncordoned')]).toEqual([
    ['db-1', 'db-2'],
    retiring,
    [],
  ]);
  expect([(await site.rows()).map(({ name }) => name), await site.needs()]).toEqual([['gen2018'], []]);
});

it('does not move a server that a repair has stopped, and takes the host over afterwards', {
  tags: 'quick',
}, async () => {
  const site = await openRetirementSite({ rules: { owners: false } });
  site.server('db-2').metadata['nightshift:drain'] = 'stop';
  await site.drain('hv4', { from: undefined, until: '40m', reason: 'disk swap' });
  await site.retire({ by: '2027-03-31' });
  await site.passUntil(on(12, '23:00'));

  expect([site.running(['hv4']), site.disabled(), site.events('uncordoned')]).toEqual([['db-2'], RACK, []]);
});

it('patches a host whose guests stay beyond its deadline, and keeps it disabled', async () => {
  const site = await openRetirementSite({
    campaign: { armed: true, schedule: '30 22 * * *' },
    rules: { rings: [], owners: { otherwise: 'restart', noticeHours: 1 } },
    more: { patchWithin: '2d' },
  });
  actAsOwner(site.world, site.server('db-2').id, 'stop');
  await site.retire({ by: '2027-03-31' });
  await site.passUntil(on(14, '03:00'));

  // hv4 is empty by then.
  expect(site.patched()).toEqual(['hv1', 'hv2', 'hv3']);
  expect([site.disabled(), site.running(RACK), await site.needs()]).toEqual([RACK, ['db-1'], []]);
  expect(site.events('uncordoned').filter(({ hypervisor }) => RACK.includes(hypervisor))).toEqual([]);
});

it('tells of the removal of its unpatched hosts once, and forgets their missed deadline', async () => {
  const site = await openRetirementSite({
    campaign: { armed: true, schedule: '30 22 * * *' },
    rules: { rings: [] },
    more: { patchWithin: '2d' },
  });
  await site.retire(AT_ONCE);
  await site.passUntil(on(15, '09:00'));
  expect([await site.stages(), site.patched()]).toEqual([
    ['ready', 'ready'],
    expect.not.arrayContaining(RACK),
  ]);

  for (const host of RACK) site.world.retireHypervisor(site.world.named(host));

  for (const at of [on(15, '09:15'), on(16, '09:00')]) {
    await site.passUntil(at);
    const { needs, sections, facts } = await site.status();
    expect(JSON.stringify([needs, sections, facts])).not.toMatch(/hv[34]/);
  }
  expect((await historyOf(site, 'hv3')).slice(0, 2)).toEqual([
    'The retirement of gen2018 ended.',
    'Nightshift found that it had been removed from Nova.',
  ]);
});
