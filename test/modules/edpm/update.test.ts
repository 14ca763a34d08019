/** The next action at each stage of an EDPM update: what it waits for, and which nodes failed. */
import { describe, expect, it } from 'vitest';
import { type EdpmState, edpmStateOf } from '../../../src/modules/edpm/edpm.ts';
import { previewMinorUpdate } from '../../../src/modules/edpm/preview.ts';
import {
  type Choices,
  defaultVersion,
  LABELS,
  lastProgress,
  nextAction,
  nextSystemAction,
  type Phase,
} from '../../../src/modules/edpm/update.ts';

const STAGES = ['OVNControlplane', 'OVNDataplane', 'RabbitMQ', 'Controlplane', 'Dataplane'];

const service = (name: string, type = name) => ({ metadata: { name }, spec: { edpmServiceType: type } });
const SERVICES = ['ovn', 'nova', 'update-services', 'update-system'].map((name) => service(name));

interface World {
  /** Stages that are over; the next one is under way. */
  readonly done?: number;
  readonly deployed?: string;
  readonly target?: string;
  readonly available?: string;
  readonly conditions?: readonly object[];
  readonly deployments?: readonly object[];
  readonly services?: readonly object[];
  readonly sets?: Readonly<Record<string, readonly string[]>>;
  /** Ansible settings of a node set. */
  readonly ansible?: Readonly<Record<string, object>>;
  readonly oldOvn?: string;
  /** Status of a node set. */
  readonly states?: Readonly<Record<string, object>>;
}

/** The resources as the operators write them. */
function seen(world: World): EdpmState {
  const { done, deployed = '1.0.0', target = '1.0.1', available = '1.0.1', services = SERVICES } = world;
  const { deployments = [], sets = { a: ['ovn', 'nova'], b: ['ovn'] } } = world;
  const stages = STAGES.map((stage, n) => ({
    type: `MinorUpdate${stage}`,
    status: n < (done ?? 0) ? 'True' : n === done ? 'False' : 'Unknown',
    reason: n === done ? 'Requested' : 'Init',
  }));
  const version = {
    metadata: { name: 'openstack' },
    spec: { targetVersion: target },
    status: {
      availableVersion: available,
      deployedVersion: deployed,
      containerImages: { ovnControllerImage: 'ovn:2' },
      containerImageVersionDefaults: {
        '1.0.0': { ovnControllerImage: world.oldOvn ?? 'ovn:1' },
        '1.0.1': { ovnControllerImage: 'ovn:2' },
      },
      conditions: world.conditions ?? (done === undefined ? [] : stages),
    },
  };
  const nodeSets = Object.entries(sets).map(([name, services]) => ({
    metadata: { name },
    spec: { services, nodeTemplate: { ansible: world.ansible?.[name] }, nodes: { [`${name}-0`]: {} } },
    status: world.states?.[name],
  }));
  const empty = { metadata: { name: 'unused' }, spec: { services: ['ovn'], nodes: {} } };
  const found = { versions: [version], nodeSets: [...nodeSets, empty], services, deployments, jobs: [] };
  return edpmStateOf(found, new Date(0))!;
}

const deployment = (name: string, phase: Phase, condition: object, version = '1.0.1') => ({
  metadata: { name, labels: { [LABELS.phase]: phase, [LABELS.version]: version } },
  spec: { nodeSets: ['a', 'b'] },
  status: { conditions: [{ type: 'DeploymentReady', ...condition }] },
});
const RUNS = { status: 'False', severity: 'Info', reason: 'Requested' };
const DONE = { status: 'True' };
const FAILED = {
  status: 'False',
  severity: 'Error',
  reason: 'BackoffLimitExceeded',
  message: 'backoff limit reached',
};
/** Created by a person, on the node set `b`. */
const foreign = (condition: object) => ({
  metadata: { name: 'by-hand' },
  spec: { nodeSets: ['b'], servicesOverride: ['ovn'] },
  status: { conditions: [{ type: 'DeploymentReady', ...condition }] },
});

