/** A job that is armed for a part of the cloud changes nothing outside it, whatever it calls. hv1 is the armed part. */
import { expect, expectTypeOf, it } from 'vitest';
import type { Armed } from '../../../src/common/dry-run.ts';
import { codeOf, messageOf } from '../../../src/common/errors.ts';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { bindToArming } from '../../../src/core/arming/bind-to-arming.ts';
import type { CLIENT_RULES } from '../../../src/core/arming/core-rules.ts';
import { type Clients, type Context, defineJob, type StepScope } from '../../../src/core/context.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import type aiFactory from '../../../src/modules/ai-factory/clients/arming.ts';
import type edpm from '../../../src/modules/edpm/clients/arming.ts';
import type hypervisors from '../../../src/modules/hypervisors/clients/arming.ts';
import type openstack from '../../../src/modules/openstack/clients/arming.ts';
import type osism from '../../../src/modules/osism/clients/arming.ts';
import type patching from '../../../src/modules/patching/clients/arming.ts';
import { openDaemonSite } from '../../support/campaigns/daemon-site.ts';

type Ctx = Context<unknown>;
type Call = (ctx: Ctx, scope: StepScope) => unknown;

const PROJECT = { projects: ['pilot'] };
const AGGREGATE = { aggregates: ['canary'] };
const LIMITS = { timeoutMs: MINUTE_MS, signal: new AbortController().signal };
const [OWN_OWNER, OTHER_OWNER] = ['owner-1@owners.invalid', 'owner-2@owners.invalid'];
const mailTo = (address: string) => ({ to: [address], subject: 'News', text: 'News' });

/** Stand-ins for the systems that the simulation lacks. They note every call that gets through. */
function openOtherSystems() {
  const reached: string[] = [];
  const note = (name: string) => async () => void reached.push(name);
  const clients = {
    http: note('http'),
    local: { machine: 'here', host: { run: note('local') }, hostIn: () => ({ run: note('local') }) },
    alertmanager: { silence: note('silence'), expire: note('expire') },
    kubernetes: { create: note('create'), patch: note('patch') },
    bundles: { deliver: note('deliver') },
    bmc: (name: string) => ({ reset: note(`reset ${name}`) }),
    newClient: { change: note('new client') },
  } as unknown as Partial<Clients>;
  return { reached, clients };
}

async function openSite(armed: Armed, run: (ctx: Ctx) => Promise<void>, ownJobs: Record<string, Json> = {}) {
  const { reached, clients } = openOtherSystems();
  const site = await openDaemonSite({
    canaries: ['hv1'],
    clients,
    ownJobs,
    codedJobs: {
      own: defineJob({ summary: 'Try calls', run }),
      child: defineJob({
        summary: 'Stop a server',
        run: (ctx) => ctx.step('stop', { effect: 'once' }, () => ctx.cloud.stop('web-hv2-0')),
      }),
    },
    jobs: Object.fromEntries(['own', ...Object.keys(ownJobs)].map((job) => [job, { armed }])),
  });
  async function play(job: string, acting = true) {
    const id = `${job}~${acting ? 'real' : 'dry'}`;
    await site.engine.create({ id, job, options: {}, trigger: { kind: 'cli', by: 'kim' }, acting });
    await site.skip(20 * MINUTE_MS);
    return site.engine.runs.state(id);
  }
  return { site, reached, play };
}

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'done',
    (error: unknown) => codeOf(error) ?? messageOf(error),
  );

