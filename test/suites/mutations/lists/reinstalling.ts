/** Bugs in the guards of the option `reinstall`, which erases hypervisors. */
import { mutantsOf } from '../mutant.ts';

const HYPERVISORS = 'src/modules/hypervisors';
const STEPS = `${HYPERVISORS}/reboot/reinstall/steps`;
const GUARDS = ['test/modules/hypervisors/nights/reinstall-guards.system.test.ts'];
const ROUNDS = ['test/modules/hypervisors/nights/reinstall.system.test.ts'];
const PLANS = ['test/modules/hypervisors/planner/erased-hosts.test.ts'];
const KAYOBE = ['test/modules/hypervisors/options/kayobe-example.test.ts'];
const OPTION = ['test/modules/hypervisors/options/reinstall-option.test.ts'];

export const REINSTALLING = [
  ...mutantsOf(`${STEPS}/erase-host.ts`, GUARDS, [
    [
      'a host is erased with the data that it has got since the plan',
      '(await whyDataWouldBeLost(downtime, reinstall, scope)) ??',
      '',
    ],
    ['a host in service is erased', '(await whyNotEmpty(ctx, name, scope))?.facts.finding ??', ''],
    ['the command starts in another boot than the checked one', 'boot.bootId !== before.bootId', 'false'],
    ['a host with any system is erased', "judgeSystem(system, reinstall) === 'old'", 'true'],
    [
      'a host with the new system does not go on to its checks',
      "judgeSystem(system, reinstall) === 'new'",
      'false',
    ],
    ['the grant outlasts the configuration', '(await readGrant(downtime, scope)) === undefined', 'false'],
    [
      'a claimed host is erased',
      "whyGuardsRefuse(ctx, scope, { act: 'reboot', name, mandate })",
      'undefined',
    ],
  ]),
  ...mutantsOf(`${STEPS}/find-hindrances.ts`, GUARDS, [
    ['Nightshift erases its own host', 'bootId === ctx.ownBootId', 'false'],
    ['the command erases the host that it runs on', 'runner.bootId === bootId', 'false'],
  ]),
  ...mutantsOf(`${STEPS}/find-hindrances.ts`, ROUNDS, [
    ['a host is drained in vain for a soft-deleted server', "status !== 'SOFT_DELETED'", 'true'],
  ]),
  ...mutantsOf(`${STEPS}/add-reinstallation.ts`, GUARDS, [
    ['a host with another system is due', "judgeSystem(system, reinstall) !== 'old'", 'false'],
    ['a host is reinstalled before it is patched', "need.need === 'yes' ||", ''],
  ]),
  ...mutantsOf(`${STEPS}/read-grant.ts`, GUARDS, [
    ['a person can grant a reinstallation', '(await isPlannedByCampaign(work, scope))', 'true'],
    [
      'a run may have another option than the configuration',
      'ctx.options.grant !== grantOf(reinstall)',
      'false',
    ],
  ]),
  ...mutantsOf(`${STEPS}/reinstall-and-verify.ts`, GUARDS, [
    [
      'a host that the command has enabled stays so',
      'if (isUnsettled(erasure)) await keepErasedOut',
      'if (false) await keepErasedOut',
    ],
    ['a host is given back after its command', "seen.value !== 'not-started'", 'false'],
  ]),
  ...mutantsOf(`${STEPS}/new-system.ts`, GUARDS, [
    ['a new system need not meet the required fixes', 'Object.keys(ctx.fixes ?? {})', '[]'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/machine/probes/steps/ask-system.ts`, GUARDS, [
    ['the output of a failed probe counts', 'if (exit !== 0) return', 'if (false) return'],
    ['whatever follows the name of a system is part of it', "!name.includes('\\n')", 'true'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/campaign/steps/child-run.ts`, GUARDS, [
    ['a planned patch becomes a reinstallation', ' && one.reinstallSeconds', ''],
  ]),
  ...mutantsOf(`${HYPERVISORS}/reboot/steps/readiness/check-hypervisor.ts`, GUARDS, [
    [
      'a planned reinstallation becomes a patch without a ring',
      "isForNewSystem && reported.need === 'yes'",
      'false',
    ],
  ]),
  ...mutantsOf(`${HYPERVISORS}/reboot/steps/prepare-for-reboot.ts`, GUARDS, [
    ['a server is shut down for a reinstallation', 'drain.toStop.length > 0', 'false'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/reboot/steps/guard-hypervisor-reboot.ts`, GUARDS, [
    ['a resume does not make up for the second reboot', 'expected.system !== undefined', 'false'],
  ]),
  ...mutantsOf(
    `${HYPERVISORS}/reboot/boot-checks/system-check.ts`,
    [...GUARDS, ...ROUNDS],
    [
      ['a host returns with its old system', "judgeSystem(system, expected) !== 'new'", 'false'],
      [
        'a host returns without its second reboot',
        'if (expected.machineId === undefined) return {',
        'if (expected.machineId === undefined) return undefined; if (false) return {',
      ],
      ['a host returns that installs at every boot', 'machineId === expected.machineId', 'true'],
    ],
  ),
  ...mutantsOf(
    `${HYPERVISORS}/harm/breakers/decide-stops.ts`,
    [...GUARDS, ...ROUNDS],
    [
      [
        'a command that may hit other machines is repeated after the trial',
        "hostDid === 'never-went-down'",
        'false',
      ],
      [
        'a second host is erased after a failure in the trial',
        'findNewSystem(failure) !== undefined',
        'false',
      ],
    ],
  ),
  ...mutantsOf(`${HYPERVISORS}/options/reinstall-option.ts`, OPTION, [
    ['the command need not name its host', ".includes('machine')", '.concat().length >= 0'],
  ]),
  ...mutantsOf('config/kayobe/reinstall.sh', KAYOBE, [
    ['the example erases the whole overcloud', '"$@" --limit "$node"', '"$@"'],
    ['the example switches a host off that Ironic switches on again', '! forces_power_state ||', 'true ||'],
    ['the example erases a host with a domain', '[ -z "$domains" ]', 'true'],
    ['the example erases a group', '[ "$(on_host hostname -s)" = "$node" ]', 'true'],
    ['the example erases a node that is on', '[ "$(power_state)" = "power off" ]', 'true'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/drain/targets/steps/migration-target.ts`, ROUNDS, [
    ['a stopped server moves to a host that is erased next', '!guest.isStopped ||', 'true ||'],
  ]),
  ...mutantsOf(`${HYPERVISORS}/planner/blocking-servers.ts`, PLANS, [
    ['a plan overlooks a server that would be erased', 'trapped !== undefined', 'false'],
    ['stopped servers need no room', '|| movesWhileStopped(server, policy)', ''],
  ]),
  ...mutantsOf(`${HYPERVISORS}/drain/targets/target-ranks.ts`, PLANS, [
    ['a drain fills a due host with a newer QEMU', '(pending.has(to.name) ||', '(false ||'],
    ['a patch fills the hosts with the new system', '|| keepsQemu)', '|| false)'],
  ]),
];
