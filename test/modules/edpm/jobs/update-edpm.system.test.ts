/** EDPM updates against fake OpenStack operators: stages in order, failures, and no other job acting meanwhile. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import rebootHypervisors from '../../../../jobs/reboot-hypervisors.ts';
import updateEdpm from '../../../../jobs/update-edpm.ts';
import type { SiteWindow } from '../../../../src/common/time/window.ts';
import { type Clients, defineJob } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { isOver, type RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import edpmOverview from '../../../../src/modules/edpm/status.ts';
import { hypervisor } from '../../../support/builders.ts';
import { clientsOver } from '../../../support/clients.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { sectionCodes, sectionItems } from '../../../support/report-sections.ts';
import { readLabels } from '../../../support/step-labels.ts';
import { OpenStackOperators } from '../support/openstack-operators.ts';

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Any other job that acts on hypervisors. */
const other = defineJob({
  summary: 'Take the fleet',
  options: z.strictObject({}),
  run: (ctx) => ctx.lease('fleet', 'reboots hypervisors'),
});
const rollServices = defineJob({
  summary: 'Take the fleet, and fail without clusters',
  options: z.strictObject({ clusters: z.array(z.string()) }),
  async run(ctx) {
    await ctx.lease('fleet', 'restarting clustered services');
    if (ctx.options.clusters.length === 0) throw new Error('a controller did not come back');
  },
});
const JOBS = {
  'roll-services': rollServices,
  'update-edpm': updateEdpm,
  other,
  'reboot-hypervisors': rebootHypervisors,
};
const BOUNDARIES = new Set([
  'acquire-run',
  'begin-step',
  'finish-step',
  'acquire-lease',
  'release-lease',
  'park-run',
  'end-run',
]);

interface PlayOptions {
  readonly job?: keyof typeof JOBS;
  readonly options?: Readonly<Record<string, Json>>;
  readonly acting?: boolean;
  readonly more?: Partial<Clients>;
  readonly window?: SiteWindow;
  readonly deathAt?: (point: DeathPoint) => boolean;
}

async function begin(
  kubernetes: OpenStackOperators,
  {
    job = 'update-edpm',
    options = { pollSeconds: 0.005 },
    acting = true,
    window,
    deathAt,
    more,
  }: PlayOptions = {},
) {
  const clients = clientsOver({
    cloud: new FakeCloud([], []),
    host: () => ({
      run: async (argv) => ({ exit: 0, stdout: argv.includes('packages') ? 'age=0\n' : '', stderr: '' }),
    }),
    kubernetes,
    ...(window && { window }),
    ...more,
  });
  const first = await testBed.engine<Clients>(JOBS, { clients, ...(deathAt && { deathAt }) });
  const second = deathAt ? await testBed.engine<Clients>(JOBS, { clients }) : first;
  const id = await first.engine.create({
    job,
    options,
    trigger: { kind: 'cli', by: 'kim' },
    acting,
  });
  if (deathAt) await Promise.race([first.died, first.engine.work(id)]);
  const { engine } = second;
  /** Runs it until `look` is true. */
  const until = (what: string, look: (run: RunRecord) => boolean) =>
    eventually(what, async () => {
      await engine.work(id);
      const run = await engine.runs.get(id);
      return run !== undefined && look(run) && run;
    });
  const waitsFor = (words: string) =>
    until(`it to wait for ${words}`, ({ waiting }) => waiting?.for.includes(words) === true);
  return { id, engine, until, waitsFor, end: () => until('its end', ({ state }) => isOver(state)) };
}

async function play(kubernetes: OpenStackOperators, options: PlayOptions = {}): Promise<RunRecord> {
  const { until } = await begin(kubernetes, options);
  const mayWait = options.window !== undefined;
  return until(
    'the end of the run, or its wait for the window',
    ({ state }) => isOver(state) || (mayWait && state === 'waiting'),
  );
}

const UPDATED = [
  'patch openstack {"targetVersion":"18.0.4"}',
  'create nightshift-ovn-18-0-4-a1',
  'create nightshift-update-services-18-0-4-a1',
];

