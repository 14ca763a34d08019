/** The rule about harm, on single servers. */
import { expect, it } from 'vitest';
import {
  isBlamedOnWork,
  isWithinWatch,
  mayAwaitLog,
  stopsMigrations,
} from '../../../../../src/modules/hypervisors/harm/lost-servers/blame-losses.ts';
import {
  findSymptom,
  type PastAction,
  unlessCausedByUser,
  watchMs,
} from '../../../../../src/modules/hypervisors/harm/lost-servers/judge-servers.ts';
import type {
  Symptom,
  WatchedServer,
} from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { type NoticedLoss } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';
import type { Server } from '../../../../../src/modules/openstack/fleet/cloud.ts';

const after = (minutes: number) => new Date(Date.UTC(2026, 10, 24, 22, minutes));
const WATCHED: WatchedServer = {
  id: 'a',
  name: 'web',
  work: 'moved',
  hypervisor: 'hv2',
  since: after(0).getTime(),
  run: 'r',
};

function stopped(minutes: number, noticedMinutes = minutes): NoticedLoss {
  const symptom = { kind: 'stopped', at: after(minutes).getTime() } as const;
  return { ...WATCHED, symptom, noticedAt: after(noticedMinutes).getTime() };
}

it.for<[string, Partial<Server> & { minutes?: number; wasPaused?: true }, Symptom['kind']?]>([
  ['runs', {}],
  ['is in ERROR', { status: 'ERROR' }, 'error'],
  ['is shut off', { status: 'SHUTOFF' }, 'stopped'],
  ['is being shut off', { task: 'powering-off' }, 'stopped'],
  ['is in ERROR after somebody else has moved it', { status: 'ERROR', hypervisor: 'hv3' }],
  ['stays paused', { isGuestPaused: true }, 'paused'],
  ['has only just arrived paused', { isGuestPaused: true, minutes: 0 }],
  ['is paused for a snapshot', { isGuestPaused: true, task: 'image_snapshot' }],
  ['was paused before its move', { isGuestPaused: true, wasPaused: true }],
])('finds the symptom, if any, of a server that %s', ([, { minutes = 5, wasPaused, ...seen }, kind]) => {
  const server = { hypervisor: 'hv2', status: 'ACTIVE', ...seen };
  const when = { now: after(minutes).getTime(), settings: { pollMs: 2000 } };

  expect(findSymptom({ ...WATCHED, wasPaused }, server, when)?.kind).toBe(kind);
});

it.for<['error' | 'stopped', string[], boolean]>([
  ['stopped', ['nova stop'], true],
  ['stopped', ['owner lock', 'nova stop'], true],
  ['stopped', ['owner stop'], false],
  ['stopped', ['we stop'], false],
  ['error', [], true],
  ['error', ['we start'], true],
  ['error', ['we live_migration_force_complete'], true],
  ['error', ['owner create'], true],
  ['error', ['owner rebuild'], false],
  ['error', ['owner start'], false],
])('decides whether the symptom "%s" is harm after the actions %j', ([kind, since, isHarm]) => {
  const actions = [...since, 'we live-migration'].map((id): PastAction => {
    const [by, action = ''] = id.split(' ');
    return { id, action, ours: by === 'we', byNova: by === 'nova' || undefined };
  });

  expect(unlessCausedByUser({ kind }, actions) !== undefined).toBe(isHarm);
});

it.for<[string, NoticedLoss[], number, boolean]>([
  ['came soon after the move, and was noticed a day later', [stopped(20, 1440)], 1000, true],
  ['came hours later, and alone', [stopped(300)], 10, false],
  ['came hours later, with another', [stopped(300), stopped(400)], 10, true],
  ['is one of two among a thousand servers', [stopped(300), stopped(400)], 1000, false],
  ['came days after another', [stopped(4000), stopped(400)], 10, false],
])('decides whether the work is to blame for a loss that %s', ([, all, watched, isBlamed]) => {
  expect(isBlamedOnWork(all[0]!, { knownLosses: all, watchedCount: watched })).toBe(isBlamed);
});

it('ignores a shutdown that came weeks after the move, but not one that was only noticed then', () => {
  expect([stopped(30_000), stopped(10, 30_000)].map(isWithinWatch)).toEqual([false, true]);
});

it.for<[string, { isBlamed: boolean; now: number; resetAt?: number }, boolean]>([
  ['is blamed on the work', { isBlamed: true, now: 900 }, true],
  ['came after the last reset of the breaker', { isBlamed: true, now: 900, resetAt: 100 }, true],
  ['came before a reset of the breaker', { isBlamed: true, now: 900, resetAt: 400 }, false],
  ['may be a coincidence, but is fresh', { isBlamed: false, now: 301 }, true],
  ['may be a coincidence, and has stayed alone', { isBlamed: false, now: 900 }, false],
])('decides whether migrations stop for a loss that %s', ([, { isBlamed, now, resetAt = 0 }, stops]) => {
  const breaker = { state: 'closed', since: after(resetAt).getTime(), why: '' } as const;

  expect(stopsMigrations({ ...stopped(300), isBlamed }, breaker, after(now).getTime())).toBe(stops);
});

it('watches for more than a minute unless the site says otherwise', () => {
  expect(watchMs({ pollMs: 250 })).toBe(65_000);
  expect([{ pollMs: 2000 }, { pollMs: 2000, watchSeconds: 660 }].map(watchMs)).toEqual([65_000, 660_000]);
});

function onSilentHost(minutes: number, noticedMinutes = minutes) {
  const symptom = { kind: 'stopped', at: after(minutes).getTime(), isHostSilent: true } as const;
  return { ...stopped(minutes, noticedMinutes), symptom, isBlamed: false };
}

it.for([
  ['one late stop on a silent host', [onSilentHost(600, 719)], true],
  ['the same after two hours', [onSilentHost(600, 720)], false],
  ['two such stops', [onSilentHost(600), onSilentHost(601)], false],
  ['a stop that would open a breaker', [{ ...onSilentHost(5), isBlamed: true }], false],
  ['a stop on a host that answers', [{ ...stopped(600), isBlamed: false }], false],
] as const)("decides whether the verdict on %s waits for libvirt's log", ([, losses, mayWait]) => {
  expect(mayAwaitLog(losses)).toBe(mayWait);
});
