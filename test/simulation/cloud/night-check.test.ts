/** The check of a night finds everything that a night must not do. */
import { expect, it } from 'vitest';
import type { LoggedEvent, NewLogEvent } from '../../../src/simulation/cloud/log.ts';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { whatWentWrong } from '../../support/night-check.ts';

const { world } = openInProcessSimulator({ seed: 7, hypervisors: 3, servers: 8, at: 0 });
const [a, b] = Object.values(world.state.servers).map(({ id }) => id) as [string, string];
const { projectId, userId } = world.state.servers[a]!;
world.state.groups.push({ id: 'quorum', name: 'quorum', policy: 'anti-affinity', projectId, userId });

/** Faults that the check finds in a night with these events. */
function judge(news: readonly NewLogEvent[], more: Partial<Parameters<typeof whatWentWrong>[0]> = {}) {
  const log: LoggedEvent[] = news.map((each, at) => ({ ...each, at }));
  const report = { headline: '1 hypervisor needed a reboot. 1 was rebooted.' };
  const notes = [{ subject: 'hypervisor hv01', verdict: 'done', why: '' }];
  const quiet = structuredClone(world.state);
  return whatWentWrong({ log, state: quiet, notes, report, handback: [], outAtOnce: 1, ...more });
}

const boot = (hypervisor: string): NewLogEvent[] => [
  { what: 'cordoned', hypervisor, reason: 'nightshift x: y' },
  { what: 'reboot asked', hypervisor },
  { what: 'went down', hypervisor, guests: [] },
  { what: 'booted', hypervisor, kernel: 'new' },
  { what: 'service up', hypervisor, id: '1' },
  { what: 'uncordoned', hypervisor },
];
const begin = (server: string): NewLogEvent => ({
  what: 'migration began',
  server,
  from: 'hv01',
  kind: 'live-migration',
});

it('the safety check of a simulated night finds no violation if nothing went wrong', () => {
  expect(judge(boot('hv01'))).toEqual([]);
});

it.each<[string, readonly NewLogEvent[], string]>([
  [
    'a reboot while a guest is running',
    boot('hv01').map((each) => (each.what === 'went down' ? { ...each, guests: [a] } : each)),
    'hv01 went down with 1 guests aboard',
  ],
  [
    'a guest that died',
    [...boot('hv01'), { what: 'guest died', server: a, hypervisor: 'hv02' }],
    `guest ${a} died on hv02`,
  ],
  [
    'two hypervisors that are out of service at once',
    [{ what: 'reboot asked', hypervisor: 'hv02' }, ...boot('hv01')],
    'out at once, 1 allowed: hv02, hv01',
  ],
  [
    'a second migration of a server that is already migrating',
    [...boot('hv01'), begin(a), begin(a)],
    `server ${a} was migrated twice at once`,
  ],
  ['a hypervisor that boots twice', [...boot('hv01'), ...boot('hv01')], 'hv01 booted twice'],
  [
    'a hypervisor that is reported as done but did not boot',
    [],
    'hypervisor hv01 is called done and did not boot',
  ],
])('the safety check of a simulated night detects this violation: %s', (_, news, fault) => {
  expect(judge(news)).toContain(fault);
});

it('detects a migration that violates a strict server group', () => {
  const state = structuredClone(world.state);
  for (const [id, host] of [
    [a, 'hv02'],
    [b, 'hv02'],
  ] as const)
    Object.assign(state.servers[id]!, { group: 'quorum', host });
  const moved: NewLogEvent = { what: 'moved', server: a, from: 'hv01', to: 'hv02' };

  expect(judge([...boot('hv01'), moved], { state })).toEqual(['two members of group quorum on hv02']);
});

it('detects a hypervisor that is left disabled without a report or undo instructions', () => {
  const state = structuredClone(world.state);
  Object.assign(state.hypervisors['hv02']!, { disabled: true, disabledReason: 'nightshift x: y' });

  expect(judge(boot('hv01'), { state })).toEqual([
    'hv02 is still disabled, and no note says why (undefined)',
    'hv02 is still disabled, and the way back is not on disk',
  ]);
});

it('detects counts in a report that do not add up', () => {
  const report = { headline: '2 hypervisors needed a reboot. 2 were rebooted.' };

  expect(judge(boot('hv01'), { report })).toEqual(['the report counts 2 done, the notes 1']);
});
