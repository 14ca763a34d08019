/** Says what operators can do for late hypervisors if no setting would make the campaign fast enough. */

import { formatList } from '../../../../common/format.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import type { ReportItem } from '../../../../core/reports/report.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import type { FleetView } from '../fleet/fleet-view.ts';
import type { HypervisorStatus } from '../fleet/hypervisor-status.ts';

type WaitView = Pick<FleetView, 'site' | 'hypervisors' | 'now'>;

const RUN_NOW = `nightshift run ${CAMPAIGN_JOB} --go --option outsideWindow=true`;

/** Returns an item for each kind of wait that delays some of these hypervisors, and at least one. */
export function adviseOnWaits(late: readonly DueMachine[], view: WaitView): ReportItem[] {
  const hypervisors = view.hypervisors.filter(({ name }) => late.some((machine) => machine.name === name));
  const waitingFor = (...codes: string[]): string[] =>
    hypervisors
      .filter(({ obstacles }) => obstacles.some(({ code }) => codes.includes(code)))
      .map(({ name }) => name);
  const waits = [
    ...adviseOnClosedDays(late, view),
    ...adviseOnRings(waitingFor('ring')),
    ...adviseOnNotices(waitingFor('restart-planned', 'notice-period')),
  ];
  return waits.length > 0 ? waits : [adviseOnNextRun(hypervisors)];
}

function adviseOnNextRun(hypervisors: readonly HypervisorStatus[]): ReportItem {
  const names = hypervisors.map(({ name }) => name);
  const unstarted = hypervisors.filter(({ state }) => state !== 'in-progress').map(({ name }) => name);
  if (unstarted.length === 0)
    return { code: 'in-progress', text: `Nightshift is already working on ${formatList(names, 3)}.` };
  return {
    code: 'next-run',
    text: `The scheduled campaigns are too late for ${formatList(unstarted, 3)}.`,
    actions: [{ label: 'To start one now', command: RUN_NOW }],
  };
}

function adviseOnClosedDays(late: readonly DueMachine[], { site, now }: WaitView): ReportItem[] {
  const window = site.schedules.campaign?.window;
  if (window === undefined) return [];
  const today = localDay(now, window.zone);
  const lastDueDay = localDay(Math.max(now, ...late.map(({ dueAt }) => dueAt)), window.zone);
  const closed = window.times.except.filter(({ from, to }) => from <= lastDueDay && today <= to);
  if (closed.length === 0) return [];
  const days = formatList(closed.map(({ from, to }) => (from === to ? from : `${from}..${to}`)));
  return [
    {
      code: 'closed-days',
      text: `The maintenance window stays closed on ${days}. Remove days from its setting except.`,
      actions: [{ label: 'Or patch outside the window', command: RUN_NOW }],
    },
  ];
}

function adviseOnRings(names: readonly string[]): ReportItem[] {
  if (names.length === 0) return [];
  const command = `nightshift run reboot-hypervisor --option hypervisor=${names[0]} --go`;
  return [
    {
      code: 'ring',
      text: `The rollout rings hold back ${formatList(names, 3)}, because the kernel is not proven yet.`,
      actions: [{ label: 'To accept that risk for one hypervisor', command }],
    },
  ];
}

function adviseOnNotices(names: readonly string[]): ReportItem[] {
  if (names.length === 0) return [];
  const text = `Servers on ${formatList(names, 3)} are not interrupted before the date that their owners get. Ask the owners to shut them down earlier.`;
  return [{ code: 'notice-period', text }];
}
