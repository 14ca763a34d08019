/** Bugs in the guards that take a permission away from work that has already been started. */
import { mutantsOf } from '../mutant.ts';

const ENGINE = ['test/core/engine/disarming.test.ts'];
const SITE = ['test/core/arming/disarming.system.test.ts'];

export const ARMING = [
  ...mutantsOf('src/core/engine/execution/attempt.ts', ENGINE, [
    ['a disarmed run disrupts', 'options.disruptive === true || options.ifDisarmed', 'options.ifDisarmed'],
    ['a disarmed run begins new work', ' || options.ifDisarmed !== undefined', ''],
    ['a disarmed step makes a new request', 'needsArming: true', 'needsArming: false'],
    ['disarming abandons a migration', 'options.hasPointOfNoReturn && !isBeforePoint', 'false'],
    ['disarming cancels an upgrade', 'holds && this.#cancelled === undefined', 'false'],
    ['disarming cancels a step that must fail', 'step.failsIfFrozen || (', '('],
    ['disarming fails an upgrade', ' && !holds', ''],
    ['new work follows the cleanup', " || ifDisarmed === 'stop'", ''],
  ]),
  ...mutantsOf('src/core/engine/execution/worker.ts', ENGINE, [
    ['disarming cancels the child of an upgrade', '[job, callersJob]', '[job]'],
    ['a dry run needs arming', 'run.acting ? whyDisarmed?.(run) : undefined', 'whyDisarmed?.(run)'],
  ]),
  ...mutantsOf(
    'src/core/arming/disarming.ts',
    ['test/core/arming/why-disarmed.test.ts'],
    [['a follow-up lacks the arming of its work', '...followed, ', '']],
  ),
  ...mutantsOf('src/core/arming/disarming.ts', SITE, [
    ['dryRun does not stop a run', 'dryRun: config.dryRun', 'dryRun: false'],
    ['disarming does not stop a run', 'config.jobs[name]?.armed', 'true'],
    ['a queued run begins although it is disarmed', 'beginsAnyway && !run.wasDeferred', '!run.wasDeferred'],
    ['a disarmed maintenance never ends', ' || followsUp || ', ' || '],
    ['the run of a revoked token starts', "run.wasDeferred && run.trigger.kind === 'http'", 'false'],
    ['a token that may only read starts its run', 'throw refusal(messageOf(error));', ''],
  ]),
  ...mutantsOf('src/core/yaml-jobs/run-targets.ts', SITE, [
    ['a disarmed job begins a target', ", ifDisarmed: 'stop'", ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/reboot/maintenance/steps/maintenance-commands.ts', SITE, [
    ['disarming ends a maintenance early', ", ifDisarmed: 'fail'", ''],
    ['nobody learns which command disarming has held', 'codeOf(ran.error) !== FROZEN', 'true'],
  ]),
  ...mutantsOf('src/modules/hypervisors/notices/mails/steps/write-to-owners.ts', SITE, [
    ['a disarmed run announces work to owners', 'scope.whyDisarmed === undefined', 'true'],
    ['a disarmed run tells owners no outcome', '!isAboutFuture(entry)', 'false'],
  ]),
  ...mutantsOf(
    'src/modules/patching/steps/notify-owners.ts',
    ['test/modules/patching/jobs/patch-compliance.test.ts'],
    [['a disarmed run sends patch notices', "ifDisarmed: 'stop', ", '']],
  ),
  ...mutantsOf(
    'src/core/arming/bind-to-arming.ts',
    ['test/core/arming/partial-arming.system.test.ts'],
    [
      ['a read step escapes partial arming', 'job.readsAnyHost === true', 'true'],
      ['a read step of a YAML job names any host', ' && step.guard.readsAnyHost', ''],
    ],
  ),
  ...mutantsOf(
    'src/core/http/service-routes.ts',
    ['test/core/http/readiness.test.ts'],
    [
      ['everybody reads why the daemon is not ready', '!maySeeReasons(request)', 'false'],
      ['a narrow token reads why the daemon is not ready', 'readsEverything(token.may)', 'true'],
    ],
  ),
];