const OTHER = 'web-hv2-0';
const CALLS_OUTSIDE: Record<string, Call> = {
  ...Object.fromEntries(
    (
      [
        'liveMigrate',
        'coldMigrate',
        'confirmResize',
        'unrescue',
        'pause',
        'unpause',
        'stop',
        'start',
        'deleteServer',
      ] as const
    ).map((method) => [method, ({ cloud }: Ctx) => cloud[method](OTHER)]),
  ),
  abortMigration: ({ cloud }) => cloud.abortMigration(OTHER, '1'),
  forceComplete: ({ cloud }) => cloud.forceComplete(OTHER, '1'),
  cordon: ({ cloud }) => cloud.cordon('hv2', 'mine'),
  uncordon: ({ cloud }) => cloud.uncordon('hv2'),
  createServer: ({ cloud }) =>
    cloud.createServer({ name: 'new', hypervisor: 'hv2', flavor: '1', image: '1' }),
  addRouter: ({ cloud }) => cloud.addRouter('router', 'agent'),
  removeRouter: ({ cloud }) => cloud.removeRouter('router', 'agent'),
  setOnMaintenance: ({ cloud }) => cloud.setOnMaintenance({ id: '1', segmentId: '1' }, true),
  hypervisor: (ctx) => ctx.host('hv2').run(['sudo', 'reboot'], LIMITS),
  server: (ctx) => ctx.host(OTHER, { keyName: OTHER }).run(['sudo', 'reboot'], LIMITS),
  'armed name with another address': (ctx) => ctx.host('hv1', { address: 'hv2' }).run(['true'], LIMITS),
  'unknown host': (ctx) => ctx.host('db1').run(['true'], LIMITS),
  local: ({ local }) => local!.host.run(['true'], LIMITS),
  'local in a folder': ({ local }) => local!.hostIn!('work').run(['true'], LIMITS),
  http: ({ http }) => http({ method: 'DELETE', url: 'http://api.invalid', headers: {} }, LIMITS),
  silence: ({ alertmanager }) => alertmanager!.silence({ mark: 'm', matchers: {}, until: new Date(0) }),
  expire: ({ alertmanager }) => alertmanager!.expire('m'),
  create: ({ kubernetes }) => kubernetes!.create({} as never, {} as never),
  patch: ({ kubernetes }) => kubernetes!.patch({} as never, 'name', {}),
  deliver: ({ bundles }) => bundles!.deliver('1.0', () => {}, LIMITS.signal),
  reset: ({ bmc }) => bmc!('hv2')!.reset('on', LIMITS.signal),
  'mail of a step': (_, scope) => scope.mail('news', mailTo(OTHER_OWNER)),
  'scheduled mail': (ctx) => ctx.scheduleMail('later', { at: ctx.now(), write: () => mailTo(OTHER_OWNER) }),
  'client without a rule': (ctx) =>
    (ctx as unknown as { newClient: { change(): unknown } }).newClient.change(),
};

it.for([PROJECT, AGGREGATE])('a job armed for %j changes nothing else with any call', async (armed) => {
  const outcomes: Record<string, string> = {};
  const { site, reached, play } = await openSite(armed, async (ctx) => {
    for (const [name, call] of Object.entries(CALLS_OUTSIDE))
      outcomes[name] = await outcomeOf(
        ctx.step(name, { effect: 'once' }, async (scope) => {
          await call(ctx, scope);
        }),
      );
    outcomes.mail = await outcomeOf(ctx.mail('news', mailTo(OTHER_OWNER)));
    outcomes.child = (await ctx.call('child', 'child', {})).error ?? 'done';
  });
  const describeCloud = () =>
    JSON.stringify([
      Object.values(site.world.state.servers).map(({ id, host, vmState }) => [id, host, vmState]),
      Object.values(site.world.state.hypervisors).map(({ disabled, boot }) => [disabled, boot]),
    ]);
  const before = describeCloud();

  expect(await play('own')).toBe('succeeded');

  expect(outcomes).toEqual({
    ...Object.fromEntries([...Object.keys(CALLS_OUTSIDE), 'mail'].map((name) => [name, 'not-armed'])),
    child: expect.stringContaining(`cannot stop the server ${OTHER}, because the job is armed only for`),
  });
  expect([describeCloud(), reached, site.mailsToOwners()]).toEqual([before, [], []]);
});

it.for([PROJECT, AGGREGATE])(
  'a job armed for %j acts there, and a dry run refuses the same',
  async (armed) => {
    const outcomes: string[] = [];
    const { site, play } = await openSite(armed, async (ctx) => {
      const effect = ctx.acting ? 'idempotent' : 'read';
      outcomes.push(
        await outcomeOf(ctx.step('other', { effect }, () => ctx.cloud.stop(OTHER))),
        await outcomeOf(ctx.mail('other', mailTo(OTHER_OWNER))),
        await outcomeOf(ctx.mail('own', mailTo(OWN_OWNER))),
      );
      if (ctx.acting) await ctx.step('own', { effect }, () => ctx.cloud.stop('web-hv1-0'));
    });

    expect([await play('own', false), await play('own')]).toEqual(['succeeded', 'succeeded']);
    await site.pass(5 * MINUTE_MS);

    expect(outcomes).toEqual(['not-armed', 'not-armed', 'done', 'not-armed', 'not-armed', 'done']);
    expect(['web-hv1-0', OTHER].map((id) => site.world.server(id)!.vmState)).toEqual(['stopped', 'active']);
    expect(site.mailsToOwners().map(({ to }) => to)).toEqual([[OWN_OWNER]]);
  },
);

