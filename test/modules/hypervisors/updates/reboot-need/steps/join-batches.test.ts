/** The hosts that became due in one night are a batch, and stay in it until they boot. */
import { expect, it } from 'vitest';
import type { Clients } from '../../../../../../src/core/context.ts';
import { readMachines } from '../../../../../../src/modules/hypervisors/harm/crashed-machines/steps/watch-machine.ts';
import { listPasses } from '../../../../../../src/modules/hypervisors/harm/trial/watched-boots.ts';
import { BATCHES } from '../../../../../../src/modules/hypervisors/tables/batches.ts';
import { WATCHED_MACHINES } from '../../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { joinBatches } from '../../../../../../src/modules/hypervisors/updates/reboot-need/steps/join-batches.ts';
import { memoryScope, type StoredRow } from '../../../support/memory-scope.ts';

const SITE = { optionsOf: () => ({}) } as unknown as Clients;
const NOW = '2027-01-12T22:30:00Z';
const [EARLIER, TONIGHT] = ['changes of 2027-01-11', 'changes of 2027-01-12'];
const HOST = { name: 'hv1', need: { bootId: 'b1' }, settings: {} };

function waiting(name: string, bootId = 'b1'): StoredRow {
  return [BATCHES, name, { bootId, batches: [EARLIER] }];
}

it.for<[string, string, StoredRow[], string]>([
  ['in the evening', NOW, [], TONIGHT],
  ['after midnight', '2027-01-13T03:00:00Z', [], TONIGHT],
  ['in the morning before', '2027-01-12T09:00:00Z', [], TONIGHT],
  ['since yesterday', NOW, [waiting('hv1')], EARLIER],
  ['again after a boot', NOW, [waiting('hv1', 'b0'), waiting('hv2')], TONIGHT],
])('names the batch of a host that is due %s', async ([, now, rows, batch]) => {
  expect(await joinBatches(SITE, memoryScope(now, rows).scope, HOST, ['changes'])).toEqual([batch]);
});

it.for([
  ["the site's options", {}, []],
  ['other options', { maxUptimeDays: 9 }, ['hv1']],
] as const)(
  'decides whether a host leaves its batch if a run with %s finds no reason',
  async ([, settings, left]) => {
    const { scope, stored } = memoryScope(NOW, [waiting('hv1')]);

    await joinBatches(SITE, scope, { ...HOST, settings }, []);

    expect(Object.keys(stored(BATCHES))).toEqual(left);
  },
);

it.for<[string, StoredRow[], string, string[]]>([
  ['others wait', [waiting('hv2')], EARLIER, []],
  ['nobody waits', [], TONIGHT, [EARLIER]],
])(
  'judges a host that has had a batch, if the probe finds more while %s',
  async ([, rows, batch, speaksFor]) => {
    const brings = { previousKernel: '50', added: [EARLIER], kept: [] };
    const boot = { kind: 'hypervisor', kernel: '50', brings, since: '2027-01-11T23:00:00Z', crashes: [] };
    const { scope } = memoryScope(NOW, [...rows, [WATCHED_MACHINES, 'hv1', { boot }]]);

    const joined = await joinBatches(SITE, scope, { ...HOST, need: { bootId: 'b1', signs: ['update'] } }, [
      'changes',
    ]);

    expect([joined, listPasses(await readMachines(scope))[0]?.brings?.added]).toEqual([[batch], speaksFor]);
  },
);
