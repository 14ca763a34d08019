/** Which answer of a hypervisor the later plans of a night use. */
import { expect, it } from 'vitest';
import { readPendingNeeds } from '../../../../../src/modules/hypervisors/campaign/planning/steps/read-pending-needs.ts';
import type { CampaignContext } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import { LAST_SEEN } from '../../../../../src/modules/hypervisors/tables/last-seen.ts';
import type { RebootNeed } from '../../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { memoryScope } from '../../support/memory-scope.ts';

const NOW = '2027-02-10T23:46:00.000Z';
const SILENT = { need: 'unclear', why: 'no answer' } as const;
const DUE = { need: 'yes', why: 'new kernel', bootId: 'a', running: '50', next: '51' } as const;
const NEWER_KERNEL = { ...DUE, next: '52' };

function readNeeds(
  planned: RebootNeed,
  latest: typeof SILENT | typeof NEWER_KERNEL | typeof DUE,
  options = {},
) {
  const row = { at: NOW, answer: { ...latest, at: NOW } };
  const { scope } = memoryScope(NOW, [
    [LAST_SEEN, 'hv1', row],
    [LAST_SEEN, 'added-since', row],
  ]);
  const ctx = { options: { hosts: [], ...options }, optionsOf: () => ({}) } as unknown as CampaignContext;
  const held = [{ name: 'hv1', why: 'an obstacle' }];
  const plan = {
    order: [],
    waits: [],
    held,
    later: [],
    needs: { hv1: planned },
    madeAt: '2027-02-02T22:30:00Z',
  };
  return readPendingNeeds(ctx, scope, { plan, outcomes: [], retried: new Set(), newTurns: new Map() });
}

it.each([
  ['did not answer', SILENT],
  ['was not ready', { ...SILENT, unfit: true as const }],
  ['had an older kernel to boot', DUE],
])('takes the latest answer of a hypervisor that %s when the night was planned', async (_, planned) => {
  expect(await readNeeds(planned, NEWER_KERNEL)).toEqual({ hv1: { ...NEWER_KERNEL, at: NOW } });
});

it('keeps the turn of a hypervisor that has missed a later check', async () => {
  expect(await readNeeds(DUE, SILENT)).toEqual({ hv1: DUE });
});

it("keeps its own answers if the run has other options than the site's", async () => {
  expect(await readNeeds(SILENT, DUE, { install: 'all' })).toEqual({ hv1: SILENT });
});
