/** How other pages show maintenances, and the buttons that plan, change and end them. */

import { capitalised } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { confirmButton, jobButton } from '../../../../core/console/parts/actions.ts';
import { type Badge, card, itemList, link, shortened } from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { byTone, type Tone } from '../../../../core/console/parts/icons.ts';
import { asTypedTime, onPage } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { maintenanceNoun, maintenanceWork, WORDS } from '../../names/work.ts';
import { nameExactly } from '../../outlook/maintenances/choose-maintenance.ts';
import { describeMaintenanceState, STAGE_NAMES } from '../../outlook/maintenances/describe-maintenance.ts';
import { canBeCalledOff, stageAt } from '../../outlook/maintenances/maintenance-state.ts';
import { type MaintenanceFacts } from '../../tables/finished-maintenances.ts';
import { type HostStage, isRetirement, listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';
import { isWithFirstRun } from '../../tables/read-holds.ts';
import { maintenancePath } from './maintenance-paths.ts';

const TONES: Readonly<Record<HostStage, Tone>> = {
  planned: 'waits',
  draining: 'running',
  'shutting-down': 'running',
  'running-commands': 'running',
  ready: 'maintenance',
  'not-ready': 'failed',
  returning: 'running',
  late: 'failed',
  back: 'done',
};

/** A retirement ends for a hypervisor when that leaves Nova, unless somebody has called it off. */
export function stageBadge(row: Maintenance, hypervisor: string, now: EpochMs): Badge {
  const stage = stageAt(row, hypervisor, now);
  if (stage === 'back' && isRetirement(row) && row.hosts[hypervisor]!.askedBack === undefined)
    return { tone: 'done', word: 'removed' };
  // On other pages, a planned hypervisor is one whose reboot has a date.
  return { tone: TONES[stage], word: stage === 'planned' ? 'not begun' : STAGE_NAMES[stage] };
}

/** `Outage of rack-b`. */
export function titleOfMaintenance(row: Pick<MaintenanceFacts, 'name' | 'outage'>): string {
  return `${capitalised(maintenanceNoun(row))} of ${shortened(formatSet(row.name), 60)}`;
}

/** Each maintenance with its state and its dates. Nothing if there is none. */
export function maintenancesCard(visit: Visit, rows = visit.overview.maintenances ?? []): HtmlContent {
  if (rows.length === 0) return undefined;
  const now = visit.now.getTime();
  const items = rows.map((row) => {
    const badges = Object.keys(row.hosts).map((name) => stageBadge(row, name, now));
    return {
      name: link(maintenancePath(row, visit.overview.maintenances ?? []), titleOfMaintenance(row)),
      tone: badges.toSorted(byTone)[0]!.tone,
      aside: capitalised(row.reason),
      detail: onPage(describeMaintenanceState(row, now), visit),
    };
  });
  return card('Maintenance', itemList(items));
}

/** `names` fills in the hypervisors or aggregates. */
export function planOutageButton(visit: Visit, names?: string): HtmlContent {
  return (
    visit.engine.jobs.has(DRAIN_JOB) &&
    confirmButton(visit, { form: 'outage', label: 'Plan an outage', subject: { names } })
  );
}

export function retireButton(visit: Visit): HtmlContent {
  return (
    visit.engine.jobs.has(DRAIN_JOB) &&
    confirmButton(visit, { form: 'retirement', label: 'Retire hypervisors', subject: {} })
  );
}

/** With `hypervisor`, the last button ends the maintenance only for that one. */
export function maintenanceButtons(visit: Visit, row: Maintenance, hypervisor?: string): HtmlContent {
  const now = visit.now.getTime();
  const hosts = hypervisor === undefined ? listOpenHosts(row) : [hypervisor];
  const isCalledOff = (name: string): boolean => {
    const { askedBack, claimedUntil } = row.hosts[name]!;
    return askedBack !== undefined && claimedUntil === undefined && canBeCalledOff(row, [name], now);
  };
  if (hosts.every(isCalledOff)) return undefined;
  // A drain without a date takes no new end while its first run is at work.
  const takesNewEnd = !isWithFirstRun(row) && !isRetirement(row);
  const subjectFor = (host?: string) => ({
    hypervisor: nameExactly(row, visit.overview.maintenances ?? [], host),
    job: DRAIN_JOB,
  });
  return html`${changeStartButton(visit, row, now)}${
    takesNewEnd &&
    confirmButton(visit, { form: 'maintenance-end', label: 'Change the end', subject: subjectFor() })
  }${confirmButton(visit, {
    form: 'undrain',
    label: canBeCalledOff(row, hosts, now) ? 'Call off' : WORDS[maintenanceWork(row)].end,
    subject: subjectFor(hypervisor),
  })}`;
}

/** A new start needs a new plan, so it goes through the preview, with everything else as it was ordered. */
function changeStartButton(
  visit: Visit,
  { name, reason, until, outage }: Maintenance,
  now: EpochMs,
): HtmlContent {
  if (outage === undefined || until === null || now >= outage.stopAt) return undefined;
  const { from, stopServers, ignoreLimits, outsideWindow, commands, isFinal } = outage;
  const switches = Object.entries({ stopServers, ignoreLimits, outsideWindow }).filter(([, isOn]) => isOn);
  const [form, label] = isFinal ? ['retirement', 'Change the date'] : ['outage', 'Change the dates'];
  const [start, end] = [asTypedTime(from, visit.zone), asTypedTime(until, visit.zone)];
  const entries = {
    ...(isFinal ? { by: start } : { from: start, until: end }),
    reason,
    ...Object.fromEntries(switches.map(([option]) => [option, 'true'])),
  };
  // The form of an outage has no field for commands, so it would drop them.
  return commands.length > 0
    ? jobButton(visit, DRAIN_JOB, label, { hypervisor: name, ...entries, commands: JSON.stringify(commands) })
    : confirmButton(visit, { form, label, subject: { names: name, ...entries, job: DRAIN_JOB } });
}
