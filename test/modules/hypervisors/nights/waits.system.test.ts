/** A hypervisor that waits for an owner is a row. The real daemon follows it, and no run stays open for it. */

import { expect, it, onTestFinished } from 'vitest';
import { PermanentError } from '../../../../src/common/errors.ts';
import { topRunOf } from '../../../../src/common/run-names.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { APPROVE_RUN } from '../../../../src/core/actions/approve.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { findAskingRun, findRun } from '../../../../src/core/actions/run-names.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { FORECASTS } from '../../../../src/modules/hypervisors/tables/forecasts.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

const OWNERS = { ask: true, noticeHours: 1, gatherMinutes: 0 };
const SERVER = 'web-hv1-0';

async function openWithLockedServer(layout: Parameters<typeof openDaemonSite>[0]) {
  const site = await openDaemonSite({ hosts: 2, ...layout });
  const server = site.world.server(SERVER)!;
  server.locked = true;
  server.metadata['nightshift:owner'] = 'ann@alpha.example';
  return site;
}

it('takes a consent by day, and reboots only that hypervisor in the first window, although nothing is scheduled', async () => {
  const options = { owners: OWNERS, rings: [], waitPollSeconds: 1800 };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * tue', options };
  const site = await openWithLockedServer({ hosts: 3, jobs: { 'reboot-hypervisors': campaign } });
  const { engine } = site;
  await site.pass(2 * HOUR_MS);
  await site.skip(12 * HOUR_MS);
  expect([await engine.runs.open(), site.disabled(), site.patched()]).toEqual([[], ['hv1'], ['hv2', 'hv3']]);
  expect(JSON.stringify(await site.status())).toContain('Waiting for others');

  const id = (await findAskingRun(engine, SERVER))!;
  expect(await findRun(engine, 'hv1', 'answer')).toBe(id);
  await APPROVE_RUN.run({ id, key: SERVER, answer: 'yes', why: 'by phone' }, site.asOperator());
  await site.pass(HOUR_MS);
  expect(site.events('guest stopped')).toEqual([]);
  await site.skip(9 * HOUR_MS);
  await site.pass(HOUR_MS);

  expect([site.disabled(), site.patched()]).toEqual([[], ['hv1', 'hv2', 'hv3']]);
  const [latest] = await engine.runs.list({ job: 'reboot-hypervisors', limit: 1 });
  expect((await engine.runs.get(latest!.id))?.options).toMatchObject({ ...options, hosts: ['hv1'] });
  expect(site.mailsToOwners().map(({ subject }) => subject)).toEqual([
    expect.stringContaining('May we restart'),
    expect.stringContaining('running again'),
  ]);
});

const WEEKLY = '30 22 * * tue';
const WAITING_STEP = {
  name: 'reboot',
  reboot: { wait: true, owners: OWNERS, waitDays: 2, waitPollSeconds: 1800 },
};
const WEEKLY_OPTIONS = { owners: OWNERS, rings: [], waitDays: 2, waitPollSeconds: 1800 };

it.each<[string, Record<string, Json>, string?]>([
  [
    'a campaign',
    {
      'reboot-hypervisors': { armed: true, schedule: WEEKLY, options: { ...WEEKLY_OPTIONS, hosts: ['hv1'] } },
    },
  ],
  [
    'an operator',
    {
      'reboot-hypervisors': { armed: true, schedule: WEEKLY, options: { ...WEEKLY_OPTIONS, hosts: ['hv2'] } },
      'reboot-hypervisor': { armed: true },
    },
    'reboot-hypervisor',
  ],
  ['a YAML job', { patch: { armed: true, schedule: WEEKLY } }],
])(
  'without a window, a wait that %s has begun ends at the next scheduled time, even after `waitDays`',
  async (_, jobs, byHand) => {
    const patch = {
      summary: 'Patch',
      targets: { from: 'hypervisors', where: { name: ['hv1'] } },
      steps: [WAITING_STEP],
    };
    const site = await openWithLockedServer({ hosts: 3, jobs, ownJobs: { patch } });
    await site.pass(HOUR_MS);
    if (byHand)
      await site.engine.create({
        id: `${byHand}~1`,
        job: byHand,
        options: { hypervisor: 'hv1', wait: true, owners: OWNERS },
        trigger: { kind: 'cli', by: 'kim' },
        acting: true,
      });
    await site.pass(HOUR_MS);
    await site.skip(10 * HOUR_MS);

    const id = (await findAskingRun(site.engine, SERVER))!;
    await APPROVE_RUN.run({ id, key: SERVER, answer: 'yes', why: 'by phone' }, site.asOperator());
    await site.pass(2 * HOUR_MS);
    await site.skip(6 * DAY_MS + 10 * HOUR_MS);
    expect([site.events('guest stopped'), site.disabled()]).toEqual([[], ['hv1']]);
    await site.pass(2 * HOUR_MS);

    expect([site.events('guest stopped').length, site.disabled()]).toEqual([1, []]);
    expect(site.patched()).toContain('hv1');
  },
);

