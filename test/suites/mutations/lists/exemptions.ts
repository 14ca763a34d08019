/** Mutants of who counts as a person, of what a claim holds, and of the guards that nobody is exempt from. */
import { type Mutant, mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const ACTS = [`${TESTS}/jobs/guarded-acts.test.ts`];
const TABLE = [`${TESTS}/obstacles/guards.test.ts`];
const SCRIPTS = [`${TESTS}/clients/site-job-guards.test.ts`];
const PLANS = [`${TESTS}/drain/targets/claimed-targets.test.ts`];
const HELD = ['test/core/yaml-jobs/targets/held-hosts.test.ts'];

export const EXEMPTIONS: readonly Mutant[] = [
  ...mutantsOf('src/core/engine/runs/attended.ts', HELD, [
    ['a webhook counts as a person', "attended ?? kind === 'cli'", "kind === 'cli' || kind === 'http'"],
    ['a schedule that names a host is exempt', 'isAttended(trigger) && ', ''],
  ]),
  ...mutantsOf('src/core/yaml-jobs/targets/held-hosts.ts', HELD, [
    ['a claim before the first change is missed', 'scope.attempt > 1 ?', 'true ?'],
    [
      'a host that has begun is not finished',
      'if (held === undefined) return;',
      'this.#isMade = false;\n if (held === undefined) return;',
    ],
  ]),
  ...mutantsOf('src/core/yaml-jobs/run-target.ts', HELD, [
    ['a held host gets the cleanup', 'if (result.heldBy !== undefined) return result;', ''],
  ]),
  ...mutantsOf('src/core/actions/start-run.ts', HELD, [
    ['a retry overrules a claim', 'wereNamed ? trigger', 'true ? trigger'],
  ]),
  ...mutantsOf(
    `${SOURCE}/updates/install/steps/guard-update.ts`,
    [`${TESTS}/updates/install/guard-update.test.ts`],
    [
      [
        'a repeated installation asks no guard',
        'if (unprepared !== undefined)',
        'if (unprepared !== undefined || scope.attempt > 1)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/installation/held-commands.ts',
    ['test/core/installation/held-commands.test.ts'],
    [
      ['a TypeScript job changes a claimed host', 'await assertNotHeld(name, access);', ''],
      [
        'a TypeScript job forgets the hosts that it has begun',
        'for (const name of names) begun.add(name);',
        '',
      ],
    ],
  ),
  ...mutantsOf('src/core/yaml-jobs/phases.ts', HELD, [
    ['a migration runs without a held host', 'between.some(makesChanges) || ', ''],
  ]),
  ...mutantsOf(`${SOURCE}/tables/maintenance-periods.ts`, HELD, [
    [
      "a retirement holds a site's jobs",
      'row.outage !== undefined && !row.outage.isFinal',
      'row.outage !== undefined',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/steps/plan-maintenance.ts`, ACTS, [
    [
      'a script crosses a stop with ignoreLimits',
      "if (!isAttended(ctx.trigger)) return withoutUpdate('unattended');",
      "if (!isAttended(ctx.trigger)) return withoutUpdate('forcedDrain');",
    ],
  ]),
  ...mutantsOf(`${SOURCE}/drain/steps/guest.ts`, ACTS, [
    ['a run keeps moving servers after a new never', 'await readVeto(ctx, guest.id, server)', 'undefined'],
    ['a move goes to a claimed host', 'await readTarget(scope, target)', 'undefined'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/migration-target.ts`, ACTS, [
    [
      "Nova's scheduler may choose a claimed host",
      'await avoidClaimedTargets(ctx, scope, move, { target: safe, tried })',
      'safe',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/avoided-targets.ts`, PLANS, [
    ['a plan fills a claimed host', ' || (claims && claimOn(claims, to))', ''],
  ]),
  ...mutantsOf(`${SOURCE}/planner/room/planned-fleet.ts`, PLANS, [
    ['a claim costs a restart', 'if (this.#needsClaimedRoom(name, candidates)) return undefined;', ''],
  ]),
  ...mutantsOf(`${SOURCE}/obstacles/guards.ts`, TABLE, [
    ['a maintenance holds against itself', ' || row === own', ''],
    ['a server is started during an outage', "findOther('shutdown', shutdown, own)", 'undefined'],
    ['a retiring host is enabled', "findOther('retirement', retirement, own)", 'undefined'],
  ]),
  ...mutantsOf(`${SOURCE}/clients/site-job-guards.ts`, SCRIPTS, [
    ['a TypeScript job resets a claimed host', ', ...(ctx.bmc && { bmc })', ''],
    ['a scheduled TypeScript job ignores the stops', "? 'person' : 'unattended'", "? 'person' : 'person'"],
    [
      'a TypeScript job moves a server to any host',
      "if (act === 'move') await checkTargets(found.hypervisor, move.to, call);",
      '',
    ],
  ]),
];
