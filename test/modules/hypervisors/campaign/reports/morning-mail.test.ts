/** The morning mail counts causes instead of listing hosts, and names those that stay on an older kernel. */
import { expect, it } from 'vitest';
import { formatText } from '../../../../../src/core/reports/text.ts';
import type { HypervisorObstacle } from '../../../../../src/modules/hypervisors/obstacles/obstacle-types.ts';
import {
  listObstacleItems,
  type Obstructed,
} from '../../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { olderKernelSection } from '../../../../../src/modules/hypervisors/outlook/fleet/older-kernels.ts';

const SINCE = Date.parse('2027-01-11T22:30:00.000Z');

function hosts(names: string, obstacle: Partial<HypervisorObstacle>): Obstructed[] {
  return names.split(' ').map((name) => ({
    names: [name],
    label: 'skipped',
    obstacles: [
      {
        code: 'ring',
        cause: `${name} is in ring 2.`,
        nextStep: 'Wait.',
        who: 'nobody',
        actions: [],
        since: SINCE,
        ...obstacle,
      },
    ],
  }));
}

function restartsAt(names: string, from: string, lacksRoom: boolean): Obstructed[] {
  const restarts = { from: Date.parse(from), servers: 2, unnotified: 0, lacksRoom };
  return hosts(names, { code: 'restart-planned', restarts });
}

function summarize(...groups: Obstructed[][]): string[] {
  const { items = [], summary = items } = listObstacleItems(groups.flat(), SINCE);
  return summary.map(({ subject, text }) => `${subject}: ${formatText(text, 'UTC')}`);
}

it('gives one line for each cause of restarts, however many nights they take', () => {
  expect(
    summarize(
      restartsAt('hv1 hv2', '2027-01-14T01:00:00Z', true),
      restartsAt('hv3', '2027-01-13T22:30:00Z', true),
      restartsAt('gpu1 gpu2 gpu3', '2027-01-13T22:30:00Z', false),
      restartsAt('hv4 hv5 hv6 hv7', '2027-01-14T22:30:00Z', true),
    ),
  ).toEqual([
    'hv1, hv2, hv3 and 4 more: 14 servers on 7 hypervisors will be restarted, the first after Wed 13 Jan 2027 22:30 UTC, because there is too little room elsewhere.',
    'gpu1, gpu2 and gpu3: 6 servers on 3 hypervisors will be restarted after Wed 13 Jan 2027 22:30 UTC, because they cannot be moved.',
  ]);
});

it('describes any other common cause by one example', () => {
  expect(summarize(hosts('hv1 hv2 hv3', {}))).toEqual([
    'hv1, hv2 and hv3: These 3 hypervisors have the same kind of obstacle. For example, on hv1: hv1 is in ring 2. Wait.',
  ]);
});

it('keeps an item for each of a few hypervisors that have a command for operators', () => {
  const actions = [{ label: 'Enable it', command: 'openstack compute service set' }];

  expect(summarize(hosts('hv1 hv2 hv3', { who: 'operator', actions }))).toHaveLength(3);
  expect(summarize(hosts('hv1 hv2 hv3 hv4 hv5 hv6', { who: 'operator', actions }))).toHaveLength(1);
});

it('keeps the item of a hypervisor that has a rare cause beside a common one', () => {
  const [first, ...others] = hosts('hv1 hv2 hv3', { code: 'device', who: 'owner' });
  const [rare] = hosts('hv1', { code: 'error', who: 'operator', cause: 'A server is in ERROR.' });

  expect(summarize([{ ...first!, obstacles: [...first!.obstacles, ...rare!.obstacles] }], others)).toEqual([
    expect.stringMatching(/^hv1: .*A server is in ERROR/),
    expect.stringMatching(/^hv1, hv2 and hv3: /),
  ]);
});

it.for([
  ['an older kernel of the series', '6.1.0-9-amd64', '6.1.0-51-amd64', 'up-to-date', true],
  [
    'an earlier minor release',
    '5.14.0-427.13.1.el9_4.x86_64',
    '5.14.0-503.14.1.el9_5.x86_64',
    'up-to-date',
    true,
  ],
  ['the same kernel', '6.1.0-51-amd64', '6.1.0-51-amd64', 'up-to-date', false],
  ['another series', '5.15.0-130-generic', '6.8.0-51-generic', 'up-to-date', false],
  ['another flavour', '6.1.0-50-rt-amd64', '6.1.0-51-amd64', 'up-to-date', false],
  ['an older kernel and a planned reboot', '6.1.0-50-amd64', '6.1.0-51-amd64', 'needs-reboot', false],
] as const)('decides whether a hypervisor with %s was left behind', ([, kernel, other, state, isNamed]) => {
  const { items } = olderKernelSection([
    { name: 'hv1', state, kernel },
    { name: 'hv2', state: 'up-to-date', kernel: other },
  ]);

  expect(items?.[0]?.facts).toEqual(isNamed ? { hypervisors: ['hv1'], kernel } : undefined);
});
