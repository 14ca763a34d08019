/**
 * What Nova, Neutron and Open vSwitch show of a guest that is ACTIVE, whether it is well or not. This part needs real
 * guests, so it runs against the cloud with OVN and Ceph instead of the lab.
 */
import { expect, it } from 'vitest';
import type { CommandResult } from '../../../src/core/hosts/host.ts';
import {
  isAnyTunnelUp,
  listConnectedPorts,
  SWITCH_PROBE,
} from '../../../src/modules/hypervisors/machine/probes/open-vswitch.ts';
import type { Cloud } from '../../../src/modules/openstack/fleet/cloud.ts';

export type HiddenFault = 'guests hang' | 'guests lose port' | 'tunnels break';

/** A healthy guest, alone on a host that is no gateway. Each change resolves when it is complete. */
export interface GuestSide {
  readonly cloud: Cloud;
  readonly id: string;
  /** Live-migrates it to a host with this fault. */
  move(fault: HiddenFault | 'none'): Promise<void>;
  restartIntoInitramfs(): Promise<void>;
  /** Leaves the port DOWN in Neutron, as a race with OVN does after some healthy migrations. */
  spoilPortStatus(): void;
  removeBalloon(): Promise<void>;
  pause(): Promise<void>;
  /** Live-migrates it to any host, until it has this status. */
  moveUntil(status: string): Promise<void>;
  /** Lets so much of the cloud's time pass. */
  pass(ms: number): Promise<void>;
  runOn(hypervisor: string, argv: readonly string[]): Promise<Pick<CommandResult, 'exit' | 'stdout'>>;
}

/** The balloon reports every ten seconds. */
const BEAT_MS = 15_000;
const WELL = { status: 'ACTIVE', beats: true, hasSentPackets: true, hasPort: true, hasTunnel: true };

export function guestSignsContract(open: () => Promise<GuestSide>): void {
  it('a healthy guest has all signs before and after a move, and its empty source watches no tunnel', async () => {
    const side = await open();
    const source = (await side.cloud.server(side.id))!.hypervisor;
    expect(await observe(side)).toEqual(WELL);

    await side.move('none');

    expect(await observe(side)).toEqual(WELL);
    expect(isAnyTunnelUp(await side.runOn(source, SWITCH_PROBE))).toBeUndefined();
  });

  it.for([
    ['guests hang', { beats: false }],
    ['guests lose port', { hasPort: false }],
    ['tunnels break', { hasTunnel: false }],
  ] as const)('a guest that has moved to a host where %s shows only %j', async ([fault, signs]) => {
    const side = await open();

    await side.move(fault);

    expect(await observe(side)).toEqual({ ...WELL, ...signs });
  });

  it('a working port that Neutron shows as DOWN is connected in Open vSwitch', async () => {
    const side = await open();

    side.spoilPortStatus();

    expect(await side.cloud.inactivePorts(side.id)).toHaveLength(1);
    expect(await observe(side)).toEqual(WELL);
  });

  it('a guest in its initramfs has sent nothing, until QEMU does so in its name after a move', async () => {
    const side = await open();

    await side.restartIntoInitramfs();
    expect(await observe(side)).toEqual({ ...WELL, hasSentPackets: false });

    await side.move('none');
    expect(await side.cloud.diagnostics(side.id)).toMatchObject({ hasSentPackets: true });
  });

  it('a guest without a balloon has no heartbeat, and a paused one keeps its port but has no diagnostics', async () => {
    const side = await open();

    await side.removeBalloon();
    expect(await observe(side)).toEqual({ ...WELL, beats: false });

    await side.pause();
    expect(await side.cloud.inactivePorts(side.id)).toEqual([]);
    await expect(side.cloud.diagnostics(side.id)).rejects.toMatchObject({ status: 409 });
  });

  it('a paused guest survives one live migration, which its record shows, and is lost in the second', async () => {
    const side = await open();
    const read = () => side.cloud.server(side.id);
    await side.pause();
    expect(await read()).not.toHaveProperty('wasMovedWhilePaused');

    await side.moveUntil('PAUSED');
    expect(await read()).toMatchObject({ status: 'PAUSED', wasMovedWhilePaused: true });

    await side.pass(BEAT_MS);
    await side.moveUntil('ERROR');
    expect(await read()).toMatchObject({ status: 'ERROR' });
  });
}

async function observe(side: GuestSide) {
  const { cloud, id } = side;
  const first = await cloud.diagnostics(id);
  await side.pass(BEAT_MS);
  const { heartbeatSeconds, hasSentPackets } = await cloud.diagnostics(id);
  const { status, hypervisor } = (await cloud.server(id))!;
  const inactive = await cloud.inactivePorts(id);
  const ofSwitch = await side.runOn(hypervisor, SWITCH_PROBE);
  return {
    status,
    beats: heartbeatSeconds !== first.heartbeatSeconds,
    hasSentPackets,
    hasPort: inactive?.every((port) => listConnectedPorts(ofSwitch).includes(port)),
    hasTunnel: isAnyTunnelUp(ofSwitch),
  };
}
