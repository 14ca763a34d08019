/** A site's tool that erases a hypervisor and installs the next release of its system, and the ways in which that goes wrong. */

import { uncordon } from '../cordon.ts';
import { cutPower, installSystem, powerOn } from '../power.ts';
import type { World } from '../world.ts';
import { rejectArguments, type ShellSession, writeOut } from './program.ts';

/** An installation takes as long as this many boots, so it follows the pace of the machines. */
const BOOTS_PER_INSTALLATION = 4;

/** `reinstall HOST`. Like a real tool, it looks neither at Nova nor at the disks, and outlasts its connection. */
export async function runReinstall(world: World, { args, streams, signal }: ShellSession): Promise<number> {
  const host = Object.values(world.state.hypervisors).find(({ name }) => name === args[0]);
  if (host === undefined || args.length > 1) return rejectArguments(streams, 'reinstall', args);
  if (host.reinstallWaitMs !== undefined) await world.sleepDetached(host.reinstallWaitMs, signal);
  const fault = host.reinstallFault;
  if (fault === 'does nothing') return writeOut(streams, 'No hosts matched.\n');
  writeOut(streams, `Erasing ${host.name}.\n`);
  cutPower(world, host);
  installSystem(world, host);
  if (fault === 'loses compute_id') world.state.faults.reboots[host.name] = 'no service';
  const { awayMs, agentMs } = world.state.pace;
  await world.sleepDetached(BOOTS_PER_INSTALLATION * awayMs, signal);
  if (fault === 'fails') {
    streams.err(`The deployment of ${host.name} has timed out.\n`);
    return 2;
  }
  powerOn(world, host);
  await world.sleepDetached(awayMs + agentMs, signal);
  if (fault === 'stays armed') host.installsAtBoot = true;
  if (fault === 'enables') uncordon(world, host);
  return writeOut(streams, `${host.name} is installed.\n`);
}
