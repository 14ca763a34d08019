/** What an operator can do about an incident: look after its servers, and then take one of at most two ways on. */

import { formatList } from '../../../../common/format.ts';
import { asTyped } from '../../../../common/text/shell-quote.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import type { ReportAction } from '../../../../core/reports/report.ts';
import { ALL_REBOOTS, kernelOfBreaker, LIVE_MIGRATION } from '../../names/breakers.ts';
import { SERVERS_DOWN } from '../../names/reason.ts';
import { systemOfVersion } from '../../names/stand-ins.ts';
import { goBackAction } from '../../tables/bad-kernels.ts';
import { enableCommand } from '../../tables/disable-reason.ts';
import { returnCommand } from '../../tables/hand-back.ts';
import { listAccused } from '../../tables/reboot-breakers.ts';
import { isLeftErased } from '../../tables/reboots.ts';
import { presentFindings } from '../../tables/repair-checks.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { resetStateCommand } from '../lost-servers/describe-losses.ts';
import { isStillDown } from '../lost-servers/still-down.ts';
import { suspectItem } from '../signs/describe-signs.ts';
import {
  type HostTrouble,
  hasDisabledHost,
  type Incident,
  isWithdrawal,
  type NamedStop,
} from './incidents.ts';

/** The commands of one way belong together, and are typed in their order. */
type Way = readonly ReportAction[];

/** The next hosts and servers are shown once these are done. */
const MAX_COMMANDS = 3;

const LIFT_BROKEN_MIGRATION = 'To go on anyway, and treat each failing server as one that cannot be moved';

export function listNextSteps(incident: Incident): ReportAction[] {
  return [...listRemedies(incident), ...pointToOtherChoices(incident)];
}

/** The likely remedy comes first. */
export function listRemedies(incident: Incident): ReportAction[] {
  return [...listFirstAid(incident.troubles), ...listWaysOn(incident).flat()];
}

/** `why` has the rare remedies for a failed host. Beside the two ways on from a stop, only a difference is worth the line. */
function pointToOtherChoices({ troubles, stops }: Incident): ReportAction[] {
  const host = troubles.find((trouble) => {
    if (trouble.kind !== 'failed' || !isClaimable(trouble)) return false;
    const { record, repair } = trouble.failure;
    return stops.length === 0 || presentFindings(record, repair)?.acceptable !== undefined;
  })?.host;
  return host === undefined ? [] : [{ label: 'Other choices', command: `nightshift why ${host}` }];
}

export function listWaysOn(incident: Incident): Way[] {
  const { troubles, stops } = incident;
  const unclaimed = troubles.filter(({ claim }) => claim === undefined);
  // Nobody should decide about an update while the fault may be only an outage.
  if (troubles.length > 0 && troubles.every((one) => one.kind === 'failed' && one.failure.isLeftToDaemon))
    return [];
  const [kernel] = stops.flatMap(({ name }) => kernelOfBreaker(name) ?? []);
  // Any boot would start a withdrawn kernel, so going back is the likely remedy even if no host runs it.
  if (kernel !== undefined && troubles.length === 0 && stops.every(isWithdrawal))
    return [
      [goBackAction(kernel, 'To keep all hosts off it, preview going back')],
      [resetAction(stops[0]!.name, 'If the kernel is fine, lift the stop')],
    ];
  if (stops[0]?.name === LIVE_MIGRATION) return [[resetAction(LIVE_MIGRATION, LIFT_BROKEN_MIGRATION)]];
  const goBack = kernel === undefined ? [] : [goBackAction(kernel)];
  const repair = inSequence(
    unclaimed.flatMap((trouble) => returnHost(trouble, stops)).slice(0, MAX_COMMANDS),
    'Likewise',
  );
  const lift = liftStops(stops);
  // A stop that outlasts the repair makes both one way.
  const ways = endsWithRepair(stops) ? [repair, goBack, lift] : [[...lift, ...repair], goBack];
  const [first, second] = [
    ...ways,
    stops.length === 0 ? claimHost(unclaimed.filter(hasNoRepairCommand)) : [],
  ].filter(({ length }) => length > 0);
  return (first === goBack ? [second, first] : [first, second]).filter((way) => way !== undefined);
}

export function endsWithRepair(stops: readonly NamedStop[]): boolean {
  return stops.length > 0 && stops.every((stop) => stop.causes !== undefined && !isWithdrawal(stop));
}

function listFirstAid(troubles: readonly HostTrouble[]): ReportAction[] {
  const down = troubles.flatMap((one) => (one.kind === 'lost' ? one.servers.filter(isStillDown) : []));
  const [suspect] = troubles.flatMap((one) => (one.kind === 'suspect' ? one.servers : []));
  // `openstack server start` takes several servers, but is refused for one in ERROR.
  const stopped = down.filter(({ symptom }) => symptom.kind !== 'error');
  const start = {
    label: `To start ${formatList(
      stopped.map(({ name }) => name),
      MAX_COMMANDS,
    )}`,
    command: `openstack server start ${stopped.map(({ id }) => id).join(' ')}`,
  };
  return [
    ...(stopped.length === 0 ? [] : [start]),
    ...down.filter(({ symptom }) => symptom.kind === 'error').map(repairAction),
    ...(suspect === undefined ? [] : suspectItem(suspect).actions),
    ...(suspect?.suspicion.missing.join() === 'heartbeat'
      ? [{ label: 'If it does hang', command: `openstack server reboot --hard ${suspect.id}` }]
      : []),
  ];
}

