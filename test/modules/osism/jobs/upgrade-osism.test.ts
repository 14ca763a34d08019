/** An OSISM upgrade on a fake manager starts only when it may, stops at a failure, and resumes there. */
// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { OsismSequenceSchema } from '../../../../src/modules/osism/osism.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { sectionItems } from '../../../support/report-sections.ts';
import { OsismManager } from '../support/osism-manager.ts';
import { ALL, begin, engineOn, hasEnded, workUntil } from './support/osism-upgrade.ts';

const KIM = { by: 'kim', why: 'looked at it' };
const NO_OSISM: Host = { run: async () => ({ exit: 127, stdout: '', stderr: 'sh: osism: not found\n' }) };
const ADVISORY =
  '<pre><span>nova_api_tag</span><span>:</span> <span>&quot;2025.1&quot;</span>  <span># or &quot;2024.2&quot;</span><br></pre>';
const page = (status: number, body: string): Partial<Clients> => ({ http: async () => ({ status, body }) });

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

let manager: OsismManager;
beforeEach(async () => {
  manager = await OsismManager.start();
});
afterEach(() => manager.close());

async function play(
  options: object,
  { acting = true, ...clients }: Partial<Clients> & { acting?: boolean } = {},
): Promise<RunRecord> {
  const engine = await engineOn(testBed, manager, clients);
  return workUntil(engine, await begin(engine, options, { acting }), hasEnded);
}

it('the dry run of an OSISM upgrade lists the commands, their effects and the manual steps, and changes nothing', async () => {
  const { report } = await play({}, { acting: false });

  expect(report).toMatchObject({
    headline: 'The plan has 4 commands to run on manager1. Customers or operators may notice 2 of them.',
    sheet: {
      columns: ['#', 'name', 'command', 'who notices it'],
      keys: ['rank', 'name', 'command', 'noticedBy'],
      rows: [
        [1, 'inventory', 'osism reconciler sync', null],
        [2, 'keystone', 'osism apply -a upgrade keystone', 'everybody'],
        [3, 'nova', 'osism apply -a upgrade nova', 'customers'],
        [4, 'cleanup-docker-images', 'osism apply cleanup-docker-images -e ireallymeanit=yes', null],
      ],
    },
  });
  expect(sectionItems(report, 'notes')).toEqual([
    'Installed: osism-ansible 9.5.0',
    'Installed: kolla-ansible 9.5.0 (2024.2)',
    'Before you start: set manager_version',
    'Customers may notice this work, but they will not be notified. To notify them, set the option `customers`.',
  ]);
  expect(manager.told).toEqual([]);
});

it('if the images on the nodes cannot be read, the dry run warns, and a real run neither announces nor starts anything', {
  tags: 'quick',
}, async () => {
  const host: Host = {
    run: (argv, options) => manager.host.run(argv.includes('osism-ansible') ? ['false'] : argv, options),
  };

  const { report } = await play({}, { acting: false, host: () => host });

  expect(sectionItems(report, 'notes')).toContainEqual(expect.stringContaining('no node answered Ansible'));
  for (const options of [{}, { customers: { to: ['unread@example.org'] } }])
    expect((await play(options, { host: () => host })).error).toContain('no node answered Ansible');
  expect([manager.told, await mailsTo('unread@example.org')]).toEqual([[], []]);
});

it('an OSISM upgrade stops at the first failure, reports the Ansible error, and retries that command when it is resumed', async () => {
  manager.set('keystone', 'fails');
  const engine = await engineOn(testBed, manager);
  const id = await begin(engine);

  const { state, error, report } = await workUntil(engine, id, hasEnded);

  expect(state).toBe('failed');
  expect(report?.headline).toBe(
    'The run stopped at "upgrade keystone", which is command 2 of 4 on manager1.',
  );
  expect(error).toContain('`osism apply -a upgrade keystone` on manager1 failed (exit 2');
  expect(error).toContain('fatal: [compute-0]: FAILED! => {"msg": "no space left"}". The full output');
  expect(manager.told).toEqual(ALL.slice(0, 2));
  manager.set('keystone');
  await engine.engine.control.resume(id, KIM);
  expect(await workUntil(engine, id, hasEnded)).toMatchObject({ state: 'succeeded' });
  expect(manager.told).toEqual(ALL.toSpliced(1, 0, ALL[1]!));
});

