/** Objects recorded from a real API server, without the fields that are not used. */
import { describe, expect, it } from 'vitest';
import {
  activeNodeSets,
  deploymentsIn,
  formatOpen,
  hasDeploymentEnded,
  selectJobs,
} from '../../../src/modules/edpm/deployments.ts';

const AT = '2026-12-23T05:27:23Z';
const BEFORE = new Date('2026-12-23T00:00:00Z');
const AFTER = new Date('2026-12-23T06:00:00Z');
const IN_PROGRESS = {
  lastTransitionTime: AT,
  message: 'Deployment in progress',
  reason: 'Requested',
  severity: 'Info',
  status: 'False',
};
const BACKOFF = {
  lastTransitionTime: AT,
  message: 'backoff limit reached for execution.name update-services-a1-compute',
  reason: 'BackoffLimitExceeded',
  severity: 'Error',
  status: 'False',
};
const COMPLETED = {
  lastTransitionTime: AT,
  message: 'Deployment completed',
  reason: 'Ready',
  status: 'True',
};
const NOT_FOUND = 'openstackdataplaneservices.dataplane.openstack.org "update-services" not found';

const deployment = (ready: object, sets: Readonly<Record<string, object>>) => ({
  metadata: { name: 'a1', namespace: 'openstack' },
  spec: { nodeSets: Object.keys(sets), servicesOverride: ['update-services'], backoffLimit: 6 },
  status: {
    conditions: [
      { type: 'Ready', status: 'Unknown', reason: 'Requested', message: 'Setup started' },
      { type: 'InputReady', status: 'True', reason: 'Ready', message: 'Input data complete' },
      { type: 'DeploymentReady', ...ready },
    ],
    nodeSetConditions: Object.fromEntries(
      Object.entries(sets).map(([name, one]) => [name, [{ type: 'NodeSetDeploymentReady', ...one }]]),
    ),
  },
});
const job = (nodeSet: string, status: object, deployment = 'a1') => ({
  metadata: {
    name: `update-services-${deployment}-${nodeSet}`,
    labels: {
      openstackdataplanedeployment: deployment,
      openstackdataplanenodeset: nodeSet,
      openstackdataplaneservice: 'update-services',
    },
  },
  status,
});
const RUNS = { active: 1, ready: 1, startTime: AT };
const ended = (...types: readonly string[]) => ({
  conditions: types.map((type) => ({ type, status: 'True', lastProbeTime: AT, lastTransitionTime: AT })),
});
const COMPLETE = ended('SuccessCriteriaMet', 'Complete');
const FAILED = ended('FailureTarget', 'Failed');
const HALF_FAILED = deployment(BACKOFF, { compute: BACKOFF, storage: IN_PROGRESS });

describe('an EDPM deployment', () => {
  it.each<[string, object, readonly object[] | undefined, object, boolean]>([
    [
      'is in progress while Ansible is running on one of its node sets',
      deployment(IN_PROGRESS, { compute: COMPLETED, storage: IN_PROGRESS }),
      [job('compute', COMPLETE), job('storage', RUNS)],
      { state: 'runs', why: 'Deployment in progress', workingOn: ['storage'] },
      false,
    ],
    [
      'is in progress between two of its services',
      deployment(IN_PROGRESS, { compute: IN_PROGRESS }),
      [job('compute', COMPLETE)],
      { state: 'runs', workingOn: [] },
      false,
    ],
    [
      'is retried as long as a service is missing',
      deployment(
        { status: 'False', reason: 'Error', severity: 'Warning', message: `Deployment error: ${NOT_FOUND}` },
        { compute: { status: 'False', reason: 'Error', severity: 'Error', message: NOT_FOUND } },
      ),
      [],
      { state: 'runs', why: `Deployment error: ${NOT_FOUND}`, workingOn: [] },
      false,
    ],
    [
      'is finished when it has succeeded',
      deployment(COMPLETED, { compute: COMPLETED }),
      [job('compute', COMPLETE)],
      { state: 'done', workingOn: [] },
      true,
    ],
    [
      'that has failed on one node set is not finished while Ansible is running on another node set',
      HALF_FAILED,
      [job('compute', FAILED), job('storage', RUNS), job('compute', RUNS, 'another')],
      { state: 'failed', workingOn: ['storage'] },
      false,
    ],
    [
      'that has failed is not finished while a pod of its Job is still terminating',
      HALF_FAILED,
      [job('compute', ended('FailureTarget')), job('storage', COMPLETE)],
      { state: 'failed', workingOn: ['compute'] },
      false,
    ],
    [
      'that has failed is finished when all its Jobs have ended, regardless of its status conditions',
      HALF_FAILED,
      [job('compute', FAILED), job('storage', COMPLETE)],
      { state: 'failed', workingOn: [] },
      true,
    ],
    [
      'that has failed is judged by its status conditions if Jobs cannot be listed',
      HALF_FAILED,
      undefined,
      { state: 'failed', workingOn: ['storage'] },
      false,
    ],
    [
      'without a status is running',
      { metadata: { name: 'a1' }, spec: { nodeSets: ['compute'] } },
      [],
      { state: 'runs', why: '' },
      false,
    ],
  ])(
    'determines the state of an OpenStack data plane (EDPM) deployment (it %s)',
    (_, found, jobs, deployed, over) => {
      const [one] = deploymentsIn([found], jobs && activeNodeSets(jobs), BEFORE);

      expect(one).toMatchObject(deployed);
      expect(hasDeploymentEnded(one!)).toBe(over);
    },
  );

  it('an EDPM deployment counts as finished if it failed long ago, even if a node set has no final status condition', () => {
    const [one] = deploymentsIn([HALF_FAILED], undefined, AFTER);

    expect(hasDeploymentEnded(one!)).toBe(true);
  });
});

it('an unfinished deployment is described by its name, its node sets and its state', () => {
  const missing = deployment(
    { status: 'False', reason: 'Error', severity: 'Warning', message: NOT_FOUND },
    { compute: IN_PROGRESS, storage: IN_PROGRESS },
  );
  const found = deploymentsIn([missing, HALF_FAILED], activeNodeSets([job('storage', RUNS)]), BEFORE);

  expect(found.map(formatOpen)).toEqual([
    `a1 to be deployed to compute and storage. Its status is "${NOT_FOUND}"`,
    'Ansible to finish on storage. The deployment a1 has already failed on another node set',
  ]);
});

it('the label selector matches the Jobs of unfinished deployments and of explicitly named deployments', () => {
  const done = deployment(COMPLETED, { compute: COMPLETED });

  expect(selectJobs([done], [])).toBe('openstackdataplanedeployment in ()');
  expect(selectJobs([done, HALF_FAILED], ['a1', 'gone'])).toBe('openstackdataplanedeployment in (a1,gone)');
});
