/** The one judgement of why a daemon cannot do its work. Every view, the heartbeat and the alarm show its answer. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { DROPPED_SHOWN_MS } from '../engine/outbox.ts';
import type { DeliveryDelays, RelayFailure } from '../engine/upkeep/delivery-delays.ts';
import type { DaemonState } from '../engine/upkeep/liveness.ts';
import type { RedisVitals } from '../engine/upkeep/vitals.ts';
import { blamesSender } from '../mail/smtp-status.ts';
import type { Expiry, Fault, Health, Warning } from './trouble.ts';

export interface HealthFacts {
  readonly now: EpochMs;
  /** The file system of the state directory. Undefined if it cannot be examined. */
  readonly disk: Disk | undefined;
  readonly redis: (RedisVitals & { readonly deliveries: DeliveryDelays }) | { readonly whyAway: string };
  /** Why the data in Redis cannot be used. */
  readonly doubt: Extract<Fault, { kind: 'redis-untrusted' | 'redis-files-lost' }> | undefined;
  /** Undefined in a process that does not run as a daemon. */
  readonly daemon: DaemonState | undefined;
  /** The addresses in `operators.mail`. */
  readonly operators: readonly string[];
  /** Whether the configuration has the section `mail`. */
  readonly hasMail?: boolean;
  readonly expiries: readonly Expiry[];
}

export interface Disk {
  readonly machine: string;
  readonly path: string;
  readonly bytes: Capacity;
  /** The total is 0 in a file system without such a limit. */
  readonly inodes: Capacity;
}

interface Capacity {
  readonly free: number;
  readonly total: number;
}

/** A full file system often keeps a few blocks that nobody can use. */
const DISK_FULL_BELOW = { bytes: 2 ** 20, inodes: 1 };
/** A disk is filling up when less than this, and less than a tenth of it, is left. */
const DISK_FILLING_BELOW = { bytes: 2 * 2 ** 30, inodes: 50_000 };
const REDIS_FILLING_FROM = 0.75;
/** A relay that is back within this time was only restarted. */
const RELAY_PATIENCE_MS = MINUTE_MS;
/** Longer than greylisting takes. */
const MAIL_PATIENCE_MS = 2 * HOUR_MS;
const EXPIRY_NOTICE_MS = 14 * DAY_MS;
const GREYLISTING = /gr[ae]y-?list/i;

export function judgeHealth(facts: HealthFacts): Health {
  const { now, disk, redis, daemon, expiries } = facts;
  const ofDisk = disk === undefined ? [] : judgeDisk(disk);
  const ofRedis = redisFaults(facts);
  const ofRelay = 'whyAway' in redis ? [] : relayFaults(redis.deliveries, facts);
  return {
    faults: [
      ...ofDisk.filter((trouble) => trouble.kind === 'disk-full'),
      ...ofRedis,
      // Without Redis, every task of the daemon stands still.
      ...(daemon === undefined || ofRedis.length > 0 ? [] : daemonFaults(daemon)),
      ...ofRelay,
    ],
    warnings: [
      ...ofDisk.filter((trouble) => trouble.kind === 'disk-filling'),
      ...('whyAway' in redis
        ? []
        : [
            ...memoryWarnings(redis),
            ...heldWarnings(redis.deliveries, facts),
            ...delayWarnings(redis.deliveries, now, ofRelay),
            ...dropWarnings(redis.deliveries, now),
          ]),
      ...expiries
        .filter(({ at }) => at - now <= EXPIRY_NOTICE_MS)
        .map((expiry): Warning => ({ kind: 'credential-expiring', ...expiry, hasExpired: expiry.at <= now })),
    ],
  };
}

/** Whether the daemon cannot execute runs, which is all that a load balancer or an orchestrator should act on. */
export function stopsRuns(fault: Fault): boolean {
  if (fault.kind === 'schedules-stopped') return fault.isStuck;
  return fault.kind !== 'relay' && fault.kind !== 'run-not-taken';
}

