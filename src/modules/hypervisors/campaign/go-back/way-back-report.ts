/** Says which machines go back from a rejected kernel and when, what that costs, and what is left to a person. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import { type Breakers, resetCommand } from '../../../../core/breakers/breakers.ts';
import {
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { mayBeHarmed } from '../../harm/signs/suspects.ts';
import { ALL_REBOOTS } from '../../names/breakers.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { formatWork, hostMaintenanceWork } from '../../names/work.ts';
import { fixDeadline } from '../../options/required-fixes.ts';
import { countMachines } from '../../outlook/deadlines/deadline-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { keepObstructed, type Obstructed, obstructedSections } from '../../outlook/fleet/obstructed.ts';
import { nameNight } from '../../outlook/fleet/way-back.ts';
import type { StoredForecast } from '../../tables/forecasts.ts';
import type { PinFailure } from '../../tables/last-seen.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import type { Suspect } from '../../tables/watched-servers.ts';

export interface ReturningMachine {
  readonly name: string;
  readonly isController: boolean;
  /** Otherwise it would only boot the kernel next. */
  readonly runsIt: boolean;
  /** It has not answered, so `runsIt` is from its last check. */
  readonly isSilent?: true;
  /** It has either the kernel that it goes back to, or the reason why it does not. */
  readonly target?: string;
  readonly failure?: PinFailure;
  readonly need?: RebootNeed | undefined;
  /** The required fixes that it loses. */
  readonly reopens?: readonly string[];
}

export interface WayBackPlan extends Required<Pick<StoredForecast, 'dates' | 'restarts'>> {
  readonly kernel: string;
  readonly isPreview: boolean;
  readonly run: string;
  /** When this run begins its reboots. Undefined if it leaves them to the schedule. */
  readonly start: EpochMs | undefined;
  /** The hypervisors to which the option `hosts` limits these reboots. */
  readonly only: readonly string[] | undefined;
  readonly machines: readonly ReturningMachine[];
  /** The servers whose announced restarts are no longer needed. */
  readonly calledOff: readonly string[];
  /** The versions of other packages that came with the kernel. */
  readonly keptVersions: readonly string[];
  readonly obstructed: readonly Obstructed[];
  /** The next scheduled run of `roll-services`. */
  readonly controllersAt: EpochMs | undefined;
  readonly suspects: readonly Suspect[];
  readonly breakers: Breakers;
  readonly view: FleetView;
}

/** The code of a report if the kernel is rejected, but no machine goes back for now. */
export const ONLY_REJECTS = 'only-rejects';
const NAMES_SHOWN = 12;

export function listHypervisorsToReboot({ machines, only }: WayBackPlan): string[] {
  const due = namesOf(machines.filter(({ need, isController }) => need !== undefined && !isController));
  return due.filter((name) => only?.includes(name) ?? true);
}

export function reportWayBack(plan: WayBackPlan): StructuredReport {
  const { obstructed, dates, view } = plan;
  const failed = listFailed(plan);
  const undated = keepObstructed(obstructed, (name) => dates[name] === undefined && !failed.includes(name));
  const restarts = Object.entries(plan.restarts).map(([subject, servers]) => ({
    subject,
    facts: { servers },
    text: `${formatList(servers)}.`,
  }));
  return {
    headline: summarize(plan),
    ...(isOnlyRejection(plan) && { code: ONLY_REJECTS }),
    sections: withoutEmptySections([
      { key: 'going-back', title: 'Going back', ...withEachMachine(listReturns(plan), plan) },
      { key: 'this-run', title: 'If you start it', items: describeOwnReboots(plan) },
      { key: 'restarts', title: 'Servers to restart', items: restarts },
      { key: 'called-off', title: 'Restarts called off', items: listCalledOff(plan) },
      { key: 'not-pinned', title: 'Not going back', ...withEachMachine(listUnpinned(plan), plan) },
      {
        key: 'decisions',
        title: 'For you to decide',
        items: [
          ...listHolds(plan),
          ...failed.map((name) => failedItem(name, plan)),
          ...listSilentGuests(plan),
        ],
      },
      ...obstructedSections(undated, view.now),
    ]),
  };
}

/** The sections on what the campaign will not do. Its own report covers only the hypervisors that it can take back. */
export function listLeftToPeople({ sections }: StructuredReport): ReportSection[] {
  return sections.filter(({ key }) => key === 'not-pinned' || key === 'decisions');
}