describe('a minor EDPM update', () => {
  it('sets the target version, deploys OVN to the nodes that use it, and then updates the services on all nodes', async () => {
    const operators = new OpenStackOperators();

    const { engine, end } = await begin(operators);
    const run = await end();

    expect(await readLabels(engine, run.id)).toMatchObject({
      'deploy ovn in stage 2': 'Deploy ovn to the nodes',
      'end of stage 2': 'Wait for the deployment of stage 2 to finish',
    });
    expect(run).toMatchObject({
      state: 'succeeded',
      report: {
        headline: 'OpenStack 18.0.4 is deployed. 4 nodes could not be checked for a pending reboot.',
      },
    });
    expect(run.notes.map(({ verdict }) => verdict)).toEqual(['done', 'done', 'done']);
    expect(operators.actions).toEqual(UPDATED);
    expect(operators.deployment('nightshift-ovn-18-0-4-a1')).toEqual({
      nodeSets: ['compute'],
      servicesOverride: ['ovn'],
    });
    expect(operators.deployment('nightshift-update-services-18-0-4-a1')).toEqual({
      nodeSets: ['compute', 'edge'],
      servicesOverride: ['update-services'],
    });
    expect(await play(operators)).toMatchObject({ state: 'succeeded' });
    expect(operators.actions).toEqual(UPDATED);
  });

  it('a dry run reports the next step of an EDPM update, and changes nothing', async () => {
    const operators = new OpenStackOperators();

    const run = await play(operators, { acting: false });

    expect(run.report?.headline).toMatch(
      /^The target version is 18\.0\.4\. Next step: set the target version to 18\.0\.4\./,
    );
    expect(operators.actions).toEqual([]);
  });

  it('stops if a deployment fails, names the failed nodes, and creates a new deployment in the next run', async () => {
    const operators = new OpenStackOperators();
    operators.failing.set('nightshift-ovn-18-0-4-a1', 'compute-1');

    const run = await play(operators);

    expect(run.state).toBe('failed');
    expect(run.error).toContain(
      'nightshift-ovn-18-0-4-a1 failed on compute-1: backoff limit reached. To see the Ansible output, run `oc logs',
    );
    expect(await play(operators)).toMatchObject({ state: 'succeeded' });
    expect(operators.actions).toEqual(UPDATED.toSpliced(2, 0, 'create nightshift-ovn-18-0-4-a2'));
  });

  it('changes neither the control plane nor the nodes before the maintenance window opens', async () => {
    const operators = new OpenStackOperators();
    const never = { open: '22:00', startBy: '04:00', backBy: '05:00', days: [], except: [] };

    const run = await play(operators, { window: { name: 'nightly', zone: 'UTC', times: never } });

    expect(run).toMatchObject({ state: 'waiting', waiting: { for: 'the window nightly' } });
    expect(operators.actions).toEqual([]);
  });

  it('rejects an update to a version that is not available', async () => {
    const operators = new OpenStackOperators();

    const run = await play(operators, { options: { pollSeconds: 0.005, version: '18.0.9' } });

    expect(run).toMatchObject({
      state: 'failed',
      error: 'version 18.0.9 is not available; openstack-operator offers 18.0.4',
    });
    const foreseen = await play(operators, {
      options: { pollSeconds: 0.005, version: '18.0.9' },
      acting: false,
    });
    expect(foreseen).toMatchObject({ state: 'failed', error: run.error });
    expect(operators.actions).toEqual([]);
  });

  it('an EDPM update does not start if a required data plane service is missing', async () => {
    const operators = new OpenStackOperators({ services: ['bootstrap', 'ovn', 'nova'] });

    const { state, error } = await play(operators);

    expect([state, error]).toEqual(['failed', expect.stringContaining('of type update-services')]);
    expect(operators.actions).toEqual([]);
  });

  it('refuses to limit an update to some node sets, because openstack-operator waits for all of them', async () => {
    await expect(play(new OpenStackOperators(), { options: { nodeSets: ['edge'] } })).rejects.toThrow(
      'cannot be used with `phase: services`',
    );
  });

  it('finishes an update with the same result if the daemon crashes at any step', async () => {
    const boundaries: string[] = [];
    const note = ({ when, script, key }: DeathPoint): boolean => {
      if (BOUNDARIES.has(script)) boundaries.push(`${when} ${script} ${key ?? ''}`);
      return false;
    };
    await play(new OpenStackOperators(), { deathAt: note });

    const others = await everywhere(boundaries.keys(), 8, async (boundary) => {
      let seen = 0;
      const operators = new OpenStackOperators();
      const { state } = await play(operators, {
        deathAt: ({ script }) => BOUNDARIES.has(script) && seen++ === boundary,
      });
      const isSame = state === 'succeeded' && JSON.stringify(operators.actions) === JSON.stringify(UPDATED);
      return isSame ? undefined : { died: boundaries[boundary], state, actions: operators.actions };
    });

    expect(others).toEqual([]);
    expect(boundaries.length).toBeGreaterThan(25);
  });
});

