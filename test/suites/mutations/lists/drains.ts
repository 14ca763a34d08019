/** Bugs in the guards that decide whether a server may be disturbed, and whether a hypervisor is empty. */
import { mutantsOf } from '../mutant.ts';

const STOPPED = 'test/modules/hypervisors/jobs/stopped-servers.test.ts';
const DRAIN_LOOKS = 'test/modules/hypervisors/jobs/drain-second-looks.test.ts';
const SECOND_LOOKS = 'test/modules/hypervisors/jobs/reboot-second-looks.test.ts';
const WAYS_OUT = 'test/modules/hypervisors/nights/ways-out.test.ts';
const SOFT_GROUPS = ['test/modules/hypervisors/drain/targets/soft-groups.test.ts'];
const TARGET_RULE = ['test/modules/hypervisors/drain/targets/target-ranks.test.ts'];
const LAST_RESORT_PLANS = ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'];
const PARALLEL_DRAINS = 'test/modules/hypervisors/planner/parallel/parallel-scheduler.test.ts';
const OUTAGE_CHANGES = ['test/modules/hypervisors/nights/outage-changes.system.test.ts'];
const OUTAGE_RULES = ['test/modules/hypervisors/reboot/maintenance/due-and-judged.test.ts'];
const STOPPED_KERNELS = ['test/modules/hypervisors/harm/breakers/steps/stopped-kernels.test.ts'];

