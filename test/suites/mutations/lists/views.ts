/** Bugs that would let a view claim more than has been observed. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const VIEW = ['test/modules/hypervisors/outlook/fleet/fleet-view.test.ts'];
const CONTROLLERS = ['test/modules/hypervisors/outlook/fleet/controller-status.test.ts'];
const EVIDENCE = ['test/modules/hypervisors/updates/patched/stored-evidence.test.ts'];
const CLOCKS = ['test/modules/hypervisors/updates/clocks/update-clocks.test.ts'];
const HOLD_UPS = ['test/modules/hypervisors/outlook/deadlines/delays.test.ts'];

export const VIEWS = [
  ...mutantsOf(
    `${SOURCE}/campaign/planning/steps/review-hypervisors.ts`,
    ['test/modules/hypervisors/nights/morning-mail.system.test.ts'],
    [['a night quotes the previous forecast', '{ ...planned, whyOutOfReach: undefined }', 'planned']],
  ),
  ...mutantsOf(
    'src/migrations/format-2/owners/findings.ts',
    ['test/migrations/format-2/owners/converters.test.ts'],
    [['a report that 0.7.0 has held back is lost', 'postponedSince === undefined ? at : undefined', 'at']],
  ),
  ...mutantsOf(
    'src/core/console/dismissals.ts',
    ['test/core/console/job-summaries.test.ts'],
    [
      [
        'a dismissal hides later cases too',
        '!new Set(dismissal.cases).isSubsetOf(new Set(dismissed.get(dismissal.key)))',
        '!dismissed.has(dismissal.key)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/mail/imap-mailbox.ts',
    ['test/core/mail/imap-mailbox.system.test.ts'],
    [
      ['a restored mailbox hides new mails', '!(await isRestored(client, after))', 'true'],
      ['a failed search counts as an empty mailbox', 'strict: true })', 'strict: true }) || []'],
      ['mails that were not fetched are skipped', 'mails.length === 0', 'false'],
      [
        'a refused IDLE is repeated at once',
        'Promise.all([idle(), poll()])',
        'Promise.race([idle(), poll()])',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/patching/feeds/prometheus/feed.ts',
    ['test/modules/patching/feeds/prometheus/feed.test.ts'],
    [['a server with stale package lists counts as patched', 'listsAt, collectedAt))', 'collectedAt))']],
  ),
  ...mutantsOf(
    `${SOURCE}/campaign/reports/steps/report-deadlines.ts`,
    ['test/modules/hypervisors/campaign/reports/steps/report-deadlines.test.ts'],
    [['a deadline that is removed and set again is no news', '!Object.hasOwn(situations, id)', 'false']],
  ),
  ...mutantsOf(`${SOURCE}/outlook/deadlines/find-delays.ts`, HOLD_UPS, [
    ['a freeze endangers no deadline', 'stop !== undefined', 'false'],
    ['a pause endangers no deadline', 'makesLate(pausedUntil(facts.timetable), machine, facts)', 'false'],
    ['a claim endangers no deadline', 'makesLate(claim.until, machine, facts)', 'false'],
    ['a window without a run endangers no deadline', 'next > due', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/forecast/forecast-validity.ts`, HOLD_UPS, [
    ['a forecast outlives a pause', "return 'pause';", 'return undefined;'],
    ['a forecast outlives a missed run', 'runAfterForecast < now - START_DELAY_MS', 'false'],
  ]),
  ...mutantsOf(
    `${SOURCE}/outlook/fleet/machines.ts`,
    ['test/modules/hypervisors/updates/required-fixes/judge-fix.test.ts'],
    [
      [
        'a fix is met while an unprotected host is kept empty for one night',
        "purposeOf(disabled) === 'reservation'",
        'false',
      ],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/outlook/fleet/fleet-outlook.ts`,
    ['test/modules/hypervisors/outlook/fleet/obstacles.test.ts'],
    [['an open breaker is said to wait for others', "code !== 'breaker-open'", 'true']],
  ),
  ...mutantsOf(`${SOURCE}/campaign/planning/steps/check-fleet.ts`, VIEW, [
    ['the answers of a trial are stored', 'needs: needsBySiteRules, at', 'needs, at'],
  ]),
  ...mutantsOf(`${SOURCE}/campaign/planning/steps/review-hypervisors.ts`, VIEW, [
    ['the plan of a trial is stored', 'if (!usesSiteRules) continue;', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/campaign/planning/steps/review-hypervisors.ts`,
    ['test/modules/hypervisors/jobs/campaign-second-looks.test.ts'],
    [['nothing is in the way of a hypervisor that went down in the night', 'up !== seen?.up', 'false']],
  ),
  ...mutantsOf(`${SOURCE}/outlook/fleet/validity.ts`, VIEW, [
    ['nothing is ever outdated', 'stored.fingerprint !== fingerprint', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/fleet/validity.ts`, CONTROLLERS, [
    ['a forecast covers a later need', 'stored.at < unpatchedSince', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/fleet/controller-status.ts`, CONTROLLERS, [
    ['a controller has a date although another has failed', ' || failures.size > 0', ''],
  ]),
  ...mutantsOf('src/core/engine/lua/prelude/writes.lua', EVIDENCE, [
    ['an older answer replaces a newer one', 'not is_older(write) then', 'true then'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/steps/reboot-hypervisor.ts`, EVIDENCE, [
    ['a host is not asked after a failed reboot', "await recheckFixes(work, 'failure');", 'void work;'],
  ]),
  ...mutantsOf(
    `${SOURCE}/reboot/steps/reboot-hypervisor.ts`,
    ['test/modules/hypervisors/nights/second-look.system.test.ts'],
    [['a host is not asked after its return', "await recheckFixes(work, 'return');", 'void work;']],
  ),
  ...mutantsOf(
    `${SOURCE}/outlook/deadlines/deadline-risk.ts`,
    ['test/modules/hypervisors/outlook/deadlines/missed-deadlines.test.ts'],
    [['an overdue machine hides a round that is too slow', "later?.kind === 'late'", 'false']],
  ),
  ...mutantsOf(`${SOURCE}/updates/patched/kept-evidence.ts`, EVIDENCE, [
    ['a proof outlives a corrected advisory', ' && earlierVerdict.key === requirementKey(fix)', ''],
    ['a proof outlives a downgrade', 'unproven.every(isNewerSeries)', 'true'],
  ]),
  ...mutantsOf(
    `${SOURCE}/outlook/required-fixes/fix-evidence.ts`,
    ['test/modules/hypervisors/updates/required-fixes/judge-fix.test.ts'],
    [
      ['a silent host never becomes overdue', ' && !isTooOld', ''],
      ['a proof outlives a failed reboot', ' && !mayExposeServers(failure, machine)', ''],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/updates/clocks/steps/record-updates.ts`,
    ['test/modules/hypervisors/updates/clocks/rollback.test.ts'],
    [['a rollback restarts the clock', 'findRolledBack(recentlyApplied, host)', '[]']],
  ),
  ...mutantsOf(`${SOURCE}/updates/clocks/update-clocks.ts`, CLOCKS, [
    [
      'an installation stops the clock',
      "stage === 'running'",
      "stage === 'running' || stage === 'installed'",
    ],
  ]),
  ...mutantsOf(
    `${SOURCE}/updates/patched/patch-verdict.ts`,
    [...CLOCKS, 'test/modules/hypervisors/updates/patched/patch-verdict.test.ts'],
    [
      ['an unchecked machine is up to date', ' && doubt === undefined', ''],
      ['a machine stays patched without a check', 'now - answer.at > MAX_EVIDENCE_AGE_MS', 'false'],
      ['a new rule makes machines overdue at once', 'hasRule && updates?.isWithoutRule', 'false'],
    ],
  ),
];
