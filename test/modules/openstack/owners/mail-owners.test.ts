/** The step `mail: { to: owners }`: one mail for each owner, about her servers only, and only where the job is armed. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { planMailing } from '../../../../src/modules/openstack/owners/owner-mailing.ts';
import { readRecentMails } from '../../../../src/modules/openstack/owners/recent-mails.ts';
import { HYPERVISORS, openWorld, type World, workToEnd } from '../../../core/yaml-jobs/support/world.ts';
import { server } from '../../../support/builders.ts';
import type { DeathPoint } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';

const MAIL = '{ name: tell, mail: { to: owners, subject: News, text: Please read this. } }';
const job = (steps = MAIL, targets = '{ from: servers, maxFailed: 9 }'): string =>
  `summary: x\ntargets: ${targets}\nsteps: [${steps}]`;

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

interface Scene {
  readonly steps?: string;
  readonly acting?: boolean;
  readonly clients?: Partial<Clients>;
  /** The first process dies there. Another one finishes the run, after `meanwhile` and with `clientsAfter`. */
  readonly death?: Pick<DeathPoint, 'when' | 'script' | 'key'>;
  readonly meanwhile?: (cloud: FakeCloud) => void;
  readonly clientsAfter?: Partial<Clients>;
}

/** `told` has a line for each mail, with its recipient and the servers that it names. */
async function play({ steps, acting = true, clients, death, meanwhile, clientsAfter }: Scene = {}) {
  const place = randomUUID();
  const owned = (
    name: string,
    host: string,
    owner: string | undefined,
    more: Partial<Server> = {},
  ): Server => ({
    ...server(`id-${name}`, host),
    name,
    projectId: 'alpha',
    userId: 'unknown',
    addresses: ['127.0.0.1'],
    metadata: owner === undefined ? {} : { 'nightshift:owner': `${owner}@${place}.example` },
    ...more,
  });
  const cloud = new FakeCloud(HYPERVISORS, [
    owned('ann-1', 'hv1', 'ann'),
    owned('ann-2', 'hv3', 'Ann', { status: 'SHUTOFF', projectId: 'beta' }),
    owned('bob-1', 'hv3', 'bob'),
    owned('stray', 'hv1', undefined),
  ]);
  const jobs = { job: job(steps) };
  const site = { place, takeoverMs: death ? 1500 : 6000 };
  const deathAt = ({ when, script, key }: DeathPoint) =>
    when === death?.when && script === death.script && key === death.key;
  const first = await world.process(jobs, { ...site, deathAt, clients: { cloud, ...clients } });
  const id = await first.engine.create({ job: 'job', options: {}, trigger: { kind: 'cli' }, acting });
  if (death) expect(await Promise.race([first.died.then(() => 'died'), first.engine.work(id)])).toBe('died');
  meanwhile?.(cloud);
  const { engine } = death
    ? await world.process(jobs, { ...site, clients: { cloud, ...clientsAfter } })
    : first;
  const run = await workToEnd(engine, id);
  await engine.sendMails();
  const told = world.testBed.sent
    .filter(({ to }) => to.join().includes(place))
    .map(
      ({ to, text }) =>
        `${to.join().split('@')[0]}: ${text
          .match(/^ {2}\S+/gm)
          ?.join('')
          .trim()
          .replaceAll('  ', ' ')}`,
    )
    .toSorted();
  const section = (key: string) => run.report?.sections?.find((one) => one.key === key);
  const untold = section('untold')?.items?.map(({ subject, code }) => `${subject}: ${code}`);
  return { run, told, untold, section, engine, place };
}

it('sends each owner one mail about her servers, whether they run or not', async () => {
  const { run, told, untold } = await play();
  expect(told).toEqual(['ann: ann-1 ann-2', 'bob: bob-1']);
  expect(untold).toEqual(['stray: no-owner']);
  expect(run).toMatchObject({
    state: 'succeeded',
    report: {
      headline: 'A mail was queued for each of 2 owners, about 3 servers. Nobody is told about 1 server.',
    },
  });
});