function summarize(plan: WayBackPlan): string {
  const { kernel, isPreview, machines, restarts, keptVersions, view } = plan;
  const will = isPreview ? 'would' : 'will';
  const running = machines.filter(({ runsIt }) => runsIt);
  const servers = sum(running.map(({ name }) => view.observed.get(name)?.seen.servers ?? 0));
  const restarted = Object.values(restarts).flat().length;
  const withServers = servers === 0 ? '' : ` with ${formatCount(servers, 'server')}`;
  const reopened = Object.entries(view.site.fixes).filter(([id]) =>
    machines.some(({ reopens }) => reopens?.includes(id)),
  );
  return [
    `Kernel ${kernel} ${isPreview ? 'would be' : 'is'} rejected.`,
    running.length === 0
      ? 'No machine is known to run it.'
      : `${countMachines(running)}${withServers} ${running.length === 1 ? 'runs' : 'run'} it.`,
    ...describeAway(running, view),
    ...(isOnlyRejection(plan) && machines.length > 0 ? ['No machine can go back now.'] : []),
    `${restarted === 0 ? 'No server' : formatCount(restarted, 'server')} ${will} be restarted.`,
    ...reopened.map(
      ([id, fix]) =>
        `Going back reopens ${id}, which is due on ${formatDay(fixDeadline(fix, view.zone), view.zone, view.now)}.`,
    ),
    ...(keptVersions.length === 0
      ? []
      : [
          `The hosts keep ${formatList(keptVersions, 3)}, which came with that kernel and may be the cause instead.`,
        ]),
  ].join(' ');
}

function isOnlyRejection({ machines }: WayBackPlan): boolean {
  return machines.every(({ target }) => target === undefined);
}

function describeAway(running: readonly ReturningMachine[], view: FleetView): string[] {
  const byMaintenance = Map.groupBy(running, (machine) => findMaintenance(machine, view));
  return Array.from(byMaintenance, ([maintenance, { length }]) =>
    maintenance === undefined
      ? []
      : `${length} of them ${length === 1 ? 'is' : 'are'} away for ${maintenance}.`,
  ).flat();
}

/** The maintenance that explains why the machine has not answered, such as `the outage of rack-b`. */
function findMaintenance({ name, isSilent }: ReturningMachine, { observed }: FleetView): string | undefined {
  const maintenance = isSilent && observed.get(name)?.maintenance;
  return maintenance && formatWork(hostMaintenanceWork(maintenance), formatSet(maintenance.name));
}

type GroupItem = ReportItem & { readonly facts: { readonly machines: string[] } };

/** If a group has more machines than its item names, the groups become the summary of a list with every machine. */
function withEachMachine(
  groups: GroupItem[],
  { run }: WayBackPlan,
): Pick<ReportSection, 'items' | 'summary'> {
  if (groups.every(({ subject, facts }) => subject === formatList(facts.machines))) return { items: groups };
  const actions = [{ label: 'To see each of them', command: `nightshift show ${run} --verbose` }];
  return {
    summary: [...groups, { text: 'Some machines are not named here.', actions }],
    items: groups.flatMap((group) =>
      group.facts.machines.map((subject) => ({
        ...group,
        subject,
        facts: { ...group.facts, machines: [subject] },
      })),
    ),
  };
}

/** The console's last confirmation repeats these items. */
function describeOwnReboots(plan: WayBackPlan): ReportItem[] {
  const { isPreview, start, only, dates, view } = plan;
  if (!isPreview) return [];
  const machines = start === undefined ? [] : listHypervisorsToReboot(plan).filter((name) => name in dates);
  const time = start !== undefined && start > view.now ? 'when the window opens' : 'right away';
  const items: ReportItem[] = [];
  if (machines.length > 0)
    items.push({
      facts: { machines },
      text: `This run would begin to reboot ${formatCount(machines.length, 'hypervisor')} ${time}, within your limits.`,
    });
  if (only !== undefined)
    items.push({
      text: `The option hosts limits only the reboots of this run${machines.length === 0 ? ', and names no hypervisor that has to go back' : ''}. The kernel would be rejected everywhere, so later campaigns take the other hypervisors back too.`,
    });
  return items;
}

/** Machines of which the same is true share an item. */
function listReturns(plan: WayBackPlan): GroupItem[] {
  const pinned = plan.machines.filter(({ target }) => target !== undefined);
  return Array.from(
    Map.groupBy(pinned, (machine) => describeReturn(machine, plan)),
    ([text, alike]) => ({
      subject: formatList(namesOf(alike), NAMES_SHOWN),
      facts: { machines: namesOf(alike), kernel: alike[0]!.target! },
      text,
    }),
  );
}

function describeReturn(machine: ReturningMachine, plan: WayBackPlan): string {
  const pin = `Kernel ${machine.target} ${plan.isPreview ? 'would be pinned at once' : 'is pinned'}.`;
  return `${pin} ${machine.runsIt ? describeReboot(machine, plan) : 'No reboot is needed.'}`;
}