it('stops no server in an unscheduled night for a kernel that an emptied hypervisor could boot first', async () => {
  const options = { owners: OWNERS, rings: [], waitPollSeconds: 1800 };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * tue', options };
  const site = await openWithLockedServer({ hosts: 3, jobs: { 'reboot-hypervisors': campaign } });
  await site.pass(2 * HOUR_MS);
  await site.skip(12 * HOUR_MS);

  for (const host of Object.values(site.world.state.hypervisors))
    host.kernels = [...host.kernels, '6.1.0-99-amd64'];
  const id = (await findAskingRun(site.engine, SERVER))!;
  await APPROVE_RUN.run({ id, key: SERVER, answer: 'yes', why: 'by phone' }, site.asOperator());
  await site.pass(HOUR_MS);
  await site.skip(9 * HOUR_MS);
  await site.pass(HOUR_MS);

  expect(await site.engine.runs.list({ job: 'reboot-hypervisors' })).toHaveLength(2);
  expect([site.events('guest stopped'), site.disabled()]).toEqual([[], ['hv1']]);
});

it("shows an operator's answer at once, and offers neither that command again nor to cancel the ended run", async () => {
  const options = { owners: OWNERS, hosts: ['hv1'] };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * tue', options };
  const site = await openWithLockedServer({ jobs: { 'reboot-hypervisors': campaign } });
  await site.pass(HOUR_MS);
  const given = { id: (await findAskingRun(site.engine, SERVER))!, key: SERVER, why: 'by phone' };
  const why = async () => JSON.stringify(await explainSubject(site.engine, 'hv1', site.asOperator()));
  expect(await why()).toContain('nightshift approve');

  await APPROVE_RUN.run({ ...given, answer: 'yes' }, site.asOperator());

  expect(await why()).toContain('kim recorded that its owner agrees');
  expect(await why()).not.toContain('nightshift approve');
  const no = { ...given, answer: 'no' } as const;
  const first = await APPROVE_RUN.run(no, site.asOperator());
  const said = [
    APPROVE_RUN.print(first, site.asOperator(), no),
    await APPROVE_RUN.confirm!(first, site.asOperator(), no),
  ];
  expect(JSON.stringify(said)).toContain('Only the first answer counts');
  expect(JSON.stringify(said)).not.toContain('cancel');
});

it('reminds no owner while the campaign is disarmed', async () => {
  const options = { owners: { ...OWNERS, deadlineDays: 4 }, hosts: ['hv1'] };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * tue', options };
  const site = await openWithLockedServer({ jobs: { 'reboot-hypervisors': campaign } });
  await site.pass(HOUR_MS);

  await site.reload({ jobs: { 'reboot-hypervisors': { ...campaign, armed: false } } });
  await site.skip(3.5 * DAY_MS);
  await site.pass(HOUR_MS / 2);
  expect(site.mailsToOwners()).toHaveLength(1);

  await site.reload({ jobs: { 'reboot-hypervisors': campaign } });
  await site.pass(HOUR_MS / 2);
  expect(site.mailsToOwners()).toHaveLength(2);
});

it('keeps the run that has begun a wait beyond its retention, so that an operator can still answer', async () => {
  const options = { owners: OWNERS, hosts: ['hv1'] };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * tue', options };
  const site = await openWithLockedServer({ jobs: { 'reboot-hypervisors': campaign } });
  await site.pass(HOUR_MS);
  const id = (await findAskingRun(site.engine, SERVER))!;
  const redis = site.redis.connect();
  onTestFinished(() => redis.disconnect());
  // Retention goes by the clock of Redis, and spares the ten newest runs of each job.
  for (const run of [topRunOf(id), id]) {
    const key = `{nightshift}:run:${run}`;
    await redis.hset(key, 'endedAt', 1);
    await redis.zadd('{nightshift}:runs', 1, run);
    await redis.zrem(`{nightshift}:runs:${await redis.hget(key, 'job')}`, run);
  }

  await site.engine.forget();
  expect(await findAskingRun(site.engine, SERVER)).toBe(id);

  site.world.named('hv1').disabled = false;
  await site.pass(HOUR_MS / 2);
  await site.engine.forget();
  expect(await site.engine.runs.state(id)).toBeUndefined();
});

