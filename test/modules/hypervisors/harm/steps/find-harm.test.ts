/** What one look at the cloud records: a row for each key that it looks up, and for each of its conditions. */
import { describe, expect, it } from 'vitest';
import { CallError } from '../../../../../src/common/errors.ts';
import { MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import { BREAKERS } from '../../../../../src/core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../src/core/context.ts';
import type { Json } from '../../../../../src/core/engine/job.ts';
import { asConverted, type DeclaredTable } from '../../../../../src/core/engine/table-name.ts';
import { whoShouldKnow } from '../../../../../src/modules/hypervisors/harm/crashed-machines/crashes.ts';
import {
  endWatch,
  resumeWatch,
} from '../../../../../src/modules/hypervisors/harm/crashed-machines/steps/watch-machine.ts';
import { isStillDown } from '../../../../../src/modules/hypervisors/harm/lost-servers/still-down.ts';
import {
  findAndRecordHarm,
  recordLoss,
  whyHarmStopsRun,
} from '../../../../../src/modules/hypervisors/harm/steps/find-harm.ts';
import type { InspectionDepth } from '../../../../../src/modules/hypervisors/harm/steps/inspect.ts';
import { CLAIMS } from '../../../../../src/modules/hypervisors/tables/claims.ts';
import { MAINTENANCES } from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import {
  WATCHED_MACHINES,
  type WatchedBoot,
} from '../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import {
  LOST_SERVERS,
  listLostAfterWork,
  WATCHED_SERVERS,
} from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';
import type {
  ServerAction,
  ServiceState,
  TrackedServer,
} from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { server } from '../../../../support/builders.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';
import {
  claimUntil,
  crashAt,
  hoursAgo,
  KERNEL,
  NOW,
  watched,
  witnesses,
} from '../../support/watched-machines.ts';

const isoHoursAgo = (hours: number) => toIso(hoursAgo(hours));

const SETTINGS = { pollMs: 2000 };
const STOPPED = [`kernel ${KERNEL}`];
const DOWN = { service: { up: false }, answer: 'silent' } as const;
const FENCED = { ...DOWN, service: { up: false, disabled: 'Masakari detected host failed.' } } as const;
const BOOTED = { answer: { bootId: 'newer', hoursAgo: 1 } } as const;

type Answer =
  'silent' | 'refuses' | { readonly bootId: string; readonly hoursAgo: number; readonly kernel?: string };

/** The state of hv1 and of the server `web`. Every other machine is well. */
interface Case {
  /** Null if Nightshift has not rebooted hv1. */
  readonly boot?: Partial<WatchedBoot> | null;
  /** Null if Nova no longer has hv1. */
  readonly service?: Partial<ServiceState> | null;
  readonly answer?: Answer;
  readonly othersAnswer?: Answer;
  /** The wtmp of hv1 shows a shutdown so many hours ago. */
  readonly shutDown?: number;
  /** No machine has a record of its earlier boots. */
  readonly cannotTell?: true;
  /** Null if it is deleted. */
  readonly web?: Partial<TrackedServer> | null;
  /** Nightshift moved `web` to hv1 so many hours ago. */
  readonly moved?: number;
  /** Who did what to `web` how many hours ago, oldest first. */
  readonly actions?: readonly (readonly [by: string, action: string, hours: number])[];
  /** `web` was evacuated from that host so many hours ago. */
  readonly evacuated?: readonly [from: string, hours: number];
  /** The server that Masakari has heard of. */
  readonly failed?: string;
  readonly coversEveryHost?: true;
  readonly rows?: Readonly<Record<string, Readonly<Record<string, object>>>>;
}

