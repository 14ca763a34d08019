/** Bugs in the guards that keep work within the maintenance window. */
import { mutantsOf } from '../mutant.ts';

const SECOND_LOOKS = 'test/modules/hypervisors/jobs/reboot-second-looks.test.ts';
const CAMPAIGN_LOOKS = 'test/modules/hypervisors/jobs/campaign-second-looks.test.ts';

export const WINDOWS = [
  ...mutantsOf(
    'src/modules/ai-factory/steps/update-part.ts',
    ['test/modules/ai-factory/jobs/update-ai-factory.system.test.ts'],
    [
      [
        'a resumed run updates a healthy component outside the window',
        'scope.resumed && whyLate(scope) !== undefined',
        'false',
      ],
      [
        'a component that is down waits for the window',
        'signal: scope.signal })) === undefined',
        'signal: scope.signal })) !== null',
      ],
    ],
  ),
  ...mutantsOf(
    'src/common/time/window.ts',
    ['test/common/time/window.test.ts'],
    [
      [
        'work starts at the moment when it must no longer start',
        'now < current.startBy',
        'now <= current.startBy',
      ],
      ['work starts that cannot end in time', 'if (now.valueOf() + needMs <=', 'if (now.valueOf() <='],
      ['the last of the excepted days has a window', 'dateOf(day) <= to', 'dateOf(day) < to'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/hypervisor-machine.ts',
    [SECOND_LOOKS],
    [
      [
        'a reboot starts outside the window after a long update',
        'whyTooLateToReboot(downtime, scope.now())',
        'whyTooLateToReboot(downtime, downtime.drainedAt)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/prepare-for-reboot.ts',
    [SECOND_LOOKS],
    [
      [
        'an update starts after a drain that took too long',
        'whyTooLateToReboot(downtime, downtime.drainedAt)',
        'undefined',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/downtime.ts',
    [SECOND_LOOKS],
    [['the window leaves no time for the reboot itself', 'reserveMs: rebootSeconds * 1000', 'reserveMs: 0']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/downtime.ts',
    ['test/modules/hypervisors/jobs/drain-second-looks.test.ts'],
    [
      [
        'the window leaves no time for a migration before the reboot',
        'limit: limitBeforeReboot({ ctx, before })',
        'limit: timeLimitOf(ctx)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/take-out-of-service.ts',
    [SECOND_LOOKS],
    [['a hypervisor is disabled after the window', 'return tooLate ??', 'return']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/waits/turn-without-window.ts',
    ['test/modules/hypervisors/reboot/waits/turn-without-window.test.ts'],
    [
      [
        'a campaign without a window ends a wait by day',
        'nextScheduledTurn(site, wait, now) !== undefined',
        'false',
      ],
      ['another job without a window ends a wait by day', '?? now) > now', '?? now) < 0'],
      ["an operator's wait ignores the times of the campaigns", 'job === REBOOT_JOB &&', 'false &&'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/watch/first-window.ts',
    ['test/modules/hypervisors/watch/first-window.test.ts'],
    [
      ['a wait ends outside the window', 'whyNotNow(window, now, needMs) !== undefined', 'false'],
      ['a wait ends during a pause', " || kind === 'pause'", ''],
      ['a wait ends although its job is not armed', '!armed || ', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/campaign/steps/before-start/window.ts',
    [CAMPAIGN_LOOKS],
    [
      [
        'a campaign starts a hypervisor after the last start time',
        'startLimitsOf(ctx).window === undefined || drainSeconds === undefined',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/campaign/turns-in-window.ts',
    [CAMPAIGN_LOOKS],
    [
      [
        'a parallel campaign starts a hypervisor after the last start time',
        'if (window === undefined) return',
        'if (true) return',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/next-turns.ts',
    ['test/modules/hypervisors/planner/next-turns.test.ts'],
    [
      ['a hypervisor is chosen that does not fit into the window', ' && fitsWindow(host)', ''],
      ['a hypervisor overtakes the one whose reboot it needs', '!needsPassedOver && ', ''],
      ['older CPUs fill the short pool of a hypervisor that was passed over', '!couldFillShortPool && ', ''],
    ],
  ),
  ...mutantsOf(
    'src/core/steps/maintenance-window.ts',
    [SECOND_LOOKS],
    [
      [
        'a wait ends when too little of the window is left',
        'whyNotNow(window, now(), needMs) === undefined ? true',
        'whyNotNow(window, now(), 0) === undefined ? true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/start-limits.ts',
    ['test/modules/hypervisors/planner/start-limits.test.ts'],
    [['a late schedule lets an estimate exclude a hypervisor', '(current, window.starts)', '(current)']],
  ),
  ...mutantsOf(
    'src/core/engine/execution/scheduled-mails.ts',
    ['test/modules/hypervisors/nights/window-closes.test.ts'],
    [
      [
        'a resumed hypervisor is reported as overdue',
        'mail.at > (this.#run.reopenedAt ?? new Date(0))',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/backend-ai/steps/await-sessions.ts',
    ['test/modules/backend-ai/steps/await-sessions.test.ts'],
    [
      [
        'Backend.AI is stopped too late in its window',
        'const late = whyTooLate(ctx, scope.now(), downMs(hop, ctx.options));',
        'const late = whyTooLate(ctx, scope.now(), 0);',
      ],
    ],
  ),
];