it('keeps a YAML job open during the wait, so that its later steps follow the reboot', async () => {
  const patch = {
    summary: 'Patch',
    targets: { from: 'hypervisors', where: { name: ['hv1'] } },
    steps: [{ name: 'reboot', reboot: { wait: true, owners: OWNERS } }],
  };
  const jobs = { patch: { armed: true, schedule: '5 22 * * tue' } };
  const site = await openWithLockedServer({ jobs, ownJobs: { patch } });
  await site.pass(HOUR_MS / 2);
  expect(await site.engine.runs.open()).toMatchObject([{ job: 'patch', state: 'waiting' }]);

  site.world.server(SERVER)!.locked = false;
  await site.pass(HOUR_MS);

  expect(await site.engine.runs.list({ job: 'patch' })).toMatchObject([{ state: 'succeeded' }]);
  expect([site.disabled(), site.patched()]).toEqual([[], ['hv1']]);
});

/** The job `patch` reboots hv1, and has begun to wait for its locked server. */
async function openWaitingJob(
  settings: object,
  jobs: Record<string, Json> = {},
  ownJobs: Record<string, Json> = {},
) {
  const patch = {
    summary: 'Patch',
    targets: { from: 'hypervisors', where: { name: ['hv1'] } },
    steps: [{ name: 'reboot', reboot: { wait: true, owners: OWNERS, waitPollSeconds: 600, ...settings } }],
  };
  const site = await openWithLockedServer({
    hosts: 3,
    jobs: { patch: { armed: true, window: 'nightly', schedule: '5 22 12 1 *' }, ...jobs },
    ownJobs: { patch, ...ownJobs },
  });
  await site.pass(HOUR_MS / 2);
  async function agree(): Promise<void> {
    const id = (await findAskingRun(site.engine, SERVER))!;
    await APPROVE_RUN.run({ id, key: SERVER, answer: 'yes', why: 'by phone' }, site.asOperator());
  }
  return {
    site,
    agree,
    states: async () => (await site.engine.runs.list({ job: 'patch' })).map(({ state }) => state),
  };
}

const ONE_RING = { options: { rings: [{ hypervisors: 1 }, 'all'], canary: false } };
const REBOOT_HV2 = { armed: true, schedule: '40 22 12 1 *', options: { hypervisor: 'hv2' } };

it('keeps a YAML job and its consents waiting while the rings hold the hypervisor back', async () => {
  const { site, agree, states } = await openWaitingJob(
    {},
    { 'reboot-hypervisors': ONE_RING, 'reboot-hypervisor': REBOOT_HV2 },
  );
  await site.pass(HOUR_MS / 2);
  await agree();
  await site.pass(1.5 * HOUR_MS);
  expect([await states(), site.disabled(), site.patched()]).toEqual([['waiting'], ['hv1'], ['hv2']]);

  await site.skip(2 * DAY_MS);

  expect([await states(), site.disabled(), site.patched()]).toEqual([['succeeded'], [], ['hv1', 'hv2']]);
  expect(site.mailsToOwners().filter(({ subject }) => subject.includes('May we restart'))).toHaveLength(1);
});

it('keeps a YAML job and its consents waiting if the health check refuses the hypervisor at the last moment', async () => {
  const { site, agree, states } = await openWaitingJob({ gate: { patienceMinutes: 0, errorServers: 0 } });
  const neighbour = site.world.server('web-hv2-0')!;
  site.beforeStep(/^gate before hv1/, () => (neighbour.vmState = 'error'));
  await agree();
  for (let look = 0; look < 18 && neighbour.vmState !== 'error'; look += 1) await site.pass(HOUR_MS / 12);
  await site.pass(HOUR_MS / 6);
  expect([await states(), site.disabled(), neighbour.vmState]).toEqual([['waiting'], ['hv1'], 'error']);

  neighbour.vmState = 'active';
  await site.pass(HOUR_MS);

  expect([await states(), site.disabled(), site.patched()]).toEqual([['succeeded'], [], ['hv1']]);
  expect(site.mailsToOwners().filter(({ subject }) => subject.includes('May we restart'))).toHaveLength(1);
});

it('fails a YAML job once the rings have held its hypervisor back for `waitDays`', async () => {
  const jobs = {
    'reboot-hypervisors': { options: { ...ONE_RING.options, ringDays: 7 } },
    'reboot-hypervisor': REBOOT_HV2,
  };
  const { site, agree, states } = await openWaitingJob({ waitDays: 1 }, jobs);
  await site.pass(HOUR_MS / 2);
  await agree();
  await site.pass(1.5 * HOUR_MS);
  await site.skip(23 * HOUR_MS);
  await site.pass(HOUR_MS);
  await site.skip(DAY_MS);

  expect([await states(), site.disabled(), site.patched()]).toEqual([['failed'], [], ['hv2']]);
});

