/** The rings with which a cell of the table of harms is played. */
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { Agenda } from '../promises/agenda.ts';
import type { Site } from '../promises/site/site.ts';
import { FIRST_MORNING } from '../promises/site/start.ts';

export interface Rings {
  /** Harm that comes this early shows while a ring waits. */
  readonly trialMs: number | undefined;
  /** The round takes so many more nights than with the default rings. */
  readonly moreDays: number;
  prepare(site: Site, agenda: Agenda): void;
}

export const USUAL_RINGS = 'the default rings';

const USUAL_TRIAL_MS = 0.9 * DAY_MS;
const RAISED_DAYS = 1.6;

export const RINGS = {
  [USUAL_RINGS]: { trialMs: USUAL_TRIAL_MS, moreDays: 0, prepare() {} },
  'no rings': {
    trialMs: undefined,
    moreDays: 0,
    prepare({ options }) {
      options.rings = [];
    },
  },
  'further rings': {
    trialMs: USUAL_TRIAL_MS,
    moreDays: 2,
    prepare({ options }) {
      options.rings = [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 1 }, { hypervisors: 2 }, 'all'];
    },
  },
  'ringDays is raised': {
    trialMs: RAISED_DAYS * DAY_MS,
    moreDays: 3,
    prepare(site, agenda) {
      agenda.add({ at: FIRST_MORNING, take: () => setRingDays(site, RAISED_DAYS) });
    },
  },
} satisfies Record<string, Rings>;

export function setRingDays(site: Site, ringDays: number): Promise<void> {
  site.options.ringDays = ringDays;
  return site.reload();
}
