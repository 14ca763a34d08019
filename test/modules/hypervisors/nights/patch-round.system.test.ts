/** Campaigns that finish: servers that will not move, GPU nodes, and the choice of targets, over several nights. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { reboot } from '../../../../src/simulation/cloud/power.ts';
import { EVERY_NIGHT, OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';
import { agreeAsOwners } from '../../../support/campaigns/people.ts';

async function open(...settings: Parameters<typeof openPatchSite>) {
  const site = await openPatchSite(...settings);
  onTestFinished(site.close);
  return site;
}

describe('a server whose live migration always fails', () => {
  const STUBBORN = 'hv1-s3';

  async function openWith(options: Parameters<typeof openPatchSite>[1]) {
    const site = await open(smallFleet({ hypervisors: 5 }), { rings: [], ...options });
    site.faults.migrations[STUBBORN] = 'fail';
    return site;
  }

  it.each([1, 2])(
    'retries a failing migration on the same night and the next, and then marks the hypervisor as blocked, with %i drains at once',
    async (hypervisors) => {
      const site = await openWith({ maxWaiting: 0, parallel: { hypervisors, perZone: hypervisors } });

      await site.passDays(1);
      expect(await site.why('hv1')).toMatch(/This was the second try$/);
      await site.passDays(1);

      expect(site.rebootNights()).toEqual({ hv2: 1, hv3: 1, hv4: 1, hv5: 1 });
      expect(await site.why('hv1')).toMatch(/campaigns now treat hv1-s3.* as a server that cannot be moved/);
      expect(site.moves().filter(({ to }) => to === 'hv1')).toEqual([]);
      expect(await site.forecast()).toMatchObject({ remaining: 1, blocked: 1, finishAt: null });
      expect((await site.mails()).filter(({ subject }) => subject.includes('keep failing'))).toEqual([]);
    },
  );

  it('uses other targets when it retries a failing migration', async () => {
    const site = await openWith({ hosts: ['hv1'] });
    site.faults.migrations['hv1-s1'] = 'fail';
    delete site.faults.migrations[STUBBORN];

    await site.passDays(1);

    const tried = site.world.state.migrations.filter(({ server }) => server === 'hv1-s1');
    expect(new Set(tried.map(({ to }) => to)).size).toBe(4);
  });

  it('if a server fails to migrate on a second night, starts waiting for it at once, and restarts it after the notice period if its owner agrees', async () => {
    const site = await openWith({ owners: { ask: true, noticeHours: 24 } });
    await site.passDays(2);
    expect(await site.why('hv1')).toMatch(/^waits: /);
    const asked = (await site.mails()).filter(({ to }) => !to.includes(OPERATOR));
    expect(asked.map(({ text }) => text)).toEqual([expect.stringContaining(STUBBORN)]);
    const report = (await site.mails()).findLast(({ to }) => to.includes(OPERATOR));
    expect(report?.text).toContain('hv1 is now disabled in Nova');

    site.world.server(STUBBORN)!.metadata['nightshift:drain'] = 'stop';
    await site.passDays(1);

    expect(site.rebootNights().hv1).toBe(3);
    expect(site.world.server(STUBBORN)).toMatchObject({ host: 'hv1', vmState: 'active' });
  });

  it('renews the forecast if the reboot fails after the wait', async () => {
    const site = await openWith({ owners: { ask: true, noticeHours: 24 } });
    await site.passDays(2);
    site.world.server(STUBBORN)!.metadata['nightshift:drain'] = 'stop';
    site.faults.reboots.hv1 = 'old kernel';

    await site.passDays(1);

    expect(await site.forecast()).toMatchObject({ remaining: 1, blocked: 1, finishAt: null });
  });

  it('counts a reboot that follows its wait in the totals of its night', async () => {
    const site = await openWith({ owners: { ask: true, noticeHours: 24 } });
    await site.passDays(2);
    await agreeAsOwners(site);

    await site.passDays(1);

    expect(site.rebootNights()).toMatchObject({ hv1: 3 });
    expect(Object.fromEntries(await site.engine.control.rows('nights'))).toEqual({
      '2027-01-11': { hypervisors: 5, rebooted: 4, left: 1 },
      '2027-01-12': { hypervisors: 5, rebooted: 0, left: 1 },
      '2027-01-13': { hypervisors: 5, rebooted: 1, left: 0 },
    });
  });

  it('reboots a hypervisor whose owners have agreed in the next campaign, and counts it in that night', async () => {
    const options = {
      limit: 7,
      rings: [],
      isolatedAggregates: ['gpu'],
      owners: { ask: true, noticeHours: 23 },
    };
    const site = await open(smallFleet({ hypervisors: 13, gpus: [1] }), options);
    await site.passDays(1);
    await agreeAsOwners(site);

    await site.passDays(1);

    expect(site.rebootNights()).toMatchObject({ gpu1: 2 });
    expect(site.patched().size).toBe(14);
    expect(await site.forecast()).toMatchObject({ remaining: 0 });
    const report = (await site.mails()).find(({ subject }) => subject.includes('night of 12 January'));
    expect(report?.subject).toContain('7 hypervisors patched');
    expect(report?.text).toContain('1 server was stopped for a reboot');
    expect(report?.text).not.toContain('Not rebooted');
  });

  it('does not wait for a server that fails to migrate if the maximum number of hypervisors is already waiting', async () => {
    const site = await open(smallFleet({ hypervisors: 5, gpus: [1] }), {
      isolatedAggregates: ['gpu'],
      waitDays: 7,
    });
    site.faults.migrations[STUBBORN] = 'fail';

    await site.passDays(2);

    expect(['gpu1', 'hv1'].map((name) => site.world.named(name).disabled)).toEqual([true, false]);
  });

  it("if a server's live migration keeps failing, notifies the owner and cold-migrates the server where that is allowed", async () => {
    const site = await openWith({ allow: { cold: true }, owners: { noticeHours: 12, otherwise: 'restart' } });

    await site.passDays(3);
    expect(await site.why('hv1')).toMatch(/it is too early to shut down or cold-migrate hv1-s3/);
    await site.passDays(1);

    expect(site.rebootNights().hv1).toBe(4);
    expect(site.world.server(STUBBORN)?.host).not.toBe('hv1');
  });

  it('tells operators of each wait that ends because the owner never replies', async () => {
    const site = await openWith({ hosts: ['hv1'], owners: { ask: true, noticeHours: 1, deadlineDays: 0.2 } });

    await site.passDays(3);

    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toHaveLength(5);
    const requests = (await site.mails()).filter(({ subject }) => subject.includes('still blocked'));
    const request = { to: [OPERATOR], text: expect.stringContaining(STUBBORN) };
    expect(requests).toMatchObject([request, request]);
  });
});

describe('a drain for which Nova finds no valid host', () => {
  const requestsIn = async (site: Awaited<ReturnType<typeof open>>) =>
    (await site.mails()).filter(({ subject }) => /your decision|cannot be drained/i.test(subject));

  it('gives up a drain after Nova finds no valid host on two nights, and asks operators once for a decision', async () => {
    const site = await open(smallFleet(), { hosts: ['hv1'], waitDays: 0.2 });
    site.faults.migrations['hv1-s2'] = 'no valid host';

    await site.passDays(2);
    const migrations = site.world.state.migrations.length;
    await site.passDays(2);

    const refusal = site.world.state.migrations.find(({ status }) => status === 'error')!;
    expect(site.moves().filter(({ at }) => at > refusal.createdAt)).toEqual([]);
    expect(new Set(site.world.state.migrations.slice(migrations).map(({ server }) => server))).toEqual(
      new Set(['hv1-s2']),
    );
    expect(await site.forecast()).toMatchObject({ remaining: 1, blocked: 1, finishAt: null });
    expect(await requestsIn(site)).toMatchObject([
      { to: [OPERATOR], text: expect.stringMatching(/hv1-s2.*No valid host.*isolatedAggregates/s) },
    ]);
    expect((await requestsIn(site))[0]?.subject).toContain('(night of ');
  });

  it('does not ask for the decision again if the same drain fails in a later run', async () => {
    const site = await open(smallFleet(), { hosts: ['hv1'], maxWaiting: 0 });
    site.faults.migrations['hv1-s2'] = 'no valid host';
    // Into the maintenance window of the third night.
    await site.passDays(2.5);
    expect(await requestsIn(site)).toHaveLength(1);

    const id = 'reboot-hypervisor~again';
    await site.engine.create({
      job: 'reboot-hypervisor',
      id,
      options: { hypervisor: 'hv1', pollMs: 10_000 },
      trigger: { kind: 'cli', by: 'operator' },
      acting: true,
    });
    await site.passDays(0.2);

    expect(await site.engine.runs.get(id)).toMatchObject({ result: { code: 'drain-keeps-failing' } });
    expect(await requestsIn(site)).toHaveLength(1);
  });

  it('stops moving servers back and forth if the free room is in an aggregate that they cannot enter', async () => {
    const { servers, ...fleet } = smallFleet({ hypervisors: 3, each: 7, gpus: [1, 1] });
    const site = await open({ ...fleet, servers: servers.slice(1) }, { maxWaiting: 0 });

    await site.passDays(3);
    const moves = site.moves().length;
    await site.passDays(2);

    expect(site.moves()).toHaveLength(moves);
    expect(await site.forecast()).toMatchObject({ remaining: 5, blocked: 5 });
    expect((await requestsIn(site)).flatMap(({ text }) => text.match(/nightshift claim hv/g))).toHaveLength(
      3,
    );
  });
});

describe('migration targets', () => {
  it('migrates servers to already rebooted hypervisors as soon as one exists', async () => {
    const site = await open(smallFleet({ hypervisors: 6 }), { limit: 2 });

    await site.passDays(3);

    const bootedAt = new Map(
      site.world.log.flatMap((one) => (one.what === 'booted' ? [[one.hypervisor, one.at]] : [])),
    );
    const twice = site.moves().filter(({ to, at }) => at < bootedAt.get(to)!);
    expect(bootedAt.size).toBe(6);
    expect(twice.map(({ from }) => from)).toEqual(['hv1', 'hv1', 'hv1']);
  });

  it('does not choose migration targets in an isolated aggregate', async () => {
    const fleet = smallFleet({ hypervisors: 3, each: 7, gpus: [1, 1, 1] });
    const site = await open(fleet, { isolatedAggregates: ['gpu'], maxWaiting: 0 });

    await site.passDays(1);

    expect(await site.why('hv1')).toMatch(/lacks .* outside gpu/);
    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toEqual([]);
  });

  /** hv1 has a server with 16 vCPUs. The others have 8 cores and allocate 64, except for `large`. */
  function overcommitted(large: readonly string[]) {
    const { hypervisors, servers, ...rest } = smallFleet({ each: 1 });
    const small = { vcpus: 8, cpuRatio: 8 };
    return {
      ...rest,
      hypervisors: hypervisors.map((one) => (large.includes(one.name) ? one : { ...one, ...small })),
      servers: servers.with(0, { ...servers[0]!, vcpus: 16 }),
    };
  }

  it('does not disable a hypervisor if Placement offers no allocation candidate for one of its servers', async () => {
    const site = await open(overcommitted(['hv1']), { hosts: ['hv1'] });

    await site.passDays(1);

    expect(await site.why('hv1')).toMatch(/Placement does not offer hv2, hv3 and hv4 for hv1-s1.*max_unit/);
    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toEqual([]);
  });

  it.each([1, 2])(
    'chooses migration targets among the allocation candidates, with %i drains at once',
    async (hypervisors) => {
      const parallel = { hypervisors, perZone: hypervisors };
      const site = await open(overcommitted(['hv1', 'hv4']), { hosts: ['hv1', 'hv2'], parallel });

      await site.passDays(1);

      const tried = site.world.state.migrations.filter(({ server }) => server === 'hv1-s1');
      expect(tried).toMatchObject([{ wanted: 'hv4', status: 'completed' }]);
    },
  );

  it('if the campaign ignores CPU generations, reports that Nova has refused a target with an older CPU', async () => {
    const { hypervisors, ...rest } = smallFleet({ each: 1 });
    const cpuOf = (name: string) => ['HW_CPU_X86_AVX2', ...(name === 'hv1' ? ['HW_CPU_X86_AVX512F'] : [])];
    const fleet = { ...rest, hypervisors: hypervisors.map((one) => ({ ...one, cpu: cpuOf(one.name) })) };
    const site = await open(fleet, { hosts: ['hv1', 'hv2'], cpuDirection: false });

    await site.passDays(1);

    expect(site.rebootNights()).toEqual({ hv2: 1 });
    expect(await site.why('hv1')).toContain('Unacceptable CPU info');
  });

  it('chooses only migration targets that have the traits that the flavor requires', async () => {
    const { hypervisors, servers, ...rest } = smallFleet();
    const traits = ['CUSTOM_LICENSED'];
    const fleet = {
      ...rest,
      hypervisors: hypervisors.with(0, { ...hypervisors[0]!, traits }),
      servers: servers.with(1, { ...servers[1]!, requiredTraits: traits }),
    };
    const site = await open(fleet, { hosts: ['hv1'] });

    await site.passDays(1);

    expect(await site.why('hv1')).toMatch(
      /^held: no other hypervisor with CUSTOM_LICENSED has .* for hv1-s2$/,
    );
  });
});

