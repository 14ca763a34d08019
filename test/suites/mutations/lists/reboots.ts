/** Bugs in the guards that decide whether a hypervisor may be disabled, rebooted, reset or enabled. */
import { mutantsOf } from '../mutant.ts';

const SECOND_LOOKS = 'test/modules/hypervisors/jobs/reboot-second-looks.test.ts';
const AFTERMATH = 'test/modules/hypervisors/jobs/reboot-aftermath.test.ts';
const CAMPAIGN_LOOKS = 'test/modules/hypervisors/jobs/campaign-second-looks.test.ts';

export const REBOOTS = [
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/confirm-empty.ts',
    [SECOND_LOOKS],
    [
      [
        'a hypervisor that somebody has just enabled is rebooted',
        'return seen.whyNotOurs;',
        'return undefined;',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/reboot.ts',
    [SECOND_LOOKS],
    [
      ['a reboot begins during a freeze', 'disruptive: true,', ''],
      ["somebody else's reboot is taken for our own", 'scope.attempt === 1 && !scope.resumed', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/reboot.ts',
    ['test/modules/hypervisors/reboot/steps/reboot.test.ts'],
    [
      ['a host is rebooted under a guest that has just started', '|| exit 76', '|| true'],
      ['a late request reboots a host twice', '|| exit 75', '|| true'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/reboot.ts',
    [AFTERMATH],
    [
      [
        'a reboot command that is not found counts as a request',
        'const KILLED = 128;',
        'const KILLED = 127;',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/update-reboot-and-verify.ts',
    [SECOND_LOOKS],
    [['a host that is no longer ready is rebooted', "asReason('not-ready', notReady) ??", '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/hypervisor-machine.ts',
    [SECOND_LOOKS],
    [
      [
        'silences and holdOff commands are not renewed before the reboot',
        'tooLate ?? renewPauses(ctx, name, { paused, scope })',
        'tooLate',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/check-hypervisor.ts',
    [SECOND_LOOKS],
    [
      ['a check is trusted for an hour', 'const FRESH_MS = 60_000', 'const FRESH_MS = 3_600_000'],
      ['a hypervisor is drained after the breaker has opened', 'if (allStopped !== undefined)', 'if (false)'],
      ['a hypervisor that somebody has just rebooted is drained', 'isSameBoot ?', 'true ?'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/take-out-of-service.ts',
    [SECOND_LOOKS],
    [
      ['a hypervisor is drained in an unhealthy cloud', 'if (unhealthy !== undefined)', 'if (false)'],
      [
        'a hypervisor is drained although its records cannot be read',
        '(await checkStaleRecords(ctx, name)) ??',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/end-downtime.ts',
    [AFTERMATH],
    [
      [
        'a hypervisor is enabled before its roles have recovered',
        'if (recoveryError !== undefined)',
        'if (false)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/return-to-service.ts',
    [SECOND_LOOKS],
    [['a hypervisor that has gone down by itself is enabled unchecked', '!sameBoot.ok', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/harm/steps/record-harm.ts',
    ['test/modules/hypervisors/nights/recovery.test.ts'],
    [['one lost server does not open the breaker', 'if (ofMoves.length > 0)', 'if (ofMoves.length > 1)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/recovery/re-disable.ts',
    [AFTERMATH],
    [["somebody else's disable reason is overwritten", 'if (disabled !== undefined)', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/recovery/check-reset.ts',
    [AFTERMATH],
    [
      ['a host is reset that somebody has forced down', 'if (forcedDown)', 'if (false)'],
      ['a host is reset although Nova lists a server on it', 'occupied.length > 0 ?', 'false ?'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/recovery/reset-host.ts',
    [AFTERMATH],
    [['a host that answers is reset', 'if (await isAnswering(ctx, name, scope))', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/boot-checks/post-reboot-checks.ts',
    ['test/modules/hypervisors/reboot/boot-checks/post-reboot-checks.test.ts'],
    [
      [
        'an edit of the service record counts as a heartbeat',
        'const REQUIRED_HEARTBEATS = 2',
        'const REQUIRED_HEARTBEATS = 1',
      ],
      ['a service that is forced down counts as up', 'service.up && !service.forcedDown', 'service.up'],
      [
        'a host passes with the wrong kernel',
        'const isExpectedKernel = boot.running === next',
        'const isExpectedKernel = true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/install/steps/run-site-update.ts',
    [SECOND_LOOKS],
    [['an update begins in a second look', 'disruptive: true,', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/maintenance/steps/drain-for-maintenance.ts',
    [CAMPAIGN_LOOKS],
    [
      [
        'a maintenance begins on a host with a running server',
        '?? (await whyNotEmpty(ctx, name, scope))?.facts.finding',
        '',
      ],
      ['a maintenance begins although a role needs the host', 'if (refusal !== undefined)', 'if (false)'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/next-boot/reboot-command.ts',
    ['test/modules/hypervisors/machine/next-boot/reboot-command.test.ts'],
    [['a soft reboot keeps the old kernel', "shortcuts.includes('soft-reboot')", 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/harm/cloud-health/health-check.ts',
    ['test/modules/hypervisors/harm/cloud-health/health-check.test.ts'],
    [
      [
        'a query without a result passes',
        "passed: false, finding: 'Prometheus returned no series'",
        "passed: true, finding: ''",
      ],
      [
        'one more failed server than allowed passes',
        'newFaults.length <= allowed',
        'newFaults.length <= allowed + 1',
      ],
    ],
  ),
];