/** For a server in ERROR. */
export function repairAction({ id, name, stillRuns }: LostServer): ReportAction {
  return stillRuns
    ? { label: 'After checking volumes and ports', command: resetStateCommand(id) }
    : { label: `To start ${name}`, command: `openstack server reboot --hard ${id}` };
}

function returnHost(trouble: HostTrouble, stops: readonly NamedStop[]): ReportAction[] {
  const { host, run } = trouble;
  if (hasDisabledHost(trouble)) {
    const followsLift = stops.length > 0 && !endsWithRepair(stops);
    return [
      { label: `${followsLift ? 'Then' : 'To'} return ${host} to service`, command: enableCommand(host) },
    ];
  }
  if (trouble.kind !== 'failed') return [];
  const { failure } = trouble;
  const { record, repair, canResume } = failure;
  if (record.reason?.code === SERVERS_DOWN)
    return [{ label: 'To see the cause', command: `nightshift why ${host}` }];
  const isHealed = repair?.kind === 'healed';
  if (failure.isLeftToDaemon || (repair?.isEnabled && (isHealed || !canResume))) return [];
  const afterRepair = stops.some(({ name }) => kernelOfBreaker(name))
    ? 'After repairing the host'
    : 'After repairing it';
  const label = isHealed ? 'To return it to service' : afterRepair;
  return [
    canResume
      ? { label, command: `nightshift resume ${host}`, path: withQuery('/do/resume', { run }) }
      : { label, command: (isLeftErased(record) ? returnCommand : enableCommand)(host) },
  ];
}

function liftStops(stops: readonly NamedStop[]): Way {
  const isUpdateSuspected = stops.some(({ name }) => listAccused(name).length > 0);
  const otherwise = endsWithRepair(stops) ? 'To go on anyway' : 'Once you have removed the cause';
  const suspect = stops.some(({ name }) => kernelOfBreaker(name)) ? 'kernel' : 'update';
  const isSystemSuspected = stops.some(({ name }) => listAccused(name).some(systemOfVersion));
  const ifInnocent = isSystemSuspected
    ? 'Once the command and its image are sound'
    : `If the ${suspect} was not at fault`;
  const label = isUpdateSuspected ? ifInnocent : otherwise;
  // `go-back` ends the stop of all work that a kernel has caused. For other updates, a person has to.
  const isLiftedEitherWay = (name: string) =>
    name === ALL_REBOOTS && isUpdateSuspected && suspect === 'update';
  const others = stops.filter(({ name }) => !isLiftedEitherWay(name));
  const resets = stops
    .slice(0, MAX_COMMANDS)
    .map(({ name }) =>
      resetAction(
        name,
        isLiftedEitherWay(name)
          ? 'To let other work and a corrected version go on'
          : `${label}, lift ${others.length > 1 ? 'the stops' : 'the stop'}`,
      ),
    );
  return inSequence(resets, 'And then');
}

function resetAction(name: string, label: string): ReportAction {
  return { label, command: resetCommand(name), path: withQuery('/do/reset-breaker', { name }) };
}

function hasNoRepairCommand({ kind }: HostTrouble): boolean {
  return kind !== 'failed';
}

export function claimHost(troubles: readonly HostTrouble[]): Way {
  const trouble = troubles.find(isClaimable);
  if (trouble === undefined) return [];
  const { host: hypervisor, kind } = trouble;
  const reason = asTyped([kind === 'silent' ? 'no answer' : kind]);
  return [
    {
      label: kind === 'failed' ? 'If the repair takes days' : 'To say that you are looking after it',
      command: `nightshift claim ${hypervisor} --until 7d --reason ${reason}`,
      path: withQuery('/do/claim', { hypervisor }),
    },
  ];
}

export function isClaimable(trouble: HostTrouble): boolean {
  if (trouble.claim !== undefined) return false;
  if (trouble.kind !== 'failed')
    return !trouble.isOver && (trouble.kind === 'crashed' || trouble.kind === 'silent');
  const { record, repair, hasServersOff, isLeftToDaemon } = trouble.failure;
  return (
    !hasServersOff && !isLeftToDaemon && repair?.kind !== 'healed' && record.reason?.code !== SERVERS_DOWN
  );
}

function inSequence(actions: readonly ReportAction[], further: string): Way {
  return actions.map((action, i) =>
    action.label === actions[i - 1]?.label ? { ...action, label: further } : action,
  );
}
