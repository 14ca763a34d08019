/** The list of all events. A new fault is one more entry in one of its parts. */
import type { EventKind } from './event-kind.ts';
import { MACHINE_EVENTS } from './machines.ts';
import { MEETING_EVENTS } from './meetings.ts';
import { SYSTEM_EVENTS } from './new-system.ts';
import { OPERATOR_EVENTS } from './operators.ts';
import { OUTAGE_EVENTS } from './outages.ts';
import { OWNER_EVENTS } from './owners.ts';
import { PACKAGE_EVENTS } from './packages.ts';
import { PASSING_EVENTS } from './passing.ts';
import { SERVICE_EVENTS } from './services.ts';

const UNAIMED = {
  ...PACKAGE_EVENTS,
  ...MACHINE_EVENTS,
  ...OPERATOR_EVENTS,
  ...OUTAGE_EVENTS,
  ...OWNER_EVENTS,
  ...SERVICE_EVENTS,
  ...PASSING_EVENTS,
  ...SYSTEM_EVENTS,
};

const ALL = { ...UNAIMED, ...MEETING_EVENTS };

export type EventName = keyof typeof ALL;

export const EVENTS: Readonly<Record<EventName, EventKind>> = ALL;
/** The events that a seed can draw at any time. The others need a hypervisor that Nightshift holds. */
export const EVENT_NAMES = Object.keys(UNAIMED) as EventName[];
