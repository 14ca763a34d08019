/** Bugs in the guards that keep a former owner of a run, or a run during a freeze, from acting. */
import { mutantsOf } from '../mutant.ts';

const POINT = 'test/core/engine/point-of-no-return.test.ts';
const LAST_CHECKS = 'test/modules/hypervisors/jobs/point-of-no-return.test.ts';
const FENCING_TESTS = 'test/core/engine/fencing.test.ts';
const MIGRATION_TESTS = 'test/core/engine/migration.test.ts';
const DATA_LOSS_TESTS = 'test/core/engine/redis-trouble.test.ts';

export const FENCING = [
  ...mutantsOf(
    'src/core/engine/lua/prelude/ownership.lua',
    [FENCING_TESTS],
    [
      ['a former owner writes to a run', "fence ~= args.fence or state ~= 'running'", "state ~= 'running'"],
      [
        'an owner writes to a run that it has parked',
        "fence ~= args.fence or state ~= 'running'",
        'fence ~= args.fence',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/lua/prelude/basics.lua',
    [FENCING_TESTS],
    [['a daemon writes to a Redis that was rolled back', "tonumber(seq or '0') < args.mark", 'false']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/migrate.lua',
    [MIGRATION_TESTS],
    [
      ['a migration begins beside an older daemon', '#older > 0', 'false'],
      ['two daemons migrate at once', 'holder and holder ~= args.node', 'false'],
      ['an unfinished migration forgets its older steps', "migrating or format or '1'", "format or '1'"],
      ['a killed migration takes every format for 1', "'migrating', from)", "'migrating', 1)"],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/redis/scripts.ts',
    [MIGRATION_TESTS],
    [['a run is executed on unmigrated data', 'trust.isUnmigrated && !FOR_ANY_FORMAT.has(name)', 'false']],
  ),
  ...mutantsOf(
    'src/core/engine/redis/redis-trust.ts',
    [DATA_LOSS_TESTS],
    [['a late refusal reports a data loss that was already accepted', 'sentEpoch === this.#epoch', 'true']],
  ),
  ...mutantsOf(
    'src/core/engine/runs/run-control.ts',
    [DATA_LOSS_TESTS],
    [['one data loss is accepted twice', 'await trust.check(redis);', '']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/prelude/ownership.lua',
    [FENCING_TESTS],
    [
      ['a disruptive step begins during a halt', "mode[1] and mode[1] ~= ''", "mode[1] == 'freeze'"],
      ['a disruptive step begins in a cancelled run', 'if cancel then', 'if false then'],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/execution/step.ts',
    ['test/core/yaml-jobs/acting-command.test.ts'],
    [['a command that its host could not record is repeated', 'record?.untraced === true', 'false']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/pass-point.lua',
    [POINT],
    [['a step passes its point of no return during a freeze', 'refuse_disruption(args.run)', 'nil']],
  ),
  ...mutantsOf(
    'src/core/engine/execution/step.ts',
    [POINT],
    [['a step is repeated after its point of no return', 'record.isBeforePoint === true', 'true']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/amend-journal.lua',
    [POINT],
    [["a second look refuses a person's decision", 'cjson.decode(overruled).isRechecked', 'false']],
  ),
  ...(
    [
      ['reboot/steps/reboot.ts', 'a reboot ignores a late freeze', 'await scope.pointOfNoReturn()'],
      [
        'reboot/steps/reboot.ts',
        'a reboot ignores a late breaker',
        "await whyGuardsRefuse(ctx, scope, { act: 'reboot', name, mandate, kernel })",
      ],
      [
        'updates/install/steps/guard-update.ts',
        'an update ignores a late breaker',
        'throw new PermanentError(refusal, { code: UPDATE_STOPPED })',
      ],
      [
        'drain/migration/steps/follow-live-migration.ts',
        'a migration ignores a late freeze',
        'await this.#scope.pointOfNoReturn()',
      ],
      [
        'drain/migration/steps/cold-migrate.ts',
        'a cold migration ignores a late freeze',
        'await scope.pointOfNoReturn()',
      ],
      [
        'drain/stop-and-start/steps/stop-guest.ts',
        'a shutdown ignores a late breaker',
        "await whyMustStay(this.#ctx, this.#scope, this.#move, { act: 'stop', server })",
      ],
      [
        'drain/stop-and-start/steps/stop-guest.ts',
        'a server stays off during a late freeze',
        'this.#move.isAnotherStopping?.()',
      ],
    ] as const
  ).flatMap(([file, bug, guard]) =>
    mutantsOf(`src/modules/hypervisors/${file}`, [LAST_CHECKS], [[bug, guard, 'undefined']]),
  ),
  ...mutantsOf(
    'src/core/engine/lua/finish-step.lua',
    [FENCING_TESTS],
    [['a former owner journals a step', 'if stop then return { stop } end', '']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/renew-run.lua',
    [FENCING_TESTS],
    [['a former owner renews the lease', 'if stop then return { stop } end', '']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/acquire-run.lua',
    [FENCING_TESTS],
    [
      ['a run is taken from a living owner', 'if left > 0 then', 'if false then'],
      ['a run goes on without the decision that it waits for', "or state == 'needs-decision'", ''],
      [
        'a run is taken from an owner that was only cut off from Redis',
        'math.max(due - confirmed_now(), args.patienceMs)',
        'due - confirmed_now()',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/lua/amend-journal.lua',
    [FENCING_TESTS],
    [['a decision applies to a journal that has changed since', 'was[2] ~= args.expect or', '']],
  ),
  ...mutantsOf(
    'src/core/engine/execution/lease.ts',
    ['test/core/engine/execution/lease.test.ts'],
    [
      [
        'a lease is counted from the reply instead of the request',
        'this.#since = sent;',
        'this.#since = momentNow();',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/lua/release-lease.lua',
    [FENCING_TESTS],
    [
      [
        'a former owner releases a lease that the new owner relies on',
        'if stop then return { stop } end',
        "if stop and stop ~= 'FENCE' then return { stop } end",
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/lua/acquire-lease.lua',
    ['test/core/engine/shared-leases.test.ts'],
    [
      [
        'a run shares a lease that another run holds alone',
        'holder == args.run or (args.shared and holds_lease(args.run, args.name))',
        'holder == args.run or args.shared',
      ],
    ],
  ),
];
