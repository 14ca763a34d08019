/** A site's TypeScript job gets the policy `never`, claims and outages for its calls of `ctx.cloud`. hv2 is claimed during the run. */
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import '../../../../src/use-modules.ts';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { siteJobs } from '../../../../src/core/installation/jobs.ts';
import guardCalls from '../../../../src/modules/hypervisors/clients/site-job-guards.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import {
  type HostStage,
  MAINTENANCES,
  type Maintenance,
} from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { fleetFile } from '../../../support/fleet-file.ts';
import { maintenanceRow } from '../../../support/maintenance-row.ts';
import { openRehearsal } from '../../../support/rehearsal.ts';
import { memoryScope } from '../support/memory-scope.ts';

const JOB = `
import { defineJob, z } from 'nightshift';

export default defineJob({
  summary: 'Make calls, and return what became of each',
  options: z.object({ calls: z.array(z.array(z.any())), isOutsideStep: z.boolean().default(false), host: z.string().optional() }),
  async run(ctx) {
    await ctx.sleep('wait', 3_600_000);
    const outcomes = [];
    for (const [index, [method, ...args]] of ctx.options.calls.entries()) {
      const call = () => ctx.cloud[method](...args).then(() => 'done', ({ code, message }) => code + ': ' + message);
      outcomes.push(await (ctx.options.isOutsideStep ? call() : ctx.step('call ' + index, { effect: 'idempotent' }, call)));
    }
    return outcomes;
  },
});
`;

const RULES = { projects: { genomics: 'never' }, classes: [{ class: 'batch', name: '*', drain: 'stop' }] };

interface Circumstances {
  readonly maintenance?: Maintenance;
  /** The name of an open breaker. */
  readonly stop?: string;
  readonly kind?: 'cli' | 'cron';
}

async function play(
  calls: Json[][],
  options: Record<string, Json> = {},
  { maintenance, stop, kind = 'cli' }: Circumstances = {},
) {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'site-jobs-'));
  onTestFinished(() => folder.remove());
  writeFileSync(join(folder.path, 'own.ts'), JOB);
  const { job } = (await siteJobs(folder.path)).get('own')!;
  const fleet = fleetFile({
    hypervisors: { hv1: {}, hv2: {}, hv3: {} },
    servers: {
      web: { hypervisor: 'hv1' },
      render: { hypervisor: 'hv1', project: 'genomics' },
      vetoed: { hypervisor: 'hv1' },
      db: { hypervisor: 'hv2' },
    },
  });
  const site = await openRehearsal({ own: job }, { fleet }, { optionsOf: () => RULES });
  onTestFinished(() => site.close());
  const { world } = site.simulator;
  world.server('vetoed')!.metadata['nightshift:drain'] = 'never';
  const id = 'own~1';
  const trigger = { kind, by: 'kim' };
  await site.engine.create({ id, job: 'own', options: { calls, ...options }, trigger, acting: true });
  await site.pass(MINUTE_MS);
  const value = { by: 'kim', reason: 'bad memory', since: world.now, until: world.now + DAY_MS };
  await site.control.setRow({ table: CLAIMS, key: 'hv2', value }, { by: 'kim', why: 'repair' });
  if (maintenance !== undefined)
    await site.control.setRow(
      { table: MAINTENANCES, key: maintenance.run, value: maintenance },
      { by: 'kim', why: 'power cut' },
    );
  const open = { state: 'open', since: world.now, why: 'a server was lost' } as const;
  if (stop !== undefined)
    await site.control.setRow({ table: BREAKERS, key: stop, value: open }, { by: 'kim', why: 'harm' });
  const { result } = await site.goOn(id);
  await site.pass(10 * MINUTE_MS);
  return { outcomes: result as string[], world };
}

const DISTURBING = ['liveMigrate', 'coldMigrate', 'stop', 'pause', 'unrescue', 'deleteServer'];
const UNTOUCHED = { vmState: 'active' };

it('disturbs no server with the policy never, whether its project or its owner has set that', async () => {
  const calls = DISTURBING.flatMap((method) => [
    [method, 'render'],
    [method, 'vetoed'],
  ]);

  const { outcomes, world } = await play(calls);

  expect(outcomes).toEqual(calls.map(() => expect.stringMatching(/^policy-never: /)));
  expect(outcomes[0]).toBe(
    'policy-never: cannot migrate render, because it must not be touched under a rule of this site (project genomics: never)',
  );
  expect([world.server('render'), world.server('vetoed')]).toMatchObject([UNTOUCHED, UNTOUCHED]);
});

