/** Bugs in the guards that keep owners from being blamed wrongly, and their servers from being shown to others. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/patching';
const RENEWALS = ['test/modules/patching/findings/renewed-findings.test.ts'];
const LIMIT = ['test/modules/patching/notices/daily-limit.test.ts'];
const TWO_OWNERS = ['test/modules/hypervisors/nights/two-owners.system.test.ts'];
const PAGES = ['test/modules/openstack/owners/pages/owner-pages.test.ts'];

export const OWNERS = [
  ...mutantsOf(
    `${SOURCE}/feeds/prometheus/machines.ts`,
    ['test/modules/patching/feeds/prometheus/feed.test.ts'],
    [
      ['a patched server without a count stays overdue', "seriesOf('aptHasRun')", "seriesOf('apt')"],
      ['a server without a collector counts as patched', "seriesOf('aptHasRun')", "seriesOf('up')"],
    ],
  ),
  ...mutantsOf(`${SOURCE}/findings/renewed-findings.ts`, RENEWALS, [
    ['a returning CVE gets a new deadline', '!isFlagOrCount(stored) || ', ''],
    ['a gap in the feed gains time', "outcome === 'fixed' && ", ''],
    ['an older kernel gains time', 'byName(present, earlier) > 0', 'present !== earlier'],
    [
      'a reboot gains time for pending updates',
      '&& !mayBeSameBacklog(reports)',
      '&& !mayBeSameBacklog(reports) || runsNewerKernel(reports)',
    ],
    ['one failed check of a collector gains time', ' && !mayBeSameBacklog(reports)', ''],
  ]),
  ...mutantsOf(`${SOURCE}/notices/notice-log.ts`, RENEWALS, [
    ['a notice about the previous update counts as a warning', ' && times.at >= earliest', ''],
  ]),
  ...mutantsOf(`${SOURCE}/notices/notice-decision.ts`, LIMIT, [
    ['an escalation goes before a first notice', 'criticalWarning: 0', 'criticalWarning: 2'],
    ['an owner is blamed for the daily limit', '{ ...row, heldAt: clock.at }', 'row'],
  ]),
  ...mutantsOf(`${SOURCE}/clients/owner-list.ts`, PAGES, [
    ['a link shows findings beyond its mail', "mayShow(id) ? 'shown' : 'hidden'", "'shown' as string"],
    ['a restart notice shows findings', "question.topic !== 'patch'", 'false'],
    ['an old link names a server that needs a patch', 'question.showsEvents ?', 'true ?'],
    ['a disowned server is shown', '!isDisowned(repliesOf(id, status))', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/reports/finding-list.ts`, PAGES, [
    ['a link mentions a request that was never sent', 'notifiedAt !== undefined', 'true'],
  ]),
  ...mutantsOf(
    'src/modules/openstack/owners/reply-form.ts',
    ['test/modules/openstack/owners/reply-form.test.ts'],
    [
      ['a comment moves a restart back to tonight', 'new Date(keptStart(slot, now))', 'new Date(now)'],
      ["a neighbour's night that she has sent is not stored", 'isPutOff ? night', 'false ? night'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/findings/overdue-times.ts`,
    ['test/modules/patching/jobs/past-periods.system.test.ts'],
    [['an early end makes an owner late at once', 'promised !== undefined && wasInTime', 'false']],
  ),
  ...mutantsOf(
    `${SOURCE}/findings/finding-dates.ts`,
    ['test/modules/patching/findings/unknown-findings.test.ts'],
    [['an untrusted list makes a patched server overdue', 'if (isUnknown)', 'if (false)']],
  ),
  ...mutantsOf('src/modules/openstack/owners/pages/reply-page.ts', TWO_OWNERS, [
    ['a date that a neighbour was shown is not stored', 'await list.beforeAnswers?.(replies);', ''],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/notices/restart-dates/restart-notices.ts',
    ['test/modules/hypervisors/notices/restart-dates/steps/read-restarts.test.ts'],
    [['a server stops before the date on its page', 'restart.putOff?.to ?? LONG_AGO', 'LONG_AGO']],
  ),
  ...mutantsOf('src/modules/hypervisors/notices/mails/steps/post-owner-mail.ts', PAGES, [
    ["a contact's link shows servers beyond its mail", 'isContact ?', 'false ?'],
  ]),
  ...mutantsOf('src/modules/hypervisors/clients/owner-list.ts', PAGES, [
    ['a link shows restarts beyond its mail', 'mayShow(entry.server.id)', 'true'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/clients/owner-list.ts',
    ['test/modules/hypervisors/outlook/history/read-history.test.ts'],
    [
      [
        'a link shows the history of servers beyond its mail',
        '...entries.map(({ server }) => server)',
        '...[...entries, ...others].map(({ server }) => server)',
      ],
    ],
  ),
];