function openSite(given: Case) {
  const { boot = {}, service = {}, web = {}, moved, actions = [], failed, rows } = given;
  const watch = {
    id: 'web',
    name: 'web',
    work: 'moved',
    hypervisor: 'hv1',
    run: 'r',
    since: hoursAgo(moved ?? 0),
  };
  const initial: NonNullable<Case['rows']> = {
    ...rows,
    [WATCHED_MACHINES.name]: { ...(boot && { hv1: watched(boot) }), ...rows?.[WATCHED_MACHINES.name] },
    [WATCHED_SERVERS.name]: moved === undefined ? {} : { web: watch },
  };
  const tables = new Map(Object.entries(initial).map(([name, all]) => [name, new Map(Object.entries(all))]));
  const table = (declared: DeclaredTable<Json>) => {
    const { name } = asConverted(declared);
    const stored = tables.get(name) ?? tables.set(name, new Map()).get(name)!;
    const set = (key: string, row: object) => void stored.set(key, row);
    const [get, all] = [async (key: string) => stored.get(key), async () => new Map(stored)];
    const update = async (key: string, change: (row: unknown) => object) => set(key, change(stored.get(key)));
    return { get, all, set, update, setUnlessOlder: set, delete: (key: string) => stored.delete(key) };
  };
  const clock = { now: NOW };
  const scope = {
    table,
    now: () => new Date(clock.now),
    log: { warn: () => {} },
    journal: () => [{ startedAt: isoHoursAgo(1) }],
    signal: new AbortController().signal,
    timers: { pause: async () => {} },
  } as unknown as StepScope;

  const calls: string[] = [];
  const servers = web === null ? [] : [{ ...server('web', 'hv1'), createdAt: isoHoursAgo(500), ...web }];
  const history = actions.map(([by, action, hours]): ServerAction => {
    return {
      id: action,
      action,
      ours: by === 'we',
      byNova: by === 'nova' || undefined,
      at: isoHoursAgo(hours),
    };
  });
  const stateOf = (name: string) => ({ up: true, heardAt: isoHoursAgo(1), ...(name === 'hv1' && service) });
  const cloud = {
    trackedServers: async () => (calls.push('servers'), servers),
    actions: async () => (calls.push('actions'), history.toReversed()),
    evacuations: async () => {
      const [from, hours] = given.evacuated ?? [];
      return hours === undefined ? [] : [{ serverId: 'web', from, createdAt: isoHoursAgo(hours) }];
    },
    failedGuests: async () => (failed ? [{ serverId: failed, at: isoHoursAgo(1) }] : []),
    serviceStates: async (asked: string[], { withDown = false } = {}) => {
      calls.push('services');
      const names = withDown && !stateOf('hv1').up ? [...asked, 'hv1'] : asked;
      return new Map(
        names.filter((name) => service !== null || name !== 'hv1').map((name) => [name, stateOf(name)]),
      );
    },
  };
  const host = (name: string) => ({
    async run(command: readonly string[]) {
      calls.push(`ssh ${name}`);
      if (command.includes('boot-end')) {
        const record = (what: string, hours: number | undefined) =>
          hours === undefined ? '' : `${what}  ${KERNEL} ${isoHoursAgo(hours).replace('.000Z', '+00:00')}\n`;
        const wtmp = record('reboot   system boot', 0) + record('shutdown system down', given.shutDown);
        return { exit: 0, stderr: '', stdout: given.cannotTell ? '' : wtmp };
      }
      const answer: Answer = (name === 'hv1' ? given.answer : given.othersAnswer) ?? {
        bootId: 'new',
        hoursAgo: 73,
      };
      if (typeof answer === 'string')
        throw new CallError(answer, { retryable: answer === 'silent', sent: false });
      const booted = hoursAgo(answer.hoursAgo) / 1000;
      return {
        exit: 0,
        stderr: '',
        stdout: `running=${answer.kernel ?? KERNEL}\nboot=${answer.bootId}\nbooted=${booted}\n`,
      };
    },
  });
  const optionsOf = () => ({ clusters: { db: { members: ['hv1', 'ctl2'] } } });
  const ctx = {
    cloud,
    host,
    optionsOf,
    runId: 'r',
    coversEveryHost: given.coversEveryHost,
  } as unknown as Context<unknown>;

  async function look(depth: InspectionDepth = 'thorough') {
    await findAndRecordHarm(ctx, scope, SETTINGS, depth);
    const { boot: after, silence } = (await scope.table(WATCHED_MACHINES).get('hv1')) ?? {};
    const loss = await scope.table(LOST_SERVERS).get('web');
    return {
      boot: after,
      silence: silence && (silence.endedAt === undefined ? silence.guests.map(({ id }) => id) : 'ended'),
      crashes: after?.crashes.map(({ kind }) => kind) ?? [],
      hasEnded: after?.endedAt !== undefined,
      open: [...(await scope.table(BREAKERS).all())].flatMap(([name, { state }]) =>
        state === 'open' ? [name] : [],
      ),
      lost: loss && `${loss.symptom.kind}${loss.isBlamed ? ', blamed' : ''}`,
      loss,
      watch: await scope.table(WATCHED_SERVERS).get('web'),
    };
  }
  return { ctx, scope, clock, calls, servers, history, look };
}

const NOTHING = { crashes: [], hasEnded: false, open: [], lost: undefined, silence: undefined };
const ENDED = { ...NOTHING, hasEnded: true };
const SILENT = { ...NOTHING, open: STOPPED, silence: ['web'] };
const crashed = (kind: string) => ({ crashes: [kind], open: STOPPED });

