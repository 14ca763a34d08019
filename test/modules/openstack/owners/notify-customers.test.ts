/** Customers get exactly one closing mail, however an announced run ends. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { PermanentError } from '../../../../src/common/errors.ts';
import { type Clients, defineJob } from '../../../../src/context.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { customerSettings } from '../../../../src/modules/openstack/owners/customer-mails.ts';
import { announceUpdate } from '../../../../src/modules/openstack/owners/steps/notify-customers.ts';
import { clientsOver } from '../../../support/clients.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';

const KIM = { by: 'kim', why: 'testing' };
const [COMPLETE, CANCELLED, STOPPED] = ['is complete', 'is cancelled', 'has stopped before it was complete'];

const update = defineJob({
  summary: 'Do announced work',
  options: z.strictObject({
    ...customerSettings,
    outsideWindow: z.boolean().default(false),
    work: z.string(),
  }),
  async run(ctx) {
    const { work } = ctx.options;
    const close = await announceUpdate(ctx, ['requests may fail'], 0);
    if (work === 'hangs') await ctx.sleep('hang', 3_600_000);
    if (work === 'has a bug') throw new TypeError('a bug');
    await ctx.step('work', { effect: 'idempotent' }, async ({ resumed }) => {
      if (work === 'keeps failing' || (work === 'fails' && !resumed)) throw new PermanentError('it failed');
    });
    await close('complete');
  },
});

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

interface Case {
  readonly work: string;
  readonly noticeHours?: number;
  readonly operator?: 'cancel' | 'kill' | 'resume';
  readonly death?: Partial<DeathPoint>;
}

/** The subjects of the mails after the announcement. */
async function closingMails({ work, noticeHours = 0, operator, death }: Case): Promise<string[]> {
  const address = `${randomUUID()}@example.org`;
  const cloud = new FakeCloud([], []);
  const site = { clients: clientsOver({ cloud, host: (name) => cloud.host(name) }), takeoverMs: 1000 };
  const deathAt = ({ when, script, key }: DeathPoint) =>
    when === death?.when && script === death.script && key === death.key;
  const first = await testBed.engine<Clients>({ update }, { ...site, deathAt });
  const { engine } = await testBed.engine<Clients>({ update }, site);
  const options = { work, noticeHours, customers: { to: [address] } };
  const id = await engine.create({
    job: 'update',
    options,
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  const hasDied = await Promise.race([first.died.then(() => true), first.engine.work(id).then(() => false)]);
  expect(hasDied).toBe(death !== undefined);
  if (operator !== undefined) await engine.control[operator](id, KIM);
  await eventually('the end of the run', async () => {
    await engine.work(id);
    return isOver((await engine.runs.get(id))!.state);
  });
  await engine.sendMails();
  const mails = testBed.sent.filter(({ to }) => to.includes(address));
  const [announcement, ...rest] = mails
    .map(({ subject }) => subject.replace('Cloud maintenance ', ''))
    .toSorted();
  expect(announcement).toMatch(/^from /);
  return rest;
}

it.each<[Case, string[]]>([
  [{ work: 'succeeds' }, [COMPLETE]],
  [{ work: 'fails' }, [STOPPED]],
  [{ work: 'has a bug' }, [STOPPED]],
  [{ work: 'succeeds', noticeHours: 1, operator: 'cancel' }, [CANCELLED]],
  [{ work: 'hangs', operator: 'cancel' }, [STOPPED]],
  [{ work: 'hangs', operator: 'kill' }, [STOPPED]],
  [{ work: 'fails', operator: 'resume' }, [STOPPED, COMPLETE]],
  [{ work: 'keeps failing', operator: 'resume' }, [STOPPED]],
])('after the run %j, customers read that the maintenance %j', async (run, expected) => {
  expect(await closingMails(run)).toEqual(expected);
});

it.each([
  ['succeeds', 'finish-step', 'notify customers of the end', COMPLETE],
  ['fails', 'finish-step', 'notify customers', STOPPED],
  ['fails', 'end-run', undefined, STOPPED],
] as const)(
  'if the work %s and the daemon dies at %s %s, there is one closing mail',
  async (work, script, key, expected) => {
    for (const when of ['before', 'after'] as const)
      expect(await closingMails({ work, death: { when, script, key } })).toEqual([expected]);
  },
);

it.each([
  [48, 'failed', expect.stringContaining('no mail relay is configured')],
  [0, 'succeeded', undefined],
])('without a relay, a run with a notice period of %i hours has %s', async (noticeHours, state, error) => {
  const cloud = new FakeCloud([], []);
  const clients = clientsOver({ cloud, host: (name) => cloud.host(name), lacksMail: true });
  const { engine } = await testBed.engine<Clients>({ update }, { clients });
  const options = { work: 'succeeds', noticeHours, customers: { to: ['all@example.org'] } };
  const id = await engine.create({
    job: 'update',
    options,
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });

  await engine.work(id);

  const run = await engine.runs.get(id);
  expect([run?.state, run?.error]).toEqual([state, error]);
});
