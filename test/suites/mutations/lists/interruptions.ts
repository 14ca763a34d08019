/** Bugs in the guards that keep servers off a hypervisor whose erasure was interrupted. */
import { mutantsOf } from '../mutant.ts';

const HYPERVISORS = 'src/modules/hypervisors';
const STEPS = `${HYPERVISORS}/reboot/reinstall/steps`;
const SERVICE = `${HYPERVISORS}/machine/compute-service/steps`;
const STORIES = ['test/modules/hypervisors/nights/reinstall-interrupted.system.test.ts'];
const DRAINS = ['test/modules/hypervisors/nights/drain-commands.system.test.ts'];
const RELEASE = ['test/modules/hypervisors/machine/release-host.test.ts'];
const SITE = ['test/modules/hypervisors/nights/reinstall-site.system.test.ts'];
const DATA = ['test/modules/hypervisors/machine/holds-data.test.ts'];
const CARDS = ['test/modules/hypervisors/machine/probes/renamed-cards.test.ts'];
const STORAGE = ['test/modules/hypervisors/machine/probes/unknown-storage.test.ts'];
const HELD = ['test/core/yaml-jobs/targets/held-hosts.test.ts'];

export const INTERRUPTIONS = [
  ...mutantsOf('src/core/steps/remote-command.ts', STORIES, [
    [
      'a lost request is sent again without its guards',
      'await askGuards(command, scope);\n  if (command.hasPointOfNoReturn) await scope.pointOfNoReturn();\n}',
      'if (command.hasPointOfNoReturn) await scope.pointOfNoReturn();\n}',
    ],
    ['a lost request is sent again during a freeze', 'await scope.pointOfNoReturn();\n}', 'void 0;\n}'],
  ]),
  ...mutantsOf(`${STEPS}/erase-host.ts`, STORIES, [
    ['only Redis knows of an erasure', '(await publishErasure(ctx, scope, name)) ??', ''],
  ]),
  ...mutantsOf(`${HYPERVISORS}/tables/steps/read-erasure.ts`, STORIES, [
    ['an erasure is lost with Redis', 'erasures.set(orphan.hypervisor, filed)', 'void 0'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/tables/disable-reason.ts`, STORIES, [
    ['an erasure is lost with its file', 'erasure !== undefined || !isMarkedAsErased(reason)', 'true'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/reboot/boot-checks/steps/check-command.ts`, STORIES, [
    ['a person can accept a command that is running', "state.kind !== 'unknown'", 'false'],
    [
      'a command that cannot be seen has ended',
      'isAccepted(COMMAND_ENDED, await readAccepted(scope, name))',
      'true',
    ],
  ]),
  ...mutantsOf(`${HYPERVISORS}/reboot/boot-checks/steps/verify-host.ts`, STORIES, [
    ['the checks overlook a running command', 'isUnsettled(erasure) ? [await', 'false ? [await'],
  ]),
  ...mutantsOf(`${STEPS}/new-system.ts`, STORIES, [
    ['a host is rebooted during its command', 'check?.ok === false', 'false'],
  ]),
  ...mutantsOf(`${STEPS}/finish-erasure.ts`, STORIES, [
    [
      'a way back never makes up for the second reboot',
      'if (unfinished === null) return;',
      'if (true) return;',
    ],
  ]),
  ...mutantsOf(`${STEPS}/guard-erased-hosts.ts`, STORIES, [
    ['a killed run stops nothing', 'await storeStops(ctx, scope, name);', ''],
  ]),
  ...mutantsOf(`${HYPERVISORS}/watch/watch-erasures.ts`, STORIES, [
    ['a host that somebody enables stays so', 'lacksMark(erasure, service.disabled)', 'false'],
  ]),
  ...mutantsOf(`${SERVICE}/disable-and-enable.ts`, STORIES, [
    ['another run reboots a host that may be erased', '(await whyErased(scope, name)) ??', ''],
  ]),
  ...mutantsOf(`${SERVICE}/release-host.ts`, RELEASE, [
    ['a host is enabled before its checks', 'isUnsettled(erasure) && service !== undefined', 'false'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/reboot/maintenance/steps/maintenance-commands.ts`, DRAINS, [
    ['a command that was given up has ended', "state.kind !== 'ended' && !hasFailedPlainly", 'false'],
    ['a provision is an ordinary command', 'ctx.options.erases !== undefined', 'false'],
  ]),
  ...mutantsOf('src/core/yaml-jobs/acting-command.ts', HELD, [
    ["a YAML job's lost request is sent again at once", 'this.#isDisruptive ?', 'false ?'],
  ]),
  ...mutantsOf('src/core/yaml-jobs/targets/held-hosts.ts', HELD, [
    ["a YAML job's lost request reaches a claimed host", 'actUnlessHeld(scope, act)', 'act(scope)'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/machine/holds-data.ts`, DATA, [
    ['an unknown file system is erased', 'mounts.length > 0', 'false'],
    ['an unknown container is erased', 'return names.length > 0 ?', 'return false ?'],
    ['containers that cannot be listed hold no data', '[...findings, containers]', 'findings'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/machine/probes/unknown-storage.ts`, STORAGE, [
    ['a file system that cannot be read is empty', 'exit !== 0 ||', ''],
  ]),
  ...mutantsOf(`${HYPERVISORS}/machine/probes/renamed-cards.ts`, CARDS, [
    ['another card passes under an old name', 'isKnown ? `another ${name}` : name', 'name'],
  ]),
  ...mutantsOf(`${STEPS}/patch-new-system.ts`, SITE, [
    ['a new system gets stopped updates', '...ctx.options, chosenVersions }', '...ctx.options }'],
    ['a new system returns without a required fix', '{ ...update, fixes }', '{ ...update, fixes: [] }'],
  ]),
  ...mutantsOf(`${STEPS}/read-grant.ts`, SITE, [
    [
      'a host that has left its aggregate is erased',
      '!(await readErasableTest(ctx, reinstall))(work.name)',
      'false',
    ],
  ]),
  ...mutantsOf(`${HYPERVISORS}/options/reinstall-option.ts`, SITE, [
    ['an empty list erases every host', 'hosts === undefined)', '!hosts?.length)'],
  ]),
  ...mutantsOf(`${STEPS}/erase-host.ts`, SITE, [
    ['silences end during the command', 'reinstall.withinMinutes + ctx.options.backWithinMinutes', '1'],
  ]),
];