const LONG_NAME_BOOTED = {
  othersAnswer: BOOTED.answer,
  rows: { [WATCHED_MACHINES.name]: { 'hv2.example.org': watched() } },
};

describe('the look at a hypervisor', () => {
  it.for<[string, Case, object]>([
    ['is well', {}, NOTHING],
    ['is down and silent', DOWN, { ...SILENT, boot: { bootId: 'new' } }],
    ['is down and refuses the login', { ...DOWN, answer: 'refuses' }, SILENT],
    ['was fenced', FENCED, { ...crashed('down'), lost: 'host-crashed, blamed', boot: { bootId: undefined } }],
    [
      'is silent on a proven kernel',
      { ...DOWN, rows: { [WATCHED_MACHINES.name]: witnesses(20) } },
      { ...SILENT, open: [] },
    ],
    ['is down in Nova, but answers with its boot id', { service: { up: false } }, NOTHING],
    ['is silent, but up in Nova', { answer: 'silent' }, NOTHING],
    [
      'was rebooted on purpose under a moved server',
      { ...BOOTED, shutDown: 1.1, moved: 5 },
      { ...NOTHING, boot: { bootId: 'newer' }, watch: undefined },
    ],
    [
      'was rebooted on purpose under a moved server, and never by Nightshift',
      {
        ...BOOTED,
        boot: null,
        shutDown: 1.1,
        moved: 5,
        web: { status: 'SHUTOFF' },
        actions: [['nova', 'stop', 0.9]],
      },
      { ...NOTHING, watch: undefined },
    ],
    [
      'cannot tell how its boot has ended',
      { ...BOOTED, cannotTell: true },
      { open: [], lost: 'host-crashed', boot: { crashes: [{ isUncertain: true, isBlamed: false }] } },
    ],
    ['cannot tell, but was fenced', { ...FENCED, ...BOOTED, cannotTell: true }, crashed('rebooted')],
    [
      'crashes on a proven kernel, after a boot that may have been no crash',
      {
        ...BOOTED,
        boot: { crashes: [{ ...crashAt(3), isUncertain: true }] },
        rows: { [WATCHED_MACHINES.name]: witnesses(20) },
      },
      { open: [] },
    ],
    ['was shut down only before the watched boot', { ...BOOTED, shutDown: 74 }, crashed('rebooted')],
    [
      'has crashed since somebody rebooted it',
      { ...BOOTED, boot: { bootIdSince: hoursAgo(5) }, shutDown: 5.5 },
      crashed('rebooted'),
    ],
    ['was shut down long after it had crashed', { ...BOOTED, shutDown: 0.5 }, crashed('rebooted')],
    [
      'has a new boot id',
      BOOTED,
      { ...crashed('rebooted'), lost: 'host-crashed, blamed', boot: { bootId: 'newer' } },
    ],
    [
      'has a new boot id and a wrong clock',
      { answer: { bootId: 'newer', hoursAgo: -9 } },
      crashed('rebooted'),
    ],
    [
      'has crashed into its previous kernel',
      { answer: { ...BOOTED.answer, kernel: 'old' } },
      { ...crashed('rebooted'), hasEnded: true },
    ],
    ['crashes while it is empty', { ...FENCED, web: null }, crashed('down')],
    [
      'crashes on a proven kernel',
      { ...FENCED, rows: { [WATCHED_MACHINES.name]: witnesses(20) } },
      { crashes: ['down'], open: [], lost: 'host-crashed' },
    ],
    [
      'crashed before the reset of its own kernel',
      {
        ...FENCED,
        rows: { [BREAKERS.name]: { [STOPPED[0]!]: { state: 'closed', since: isoHoursAgo(0.5) } } },
      },
      { crashes: ['down'], open: [] },
    ],
    [
      'crashed before the reset of another breaker',
      {
        ...FENCED,
        rows: { [BREAKERS.name]: { 'reboot-hypervisors': { state: 'closed', since: isoHoursAgo(0.5) } } },
      },
      crashed('down'),
    ],
    [
      'is still down after its crash',
      { ...DOWN, boot: { bootId: undefined, crashes: [crashAt(1)] } },
      { ...NOTHING, crashes: ['down'] },
    ],
    [
      'is back after its crash',
      { ...BOOTED, boot: { bootId: undefined, crashes: [crashAt(2)] } },
      { ...NOTHING, crashes: ['down'], boot: { bootId: 'newer' } },
    ],
    ['was rebooted eight days ago', { ...DOWN, boot: { since: hoursAgo(8 * 24) } }, NOTHING],
    ['is being rebooted by Nightshift', { ...DOWN, boot: { endedAt: hoursAgo(1) } }, ENDED],
    ['was removed from Nova', { service: null }, ENDED],
    ['is claimed', { ...DOWN, rows: { [CLAIMS.name]: { hv1: claimUntil(-1) } } }, ENDED],
    [
      'booted during a claim that has ended',
      { ...BOOTED, rows: { [CLAIMS.name]: { hv1: claimUntil(0.5) } } },
      ENDED,
    ],
    [
      'booted after its claim',
      { ...BOOTED, rows: { [CLAIMS.name]: { hv1: claimUntil(2) } } },
      crashed('rebooted'),
    ],
    [
      'crashes while another is claimed',
      { ...FENCED, rows: { [CLAIMS.name]: { hv2: claimUntil(-1) } } },
      crashed('down'),
    ],
    [
      'has booted during a claim on its short name',
      { ...LONG_NAME_BOOTED, rows: { ...LONG_NAME_BOOTED.rows, [CLAIMS.name]: { hv2: claimUntil(-1) } } },
      { open: [] },
    ],
    ['has a long name, and has booted without a claim', LONG_NAME_BOOTED, { open: STOPPED }],
    ['is in maintenance', { ...DOWN, rows: { [MAINTENANCES.name]: { m: maintenanceRow('hv1') } } }, ENDED],
    [
      'crashes while another is in maintenance',
      { ...FENCED, rows: { [MAINTENANCES.name]: { m: maintenanceRow('hv2') } } },
      crashed('down'),
    ],
    ['was disabled and emptied', { ...DOWN, service: { up: false, disabled: 'disk' }, web: null }, ENDED],
    ['was disabled, but still had a guest', { ...DOWN, service: { up: false, disabled: 'disk' } }, SILENT],
    [
      'was emptied by Masakari',
      { ...DOWN, service: { up: false, disabled: 'Masakari detected host failed.' }, web: null },
      crashed('down'),
    ],
    [
      'was emptied by Instance HA',
      {
        ...DOWN,
        service: { up: false, disabled: 'instanceha evacuation complete: 2026-11-24T21:45:00' },
        web: null,
      },
      crashed('down'),
    ],
    [
      'was evacuated by an operator',
      {
        ...DOWN,
        service: { up: false, disabled: 'dead' },
        moved: 9,
        web: { hypervisor: 'hv2' },
        actions: [['kim', 'evacuate', 0.5]],
      },
      { ...crashed('down'), lost: 'evacuated, blamed' },
    ],
  ])('records what follows if it %s', async ([, given, expected]) => {
    expect(await openSite(given).look()).toMatchObject(expected);
  });

  it.for<[string, Case, string | undefined]>([
    [
      'Nova stopped after the boot',
      { web: { status: 'SHUTOFF' }, actions: [['nova', 'stop', 0.9]] },
      'host-crashed, blamed',
    ],
    [
      'Nova stopped after the boot, soon after its move',
      { moved: 1.2, web: { status: 'SHUTOFF' }, actions: [['nova', 'stop', 0.9]] },
      'host-crashed, blamed',
    ],
    ['had stopped hours before', { web: { status: 'SHUTOFF' }, actions: [['nova', 'stop', 5]] }, undefined],
    [
      'had died hours before, long after its move',
      { moved: 9, web: { status: 'SHUTOFF' }, actions: [['nova', 'stop', 5]] },
      'stopped',
    ],
    ['its owner has stopped', { web: { status: 'SHUTOFF' }, actions: [['owner', 'stop', 0.9]] }, undefined],
    ['was created after the boot', { web: { createdAt: isoHoursAgo(0.5) } }, undefined],
    ['was moved there after the boot', { moved: 0.5 }, undefined],
    ['is on another hypervisor', { web: { hypervisor: 'hv2' } }, undefined],
  ])('after a crash, judges a server that %s', async ([, given, lost]) => {
    expect(await openSite({ ...BOOTED, ...given }).look()).toMatchObject({ lost, open: STOPPED });
  });

  const ELSEWHERE = { hypervisor: 'hv2', updatedAt: isoHoursAgo(0.9) };
  it.for<[string, Case, string | undefined]>([
    ['from a fenced host', FENCED, 'evacuated, blamed'],
    ['by hand, from a silent host', DOWN, 'evacuated, blamed'],
    [
      'after the end of its own watch',
      { ...FENCED, moved: 130, actions: [['kim', 'evacuate', 0.9]] },
      'evacuated, blamed',
    ],
    ['from a host that has booted since', { ...BOOTED, evacuated: ['hv1', 2] }, 'evacuated, blamed'],
    ['while it was off', { ...FENCED, web: { ...ELSEWHERE, status: 'SHUTOFF' } }, undefined],
    ['from another host', { ...FENCED, evacuated: ['hv3', 0.9] }, undefined],
    ['in an earlier outage', { ...FENCED, evacuated: ['hv1', 30] }, undefined],
  ])('judges a server that was evacuated before the first look, %s', async ([, given, lost]) => {
    const site = openSite({ web: ELSEWHERE, evacuated: ['hv1', 0.9], ...given });

    expect(await site.look()).toMatchObject({ lost, open: STOPPED });
  });

  it.for<[string, Case, string | undefined]>([
    ['was fenced under a moved server', { ...FENCED, moved: 1.2 }, 'host-crashed'],
    [
      'has booted under a moved server',
      { ...BOOTED, moved: 1.2, web: { status: 'SHUTOFF' }, actions: [['nova', 'stop', 0.9]] },
      'host-crashed',
    ],
    [
      'has booted while its moved server was shut down',
      {
        ...BOOTED,
        moved: 9,
        actions: [
          ['kim', 'stop', 1.1],
          ['kim', 'start', 0.9],
        ],
      },
      undefined,
    ],
    ['has lost only its compute service', { service: { up: false }, moved: 1.2 }, undefined],
    ['is down under a server that was not moved', DOWN, undefined],
  ])('stops nothing if it was not rebooted, and %s', async ([, given, lost]) => {
    const site = openSite({ ...given, boot: null });

    expect(await site.look()).toMatchObject({ ...NOTHING, lost });
    expect(await whyHarmStopsRun(site.ctx, site.scope, SETTINGS)).toBeUndefined();
  });

  it.for<[string, Case, number | undefined]>([
    ['was moved there', { moved: 30 }, 30],
    ['was created there', { web: { createdAt: isoHoursAgo(40) } }, 40],
    ['has come by other means', {}, 0],
    ['is stopped', { web: { status: 'SHUTOFF' } }, undefined],
    ['is not its first', { moved: 30, boot: { guestsSince: hoursAgo(50) } }, 50],
  ])('records since when it has had guests if its server %s', async ([, given, hours]) => {
    expect((await openSite(given).look()).boot?.guestsSince).toBe(
      hours === undefined ? undefined : hoursAgo(hours),
    );
  });
});

