/** Bugs in the guards that decide whether a hypervisor is enabled and its servers start, and in the names of claims. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const NAMES = [`${TESTS}/actions/check-names.test.ts`];
const ACTS = [`${TESTS}/machine/release-host.test.ts`];
const BAD_DAY = [`${TESTS}/nights/outage-bad-day.system.test.ts`];
const JUDGED = [`${TESTS}/reboot/maintenance/due-and-judged.test.ts`];
const STORIES = [`${TESTS}/nights/last-holder.system.test.ts`];

export const RETURN_GUARDS = [
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/return-to-service.ts',
    ['test/modules/hypervisors/jobs/reboot-holds.test.ts'],
    [['a host that is claimed during its reboot is enabled', 'mandate ?? { who }', '{ who }']],
  ),
  ...mutantsOf(`${SOURCE}/actions/check-names.ts`, NAMES, [
    ['an unknown name is accepted', 'throw new RefusedError(joinClauses(...faults, more));', 'return more;'],
    ['a name that cannot be checked is refused', 'if (whyUnread !== undefined) {', 'if (false) {'],
  ]),
  ...mutantsOf(`${SOURCE}/machine/compute-service/steps/release-host.ts`, ACTS, [
    [
      'a host that is closed for an outage is enabled',
      '{ ...host, own, isBootUnchecked }',
      '{ ...host, own, isBootUnchecked, maintenance: undefined }',
    ],
    [
      'a claimed host is enabled',
      '{ ...host, own, isBootUnchecked }',
      '{ ...host, own, isBootUnchecked, claim: undefined }',
    ],
    ['a new boot is enabled unchecked', '(parseBootTime(boot) ?? Infinity) > sound.soundAt', 'false'],
    ['a silent host is enabled', '!service.up || sound.kernel !== undefined', '!service.up'],
    ['a dead host without SSH is enabled', '!service.up || sound.kernel', 'sound.kernel'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/stop-and-start/steps/start-attempt.ts`, ACTS, [
    ['a start asks no guard', 'await this.#assertPermitted();', ''],
    ['a server starts into a power cut', '{ ...host, own }', '{ ...host, own, shutdown: undefined }'],
  ]),
  ...mutantsOf(`${SOURCE}/names/hypervisor-work.ts`, ACTS, [
    ['a second look ignores a claim', "retriedFor === undefined ? who : 'unattended'", 'who'],
  ]),
  ...mutantsOf(`${SOURCE}/tables/maintenances.ts`, ACTS, [
    ['an earlier claim keeps servers off', ' || claim.since <= closedAt', ''],
    ['the end of a whole outage overrides a claim', ' && !askedBack.isIndirect', ''],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/judge-host.ts`, JUDGED, [
    [
      'a claimed host is checked and returned',
      'if (claim !== undefined) return holdForClaim(row, name, claim);',
      '',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/steps/start-servers.ts`, STORIES, [
    [
      'a claim during the checks counts as a failed start',
      'claim !== undefined && servers.some',
      'false && servers.some',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/steps/return-host.ts`, BAD_DAY, [
    ['a host is enabled although its power has failed again', '  if (isWatched) {', '  if (false) {'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/judge-server.ts`, BAD_DAY, [
    ['a server that was paused is started', '!ranBefore(facts)', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/waits/steps/begin-and-end.ts`, STORIES, [
    ['the end of a wait trusts any boot', 'isBootKnown: false', 'isBootKnown: true'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/steps/close-hosts.ts`, STORIES, [
    ['an outage that is put off enables a dead host', 'isBootKnown: false', 'isBootKnown: true'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/due.ts`, STORIES, [
    ['a host may stay enabled after its shutdown', "!.stage !== 'planned')", "!.stage === 'draining')"],
  ]),
  ...mutantsOf(
    `${SOURCE}/machine/compute-service/steps/reserve.ts`,
    ['test/modules/defragment/jobs/reserved.test.ts'],
    [
      ['the end of a reservation trusts any boot', 'isBootKnown: false', 'isBootKnown: true'],
      ['the end of a reservation ignores a claim', "who: 'unattended'", "who: 'cleanup'"],
    ],
  ),
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/steps/judge-new-boot.ts`, STORIES, [
    ['a stopped package goes unnoticed after a wait', '{ ...last, kept }', 'last'],
    ['a stopped kernel passes if the earlier one is unknown', ', await presumeLastBoot(scope, host)', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/reboot/maintenance/steps/drain-for-removal.ts`,
    ['test/modules/osism/jobs/scale-osism.system.test.ts'],
    [['a node that was not removed is enabled on any boot', 'isBootKnown: false', 'isBootKnown: true']],
  ),
  ...mutantsOf(`${SOURCE}/watch/watch-hand-overs.ts`, STORIES, [
    ['a host is checked while it is still claimed', 'claim !== undefined || ', ''],
    ['a boot that has failed its checks is checked again', 'state === handedOver.failedIn', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/orphans/steps/return-handed-over.ts`, STORIES, [
    [
      'a host that somebody has taken over is still ours',
      'service?.disabled !== reason',
      'service === undefined',
    ],
  ]),
];
