/** A disabled hypervisor holds a place in a rollout ring only while it has no row in `waits`. */
import { expect, it } from 'vitest';
import type { StepScope } from '../../../../../../src/core/context.ts';
import { readSiteRules } from '../../../../../../src/modules/hypervisors/options/site-rules.ts';
import type { RebootWork } from '../../../../../../src/modules/hypervisors/reboot/steps/reboot-work.ts';
import { waitForRing } from '../../../../../../src/modules/hypervisors/reboot/wait-for-servers/steps/wait-for-ring.ts';
import { WAITING_HYPERVISORS } from '../../../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { memoryScope } from '../../../support/memory-scope.ts';

it('clears the wait of a hypervisor, and no other, once the rings no longer hold it back', async () => {
  const since = '2027-01-11T23:00:00.000Z';
  const { scope, stored } = memoryScope('2027-01-12T23:00Z', [
    [WAITING_HYPERVISORS, 'hv1', { run: 'this run', since }],
    [WAITING_HYPERVISORS, 'hv2', { run: 'another run', since }],
  ]);
  // The run has begun to wait for its ring, and the site has removed its rings since.
  const ctx = {
    runId: 'this run',
    options: { ...readSiteRules({}), isCheckedByCampaign: true },
    optionsOf: () => ({ rings: [] }),
    hasBegun: () => true,
    now: () => scope.now(),
    predates: () => false,
    slot: async () => {},
    lease: async () => {},
    release: async () => {},
    step: (_key: string, _options: object, act: (scope: StepScope) => unknown) => act(scope),
  };

  const obstacle = await waitForRing({ ctx, name: 'hv1' } as unknown as RebootWork, {});

  expect([obstacle, Object.keys(stored(WAITING_HYPERVISORS))]).toEqual([undefined, ['hv2']]);
});