it.for<[string, Case, object]>([
  ['is silent while another answers', { answer: 'silent' }, { ...SILENT, silence: [] }],
  ['is silent like every other machine', { answer: 'silent', othersAnswer: 'silent' }, NOTHING],
  ['refuses the login', { answer: 'refuses' }, NOTHING],
  ['has a new boot id', BOOTED, crashed('rebooted')],
  ['was rebooted on purpose', { ...BOOTED, shutDown: 1.1 }, { ...NOTHING, boot: { bootId: 'newer' } }],
  ['is claimed', { ...BOOTED, rows: { [CLAIMS.name]: { hv1: claimUntil(-1) } } }, ENDED],
])('judges a controller that %s, without asking Nova', async ([, given, expected]) => {
  const site = openSite({ ...given, boot: { kind: 'controller' } });

  expect(await site.look()).toMatchObject(expected);
  expect(site.calls.filter((call) => !call.startsWith('ssh'))).toEqual([]);
});

describe('the second look at a silent hypervisor', () => {
  const UP = { service: { up: true } };
  const OLD_BOOT = { ...UP, answer: { bootId: 'new', hoursAgo: 73 } };
  const NEW_BOOT = { ...UP, answer: { bootId: 'newer', hoursAgo: 0.5 } };
  const CRASHED = { ...crashed('down'), silence: undefined, lost: 'host-crashed, blamed' };
  const PROVEN = { rows: { [WATCHED_MACHINES.name]: witnesses(20) } };
  const NOT_REBOOTED = { boot: null, moved: 1.2 };
  const MIGRATING: Case = {
    actions: [
      ['kim', 'evacuate', 200],
      ['we', 'live-migration', 1.1],
    ],
  };
  const LEFT = { web: { hypervisor: 'hv2' } };

  it.for<[string, Case, Case, object]>([
    ['is still silent', {}, {}, SILENT],
    ['is up in Nova, but refuses the login', {}, { ...UP, answer: 'refuses' }, SILENT],
    ['answers from its old boot', {}, OLD_BOOT, { crashes: [], silence: 'ended', lost: undefined }],
    ['answers from a new boot', {}, NEW_BOOT, { ...CRASHED, boot: { bootId: 'newer' } }],
    ['has been fenced', {}, FENCED, { ...CRASHED, boot: { bootId: undefined } }],
    ['has had its server evacuated', { actions: [['kim', 'evacuate', 0]] }, LEFT, CRASHED],
    ['has finished a migration', MIGRATING, LEFT, SILENT],
    [
      'has finished a migration, and then crashed',
      MIGRATING,
      { ...LEFT, ...NEW_BOOT },
      { ...CRASHED, lost: undefined },
    ],
    [
      'has left a migrating server in ERROR',
      { ...MIGRATING, moved: 9 },
      { web: { status: 'ERROR' } },
      { crashes: [], silence: ['web'] },
    ],
    ['has crashed on a proven kernel', PROVEN, NEW_BOOT, { ...CRASHED, open: [], lost: 'host-crashed' }],
    ['was not rebooted, and is still silent', NOT_REBOOTED, {}, { ...SILENT, open: [] }],
    ['was not rebooted, and has stayed up', NOT_REBOOTED, OLD_BOOT, { ...NOTHING, silence: 'ended' }],
    ['was not rebooted, and has crashed', NOT_REBOOTED, NEW_BOOT, { ...NOTHING, lost: 'host-crashed' }],
  ])('records what follows if it %s', async ([, before, later, expected]) => {
    const given = { ...DOWN, ...before, service: { ...DOWN.service } };
    const site = openSite(given);
    await site.look();
    Object.assign(given.service, later.service);
    Object.assign(given, { answer: later.answer ?? given.answer });
    Object.assign(site.servers[0]!, later.web);
    site.clock.now += MINUTE_MS;

    expect(await site.look()).toMatchObject(expected);
  });
});

