/** What keeps the morning mail from repeating itself. */
import { defineTable } from '../../../core/engine/table-name.ts';

/**
 * By the campaign's job: the night in which pending updates were first seen, or last mailed. By `room in ZONE`: how many
 * hypervisors the zone had when operators were advised to add one.
 */
export const MAILED_REMINDERS = defineTable<string>('update-reminders');
