/** The order of machines in a rolling update, and which ones are left out. */
import { describe, expect, it } from 'vitest';
import type { Cluster } from '../../../src/modules/hypervisors/machine/roles/clusters/quorum.ts';
import { rollingOrder } from '../../../src/modules/rolling-updates/rolling-order.ts';

/** `db: a b? c* d.`: b is unhealthy, c is the leader, d must stay. */
function clusterOf(text: string): Cluster {
  const [name = '', members = ''] = text.split(': ');
  return {
    name,
    members: members.split(' ').map((word) => ({
      name: word.replaceAll(/\W/g, ''),
      ...(word.includes('?') && { whyUnhealthy: 'it is behind' }),
      ...(word.includes('.') && { whyNeeded: 'it sends its state to another' }),
      leads: word.includes('*'),
    })),
  };
}

describe('the order of a rolling update', () => {
  it.each<[string, string[], string, string]>([
    ['follows the configured list of members', ['db: a b c'], 'b a', 'b a'],
    ['puts the leader last', ['db: a* b c'], 'a b c', 'b c a'],
    ['puts the machine that leads the most clusters last', ['db: a* b* c', 'bus: a* b c'], 'a b c', 'c b a'],
    ['puts an unhealthy machine first', ['db: a b? c*'], 'a b c', 'b a c'],
    ['includes a machine if its own cluster is healthy', ['db: a b c?', 'bus: d e f'], 'a d', 'd'],
  ])(
    'chooses the order in which a rolling update handles the machines (%s)',
    (_, clusters, wanted, order) => {
      expect(rollingOrder(clusters.map(clusterOf), wanted.split(' ')).order).toEqual(order.split(' '));
    },
  );

  it.each<[string, string, string]>([
    ['another member is unhealthy', 'db: a b? c?', 'db is unhealthy on b and c. It is behind'],
    [
      'its cluster currently depends on it',
      'db: a. b c',
      'db has to keep running on a. It sends its state to another',
    ],
    ['its cluster has only two members', 'db: a b', 'db has 2 members, and 2 must stay up (option keep)'],
    ['it is the only member of its cluster', 'db: a', 'db has 1 member, and 1 must stay up (option keep)'],
  ])('excludes a machine from a rolling update if %s', (_, cluster, why) => {
    expect(rollingOrder([clusterOf(cluster)], ['a'])).toEqual({ order: [], held: [{ name: 'a', why }] });
  });

  it('a rolling update includes both members of a two-member cluster if only one has to stay up', () => {
    expect(rollingOrder([{ ...clusterOf('db: a b'), keep: 1 }], ['a', 'b']).order).toEqual(['a', 'b']);
  });
});