describe('the look at a hypervisor that Nightshift has not touched', () => {
  const UNTOUCHED = { ...DOWN, boot: null, coversEveryHost: true } as const;
  const DISABLED = { service: { up: false, disabled: 'disk' } };

  it.for<[string, Case, string[] | undefined]>([
    ['is down and silent', {}, ['web']],
    ['is empty, but enabled', { web: null }, []],
    ['is disabled, but has a running server', DISABLED, ['web']],
    ['was emptied by Masakari', { ...FENCED, web: null }, []],
    ['is still down after a claim', { rows: { [CLAIMS.name]: { hv1: claimUntil(0.5) } } }, ['web']],
    ['is disabled, and has only a stopped server', { ...DISABLED, web: { status: 'SHUTOFF' } }, undefined],
    ['is claimed', { rows: { [CLAIMS.name]: { hv1: claimUntil(-1) } } }, undefined],
    ['is in maintenance', { rows: { [MAINTENANCES.name]: { m: maintenanceRow('hv1') } } }, undefined],
    ['answers over SSH', { answer: { bootId: 'old', hoursAgo: 900 } }, undefined],
    ['is up in Nova', { service: { up: true }, moved: 30 }, undefined],
    ['was last heard two months ago', { service: { up: false, heardAt: isoHoursAgo(1440) } }, undefined],
  ])('accuses nothing, and decides whether to raise the alarm if it %s', async ([, given, silence]) => {
    expect(await openSite({ ...UNTOUCHED, ...given }).look()).toMatchObject({ ...NOTHING, silence });
  });

  it('notices that somebody has enabled a host that was in repair, although it is still down', async () => {
    const service: { up: boolean; disabled?: string } = { ...DISABLED.service };
    const site = openSite({ ...UNTOUCHED, service, web: null });
    await site.look();
    delete service.disabled;

    expect(await site.look()).toMatchObject({ silence: [] });
  });

  it('shares its list of services with the look at the watched hosts', async () => {
    const site = openSite({ coversEveryHost: true });

    await site.look('routine');

    expect(site.calls.filter((call) => call === 'services')).toHaveLength(1);
  });

  it('is not made before a reboot, which must not wait for a dead host', async () => {
    const site = openSite(UNTOUCHED);

    expect([(await site.look('quick')).silence, site.calls]).toEqual([undefined, []]);
  });

  it('gives operators time before the owners hear, even if its compute service has long been down', async () => {
    const site = openSite(UNTOUCHED);
    await site.look();
    const { silence } = (await site.scope.table(WATCHED_MACHINES).get('hv1'))!;

    expect([0, 30].map((minutes) => whoShouldKnow(silence!, NOW + minutes * MINUTE_MS))).toEqual([
      'operators',
      'owners',
    ]);
  });

  it('lists every server of a host to which one was moved, and does not count the others against our work', async () => {
    const site = openSite({ ...UNTOUCHED, ...FENCED, moved: 30 });
    site.servers.push({ ...site.servers[0]!, id: 'db', name: 'db' });

    for (const _ of [1, 2]) await site.look();

    const lost = await site.scope.table(LOST_SERVERS).all();
    expect([[...lost.keys()], listLostAfterWork(lost)]).toEqual([['web', 'db'], ['web']]);
  });
});

