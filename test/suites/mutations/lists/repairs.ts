/** Bugs in the guards that decide whether a fault has passed, and whether a failed hypervisor may return. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const INTERRUPTED = [`${TESTS}/nights/interrupted-night.system.test.ts`];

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
];
