/**
 * Remembers an outage across restarts of the daemon, so that a daemon that keeps failing to start raises one alarm, and
 * its successor gives the all-clear. Everything is in the name of an empty file, which even a full disk can usually take.
 */
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { MINUTE_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';

export interface MarkedOutage {
  readonly since: EpochMs;
  /** Somebody has received the alarm. */
  readonly isAnnounced: boolean;
}

/** An outage that was not announced, and that no daemon has confirmed for this long, says nothing about the present. */
const STALE_MS = 10 * MINUTE_MS;

export function readMarker(stateDir: string): MarkedOutage | undefined {
  try {
    const [file] = markersIn(stateDir);
    if (file === undefined) return undefined;
    const [, since, announced] = /(\d+)(\.announced)?$/.exec(file) ?? [];
    const isStale = announced === undefined && Date.now() - statSync(file).mtimeMs > STALE_MS;
    return since === undefined || isStale
      ? undefined
      : { since: Number(since), isAnnounced: announced !== undefined };
  } catch {
    return undefined;
  }
}

/** Without an outage, the marker is removed. Never throws: the running daemon remembers the outage anyway. */
export function writeMarker(stateDir: string, outage: MarkedOutage | undefined): void {
  try {
    mkdirSync(folderOf(stateDir), { recursive: true, mode: 0o700 });
    const file = outage && `${prefixOf(stateDir)}${outage.since}${outage.isAnnounced ? '.announced' : ''}`;
    if (file !== undefined) writeFileSync(file, '', { mode: 0o600 });
    for (const other of markersIn(stateDir)) if (other !== file) rmSync(other, { force: true });
  } catch {
    // The disk may be the trouble.
  }
}

function markersIn(stateDir: string): string[] {
  const files = readdirSync(folderOf(stateDir)).map((name) => join(folderOf(stateDir), name));
  return files.filter((file) => file.startsWith(prefixOf(stateDir)));
}

function folderOf(stateDir: string): string {
  return join(stateDir, 'daemons');
}

function prefixOf(stateDir: string): string {
  return join(folderOf(stateDir), `${hostname()}_outage-since-`);
}