const RESTARTED = [
  ['somebody', 'stop', 1],
  ['somebody', 'start', 0.9],
] as const;

it.for<[string, Case, object]>([
  [
    'Nova stopped and its owner started',
    {
      actions: [
        ['nova', 'stop', 1],
        ['owner', 'start', 0.9],
      ],
    },
    { lost: 'stopped, blamed', loss: { symptom: { afterwards: 'started' } } },
  ],
  [
    'Nova stopped and its owner deleted',
    {
      web: null,
      actions: [
        ['nova', 'stop', 1],
        ['owner', 'delete', 0.9],
      ],
    },
    { loss: { symptom: { afterwards: 'deleted' } } },
  ],
  [
    'Masakari has repaired',
    { actions: RESTARTED, failed: 'web' },
    { lost: 'stopped, blamed', open: ['reboot-hypervisors', `kernel ${KERNEL}`] },
  ],
  [
    'Masakari has only stopped so far',
    { web: { status: 'SHUTOFF' }, actions: [RESTARTED[0]], failed: 'web' },
    { lost: 'stopped, blamed' },
  ],
  ['its owner restarted while another server failed', { actions: RESTARTED, failed: 'db' }, NOTHING],
  [
    'Nightshift has stopped and started',
    {
      actions: [
        ['we', 'stop', 1],
        ['we', 'start', 0.9],
      ],
      failed: 'web',
    },
    NOTHING,
  ],
  [
    'Nova had stopped before its move',
    {
      actions: [
        ['nova', 'stop', 5],
        ['owner', 'start', 4],
      ],
    },
    NOTHING,
  ],
  [
    'died after somebody had moved it on',
    {
      web: { hypervisor: 'hv2' },
      actions: [
        ['kim', 'live-migration', 1.1],
        ['nova', 'stop', 1],
      ],
    },
    NOTHING,
  ],
  [
    'its owner has deleted',
    { web: null, actions: [['owner', 'delete', 1]] },
    { ...NOTHING, watch: { isDeleted: true } },
  ],
  [
    'its owner has stopped',
    { web: { status: 'SHUTOFF' }, actions: [['owner', 'stop', 1]] },
    { ...NOTHING, watch: undefined },
  ],
])('judges a moved server that %s', async ([, given, expected]) => {
  const web = given.web === null ? null : { updatedAt: isoHoursAgo(0.9), ...given.web };

  expect(await openSite({ ...given, web, moved: 1.2 }).look('servers')).toMatchObject(expected);
});