function judgeDisk({ machine, path, ...disk }: Disk): (Fault | Warning)[] {
  const units = (['bytes', 'inodes'] as const).filter((unit) => disk[unit].total > 0);
  if (units.some((unit) => disk[unit].free < DISK_FULL_BELOW[unit]))
    return [{ kind: 'disk-full', machine, path }];
  const unit = units.find((one) => disk[one].free < Math.min(DISK_FILLING_BELOW[one], disk[one].total / 10));
  return unit === undefined ? [] : [{ kind: 'disk-filling', machine, path, unit, free: disk[unit].free }];
}

function redisFaults({ redis, doubt }: HealthFacts): Fault[] {
  const ofData = doubt === undefined ? [] : [doubt];
  if ('whyAway' in redis) return [{ kind: 'redis-away', why: redis.whyAway }, ...ofData];
  return redis.problem === undefined ? ofData : [{ kind: 'redis-unreliable', why: redis.problem }, ...ofData];
}

function daemonFaults({
  isLeaving,
  runsStuck,
  schedulesStuck,
  schedulesHeld,
  overdue,
}: DaemonState): Fault[] {
  if (isLeaving) return [{ kind: 'leaving' }];
  if (runsStuck !== undefined) return [{ kind: 'stuck', why: runsStuck }];
  const why = schedulesStuck ?? schedulesHeld;
  if (why !== undefined) return [{ kind: 'schedules-stopped', why, isStuck: schedulesStuck !== undefined }];
  return overdue === undefined ? [] : [{ kind: 'run-not-taken', ...overdue }];
}

function relayFaults({ relayFailures, waiting }: DeliveryDelays, { now, operators }: HealthFacts): Fault[] {
  const failures = relayFailures.filter(({ why }) => !GREYLISTING.test(why));
  const latest = failures.toSorted((a, b) => a.at - b.at).at(-1);
  if (latest === undefined || !concernEverybody(failures, operators)) return [];
  const since = failures.reduce((first, failure) => Math.min(first, failure.since), Infinity);
  return now - since < RELAY_PATIENCE_MS
    ? []
    : [{ kind: 'relay', since, why: latest.why, waiting, refusesRecipients: latest.to !== undefined }];
}

/** One refused recipient is no outage. But a site with a single operator may have written to nobody else. */
function concernEverybody(failures: readonly RelayFailure[], operators: readonly string[]): boolean {
  if (failures.some(({ to, why }) => to === undefined || blamesSender(why))) return true;
  const refused = new Set(failures.flatMap(({ to = [] }) => to.map(bareAddress)));
  return (
    refused.size > 1 || (operators.length > 0 && operators.every((one) => refused.has(bareAddress(one))))
  );
}

function bareAddress(address: string): string {
  return (/<([^<>]+)>\s*$/.exec(address)?.[1] ?? address).toLowerCase();
}

function memoryWarnings({ usedBytes, limitBytes, problem }: RedisVitals): Warning[] {
  const isFilling = problem === undefined && usedBytes >= REDIS_FILLING_FROM * limitBytes;
  return isFilling ? [{ kind: 'redis-filling', usedBytes, limitBytes }] : [];
}

/** Once mail is configured, the held notices leave with their next try. */
function heldWarnings({ held = 0 }: DeliveryDelays, { hasMail }: HealthFacts): Warning[] {
  return held === 0 || hasMail ? [] : [{ kind: 'no-relay', count: held }];
}

function dropWarnings({ dropped = [] }: DeliveryDelays, now: EpochMs): Warning[] {
  const mails = dropped.filter(({ at }) => now - at < DROPPED_SHOWN_MS);
  return mails.length === 0 ? [] : [{ kind: 'mails-dropped', mails }];
}

/** A fault of the relay already stands for the mails that wait for it. */
function delayWarnings(
  { oldest, delays }: DeliveryDelays,
  now: EpochMs,
  ofRelay: readonly Fault[],
): Warning[] {
  const isOld = ({ since, isForChannel }: (typeof delays)[number]): boolean =>
    now - since >= MAIL_PATIENCE_MS && (isForChannel || ofRelay.length === 0);
  const [first] = oldest.filter(isOld).toSorted((a, b) => a.since - b.since);
  if (first === undefined) return [];
  const { since, subject, why } = first;
  return [{ kind: 'mails-delayed', count: delays.filter(isOld).length, since, subject, why }];
}
