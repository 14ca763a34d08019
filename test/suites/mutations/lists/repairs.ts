/** Bugs in the guards that decide whether a fault has passed, and whether a failed hypervisor may return. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const INTERRUPTED = [`${TESTS}/nights/interrupted-night.system.test.ts`];
const WAY_BACK = [`${TESTS}/nights/way-back.system.test.ts`];
const UNREPAIRED = [`${TESTS}/drain/targets/unrepaired-targets.test.ts`];
const CONTROLLERS = ['test/modules/rolling-updates/jobs/controller-fixes.test.ts'];

export const REPAIR_GUARDS = [
  ...mutantsOf(
    `${SOURCE}/harm/crashed-machines/judge-machines.ts`,
    [`${TESTS}/harm/crashed-machines/shared-outage.test.ts`],
    [
      ['a host that we are rebooting excuses a crash', '!up && isUnexpected && ', '!up && '],
      ['a host that died long ago excuses a crash', 'Math.abs(heardAt - outage.at)', 'heardAt - outage.at'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/campaign/faults/steps/outlast-fault.ts`, INTERRUPTED, [
    ['a night goes on although its job is paused', " || kind === 'pause'", ''],
  ]),
  ...mutantsOf(`${SOURCE}/campaign/steps/reboot-hypervisors.ts`, INTERRUPTED, [
    ['a last plan that has failed ends the night', 'night.planError !== undefined', 'false'],
  ]),
  ...mutantsOf(
    `${SOURCE}/watch/watch-loop.ts`,
    [`${TESTS}/watch/watch-loop.test.ts`],
    [['the watches act after Redis has lost data', 'if (engine.doubt !== undefined) return;', '']],
  ),
  ...mutantsOf(
    `${SOURCE}/machine/probes/reach.ts`,
    [`${TESTS}/machine/probes/reach.test.ts`],
    [
      ['SSH alone counts as an answer', 'service?.up === false', 'false'],
      ['a fault passes while most hosts are away', 'readings.size / 2', 'readings.size'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/reboot/repair/ways-back.ts`,
    [`${TESTS}/reboot/repair/ways-back.test.ts`],
    [
      ['an old kernel counts as the update', 'isNewerKernel(kernel, intended)', 'true'],
      ['a host that falls back after its resume is enabled unseen', 'if (isRebootNew) return false;', ''],
      ['the daemon returns a host that somebody has rebooted', "if (by === 'daemon') return false;", ''],
    ],
  ),
  ...mutantsOf(`${SOURCE}/reboot/repair/steps/end-failure.ts`, WAY_BACK, [
    ['a host that fell back clears the kernel', 'WAYS_BACK[way].clearsKernel', 'true'],
    ['a site without rings loses its stop', 'closed.includes(ALL_REBOOTS)', 'false'],
    [
      'a resume ignores a crash on the kernel',
      "now().getTime()).state !== 'open'",
      'now().getTime()) !== undefined',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/repair/steps/judge-failed-host.ts`, WAY_BACK, [
    ['a host returns on a stopped kernel', 'ok: !isStopped', 'ok: true'],
    ['a broken installation counts as repaired', "host.stage === 'update'", 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/repair/steps/return-failed-host.ts`, WAY_BACK, [
    ['the daemon enables a host that fell back', 'WAYS_BACK[host.way].needsPerson', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/stop-and-start/start-tries.ts`, WAY_BACK, [
    ['a server is started days later', 'now - failure.at < DAY_MS', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/tables/repair-checks.ts`, UNREPAIRED, [
    ['a broken host that somebody has enabled gets servers', ' && !isUnrepaired(check)', ''],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/record-arrivals.ts`, UNREPAIRED, [
    ['a drain counts on the room of a failed host', 'await readUnrepaired(scope)', '[]'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/migration-target.ts`, UNREPAIRED, [
    ['a failed host that is enabled during a drain gets servers', 'keepEnabled(failed, hosts)', '[]'],
    ['a failed host gets stopped servers', 'if (isSafe)', 'if (isSafe || guest.isStopped)'],
  ]),
  ...mutantsOf(
    'src/modules/defragment/steps/read-snapshot.ts',
    ['test/modules/defragment/jobs/targets.test.ts'],
    [['defragmentation counts on the room of a failed host', 'await readUnrepaired(scope)', '[]']],
  ),
  ...mutantsOf(
    `${SOURCE}/reboot/maintenance/steps/inspect-hosts.ts`,
    [`${TESTS}/nights/leftovers.system.test.ts`],
    [['a broken host in maintenance is called sound', "state.kind === 'sound'", "state.kind !== 'away'"]],
  ),
  ...mutantsOf('src/modules/rolling-updates/steps/install-packages.ts', CONTROLLERS, [
    [
      'a controller counts as patched without its mirror',
      'prepared?.[name]?.leftOut?.repository !== undefined',
      'false',
    ],
  ]),
  ...mutantsOf('src/modules/rolling-updates/steps/check-member-needs.ts', CONTROLLERS, [
    [
      'a controller is updated although its kernel cannot be fetched',
      ' ?? ctx.prepared?.[name]?.whyUnprepared',
      '',
    ],
  ]),
];