describe('while Ansible is running on the nodes', () => {
  const BY_HAND = 'edpm-deployment-ipam-update';

  it('the update waits for a manually created deployment, and shows its name', async () => {
    const operators = new OpenStackOperators();
    operators.deployByHand(BY_HAND, ['compute'], ['ovn']);
    operators.held.add('compute');
    const blockingDeployment = `${BY_HAND} to be deployed to compute. Its status is "Deployment in progress"`;

    const foreseen = await play(operators, { acting: false });
    const run = await begin(operators);
    await run.waitsFor(blockingDeployment);

    expect(foreseen.report?.headline).toContain(`Next step: wait for ${blockingDeployment}.`);
    expect(operators.actions).toEqual([]);
    operators.held.clear();
    expect(await run.end()).toMatchObject({ state: 'succeeded' });
    expect(operators.overlaps).toEqual(new Set());
  });

  it('the update waits for a deployment that was created manually while the run was waiting for its lease', async () => {
    const operators = new OpenStackOperators();
    operators.held.add('edge');
    const first = await begin(operators, {
      options: { pollSeconds: 0.005, phase: 'system', nodeSets: ['edge'] },
    });
    await first.waitsFor('to be deployed to edge');
    const second = await begin(operators, {
      options: { pollSeconds: 0.005, phase: 'system', nodeSets: ['compute'] },
    });
    await second.waitsFor('"fleet"');
    operators.held.add('compute');
    operators.deployByHand(BY_HAND, ['compute'], ['nova']);

    operators.held.delete('edge');
    await first.end();
    await second.waitsFor(BY_HAND);

    expect(operators.actions).toHaveLength(1);
    operators.held.clear();
    expect(await second.end()).toMatchObject({ state: 'succeeded' });
    expect(operators.overlaps).toEqual(new Set());
  });

  it.each([
    ['based on its Jobs', true],
    ['based on its status conditions if the token cannot list Jobs', false],
  ])(
    'an EDPM update waits for a deployment that has failed on another node set (%s)',
    async (_, mayListJobs) => {
      const operators = new OpenStackOperators();
      operators.mayListJobs = mayListJobs;
      operators.failing.set('nightshift-update-services-18-0-4-a1', 'compute-1');
      operators.held.add('edge');
      const first = await begin(operators);
      const { waiting } = await first.waitsFor('Ansible to finish on edge. The deployment nightshift-');
      const second = await begin(operators, { options: { pollSeconds: 0.005, phase: 'system' } });
      await second.waitsFor('Ansible to finish on edge');
      const third = await begin(operators, { job: 'other', options: {} });
      await third.waitsFor('"fleet"');

      expect(waiting?.for.includes('`list` `jobs`')).toBe(!mayListJobs);
      operators.mayListJobs = true;
      operators.held.clear();
      const { state, error } = await first.end();
      expect([state, error]).toEqual(['failed', expect.stringContaining('-a1 failed on compute-1: backoff')]);
      expect(await third.end()).toMatchObject({ state: 'succeeded' });
      expect(await second.end()).toMatchObject({ state: 'succeeded' });
      expect(await play(operators)).toMatchObject({ state: 'succeeded' });
      expect(operators.actions).toContain('create nightshift-update-services-18-0-4-a2');
      expect(operators.overlaps).toEqual(new Set());
    },
  );

  it('a cancelled run keeps other jobs off the nodes, and reports that the deployment is still running', async () => {
    const operators = new OpenStackOperators();
    operators.held.add('compute');
    const run = await begin(operators);
    await run.waitsFor('nightshift-ovn-18-0-4-a1 to be deployed');

    await run.engine.control.cancel(run.id, { by: 'kim', why: 'the night is over' });
    await run.waitsFor('The run was cancelled, but the deployment is still running');
    const second = await begin(operators, { job: 'other', options: {} });
    await second.waitsFor('"fleet"');
    operators.held.clear();

    const { state, notes } = await run.end();
    expect(state).toBe('cancelled');
    expect(notes).toContainEqual(
      expect.objectContaining({
        subject: 'deployment nightshift-ovn-18-0-4-a1',
        verdict: 'done',
        why: expect.stringContaining('the deployment continued after the run was cancelled by kim'),
        since: expect.any(String),
      }),
    );
    expect(await second.end()).toMatchObject({ state: 'succeeded' });
    expect(operators.overlaps).toEqual(new Set());
  });
});