it.for([
  ['has not changed since its move', 2, []],
  ['has changed once', 1, ['actions']],
] as const)('reads the actions of a server that %s at most once', async ([, hours, expected]) => {
  const site = openSite({ moved: 1.5, web: { updatedAt: isoHoursAgo(hours) } });

  for (const _ of [1, 2]) await site.look('servers');

  expect(site.calls.filter((call) => call !== 'servers')).toEqual(expected);
});

it('notices a server that has died and was started again between two looks', async () => {
  const site = openSite({ moved: 1.2, web: { updatedAt: isoHoursAgo(1.1) } });
  expect(await site.look('servers')).toMatchObject(NOTHING);

  site.history.push(
    { id: 'stop', action: 'stop', ours: false, byNova: true, at: isoHoursAgo(1) },
    { id: 'start', action: 'start', ours: false, at: isoHoursAgo(0.9) },
  );
  site.servers[0]!.updatedAt = isoHoursAgo(0.9);

  expect(await site.look('servers')).toMatchObject({ lost: 'stopped, blamed' });
});

it.for<[string, Case, number, string[]]>([
  ['it was watching too', { moved: 0.5 }, 0.5, STOPPED],
  ['it took for a resident', {}, 0.5, STOPPED],
  ['has been moved there again since', { moved: 0.5 }, -1, [...STOPPED, 'reboot-hypervisors']],
])(
  'decides whether a drain blames its move for a silent server after another run has recorded a crash with a server that %s',
  async ([, given, movedHoursAgo, open]) => {
    const { ctx, scope, clock, look } = openSite({ ...FENCED, ...given });
    await look();
    const since = hoursAgo(movedHoursAgo);
    clock.now = Math.max(NOW, since) + MINUTE_MS;
    const symptom = { kind: 'silent', address: '192.0.2.101' } as const;
    const move = { id: 'web', name: 'web', work: 'moved', hypervisor: 'hv1', run: 'r', since } as const;

    await recordLoss(ctx, scope, SETTINGS, { ...move, symptom, noticedAt: clock.now });

    expect((await look()).open).toEqual(open);
  },
);