it.for([
  ['are refused', false, ['done', 'not-armed', 'not-armed']],
  ['are allowed if the job declares that it reads any host', true, ['done', 'done', 'done']],
] as const)('commands of read steps and waits on other hosts %s', async ([, readsAnyHost, expected]) => {
  const outcomes: string[] = [];
  const own = defineJob({
    summary: 'Look around',
    readsAnyHost,
    async run(ctx) {
      const look = async (host: string) => (await ctx.host(host).run(['true'], LIMITS)).exit;
      outcomes.push(
        await outcomeOf(ctx.step('inside', { effect: 'read' }, () => look('hv1'))),
        await outcomeOf(ctx.step('outside', { effect: 'read' }, () => look('hv2'))),
        await outcomeOf(ctx.waitUntil('wait', { why: 'hv2', withinMs: MINUTE_MS }, () => look('hv2'))),
      );
    },
  });
  const site = await openDaemonSite({
    canaries: ['hv1'],
    codedJobs: { own },
    jobs: { own: { armed: AGGREGATE } },
  });
  await site.engine.create({ job: 'own', options: {}, trigger: { kind: 'cli', by: 'kim' }, acting: true });

  await site.skip(MINUTE_MS);

  expect(outcomes).toEqual(expected);
});

it.for([
  ['are refused', {}, 'failed'],
  ['are allowed if the job declares that it reads any host', { readsAnyHost: true }, 'succeeded'],
] as const)('read steps of a YAML job on other hosts %s', async ([, declared, state]) => {
  const read = (on: string, word = 'hv2') => ({ ssh: ['echo', word], on, effect: 'read' });
  const job = (...steps: Json[]) => ({ summary: 'Look around', ...declared, steps });
  const targets = { from: 'hypervisors' };
  const jobs = {
    named: { ...job({ name: 'first', ssh: ['true'] }, read('hv2')), targets },
    later: { ...job({ name: 'peer', ...read('hv1') }, read('{{ steps.peer.stdout }}')), targets },
    untargeted: job(read('hv2')),
  };
  const { site, play } = await openSite(AGGREGATE, async () => {}, jobs);

  for (const name of Object.keys(jobs)) {
    const ended = await play(name);
    const journal = JSON.stringify(await site.engine.runs.journal(`${name}~real`));
    expect([name, ended, journal.includes('armed only for')]).toEqual([name, state, state === 'failed']);
  }
  const begun = await site.engine.runs.journal('named~real');
  expect(begun.some(({ key }) => key.includes('first'))).toBe(state === 'succeeded');
});

it('a name that two projects share arms neither of them', async () => {
  const { site, play } = await openSite(PROJECT, (ctx) =>
    ctx.step('stop', { effect: 'once' }, () => ctx.cloud.stop(OTHER)),
  );
  for (const project of Object.values(site.world.state.projects))
    if (project.name !== 'admin') Object.assign(project, { name: 'pilot' });

  expect([await play('own'), site.world.server(OTHER)!.vmState]).toEqual(['failed', 'active']);
  expect((await site.engine.runs.getWithoutChildren('own~real'))?.error).toContain(
    'armed only for project pilot',
  );
});