export const DRAINS = [
  ...mutantsOf(
    'src/modules/openstack/fleet/projects.ts',
    ['test/modules/hypervisors/options/rule-references.test.ts'],
    [
      ['a shared name of projects permits', '!server.isProjectNameShared', 'true'],
      ['a shared name of projects does not protect', "effect === 'protects' || ", ''],
      ['a project is named like the id of another', 'Object.hasOwn(names, projectName) || ', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/outlook/deadlines/steps/read-urgencies.ts',
    ['test/modules/hypervisors/jobs/standing-rule.test.ts'],
    [['a server is restarted for an update that nobody installs', '!needsMoreThanReboot', 'true']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/parallel/parallel-assignment.ts',
    ['test/modules/hypervisors/planner/parallel/parallel-scheduler.test.ts'],
    [['a parallel drain uses up the room of a newer CPU', '!isRoomComing', 'true']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/steps/read-notices.ts',
    ['test/modules/hypervisors/nights/notice-periods.test.ts'],
    [['one notice allows a second restart', 'isUsed ? undefined :', 'false ? undefined :']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/find-undrainable.ts',
    [DRAIN_LOOKS, WAYS_OUT],
    [
      ['a host above its capacity is drained on an old cloud', 'isAlwaysRefused ||', ''],
      ['a host above its capacity is blocked on a new cloud', 'isAlwaysRefused ||', 'true ||'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/consent/steps/read-consent.ts',
    ['test/modules/hypervisors/jobs/reboot-owners.test.ts'],
    [
      [
        'a consent that is not in force stops a server',
        "consent.kind === 'agreed'",
        "(consent.answer = { by: 'link' })",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/waits/steps/read-consent-statuses.ts',
    [WAYS_OUT],
    [
      [
        'consent covers a state that the owner was not asked about',
        'isCoveredByConsent(server, question.askedIn)',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/is-empty.ts',
    ['test/modules/hypervisors/machine/is-empty.test.ts'],
    [
      [
        'one guest that libvirt does not know counts as none',
        'host.processes <= expected',
        'host.processes <= expected + 1',
      ],
      [
        'a host whose guests are unknown counts as empty',
        '[host.why]; if (host.domains.length > expected)',
        '[]; if (host.domains.length > expected)',
      ],
      ['a cell that is down hides servers', 'unseen.length > 0', 'false'],
      ['an open migration is overlooked', '...reasonsByMigrations(occupancy, stale),', ''],
      ['evidence from different moments is combined', 'tookMs > MAX_READING_MS', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/is-empty.ts',
    [DRAIN_LOOKS],
    [
      [
        'a drain begins although one guest runs that Nova does not know',
        'host.processes > guestCount',
        'host.processes > guestCount + 1',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    ['test/modules/hypervisors/options/rule-references.test.ts'],
    [["a project's id lifts the never of its name", '= veto ?? ', '= ']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/waits/steps/why-nobody-was-asked.ts',
    ['test/modules/hypervisors/reboot/waits/why-nobody-was-asked.test.ts'],
    [
      ['a wait goes on although nobody has got its question', 'return unsent &&', 'return undefined &&'],
      ['a failing relay voids a question that has arrived', "=== 'delivered'", '=== null'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/waits/wait-for-servers.ts',
    ['test/modules/hypervisors/planner/reboot-order-wishes.test.ts'],
    [
      ['a hypervisor is disabled for a question that cannot be sent', 'if (lacksMail &&', 'if (false &&'],
      ['a hypervisor is disabled again while the relay fails', 'return unsent &&', 'return undefined &&'],
      ['a hypervisor is disabled for a notice that cannot be sent', 'owners.noticeHours !== 0 || ', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/server-status.ts',
    ['test/modules/hypervisors/obstacles/servers/drain-policy.test.ts'],
    [['a server in ERROR that may run is overlooked', ' && poweredOff === true', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    ['test/modules/hypervisors/obstacles/servers/drain-policy.test.ts'],
    [
      ['a locked server is moved', "choice.kind === 'live' && policy.allow.locked", "choice.kind === 'live'"],
      [
        'allow.locked lets a locked server be stopped',
        "choice.kind === 'live' && policy.allow.locked",
        'policy.allow.locked',
      ],
      ['an owner is asked despite the policy never', '!hasVeto(preferenceOf(server, policy))', 'true'],
      ['consent overrides a later lock', '(!locked || askedIn?.locked === true)', 'true'],
      ['consent overrides a later pause', 'status === askedIn?.status', 'true'],

      ['a server is stopped although the site forbids it', 'if (!policy.allow[preference])', 'if (false)'],
      [
        'an agreement outlasts a new policy never',
        'if (hasVeto(preferenceOf(server, policy))) return false;',
        '',
      ],
      [
        "a class hides a later class's never",
        'flavor }, classes).map(',
        'flavor }, classes).slice(0, 1).map(',
      ],
      ["a class beats a project's never", " && preference !== 'never'", ''],
      [
        'a busy server counts as stopped',
        '|| task !== undefined)',
        "|| (task !== undefined && meaning.kind !== 'at-rest'))",
      ],
      [
        'a suspended server that is resuming counts as stopped',
        '|| task !== undefined)',
        "|| (task !== undefined && status !== 'SUSPENDED'))",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    ['test/modules/hypervisors/nights/ways-out.test.ts'],
    [['a paused server is moved twice', 'server.wasMovedWhilePaused &&', 'false &&']],
  ),
  ...mutantsOf(
    'src/modules/defragment/steps/read-snapshot.ts',
    ['test/modules/defragment/jobs/defragment-hypervisors.test.ts'],
    [['defragmentation uses up the move of a paused server', 'canMoveOnlyOnce(server, policy)', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    ['test/modules/hypervisors/nights/repairs.test.ts'],
    [['a locked server is moved because it is stopped', "if (server.locked) return 'is locked';", '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    ['test/modules/hypervisors/drain/failed-migrations/failed-departures.test.ts'],
    [
      [
        'a drain falls back to a cold migration at a site that has permitted no restarts',
        "owners?.otherwise === 'restart' && !owners.ask",
        '!owners?.ask',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    ['test/modules/hypervisors/obstacles/servers/drain-policy.test.ts'],
    [['a hypervisor is disabled for a wait that nobody has asked for', ' && wantsToWait(policy)', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/drain.ts',
    [DRAIN_LOOKS],
    [
      ['a drain ends after one empty look', 'emptyChecks === 2', 'emptyChecks === 1'],
      [
        'two empty looks need not follow each other',
        '? emptyChecks + 1 : 0',
        '? emptyChecks + 1 : emptyChecks',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/find-guests.ts',
    [SECOND_LOOKS],
    [['servers are stopped before the roles are prepared', '!mayStop && ', 'false && ']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/confirm-reboot.ts',
    [SECOND_LOOKS],
    [
      ['a server is stopped although another guest remains', 'occupied !== undefined', 'false'],
      [
        'a server is stopped although the host is no longer ready',
        '(await whyNotReadyNow({ ...ctx, options }, scope, boot)) ??',
        '',
      ],
      ['the window leaves no time for the shutdowns', 'drain.toStop.length * SHUTDOWN_MS', '0'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/find-guests.ts',
    [DRAIN_LOOKS],
    [
      [
        'a drain goes on after somebody has enabled the hypervisor',
        'if (lostControl !== undefined)',
        'if (false)',
      ],
      [
        'servers are moved off a host that cannot become empty',
        'if (whyStillOccupied !== undefined)',
        'if (false)',
      ],
      [
        'a server that cannot move is overlooked',
        'if (blocked.length > 0)',
        "if (blocked.some(({ cause }) => cause.code === 'busy'))",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/migration/steps/move-status.ts',
    [DRAIN_LOOKS],
    [
      [
        'a server counts as moved while Placement still books it',
        'if (allocatedOn.flat().includes(from))',
        'if (false)',
      ],
      ['a server moves in a way that its owner no longer wants', 'allowsWay(server, policy, by)', 'true'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/migration/steps/abort-migration.ts',
    [DRAIN_LOOKS],
    [['a completed migration is called aborted', 'if (settling !== undefined) return undefined;', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/guest.ts',
    [DRAIN_LOOKS],
    [
      [
        'a migration begins although it cannot end in time',
        'isNew ? (guest.ramMb / guest.mbPerSecond) * 1000 : 0',
        '0',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/migration/steps/follow-live-migration.ts',
    [DRAIN_LOOKS],
    [
      [
        'a migration is forced after the window',
        'migration === undefined || isOverTime(this.#move, this.#scope)',
        'migration === undefined',
      ],
      [
        'a queued migration starts after the window',
        'await this.#refuse({ target: this.#choice?.target })',
        'undefined',
      ],
      ['a cluster loses a second member to a live migration', '(await this.#whyClusterNotReady()) ?? ', ''],
      ['a live migration begins after the window', '{ server, target, isNew: true }', '{ server, target }'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/migration/steps/live-migrate.ts',
    [DRAIN_LOOKS],
    [['a live migration begins during a freeze', 'disruptive: true,', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/migration/steps/cold-migrate.ts',
    [DRAIN_LOOKS],
    [
      ['a cluster loses a second member to a cold migration', 'if (whyWaiting !== undefined)', 'if (false)'],
      ["somebody else's cold migration is confirmed", 'latestRequest?.ours !== true', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/stop-and-start/steps/stop-guest.ts',
    [DRAIN_LOOKS],
    [
      [
        'a server is stopped after the window',
        'whyMustStay(this.#ctx, this.#scope, this.#move, {',
        'whyMustStay(this.#ctx, this.#scope, { ...this.#move, limit: { window: undefined } }, {',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/stop-and-start/steps/interruption-guards.ts',
    [DRAIN_LOOKS, STOPPED],
    [
      ['a server is stopped that its owner has just locked', 'allowsWay(server, settings, guest.by)', 'true'],
      ['a cluster loses a second member', 'if (whyWaiting !== undefined)', 'if (false)'],
      ['a server is interrupted without its notice', 'if (whyForbidden !== undefined)', 'if (false)'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/stop-and-start/steps/start-attempt.ts',
    [DRAIN_LOOKS, STOPPED],
    [
      [
        'a server that keeps stopping is started again and again',
        'sinceStop.isStartedAgain && ',
        'false && ',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/stop-and-start/steps/start-again.ts',
    [DRAIN_LOOKS, STOPPED],
    [
      [
        'each server waits for the start of the one before it',
        'await requestStarts(ctx, guests, keySuffix);',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/recovery/keep-disabled.ts',
    [STOPPED],
    [
      ['servers stay off after a refused reboot', '(await hasStayedUp(downtime))', 'false'],
      ['servers are started on a host that has failed its checks', ' && boot.bootId === before.bootId', ''],
      ['a failed update is repeated under running servers', '!wouldResumeRepeatUpdate)', 'true)'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/check-drain.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [['a drain begins before the announced restart', 'names.length === 0', 'true']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/install/install-order.ts',
    ['test/modules/hypervisors/updates/install/install-order.test.ts'],
    [['any package is installed under running servers', 'roleOn(host, name) === undefined', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/obstacles/servers/drain-policy.ts',
    [
      'test/modules/hypervisors/obstacles/servers/drain-policy.test.ts',
      'test/modules/hypervisors/obstacles/servers/drain-preference.test.ts',
    ],
    [
      [
        'consent stops the server of Nightshift',
        'whyMightStayOff(server, policy) === undefined && hasAgreed',
        'hasAgreed',
      ],
      ['a server with a vTPM is interrupted', 'listMigrationObstacles(server).includes(VTPM)', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/waits/steps/unmovable-servers.ts',
    [SECOND_LOOKS],
    [['a wait ends because a cell is down', "if (status === 'UNKNOWN')", 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/stop-and-start/acted-since-stop.ts',
    ['test/modules/hypervisors/drain/stop-and-start/acted-since-stop.test.ts'],
    [
      [
        'a server that its owner has stopped is started',
        '!ours || !STOP_AND_START.has(action)',
        '!STOP_AND_START.has(action)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/compute-service/steps/assert-unharmed.ts',
    [DRAIN_LOOKS],
    [
      ['a hypervisor is enabled although a cold migration is unconfirmed', "by === 'cold' &&", 'false &&'],
      [
        'a hypervisor is enabled although a moved server cannot be seen',
        "status === 'ERROR' || status === 'UNKNOWN'",
        "status === 'ERROR'",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/probes/host-guests.ts',
    ['test/modules/hypervisors/machine/probes/host-guests.test.ts'],
    [
      ['a failing libvirt counts as having no guests', "listExit !== '0' && notAsked === undefined", 'false'],
      [
        'a thread of the kernel counts as a guest',
        '|cmdline:([^ ]*/)?kvm)',
        '|(comm:|cmdline:([^ ]*/)?)kvm)',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/migration/stuck-migration.ts',
    ['test/modules/hypervisors/drain/migration/stuck-migration.test.ts'],
    [
      [
        'a stuck migration that was already forced is tried or forced again',
        "if (situation.phase !== 'running') return 'give up';",
        "if (situation.phase === 'pending' || situation.phase === 'queued') return 'give up';",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/notice-delivery.ts',
    ['test/modules/hypervisors/notices/restart-dates/restart-notices.test.ts'],
    [
      [
        'a notice counts before the relay has accepted it',
        "relayAnswer?.state === 'accepted'",
        'relayAnswer !== undefined',
      ],
      ['a refused notice counts', "relayAnswer?.state === 'refused'", 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/restart-dates/restart-notices.ts',
    ['test/modules/hypervisors/notices/restart-dates/restart-notices.test.ts'],
    [
      ['a bounced address gets a notice', "deliveryProblem?.state === 'bounced'", 'false'],
      [
        'the night that an owner has chosen is ignored',
        'isDeclinedByOperator(reply) ? undefined',
        'true ? undefined',
      ],
      ['an exception is ignored', 'asksForException(reply, now)', 'false'],
      ['a notice never lapses', 'hasLapsed || ', ''],
      ['a server with an encrypted volume is restarted', 'if (needsSecret)', 'if (false)'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/restart-dates/restart-notices.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [
      [
        'a protected server is chosen for a restart',
        'if (isExemptFromLastResort(server, policy))',
        'if (false)',
      ],
      ['a restart is announced that the drain would refuse', 'if (mightStayOff !== undefined)', 'if (false)'],
      ['members of a cluster are restarted together', '...stoppedTogether,', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/last-resort.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [
      ['servers are restarted without a due date', ' && urgencies[hypervisor]?.dueAt !== undefined', ''],
      [
        'a hypervisor above its capacity is drained although a server cannot be restarted',
        '.length > 0 ? reason : undefined',
        '.length > 99 ? reason : undefined',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/restarts/restart-calendar.ts',
    ['test/modules/hypervisors/planner/restarts/last-resort.test.ts'],
    [
      ['restarts are announced beyond the limit', 'hypervisors < limit', 'true'],
      ['restarts are announced for a full night', '!isWindowFull', 'true'],
      ['an estimate pushes a restart past its due date', ' || cannotWaitLonger', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/outlook/advice/choose-advice.ts',
    ['test/modules/hypervisors/outlook/forecast/campaign-forecast.test.ts'],
    [
      [
        'a longer window is advised although it saves no deadline',
        'needsWindow ? withWindow : speedups.bySetting',
        'withWindow',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/confirm-reboot.ts',
    ['test/modules/hypervisors/jobs/last-resort.test.ts'],
    [['one server is stopped although the restart of another is off', 'ids: drain.toStop', 'ids: []']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/confirm-reboot.ts',
    ['test/modules/hypervisors/jobs/required-fixes.test.ts'],
    [['the check after an update expects the earlier kernel', '...before, ...updated,', '...before,']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/notices/steps/notice-guard.ts',
    ['test/modules/hypervisors/jobs/last-resort.test.ts'],
    [['a notice is not checked at the shutdown', 'ids: [server.id]', 'ids: []']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/drain/targets/target-ranks.ts',
    [...TARGET_RULE, PARALLEL_DRAINS],
    [
      ['a drain exceeds physical memory without need', 'maxLoad * physicalRamMb', 'Infinity'],
      ['a further parallel drain exceeds physical memory', 'hasAnotherWay && !isOvercommitted', 'false'],
      ['a round undoes a packing beyond physical memory', 'Math.max(1, memoryShareOf(from))', '1'],
      ['a plan sends guests to a barred kernel', '[name, BARRED]', '[name, Drawback.lastChoice]'],
    ],
  ),
  ...mutantsOf('src/modules/hypervisors/drain/targets/target-ranks.ts', SOFT_GROUPS, [
    ['a drain ignores soft groups', 'if (question.ignoresSoftGroups)', 'if (true)'],
    ['a soft group sends another guest to another CPU', 'weightier(rank) <= weightier(ranks[i]!)', 'true'],
    ["Nova's scheduler may outweigh a soft group", 'draft.softGroupOf(id) !== undefined', 'false'],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/room/planned-fleet.ts', SOFT_GROUPS, [
    ['making room ignores soft groups', 'limits.weighsSoftGroups ? rankStrain : undefined', 'undefined'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/campaign/planning/steps/review-night.ts',
    ['test/modules/hypervisors/nights/targets.test.ts'],
    [
      [
        "an owner's new member of a soft group counts against the night",
        'moves.flat().some((move) => move?.to !== undefined && move.endedAt >= runStartedAt)',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/defragment/steps/read-snapshot.ts',
    ['test/modules/defragment/jobs/targets.test.ts'],
    [
      [
        'defragmentation for a campaign exceeds physical memory',
        'withinPhysicalMemory(datedFleet)',
        'datedFleet',
      ],
    ],
  ),
  ...mutantsOf('src/modules/hypervisors/planner/room/planned-fleet.ts', LAST_RESORT_PLANS, [
    ['a notice of a restart in place permits an older CPU', ' && !isAnnouncedInPlace', ''],
    ['an older CPU may be of another vendor', " && !differInCpu(from, to, 'vendor')", ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/waits/choose-waits.ts', TARGET_RULE, [
    ['waiting hosts disable the last like targets of each other', 'atRisk.length === 0', 'true'],
  ]),
  ...mutantsOf('src/modules/openstack/fleet/migration-compatibility.ts', TARGET_RULE, [
    ['a plan risks a lesser CPU although there is another way', '(avoidsCpuRisk && ', '(false && '],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/drain/targets/steps/migration-target.ts',
    ['test/modules/hypervisors/nights/host-types.system.test.ts'],
    [['a server keeps failing without a try at a like target', 'isCpuSuspect ?', 'false ?']],
  ),
  ...mutantsOf('src/modules/hypervisors/planner/restarts/restart-announcements.ts', LAST_RESORT_PLANS, [
    ['a short pool restarts its spares in place', 'toOlderCpu.length > 0', 'false'],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/restarts/restart-candidates.ts', LAST_RESORT_PLANS, [
    ['a short pool restarts a spare without need', 'status.isSpare === true', 'false'],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/room/simulate-drains.ts', LAST_RESORT_PLANS, [
    ['a short pool pays on two hypervisors', 'roomiestFirst(afterwards, short)', 'short'],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/reboot-order.ts', LAST_RESORT_PLANS, [
    ['a short pool loses its room after a failed drain', 'markScarceRoom(order)', 'order'],
  ]),
  ...mutantsOf('src/modules/hypervisors/obstacles/servers/drain-policy.ts', LAST_RESORT_PLANS, [
    ['a server loses CPU features without the option', 'policy.allow.olderCpu === true', 'true'],
    [
      'a server loses CPU features against its drain policy',
      'preferenceOf(server, policy) === undefined',
      'true',
    ],
  ]),
  ...mutantsOf('src/modules/openstack/fleet/host-types.ts', TARGET_RULE, [
    [
      'a plan sends servers out of a host type that Nova enforces',
      'rules.confirmedHostTypes?.includes(name) === true',
      'false',
    ],
    ['a plan leaves a host type although there is another way', 'rules.keepsAllHostTypes === true', 'false'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/find-guests.ts',
    ['test/modules/hypervisors/nights/healthy-servers.test.ts'],
    [['a last try takes the room of other servers', 'mayTry && ', '']],
  ),
  ...mutantsOf('src/modules/hypervisors/planner/room/planned-fleet.ts', TARGET_RULE, [
    [
      'a stopped kernel is taken for a lack of room',
      'listBarredTargets({ ...rules, claims: undefined }, name).length === 0',
      'true',
    ],
  ]),
  ...mutantsOf('src/modules/hypervisors/drain/targets/avoided-targets.ts', STOPPED_KERNELS, [
    [
      'a guest moves to another stopped kernel than its own',
      'target.kernel !== stopped[from]?.kernel || ',
      '',
    ],
    ['a guest moves to a kernel that has harmed arriving guests', ' || target.hasHarmedArrivals', ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/drain/targets/steps/migration-target.ts', STOPPED_KERNELS, [
    ['a guest is sent to a kernel that was stopped after the plan', 'if (isSafe)', 'if (true)'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/drain/targets/steps/migration-target.ts',
    ['test/modules/hypervisors/jobs/drain.test.ts'],
    [
      [
        "Nova's scheduler may exceed physical memory",
        '!couldExceedMemory(draft, source, server, question)',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/outlook/deadlines/check-is-due.ts',
    ['test/modules/hypervisors/outlook/deadlines/early-notices.system.test.ts'],
    [
      ['owners get dates while campaigns are paused', ' && stoppedBy.length === 0', ''],
      ['a campaign that is not armed announces restarts', 'Boolean(schedule?.armed) && ', ''],
    ],
  ),
  ...mutantsOf('src/modules/hypervisors/reboot/maintenance/judge-host.ts', OUTAGE_RULES, [
    [
      'a host with a guest is ready to be switched off',
      "finding.kind === 'occupied' ? finding.why : undefined",
      'undefined',
    ],
    [
      'a host that may be under repair gets its servers started',
      '<= expectedAt + RETURNS_BY_ITSELF_MS',
      '<= Infinity',
    ],
  ]),
  ...mutantsOf('src/modules/hypervisors/tables/maintenances.ts', OUTAGE_CHANGES, [
    [
      'a new end makes a late host ready without a look',
      'wasOver && UNSEEN',
      "wasOver && { stage: 'ready' }",
    ],
  ]),
  ...mutantsOf('src/modules/hypervisors/tables/read-holds.ts', OUTAGE_CHANGES, [
    ['an outage that a restore has brought back is in force', "standing?.get(run) !== 'outdated'", 'true'],
  ]),
];