it('sends one mail to the owner of a thousand servers', async () => {
  const metadata = { 'nightshift:owner': 'many@example.org' };
  const servers = Array.from({ length: 1000 }, (_, i) => ({ ...server(`s${i}`, 'hv1'), metadata }));
  const { run } = await play({ clients: { cloud: new FakeCloud(HYPERVISORS, servers) } });
  expect(run.steps.length).toBeLessThan(10);
  const mails = world.testBed.sent.filter(({ to }) => to.includes('many@example.org'));
  expect(mails.map(({ text }) => text.match(/\(ID s\d+/g)?.length)).toEqual([1000]);
});

it('knows from its receipt what became of a mail that the outbox has forgotten', async () => {
  const { engine, place } = await play();
  const forgetful = {
    control: engine.control,
    runs: { delivery: async () => undefined },
  } as unknown as typeof engine;
  expect(await readRecentMails(engine, `bob@${place}.example`)).toMatchObject([
    { subject: 'News', delivery: 'sent' },
  ]);
  expect(await readRecentMails(forgetful, `bob@${place}.example`)).toMatchObject([{ delivery: 'accepted' }]);
});

it('shows the recipients, one mail and the servers without an owner in a dry run of an unarmed job', async () => {
  const { told, untold, section } = await play({ acting: false, clients: { armed: false } });
  expect(told).toEqual([]);
  expect(section('owners')?.sheet?.rows.map(([, servers]) => servers)).toEqual(['ann-1 and ann-2', 'bob-1']);
  expect(section('sample-mail')?.quote).toMatch(/^Subject: News\n.*Please read this.*ann-2.*genuine/s);
  expect(untold).toEqual(['stray: no-owner']);
});

const AFTER_SELECTION = { when: 'after', script: 'finish-step', key: 'targets' } as const;

it.each([
  [{ projects: ['alpha'] }, ['ann: ann-1', 'bob: bob-1']],
  [{ aggregates: ['canary'] }, ['Ann: ann-2', 'bob: bob-1']],
  [{ projects: ['gamma'] }, []],
])('armed for %j, at the start or only later, it mails %j', async (armed, expected) => {
  const { told, run } = await play({ clients: { armed } });
  expect(told).toEqual(expected);
  expect(run.report?.code).not.toBe('held-back');
  expect((await play({ death: AFTER_SELECTION, clientsAfter: { armed } })).told).toEqual(expected);
});

it('leaves out a server that was deleted after the targets were selected', async () => {
  const { told, untold } = await play({
    death: AFTER_SELECTION,
    meanwhile: (cloud) => cloud.servers.delete('id-bob-1'),
  });
  expect(told).toEqual(['ann: ann-1 ann-2']);
  expect(untold).toContain('bob-1: deleted');
});

it.each([
  ['after', 'begin-step'],
  ['before', 'finish-step'],
  ['after', 'finish-step'],
] as const)('sends no second mail if its process dies %s %s', async (when, script) => {
  const { run, told } = await play({ death: { when, script, key: 'tell' } });
  expect(run.state).toBe('succeeded');
  expect(told).toEqual(['ann: ann-1 ann-2', 'bob: bob-1']);
});

it('leaves out the servers that earlier steps have skipped or failed on', async () => {
  const { told } = await play({
    steps: `{ ssh: [test, "{{ target.name }}", "!=", bob-1], on: hv1, effect: read }, ${MAIL}`,
  });
  expect(told).toEqual(['ann: ann-1']);
});

it('asks again if the cell of a server does not respond, instead of mailing without its owner', async () => {
  const meanwhile = (cloud: FakeCloud) => {
    const read = cloud.server.bind(cloud);
    cloud.server = async (id) => {
      if (id !== 'id-bob-1') return read(id);
      cloud.server = read;
      return { ...server(id, ''), status: 'UNKNOWN' };
    };
  };
  expect((await play({ death: AFTER_SELECTION, meanwhile })).told).toEqual([
    'ann: ann-1 ann-2',
    'bob: bob-1',
  ]);
});

it('fails if none of the servers has an owner', async () => {
  const meanwhile = ({ servers }: FakeCloud) => {
    for (const one of servers.values()) one.metadata = {};
  };
  expect((await play({ death: AFTER_SELECTION, meanwhile })).run.state).toBe('failed');
});

it('does not count an owner as told whose address is known to be undeliverable', () => {
  const facts = {
    owners: { a: { email: 'Ann@example.org', by: 'user' } },
    unreachable: new Map([['ann@example.org', 'no such user']]),
    isArmed: () => true,
  } as const;
  expect(planMailing([{ name: 'web', server: server('a', 'hv1') }], facts, false)).toMatchObject({
    recipients: [],
    untold: [{ server: 'web', code: 'undeliverable' }],
  });
});

it('fails without a relay, and its dry run says so', async () => {
  const { run, told } = await play({ clients: { lacksMail: true } });
  expect(run).toMatchObject({
    state: 'failed',
    report: { headline: expect.stringContaining('No owner has been mailed') },
  });
  expect(told).toEqual([]);
  expect((await play({ clients: { lacksMail: true }, acting: false })).run.report?.code).toBe('refused');
});

it.each([
  [job(MAIL, '{ from: hypervisors }'), 'from: servers'],
  [`summary: x\nsteps: [${MAIL}]`, 'from: servers'],
  [`${job('wait: 1s')}\nfinally: [${MAIL}]`, 'not allowed in'],
  [job('mail: { to: owners, template: report }'), "other people's servers"],
  [job(MAIL.replace('News', '"{{ target.name }}"')), 'each owner gets one mail'],
  [
    job(`{ name: df, ssh: [df] }, ${MAIL.replace('News', '"{{ steps.df.stdout }}"')}`),
    'servers of the others',
  ],
])('refuses the job %j', (text, message) => {
  expect(readYamlJob('job', text)).toMatchObject({ faults: [{ message: expect.stringContaining(message) }] });
});
