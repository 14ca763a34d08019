/** Rules for placing servers: how much capacity must stay free, and which hypervisors a server may move to. */
import { type Headroom, NO_HEADROOM } from './headroom.ts';
import { ANYWHERE, type MigrationRules } from './migration-compatibility.ts';

export interface RoomRules {
  readonly headroom: Headroom;
  readonly reach: MigrationRules;
}

export const ANY_ROOM: RoomRules = { headroom: NO_HEADROOM, reach: ANYWHERE };