it('lets a YAML job wait for the next window if another run has kept its hypervisor until the window closed', async () => {
  const hold = {
    summary: 'Hold',
    targets: { from: 'hypervisors', where: { name: ['hv1'] } },
    steps: [{ wait: '4h' }],
  };
  const { site, agree, states } = await openWaitingJob(
    {},
    { hold: { armed: true, schedule: '20 22 12 1 *' } },
    { hold },
  );
  await agree();
  await site.pass(1.5 * HOUR_MS);
  await site.skip(4 * HOUR_MS);
  expect([await states(), site.disabled(), site.patched()]).toEqual([['waiting'], ['hv1'], []]);

  await site.skip(DAY_MS);

  expect([await states(), site.disabled(), site.patched()]).toEqual([['succeeded'], [], ['hv1']]);
});

it('disables no hypervisor for a question, and forecasts no restart that needs a notice, if the site has no mail relay', async () => {
  const campaign = {
    armed: true,
    window: 'nightly',
    schedule: '30 22 * * *',
    options: { hosts: ['hv1'], owners: OWNERS },
  };
  const site = await openWithLockedServer({
    jobs: { 'reboot-hypervisors': campaign },
    more: { mail: undefined as never },
  });
  site.world.server(SERVER)!.metadata['nightshift:drain'] = 'stop';

  await site.skip(HOUR_MS);

  expect(site.disabled()).toEqual([]);
  expect((await site.status()).needs).toMatchObject([
    { headline: 'hv1 is blocked', lines: expect.arrayContaining([expect.stringContaining('Set mail.smtp')]) },
  ]);
  expect(await site.engine.control.row(FORECASTS, 'reboot-hypervisors')).toMatchObject({
    blocked: 1,
    finishAt: null,
  });
});

it.each([
  ['is down', Object.assign(new Error('connect ECONNREFUSED'), { forAll: true })],
  ['refuses every mail', new PermanentError('554 5.7.1 Message rejected')],
])('returns a hypervisor to service while the relay %s, and asks again later', async (_, error) => {
  let isFailing = true;
  const options = { hosts: ['hv1'], owners: OWNERS, rings: [], waitPollSeconds: 1800 };
  const site = await openWithLockedServer({
    jobs: { 'reboot-hypervisors': { armed: true, window: 'nightly', schedule: '30 22 * * *', options } },
    relay() {
      if (isFailing) throw error;
    },
  });
  await site.skip(3 * HOUR_MS);
  await site.pass(10 * MINUTE_MS);
  expect(site.disabled()).toEqual(['hv1']);
  await site.pass(HOUR_MS);
  expect(site.disabled()).toEqual([]);

  await site.skip(21 * HOUR_MS);
  expect(site.disabled()).toEqual([]);
  expect((await site.status()).needs).toContainEqual(
    expect.objectContaining({
      headline: 'hv1 is blocked',
      lines: expect.arrayContaining([
        `The mail relay has not accepted the question to the owners of its servers (${error.message}).`,
      ]),
    }),
  );

  isFailing = false;
  // The outbox pauses in real time.
  await site.engine.vitals.relayAccepted();
  await site.engine.sendMails();
  await site.skip(DAY_MS + 3 * HOUR_MS);
  await site.pass(30 * MINUTE_MS);
  expect(site.disabled()).toEqual(['hv1']);
  expect(site.mailsToOwners().at(-1)?.subject).toMatch(/^May we restart .* 28 Jan/);
});

it.each([
  ['asks the owner with', { owners: { ask: true } }, [expect.stringContaining('May we restart')]],
  ['asks nobody without', {}, []],
])('a wait that an operator begins %s its own `owners.ask`', async (_, own, subjects) => {
  const site = await openDaemonSite({
    hosts: 2,
    gpuNodes: ['hv1'],
    jobs: {
      'reboot-hypervisors': { armed: true, options: { owners: { ask: true, otherwise: 'restart' } } },
      'reboot-hypervisor': { armed: true },
    },
  });
  site.world.server(SERVER)!.metadata['nightshift:owner'] = 'ann@alpha.example';

  await site.engine.create({
    id: 'reboot-hypervisor~1',
    job: 'reboot-hypervisor',
    options: { hypervisor: 'hv1', wait: true, ...own },
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await site.pass(HOUR_MS);

  expect([site.disabled(), site.mailsToOwners().map(({ subject }) => subject)]).toEqual([['hv1'], subjects]);
});
