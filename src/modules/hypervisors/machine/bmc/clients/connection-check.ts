/** Connection check of one hypervisor's BMC: that it answers, and that it belongs to that machine. */

import {
  type Connection,
  type ConnectionTarget,
  runCheck,
  skipped,
} from '../../../../../core/connections/check.ts';
import type { Clients } from '../../../../../core/context.ts';
import { isSameMachine, UUID_PROBE, whyWrongBmc } from '../bmc.ts';

const BMC: ConnectionTarget = {
  name: 'BMC',
  address: 'the address under `bmc`',
  ca: '`ca` under `bmc`',
  fix: 'Check the address and credentials under `bmc`.',
};

export async function checkBmc(clients: Clients, name: string | undefined): Promise<Connection[]> {
  if (clients.bmc === undefined || name === undefined) return [];
  const bmc = clients.bmc(name);
  if (bmc === undefined)
    return [
      skipped(
        'BMC',
        `no entry under \`bmc\` matches ${name}; choose another hypervisor with --hypervisor NAME`,
      ),
    ];
  const connection = await runCheck(BMC, async (signal) => {
    const { power, uuid } = await bmc.status(signal);
    // The check of SSH reports its own faults.
    const hostAnswer = await clients
      .host(name)
      .run(['sh', '-c', UUID_PROBE], { signal, timeoutMs: 30_000 })
      .catch(() => undefined);
    const isSame = isSameMachine(hostAnswer?.stdout, uuid);
    const mismatch = hostAnswer && whyWrongBmc(name, { ofHost: hostAnswer.stdout.trim(), ofBmc: uuid });
    if (mismatch !== undefined) throw new Error(mismatch);
    return `${name} is powered ${power}; its UUID ${isSame ? 'matches' : 'could not be compared'}`;
  });
  return [connection];
}
