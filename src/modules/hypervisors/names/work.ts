/** The kinds of work that Nightshift does on a hypervisor, and the words for each in plans, forms, results and mails. */

import { formatSet } from './maintenance-name.ts';
/** A `drain` begins at once, an `outage` has dates, and a `job` is one of the site's own. */
export type Work =
  'reboot' | 'reinstallation' | 'drain' | 'outage' | 'retirement' | 'defragmentation' | 'job';

/** What a campaign does to a hypervisor. */
export type CampaignWork = Extract<Work, 'reboot' | 'reinstallation'>;
/** What `nightshift drain` begins or plans. */
type MaintenanceWork = Extract<Work, 'drain' | 'outage' | 'retirement'>;

interface Words {
  /** "The … of hv01 has failed." */
  readonly noun: string;
  /** "Nightshift should … hv01." */
  readonly verb: string;
  /** "hv01 was …." */
  readonly done: string;
  /** The button that begins the work. */
  readonly begin: string;
}

interface MaintenanceWords extends Words {
  /** The button that ends it. */
  readonly end: string;
}

export const WORDS: { readonly [Kind in Work]: Kind extends MaintenanceWork ? MaintenanceWords : Words } = {
  reboot: { noun: 'reboot', verb: 'reboot', done: 'rebooted', begin: 'Reboot' },
  reinstallation: {
    noun: 'reinstallation',
    verb: 'erase and reinstall',
    done: 'reinstalled',
    begin: 'Erase and reinstall',
  },
  drain: { noun: 'maintenance', verb: 'drain', done: 'drained', begin: 'Drain', end: 'Undrain' },
  outage: {
    noun: 'outage',
    verb: 'take out',
    done: 'taken out',
    begin: 'Plan the outage',
    end: 'End the outage',
  },
  retirement: { noun: 'retirement', verb: 'retire', done: 'retired', begin: 'Retire', end: 'Call off' },
  defragmentation: {
    noun: 'defragmentation',
    verb: 'defragment',
    done: 'defragmented',
    begin: 'Defragment',
  },
  job: { noun: 'job', verb: 'run a job on', done: 'changed by a job', begin: 'Run' },
};

/** `the outage of rack-b`. */
export function formatWork(work: Work, subject: string): string {
  return `the ${WORDS[work].noun} of ${subject}`;
}

/** `was reinstalled` and `were reinstalled`. */
export function formatDone(work: Work): [one: string, many: string] {
  return [`was ${WORDS[work].done}`, `were ${WORDS[work].done}`];
}

/** `reinstalled with rocky 10*`, or `rebooted` without a new system. */
export function formatDoneWith(system: string | undefined): string {
  return system === undefined ? WORDS.reboot.done : `${WORDS.reinstallation.done} with ${system}`;
}

/** For a night's hypervisors, of which `reinstallations` get a new system: `rebooted or reinstalled`, or one of these. */
export function nameCampaignWork(word: 'noun' | 'done', total: number, reinstallations: number): string {
  const { reboot, reinstallation } = WORDS;
  if (reinstallations === 0) return reboot[word];
  return reinstallations === total ? reinstallation[word] : `${reboot[word]} or ${reinstallation[word]}`;
}

/** Pass whatever only a reinstallation has, such as its new system, its grant or its expected duration. */
export function campaignWork(ofReinstallation: unknown): CampaignWork {
  return ofReinstallation ? 'reinstallation' : 'reboot';
}

/** For the maintenance of one hypervisor. */
export function hostMaintenanceWork({
  from,
  isRetirement,
}: {
  readonly from: unknown;
  readonly isRetirement?: true | undefined;
}): MaintenanceWork {
  return maintenanceWork({ outage: from === null ? undefined : { from, isFinal: isRetirement } });
}

/** A maintenance, whether it is open or has ended. */
interface Dated {
  readonly outage?: { readonly from: unknown; readonly isFinal?: true | undefined } | undefined;
}

export function maintenanceWork({ outage }: Dated): MaintenanceWork {
  if (outage === undefined) return 'drain';
  return outage.isFinal ? 'retirement' : 'outage';
}

/** `maintenance`, `outage` or `retirement`. */
export function maintenanceNoun(row: Dated): string {
  return WORDS[maintenanceWork(row)].noun;
}

/** `the outage of hv03 and hv04`. */
export function formatMaintenanceName(row: Dated & { readonly name: string }): string {
  return formatWork(maintenanceWork(row), formatSet(row.name));
}