it.each([
  [
    { from: 'swift' },
    {},
    'swift names an unknown command; expected one of: inventory, keystone, nova, cleanup',
  ],
  [{ from: 'nvoa' }, {}, 'nvoa names an unknown command, did you mean `nova`?'],
  [{ services: ['nvoa'] }, {}, 'There is no role nvoa (did you mean nova?)'],
  [{ advisory: 'OSSA-2026-002' }, page(200, ADVISORY), 'The fix needs `nova_api_tag: "2024.2"`'],
  [{ advisory: 'OSSA-2026-002' }, page(200, 'No fix yet.'), 'does not say which image tags'],
  [{ advisory: 'OSSA-2026-999' }, page(404, ''), 'security/ossa-2026-999/ returned HTTP 404'],
  [{ from: 'nova', services: ['nova'] }, {}, '`from` cannot be combined with `services`'],
  [{ thenRollServices: true }, {}, 'needs the job roll-services'],
  [
    {},
    { host: () => NO_OSISM },
    'the `osism` command failed on manager1 with exit code 127: sh: osism: not found',
  ],
])('an OSISM upgrade refuses to start with the options %j', async (options, clients, why) => {
  const { state, error } = await play(options, clients);

  expect([state, error]).toEqual(['failed', expect.stringContaining(why)]);
  expect(manager.told).toEqual([]);
});

it('the fix from an advisory is installed only after its image tag is set on the manager', async () => {
  const engine = await engineOn(testBed, manager, page(200, ADVISORY));
  const id = await begin(engine, { advisory: 'OSSA-2026-022', syncConfiguration: true });
  expect((await workUntil(engine, id, hasEnded)).error).toContain('nova_api_tag');

  manager.configure('kolla/images.yml', 'nova_api_tag: "2024.2"\n');
  await engine.engine.control.resume(id, KIM);

  expect(await workUntil(engine, id, hasEnded)).toMatchObject({ state: 'succeeded' });
  expect(manager.told).toEqual([
    'apply configuration',
    'apply -a pull nova',
    'apply -a refresh-containers nova',
  ]);
});

async function mailsTo(address: string) {
  await (await engineOn(testBed, manager)).engine.sendMails();
  return testBed.sent.filter(({ to }) => to.includes(address));
}

it('an OSISM upgrade notifies customers, and starts no command during the notice period', async () => {
  const engine = await engineOn(testBed, manager);
  const id = await begin(engine, { services: ['nova'], customers: { to: ['users@example.org'] } });

  const { waiting } = await workUntil(engine, id, ({ state }) => state === 'waiting');

  expect(waiting?.for).toContain('the start time that was announced to customers');
  expect(await mailsTo('users@example.org')).toMatchObject([
    { text: expect.stringContaining('- requests that depend on nova may fail') },
  ]);
  expect(manager.told).toEqual([]);
});

it('an OSISM upgrade that leaves a server in ERROR fails, and succeeds when it is resumed after the repair', {
  tags: 'quick',
}, async () => {
  const cloud = new FakeCloud([hypervisor('hv1')], [server('a', 'hv1')]);
  const engine = await engineOn(testBed, manager, {
    cloud,
    optionsOf: () => ({ gate: { patienceMinutes: 0 } }),
  });
  const id = await begin(engine);
  manager.hold('nova');
  const ended = workUntil(engine, id, hasEnded);
  await eventually('the play', async () => manager.told.length === 3);
  Object.assign(cloud.servers.get('a')!, { status: 'ERROR' });
  manager.letGo('nova');

  expect((await ended).report?.headline).toContain('has not passed its health checks');
  expect((await ended).error).toContain('the cloud is not healthy');

  Object.assign(cloud.servers.get('a')!, { status: 'ACTIVE' });
  await engine.engine.control.resume(id, KIM);
  expect(await workUntil(engine, id, hasEnded)).toMatchObject({ state: 'succeeded' });
});

it('keeps the old queues of a service whose play the option `from` has left out', {
  tags: 'quick',
}, async () => {
  const services = ['keystone', 'nova'];
  const commands = [
    ...services.map((apply) => ({ apply, action: 'upgrade' })),
    ...services.map((name) => ({
      name: `${name}-queues`,
      run: ['osism', 'migrate', 'rabbitmq3to4', 'delete', name],
    })),
  ];
  const osism = { manager: 'manager1', sequence: async () => OsismSequenceSchema.parse({ commands }) };
  writeFileSync(join(manager.sshd.dir, 'state/queues'), 'required');

  const { report } = await play({ from: 'nova' }, { osism, acting: false });
  expect(sectionItems(report, 'notes')).toContainEqual(
    expect.stringMatching(/^keystone-queues will be skipped/),
  );
  expect(await play({ from: 'nova' }, { osism })).toMatchObject({ state: 'succeeded' });
  expect(manager.told).toEqual(['apply -a upgrade nova', 'migrate rabbitmq3to4 delete nova']);
});