it('asks as many machines before a reboot in a large cloud as in a small one, and others each time', async () => {
  const site = openSite({ boot: null, rows: { [WATCHED_MACHINES.name]: witnesses(200) } });

  for (const _ of [1, 2]) {
    await site.look('quick');
    site.clock.now += 5 * MINUTE_MS;
  }

  const logins = site.calls.filter((call) => call.startsWith('ssh'));
  expect([new Set(logins).size, site.calls.length - logins.length]).toEqual([20, 4]);
});

it.for<[string, Case, boolean]>([
  ['it has just found', DOWN, true],
  [
    'the kernel survives',
    {
      ...DOWN,
      rows: { [WATCHED_MACHINES.name]: witnesses(20), [BREAKERS.name]: { other: { state: 'open' } } },
    },
    false,
  ],
  [
    'was found before it began',
    {
      boot: { crashes: [{ ...crashAt(2), isBlamed: true }] },
      rows: { [BREAKERS.name]: { [STOPPED[0]!]: { state: 'open' } } },
    },
    false,
  ],
  [
    'an operator has dismissed',
    {
      boot: { crashes: [{ ...crashAt(0.5), isBlamed: true }] },
      rows: { [BREAKERS.name]: { other: { state: 'open' } } },
    },
    false,
  ],
])('decides whether a run stops at a crash that %s', async ([, given, stops]) => {
  const { ctx, scope } = openSite(given);

  expect((await whyHarmStopsRun(ctx, scope, SETTINGS, 'quick')) !== undefined).toBe(stops);
});

it.for<[string, (scope: StepScope) => Promise<void>, boolean]>([
  ['its own reboot under another name', (scope) => endWatch(scope, 'hv1.example.org'), true],
  ['the reboot of another machine', (scope) => endWatch(scope, 'hv2'), false],
  ['a maintenance with a reboot', (scope) => resumeWatch(scope, 'hv1', 'newer'), true],
  ['a maintenance without a reboot', (scope) => resumeWatch(scope, 'hv1', 'new'), false],
])('decides whether the watch of a machine ends with %s', async ([, happen, hasEnded]) => {
  const site = openSite({});

  await happen(site.scope);

  expect(await site.look()).toMatchObject({ hasEnded, boot: { kernel: KERNEL } });
});

it('needs a first guest again after a maintenance', async () => {
  const { scope } = openSite({ rows: { [WATCHED_MACHINES.name]: { hv1: { ...watched(), isTried: true } } } });

  await resumeWatch(scope, 'hv1', 'new');

  expect((await scope.table(WATCHED_MACHINES).get('hv1'))?.hasKeptFirstGuest).toBeUndefined();
});

const EARLIER_LOSS = {
  id: 'web',
  name: 'web',
  work: 'moved',
  hypervisor: 'hv1',
  run: 'earlier',
  since: hoursAgo(50),
  noticedAt: hoursAgo(49),
};

it('records the loss of a server that has been lost and repaired before', async () => {
  const earlier = { ...EARLIER_LOSS, symptom: { kind: 'stopped' }, fate: 'settled' };
  const web = { status: 'SHUTOFF', updatedAt: isoHoursAgo(1) };
  const rows = { [LOST_SERVERS.name]: { web: earlier } };

  const { loss } = await openSite({ moved: 1.2, web, actions: [['nova', 'stop', 1]], rows }).look('servers');

  expect(loss).toMatchObject({ run: 'r', since: hoursAgo(1.2) });
});

it.for([
  ['before', 60, true],
  ['after', 40, false],
] as const)(
  'decides whether a lost server is still down if its owner stopped it %s the loss',
  async ([, hours, isDown]) => {
    const lost = { ...EARLIER_LOSS, symptom: { kind: 'host-crashed', at: hoursAgo(49) } };
    const rows = { [LOST_SERVERS.name]: { web: lost } };

    const { loss } = await openSite({
      web: { status: 'SHUTOFF' },
      actions: [['owner', 'stop', hours]],
      rows,
    }).look();

    expect(isStillDown(loss!)).toBe(isDown);
  },
);
