/** Bugs in the guards of owners' dates, of the first boot of an update, and of paused servers. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const PAUSED = [`${TESTS}/jobs/paused-server.test.ts`];
const DIRECT_PORTS = [`${TESTS}/nights/direct-ports.test.ts`];
const FIRST_BOOTS = [`${TESTS}/jobs/first-boots.test.ts`];
const FORECAST = [`${TESTS}/outlook/forecast/owners-dates.test.ts`];
const WAITS = [`${TESTS}/nights/waits.system.test.ts`];
const VERSIONS = [`${TESTS}/updates/firm-dates/choose-versions.test.ts`];
const ROUNDS = [`${TESTS}/planner/room/rings-and-room.test.ts`];
const NIGHTS = [`${TESTS}/nights/owners-dates.system.test.ts`];

export const DATES = [
  ...mutantsOf(
    `${SOURCE}/planner/rings/rings-for-date.ts`,
    [`${TESTS}/planner/rings/kind-rings.test.ts`],
    [
      ['a date brings a stopped version', "return { standing: 'stopped' };", ';'],
      [
        'a date brings an untried version',
        "!isPastFirstRing(rings, group)) return 'untried'",
        "false) return 'untried'",
      ],
      ['earlier passes end the pause of a ring', ' || isPaused', ''],
    ],
  ),
  ...mutantsOf(`${SOURCE}/updates/firm-dates/choose-versions.ts`, VERSIONS, [
    ['a date brings a kernel that was stopped', '...(history?.bad ?? []), ', ''],
    ['a date brings a withdrawn kernel', ', ...(history?.withdrawn ?? [])', ''],
    ['a date brings a kernel that the site does not allow', ' || !isKernelAllowed(release, rules)', ''],
    ['a date leaves out a required fix', 'lacking.length > 0 && !date.isLastNight', 'false'],
    ['a date leaves out an update that is due soon', 'isDueSoon ? undefined : chosen', 'chosen'],
    [
      'an untried update takes the dates of a second night',
      'isUndecided ? date.firstOfKind : date.at',
      'date.at',
    ],
    [
      'a second night leaves out a tried update that is due soon',
      'isUndecided ? date.firstOfKind : date.at',
      'date.firstOfKind',
    ],
    ['servers are restarted for nothing', 'signs.length === 0 &&', 'false &&'],
  ]),
  ...mutantsOf(`${SOURCE}/updates/firm-dates/narrow-updates.ts`, VERSIONS, [
    [
      'the newest kernel replaces a chosen one that has gone',
      'older === undefined) return undefined',
      'older === undefined) return host',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/updates/package-managers/dnf.ts`, VERSIONS, [
    ['a kept kernel is installed without its signature', '[VERIFY_FILES, ...names]', 'names'],
  ]),
  ...mutantsOf(
    `${SOURCE}/watch/watch-closures.ts`,
    [`${TESTS}/watch/watch-closures.system.test.ts`],
    [
      ['a stopped kernel keeps a hypervisor closed', 'findOpenBreaker(facts) !== undefined', 'false'],
      ['a hypervisor is enabled before its announced restart', 'announced.has(id)', 'false'],
      ['a claimed hypervisor is enabled early', ' || isClaimed(view, name)', ''],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/notices/restart-dates/late-notices.ts`,
    [`${TESTS}/notices/restart-dates/restart-time.test.ts`],
    [
      [
        'an owner keeps a date that her neighbour has moved',
        '[...chosenTimes, restart.putOff?.to]',
        '[restart.putOff?.to]',
      ],
      ['an old reply postpones each new notice', 'other.email, repliesSince)', 'other.email, repliesOf)'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/obstacles/servers/drain-policy.ts`, PAUSED, [
    ["an administrator's pause is lifted", '!server.isPausedByOwner || server.locked', 'server.locked'],
    ['a locked server is unpaused', '!server.isPausedByOwner || server.locked', '!server.isPausedByOwner'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/stop-and-start/steps/unpause-briefly.ts`, PAUSED, [
    ['a server is unpaused without the right to pause it', 'await cloud.pause(id);', ''],
    ['a server is unpaused after its notice or the window has lapsed', 'throw new PermanentError(why);', ';'],
    ['a freeze leaves an unpaused server running', '...CLEANUP,', '...CLEANUP, disruptive: true,'],
  ]),
  ...mutantsOf(`${SOURCE}/notices/owner-notices.ts`, PAUSED, [
    ['the notice of an unpause allows a restart', 'notice?.entry?.kind === move && ', ''],
  ]),
  ...mutantsOf(`${SOURCE}/drain/migration/steps/follow-live-migration.ts`, DIRECT_PORTS, [
    ['a new SR-IOV port is unplugged without a notice', 'whyEarly !== undefined', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/campaign/steps/before-start/start-checks.ts`, FIRST_BOOTS, [
    ['servers are stopped although the first boot has not happened', 'firstBootCheck,', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/planner/reboot-order.ts`,
    [`${TESTS}/planner/restarts/last-resort.test.ts`],
    [['a later plan overfills a ring', ', ...(input.queued ?? [])', '']],
  ),
  ...mutantsOf(`${SOURCE}/planner/reboot-order.ts`, ROUNDS, [
    ['the first ring takes the room of other kinds', "keepsRoomFor === 'any ring' &&", 'false &&'],
  ]),
  ...mutantsOf(`${SOURCE}/planner/room/room-during-trial.ts`, ROUNDS, [
    ['a site without restarts keeps no room during a trial', 'return () => true;', 'return () => false;'],
    ['room is kept only for the next hypervisor of a kind', 'DRAINS_AHEAD = 4', 'DRAINS_AHEAD = 1'],
  ]),
  ...mutantsOf(
    `${SOURCE}/campaign/steps/find-newly-drainable.ts`,
    [`${TESTS}/nights/firm-dates.system.test.ts`],
    [['hosts without a date use up the window', ', ...dated.map(({ name }) => name)]', ']']],
  ),
  ...mutantsOf(`${SOURCE}/campaign/planning/steps/await-first-boot.ts`, WAITS, [
    ['a hypervisor that has waited boots an update first', 'return Object.fromEntries(held);', 'return {};'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/forecast/owners-dates.ts`, NIGHTS, [
    ['owners get a date while the update is stopped', 'obstacle !== undefined &&', 'false &&'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/forecast/owners-dates.ts`, FORECAST, [
    ['owners get a date from a guessed speed', ' && !guessed.has(hypervisor)', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/outlook/fleet/new-replies.ts`,
    [`${TESTS}/outlook/fleet/new-replies.test.ts`],
    [['views show a delay that is no longer expected', '(isExpectedEarlier || ', '(']],
  ),
  ...mutantsOf(`${SOURCE}/planner/parallel/parallel-batches.ts`, FORECAST, [
    ['empty hypervisors use up a dated night', 'candidate.leadsNight &&', 'false &&'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/forecast/campaign-projection.ts`, FORECAST, [
    ['the forecast counts the trial of an empty hypervisor', 'this.#noteEmptyHosts(guests, now);', ''],
    [
      'the forecast gives a dated night to hosts without a date',
      'Math.min(startBy, times.startBy)',
      'times.startBy',
    ],
  ]),
  ...mutantsOf(
    `${SOURCE}/planner/restarts/restart-dates.ts`,
    [`${TESTS}/planner/restarts/last-resort.test.ts`],
    [['a pool gets a second set of notices in vain', ' && forRoom.length === servers.length;', ' && false;']],
  ),
];
