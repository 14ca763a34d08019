/** The Kubernetes client against a fake API: listing, creating and patching resources, and error messages. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openKubernetes } from '../../../../src/modules/edpm/clients/kubernetes.ts';
import { KINDS } from '../../../../src/modules/edpm/edpm.ts';
import { isForbidden } from '../../../../src/modules/edpm/kubernetes.ts';
import { OpenStackOperators } from '../support/openstack-operators.ts';

let operators: OpenStackOperators;
let api: { url: string; close(): void };
beforeEach(async () => {
  operators = new OpenStackOperators();
  api = await operators.serve('secret');
});
afterEach(() => api.close());

const open = (more: object = {}) =>
  openKubernetes({ url: api.url, token: 'secret', namespace: 'openstack', ...more });

it('the Kubernetes client lists resources, creates missing resources, and patches existing resources', async () => {
  const cluster = open();
  const deployment = {
    metadata: { name: 'one' },
    spec: { nodeSets: ['compute'], servicesOverride: ['ovn'] },
  };

  expect(await cluster.create(KINDS.deployments, deployment)).toBe(true);
  expect(await cluster.create(KINDS.deployments, { ...deployment, spec: {} })).toBe(false);
  await cluster.patch(KINDS.versions, 'openstack', { spec: { targetVersion: '18.0.4' } });

  expect(await cluster.list(KINDS.deployments)).toMatchObject([deployment]);
  expect(await cluster.list(KINDS.versions)).toMatchObject([{ spec: { targetVersion: '18.0.4' } }]);
});

it('the Kubernetes client lists Jobs by label selector, and reports missing permissions', async () => {
  operators.deployByHand('one', ['compute'], ['ovn']);
  operators.deployByHand('two', ['edge'], ['nova']);
  await open().list(KINDS.versions);
  const jobsOf = (names: string) => open().list(KINDS.jobs, `openstackdataplanedeployment in (${names})`);

  expect(await jobsOf('one')).toMatchObject([{ metadata: { name: 'one-compute' } }]);
  expect(await jobsOf('one,two')).toHaveLength(2);
  expect(await jobsOf('')).toEqual([]);
  operators.mayListJobs = false;
  expect(await jobsOf('one').catch(isForbidden)).toBe(true);
  expect(await open({ token: 'another' }).list(KINDS.jobs).catch(isForbidden)).toBe(false);
});

it.each([
  [
    { token: 'another' },
    /GET \S+\/openstackversions to Kubernetes at 127\.0\.0\.1:\d+ returned 401 with "Unauthorized"/,
  ],
  [{ namespace: 'default' }, /returned 403 with "cannot list resource in the namespace "default"/],
])('the Kubernetes client includes the message of the API in its error: %j', async (more, why) => {
  const error = await open(more)
    .list(KINDS.versions)
    .catch((error: unknown) => error);

  expect(error).toMatchObject({ retryable: false });
  expect(String(error)).toMatch(why);
});
