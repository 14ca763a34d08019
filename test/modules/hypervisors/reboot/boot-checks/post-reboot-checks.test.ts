/** A rebooted hypervisor passes only with a new boot, the right kernel, and a live service and agents. */
import { describe, expect, it } from 'vitest';
import { parseInstants } from '../../../../../src/common/time/instant.ts';
import {
  addAgentHeartbeats,
  addHeartbeat,
  type BootObservation,
  describeFailedChecks,
  evaluateChecks,
  whyWontRecover,
} from '../../../../../src/modules/hypervisors/reboot/boot-checks/post-reboot-checks.ts';

const expected = { bootId: 'boot-1', next: '6.1.0-28', serviceId: 'service-7', hypervisorId: 'hv-7' };
const service = {
  id: 'service-7',
  hypervisorId: 'hv-7',
  up: true,
  forcedDown: false,
  heardAt: '2026-11-24T22:59:12Z',
};
const well: BootObservation = {
  boot: { bootId: 'boot-2', running: '6.1.0-28' },
  service,
  serviceHeartbeats: ['2026-11-24T22:58:52Z', '2026-11-24T22:59:02Z', '2026-11-24T22:59:12Z'].map(Date.parse),
  agents: [],
  agentHeartbeats: {},
};

function failing(look: BootObservation): string[] {
  return evaluateChecks(expected, look).flatMap(({ ok, name, saw }) => (ok ? [] : [`${name}: ${saw}`]));
}

describe('evaluateChecks', () => {
  it('passes a hypervisor that has booted the right kernel and whose compute service sends heartbeats again', () => {
    expect(failing(well)).toEqual([]);
    expect(evaluateChecks(expected, well)).toHaveLength(7);
  });

  it.each<{ what: string; look: Partial<BootObservation>; fails: string[] }>([
    {
      what: 'does not respond',
      look: { boot: { away: 'connection refused' } },
      fails: [
        'answers: the host is not responding: connection refused',
        'new boot: the host is not responding: connection refused',
        'kernel: the host is not responding: connection refused',
      ],
    },
    {
      what: 'responds but never rebooted',
      look: { boot: { bootId: 'boot-1', running: '6.1.0-18' } },
      fails: [
        'new boot: the host has not rebooted yet',
        'kernel: the host is running kernel 6.1.0-18 instead of 6.1.0-28',
      ],
    },
    {
      what: 'came back with the old kernel',
      look: { boot: { bootId: 'boot-2', running: '6.1.0-18' } },
      fails: ['kernel: the host is running kernel 6.1.0-18 instead of 6.1.0-28'],
    },
    {
      what: 'registered a second compute service',
      look: { service: { ...service, id: 'service-8' } },
      fails: ['same service: the ID of its compute service has changed from service-7 to service-8'],
    },
    {
      what: 'Nova has registered under a new ID',
      look: { service: { ...service, hypervisorId: 'hv-8' } },
      fails: ['same hypervisor: the hypervisor ID in Nova has changed from hv-7 to hv-8'],
    },
    {
      what: 'Nova reports as up only because of a heartbeat from before the reboot',
      look: { serviceHeartbeats: [service.heardAt].map(Date.parse) },
      fails: ['heartbeat: its compute service has not sent a heartbeat since the reboot'],
    },
    {
      what: 'sent only one heartbeat, which may have been an edit of its service record',
      look: { serviceHeartbeats: ['2026-11-24T22:59:02Z', service.heardAt].map(Date.parse) },
      fails: [
        'heartbeat: only one heartbeat of its compute service was seen since the reboot, and an edit of the service record can look like a heartbeat',
      ],
    },
    {
      what: 'is down',
      look: { service: { ...service, up: false } },
      fails: ['service up: its compute service, nova-compute, is down'],
    },
    {
      what: 'is forced down',
      look: { service: { ...service, forcedDown: true } },
      fails: ['service up: its compute service, nova-compute, is forced down'],
    },
    {
      what: 'cannot be read from Nova',
      look: { service: { away: '503' } },
      fails: ['same service', 'heartbeat', 'service up'].map(
        (name) => `${name}: its compute service cannot be read. 503`,
      ),
    },
  ])('fails the post-reboot checks of a hypervisor that $what', ({ look, fails }) => {
    expect(failing({ ...well, ...look })).toEqual(fails);
  });
});

