/** A host with routers goes down only if another host is ready to carry each of them. */
import { beforeEach, describe, expect, it } from 'vitest';
import { routers } from '../../../../../src/modules/hypervisors/machine/roles/steps/kinds/routers.ts';
import type { RoutingAgent } from '../../../../../src/modules/openstack/fleet/host-services.ts';
import { ConvergedSite } from '../../../../support/converged-site.ts';
import { callOn, rebooting } from '../../support/role-call.ts';

type Agent = Partial<RoutingAgent>;

let site: ConvergedSite;
beforeEach(() => {
  site = new ConvergedSite();
});

async function mayGoDown(...away: string[]): Promise<boolean> {
  return (await routers.whyNot(callOn(site, away.map(rebooting)))) === undefined;
}

describe('a host with highly available routers', () => {
  beforeEach(() => {
    site.addAgents(['hv1']);
    site.cloud.routers.set('a', ['l3-hv1', 'l3-hv2']).set('b', ['l3-hv1', 'l3-hv2']);
  });

  it.each<[string, Agent, boolean]>([
    ['has set up both routers', { routersSetUp: 2 }, true],
    ['has only just started', { routersSetUp: 0 }, false],
    ['has set up one of them', { routersSetUp: 1 }, false],
    ['does not report its routers', { routersSetUp: undefined }, false],
    ['is dead', { isWorking: false }, false],
  ])('if the other agent %s, may go down: %j', async (_, other, may) => {
    site.addAgents(['hv2'], other);

    expect(await mayGoDown()).toBe(may);
  });

  it('does not count on an agent whose host is being taken down', async () => {
    site.addAgents(['hv2']);

    expect(await mayGoDown('hv2')).toBe(false);
  });

  it('needs one ready agent for each router, and no more', async () => {
    site.addAgents(['hv2'], { routersSetUp: 0 });
    site.addAgents(['hv3']);

    site.cloud.routers.get('a')!.push('l3-hv3');
    expect(await mayGoDown()).toBe(false);
    site.cloud.routers.get('b')!.push('l3-hv3');
    expect(await mayGoDown()).toBe(true);
  });

  it('does not leave an agent that is not ready to the commands of the site', async () => {
    site.addAgents(['hv2'], { routersSetUp: 0 });

    expect(await routers.whyNot(callOn(site))).toEqual({ why: expect.stringContaining('hv2') });
  });

  it.each<[Agent, boolean]>([
    [{ routersSetUp: 2 }, true],
    [{ routersSetUp: 1 }, false],
    [{ routersSetUp: 0, isWorking: false }, true],
  ])('with its own agent at %j, has recovered: %j', async (own, hasRecovered) => {
    site.cloud.routing = [{ ...site.cloud.routing[0]!, ...own }];

    expect((await routers.whyNotRecovered?.(callOn(site), [])) === undefined).toBe(hasRecovered);
  });
});

