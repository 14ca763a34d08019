/** How an aborted live migration is distinguished from a failed one. */
import { expect, it } from 'vitest';
import { withAbortsMarked } from '../../../../../src/modules/hypervisors/drain/migration/aborted-migrations.ts';

const [ASK, ABORT] = ['live-migration', 'live_migration_cancel'];

it.each([
  [['failed'], [ASK], ['failed']],
  [['failed'], [ABORT, ABORT, ASK], ['cancelled']],
  [['failed'], [ASK, ABORT, ASK], ['failed']],
  [
    ['failed', 'failed'],
    ['reboot', ASK, ABORT, ASK],
    ['failed', 'cancelled'],
  ],
  [['completed'], [ABORT, ASK], ['completed']],
])(
  'tells aborted migrations from failed ones (statuses: %j, server actions: %j, expected: %j)',
  (statuses, names, expected) => {
    const common = { serverId: 'a', kind: 'live-migration', from: 'hv1', createdAt: '', updatedAt: '' };
    const migrations = statuses.map((status, i) => ({ ...common, id: `${i}`, uuid: `${i}`, status }));
    const actions = names.map((action, i) => ({ id: `${i}`, action, ours: true }));

    expect(withAbortsMarked(migrations, actions).map(({ status }) => status)).toEqual(expected);
  },
);