describe('evaluateChecks, where network agents were alive before', () => {
  const dhcp = { binary: 'neutron-dhcp-agent', alive: true, heardAt: '2026-11-24T22:59:30Z' };
  const ovs = { ...dhcp, binary: 'neutron-openvswitch-agent' };
  const times = ['2026-11-24T22:58:30Z', '2026-11-24T22:59:30Z'].map(Date.parse);
  const heardAgain = { [dhcp.binary]: times, [ovs.binary]: times };
  const missing = 'network agents that were alive before are missing: ';

  it.each<{
    what: string;
    agents: BootObservation['agents'];
    agentHeartbeats: BootObservation['agentHeartbeats'];
    saw: string;
  }>([
    {
      what: 'send heartbeats again, regardless of other agents',
      agents: [dhcp, ovs, { ...dhcp, binary: 'neutron-l3-agent', alive: false }],
      agentHeartbeats: heardAgain,
      saw: 'ok: neutron-dhcp-agent and neutron-openvswitch-agent sent a new heartbeat',
    },
    {
      what: 'are unknown to Neutron',
      agents: [dhcp],
      agentHeartbeats: heardAgain,
      saw: `${missing}neutron-openvswitch-agent (not listed in Neutron)`,
    },
    {
      what: 'are not alive, even though one sent a heartbeat',
      agents: [dhcp, { ...ovs, alive: false }],
      agentHeartbeats: heardAgain,
      saw: `${missing}neutron-openvswitch-agent (not alive)`,
    },
    {
      what: 'are reported as alive only because of a heartbeat from before the reboot',
      agents: [dhcp, ovs],
      agentHeartbeats: { [dhcp.binary]: times.slice(0, 1) },
      saw: `${missing}neutron-dhcp-agent (no heartbeat since the reboot) and neutron-openvswitch-agent (no heartbeat since the reboot)`,
    },
    {
      what: 'cannot be listed',
      agents: { away: '503' },
      agentHeartbeats: heardAgain,
      saw: 'its network agents cannot be read. 503',
    },
  ])(
    'checks the network agents of a hypervisor after its reboot (the agents $what)',
    ({ agents, agentHeartbeats, saw }) => {
      const demanded = { ...expected, agents: [dhcp.binary, ovs.binary] };
      const checks = evaluateChecks(demanded, { ...well, agents, agentHeartbeats });

      expect(checks).toHaveLength(8);
      expect(checks.slice(0, 7).every(({ ok }) => ok)).toBe(true);
      const [last] = checks.slice(7);
      expect(last?.name).toBe('network agents');
      expect(`${last?.ok ? 'ok: ' : ''}${last?.saw}`).toBe(saw);
    },
  );

  it.each([{ agents: [] }, {}])(
    'skips the network agent check if no agents were alive before: %j',
    (none) => {
      const checks = evaluateChecks(
        { ...expected, ...none },
        { ...well, agents: [{ ...ovs, alive: false }] },
      );

      expect(checks.map(({ name }) => name)).not.toContain('network agents');
    },
  );

  it('keeps the recorded heartbeats of every network agent, including agents that have disappeared', () => {
    const later = { ...ovs, heardAt: '2026-11-24T22:59:45Z' };
    const first = addAgentHeartbeats({}, parseInstants([dhcp, ovs], { heardAt: true }));

    expect(first).toEqual({
      [dhcp.binary]: [Date.parse(dhcp.heardAt)],
      [ovs.binary]: [Date.parse(ovs.heardAt)],
    });
    expect(addAgentHeartbeats(first, parseInstants([later], { heardAt: true }))).toEqual({
      [dhcp.binary]: [Date.parse(dhcp.heardAt)],
      [ovs.binary]: [ovs.heardAt, later.heardAt].map(Date.parse),
    });
  });
});

describe('addHeartbeat', () => {
  const before = ['2026-11-24T22:59:02Z'];

  it.each([
    { what: 'the first time', heard: [], at: '2026-11-24T22:59:02Z', kept: before },
    {
      what: 'a newer time',
      heard: before,
      at: '2026-11-24T22:59:12Z',
      kept: [...before, '2026-11-24T22:59:12Z'],
    },
    { what: 'a repeated time only once', heard: before, at: '2026-11-24T22:59:02Z', kept: before },
    { what: 'no older time', heard: before, at: '2026-11-24T22:58:52Z', kept: before },
  ])("keeps a list of the times of a service's heartbeats (records $what)", ({ heard, at, kept }) => {
    expect(addHeartbeat(heard.map(Date.parse), Date.parse(at))).toEqual(kept.map(Date.parse));
  });
});

describe('whyWontRecover', () => {
  it.each<{ what: string; boot: BootObservation['boot']; why: string | undefined }>([
    {
      what: 'another kernel in a new boot',
      boot: { bootId: 'boot-2', running: '6.1.0-18' },
      why: 'the host is running kernel 6.1.0-18 instead of 6.1.0-28',
    },
    {
      what: 'a host that has not rebooted yet',
      boot: { bootId: 'boot-1', running: '6.1.0-18' },
      why: undefined,
    },
    { what: 'silence', boot: { away: 'connection refused' }, why: undefined },
    { what: 'the right kernel', boot: well.boot, why: undefined },
  ])(
    'decides whether to stop waiting for a rebooted host (expected reason: $why, observed: $what)',
    ({ boot, why }) => {
      expect(whyWontRecover(expected, { ...well, boot })).toBe(why);
    },
  );
});

it.each([
  ['6.1.0-18-amd64', 'hv04 came back with kernel 6.1.0-18 instead of 6.1.0-28'],
  ['6.1.0-28-rt-amd64', 'hv04 came back with kernel 6.1.0-28-rt-amd64 instead of 6.1.0-28'],
  ['6.1.0-28-custom', 'hv04 came back with kernel 6.1.0-28-custom instead of 6.1.0-28'],
  ['6.1.0-28-amd64', 'hv04 failed its checks. The unit ovs.service has failed'],
])('words the failure of a hypervisor that runs %s', (running, text) => {
  const look = { ...well, boot: { bootId: 'boot-2', running } };
  const fault = 'the unit ovs.service has failed';

  expect(describeFailedChecks('hv04', { ...expected, next: '6.1.0-28-amd64' }, look, fault)).toBe(text);
});