describe('the update of the system packages', () => {
  it('updates all packages except the excluded packages, without updating OpenStack', async () => {
    const operators = new OpenStackOperators();

    const run = await play(operators, {
      options: { pollSeconds: 0.005, phase: 'system', nodeSets: ['edge'], excludePackages: ['qemu-kvm'] },
    });

    const [made = ''] = operators.actions;
    expect(operators.actions).toHaveLength(1);
    expect(operators.deployment(made.replace('create ', ''))).toEqual({
      nodeSets: ['edge'],
      servicesOverride: ['update-system'],
      ansibleExtraVars: { edpm_update_system_exclude_packages: ['qemu-kvm'] },
    });
    expect(sectionItems(run.report, 'remarks').at(-1)).toMatch(/excluded .* edge: qemu-kvm/);
    expect(sectionCodes(run.report, 'reboots')).toEqual(['hypervisors']);
  });
});

it('the reboot check fails if some nodes cannot be checked, and names those nodes', async () => {
  const run = await play(new OpenStackOperators(), {
    options: { phase: 'reboots', nodeSets: ['edge'] },
    acting: false,
  });

  expect(run.state).toBe('failed');
  expect(run.report?.sheet?.rows.map(([node]) => node)).toEqual(['edge-0', 'edge-1']);
});

it('keeps the network nodes that are left in the status, until their own node set is checked again', async () => {
  async function listedAfter(onEdge: string, nodeSets: string[]) {
    const { engine, end } = await begin(new OpenStackOperators({ onEdge }), {
      options: { phase: 'reboots', nodeSets },
      acting: false,
    });
    await end();
    return (await edpmOverview.status({ engine })).flatMap(({ items }) =>
      items.flatMap(({ facts }) => facts.nodes),
    );
  }

  expect(await listedAfter('ovn', [])).toEqual(['edge-0', 'edge-1']);
  expect(await listedAfter('ovn', ['compute'])).toEqual(['edge-0', 'edge-1']);
  expect(await listedAfter('nova', ['edge'])).toEqual([]);
});

it('with thenReboot, the campaign covers only the node sets that were updated, and must be armed before the update', async () => {
  const kubernetes = new OpenStackOperators();
  const cloud = new FakeCloud(
    ['compute-0.example.org', 'compute-1', 'edge-0'].map((name) => hypervisor(name)),
    [],
  );
  const options = { phase: 'system', nodeSets: ['compute'], thenReboot: true, pollSeconds: 0.005 };
  const unarmed = { cloud, scheduleOf: () => ({ armed: false }) };

  for (const acting of [false, true])
    expect(await play(kubernetes, { options, acting, more: unarmed })).toMatchObject({ state: 'failed' });
  expect(kubernetes.actions).toEqual([]);
  const { id, engine, end } = await begin(kubernetes, { options, more: { cloud } });

  expect(await end()).toMatchObject({ state: 'succeeded' });
  expect((await engine.runs.get(`${id}~reboots`))?.options).toMatchObject({
    hosts: ['compute-0.example.org', 'compute-1'],
  });
});

it.each([
  [['galera'], 'succeeded'],
  [[], 'failed'],
])('with thenRollServices and the clusters %j, the update has %s like that job', async (clusters, state) => {
  const options = { phase: 'system', thenRollServices: true, pollSeconds: 0.005 };
  const run = await begin(new OpenStackOperators(), { options, more: { optionsOf: () => ({ clusters }) } });
  const child = `${run.id}~roll-services`;
  await run.waitsFor('roll-services');

  await run.engine.work(child);

  expect(await run.engine.runs.get(child)).toMatchObject({ state, options: { clusters } });
  expect(await run.end()).toMatchObject({ state });
});

it.each([
  ['cancel', 'is cancelled'],
  ['kill', 'has stopped'],
] as const)(
  'after a %s during the notice period, one closing mail says that the work %s',
  async (action, words) => {
    const address = `${action}@example.org`;
    const run = await begin(new OpenStackOperators(), { options: { customers: { to: [address] } } });
    await run.waitsFor('announced to customers');

    await run.engine.control[action](run.id, { by: 'kim', why: 'not this week' });
    await run.end();
    await run.engine.sendMails();

    const subjects = testBed.sent.filter(({ to }) => to.includes(address)).map(({ subject }) => subject);
    expect(subjects.toSorted()).toEqual([
      expect.stringContaining('maintenance from'),
      expect.stringContaining(words),
    ]);
  },
);