function describeReboot(
  { name, isController, need }: ReturningMachine,
  { dates, only, controllersAt, view }: WayBackPlan,
): string {
  if (!isController && only?.includes(name) === false) return 'The reboot is left to a later campaign.';
  if (!isController)
    return dates[name] === undefined
      ? 'The reboot has no date yet.'
      : `The reboot follows ${nameNight(dates[name], view)}.`;
  const obstacle = need?.need === 'unclear' ? need.why : need?.blockedByRole;
  if (obstacle !== undefined) return `The reboot is blocked. ${asSentence(obstacle)}`;
  return controllersAt === undefined || !view.site.controllerJob.rebootsOnSchedule
    ? `For the reboot, run \`nightshift run ${ROLL_SERVICES_JOB} --go\`.`
    : `The reboot follows ${nameNight(controllersAt, view)}, with the job ${ROLL_SERVICES_JOB}.`;
}

function listCalledOff({ calledOff: servers, isPreview }: WayBackPlan): ReportItem[] {
  const text = `Owners ${isPreview ? 'would be' : 'are'} told that the restart of ${formatList(servers, NAMES_SHOWN)} is called off.`;
  return servers.length === 0 ? [] : [{ facts: { servers }, text }];
}

function listUnpinned({ machines, view }: WayBackPlan): GroupItem[] {
  const unpinned = machines.flatMap((machine) => {
    const maintenance = findMaintenance(machine, view);
    const why = `it is away for ${maintenance}, so a campaign will look at it afterwards`;
    return machine.failure ? { ...machine, failure: maintenance ? { why } : machine.failure } : [];
  });
  const alike = Map.groupBy(unpinned, ({ failure }) => JSON.stringify(failure));
  return Array.from(alike.values(), (group) => {
    const { why, command }: PinFailure = group[0]!.failure;
    return {
      subject: formatList(namesOf(group), NAMES_SHOWN),
      facts: { machines: namesOf(group) },
      text: asSentence(why),
      actions:
        command === undefined ? [] : [{ label: 'To pin the kernel yourself, run this on the host', command }],
    };
  });
}

/** What holds the way back of all hypervisors. */
function listHolds({ kernel, breakers, obstructed, dates, view }: WayBackPlan): ReportItem[] {
  const items: ReportItem[] = [];
  if (view.campaignTimetable.stoppedBy.some(({ kind }) => kind === 'freeze'))
    items.push({
      code: 'freeze',
      text: 'Work is frozen, which holds the pins and the reboots.',
      actions: [{ label: 'To go on', command: 'nightshift thaw' }],
    });
  const stop = breakers[ALL_REBOOTS];
  if (stop?.state === 'open')
    items.push({
      code: 'breaker-open',
      text: `All reboots are stopped, and this kernel does not explain why. ${asSentence(stop.why)}`,
      actions: [{ label: 'When you know the cause', command: resetCommand(ALL_REBOOTS) }],
    });
  const lacksTargets = obstructed.some(({ obstacles }) =>
    obstacles.some(({ code }) => code === 'no-safe-target'),
  );
  if (lacksTargets && Object.keys(dates).length === 0)
    items.push({
      code: 'no-safe-target',
      text: `Kernel ${kernel} has harmed arriving servers, and no hypervisor without it has room. Choose one hypervisor, and shut its servers down or move them yourself. It then goes back first, and its free room serves the others.`,
    });
  return items;
}

function listFailed({ machines, view }: WayBackPlan): string[] {
  const names = namesOf(machines);
  return namesOf(view.hypervisors.filter(({ name, state }) => state === 'failed' && names.includes(name)));
}

/** Only its own run knows how the host was before, and which of its servers are to be started. */
function failedItem(name: string, { machines }: WayBackPlan): ReportItem {
  const isPinned = machines.some((machine) => machine.name === name && machine.target !== undefined);
  return {
    subject: name,
    code: 'reboot-failed',
    text: `Its reboot has failed, so campaigns leave it to you. ${isPinned ? 'Reboot it once it is pinned' : 'Choose the previous kernel at its console'}.`,
    actions: [{ label: 'Then run', command: `nightshift resume ${name}` }],
  };
}

/** The guests that hold a stop are obstacles of their hypervisors instead. */
function listSilentGuests({ machines, suspects, breakers }: WayBackPlan): ReportItem[] {
  const stops = new Map(Object.entries(breakers));
  const silent = suspects.filter((guest): boolean => !mayBeHarmed(guest, stops));
  return machines.flatMap(({ name }) => {
    const servers = namesOf(silent.filter(({ hypervisor }) => hypervisor === name));
    const text = `Signs of life are missing from ${formatList(servers, NAMES_SHOWN)}. That does not hold the way back, but a hung server still needs a hard reboot.`;
    return servers.length === 0 ? [] : { subject: name, code: 'silent-guests', facts: { servers }, text };
  });
}

function namesOf(things: readonly { readonly name: string }[]): string[] {
  return things.map(({ name }) => name);
}