it('renews the forecast for the whole cloud after a campaign that was started by hand', async () => {
  const site = await open(smallFleet({ hypervisors: 6 }), { limit: 2 });
  await site.passCampaign({ upTo: site.world.now + DAY_MS });
  expect(await site.forecast()).toMatchObject({ remaining: 4 });

  await site.runByHand({ limit: 3, rings: [] });

  expect(await site.forecast()).toMatchObject({ remaining: 1 });
});

it('learns during a campaign that drains are quicker than estimated', async () => {
  const times = { ...EVERY_NIGHT, startBy: '01:30', backBy: '02:00' };
  const site = await open(
    smallFleet({ hypervisors: 12, each: 1 }),
    { limit: 12, rings: [], mbPerSecond: 2 },
    { times },
  );

  await site.passDays(1);

  expect(Object.keys(site.rebootNights())).toHaveLength(12);
});

describe('the wait for a GPU node', () => {
  it('mails the report when the wait begins, and then says that the owner has agreed', async () => {
    const site = await open(smallFleet({ hypervisors: 0, gpus: [1] }), {
      owners: { ask: true, noticeHours: 96 },
    });
    await site.passDays(1);

    site.world.server('gpu1-s1')!.metadata['nightshift:drain'] = 'stop';
    await site.passDays(1);

    expect((await site.mails()).filter(({ to }) => to.includes(OPERATOR))).toMatchObject([
      { text: expect.stringContaining('gpu1 is now disabled in Nova') },
    ]);
    expect(await site.why('gpu1')).toMatch(
      /has agreed to a restart, and the reboot follows the notice period/,
    );
    expect(await site.engine.runs.open()).toEqual([]);
  });

  it('starts waiting for a GPU node even if the night is too short for all drains', async () => {
    const times = { ...EVERY_NIGHT, startBy: '22:35' };
    const site = await open(smallFleet({ each: 1, gpus: [1] }), { waitDays: 7, rings: [] }, { times });

    await site.passDays(0.5);

    expect(Object.keys(site.rebootNights())).toEqual(['hv1']);
    expect(await site.why('gpu1')).toMatch(/^waits: /);
  });

  it.each<Record<string, Record<string, boolean | string>>>([
    { owners: { otherwise: 'wait' } },
    { owners: { ask: true } },
  ])(
    'stops waiting for the servers on a GPU node when an operator enables the node (options: %j)',
    async (options) => {
      const site = await open(smallFleet({ hypervisors: 0, gpus: [1, 2] }), options);
      await site.passDays(1);

      uncordon(site.world, site.world.named('gpu1'));
      await site.passDays(0.1);
      expect(await site.why('gpu1')).toMatch(/^given back: the hypervisor was enabled in the meantime/);
      await site.passDays(0.4);

      expect([...(await site.engine.control.rows('waits')).keys()]).toEqual(['gpu2']);
    },
  );

  it('stops waiting for a GPU node when an operator reboots it', async () => {
    const site = await open(smallFleet({ hypervisors: 0, gpus: [1] }), { waitDays: 7 });
    await site.passDays(0.5);
    const node = site.world.named('gpu1');

    reboot(site.world, node);
    await site.passDays(0.02);
    Object.assign(site.world.server('gpu1-s1')!, { vmState: 'active', power: 1 });
    await site.passDays(0.1);

    expect(await site.why('gpu1')).toMatch(/^given back: all \d+ checks passed/);
    expect(node.disabled).toBe(false);
  });
});
