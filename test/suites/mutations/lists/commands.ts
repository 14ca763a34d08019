/** Bugs in the guards that make commands run once and in order, and that keep their failures visible. */
import { mutantsOf } from '../mutant.ts';

const ONE_LOGIN = ['test/core/hosts/one-login.system.test.ts'];

const RESUMES = ['test/core/yaml-jobs/resume.test.ts', 'test/core/engine/resume-branches.test.ts'];
const HOST_ROWS = ['test/core/yaml-jobs/host-rows.test.ts'];

export const COMMANDS = [
  ...mutantsOf(
    'src/modules/rundeck/convert-targets.ts',
    ['test/modules/rundeck/convert.test.ts'],
    [
      [
        'an imported job selects hosts from all inventories',
        'notes.missing.add(NO_PROJECT)',
        'notes.decisions.add(NO_PROJECT)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/rundeck/convert-playbook.ts',
    ['test/modules/rundeck/convert.test.ts'],
    [
      [
        'an imported playbook runs on all inventories',
        'notes.missing.add(NO_PROJECT)',
        'notes.decisions.add(NO_PROJECT)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/hosts/ssh/ssh.ts',
    ['test/core/hosts/ssh/ssh.test.ts'],
    [['a command without an answer counts as refused', 'if (hasOpenSession(connection))', 'if (true)']],
  ),
  ...mutantsOf(
    'src/core/hosts/ssh/login-command.ts',
    ['test/core/hosts/ssh/ssh.test.ts'],
    [['a banner becomes the output of `bash -c`', "'export SHLVL=2',", '']],
  ),
  ...mutantsOf('src/core/hosts/ssh/login-command.ts', ONE_LOGIN, [
    ['a step runs with the groups of an earlier login', 'if (expected === undefined)', 'if (true)'],
  ]),
  ...mutantsOf('src/core/hosts/ssh/ssh.ts', ONE_LOGIN, [
    ['a command is sent on a dead connection', '!(await stillAnswers(connection))', 'false'],
  ]),
  ...mutantsOf('src/core/engine/execution/waits.ts', ONE_LOGIN, [
    ['a wait checks a host over an earlier login', 'endIdleLogins();', ''],
  ]),
  ...mutantsOf(
    'src/core/steps/detached-command.ts',
    ['test/core/yaml-jobs/untidy-hosts.test.ts'],
    [
      ['any answer of a host counts as that of the script', '!first.startsWith(HELLO) || ', ''],
      ['a command that may have begun is run directly', "end.state === 'unable' && mayHaveBegun", 'false'],
    ],
  ),
  ...mutantsOf(
    'src/core/hosts/ssh/ssh.ts',
    ['test/core/hosts/ssh/ssh.test.ts'],
    [
      ['a command whose output was diverted counts as not started', 'sessionExit > 0', 'true'],
      ['a command that may have run is repeated after a new login', ' && !failure.sent', ''],
      ['an aborted command is sent on an open connection', 'if (stop.aborted) throw', 'if (false) throw'],
    ],
  ),
  ...mutantsOf(
    'src/core/hosts/ssh/known-hosts-files.ts',
    ['test/core/hosts/ssh/known-hosts-files.test.ts'],
    [
      [
        'a revoked key stays trusted until a restart',
        'earlier?.bytes.equals(bytes)',
        'earlier !== undefined',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/execution/step.ts',
    ['test/core/engine/outdated-runs.test.ts'],
    [['a step that ran after the backup is repeated without a question', 'repeats !== undefined', 'false']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/prelude/run-start.lua',
    ['test/core/engine/outdated-runs.test.ts'],
    [['a child run repeats a step without a question after a restore', 'if repeats then', 'if false then']],
  ),
  ...mutantsOf(
    'src/core/engine/lua/forget-runs.lua',
    ['test/core/engine/upkeep/retention.test.ts'],
    [['the limit on runs dismisses an open failure', 'args.sparesCurrent', 'false']],
  ),
  ...mutantsOf(
    'src/core/steps/output-tail.ts',
    ['test/core/steps/output-tail.test.ts'],
    [['a failure mail shows a secret', "redact(lines.join('\\n'))", "lines.join('\\n')"]],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/command-input.ts',
    ['test/core/yaml-jobs/command-input.test.ts'],
    [
      ["a host's disk keeps the password of a setting", 'secrets.flatMap(confidentialPartsOf)', 'secrets'],
      ['a secret at the edge of a window stays in a long line', 'at, step + size)', 'at, step)'],
    ],
  ),
  ...mutantsOf(
    'src/core/config/secret-parts.ts',
    ['test/core/yaml-jobs/command-input.test.ts'],
    [
      ['a password of punctuation is not masked', 'lines.length === 1', 'false'],
      ['a password that ends in a colon is not masked', 'isNested && ', ''],
    ],
  ),
  ...mutantsOf(
    'src/core/hosts/ssh/openssh-options.ts',
    ['test/core/hosts/ssh/openssh.test.ts'],
    [
      ["the site's file can switch off the check of host keys", "'StrictHostKeyChecking yes',", ''],
      ['any text becomes an argument of ssh', 'PLAIN[kind].test(text)', 'true'],
    ],
  ),
  ...mutantsOf(
    'src/core/hosts/ssh/openssh.ts',
    ['test/core/hosts/ssh/openssh.test.ts'],
    [['a command that OpenSSH has sent counts as not started', 'session?.isSent === true', 'false']],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/phases.ts',
    ['test/core/yaml-jobs/step-order.test.ts'],
    [
      ['a rolling job takes all hosts out of service', ' && !isRolling', ''],
      ['hosts clean up before the last change', ' && !isRolling', ' && false'],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/lua/prelude/open-failures.lua',
    ['test/core/engine/open-failures.test.ts'],
    [
      ['another schedule ends a failure', 'return work.schedule == failed.schedule', 'return true'],
      ['a run with other choices ends a failure', '(work.choices[name] or value) ~= value', 'false'],
      ['a dry run ends the failure of a real run', 'failed.acting and not work.acting', 'false'],
    ],
  ),
  ...mutantsOf('src/core/engine/runs/rewind.ts', RESUMES, [
    ['a resume repeats the steps of finished hosts', 'isAfterFailureOn(host, n);', 'true;'],
    ['a resume repeats a parallel branch silently', 'if (!isParallel(failed)) return [];', 'return [];'],
  ]),
  ...mutantsOf('src/core/engine/execution/repeated-steps.ts', RESUMES, [
    ['cleanup does not run after new work', 'return isOutdated ?', 'return false ?'],
    [
      'cleanup runs again on a finished host',
      'resumes < this.#latestOn(target)',
      'resumes < this.#latestOfAll + 1',
    ],
  ]),
  ...mutantsOf('src/core/engine/runs/run-control.ts', RESUMES, [
    ['a killed run goes on after its cleanup', 'hasCleanedUpUnfinishedHost(journal, run))', 'false)'],
  ]),
  ...mutantsOf('src/core/yaml-jobs/run-job.ts', RESUMES, [
    ['a resume goes on after the cleanup has undone a phase', ' && !this.#targets.isPhaseUndone', ''],
  ]),
  ...mutantsOf('src/core/yaml-jobs/take-turns.ts', RESUMES, [
    ['a resume works on all failed hosts at once', 'rules.begunNeedPlaces &&', 'false &&'],
  ]),
  ...mutantsOf('src/core/engine/runs/host-rows.ts', HOST_ROWS, [
    ['an earlier run holds up a later one', 'later.createdAt <= run.createdAt', 'false'],
    [
      'other work holds up a run',
      'changed !== undefined && isSameWork(run.work, work)',
      'changed !== undefined',
    ],
    ['the hosts and the window of a run count as options', '!OPTIONS_OF_THE_START.has(name)', 'true'],
  ]),
  ...mutantsOf('src/core/actions/run-control.ts', HOST_ROWS, [
    ['a resume overwrites a later run', 'if (!force) refuseHazards', 'if (false) refuseHazards'],
  ]),
  ...mutantsOf('src/core/actions/retry-run.ts', HOST_ROWS, [
    ['a retry overwrites a later run', 'go && !force', 'false'],
  ]),
  ...mutantsOf('src/core/actions/approve.ts', HOST_ROWS, [
    ['an approval overwrites a later run', 'isOpenYes && !force', 'false'],
    ['an overtaken run cannot be declined', "isOpenYes = answer === 'yes' &&", 'isOpenYes ='],
  ]),
  ...mutantsOf('src/core/engine/lua/prelude/host-rows.lua', HOST_ROWS, [
    ['a run on some hosts takes back what they lack', 'return not wanted or not', 'return true or not'],
  ]),
  ...mutantsOf(
    'src/core/engine/lua/prelude/alerts.lua',
    ['test/core/engine/open-failures.test.ts'],
    [['a failure on another host is not reported', '#news > 0', 'false']],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/targets/undecided-targets.ts',
    ['test/core/yaml-jobs/targets/undecided-targets.test.ts'],
    [['a run gives up its turn while its command may be running', 'running !== undefined', 'false']],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/run-targets.ts',
    ['test/core/yaml-jobs/targets/undecided-targets.test.ts'],
    [
      ['later runs go on beyond maxFailed', 'haveOthersEnded && this.#mayStartMore', 'haveOthersEnded'],
      [
        'later runs overtake a change for all hosts',
        'hasIndependentTargets(this.#options.definition)',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/run-job.ts',
    ['test/core/yaml-jobs/step-order.test.ts'],
    [['a step can be resumed after its cleanup', ' && !hasCleanedUpEarly', '']],
  ),
  ...mutantsOf(
    'src/core/steps/remote-command.ts',
    ['test/core/steps/settled-records.test.ts'],
    [['a host deletes a record that a resumed run needs', '!step.mayBeVerifiedAgain', 'true']],
  ),
  ...mutantsOf(
    'src/core/steps/detached-script.ts',
    ['test/core/steps/settled-records.test.ts'],
    [['an earlier try settles the record of a later one', '! same $begun $1 $2 || ', '']],
  ),
  ...mutantsOf(
    'src/core/engine/timer.ts',
    ['test/core/engine/timer.test.ts'],
    [['a timeout of a month expires at once', 'leftMs > LONGEST_DELAY_MS', 'false']],
  ),
  ...mutantsOf(
    'src/core/steps/output-writer.ts',
    ['test/core/steps/followed-output.test.ts', 'test/core/steps/output-log.test.ts'],
    [
      ['a takeover repeats the output', 'entry.line <= logged[entry.stream]', 'false'],
      ['a burst of output blocks the daemon', 'room -= sizeOf(entry.text);', ''],
    ],
  ),
  ...mutantsOf(
    'src/core/yaml-jobs/command-input.ts',
    ['test/core/yaml-jobs/command-input.test.ts'],
    [['a stopped command writes into a broken pipe', `"trap '' TERM",`, '']],
  ),
];
