/** Bugs in the guards of the way back from a bad kernel. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const STORIES = ['test/modules/hypervisors/campaign/go-back/go-back.test.ts'];
const RULES = ['test/modules/hypervisors/updates/pins/pin-rules.test.ts'];

export const PINS = [
  ...mutantsOf(`${SOURCE}/updates/pins/pin-rules.ts`, RULES, [
    [
      'a host goes back to a bad kernel',
      'isNewerKernel(next, kernel)) && !bad.includes(kernel)',
      'isNewerKernel(next, kernel))',
    ],
    ['a lifted pin leads to a stopped kernel', ' && !bad.includes(newest)', ''],
    ['a kernel that the host has never run skips the rings', 'booted?.includes(next) === false', 'false'],
    ['a host waits on a rejected kernel for an untried correction', ' && pastFirstRing.includes(kernel)', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/updates/pins/first-ring.ts`,
    ['test/modules/hypervisors/updates/pins/first-ring.test.ts'],
    [['a host that was planned to go back gets the correction', 'Math.max(1, ', 'Math.max(0, ']],
  ),
  ...mutantsOf(
    `${SOURCE}/machine/next-boot/efi-menu.ts`,
    ['test/modules/hypervisors/machine/next-boot/efi-menu.test.ts'],
    [
      [
        'a copy of grubenv counts as the one of grubby',
        'sharesEnvironment && startsSavedEntry',
        'startsSavedEntry',
      ],
      [
        "another system's menu keeps a host from its pin",
        'candidates.every(ignoresPin)',
        'menus.some(ignoresPin)',
      ],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/breakers/decide-stops.ts`,
    ['test/modules/hypervisors/harm/breakers/decide-stops.test.ts'],
    [['a kernel that did not run is stopped', ' || hasMissedUpdate(reboot)', '']],
  ),
  ...mutantsOf(`${SOURCE}/updates/patched/checked-kernels.ts`, RULES, [
    ['a failed refresh counts as a withdrawal', ' || repositories.refreshFailure !== undefined', ''],
    ['an older mirror counts as a withdrawal', 'contentAt <= earlierAt', 'false'],
  ]),
  ...mutantsOf(
    `${SOURCE}/updates/patched/withdrawals.ts`,
    ['test/modules/hypervisors/updates/patched/withdrawals.test.ts'],
    [
      ['a lost repository counts as a withdrawal', 'lastOffers.length > contradicting.length', 'true'],
      ['stale mirrors hide a withdrawal', 'offer.contentAt > since && isOrSucceeds', 'isOrSucceeds'],
      ['a stale mirror ends a withdrawal', ' === kernel && offer.contentAt > since', ' === kernel'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/campaign/go-back/steps/follow-withdrawals.ts`, STORIES, [
    ['a withdrawal is news every night', '!known.has(kernel) && ', ''],
  ]),
  ...mutantsOf(`${SOURCE}/updates/install/old-kernels.ts`, RULES, [
    ['the last good kernel is removed', '!host.history?.bad.includes(kernel)', 'true'],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/breakers/explained-harm.ts`,
    ['test/modules/hypervisors/harm/breakers/explained-harm.test.ts'],
    [['a rejection lifts the stop for a loss on another kernel', 'losses.every(', 'losses.some(']],
  ),
  ...mutantsOf(`${SOURCE}/campaign/go-back/steps/begin-way-back.ts`, STORIES, [
    ['a preview rejects the kernel', 'asDraft(scope)', 'scope'],
    ['other hosts are rebooted outside the window', '...ctx.options, hosts }', '...ctx.options }'],
    ['nobody is told of a host that was not pinned', ' || leftToPeople.length > 0', ''],
  ]),
  ...mutantsOf(`${SOURCE}/campaign/go-back/steps/update-pins.ts`, STORIES, [
    ['a freeze does not hold the pins', 'disruptive: true,', ''],
    ['a host that was claimed during the freeze is pinned', ' || machine.whyLeftAlone !== undefined', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/campaign/go-back/steps/update-pins.ts`,
    ['test/modules/hypervisors/campaign/go-back/way-back-hosts.test.ts'],
    [['a new host waits a night for its pin', 'if (isAnyRejected) await', 'if (false) await']],
  ),
  ...mutantsOf(`${SOURCE}/campaign/go-back/steps/list-machines.ts`, STORIES, [
    ['a host is pinned without arming', 'whyNotArmed(armed, aggregates)', 'undefined'],
  ]),
  ...mutantsOf(`${SOURCE}/updates/pins/steps/foresee-lifts.ts`, STORIES, [
    ['a dry run after a reset counts on pins that will be lifted', 'released.length === 0', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/updates/pins/steps/plan-pin.ts`, STORIES, [
    ['a kernel that cannot boot is pinned', 'if (unfit !== undefined) continue;', ''],
    ['a pin that would never end is set', 'if (flaw !== undefined) return flaw;', ''],
  ]),
  ...mutantsOf(`${SOURCE}/updates/pins/steps/change-pin.ts`, STORIES, [
    ['a pin without effect counts as set', '.next === kernel;', ".next !== '';"],
  ]),
  ...mutantsOf(`${SOURCE}/tables/fix-evidence.ts`, STORIES, [
    ['a deadline stays reopened after a reset', 'runsRejectedKernel && answer', 'answer'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/steps/hypervisor-machine.ts`, STORIES, [
    ['the way back installs updates', 'before.goesBack ?', 'false ?'],
  ]),
];
