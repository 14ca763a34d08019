/** `samples/diagnostics.json` is the answer of Nova Zed with libvirt 9.0 about a Linux guest. */
import { expect, it } from 'vitest';
import type { z } from 'zod';
import { listInactivePorts, readDiagnostics } from '../../../../src/modules/openstack/api/guest-signs.ts';
import type { Session } from '../../../../src/modules/openstack/api/session.ts';
import recorded from './samples/diagnostics.json' with { type: 'json' };

function answering(body: unknown): Session {
  const call = async (_: unknown, schema: z.ZodType) => schema.parse(body);
  return Object.assign(call, { hasNetwork: async () => true }) as Session;
}

it.for([
  ['a real guest', recorded, { heartbeatSeconds: 1798852539, hasSentPackets: true, writtenBytes: 192512 }],
  ['a guest that uses one of two interfaces', { a_tx_packets: 0, b_tx_packets: 3 }, { hasSentPackets: true }],
  ['a guest that has only received', { a_tx_packets: 0, a_rx_packets: 2 }, { hasSentPackets: false }],
  ['a guest without counters', { memory: 131072, a_tx_packets: -1 }, {}],
] as const)('reads the diagnostics of %s', async ([, body, expected]) => {
  expect(await readDiagnostics(answering(body), 'id')).toEqual(expected);
});

const ACTIVE = { id: 'a', status: 'ACTIVE', admin_state_up: true };

it.for([
  ['one of two is down', [ACTIVE, { id: 'b', status: 'DOWN', admin_state_up: true }], ['b']],
  ['the owner has disabled one', [ACTIVE, { id: 'b', status: 'DOWN', admin_state_up: false }], []],
  ['Neutron shows none', [], undefined],
] as const)('judges the ports if %s', async ([, ports, expected]) => {
  expect(await listInactivePorts(answering({ ports }), 'id')).toEqual(expected);
});
