/** Bugs in the guards that keep the maintenances of a host apart, and an outage safe on a bad day. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const RULES = [`${TESTS}/reboot/maintenance/several-maintenances.test.ts`];
const PLANS = [`${TESTS}/reboot/maintenance/plan-outage.test.ts`];
const DUE = [`${TESTS}/reboot/maintenance/due-and-judged.test.ts`];
const CLOCKS = [`${TESTS}/nights/outage-clocks.system.test.ts`];
const RISKS = [`${TESTS}/nights/outage-risks.system.test.ts`];
const BAD_DAY = [`${TESTS}/nights/outage-bad-day.system.test.ts`];
const OUTAGE = `${SOURCE}/reboot/maintenance`;
const TARGETS = [`${TESTS}/drain/targets/outage-targets.test.ts`];

export const MAINTENANCE_GUARDS = [
  ...mutantsOf(`${SOURCE}/drain/targets/outage-targets.ts`, TARGETS, [
    ['a server moves into an outage that has no time for it', '!outage.hasTime ||', ''],
    ['a server that is migrated cold moves into an outage', 'cold.length > 0 ||', ''],
    ['a server is to return to a host of another outage', 'isSourceOut || !canReturn()', '!canReturn()'],
    ['a server moves into an outage on a newer CPU', 'isSourceOut || !canReturn()', 'isSourceOut'],
    ['a server loses its way out of an outage', 'hasMoves && !canReturn()', 'hasMoves && false'],
    ['a server is to return to a host that is still in repair', 'Math.max(now, backAt)', 'now'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/migration-target.ts`, TARGETS, [
    ['a new outage does not change a planned target', 'stranding.length === 0', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/planner/room/planned-fleet.ts`, TARGETS, [
    ['a server is restarted instead of waiting for an outage', 'until < dueAt', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/tables/maintenance-periods.ts`, RULES, [
    ['a drain may last into an outage', 'outage?.closeAt ?? since', 'outage?.from ?? since'],
    ['no outage is ever late to close a host', 'outage.closeAt <= now', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/plan/plan-outage.ts`, PLANS, [
    ['two maintenances hold one host', 'shared.length === 0 ||', 'true ||'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/outage-change.ts`, RULES, [
    ['a second outage replaces the first', '(row.reason === request.reason || keepsDates)', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/maintenances/choose-maintenance.ts`, RULES, [
    ['undrain guesses between two outages', 'named.length === 1 ? named[0] : undefined', 'named[0]'],
    ['undrain calls off an outage instead of the repair', 'present ?? (', 'undefined ?? ('],
  ]),
  ...mutantsOf(`${OUTAGE}/disputed-time.ts`, DUE, [
    ['one clock alone ends an outage', 'earlier < at && at <= later', 'false'],
    [
      'a clock that is behind puts an outage off',
      'isOutagePutOff(row, earlier) !== isOutagePutOff(row, later)',
      'false',
    ],
    ['two clocks that are behind put an outage off', ', row.advancedAt ?? 0)', ')'],
  ]),
  ...mutantsOf(
    'src/core/engine/upkeep/housekeeping.ts',
    ['test/core/engine/clock-skew.test.ts'],
    [['a wrong clock raises no alarm without schedules', ' || this.#clockGuard.isDisputed', '']],
  ),
  ...mutantsOf(`${OUTAGE}/steps/advance-maintenance.ts`, CLOCKS, [
    [
      'a run trusts a disputed clock',
      'dispute: findDispute(row, now, await scope.disputingTime())',
      'dispute: undefined',
    ],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/find-booted.ts`, CLOCKS, [
    ['a wrong clock starts servers before the cut', 'hasBooted ? [name] : []', '[name]'],
  ]),
  ...mutantsOf(
    `${OUTAGE}/merge-rows.ts`,
    [`${TESTS}/reboot/maintenance/merge-rows.test.ts`],
    [
      ['the run of the set overwrites that of a host', '(prevails || isSame(before, stored))', 'true'],
      ['a run writes back what it has only read', '!isSame(before, own) &&', ''],
    ],
  ),
  ...mutantsOf(`${OUTAGE}/judge-server.ts`, BAD_DAY, [
    ['a server with a vTPM is started', "facts.needsSecret || ban === 'needs-secret' || ", ''],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/start-servers.ts`, BAD_DAY, [
    ['one server keeps its host disabled for good', 'failedStarts >= TRIES_TO_START', 'false'],
    ['a server without its guest counts as running', 'if (active.length === 0) return', 'if (true) return'],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/review-hosts.ts`, BAD_DAY, [
    ['a host that has gone dark stays back', 'if (dark.length === 0) return row;', 'return row;'],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/precautions.ts`, RISKS, [
    ['an unrecorded noout stays set', 'if (found.length === 0) return recorded;', 'return recorded;'],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/close-hosts.ts`, RISKS, [
    ['a host that a freeze has kept open counts as enabled by somebody', '&& wasClosed &&', '&&'],
  ]),
  ...mutantsOf(`${SOURCE}/watch/watch-maintenances.ts`, RISKS, [
    ['an outage waits for an hour after a thaw', 'if (wasFrozen && !isFrozen) thawedAt = now;', ''],
  ]),
  ...mutantsOf(`${SOURCE}/machine/roles/steps/role-precautions.ts`, RISKS, [
    ['a role is prepared again during a freeze', 'if (whyHeld === undefined) await', 'await'],
  ]),
  ...mutantsOf(
    `${SOURCE}/drain/stop-and-start/steps/server-files.ts`,
    [`${TESTS}/drain/server-files.test.ts`],
    [['a file that cannot be deleted fails a start', 'log.warn(', 'throw new Error(']],
  ),
  ...mutantsOf(
    'src/core/installation/handback.ts',
    ['test/core/installation/handback-names.test.ts'],
    [['a name ends its comment', 'lines.map(keepCommented)', 'lines']],
  ),
];
