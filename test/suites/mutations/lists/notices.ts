/** Bugs in the guards that decide whether an owner gets a mail, and whether their consent counts. */
import { mutantsOf } from '../mutant.ts';

export const NOTICES = [
  ...mutantsOf(
    'src/modules/patching/notices/notice-clock.ts',
    ['test/modules/patching/notices/fair-escalation.test.ts'],
    [['an owner is escalated together with her first notice', "isWarnedLate && at.startsWith('-')", 'false']],
  ),
  ...mutantsOf(
    'src/modules/patching/findings/overdue-times.ts',
    ['test/modules/patching/jobs/owner-periods.test.ts'],
    [['an owner is late before her first notice', 'if (awaitsNotice(known))', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/patching/notices/notice-delivery.ts',
    ['test/modules/patching/jobs/owner-periods.test.ts'],
    [['a first notice leaves days after it was written', 'notifiedAt === at && nextDay < askedBy', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/mails/delayed-mail.ts',
    ['test/modules/hypervisors/notices/mails/delayed-mail.test.ts'],
    [['a question leaves after its deadline', 'return [entry.deadline]', 'return []']],
  ),
  ...mutantsOf(
    'src/core/engine/outbox.ts',
    ['test/core/engine/outbox.test.ts'],
    [
      ['an outdated mail is sent', 'Date.parse(outdatedAt) <= now.getTime()', 'false'],
      ['the remainder of a mail counts as its notice', 'isOutdated: isRemainder', 'isOutdated: false'],
    ],
  ),
  ...mutantsOf(
    'src/core/mail/smtp-transport.ts',
    ['test/core/mail/smtp-transport.test.ts'],
    [['a fault of a mailbox after the text drops the mail', "error.command === 'DATA'", 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/outages/steps/find-outage-news.ts',
    ['test/modules/hypervisors/notices/outages/outage-news.test.ts'],
    [
      ['an outage begins earlier without a new notice period', ' && entry.from >= first.from', ''],
      [
        'a notice that never leaves takes the place of a later one',
        "=== 'delivered' ||",
        "!== 'undelivered' ||",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/outages/steps/read-outage-notice.ts',
    ['test/modules/hypervisors/notices/outages/outage-news.test.ts'],
    [
      [
        'a notice of an outage counts before it has arrived',
        'endOfNotice(notice.delivery, noticeHours, now) <= now',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/campaign/announcements/steps/announce-round.ts',
    ['test/modules/hypervisors/campaign/announcements/steps/announce-round.test.ts'],
    [['customers never hear that a campaign was killed', 'await prepareForAbruptEnd(ctx, customers);', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/campaign/announcements/steps/close-round.ts',
    ['test/modules/hypervisors/campaign/announcements/steps/announce-round.test.ts'],
    [
      [
        'customers hear that a round has ended although it continues',
        'withdrawClosingMail(scope, notice);',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/restart-dates.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [['a restart is put off although another hypervisor needs its room', ' && mayBeLate() ? ', ' ? ']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/spare-servers.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [['the last notices before a deadline are too few again', 'if (wereNoticesTooFew) return moving;', '']],
  ),
  ...mutantsOf(
    'src/modules/patching/notices/announced-restart.ts',
    ['test/modules/patching/notices/patch-notice-view.test.ts'],
    [
      [
        'an owner is told to wait for a restart after her deadline',
        ' && restart.until <= Date.parse(askedBy)',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/openstack/owners/pages/reply-page.ts',
    ['test/modules/openstack/owners/pages/owner-pages.test.ts'],
    [['an owner undoes the decision of an operator', "|| topic === 'reboot'", '|| true']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/tables/announced-rounds.ts',
    ['test/modules/hypervisors/campaign/announcements/steps/announce-round.test.ts'],
    [['a round that was closed continues without a new notice', 'isClosed ? undefined : round', 'round']],
  ),
  ...mutantsOf(
    'src/modules/ai-factory/releases/approval-reasons.ts',
    ['test/modules/ai-factory/update/update-plan.test.ts'],
    [['a mentioned component is left out without a question', '    unplannedMentions(context, steps),', '']],
  ),
  ...mutantsOf(
    'src/modules/openstack/owners/steps/notify-customers.ts',
    ['test/modules/openstack/owners/notify-customers.test.ts'],
    [
      ['customers never hear of a failure', 'await promiseClosingMail(ctx, scope, notice);', ''],
      ['the work starts before the announced time', 'now() >= start ?', 'true ?'],
    ],
  ),
  ...mutantsOf(
    'src/modules/osism/images.ts',
    ['test/modules/osism/images.test.ts'],
    [
      [
        'an image of the old release counts as installed',
        'isOtherRelease(container.release, release) ||',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/osism/steps/check-cloud.ts',
    ['test/modules/osism/jobs/upgrade-osism.test.ts'],
    [['customers are told that a broken cloud is ready', 'if (first.why === null)', 'if (true)']],
  ),
  ...mutantsOf(
    'src/modules/osism/steps/verify-containers.ts',
    ['test/modules/osism/jobs/upgrade-osism.test.ts'],
    [['an update starts although it cannot be verified', 'if (fault !== undefined)', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/patching/polls/shrunken-feed.ts',
    ['test/modules/patching/findings/ordinary-month.test.ts'],
    [
      [
        'a Pakiti that has lost its data closes every finding',
        'hasEmptiedAtOnce ? shrinkage',
        'false ? shrinkage',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/patching/findings/evaluate-poll.ts',
    ['test/modules/patching/findings/ordinary-month.test.ts'],
    [['an owner is told to log in to a stopped server', 'shown: isStopped ?', 'shown: false ?']],
  ),
  ...mutantsOf(
    'src/modules/patching/steps/notify-owners.ts',
    ['test/modules/patching/jobs/patch-compliance.test.ts'],
    [
      ['notices continue after the breaker has opened', 'if (stopped !== undefined)', 'if (false)'],
      ['a dry run mails owners', 'let left = ctx.acting ?', 'let left = true ?'],
    ],
  ),
  ...mutantsOf(
    'src/modules/patching/notices/notice-decision.ts',
    ['test/modules/patching/notices/notices.test.ts'],
    [
      ['an address that has bounced gets further notices', 'if (bounced !== undefined)', 'if (false)'],
      ['one more owner than the daily limit gets a notice', 'ownersLeftToday <= 0', 'ownersLeftToday < 0'],
    ],
  ),
  ...mutantsOf(
    'src/modules/patching/notices/notice-pace.ts',
    ['test/modules/patching/notices/notice-pace.test.ts'],
    [
      ['an urgent finding waits for the reminder of an older one', '!isUrgent(entry.finding) && ', ''],
      ['a deadline passes before its owner has heard of it', 'nextAt < Date.parse(askedBy)', 'true'],
    ],
  ),
  ...mutantsOf(
    'src/modules/patching/policy/exemptions.ts',
    ['test/modules/patching/notices/notice-pace.test.ts'],
    [
      ['granted time covers an urgent finding', ' && !isUrgent', ''],
      [
        'granted time holds for a finding that has become urgent',
        '!isOvertaken(exemption, urgentAt)',
        'true',
      ],
      ['every exemption covers later findings', 'one.exemption.coversPackage === name && ', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/openstack/owners/undeliverable-addresses.ts',
    ['test/modules/openstack/owners/undeliverable-addresses.test.ts'],
    [
      ['a mailbox that is full over a weekend gets no more mail', 'times.length >= LASTING.times && ', ''],
      ['bounces that are weeks apart add up', 'pauseMs <= LASTING.longestPauseMs', 'true'],
    ],
  ),
  ...mutantsOf(
    'src/modules/ai-factory/clients/announcements/shown-text.ts',
    ['test/modules/ai-factory/clients/announcements/list-shapes.test.ts'],
    [["a forwarded mail counts as the vendor's words", 'if (outerSubject !== innerSubject)', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/patching/notices/mail-breaker.ts',
    ['test/modules/patching/notices/mail-breaker.test.ts'],
    [['the breaker closes by itself', "if (breaker?.state === 'open')", 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/consent/consent.ts',
    [
      'test/modules/hypervisors/notices/consent/consent.test.ts',
      'test/modules/hypervisors/notices/consent/consent-limits.test.ts',
    ],
    [
      ['a server is stopped before its notice period is over', 'noticeHours > 0', 'false'],
      ['consent to one maintenance counts for another', 'server.run === run', 'true'],
      ['a server is stopped before the time that its owner chose', 'answer.from > now', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/restart-dates/restart-notices.ts',
    ['test/modules/hypervisors/notices/restart-dates/restart-notices.test.ts'],
    [
      [
        'a restart comes before the date in its delayed notice',
        'deliveredRevisedDate(restart, delivery) ?? ',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/notice-records.ts',
    ['test/modules/hypervisors/notices/notice-records.test.ts'],
    [
      ['a notice counts after it was called off', "entry.kind === 'called-off'", 'false'],
      ['a notice counts after it was postponed', "entry.kind === 'postponed'", 'false'],
      ['a restart comes before its new date', "entry.kind === 'delayed'", 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/late-restarts.ts',
    ['test/modules/hypervisors/planner/restarts/late-restarts.test.ts'],
    [
      ['a late restart leaves no night for the rings', 'givesWay ? 0 :', 'true ? 0 :'],
      ['a late restart leaves no reserve nights', 'Math.max(RESERVE_NIGHTS, ', 'Math.max(0, '],
      ['a late restart stays late for a required fix', 'return !mayWait || ', 'return '],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/late-restarts.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [['the night after the ring endangers the deadline', '? before : safe', '? before : safe + DAY_MS']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/request-date.ts',
    ['test/modules/hypervisors/notices/request-date.test.ts'],
    [["an owner's date leaves operators no time before the deadline", 'Math.min(at, latest)', 'at']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/owner-notices.ts',
    ['test/modules/hypervisors/notices/owner-notices.test.ts'],
    [
      ['a notice from months ago still counts', '>= KEPT_MS', '>= Infinity'],
      ['a notice counts ten times as long as it should', '>= KEPT_MS', '>= 10 * KEPT_MS'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/mails/steps/write-to-owners.ts',
    ['test/modules/hypervisors/jobs/reboot-owners.test.ts'],
    [
      [
        'an owner whose mail is postponed counts as notified',
        'if (notBefore !== undefined) return',
        'if (notBefore !== undefined) for (const one of news) await recordEntry(ctx, scope, one); if (notBefore !== undefined) return',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/restart-dates/steps/read-restarts.ts',
    ['test/modules/hypervisors/notices/restart-dates/steps/read-restarts.test.ts'],
    [
      [
        'a notice outlasts the reboot that it announced',
        'reboot?.verdict === Verdict.rebooted && reboot.at > notice.at ? undefined : notice',
        'notice',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/last-resort.ts',
    ['test/modules/hypervisors/jobs/standing-rule.test.ts'],
    [
      [
        'a place in the queue counts as a due date',
        'urgencies[hypervisor]?.dueAt !== undefined',
        'urgencies[hypervisor] !== undefined',
      ],
    ],
  ),
];