describe('a host whose router has to move', () => {
  const MOVE = { router: 'lonely', from: 'l3-hv1', to: 'l3-hv2' };
  beforeEach(() => {
    site.settings = { routers: { move: true } };
    site.addAgents(['hv1']);
    site.cloud.routers.set('lonely', ['l3-hv1']).set('other', ['l3-hv2']);
  });

  it.each<[string, Agent, boolean]>([
    ['is ready', {}, true],
    ['is still setting up its own routers', { routersSetUp: 0 }, false],
    ['is in another zone', { zones: ['south'] }, false],
    ['is in another mode', { kind: 'dvr_snat' }, false],
    ['is dead', { isWorking: false }, false],
  ])('if the other agent %s, moves it there: %j', async (_, other, moves) => {
    site.addAgents(['hv2'], other);

    expect(await mayGoDown()).toBe(moves);
    expect(await routers.preparation?.observe(callOn(site))).toEqual(moves ? [MOVE] : []);
  });

  it('moves nothing unless the site allows it', async () => {
    site.addAgents(['hv2']);
    site.settings = {};

    expect([await mayGoDown(), await routers.preparation?.observe(callOn(site))]).toEqual([false, []]);
  });

  it('stays up for a router that has arrived since the others were moved', async () => {
    site.addAgents(['hv2']);

    expect(await routers.whyNot(callOn(site), [])).toBeDefined();
  });

  it('waits until the new agent reports the router', async () => {
    site.addAgents(['hv2'], { routersSetUp: 1 });
    const call = callOn(site);
    const pause = async () => void site.cloud.routing.push({ ...site.cloud.routing.pop()!, routersSetUp: 2 });

    await routers.preparation?.apply(callOn(site, [], { timers: { ...call.scope.timers, pause } }), [MOVE]);

    expect([site.cloud.routers.get('lonely'), site.cloud.routing[1]?.routersSetUp]).toEqual([['l3-hv2'], 2]);
  });

  it('gives the router back to its old agent if Neutron refuses the new one', async () => {
    const addRouter = site.cloud.addRouter.bind(site.cloud);
    site.cloud.addRouter = (router, agent) =>
      agent === MOVE.to ? Promise.reject(new Error('refused')) : addRouter(router, agent);

    await expect(routers.preparation?.apply(callOn(site), [MOVE])).rejects.toThrow('refused');
    expect(site.cloud.routers.get('lonely')).toEqual(['l3-hv1']);
  });

  it('moves a router only once, however often the step is repeated', async () => {
    await routers.preparation?.apply(callOn(site), [MOVE]);
    await routers.preparation?.apply(callOn(site), [MOVE]);

    expect(site.cloud.calls).toEqual(['remove router lonely from l3-hv1', 'add router lonely to l3-hv2']);
  });

  it('begins no move once the run may no longer disrupt anything', async () => {
    const call = callOn(site, [], { revoked: AbortSignal.abort(new Error('frozen')) });

    await expect(routers.preparation?.apply(call, [MOVE])).rejects.toThrow('frozen');
    expect(site.cloud.calls).toEqual([]);
  });

  it.each([
    [[], ['l3-hv1']],
    [['l3-hv2'], ['l3-hv2']],
  ])('when the move is undone, leaves a router that is on %j on %j', async (before, after) => {
    site.cloud.routers.set('lonely', before);

    await routers.preparation?.undo(callOn(site), [MOVE]);

    expect(site.cloud.routers.get('lonely')).toEqual(after);
  });
});

describe('an OVN gateway to the network public in the zone north', () => {
  const GATEWAY = { kind: 'gateway', physicalNetworks: ['public'], zones: ['north'] } as const;

  it.each<[Agent, string[], boolean]>([
    [{}, ['north'], true],
    [{ zones: ['south'] }, [], true],
    [{ zones: ['south'] }, ['north'], false],
    [{ zones: [] }, ['north'], false],
    [{ zones: ['south'] }, ['north', 'south'], true],
    [{ zones: ['south', 'north'] }, ['north'], true],
    [{ zones: ['south'] }, ['west'], true],
    [{ physicalNetworks: ['lab'] }, [], false],
    [{ isWorking: false }, [], false],
    [{ kind: 'legacy' }, [], false],
  ])('with another gateway %j and a router with the hints %j, may go down: %j', async (other, hints, may) => {
    site.addAgents(['hv1'], GATEWAY);
    site.addAgents(['hv2'], { ...GATEWAY, ...other });
    site.cloud.routers.set('edge', []);
    site.cloud.routerZones.set('edge', hints);

    expect(await mayGoDown()).toBe(may);
  });

  it('stays up as the only gateway, even if it reports no networks', async () => {
    site.addAgents(['hv1'], { ...GATEWAY, physicalNetworks: [] });
    site.cloud.routers.set('edge', []);

    expect(await mayGoDown()).toBe(false);
  });

  it('does not list the routers, which takes the admin role, if another gateway can take over any router', async () => {
    site.addAgents(['hv1', 'hv2'], GATEWAY);
    site.cloud.externalRouters = () => Promise.reject(new Error('forbidden'));

    expect(await mayGoDown()).toBe(true);
  });
});
