/** Rules for placing servers: how much capacity must stay free, and which hypervisors a server may move to. */
import type { Headroom } from './headroom.ts';
import type { MigrationRules } from './migration-compatibility.ts';

export interface RoomRules {
  readonly headroom: Headroom;
  readonly reach: MigrationRules;
}