it('leaves a claimed hypervisor and its servers alone, and sends no server there', async () => {
  const calls = [
    ...[...DISTURBING, 'start', 'unpause'].map((method) => [method, 'db']),
    ['cordon', 'hv2', 'mine'],
    ['uncordon', 'hv2'],
    ['liveMigrate', 'web', 'hv2'],
    ['coldMigrate', 'web', 'hv2'],
    ['createServer', { hypervisor: 'hv2' }],
  ];

  const { outcomes, world } = await play(calls);

  expect(outcomes).toEqual(calls.map(() => expect.stringMatching(/^host-held: .*[Cc]laimed by kim/)));
  expect(world.server('db')).toMatchObject(UNTOUCHED);
});

function outageOfHv1(stage: HostStage): Maintenance {
  const from = Date.parse('2027-01-16T05:00Z');
  const times = { from, closeAt: from, lastCallAt: from, noticeBy: from, stopAt: from };
  const outage = { ...times, stopServers: true, ignoreLimits: false, outsideWindow: false, commands: [] };
  return { ...maintenanceRow('hv1'), name: 'rack-a', hosts: { hv1: { stage } }, outage };
}

it('neither enables nor disables a hypervisor that is closed for an outage, but may stop its servers', async () => {
  const calls = [
    ['uncordon', 'hv1'],
    ['cordon', 'hv1', 'mine'],
    ['stop', 'web'],
    ['cordon', 'hv3', 'mine'],
  ];

  const { outcomes, world } = await play(calls, {}, { maintenance: outageOfHv1('draining') });

  const refused = expect.stringMatching(/^host-held: .*closed for the outage of rack-a/);
  expect(outcomes).toEqual([refused, refused, 'done', 'done']);
  expect(Object.values(world.state.hypervisors).filter(({ disabled }) => disabled)).toMatchObject([
    { name: 'hv3' },
  ]);
});

it('disables a hypervisor whose outage is only planned', async () => {
  const { outcomes } = await play([['cordon', 'hv1', 'mine']], {}, { maintenance: outageOfHv1('planned') });

  expect(outcomes).toEqual(['done']);
});

it('makes every other call, and starts a server with the policy never', async () => {
  const calls = [
    ['stop', 'web'],
    ['start', 'render'],
    ['cordon', 'hv3', 'mine'],
    ['uncordon', 'hv3'],
    ['serversOn', 'hv2'],
  ];

  const { outcomes, world } = await play(calls);

  expect(outcomes).toEqual(calls.map(() => 'done'));
  expect(world.server('web')).toMatchObject({ vmState: 'stopped' });
});

it('refuses a change outside a step, where no claim can be read', async () => {
  const { outcomes } = await play([['stop', 'db']], { isOutsideStep: true });

  expect(outcomes).toEqual([expect.stringContaining('cannot stop db outside a step')]);
});

const WORK = [
  ['liveMigrate', 'web', 'hv3'],
  ['stop', 'web'],
  ['cordon', 'hv1', 'mine'],
];

it.each([
  { stop: 'reboot-hypervisors', kind: 'cron', host: 'hv1', refused: [0, 1, 2] },
  { stop: 'reboot-hypervisors', kind: 'cli', host: 'hv3', refused: [0, 1, 2] },
  { stop: 'live migration', kind: 'cron', host: 'hv1', refused: [0] },
  { stop: 'migrations to hv3', kind: 'cron', host: 'hv1', refused: [0] },
  { stop: 'reboot-hypervisors', kind: 'cli', host: 'hv1', refused: [] },
] as const)(
  'under the stop "$stop", a start by $kind that names $host is refused the calls $refused',
  async ({ host, refused, ...circumstances }) => {
    const { outcomes } = await play(WORK, { host }, circumstances);

    expect(outcomes.flatMap((outcome, i) => (outcome.startsWith('breaker-open: ') ? i : []))).toEqual(
      refused,
    );
  },
);

it("does not leave the target to Nova's scheduler while an enabled hypervisor is claimed", async () => {
  const { outcomes } = await play([['liveMigrate', 'web']]);

  expect(outcomes).toEqual([expect.stringMatching(/^host-held: .*hv2.*Name a target/)]);
});

it('resets no claimed hypervisor through its BMC, but reads its status', async () => {
  const now = '2027-01-11T12:00:00Z';
  const { scope } = memoryScope(now, []);
  const since = Date.parse(now);
  scope.table(CLAIMS).set('hv2', { by: 'kim', reason: 'bad memory', since, until: since + DAY_MS });
  const resets: string[] = [];
  const bmcOf = (name: string) => ({
    status: async () => ({ power: 'on' }),
    reset: async () => void resets.push(name),
  });
  const ctx = { cloud: {}, bmc: bmcOf, options: {}, trigger: { kind: 'cron' } };
  const bmc = guardCalls(ctx as never, () => scope).bmc ?? bmcOf;
  const { signal } = new AbortController();

  await bmc('hv1')!.reset('on', signal);
  await expect(bmc('hv2')!.reset('on', signal)).rejects.toMatchObject({ code: 'host-held' });

  expect(resets).toEqual(['hv1']);
  expect(await bmc('hv2')!.status(signal)).toEqual({ power: 'on' });
});
