/** Finds out whether the simulation can run a visitor's command, by trying it on a copy of the host. */
import { USER } from '../cloud/hosts/hosts.ts';
import { machineOf } from '../cloud/hosts/machine.ts';
import { runProgram } from '../cloud/hosts/shell.ts';
import type { World } from '../cloud/world.ts';

const ignore = (): void => {};
/** These would reach beyond the copy, into the cloud. */
const WITHOUT_EFFECTS = {
  start: ignore,
  stop: ignore,
  reboot: () => true,
  sleep: async () => {},
  ceph: undefined,
};

export async function whyNotSimulated(
  world: World,
  host: string,
  argv: readonly string[],
): Promise<string | undefined> {
  const { hypervisors, otherMachines = [] } = world.state;
  const original = [...Object.values(hypervisors), ...otherMachines].find(({ name }) => name === host);
  if (original === undefined) return `${host} is not a simulated host`;
  const lacking: string[] = [];
  const session = {
    machine: { ...machineOf(world, structuredClone(original)), ...WITHOUT_EFFECTS },
    user: USER,
    streams: { in: '', out: ignore, err: ignore, lacks: (what: string) => void lacking.push(what) },
    args: ['sh'],
    signal: new AbortController().signal,
  };
  await runProgram(session, argv);
  return lacking.length === 0 ? undefined : `the simulated hosts lack ${lacking[0]}`;
}
