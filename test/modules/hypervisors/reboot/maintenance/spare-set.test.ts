/** Whether Ceph and the routers can spare all hosts of an outage at once. */
import { expect, it } from 'vitest';
import {
  askHostOfSet,
  whySetCannotBeSpared,
} from '../../../../../src/modules/hypervisors/machine/roles/steps/assess-roles.ts';
import { ConvergedSite } from '../../../../support/converged-site.ts';
import { memoryScope } from '../../support/memory-scope.ts';
import { callOn } from '../../support/role-call.ts';

const withCeph = (site: ConvergedSite) => site.addCeph();

function withRouter(site: ConvergedSite): void {
  site.addAgents(['hv1', 'hv2', 'hv3']);
  site.cloud.routers.set('edge', ['l3-hv1', 'l3-hv2']);
}

async function ask(
  arrange: (site: ConvergedSite) => unknown,
  hosts: string[],
  alsoDown: string[] = [],
  handledBySite: 'ceph'[] = [],
) {
  const site = new ConvergedSite();
  arrange(site);
  const { ctx, scope, settings } = callOn(site, [], memoryScope('2027-01-11T12:00:00Z', []).scope);
  return whySetCannotBeSpared({ ...ctx, hostRoles: { ...settings, handledBySite } }, scope, {
    hosts: await Promise.all(hosts.map((name) => askHostOfSet(ctx, scope, name))),
    alsoDown,
  });
}

it.each([
  ['Ceph', withCeph, 'Ceph does not allow stopping hv1 together with hv2'],
  ['a router', withRouter, 'the only working instance of 1 router'],
])(
  '%s can spare one host, but not two, also if they belong to different outages',
  async (_, arrange, why) => {
    expect(await ask(arrange, ['hv1'])).toEqual([]);
    expect(await ask(arrange, ['hv1', 'hv2'])).toEqual([expect.stringContaining(why)]);
    expect(await ask(arrange, ['hv1'], ['hv2'])).toEqual([expect.stringContaining(why)]);
  },
);

it('does not ask a role that the site handles', async () => {
  expect(await ask(withCeph, ['hv1', 'hv2'], [], ['ceph'])).toEqual([]);
});
