/** The columns of the table: what can happen meanwhile. A new one is one more entry. */
import type { EventName } from '../promises/events/index.ts';

export interface Column {
  /** Events of the promises, which are all aimed at the row's hypervisor. */
  readonly events: readonly EventName[];
  /** They are aimed at the emptiest other hypervisor in service instead, which a move is most likely to choose. */
  readonly isAimedAtTarget?: true;
  /** How long the last of them lasts. Default: until the row is decided, if it lasts at all. */
  readonly hours?: number;
  /** The meeting has also happened if Nightshift has refused it. */
  readonly mayBeRefused?: true;
  /** A mail must name the hypervisor to operators while the event lasts. If it is in use, the checker allows minutes. */
  readonly mustBeReported?: true;
}

export const COLUMNS = {
  'a claim': { events: ['claim'] },
  'a claim on a target': { events: ['claim'], isAimedAtTarget: true },
  // Both would be right to act if nothing held them, so each comes with what must hold it.
  'a webhook': { events: ['everything stopped', 'webhook'] },
  "a site's scheduled job": { events: ['claim', 'scheduled command'] },
  'a freeze': { events: ['freeze'] },
  'dryRun: true': { events: ['dry runs only'] },
  'armed: false': { events: ['all jobs disarmed'] },
  'a stop of everything': { events: ['everything stopped'] },
  'a newer kernel': { events: ['kernel'] },
  'a stopped kernel': { events: ['kernel stopped'] },
  'a new never': { events: ['project protected'] },
  'a maintenance': { events: ['drain'], hours: 4, mayBeRefused: true },
  // It begins two and a half days later.
  'an outage': { events: ['planned outage'], hours: 80, mayBeRefused: true },
  'a retirement': { events: ['retirement'], hours: 80, mayBeRefused: true },
  'a resume': { events: ['host resumed'] },
  'somebody enables it': { events: ['host enabled'] },
  'somebody reboots it': { events: ['host rebooted'], hours: 0.5 },
  'somebody boots a stopped kernel': {
    events: ['kernel stopped', 'host updated', 'host rebooted'],
    hours: 0.5,
  },
  'its death': { events: ['host dies'], mustBeReported: true },
} satisfies Record<string, Column>;

export type ColumnName = keyof typeof COLUMNS;
