/** Bugs in the guards that notice harm to servers, and that keep a healthy server from being given up. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const HARM = ['test/modules/hypervisors/nights/harm.test.ts'];
const HEALTHY = ['test/modules/hypervisors/nights/healthy-servers.test.ts'];
const NETWORK = ['test/modules/hypervisors/machine/probes/host-network.system.test.ts'];
const ONE_LOOK = ['test/modules/hypervisors/harm/steps/find-harm.test.ts'];
const OUTAGE_DURING_MOVE = ['test/modules/hypervisors/nights/outage-during-move.system.test.ts'];
const CRASH_RULES = ['test/modules/hypervisors/harm/crashed-machines/crashes.test.ts'];
const ROLLOUT = ['test/modules/hypervisors/nights/rollout.system.test.ts'];
const RINGS = ['test/modules/hypervisors/planner/rings/rings.test.ts'];
const ENTRY_POINTS = ['test/modules/hypervisors/nights/every-entry-point.system.test.ts'];
const SECOND_LOOK = ['outage', 'second-look'].map(
  (name) => `test/modules/hypervisors/nights/${name}.system.test.ts`,
);
const TWO_OUTAGES = ['test/modules/hypervisors/nights/two-outages.system.test.ts'];
const SILENCE = ['test/modules/hypervisors/nights/silence.system.test.ts'];

const DEAD_HOSTS = ['test/modules/hypervisors/nights/dead-hosts.system.test.ts'];

export const HARM_GUARDS = [
  ...mutantsOf(`${SOURCE}/campaign/faults/steps/find-fault.ts`, DEAD_HOSTS, [
    ['the campaign repeats the alarm about a dead host', ' && !reported.includes(name)', ''],
  ]),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/dead-hosts.ts`, ONE_LOOK, [
    ['a host in maintenance is called dead', ' || inMaintenance.has(name)', ''],
    ['a claimed host is called dead', ' || currentClaim(claims, name, now) !== undefined', ''],
    ['a host that was retired long ago is called dead', 'isRetired || isKnownIdle', 'isKnownIdle'],
    [
      'a dead host stays excused after it is enabled',
      'isDisabledOnPurpose(service) && idleSince',
      'idleSince',
    ],
    ['a disabled host with running servers may be dead', ' && isRunning(server)', ' && false'],
    ['a fenced host counts as switched off on purpose', ' && !isFenced(disabled)', ''],
  ]),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/dead-hosts.ts`, DEAD_HOSTS, [
    ['the servers of a dead host are forgotten while they are off', 'isStillDown(loss) || ', ''],
    [
      'the servers of a dead host are forgotten before its repair',
      "stateOfMachine(machine, now) === 'silent' || ",
      '',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/steps/shared-outages.ts`, DEAD_HOSTS, [
    ['owners hear of a short cut between unchecked hosts', ', ...changes.map(({ name }) => name)]', ']'],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/incidents/incidents.ts`,
    ['test/modules/hypervisors/harm/incidents/incidents.test.ts'],
    [
      ['a claim hides a stop that holds other hosts', ' && !holdsOthers', ''],
      ['a claim hides new harm', 'trouble.at <= since', 'true'],
      ['a claim hides servers that are off', '!trouble.failure.hasServersOff && ', ''],
      ['a claim hides a lost server', 'wasKnown && trouble.isOver === true', 'wasKnown'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/campaign/faults/steps/outlast-fault.ts`,
    ['test/modules/hypervisors/nights/interrupted-night.system.test.ts'],
    [
      [
        'a night that goes on gets its whole limit again',
        'options.limit - verdicts.filter((verdict) => verdict === Verdict.rebooted).length',
        'options.limit',
      ],
      ['a night goes on after its window', ' || !mayStart ||', ' ||'],
      ['a night goes on during a freeze', "kind === 'freeze' || ", ''],
      [
        'the first part of a night is never reported',
        'if (isContinuation(ctx)) await reportFirstPart(ctx, error);',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/machine/probes/guest-end.ts`,
    ['test/modules/hypervisors/machine/probes/guest-end.test.ts'],
    [
      ['a QEMU that a signal has ended has shut itself down', " || senders.includes('other')", ''],
      ['a signal from anybody passes for one from libvirt', " && !senders.includes('unknown')", ''],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/drain/migration/steps/check-moved-server.ts`,
    ['test/modules/hypervisors/nights/poweroff.system.test.ts'],
    [['a first guest that no longer runs proves its host', "health.kind === 'well' && hasLeft;", 'hasLeft;']],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/breakers/causes.ts`,
    ['test/modules/hypervisors/harm/breakers/causes.test.ts'],
    [
      [
        'a breaker closes by itself after harm',
        "if (causes === undefined) return { state: 'open', since, why };",
        'if (causes === undefined) return breaker;',
      ],
      ['the end of one cause closes a breaker', 'causes.length > 0 ?', 'false ?'],
      [
        'a breaker closes while too many causes remain',
        'faults.length > tolerated',
        'faults.length > tolerated + 1',
      ],
    ],
  ),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/steps/watch-machine.ts`, ONE_LOOK, [
    ['a silent host holds nothing back', 'await holdBackUpdates(scope);', '{}'],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/crashed-machines/judge-machines.ts`,
    [...ONE_LOOK, ...SILENCE],
    [
      ['a crash passes for a silence', 'return answer.boot.bootId === bootId;', 'return true;'],
      ['Instance HA passes for a person', 'instanceha|', ''],
      ['hosts of one night excuse each other', '> NIGHT_MS', '>= 0'],
      [
        'a healthy host on another kernel excuses a crash',
        '!up && isUnexpected && Math.abs(heardAt - outage.at) < TOGETHER_MS',
        'true',
      ],
    ],
  ),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/steps/list-victims.ts`, SILENCE, [
    ['one stopped server excuses a crash', 'latest.byNova) return false;', 'latest.byNova) continue;'],
  ]),
  ...mutantsOf(
    `${SOURCE}/watch/watch-loop.ts`,
    ['test/modules/hypervisors/watch/watch-loop.test.ts'],
    [['each look starts another run', '(await engine.runs.briefs(ids)).length > 0', 'false']],
  ),
  ...mutantsOf(
    `${SOURCE}/watch/watch-leftovers.ts`,
    ['leftovers', 'orphans'].map((name) => `test/modules/hypervisors/nights/${name}.system.test.ts`),
    [
      ['a failure ends while its host is disabled', '!isDisabled && ', ''],
      ['a failure ends while its servers are off', ' && (await hasCleanedUp(run))', ''],
      ['a failed drain disappears at once', 'isUndoneDrain && isRecent', 'false'],
      ['a stopped server is forgotten', ' && !(await isOff(change.id))', ''],
      ['a trial installation claims the orphans of others', '(await hasEverDrained(engine()))', 'true'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/watch/watch-failed-reboots.ts`,
    ['test/modules/hypervisors/nights/one-repair.system.test.ts'],
    [['a host is tried again while its lost server is down', ' && !losses.some(isStillDown)', '']],
  ),
  ...mutantsOf('jobs/check-moved-servers.ts', ENTRY_POINTS, [
    ['a disarmed site mails owners', 'armed && !isDryRun', '!isDryRun'],
    ['a site that is back to dry runs mails owners', 'armed && !isDryRun', 'armed'],
  ]),
  ...mutantsOf('src/modules/hypervisors/yaml-steps/reboot.ts', ENTRY_POINTS, [
    ['a YAML job ignores the breakers', "askedBy: 'site job'", "askedBy: 'person'"],
  ]),
  ...mutantsOf('src/modules/hypervisors/names/hypervisor-work.ts', ENTRY_POINTS, [
    ['a schedule ignores the breakers', 'isAttended(trigger)', "trigger.kind !== 'run'"],
  ]),
  ...mutantsOf(`${SOURCE}/watch/watch-failed-reboots.ts`, SECOND_LOOK, [
    [
      'a freeze does not keep a hypervisor from being enabled',
      'isHeld && (await listStoppedServers(engine(), id)).length === 0',
      'false',
    ],
    ['a claimed hypervisor is enabled', 'hypervisor, now) !== undefined', 'hypervisor, now) === null'],
    ['a retry that starts servers also enables the host in a freeze', '(isHeld ? {', '(false ? {'],
    [
      'a run is resumed while Neutron is away',
      'clientsOf(REBOOT_JOB).cloud.agents(hypervisor)',
      'Promise.resolve([])',
    ],
    ["another's hypervisor is enabled", 'isDisabledBy(run, disabled)', 'true'],
  ]),
  ...mutantsOf('src/core/engine/execution/attempt.ts', SECOND_LOOK, [
    ['a second look installs and reboots', 'options.disruptive && this.#deps.isRetry', 'false'],
  ]),
  ...mutantsOf(
    `${SOURCE}/campaign/faults/steps/find-fault.ts`,
    ['test/modules/hypervisors/nights/interrupted-night.system.test.ts'],
    [
      ['a night goes on although the cloud is unhealthy', 'check !== undefined && ', 'false && '],
      ['an outage that the watch has found counts as over', 'areMostAway || ', ''],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/reboot/second-look.ts`,
    ['test/modules/hypervisors/reboot/second-look.test.ts'],
    [
      ['a run is resumed again and again', 'own <= 1 && ', ''],
      ['a seeming outage resumes a run for ever', ' && outages <= MOST_OUTAGES', ''],
      ['an outage uses up the second look', 'unanswered.length - outages', 'unanswered.length'],
      ['an outage earns no further retry', 'look > 1 ?', 'false ?'],
      ['a boot since the checks goes unnoticed', 'checks?.endedAt ?', 'false ?'],
      ["a technician's boot passes for ours", 'bootedAt <= latest', 'true'],
      ["a run that has failed after a person's resume is resumed again", ' || resumed)', ')'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/reboot/site-outage.ts`,
    ['test/modules/hypervisors/reboot/site-outage.test.ts'],
    [
      ['hosts that are rebooting excuse each other', 'disabled === undefined && ', ''],
      ['a long dead host excuses a silent one', ' && now - heardAt < DAY_MS', ''],
    ],
  ),
  ...mutantsOf(`${SOURCE}/reboot/steps/record-outcome.ts`, TWO_OUTAGES, [
    ['an outage that has just ended counts against the host', 'check?.wasSiteAway ?? ', ''],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/steps/verify-boot.ts`, TWO_OUTAGES, [
    ['checks that lose SSH count against the host', "'away' in lastAnswer", 'false'],
  ]),
  ...mutantsOf('src/core/engine/execution/step-scope.ts', SECOND_LOOK, [
    ["the daemon's retry counts as a person's decision", 'resumes > retries.length', 'resumes > 0'],
  ]),
  ...mutantsOf('src/modules/hypervisors/watch/verify-after-outage.ts', OUTAGE_DURING_MOVE, [
    ['a claimed hypervisor is rebooted after an outage', 'await isAnySourceClaimed(moves)', 'false'],
    ['a run is woken again and again while Placement is away', 'await cloud.allocatedOn(id);', ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/drain/steps/record-move.ts', OUTAGE_DURING_MOVE, [
    ['the watch of a server leaves out an outage', 'await readArrivalTime(ctx, scope, move)', 'undefined'],
  ]),
  ...mutantsOf('src/core/engine/runs/run-control.ts', OUTAGE_DURING_MOVE, [
    ['a step of an outdated journal is verified again', "state !== 'needs-decision' || outdated", 'false'],
  ]),
  ...mutantsOf('src/modules/hypervisors/harm/crashed-machines/crashes.ts', CRASH_RULES, [
    [
      'two crashes do not stop a proven kernel',
      'crashesWithinADay.length >= ',
      'crashesWithinADay.length > ',
    ],
    ['many hosts end a trial', 'isOnTrial(stage) ? 0 : ', ''],
    ['host-days end a trial', "stage === 'tried' && ", ''],
    ['hosts without an update excuse its crashes', ' && runsAccused(pass, updateBreaker(crash))', ''],
    ['owners never hear of a long outage', 'LONG_NETWORK_OUTAGE_MS :', 'Infinity :'],
    ['a host that keeps crashing stays away, and nobody hears of it', ' && now - at < LONG_SILENCE_MS', ''],
  ]),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/judge-machines.ts`, ONE_LOOK, [
    ['a quick reboot goes unnoticed', ' && answer.boot.bootId === watched.bootId', ''],
    ['an old claim excuses a crash', ' && claim.until > outage.at', ''],
    ['a disabled host may take its guests down', ' && !hasLostServers', ''],
  ]),
  ...mutantsOf(`${SOURCE}/harm/steps/record-harm.ts`, ONE_LOOK, [
    ['a move is blamed for a crash that is on record', 'hasDiedWithHost(judged, stored)', 'false'],
    ['an earlier crash excuses a later loss', ' && stored.noticedAt >= loss.since', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/lost-servers/blame-losses.ts`,
    ['test/modules/hypervisors/harm/lost-servers/judge-servers.test.ts'],
    [
      ['a silent host hides several losses', ' || others.length > 0', ''],
      ['a silent host keeps a breaker closed', ' || loss.isBlamed) return false', ') return false'],
      ['a silent host hides a loss for ever', ' && noticedAt - symptom.at < LOG_AWAITED_MS', ''],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/machine/probes/boot-end.ts`,
    ['test/modules/hypervisors/machine/probes/boot-end.test.ts'],
    [
      ['any boot in the journal has ended well', "lastJob.type === 'stop'", 'true'],
      ['the shutdown of another boot excuses a crash', 'job.bootId === wanted', "job.type === 'stop'"],
      ['wtmp overrules the journal', 'lastJob === undefined', "lastJob?.type !== 'stop'"],
      [
        'the shutdown after kdump excuses a crash',
        '({ at }) => at > runningAt',
        "({ what, at }) => what === 'shutdown' && at > runningAt",
      ],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/drain/migration/steps/move-status.ts`,
    ['test/modules/hypervisors/drain/migration/steps/live-migrate.test.ts'],
    [["an operator's migration counts as ours", '?.ours === true', ' !== undefined']],
  ),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/steps/ask-controllers.ts`, ONE_LOOK, [
    ['a failed jump host counts as a crash', 'isCutOff ? {', 'false ? {'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/lost-servers/steps/inspect-servers.ts`, ONE_LOOK, [
    ['a repaired server counts as unharmed', ' && !hasChanged(watched, server)', ''],
    ["another server's failure is taken for this one's", 'serverId === watched.id', 'serverId'],
    ['a repair between two looks goes unnoticed', ', server?.updatedAt]', ']'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/steps/inspect-machines.ts`, ONE_LOOK, [
    ['a reboot during a claim on the short name is a crash', 'claimOn(claims, name)', 'claims[name]'],
    ['an earlier shutdown excuses a crash', 'boot.bootIdSince ?? boot.since', 'boot.since'],
    ['a late shutdown excuses a silence', ' && isExplainedByShutdown(outage, end.at)', ''],
    ['a fenced host is excused because it cannot tell', ' && !isFenced(reading.service?.disabled)', ''],
    ['a migration off a silent host shows a crash', "how === 'evacuated'", 'how'],
    ['a failed migration off a silent host shows a crash', "symptom.kind !== 'error'", 'true'],
    ['a server that has left in time is lost with its host', "departures.get(id) !== 'migrated'", 'true'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/record-outcome.ts',
    ['test/modules/hypervisors/jobs/reboot-aftermath.test.ts'],
    [['a reboot counts for the kernel of an earlier update', 'updated?.run === ctx.runId', 'updated']],
  ),
  ...mutantsOf('src/modules/hypervisors/reboot/steps/guard-hypervisor-reboot.ts', HARM, [
    ['a host is rebooted after another has crashed', '(await whyHarmForbids(ctx, scope))', 'undefined'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/controllers/verify-controller.ts',
    ['test/modules/rolling-updates/jobs/controller-reboots.test.ts'],
    [['a controller is not watched', 'beginWatch(scope, name, {', 'void ({']],
  ),
  ...mutantsOf('src/modules/hypervisors/harm/breakers/decide-stops.ts', ROLLOUT, [
    ['an outage of Nova is blamed on the kernel', "reason?.code === 'cloud-unavailable'", 'false'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/harm/cloud-health/steps/judge-readings.ts',
    ['test/modules/hypervisors/nights/bad-kernel.system.test.ts'],
    [
      [
        "tonight's damage is within the limit of the health check",
        'listDownSinceReboot(down, machines)',
        '[]',
      ],
    ],
  ),
  ...mutantsOf('src/modules/hypervisors/harm/cloud-health/rebooted-hosts.ts', CRASH_RULES, [
    ["yesterday's damage becomes the baseline", '!downSinceReboot.includes(one)', 'true'],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/rings/rollout-progress.ts', RINGS, [
    ['a member that has lost a server is replaced', '!hasLostGuest && ', ''],
    ['a member that has crashed is replaced', ' && !machines[name]?.boot?.crashes.length', ''],
    ['the reboots of other runs take no place', 'const name of underWay', 'const name of []'],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/rings/rings.ts', RINGS, [
    ['the first ring stays empty', 'guests.prefersAnotherTo(name)', 'false'],
    ['the day of a ring begins without guests', 'withGuestsAt ?? -Infinity', '-Infinity'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/drain/steps/guest.ts',
    ['test/modules/hypervisors/nights/harm.test.ts'],
    [
      [
        'a drain goes on for a kernel that has been stopped',
        "await whyMustStay(ctx, scope, move, { act: 'move', ...request })",
        'undefined',
      ],
    ],
  ),
  ...mutantsOf(
    'src/core/engine/lua/prelude/writes.lua',
    ['test/modules/hypervisors/harm/breakers/change-breakers.test.ts'],
    [['a run overwrites the harm that another has found', 'if write.basis then', 'if false then']],
  ),
  ...mutantsOf('src/modules/hypervisors/planner/rings/ring-guests.ts', RINGS, [
    ['a ring without room lets all others follow', '> Chance.none', '> Chance.poor'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/planner/rings/rings.ts',
    ['test/modules/hypervisors/nights/rollout.system.test.ts'],
    [['parallel drains leave the first ring empty', 'firstSources.has(name)', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/harm/lost-servers/blame-losses.ts',
    ['test/modules/hypervisors/harm/lost-servers/judge-servers.test.ts'],
    [['an old reset of the breaker covers a new loss', ' && breaker.since >= loss.noticedAt', '']],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/lost-servers/judge-servers.ts`,
    ['test/modules/hypervisors/harm/lost-servers/judge-servers.test.ts'],
    [
      [
        "an owner's shutdown counts as harm",
        "latest?.byNova && latest.action === 'stop'",
        "latest?.action === 'stop'",
      ],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/watch/watch-between-runs.ts`,
    ['test/modules/hypervisors/watch/watch-between-runs.test.ts'],
    [
      ['a coincidence raises an alarm', '.filter( ({ isBlamed }) => isBlamed, )', ''],
      [
        'the watch ends with the first machine that has expired',
        'Object.values(machines).some(',
        'Object.values(machines).every(',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/probes/steps/assert-not-rebooted.ts',
    ['test/modules/hypervisors/machine/probes/steps/assert-not-rebooted.test.ts'],
    [['a crash of the daemon lets a silent host pass', 'resumed && attempt > 1', 'attempt > 1']],
  ),
  ...mutantsOf(`${SOURCE}/drain/steps/guest.ts`, HARM, [
    ['a migration starts after a loss', "{ how: 'halted', why }", 'undefined'],
  ]),
  ...mutantsOf('src/modules/hypervisors/drain/migration/steps/follow-live-migration.ts', HARM, [
    [
      'a server in ERROR counts as merely refused',
      'isIntact && isRefusal(migration)',
      'isRefusal(migration)',
    ],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/controllers/reboot-controller.ts',
    ['test/modules/rolling-updates/jobs/roll-services.test.ts'],
    [
      [
        'a controller is planned to boot a kernel whose breaker is open',
        '?? whyUpdateIsStopped(ctx, scope, { kernel: need.next, brings: need.brings })',
        '',
      ],
    ],
  ),
  ...mutantsOf('src/modules/hypervisors/drain/migration/steps/check-moved-server.ts', HARM, [
    ['the first guest is not watched', '!isFirstGuest && !latest.isPaused', '!latest.isPaused'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/steps/move-server.ts`, HARM, []),
  ...mutantsOf(
    `${SOURCE}/harm/lost-servers/steps/first-guest.ts`,
    ['test/modules/hypervisors/harm/lost-servers/steps/first-guest.test.ts'],
    [
      ['a rebooted host gets several first guests at once', 'booking.target === name', 'false'],
      [
        "Nova's scheduler may add a second guest",
        'target === undefined || name === target',
        'name === target',
      ],
      ['each daemon sends its own first guest', 'incoming === undefined', 'true'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/obstacles/servers/cluster-members.ts`,
    ['test/modules/hypervisors/planner/blocking-servers.test.ts'],
    [
      ['a shutdown is planned while another member is down', 'down !== undefined', 'false'],
      ['two members are planned to be down together', 'return neighbour &&', 'return undefined &&'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/readiness.ts',
    ['test/modules/hypervisors/nights/readiness.test.ts'],
    [['a host is drained although its devices cannot be listed', 'return isDeviceInUse ?', 'return true ?']],
  ),
  ...mutantsOf(`${SOURCE}/harm/steps/contain-harm.ts`, HARM, [
    [
      'a host that kills guests stays enabled',
      '{ from: disabled, to: reason }',
      '{ from: reason, to: reason }',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/harm/steps/review-servers.ts`, HARM, [
    ['the report does not wait for the last server', 'leftMs > 0', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/steps/drain.ts`, HEALTHY, [
    ['a server is interrupted during an outage', " && obstacle.code !== 'outage'", ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/drain/failed-migrations/steps/last-try.ts', HEALTHY, [
    ['a server that keeps failing is interrupted without a last try', 'return mayMove ?', 'return false ?'],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/machine/probes/host-state.ts',
    ['test/modules/hypervisors/machine/probes/host-connections.test.ts'],
    [
      [
        'a lost uplink passes the checks',
        'compareConnections(before.connections,',
        'compareConnections(after.connections,',
      ],
      ['a crashing unit passes while it happens to run', 'return wasJustRestarted ||', 'return'],
    ],
  ),
  ...mutantsOf('src/modules/hypervisors/machine/probes/host-connections.ts', NETWORK, [
    ['a lower MTU passes the checks', 'return mtu < was', 'return false'],
    ['a lost veth pair passes the checks', ' || permanentVeths.has(name)', ''],
    ['a lost address passes the checks', 'compareAddresses(before.', 'compareAddresses(after.'],
    ['a lost default route passes the checks', 'compareDefaultRoutes(before.', 'compareDefaultRoutes(after.'],
  ]),
  ...mutantsOf('src/modules/hypervisors/harm/crashed-machines/steps/watch-machine.ts', ONE_LOOK, [
    [
      'a hypervisor needs no first guest after a maintenance',
      '{ hasKeptFirstGuest: undefined, boot: boot && { ...boot, endedAt },',
      '{ hasKeptFirstGuest: true, boot: boot && { ...boot, endedAt },',
    ],
  ]),
  ...mutantsOf('src/modules/hypervisors/harm/steps/record-harm.ts', ONE_LOOK, [
    ['the second loss of a server is not recorded', 'stored?.since !== loss.since', 'stored === undefined'],
  ]),
  ...mutantsOf('src/modules/hypervisors/harm/lost-servers/steps/inspect-lost-servers.ts', ONE_LOOK, [
    ['an old stop by its owner excuses a lost server', ' && at !== undefined && at > noticedAt', ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/planner/rings/rings.ts', RINGS, [
    [
      'a ring is timed from the first guest, and not from its last reboot',
      'Math.max(lastRebootAt + ringDays * DAY_MS, withGuestsAt ?? -Infinity)',
      'withGuestsAt ?? lastRebootAt + ringDays * DAY_MS',
    ],
  ]),
  ...mutantsOf(
    'src/modules/hypervisors/outlook/deadlines/deadline-outlook.ts',
    ['test/modules/hypervisors/outlook/deadlines/missed-deadlines.test.ts'],
    [['a machine is planned for its latest deadline', 'b.dueAt - a.dueAt', 'a.dueAt - b.dueAt']],
  ),
];