describe('a minor EDPM update', () => {
  it.each<[string, World & Choices, object]>([
    [
      'names the part of the control plane that it waits for',
      { done: 2 },
      { why: expect.stringMatching(/^RabbitMQ/) },
    ],
    [
      'falls back to the service type `update` on older releases',
      { done: 4, services: [service('update')] },
      { services: ['update'] },
    ],
    [
      'uses the service type `update` on request',
      { done: 4, services: [...SERVICES, service('update')], serviceType: 'update' },
      { services: ['update'] },
    ],
    [
      'deploys OVN to additional node sets on request',
      {
        done: 1,
        sets: { a: ['ovn'], c: [] },
        ovnNodeSets: ['c'],
        deployments: [deployment('x-a1', 'ovn', DONE)],
      },
      { nodeSets: ['c'], attempt: 2 },
    ],
    [
      'chooses an unused deployment name after a deployment was deleted',
      { done: 1, deployments: [deployment('x-a2', 'ovn', FAILED)] },
      { attempt: 3 },
    ],
    [
      'excludes packages from phase 1',
      { done: 4, excludePackages: ['podman'] },
      { extraVars: { edpm_update_services_exclude_packages: ['podman'] } },
    ],
    ['does nothing when it is already complete', { deployed: '1.0.1' }, { act: 'nothing' }],
    ['starts by setting the target version', { target: '1.0.0' }, { act: 'set target', version: '1.0.1' }],
    ['waits until openstack-operator has noticed the target version', {}, { act: 'wait' }],
    [
      'waits for OVN to be updated on the control plane',
      { done: 0 },
      { act: 'wait', why: expect.stringMatching(/^OVN on the control plane to be updated.*oc describe/) },
    ],
    [
      'deploys OVN to the nodes that run OVN',
      { done: 1, sets: { a: ['ovn'], b: ['nova'] } },
      { act: 'deploy', phase: 'ovn', services: ['ovn'], nodeSets: ['a'], attempt: 1 },
    ],
    [
      'deploys OVN with the custom OVN service of the site',
      {
        done: 1,
        sets: { a: ['my-ovn'] },
        services: [...SERVICES, service('my-ovn', 'ovn')],
      },
      { act: 'deploy', phase: 'ovn', services: ['my-ovn'], nodeSets: ['a'] },
    ],
    [
      'waits for its own deployment to finish',
      { done: 1, deployments: [deployment('one', 'ovn', RUNS)] },
      { act: 'follow', deployment: 'one' },
    ],
    [
      'keeps waiting for a deployment that openstack-operator is retrying',
      { done: 1, deployments: [deployment('one', 'ovn', { ...RUNS, severity: 'Warning', reason: 'Error' })] },
      { act: 'follow', deployment: 'one' },
    ],
    [
      'creates a new deployment if the previous deployment has failed',
      { done: 1, deployments: [deployment('one', 'ovn', FAILED)] },
      { act: 'deploy', attempt: 2 },
    ],
    [
      'waits for a manually created deployment on one of the node sets',
      { done: 1, deployments: [foreign({ ...RUNS, message: 'Deployment in progress' })] },
      { act: 'wait', why: 'by-hand to be deployed to b. Its status is "Deployment in progress"' },
    ],
    [
      'waits for a deployment that has no status yet',
      { done: 1, deployments: [{ ...foreign({}), status: undefined }] },
      { act: 'wait', why: 'by-hand to be deployed to b. It has not started yet' },
    ],
    [
      'does not wait for deployments on other node sets',
      { done: 1, sets: { a: ['ovn'], b: ['nova'] }, deployments: [foreign(RUNS)] },
      { act: 'deploy', nodeSets: ['a'] },
    ],
    [
      'does not wait for finished deployments',
      { done: 1, deployments: [foreign(DONE), foreign(FAILED)] },
      { act: 'deploy', attempt: 1 },
    ],
    [
      'waits for openstack-operator to notice the deployment',
      { done: 1, deployments: [deployment('one', 'ovn', DONE)] },
      { act: 'wait' },
    ],
    [
      'ignores its own deployments for another version',
      { done: 1, deployments: [deployment('one', 'ovn', DONE, '1.0.0')] },
      { act: 'deploy', attempt: 1 },
    ],
    [
      'waits for the control plane',
      { done: 3 },
      { act: 'wait', why: expect.stringMatching(/^the control plane to be updated.*oc describe/) },
    ],
    [
      'deploys the services to all nodes',
      { done: 4, sets: { a: ['ovn'], b: ['nova'] } },
      { act: 'deploy', phase: 'update-services', services: ['update-services'], nodeSets: ['a', 'b'] },
    ],
    ['waits for openstack-operator to report the version as deployed', { done: 5 }, { act: 'wait' }],
    ['does not interfere with another update', { target: '1.0.2', available: '1.0.2' }, { act: 'none' }],
    [
      'does not start without a service that updates the nodes',
      { target: '1.0.0', services: [service('ovn')] },
      { act: 'none', why: expect.stringContaining('of type update-services') },
    ],
    [
      'creates no deployment if a service is missing',
      { done: 4, services: [service('ovn')] },
      { act: 'none', why: expect.stringContaining('of type update-services') },
    ],
    ['requires a version that is available', { target: '1.0.0', available: '1.0.2' }, { act: 'none' }],
    [
      'stops if openstack-operator reports an error that it cannot fix',
      {
        conditions: [
          {
            type: 'MinorUpdateOVNControlplane',
            status: 'False',
            reason: 'Error',
            severity: 'Warning',
            message: 'images do not match',
          },
        ],
      },
      {
        act: 'none',
        why: expect.stringMatching(
          /^OVN on the control plane cannot be updated\. It reports "images do not match.*oc describe/,
        ),
      },
    ],
  ])('chooses the next action of a minor OpenStack data plane (EDPM) update (%s)', (_, world, act) => {
    expect(nextAction(seen(world), '1.0.1', world)).toMatchObject(act);
  });
});

