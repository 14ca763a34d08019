/** Runs the contract of the signs of life against real guests. */
import { setTimeout } from 'node:timers/promises';
import { afterEach, expect } from 'vitest';
import { shellQuote } from '../../../../src/common/text/shell-quote.ts';
import { guestSignsContract } from '../../../contract/cloud/guest-signs.ts';
import { sql } from '../../lab/support/cell.ts';
import { act, cloud } from '../../lab/support/cloud.ts';
import { ALICE } from '../../lab/support/owners.ts';
import { deleteGuests } from '../support/guests.ts';
import { runAsRoot } from '../support/hosts.ts';
import { createGuests, hostOf, tell, waitForConsole } from './guests.ts';
import { setFault } from './network.ts';

afterEach(async () => {
  await setFault('kv2', 'none');
  await deleteGuests();
});

guestSignsContract(async () => {
  const { guest } = await createGuests(ALICE, ['guest'], { host: 'kv1' });
  return {
    cloud,
    id: guest.id,
    pass: (ms) => setTimeout(ms),
    async move(fault) {
      await setFault('kv2', fault);
      await act(guest.id, 'os-migrateLive', 'ACTIVE', { host: 'kv2', block_migration: 'auto' });
      expect(await hostOf(guest)).toBe('kv2');
      if (fault === 'guests hang') await waitForConsole(guest, 'System halted');
    },
    async restartIntoInitramfs() {
      await tell(guest, 'spoil the next boot');
      await act(guest.id, 'reboot', 'ACTIVE', { type: 'HARD' });
      await waitForConsole(guest, 'Cannot use the disk');
    },
    spoilPortStatus: () =>
      void sql(`update neutron.ports set status = 'DOWN' where device_id = '${guest.id}';`),
    removeBalloon: () => tell(guest, 'remove the balloon'),
    pause: () => act(guest.id, 'pause', 'PAUSED'),
    moveUntil: (status) => act(guest.id, 'os-migrateLive', status, { host: null, block_migration: 'auto' }),
    runOn: async (host, argv) => ({ exit: 0, stdout: await runAsRoot(host, argv.map(shellQuote).join(' ')) }),
  };
});
