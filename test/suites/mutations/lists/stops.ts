/** Mutants of what a failure stops, and of the rings of the kinds. */
import { type Mutant, mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const DECISIONS = [`${TESTS}/harm/breakers/decide-stops.test.ts`];
const TRIALS = [`${TESTS}/harm/trial`];
const UPDATES = [`${TESTS}/names/update.test.ts`];
const IMAGES = [`${TESTS}/updates/patched/boot-versions.test.ts`];
const RINGS = [`${TESTS}/planner/rings/kind-rings.test.ts`];
const ENTRY_POINTS = [`${TESTS}/nights/every-entry-point.system.test.ts`];
const SILENCES = [`${TESTS}/nights/silence.system.test.ts`];
const ERRORS = [`${TESTS}/nights/one-repair.system.test.ts`];
const BROKEN_MIGRATION = [`${TESTS}/nights/broken-migration.system.test.ts`];
const TEST_SERVERS = [`${TESTS}/nights/test-servers.system.test.ts`];
const TEST_SERVER_RULES = [`${TESTS}/reboot/boot-checks/test-servers.test.ts`];

export const STOPS: readonly Mutant[] = [
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/steps/test-starts.ts`, TEST_SERVERS, [
    ['a broken image stops an update', "other?.start.kind !== 'booted'", 'other === undefined'],
    ['every host starts a test server', '!canary && !(await isInRing(scope, boot))', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/choose-test-servers.ts`, TEST_SERVER_RULES, [
    ['a test server gets a large image', 'sizeGb <= LARGEST_IMAGE_GB && ', ''],
    ['a test server fills a small disk', ' && hasFreeDisk(host, sizeGb * FREE_DISK_PER_IMAGE_GB)', ''],
    ['nothing limits an image of unknown size', '!image.isSizeEstimated', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/test-servers.ts`, TEST_SERVER_RULES, [
    ['a comparison fills a small disk', 'hasFreeDisk(other, freeDiskGb)', 'true'],
  ]),
  ...mutantsOf(
    `${SOURCE}/updates/reboot-need/plan-updates.ts`,
    [`${TESTS}/updates/patched/boot-versions.test.ts`],
    [['a new image drains hosts without the rule', 'component !== image', 'component !== undefined']],
  ),
  ...mutantsOf(
    `${SOURCE}/outlook/fleet/judge-hypervisor.ts`,
    [`${TESTS}/nights/new-image.system.test.ts`],
    [
      [
        'operators are told to move guests to a stopped QEMU',
        'stopped.includes(asImageVersion(qemu))',
        'false',
      ],
    ],
  ),
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/steps/start-test-server.ts`, TEST_SERVERS, [
    ['a boot loader counts as a boot', 'writtenBytes >= WRITTEN_BY_BOOT', 'writtenBytes > 0'],
  ]),
  ...mutantsOf('src/modules/openstack/api/test-servers.ts', TEST_SERVERS, [
    ["another user's server is deleted", ' && userId === own.userId', ''],
    ['a test server is only stopped', 'forceDelete: null', "'os-stop': null"],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/steps/hypervisor-machine.ts`, SILENCES, [
    [
      'an outage is blamed on a reboot',
      'sitsOutOutage: !hasStoppedServers(downtime)',
      'sitsOutOutage: false',
    ],
    ['an outage hides stopped servers', 'sitsOutOutage: !hasStoppedServers(downtime)', 'sitsOutOutage: true'],
  ]),
  ...mutantsOf(
    `${SOURCE}/planner/rings/learned-updates.ts`,
    [`${TESTS}/planner/rings`],
    [
      ['an unexpected kernel passes all rings in one night', 'kernels.get(kernelToBoot(need)) ??', ''],
      ['an unexpected QEMU passes all rings in one night', 'versions.get(version) ??', ''],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/breakers/steps/stopped-kernels.ts`,
    [`${TESTS}/harm/breakers`],
    [
      ['a downgrade of QEMU ends its stop', 'bringsNewerThanAccused(boot, stop)', 'true'],
      ['a host with a stopped QEMU gets guests', '&& isRunning(stop)', '&& false'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/names/update.ts`, IMAGES, [
    ['a new image is no part of the update', 'if (!image?.hasOlderGuests) return update;', 'return update;'],
    ['a rebuilt kernel is no part of the update', '|| brings.isKernelRebuilt === true', ''],
  ]),
  ...mutantsOf(`${SOURCE}/updates/patched/components.ts`, IMAGES, [
    [
      'a guest on a stopped QEMU counts as patched',
      'hasGuestOnStoppedQemu ? undefined : qemu.running',
      'qemu.running',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/harm/trial/suspected-updates.ts`, TRIALS, [
    [
      'a reboot for something else accuses its kernel',
      'recent && !bringsNothing(recent) ? recent : undefined',
      'recent',
    ],
    [
      'a new image accuses a tried kernel',
      '{ ...untried, isOnTrial: true }',
      '{ boot, image, isOnTrial: true }',
    ],
  ]),
  ...mutantsOf(
    `${SOURCE}/planner/rings/image-rings.ts`,
    [`${TESTS}/nights/new-image.system.test.ts`],
    [
      ['a campaign drains all hosts onto a new image', '...combineRollouts(ofBoots, ofImages)', '...ofBoots'],
      ['defragmentation ignores the rings of an image', 'return isHeld;', 'return false;'],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/trial/steps/record-image.ts`,
    [`${TESTS}/nights/new-image.system.test.ts`],
    [['a restart does not count for the rings of an image', 'comingImage === version || ', '']],
  ),
  ...mutantsOf(`${SOURCE}/names/update.ts`, TRIALS, [
    ['a new QEMU counts as its proven kernel', '|| brings.added.length === 0', '|| true'],
  ]),
  ...mutantsOf(`${SOURCE}/names/update.ts`, UPDATES, [
    ['a QEMU that came with a rejected kernel counts as proven', 'abandoned?.brings?.added ?? []', '[]'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/trial-targets.ts`, UPDATES, [
    [
      'a host gets guests again after a reboot into the update that lost one',
      '&& !isSameUpdate(loss, boot)',
      '',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/planner/rings/combine-rings.ts`, TRIALS, [
    ['a stand-in has no rings', '?? other.whyNot(candidate)', ''],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/steps/readiness/check-rings.ts`, ENTRY_POINTS, [
    ["a site's job passes the rings", 'rings.whyNot({ name })', 'undefined'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/trial/stage.ts`, TRIALS, [
    ['hosts without a stand-in speak for it', 'if (isStandIn(version)) return false;', ''],
    ['a tried kernel speaks for a new QEMU', 'STAGES.find(', 'STAGES.findLast('],
    ['later reboots excuse earlier harm', 'pass.at <= at', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/tables/reboot-breakers.ts`, TRIALS, [
    ['new microcode excuses a stopped QEMU', 'accused.some(needsFirstRing)', 'false'],
    ['two stopped batches hold no third', 'own ?? findStopOfSort(breakers, update)', 'own'],
    ['two kinds with different microcode stop only themselves', 'stoppedKinds.size > 1', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/planner/rings/rollout-progress.ts`, TRIALS, [
    [
      'no further host is tried after a silent guest',
      '!machines[hypervisor.name]?.boot?.lacksLivingGuests',
      'true',
    ],
    ['hosts that lag get a first ring of their own', 'isLaggedBehind(version) ?', 'true ?'],
  ]),
  ...mutantsOf(
    `${SOURCE}/updates/patched/boot-versions.ts`,
    [`${TESTS}/nights/qemu-alone.system.test.ts`],
    [
      [
        'removing a bad update ends its stop',
        'compare(installed, version.slice(name.length + 1)) >= 0',
        'true',
      ],
    ],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/trial/stage.ts`,
    [`${TESTS}/harm/crashed-machines`],
    [['nineteen machines prove a kernel', '>= PROVEN_BY', '>= PROVEN_BY - 1']],
  ),
  ...mutantsOf(`${SOURCE}/options/stop-rules.ts`, DECISIONS, [
    ['passes outweigh a written maxFailed', '20 : Infinity', '20 : 20'],
    ['a written percentage tolerates two failures', '? 2 : 0', '? 2 : 2'],
  ]),
  ...mutantsOf(
    `${SOURCE}/reboot/steps/host-did.ts`,
    [`${TESTS}/reboot/host-did.test.ts`],
    [
      ['a host that vanishes has only stayed up', "failed.includes('answers')", 'false'],
      ["a person's older kernel acquits the update", ' && hadFailedWithUpdate', ' && false'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/harm/breakers/decide-stops.ts`, DECISIONS, [
    ['a failure in the first ring is bad luck', 'if (!isInFirstRing) return', 'if (true) return'],
    ['a broken package reaches every host', 'stopInstallations(failure, facts) ?? ', ''],
    ['an installation is tried again while servers are down', ' && !hasStoppedServers', ''],
    ['only the installation of a kernel counts', 'hostDid !== undefined || ', ''],
    ['earlier reboots outweigh a failure', ' && requestedAt > at', ''],
    ['another host is tried while servers are down', 'hasStoppedServers ? [failure] : []', '[]'],
    ['two failures in a row stop nothing', 'areInARow(failure, other, passes)', 'false'],
    ['a slow failure is taken for a later one', 'requestedAt ?? at', 'at'],
    ['other kinds speak for a host', 'facts.hosts.get(name)?.kind === kind', 'true'],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/trial/guest-time.ts`,
    [`${TESTS}/harm/trial/guest-time.test.ts`],
    [['two hosts halve a trial', 'Math.max(period.from, countedUntil)', 'period.from']],
  ),
  ...mutantsOf(
    `${SOURCE}/harm/trial/steps/inspect-trials.ts`,
    [`${TESTS}/harm/trial/inspect-trials.test.ts`],
    [
      [
        'deleted guests count until somebody looks',
        'withoutGuests(boot, seenAt)',
        'withoutGuests(boot, now)',
      ],
      ['a trial ignores an edit of the rings', 'outdated.length === 0', 'true'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/planner/rings/kind-rings.ts`, RINGS, [
    ['a wave holds back an announced restart', 'keepsDate || isAnnounced || ', ''],
    ['a kind follows before the end of its trial', 'triedAt <= input.now', 'true'],
    ['a kind follows a ring that has had no guests', 'ringDays > 0 && guests.areComing', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/steps/record-outcome.ts`, ENTRY_POINTS, [
    ['only a campaign stores a stop', 'await storeStops(ctx, scope, name)', '{}'],
  ]),
  ...mutantsOf('src/modules/defragment/steps/read-snapshot.ts', ENTRY_POINTS, [
    ['defragmentation takes the guests of a ring', '...keptForTrial,', ''],
  ]),
  ...mutantsOf(
    'src/migrations/format-2/hypervisors/stops.ts',
    ['test/migrations/format-2/hypervisors/steps.test.ts'],
    [['an upgrade lifts a stop that was never stored', 'opened === breakers.get(name)', 'true']],
  ),
  ...mutantsOf(`${SOURCE}/harm/crashed-machines/steps/watch-machine.ts`, SILENCES, [
    ['a canary may keep stalling', '&& !hasCompany', '&& false'],
    [
      'a shared outage excuses a lone crash',
      "change.kind === 'witnesses-answered' && !change.isShared",
      'false',
    ],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/doubts/broken-migration.ts`,
    [`${TESTS}/harm/doubts/broken-migration.test.ts`],
    [
      ['three stubborn servers stop all drains', 'FEWEST_SERVERS = 4', 'FEWEST_SERVERS = 3'],
      ['one broken host stops all drains', ' || hasOneHostInCommon', ''],
      ['a reset does not last', 'breaker.since >= workedAt', 'false'],
    ],
  ),
  ...mutantsOf(`${SOURCE}/planner/why-left-out.ts`, BROKEN_MIGRATION, [
    ['drains are planned while migration is broken', 'whyMigrationIsBroken(input, servers) ??', ''],
  ]),
  ...mutantsOf(`${SOURCE}/drain/steps/guest.ts`, BROKEN_MIGRATION, [
    [
      'a drain goes on while migration is broken',
      "(guest.by !== 'live' || guest.isLastTry === true)",
      'true',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/campaign/steps/choose-test-migration.ts`, BROKEN_MIGRATION, [
    ['a server of any host is tried', 'names.has(server.hypervisor) &&', ''],
  ]),
  ...mutantsOf(`${SOURCE}/drain/migration/steps/still-running.ts`, ERRORS, [
    ['a guest may also be running on its target', '(await hasDomain(target)) !== false', 'false'],
    ['a hung guest in ERROR is called running', 'settings.monitor !== false', 'false'],
  ]),
  ...(
    [
      ['obstacles/guards.ts', 'an act ignores a claim', "claim && { guard: 'claim', claim }", 'undefined'],
      [
        'obstacles/guards.ts',
        'an act ignores the stop of everything',
        "findStop('stop', facts, ALL_REBOOTS)",
        'undefined',
      ],
      [
        'obstacles/steps/ask-guards.ts',
        "a drain ignores everybody's claims",
        ' && host.claim?.by === drainedBy',
        '',
      ],
      [
        'obstacles/steps/ask-guards.ts',
        'a resumed reboot ignores a later claim',
        'resumedAt?.getTime() ?? Infinity',
        'Infinity',
      ],
      [
        '../../core/engine/runs/attended.ts',
        "a reboot for a later time counts as a person's",
        '!isDeferred && ',
        '',
      ],
      [
        'reboot/maintenance/steps/plan-maintenance.ts',
        "a drain for a later time counts as a person's",
        "if (!isAttended(ctx.trigger)) return withoutUpdate('unattended');",
        '',
      ],
      [
        'updates/install/steps/provide-packages.ts',
        'the commands of `before` ask no guard',
        '...guardUpdate(ctx, host),',
        '',
      ],
      [
        'reboot/maintenance/steps/maintenance-commands.ts',
        'the commands of a drain ask no guard',
        "await whyGuardsRefuse(ctx, scope, { act: 'command', name, mandate: drainMandate(ctx) })",
        'undefined',
      ],
      [
        'machine/compute-service/steps/disable-and-enable.ts',
        'a host that has just been claimed is disabled',
        "await whyGuardsRefuse(ctx, scope, { act: 'disable', name, mandate })",
        'undefined',
      ],
    ] as const
  ).flatMap(([file, ...mutant]) =>
    mutantsOf(`${SOURCE}/${file}`, ['test/modules/hypervisors/jobs/guarded-acts.test.ts'], [mutant]),
  ),
  ...(
    [
      [
        'updates/install/steps/finish-update.ts',
        'a mitigation asks no guard',
        '...guardUpdate(ctx, machine, goal.kernel),',
        '',
      ],
      [
        'updates/install/steps/remove-old-kernels.ts',
        'removing old kernels asks no guard',
        'whyBootFilesMustStay(ctx, scope, name)',
        'undefined',
      ],
      [
        'updates/pins/steps/change-pin.ts',
        'setting a pin asks no guard',
        'await assertMayChange(ctx, scope, name);',
        '',
      ],
      [
        'updates/pins/steps/change-pin.ts',
        'lifting a pin asks no guard',
        'await assertMayChange(ctx, scope, subject.name);',
        '',
      ],
      [
        'machine/compute-service/steps/reserve.ts',
        'a reservation ignores the stops',
        "withoutUpdate('unattended')",
        "withoutUpdate('person')",
      ],
      [
        'reboot/maintenance/steps/drain-for-removal.ts',
        'the removal of a node ignores the stops',
        "withoutUpdate('unattended')",
        "withoutUpdate('person')",
      ],
    ] as const
  ).flatMap(([file, ...mutant]) =>
    mutantsOf(`${SOURCE}/${file}`, ['test/modules/hypervisors/obstacles/guarded-steps.test.ts'], [mutant]),
  ),
  ...mutantsOf(
    `${SOURCE}/obstacles/guards.ts`,
    ['test/modules/hypervisors/obstacles/guards.test.ts'],
    [
      ['an act ignores an outage', "findOther('outage', maintenance, own)", 'undefined'],
      ['new work takes a host that its outage is late to close', 'lateOutage && {', 'undefined && {'],
      ['an act ignores a stopped update', 'update && findUpdateStop(', 'undefined && findUpdateStop('],
      [
        'a move ignores broken live migration',
        "findStop('brokenMigration', facts, LIVE_MIGRATION)",
        'undefined',
      ],
      ['an update ignores the window', 'whyOverTime(limit, now, { takesMs }) ?', 'false ?'],
      ['an update is installed on a host in service', '(isInService ? {', '(false ? {'],
    ],
  ),
];
