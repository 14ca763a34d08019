/** The cells of both tables: all that can occur, and the few that CI plays. */
import { MISHAPS, type Mishap } from './bad-luck.ts';
import { HARMS, type Harm, ONSETS } from './harms.ts';
import { listCombinations } from './pairs.ts';
import { RINGS, USUAL_RINGS } from './rings.ts';
import {
  BOOTED_UPDATES,
  NETWORKS,
  type Network,
  UPDATES,
  type Update,
  WITHOUT_VERSION,
} from './small-site.ts';
import { WAYS_IN } from './ways-in.ts';

const REACHES = ['every host', 'one kind', 'one case'] as const;
const VICTIMS = ['all guests', 'every third'] as const;
const STAGES = ['during the trial', 'after the trial'] as const;

export type HarmCell = {
  readonly harm: keyof typeof HARMS;
  readonly way: keyof typeof WAYS_IN;
  readonly reach: (typeof REACHES)[number];
  readonly update: Update;
  readonly network: Network;
  /** These two apply only to a harm that comes with each guest. */
  readonly victims: (typeof VICTIMS)[number] | undefined;
  readonly onset: keyof typeof ONSETS | undefined;
  readonly rings: keyof typeof RINGS;
};

export type BadLuckCell = {
  readonly mishap: keyof typeof MISHAPS;
  readonly stage: (typeof STAGES)[number];
  readonly update: Update;
  readonly network: Network;
};

export interface Outcome {
  /** The harmed hosts and guests, or the nights that a round has taken. */
  readonly cost: string;
  /** The breakers that are open at the end. */
  readonly stops: readonly string[];
  /** How the story has differed from the design. */
  readonly faults: readonly string[];
}

export const HARM_CELLS = listCombinations<HarmCell>({
  harm: Object.keys(HARMS) as HarmCell['harm'][],
  way: Object.keys(WAYS_IN) as HarmCell['way'][],
  reach: REACHES,
  update: UPDATES,
  network: NETWORKS,
  victims: [undefined, ...VICTIMS],
  onset: [undefined, ...(Object.keys(ONSETS) as HarmCell['onset'][])],
  rings: Object.keys(RINGS) as HarmCell['rings'][],
}).filter(canOccur);

/** Where all servers migrate, no guest boots, and servers with GPUs never migrate. An image harms only guests. */
function canOccur({ harm, way, victims, onset, update }: HarmCell): boolean {
  const { comesWith, onlyOn = WAYS_IN[way].kind }: Harm = HARMS[harm];
  if (update === 'an image' && !comesWith.startsWith('each')) return false;
  if (way === 'controllers' && lacksVersion(update)) return false;
  // A YAML step cannot have the placeholders with which `before` selects a snapshot.
  if (way === 'the YAML step' && update === 'a snapshot') return false;
  const applies = comesWith === 'each guest';
  return onlyOn === WAYS_IN[way].kind && [victims, onset].every((value) => (value !== undefined) === applies);
}

export const BAD_LUCK_CELLS = listCombinations<BadLuckCell>({
  mishap: Object.keys(MISHAPS) as BadLuckCell['mishap'][],
  stage: STAGES,
  update: [...BOOTED_UPDATES, ...WITHOUT_VERSION],
  network: NETWORKS,
}).filter(isWorthPlaying);

/** The same rules judge bad luck for all changes without a version, so each mishap meets one of them. */
function isWorthPlaying({ mishap, update }: BadLuckCell): boolean {
  if ((MISHAPS[mishap] as Mishap).keepsOldKernel) return update === 'a kernel';
  const turn = Object.keys(MISHAPS).indexOf(mishap) % WITHOUT_VERSION.length;
  return !lacksVersion(update) || update === WITHOUT_VERSION[turn];
}

function lacksVersion(update: Update): boolean {
  return WITHOUT_VERSION.some((one) => one === update);
}

export function nameOf(cell: object): string {
  return Object.values(cell)
    .filter((value) => value && value !== USUAL_RINGS)
    .join(', ');
}

/** Each value of both tables appears at least once. */
export const CHOICE: readonly string[] = [
  'no boot, a campaign, one case, a kernel, OVN',
  'a lost device, hosts that have waited, one kind, a kernel, ML2/OVS',
  'a late crash, a parallel campaign, one kind, a kernel, OVN, further rings',
  'stalls, controllers, every host, a kernel, ML2/OVS',
  'guests die, a scheduled single reboot, every host, a kernel, OVN, all guests, at once, no rings',
  'guests hang, defragmentation, every host, a kernel, ML2/OVS, all guests, at once',
  'guests lose their port, the YAML step, every host, a kernel, OVN, all guests, at once',
  'guests do not boot, announced restarts, one kind, a kernel, ML2/OVS',
  'guests hang, controllers, one kind, QEMU alone, OVN, every third, after six hours',
  'guests die, announced restarts, every host, QEMU alone, OVN, every third, after six hours',
  'guests lose their port, a campaign, one kind, QEMU alone, ML2/OVS, all guests, after six hours',
  'guests hang, a campaign, every host, a kernel, OVN, all guests, after 30 hours, ringDays is raised',
  'guests hang, a campaign, every host, an image, OVN, all guests, after six hours',
  'a lost CPU feature, a campaign, every host, QEMU alone, ML2/OVS',
  'guests cannot migrate, the YAML step, one kind, QEMU alone, ML2/OVS',
  'a late crash, a campaign, every host, firmware, OVN',
  'guests hang, a campaign, every host, a snapshot, OVN, all guests, after six hours',
  'guests die, the YAML step, every host, an own command, OVN, all guests, after six hours',
  'no boot, a scheduled single reboot, every host, plain requests, OVN',
  'a guest hangs, during the trial, a kernel, OVN',
  'a guest reboots slowly, after the trial, QEMU alone, OVN',
  'a guest powers off, during the trial, QEMU alone, OVN',
  'a guest unloads its balloon, during the trial, QEMU alone, ML2/OVS',
  'a stale port, during the trial, a kernel, ML2/OVS',
  'a late port, during the trial, QEMU alone, OVN',
  'a slow GPU guest, during the trial, a kernel, ML2/OVS',
  'an old default kernel, during the trial, a kernel, ML2/OVS',
  'a short outage, after the trial, a kernel, OVN',
  'an operator reboots a host, during the trial, a kernel, OVN',
  'an operator reboots an empty host, during the trial, QEMU alone, ML2/OVS',
  'an operator migrates a guest, during the trial, a kernel, ML2/OVS',
  'an owner deletes a guest, during the trial, QEMU alone, OVN',
  'an owner resizes a guest, during the trial, a kernel, OVN',
];

export function isChosen(cell: HarmCell | BadLuckCell): boolean {
  return CHOICE.includes(nameOf(cell));
}