describe('an update stage that is still incomplete after its deployment has finished', () => {
  const NEW = { containerImages: { OvnControllerImage: 'ovn:2' }, deployedVersion: '1.0.1' };
  const ready = (status: string, message: string) => ({ conditions: [{ type: 'Ready', status, message }] });
  const waits = (done: number, phase: Phase, states: Readonly<Record<string, object>>, more: World = {}) => {
    const deployments = [deployment('one', phase, DONE), ...(more.deployments ?? [])];
    const act = nextAction(seen({ done, states, ...more, deployments }), '1.0.1');
    return act.act === 'wait' ? act.blocker : act;
  };

  it.each([
    [
      'a node set that has changed since its deployment',
      waits(1, 'ovn', { a: NEW, b: { containerImages: { OvnControllerImage: 'ovn:1' } } }),
      'the old OVN image is still recorded for b',
    ],
    [
      'a failed OVN deployment',
      waits(1, 'ovn', { a: NEW, b: NEW }, { deployments: [foreign(FAILED)], oldOvn: 'ovn:2' }),
      'Delete them with `oc delete openstackdataplanedeployment by-hand',
    ],
    [
      'an unknown problem instead of an old failed deployment if the OVN image is new',
      waits(1, 'ovn', { a: NEW, b: NEW }, { deployments: [foreign(FAILED)] }),
      'the Kubernetes resources do not show a reason',
    ],
    [
      'node sets that are not ready or have another version',
      waits(4, 'update-services', {
        a: { ...NEW, ...ready('False', 'Deployment in progress') },
        b: { ...ready('True', 'NodeSet Ready'), deployedVersion: '1.0.0' },
      }),
      'a is not ready: "Deployment in progress" and b reports version 1.0.0',
    ],
  ])(
    'explains why a stage of an EDPM update is still incomplete although its deployment has finished (%s)',
    (_, why, words) => {
      expect(why).toContain(words);
    },
  );
});

