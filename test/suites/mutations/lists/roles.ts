/** Bugs in the guards that keep a host up while Ceph, routers, a cluster or Masakari need it. */
import { mutantsOf } from '../mutant.ts';

const AFTERMATH = 'test/modules/hypervisors/jobs/reboot-aftermath.test.ts';
const CONTROLLERS = 'test/modules/rolling-updates/jobs/controller-reboots.test.ts';
const SECOND_LOOKS = 'test/modules/hypervisors/jobs/reboot-second-looks.test.ts';

const FIRST_MEMBER = 'test/modules/rolling-updates/first-member.test.ts';

export const ROLES = [
  ...mutantsOf(
    'src/modules/hypervisors/reboot/maintenance/steps/move-servers.ts',
    ['test/modules/hypervisors/nights/outage-changes.system.test.ts'],
    [
      [
        'the roles are not asked between the plan of an outage and its date',
        'askRolesAgain(ctx, scope, planned, { request, others })',
        'planned',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/rolling-updates/steps/roll-services.ts',
    [CONTROLLERS],
    [
      [
        'all members of a cluster get a kernel in one night',
        'await recordChange(ctx, scope, action, checked);',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/planner/cluster-trial.ts',
    [FIRST_MEMBER],
    [
      [
        'hypervisors speak for the kernel that a member is trying',
        'kernel.release !== waiting.kernel && ',
        '',
      ],
      ['a newer kernel ends the wait for a member', ' || !isOver(trials, waiting.since)', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/rolling-updates/steps/roll-services.ts',
    ['test/modules/rolling-updates/jobs/controller-fixes.test.ts'],
    [
      [
        'a controller installs a kernel whose breaker has just opened',
        'readUpdate: async () => update',
        'readUpdate: async () => undefined',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/controllers/reboot-controller.ts',
    [CONTROLLERS],
    [
      [
        'a controller boots a kernel that has just crashed another',
        '({ kernel, brings: before.brings })',
        'undefined',
      ],
      ['the roles of a controller are not prepared', 'await roles.prepare()', 'undefined'],
      ['the next controller does not wait for the roles', 'roles.awaitRecovery()', 'undefined'],
      ['a controller is not verified', 'verifyController(ctx, controller, { ...before, next })', '[]'],
      ['the next run forgets a controller that has failed', 'await markUnverified(ctx, name, before);', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/controllers/guard-controller-reboot.ts',
    [CONTROLLERS],
    [
      ['the quorum is not checked again before the reboot', ' ?? (await reboot.whyNot(scope))', ''],
      [
        'an enabled hypervisor is rebooted without a drain',
        'disabled === undefined || isOwnReason(disabled)',
        'false',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/readiness/readiness.ts',
    ['test/modules/hypervisors/nights/readiness.test.ts', SECOND_LOOKS, CONTROLLERS],
    [
      ['a host that cannot list its guests is planned', 'return notReady(guests.why)', 'return need'],
      ['a host is drained without the right to reboot', 'reboot === DEFAULT_REBOOT_COMMAND ?', 'false ?'],
      ['a host is drained without the right to install', 'willInstall ?', 'false ?'],
      [
        'a host boots a kernel that nobody has checked',
        '(await whyNextBootIsUnsafe(ctx, scope, boot)) ??',
        '',
      ],
      [
        'a service that has started since the check is ignored',
        '(await whyNewRole(ctx, scope, boot.name, roles.known)) ??',
        '',
      ],
      ['the right to reboot is not checked again', '{ reboot: ctx.options.reboot }', '{}'],
      ['the roles are not asked again before the reboot', 'roles.whyNotNow(scope)', 'undefined'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/is-empty.ts',
    ['test/modules/hypervisors/jobs/reboot-hypervisors.test.ts'],
    [
      [
        'a drain begins although the host cannot list its guests',
        '[host.why]; const butNova',
        '[]; const butNova',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/clusters/cluster-kinds.ts',
    ['test/modules/hypervisors/machine/roles/clusters/cluster-member-probe.test.ts'],
    [
      ["RabbitMQ's refusal is ignored", "exit === '0'", "exit === '0' || exit === '69'"],
      ['a Galera member goes down during a state transfer', "if (state !== 'Synced')", 'if (false)'],
      ['an etcd member without a leader counts as healthy', "leader === '0' ?", 'false ?'],
      ['half of a split cluster counts as the cluster', 'seen >= quorumOf(memberCount)', 'seen >= 1'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/clusters/cluster-member-probe.ts',
    ['test/modules/hypervisors/machine/roles/clusters/cluster-member-probe.test.ts'],
    [['a RabbitMQ node that does not answer is stopped', 'KINDS[kind].mustAgree && isRunning', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/clusters/quorum.ts',
    ['test/modules/hypervisors/machine/roles/clustered-services.test.ts'],
    [
      ['a member goes down that the quorum needs', 'others.length >= keep', 'members.length >= keep'],
      ['a member that must stay goes down', 'if (own.whyNeeded !== undefined)', 'if (false)'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/kinds/clustered-services.ts',
    ['test/modules/hypervisors/machine/roles/clustered-services.test.ts'],
    [
      [
        'two members of a database cluster go down together',
        'othersDown.some((host) =>',
        'othersDown.some((host) => host.inMaintenance &&',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/ceph-state.ts',
    ['test/modules/hypervisors/machine/roles/ceph-state.test.ts'],
    [
      [
        'a monitor outside the quorum is overlooked',
        'new Set([...quorum, ...monitors]).size < total',
        'false',
      ],
      ['half of the monitors count as a quorum', 'left > total / 2', 'left >= total / 2'],
      ['a refusal with exit code 0 counts as a yes', 'return exit === 0 && saysYes', 'return exit === 0'],
      ['stale placement groups count as active', "|| states.includes('stale')", ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/kinds/ceph.ts',
    ['test/modules/hypervisors/machine/roles/ceph.test.ts'],
    [
      ['a monitor in a container goes down unchecked', 'running.monitors > own.monitors.length', 'false'],
      [
        'two monitors in containers go down together',
        'running.monitors + othersDown.length',
        'running.monitors',
      ],
      ['Ceph is asked about one host at a time', '[call, ...othersDown]', '[call]'],
      [
        'Ceph counts as recovered while another host reboots',
        'call.othersDown.filter(({ inMaintenance }) => inMaintenance)',
        'call.othersDown',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/kinds/ceph.ts',
    ['test/modules/hypervisors/jobs/host-roles.test.ts'],
    [
      [
        "somebody else's noout flag is cleared",
        "!flags[bucket]?.includes('noout')",
        "!flags[bucket]?.includes('nodown')",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/router-rules.ts',
    ['test/modules/hypervisors/machine/roles/routers.test.ts'],
    [
      [
        'an L3 agent counts as ready with one router',
        '(routersSetUp ?? 0) >= routers',
        '(routersSetUp ?? 0) >= 1',
      ],
      [
        'an agent that is going down counts as a stand-in',
        'isWorking && !lost.has(agent)',
        'isWorking && agent.host !== down[0]',
      ],
      ['a gateway in another zone counts as a stand-in', 'router.zones.length === 0 ||', 'true ||'],
      [
        'a router moves to an agent in another zone',
        'kind === agent.kind && zones[0] === agent.zones[0]',
        'kind === agent.kind',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/kinds/routers.ts',
    ['test/modules/hypervisors/machine/roles/routers.test.ts'],
    [['a router that arrives after the moves is stranded', 'if (isPrepared)', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/kinds/masakari.ts',
    ['test/modules/hypervisors/machine/roles/masakari.test.ts'],
    [
      [
        'a host reboots after its maintenance in Masakari was ended',
        'isPrepared && !host.onMaintenance',
        'false',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/role-precautions.ts',
    [AFTERMATH, SECOND_LOOKS],
    [
      [
        'a role that cannot be asked counts as recovered',
        'scope.signal.throwIfAborted(); return error;',
        'return undefined;',
      ],
      [
        'a role is prepared during a freeze',
        "{ effect: 'idempotent', disruptive: true, label, details }",
        "{ effect: 'idempotent', label, details }",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/roles/steps/assess-roles.ts',
    ['test/modules/hypervisors/jobs/host-roles.test.ts'],
    [
      [
        'a host goes down although its roles are unknown',
        'if (detectionFailure !== undefined)',
        'if (false)',
      ],
      ['a role is left to the site although it is not listed', '[isHandledBySite(ctx, name) ?', '[true ?'],
    ],
  ),
  ...mutantsOf(
    'src/modules/openstack/api/routers.ts',
    ['test/modules/openstack/api/routers.test.ts'],
    [['a disabled agent counts as a stand-in', 'row.alive && row.admin_state_up', 'row.alive']],
  ),
];
