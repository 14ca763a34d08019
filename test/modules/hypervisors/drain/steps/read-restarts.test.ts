/** A notice is about one reboot of one hypervisor. */
import { expect, it } from 'vitest';
import type { StepScope } from '../../../../../src/core/context.ts';
import { readRestartNotice } from '../../../../../src/modules/hypervisors/drain/steps/read-restarts.ts';
import { OWNER_NOTICES } from '../../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { REBOOTS } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import { server } from '../../../../support/builders.ts';

const NOTICE = { at: '2027-01-11', restart: { hypervisor: 'hv1' } };

it.each([
  ['was last rebooted before it', { verdict: 'done', at: '2027-01-04' }, NOTICE],
  ['could not be drained since', { verdict: 'given back', at: '2027-01-13' }, NOTICE],
  ['has been rebooted since, without this server', { verdict: 'done', at: '2027-01-13' }, undefined],
])('decides whether a notice still counts if its hypervisor %s', async (_, reboot, expected) => {
  const rows = new Map<unknown, object>([
    [OWNER_NOTICES, NOTICE],
    [REBOOTS, reboot],
  ]);
  const scope = { table: (name: unknown) => ({ get: async () => rows.get(name) }) } as unknown as StepScope;

  expect(await readRestartNotice(scope, server('spare', 'hv1'))).toEqual(expected);
});
