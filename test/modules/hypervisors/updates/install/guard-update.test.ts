/** A repeated installation asks the guards. Only a person's word gets it past a stop, and no word past a host in service. */
import { expect, it } from 'vitest';
import { BREAKERS } from '../../../../../src/core/breakers/breakers.ts';
import type { Context } from '../../../../../src/core/context.ts';
import { ALL_REBOOTS } from '../../../../../src/modules/hypervisors/names/breakers.ts';
import { withoutUpdate } from '../../../../../src/modules/hypervisors/obstacles/steps/ask-guards.ts';
import { guardUpdate } from '../../../../../src/modules/hypervisors/updates/install/steps/guard-update.ts';
import { hypervisor } from '../../../../support/builders.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';
import { memoryScope } from '../../support/memory-scope.ts';

const STOP = { state: 'open', since: 0, why: 'a server was lost' } as const;

it.each([
  { attempt: 1, resumed: true, disabled: 'an update', isRefused: true },
  { attempt: 2, resumed: false, disabled: 'an update', isRefused: true },
  { attempt: 2, resumed: true, disabled: 'an update', isRefused: false },
  { attempt: 2, resumed: true, disabled: undefined, isRefused: true },
])('judges an installation under the stop of everything: %j', async ({ disabled, isRefused, ...step }) => {
  const { scope } = memoryScope('2027-01-11T23:00:00Z', [[BREAKERS, ALL_REBOOTS, STOP]]);
  const cloud = new FakeCloud([hypervisor('hv1', disabled === undefined ? {} : { disabled })]);
  const host = { name: 'hv1', mandate: withoutUpdate('unattended'), whyUnprepared: async () => undefined };
  const { whyNot } = guardUpdate({ cloud, options: {} } as unknown as Context<object>, host);

  const answer = await Promise.try(whyNot!, { ...scope, ...step }).catch((error: unknown) => error);

  expect(answer).toEqual(isRefused ? expect.objectContaining({ code: 'update-stopped' }) : undefined);
});
