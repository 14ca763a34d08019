/** The rows of the table: what stands for hours or days. A new one is one more entry. */
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { SimulatedHypervisor } from '../../../src/simulation/cloud/state.ts';
import type { EventName } from '../promises/events/index.ts';
import type { Site } from '../promises/site/site.ts';
import { START } from '../promises/site/start.ts';
import type { ColumnName } from './columns.ts';

export interface Row {
  /** For each hypervisor, how many of its servers can move, and how many have a GPU. */
  readonly fleet: readonly (readonly [movable: number, withGpu: number])[];
  /** Changes the settings of `init` and the tutorial. */
  configure?(site: Site): void;
  /** The events that bring it about. Default times: at the start, and over at once. */
  readonly events: readonly RowEvent[];
  /** The time of the meeting. Default: the first moment at which the thing stands. */
  readonly at?: number;
  /** Returns the hypervisor if the thing stands. */
  findHost(site: Site): SimulatedHypervisor | undefined;
  /** What `GET /drains` must call the hypervisor then. */
  readonly stage?: string;
  /** A lasting event ends at this time, after Nightshift would have taken its next step. */
  readonly decidedAt: number;
  /** Nightshift must accept these, although it may refuse them in other rows. */
  readonly accepts?: readonly ColumnName[];
  /** Operators know that the host is out, and it has no servers. They may switch it off, so its death is no news. */
  readonly isKnownToBeOut?: true;
}

interface RowEvent {
  readonly what: EventName;
  readonly hosts?: readonly string[];
  readonly at?: number;
  readonly until?: number;
}

/** Days count from the Monday on which every story begins. */
export function on(day: number, hour: number): number {
  return START + (day * 24 + hour - 12) * HOUR_MS;
}

const [MONDAY, TUESDAY, WEDNESDAY, THURSDAY, FRIDAY] = [0, 1, 2, 3, 4];
const PLAIN: Row['fleet'] = [
  [2, 0],
  [2, 0],
  [2, 0],
];
const WITH_GPU_NODE: Row['fleet'] = [
  [1, 0],
  [1, 0],
  [0, 1],
];
const KERNEL: RowEvent = { what: 'kernel' };
const REINSTALLATION: RowEvent = { what: 'reinstallation', until: on(WEDNESDAY, 8) };

/** hv02 and hv03 lose their power on Thursday from 02:30 to 14:00. */
const OUTAGE = {
  fleet: [
    [1, 0],
    [0, 1],
    [2, 2],
  ],
  events: [{ what: 'planned outage', hosts: ['hv02', 'hv03'], until: on(THURSDAY, 20) }],
  decidedAt: on(THURSDAY, 19),
} satisfies Partial<Row>;

