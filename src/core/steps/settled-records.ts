/**
 * A host keeps a record of each command (see detached-script.ts). The record is settled when no recovery needs it any
 * more. The next command on the same host takes the names of such records along, which saves a request.
 * A record that this process never gets to mention expires on its host after a month.
 */
import type { SettledStep } from '../engine/job.ts';

/** Keeps the request short. */
const MAX_RECORDS_PER_COMMAND = 10;

const recordsByHost = new Map<string, string[]>();

/** Lets the host delete a record, unless a later try of the step has taken it over by then. */
export function settleRecord(host: string, name: string, { attempt, since }: SettledStep): void {
  recordsByHost.set(host, [...(recordsByHost.get(host) ?? []), `${attempt} ${since.getTime()} ${name}\n`]);
}

/** Returns a line for each record. */
export function takeSettledRecords(host: string): string {
  const waiting = recordsByHost.get(host) ?? [];
  const lines = waiting.splice(0, MAX_RECORDS_PER_COMMAND);
  if (waiting.length === 0) recordsByHost.delete(host);
  return lines.join('');
}
