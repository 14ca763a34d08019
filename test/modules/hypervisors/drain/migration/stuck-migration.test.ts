/** When a live migration has taken too long, and what is done about it. */
import { expect, it } from 'vitest';
import {
  type MigrationState,
  nextActionForStuckMigration,
  whyStuck,
} from '../../../../../src/modules/hypervisors/drain/migration/stuck-migration.ts';
import { historyOf, PATIENCE } from '../../../../support/migration-reports.ts';

/** The estimate is 300 s, and the hard limit 3,600 s. */
it.each<[MigrationState['phase'], number, number | undefined, string | undefined]>([
  ['running', 200, 1, 'no progress for 3 min, with 100 MiB of its memory left to copy'],
  ['pending', 200, 1, undefined],
  ['forced', 200, 1, undefined],
  ['pending', 300, 290, 'not moved within 5 min'],
  ['running', 300, undefined, 'not moved within 5 min'],
  ['forced', 300, 1, 'not moved within 5 min'],
  ['running', 3599, 3590, undefined],
  ['forced', 3599, 3590, undefined],
  ['queued', 3599, undefined, undefined],
  ['running', 3600, 3590, 'not moved within 1 h'],
  ['queued', 3600, undefined, 'not moved within 1 h'],
])(
  'detects whether a migration is stuck (phase: %s, elapsed: %i s, last progress at: %s s, expected reason: %s)',
  (phase, seconds, at, why) => {
    const progress = historyOf(at === undefined ? [] : [{ at, memory: 100 }]);
    const state = {
      phase,
      progress,
      phaseSince: 0,
      now: seconds * 1000,
      limitWithoutProgressMs: 300_000,
      limitWithProgressMs: 3_600_000,
    };

    expect(whyStuck(state, PATIENCE)).toBe(why);
  },
);

it.each([
  ['running', true, true, 'another target'],
  ['running', true, false, 'another target'],
  ['running', false, true, 'force-complete'],
  ['running', false, false, 'give up'],
  ['pending', true, true, 'give up'],
  ['queued', true, true, 'give up'],
  ['forced', true, true, 'give up'],
] as const)(
  'chooses what to do about a stuck migration (phase: %s, another target exists: %s, forcing is allowed: %s, expected: %s)',
  (phase, hasAnotherTarget, mayForce, action) => {
    expect(nextActionForStuckMigration({ phase, hasAnotherTarget, mayForce })).toBe(action);
  },
);