export const ROWS = {
  'a drain': {
    fleet: PLAIN,
    events: [KERNEL],
    findHost: after('os-migrateLive'),
    decidedAt: on(TUESDAY, 11),
  },
  'the last move of a drain': {
    fleet: PLAIN,
    events: [KERNEL],
    findHost: after('os-migrateLive', 2),
    decidedAt: on(TUESDAY, 11),
  },
  'a wait': {
    fleet: WITH_GPU_NODE,
    configure: ({ options }) => void (options.owners = { ask: true }),
    events: [KERNEL],
    at: on(WEDNESDAY, 9),
    findHost: disabled('hv03', /planned reboot/),
    decidedAt: on(FRIDAY, 11),
  },
  'an announced restart': {
    fleet: WITH_GPU_NODE,
    events: [KERNEL],
    findHost: disabled('hv03', /closed to new servers/),
    decidedAt: on(THURSDAY, 11),
  },
  'a reservation': {
    fleet: PLAIN,
    configure({ settings }) {
      settings.jobs['defragment-hypervisors'] = {
        armed: true,
        window: 'nightly',
        schedule: '0 22 * * mon-thu',
      };
    },
    events: [KERNEL],
    at: on(MONDAY, 22.25),
    findHost: ({ hosts }) => hosts().find((one) => /kept empty/.test(one.disabledReason ?? '')),
    decidedAt: on(TUESDAY, 11),
  },
  'a failed host': {
    fleet: PLAIN,
    events: [KERNEL, { what: 'reboot fails', hosts: ['hv01'], until: on(WEDNESDAY, 7) }],
    at: on(TUESDAY, 9),
    findHost: disabled('hv01', /planned reboot/),
    decidedAt: on(WEDNESDAY, 11),
    isKnownToBeOut: true,
  },
  'the drain for a reinstallation': {
    fleet: PLAIN,
    events: [REINSTALLATION],
    findHost: after('os-migrateLive'),
    decidedAt: on(TUESDAY, 11),
  },
  'a reinstallation': {
    fleet: PLAIN,
    events: [REINSTALLATION],
    findHost: ({ hosts }) => hosts().find(({ installations }) => installations !== undefined),
    decidedAt: on(TUESDAY, 11),
  },
  'a maintenance': {
    fleet: PLAIN,
    events: [{ what: 'drain', hosts: ['hv01'], until: on(MONDAY, 16) }],
    at: on(MONDAY, 13),
    findHost: disabled('hv01', /maintenance/),
    stage: 'ready',
    decidedAt: on(TUESDAY, 11),
    accepts: ['an outage'],
  },
  'a planned outage': {
    ...OUTAGE,
    at: on(MONDAY, 13),
    findHost: ({ world }) => world.named('hv03'),
    stage: 'planned',
    decidedAt: on(TUESDAY, 11),
    accepts: ['a maintenance'],
  },
  'an outage that is draining': {
    ...OUTAGE,
    findHost: after('os-migrateLive'),
    stage: 'draining',
    decidedAt: on(WEDNESDAY, 11),
  },
  'an outage that is shutting down': {
    ...OUTAGE,
    findHost: after('os-stop', 1, 'hv03'),
    stage: 'shutting-down',
  },
  'an outage that is ready': {
    ...OUTAGE,
    at: on(THURSDAY, 2.5) + 5 * MINUTE_MS,
    findHost: disabled('hv03', /maintenance/),
    stage: 'ready',
  },
  'an outage that is returning': { ...OUTAGE, findHost: after('os-start', 1, 'hv03'), stage: 'returning' },
  'an outage that is late': {
    ...OUTAGE,
    events: [
      ...OUTAGE.events,
      { what: 'host dies', hosts: ['hv03'], at: on(THURSDAY, 10), until: on(THURSDAY, 15.75) },
    ],
    at: on(THURSDAY, 15.5),
    findHost: disabled('hv03', /maintenance/),
    stage: 'late',
  },
  'the outage of a failed host': {
    fleet: PLAIN,
    events: [
      KERNEL,
      { what: 'reboot fails', hosts: ['hv01'], until: on(WEDNESDAY, 10) },
      { what: 'planned outage', hosts: ['hv01'], at: on(TUESDAY, 0), until: on(FRIDAY, 8) },
    ],
    at: on(WEDNESDAY, 9),
    findHost: disabled('hv01', /planned reboot/),
    decidedAt: on(FRIDAY, 7),
  },
  'a retirement': {
    fleet: PLAIN,
    events: [{ what: 'retirement', hosts: ['hv01'], until: on(FRIDAY, 8) }],
    findHost: after('os-migrateLive'),
    stage: 'draining',
    decidedAt: on(WEDNESDAY, 11),
    accepts: ['a maintenance', 'an outage'],
  },
} satisfies Record<string, Row>;

export type RowName = keyof typeof ROWS;

/** The hypervisor on which Nightshift has just asked Nova for this action, for the first or a later time. */
function after(action: string, count = 1, name?: string): Row['findHost'] {
  return ({ nova, world }) => {
    const asked = nova.actions.filter(
      (one) => one.action === action && one.hypervisor === (name ?? one.hypervisor),
    );
    return asked.length < count ? undefined : world.named(asked[count - 1]!.hypervisor);
  };
}

function disabled(name: string, reason: RegExp): Row['findHost'] {
  return ({ world }) => (reason.test(world.named(name).disabledReason ?? '') ? world.named(name) : undefined);
}
