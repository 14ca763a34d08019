import { describe, expect, it } from 'vitest';
import {
  findDaemons,
  NodeList,
  OsdTree,
  whyDaemonsAreNotBack,
  whyMonitorsMustStay,
  whyNotRedundant,
  whyOsdsMustStay,
  whyQuorumAtRisk,
} from '../../../../../src/modules/hypervisors/machine/roles/ceph-state.ts';

const NOBODY = { osds: [], monitors: [] };

/** hv2 keeps its fast disk in a bucket of its own. osd.3 has failed and is out. */
function layout(...down: number[]) {
  const osds = [0, 1, 2, 3].map((id) => {
    const status = id === 3 || down.includes(id) ? 'down' : 'up';
    return { id, name: `osd.${id}`, type: 'osd', status, reweight: id === 3 ? 0 : 1 };
  });
  const buckets = Object.entries({ hv1: [0, 3], hv2: [1], 'hv2-ssd': [2] });
  const hosts = buckets.map(([name, children], index) => ({ id: -2 - index, name, type: 'host', children }));
  return {
    tree: OsdTree.parse({ nodes: [...hosts, ...osds] }),
    nodes: NodeList.parse({ mon: { hv1: ['a'] }, osd: { hv1: [0, 3], hv2: [1, 2] } }),
  };
}

function status(state: string, { available = true, quorum = ['a'] } = {}) {
  return {
    quorum_names: quorum,
    mgrmap: { available },
    pgmap: { pgs_by_state: [{ state_name: state, count: 9 }] },
  };
}

it.each([
  [['hv1.example.org'], { osds: [0], monitors: ['a'], buckets: ['hv1'] }],
  [['hv2'], { osds: [1, 2], monitors: [], buckets: ['hv2', 'hv2-ssd'] }],
  [['hv1', 'hv2', 'hv9'], { osds: [0, 1, 2], monitors: ['a'], buckets: ['hv1', 'hv2', 'hv2-ssd'] }],
  [['hv10'], undefined],
])('finds the Ceph daemons of the hosts %j', (hosts, daemons) => {
  expect(findDaemons(layout(), hosts)).toEqual(daemons);
});

describe('Ceph redundancy', () => {
  it.each<[string, number[], number[], string | undefined]>([
    ['active+clean', [], [], undefined],
    ['active+clean+scrubbing+deep', [], [], undefined],
    ['active+remapped+backfilling', [], [], undefined],
    ['active+clean', [1], [], 'osd.1 is down'],
    ['active+recovering+degraded', [], [], '9 placement groups are degraded'],
    ['active+undersized', [], [], '9 placement groups are degraded'],
    ['active+undersized+degraded', [1], [1], undefined],
    ['undersized+peered', [1], [1], '9 placement groups are not active'],
    ['stale+active+clean', [], [], '9 placement groups are not active'],
  ])(
    'decides whether Ceph data is fully redundant (placement groups: %s, OSDs down: %j, down on purpose: %j)',
    (state, down, away, why) => {
      expect(whyNotRedundant(layout(...down), status(state), { osds: away, monitors: [] })).toBe(why);
    },
  );

  it.each<[string[], string[], boolean]>([
    [['a', 'b', 'c'], [], true],
    [['a', 'b'], [], false],
    [['a', 'b'], ['c'], true],
    [['a', 'b'], ['b'], false],
  ])(
    'with %j of three monitors in the quorum and %j down on purpose, is given: %s',
    (quorum, monitors, isRedundant) => {
      const now = status('active+clean', { quorum });
      const listed = {
        ...layout(),
        nodes: NodeList.parse({ mon: { 'juju-0-lxd-1': ['a'], ctl: ['b', 'c'] } }),
      };

      const byNumber = whyNotRedundant(layout(), { ...now, monmap: { num_mons: 3 } }, { osds: [], monitors });
      const byNames = whyNotRedundant(listed, now, { osds: [], monitors });

      expect([byNumber === undefined, byNames === undefined]).toEqual([isRedundant, isRedundant]);
    },
  );

  it.each([
    [3, 3, 1, true],
    [3, 3, 2, false],
    [3, 2, 1, false],
    [4, 4, 2, false],
    [5, 5, 2, true],
    [1, 1, 1, false],
  ])(
    'of %i monitors with %i in the quorum, survives the loss of any %i: %s',
    (total, inQuorum, lost, survives) => {
      const quorum = ['a', 'b', 'c', 'd', 'e'].slice(0, inQuorum);
      const now = { ...status('active+clean', { quorum }), monmap: { num_mons: total } };

      expect(whyQuorumAtRisk(layout(), now, lost) === undefined).toBe(survives);
    },
  );

  it('reports redundancy as unknown if no Ceph manager is active', () => {
    expect(whyNotRedundant(layout(), status('active+clean', { available: false }), NOBODY)).toContain(
      'no manager',
    );
  });
});

it.each([
  [[], ['a'], undefined],
  [[0], ['a'], 'osd.0 is down'],
  [[], ['b', 'c'], 'the monitor a is not in the quorum'],
])(
  'decides whether a Ceph host has recovered when the OSDs %j are down and the quorum is %j',
  (down, quorum, why) => {
    expect(
      whyDaemonsAreNotBack(layout(...down), status('active+clean', { quorum }), {
        osds: [0],
        monitors: ['a'],
      }),
    ).toBe(why);
  },
);

it.each([
  [0, '{"ok_to_stop":true,"osds":[0]}', '', undefined],
  [0, '', 'OSD(s) 0 are ok to stop without reducing availability or risking data', undefined],
  [16, '{"ok_to_stop":false}', 'Error EBUSY: unsafe to stop osd(s)', 'unsafe to stop osd(s)'],
  [0, '{"ok_to_stop":false}', 'unsafe to stop osd(s)', 'unsafe to stop osd(s)'],
  [1, '{"ok_to_stop":true}', 'interrupted', 'interrupted'],
  [0, '', '', 'no output (exit code 0)'],
])('parses the result of ceph osd ok-to-stop: exit code %i, %j, %j', (exit, stdout, stderr, why) => {
  expect(whyOsdsMustStay({ exit, stdout, stderr })).toBe(why);
});

it.each([
  [0, 'quorum should be preserved (b,c) after stopping [a]', undefined],
  [16, 'Error EBUSY: not enough monitors would be available', 'not enough monitors would be available'],
  [0, 'invalid mon(s) specified: x', 'invalid mon(s) specified: x'],
  [1, 'quorum should be preserved', 'quorum should be preserved'],
  [0, '', 'no output (exit code 0)'],
])('parses the result of ceph mon ok-to-stop: exit code %i, %j', (exit, stderr, why) => {
  expect(whyMonitorsMustStay({ exit, stdout: '', stderr })).toBe(why);
});