describe('the update of the system packages', () => {
  it.each<[string, World, readonly string[], object]>([
    [
      'is deployed to all node sets',
      {},
      [],
      { act: 'deploy', phase: 'update-system', nodeSets: ['a', 'b'], attempt: 1 },
    ],
    ['is deployed only to the selected node sets', {}, ['b'], { act: 'deploy', nodeSets: ['b'] }],
    [
      'rejects node sets that do not exist',
      {},
      ['c'],
      { act: 'none', why: 'the node set c does not exist or has no nodes. Available node sets: a, b' },
    ],
    [
      'waits for its deployment to finish',
      { deployments: [deployment('one', 'update-system', RUNS, 'run-1')] },
      [],
      { act: 'follow', deployment: 'one' },
    ],
    [
      'does nothing when it is already complete',
      { deployments: [deployment('one', 'update-system', DONE, 'run-1')] },
      [],
      { act: 'nothing' },
    ],
  ])('chooses the next action of a package update on EDPM nodes (the update %s)', (_, world, sets, act) => {
    expect(nextSystemAction(seen(world), 'run-1', { nodeSets: sets })).toMatchObject(act);
  });
});

it('the result of a failed deployment names the nodes on which it failed', () => {
  const summaries = { x: { failedHostList: ['compute-2'], unreachableHostList: ['compute-1'] } };
  const { metadata, status } = deployment('one', 'ovn', FAILED);
  const { deployments } = seen({
    deployments: [{ metadata, spec: {}, status: { ...status, ansibleExecutionSummaries: summaries } }],
  });

  expect(deployments).toMatchObject([
    { state: 'failed', why: 'backoff limit reached', hosts: ['compute-1', 'compute-2'] },
  ]);
});

it.each([
  [
    ['qemu-kvm'],
    { nodeSets: ['a'], extraVars: { edpm_update_system_exclude_packages: ['kernel', 'qemu-kvm'] } },
  ],
  [['kernel'], { nodeSets: ['a', 'b'], extraVars: { edpm_update_system_exclude_packages: ['kernel'] } }],
  [
    '{{ pinned }}',
    { act: 'none', why: expect.stringContaining('of node set a, because that variable is not a plain list') },
  ],
])(
  "the option excludePackages never overwrites a node set's own list of excluded packages (%j)",
  (own, action) => {
    const edpm = seen({ ansible: { a: { ansibleVars: { edpm_update_system_exclude_packages: own } } } });

    expect(nextSystemAction(edpm, 'run-1', { excludePackages: ['kernel'] })).toMatchObject(action);
  },
);

it('a dry run of an EDPM update warns if package exclusions may be overwritten, or if an outdated OVN image will block the update', () => {
  const edpm = seen({
    target: '1.0.0',
    sets: { a: ['swift'] },
    ansible: { a: { ansibleVarsFrom: [{ configMapRef: { name: 'vars' } }] } },
    states: { a: { containerImages: { OvnControllerImage: 'ovn:1' } } },
  });

  expect(previewMinorUpdate(edpm, '1.0.1', { excludePackages: ['podman'] }).slice(1)).toEqual([
    expect.stringContaining('replaces any exclusions in the ansibleVarsFrom'),
    expect.stringContaining(
      'will be blocked at the OVN stage. openstack-operator expects the new OVN image on a',
    ),
  ]);
});

it.each([
  ['1.0.0', '1.0.2'],
  ['1.0.1', '1.0.1'],
])(
  'if the current target version is %s and version 1.0.2 is available, the job updates to %s',
  (target, version) => {
    expect(defaultVersion(seen({ target, available: '1.0.2' }))).toBe(version);
  },
);

it.each([
  ['2026-11-24T22:00:00Z', Date.UTC(2026, 10, 24, 22)],
  [null, 5],
])(
  'uses the end time of a deployment (%s) to determine when an EDPM update last made progress',
  (lastTransitionTime, ms) => {
    expect(lastProgress(seen({ deployments: [foreign({ ...DONE, lastTransitionTime })] }), new Date(5))).toBe(
      ms,
    );
  },
);
