/** Messages about a hypervisor that cannot be reached. */

import { describe, expect, it } from 'vitest';
import type { Context } from '../../../../../../src/context.ts';
import { SshError, sshHosts } from '../../../../../../src/core/hosts/ssh/ssh.ts';
import {
  askBoot,
  askGuests,
} from '../../../../../../src/modules/hypervisors/machine/probes/steps/ask-host.ts';
import { askNeed } from '../../../../../../src/modules/hypervisors/updates/reboot-need/steps/ask-need.ts';
import { closedAddress } from '../../../../../support/ports.ts';
import { openTestSimulator } from '../../../../../support/simulator.ts';

const options = { nextKernel: 'true', listDomains: 'true' };
const { signal } = new AbortController();

/** A context whose hosts fail with this error. */
function failing(error: Error): Context<typeof options> {
  const run = async (): Promise<never> => {
    throw error;
  };
  const host = () => ({ run });
  return { options, host } as unknown as Context<typeof options>;
}

describe('a host that does not respond', () => {
  const silent = failing(
    new SshError(
      'hv03: `sh -c running=$(uname -r) …` was sent, but its outcome is unknown: timed out after 30 s',
      {
        retryable: true,
        sent: true,
        why: 'timed out after 30 s',
      },
    ),
  );
  const why = 'hv03 did not respond over SSH. Timed out after 30 s';

  it('reports an unreachable host without quoting the script that was to run on it', async () => {
    expect(await askNeed(silent, 'hv03', options, { signal })).toEqual({
      need: 'unclear',
      why,
      cause: 'the host did not respond over SSH. Timed out after 30 s',
    });
    expect(await askGuests(silent, 'hv03', options.listDomains, signal)).toEqual({ known: false, why });
    expect(await askBoot(silent, 'hv03', signal)).toEqual({ away: 'timed out after 30 s' });
  });

  it('does not repeat the hostname if the connection error already contains it', async () => {
    const world = await openTestSimulator();
    const closed = await closedAddress();
    const nowhere = sshHosts({ ...world.ssh, addresses: { hv03: closed } });
    try {
      const ctx = { options, host: (name: string) => nowhere.host(name) } as unknown as Context<
        typeof options
      >;

      expect(await askNeed(ctx, 'hv03', options, { signal })).toMatchObject({
        need: 'unclear',
        why: `hv03 (${closed}) cannot be reached: connect ECONNREFUSED ${closed}`,
      });
    } finally {
      nowhere.close();
      await world.close();
    }
  });
});
