/** Decides which runs of built-in jobs can be replayed, and what becomes of the others. */

import type { Trigger } from '../../../core/engine/job.ts';
import { returnCommand } from '../../../modules/hypervisors/tables/hand-back.ts';
import { isOpen, type Journal, mayContinue, type StoredRun } from './stored-runs.ts';

export type Fate =
  | { readonly kind: 'continues' }
  /** It has ended already, and can no longer be resumed at its last step. */
  | { readonly kind: 'marked' }
  /** With `cleanup`, the daemon returns its hypervisors to service. With `tells`, operators hear how to start it again. */
  | { readonly kind: 'ends'; readonly why: string; readonly cleanup?: boolean; readonly tells?: boolean }
  /** It keeps its leases until a person starts it again or cancels it. */
  | { readonly kind: 'asks' };

/**
 * The oldest version of each job that is replayed, because no release stored its own version in a run. It is the version
 * of 0.10.0, except for platform upgrades: a new run would repeat their work, so they continue as long as their steps fit.
 */
const OLDEST_VERSIONS: ReadonlyMap<string | undefined, number> = new Map([
  ['audit-cloud', 4],
  ['check-moved-servers', 5],
  ['defragment-hypervisors', 6],
  // A maintenance whose host is drained has become a row by now.
  ['drain-hypervisor', 7],
  ['patch-compliance', 5],
  ['read-bounces', 3],
  ['reboot-hypervisor', 8],
  // No campaign of 0.10.0 fits today's loop. The runs of its hypervisors go on, and the next night plans afresh.
  ['reboot-hypervisors', 8],
  ['reset-hypervisor', 6],
  ['return-orphan', 5],
  ['return-reserved', 4],
  ['roll-services', 6],
  ['scale-osism', 2],
  ['shadow-report', 4],
  ['update-ai-factory', 3],
  ['update-edpm', 4],
  ['upgrade-backend-ai', 3],
  ['upgrade-osism', 4],
  ['watch-announcements', 4],
  ['watch-deadline', 6],
]);

/** A platform may be half upgraded, so other work stays away until a person has looked at it. */
const PLATFORM_JOBS = new Set([
  'roll-services',
  'scale-osism',
  'update-ai-factory',
  'update-edpm',
  'upgrade-backend-ai',
  'upgrade-osism',
]);

const DRAINING_JOBS = new Set(['reboot-hypervisor', 'reboot-hypervisors', 'defragment-hypervisors']);

const RETIRED = 'an upgrade has retired the run, so it cannot continue';

export function decideFate(run: StoredRun, journal: Journal): Fate {
  if (!mayContinue(run) || canReplay(run, journal)) return { kind: 'continues' };
  if (!isOpen(run)) return { kind: 'marked' };
  const { job = '', acting, cancel, endedAs, trigger = '{}' } = run.fields;
  if (acting !== '1' || endedAs !== undefined) return { kind: 'ends', why: RETIRED };
  if (job === 'watch-deadline' && cancel === undefined && findInKeys(journal, /^record the (deadline|fix)$/))
    return { kind: 'ends', why: `${RETIRED}. Its deadline still counts, and the daemon watches it` };
  const disabled = job === 'drain-hypervisor' ? findInKeys(journal, /^cordon (\S+)$/) : undefined;
  if (disabled !== undefined) {
    const why = `${RETIRED}. ${disabled} stays disabled, and the servers that were shut down on it stay off. When the maintenance is over, run: ${returnCommand(disabled)}`;
    return { kind: 'ends', why };
  }
  if (PLATFORM_JOBS.has(job) && cancel === undefined) return { kind: 'asks' };
  // A schedule starts its job again by itself, and a parent sees the end of its child.
  const { kind } = JSON.parse(trigger) as Partial<Trigger>;
  const tells = cancel === undefined && (kind === 'cli' || kind === 'http');
  return { kind: 'ends', why: RETIRED, cleanup: DRAINING_JOBS.has(job) && mayBeUndone(run, journal), tells };
}

function canReplay(run: StoredRun, journal: Journal): boolean {
  const { job, jobVersion, jobChanged, attached } = run.fields;
  const version = OLDEST_VERSIONS.get(job);
  // It is a job of the site's own.
  if (version === undefined) return true;
  // A wait has become a row, unless its run was already past it.
  if (job === 'reboot-hypervisor' && findInKeys(journal, /^begin to wait for (\S+)$/) !== undefined)
    return false;
  // A replay overwrites the version, and then sets `jobChanged`.
  if (Number(jobVersion) >= version && jobChanged === undefined) return true;
  // There is nothing to replay. But a campaign has chosen this hypervisor for a night that is over now.
  if (journal.size === 0) return attached === undefined || job !== 'reboot-hypervisor';
  // These undo the changes of other runs, and nothing would take their place.
  return job === 'return-reserved' || job === 'return-orphan';
}

/** A person decides if an outcome is unknown or packages are being installed, unless servers are off meanwhile. */
function mayBeUndone({ fields }: StoredRun, journal: Journal): boolean {
  const isInDoubt = fields.state === 'needs-decision' || journal.values().some(({ running }) => running);
  return !isInDoubt || findInKeys(journal, /^stop (\S+) off /) !== undefined;
}

/** The first group of the first key that matches. */
function findInKeys(journal: Journal, pattern: RegExp): string | undefined {
  return [...journal.keys()].map((key) => pattern.exec(key)?.[1]).find(Boolean);
}