it('a run confirms the move of a server that it has taken out of its aggregate, and a later run leaves it alone', async () => {
  const { site, play } = await openSite(AGGREGATE, async (ctx) => {
    const effect = 'idempotent';
    await ctx.step('move', { effect }, () => ctx.cloud.coldMigrate('web-hv1-0', 'hv2'));
    await ctx.sleep('wait', 10 * MINUTE_MS);
    await ctx.step('confirm', { effect }, () => ctx.cloud.confirmResize('web-hv1-0'));
  });
  expect(await play('own')).toBe('succeeded');

  const id = 'own~later';
  await site.engine.create({
    id,
    job: 'own',
    options: {},
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await site.skip(MINUTE_MS);

  expect((await site.engine.runs.getWithoutChildren(id))?.error).toContain('is on hv2, which is outside');
  expect(site.world.server('web-hv1-0')).toMatchObject({ host: 'hv2', vmState: 'active' });
});

it('a YAML job serves its armed targets, but changes no other hypervisor', async () => {
  const job = (step: Json) => ({ summary: 'Try a step', targets: { from: 'hypervisors' }, steps: [step] });
  const { site, play } = await openSite(AGGREGATE, async () => {}, {
    inside: job({ ssh: ['true'] }),
    outside: job({ ssh: ['true'], on: 'hv2' }),
    later: {
      ...job({}),
      steps: [
        { name: 'peer', ssh: ['echo', 'hv2'], on: 'hv1' },
        { ssh: ['true'], on: '{{ steps.peer.stdout }}' },
      ],
    },
    untargeted: { summary: 'Call an API', steps: [{ http: { method: 'POST', url: 'http://api.invalid' } }] },
  });

  expect([await play('inside', false), await play('inside')]).toEqual(['succeeded', 'succeeded']);
  for (const [name, acting] of [
    ['outside', false],
    ['outside', true],
    ['untargeted', false],
    ['untargeted', true],
    ['later', true],
  ] as const) {
    const state = await play(name, acting);
    const journal = await site.engine.runs.journal(`${name}~${acting ? 'real' : 'dry'}`);
    expect([name, state, JSON.stringify(journal)]).toEqual([
      name,
      'failed',
      expect.stringContaining('armed only for aggregate canary'),
    ]);
  }
});

it.for([
  ['from the start', AGGREGATE, AGGREGATE],
  ['only until its reboot has begun', true, { aggregates: ['another'] }],
] as const)(
  'a campaign that is armed for a hypervisor %s patches it and returns it to service',
  async ([, armed, later]) => {
    const jobs = (armed: Armed) => ({
      'reboot-hypervisors': {
        armed,
        schedule: '30 22 * * *',
        options: { pollMs: 30_000, rings: [], ...(armed === true && { hosts: ['hv1'] }) },
      },
    });
    const site = await openDaemonSite({ canaries: ['hv1'], jobs: jobs(armed) });
    await site.skip(30 * MINUTE_MS);
    for (let turn = 0; turn < 200 && site.world.server('web-hv1-0')!.host === 'hv1'; turn += 1)
      await site.skip(10_000);
    await site.skip(MINUTE_MS);
    expect(site.disabled()).toEqual(['hv1']);
    await site.reload({ jobs: jobs(later) });
    await site.pass(2 * HOUR_MS);

    expect([site.patched(), site.disabled(), await site.openBreakers()]).toEqual([['hv1'], [], []]);
  },
);

it.for<[string, Json]>([
  ['drain-hypervisor', { hypervisor: 'hv1', reason: 'disk swap', until: '1h' }],
  ['defragment-hypervisors', { wanted: 'max', keepEmpty: 0, iterations: 100 }],
])(
  '%s moves the servers of its armed aggregate, and leaves no hypervisor disabled',
  async ([job, options]) => {
    const site = await openDaemonSite({
      canaries: ['hv1', 'hv2'],
      jobs: { [job]: { armed: AGGREGATE, schedule: '30 22 * * *', window: 'nightly', options } },
    });
    await site.pass(5 * HOUR_MS);

    const moved = Object.values(site.world.state.servers).filter(({ id, host }) => id !== `web-${host}-0`);
    expect(moved.map(({ id }) => id)).toEqual([expect.stringMatching(/^web-hv[12]-0$/)]);
    expect([site.disabled(), (await site.engine.failures()).flatMap(({ open }) => open)]).toEqual([[], []]);
  },
);

it('a fully armed job gets its clients as they are, and so makes no further request', async () => {
  const ctx = { armed: true } as Ctx;
  expect(await bindToArming(ctx, {})).toBe(ctx);
});

it('a member of ctx does not compile without a rule', () => {
  type Module =
    typeof aiFactory | typeof edpm | typeof hypervisors | typeof openstack | typeof osism | typeof patching;
  type KeysOf<Rules> = Rules extends unknown ? keyof Rules : never;
  type Ruled = keyof typeof CLIENT_RULES | KeysOf<ReturnType<Module['open']>['rules']>;
  expectTypeOf<Exclude<keyof Clients, Ruled>>().toBeNever();
});
