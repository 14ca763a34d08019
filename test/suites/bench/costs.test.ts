/** The reference site is what the manual describes, and its table shows each kind of cost. */
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { sum } from '../../../src/common/totals.ts';
import { HANDLERS } from '../../../src/simulation/cloud/event-handlers.ts';
import { worldOf } from '../../../src/simulation/cloud/from-fleet.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { START } from '../promises/site/start.ts';
import { drawWeeks } from './costs-calendar.ts';
import { type Bill, countCosts } from './costs-count.ts';
import { referenceFleet } from './costs-fleet.ts';
import { findNeedlessPair } from './costs-pairs.ts';

describe.each([1, 2, 3])('the reference site of seed %i', (seed) => {
  const { hypervisors, servers, groups } = referenceFleet({ seed, size: 100 });
  const memoryOf = (all: readonly { ramMb: number }[]): number => sum(all.map(({ ramMb }) => ramMb));

  it.each([
    ['general', 40, 1 / 32, 1],
    ['shared', 30, 1 / 32, 1],
    ['highmem', 20, 1 / 32, 1],
    ['gpu', 10, 1 / 4, 1 / 4],
  ])('fills its hosts of the type %s to 75 %%', (type, count, smallest, largest) => {
    const hosts = hypervisors.filter(({ aggregates }) => aggregates.includes(type));
    const guests = servers.filter(({ aggregate }) => aggregate === type);
    const shares = guests.map(({ ramMb }) => ramMb / hosts[0]!.ramMb);

    expect(hosts).toHaveLength(count);
    expect(memoryOf(guests) / memoryOf(hosts)).toBe(0.75);
    expect([Math.min(...shares), Math.max(...shares)]).toEqual([smallest, largest]);
    for (const { name, ramMb } of hosts)
      expect(memoryOf(guests.filter(({ hypervisor }) => hypervisor === name))).toBeLessThanOrEqual(ramMb);
  });

  it('has two CPU models with the same traits in one type, and three hosts for one project', () => {
    const hostsIn = (name: string) => hypervisors.filter(({ aggregates }) => aggregates.includes(name));
    const cpus = new Set(hostsIn('general').map(({ cpu, cpuInfo }) => `${cpuInfo?.model} ${cpu.join()}`));
    const homes = new Set(
      servers.filter(({ project }) => project === 'lab').map(({ hypervisor }) => hypervisor),
    );

    expect([...cpus]).toEqual(['EPYC HW_CPU_X86_AVX2', 'EPYC-Rome HW_CPU_X86_AVX2']);
    expect(hostsIn('reserved').map(({ name }) => homes.has(name))).toEqual([true, true, true]);
  });

  it('has a tenth of its servers in soft anti-affinity groups, each on three hosts of one type', () => {
    const soft = groups.filter(({ policy }) => policy === 'soft-anti-affinity');
    const countIn = (members: readonly string[], field: 'hypervisor' | 'aggregate'): number =>
      new Set(servers.filter(({ id }) => members.includes(id)).map((server) => server[field])).size;
    const grouped = groups.flatMap(({ members }) => members);

    expect((3 * soft.length) / servers.length).toBeCloseTo(0.1, 2);
    expect(
      soft.map(({ members }) => [countIn(members, 'hypervisor'), countIn(members, 'aggregate')]),
    ).toEqual(soft.map(() => [3, 1]));
    expect(new Set(grouped).size).toBe(grouped.length);
  });

  it('gets two updates of QEMU, requires one of six kernels, on a Friday, and gets nothing until its deadline has passed', () => {
    const updates = drawWeeks({ seed, size: 100, weeks: 8 }).map(({ update }) => update);
    const kernels = updates.filter(({ isQemuAlone }) => !isQemuAlone);
    const urgent = kernels.filter(({ isUrgent }) => isUrgent);
    const { at } = urgent[0]!;

    expect([updates.length, kernels.length]).toEqual([8, 6]);
    expect(new Date(at).toUTCString()).toMatch(/^Fri/);
    expect(updates.filter((one) => at <= one.at && one.at < at + 7.5 * DAY_MS)).toEqual(urgent);
  });
});

it.each<[string, other: object, third: string, isNeedless: boolean]>([
  ['has room', {}, 'to', true],
  ['has a member too', {}, 'other', false],
  ['lacks the physical memory', { ramMb: 6144, reservedRamMb: 4096, ramRatio: 4 }, 'to', false],
  ['has another CPU', { cpuInfo: { vendor: 'AMD', model: 'EPYC-Rome', features: [] } }, 'to', false],
  ['is disabled', { enabled: false }, 'to', false],
])('judges a pair of a soft group while the other host %s', (_, other, third, isNeedless) => {
  const fleet = fleetFile({
    hypervisors: { from: {}, to: {}, other },
    servers: { a: { hypervisor: 'to', ramMb: 4096 }, b: { hypervisor: 'to' }, c: { hypervisor: third } },
    groups: [{ id: 'g', policy: 'soft-anti-affinity', maxPerHost: 1, members: ['a', 'b', 'c'] }],
  });
  const world = worldOf(fleet, { seed: 1, at: START }, HANDLERS);

  const pair = findNeedlessPair(world, { what: 'moved', at: START, server: 'a', from: 'from', to: 'to' });

  expect(pair !== undefined).toBe(isNeedless);
});

describe('the table of costs', () => {
  const night = (day: number, minutes = 0): number =>
    START + day * DAY_MS + 11 * HOUR_MS + minutes * MINUTE_MS;
  const mail = (at: number, subject: string, text = '') => ({ at, to: 'operators', subject, text });
  const typed = (what: string, subject: string) => ({ what: `advised ${what}`, subject, from: night(3) });
  const REPORT = mail(night(1, 300), '1 hypervisor rebooted (night of 12 January)');
  const ofLengths = (...lengths: number[]) =>
    lengths.map((words, day) => ({ ...REPORT, at: night(day), text: 'word '.repeat(words) }));
  const REBOOT = { what: 'reboot asked', at: night(1), hypervisor: 'hv1' } as const;
  const BOOT = { what: 'booted', at: night(1, 5), hypervisor: 'hv1', kernel: '6.1.0-51-amd64' } as const;
  const MOVE = { what: 'moved', at: night(1), server: 'a', from: 'hv1', to: 'hv2' } as const;
  const RESTART = { at: night(1), server: 'a', hypervisor: 'hv1', hasGpu: false };
  const REPAIR = { subject: 'hv2', from: night(1), until: night(3) };
  const BREAKER = { name: 'all', at: night(1, 30), why: 'hv2 has failed', seenAt: night(3) };
  const RESUME = typed('resume', 'campaign~hv2');
  const RESET = typed('reset-breaker', 'all');
  const [SILENT, BACK] = [mail(night(1, 5), 'hv1 does not answer'), mail(night(1, 25), 'hv1 answers again')];
  const SILENCE = { from: night(1), until: night(1, 20) };
  const FREE: Bill = {
    hypervisors: ['hv1'],
    gpuNodes: [],
    servers: 1,
    gpuServers: 0,
    rounds: [{ kernel: 51, at: START, dueAt: night(7), referenceRestarts: 0 }],
    events: [MOVE, REBOOT, BOOT],
    restarts: [],
    news: [],
    operatorMails: [REPORT],
    repairs: [],
    advice: [],
    breaches: [],
    endedAt: night(20),
    cpuSeconds: 1,
    peakMb: 1,
    commands: [],
    breakers: [],
    lostServers: [],
    otherFailures: [],
    heldNights: [],
    unfinishedAtNoon: [],
    silences: [],
    falseAlarms: [],
    overloads: [],
    needlessPairs: [],
    statuses: [{ at: night(1), text: 'word '.repeat(120) }],
  };
  const LATE = { rounds: [{ ...FREE.rounds[0]!, dueAt: night(1, 1) }] };
  const DIED = {
    events: [...FREE.events, { what: 'guest died', at: night(1), server: 'a', hypervisor: 'hv2' } as const],
    commands: [typed('start', 'a')],
  };
  const notice = (day: number) => ({ at: START, server: 'a', kind: 'restart', times: [night(day)] }) as const;
  const GPU_RESTART = { restarts: [{ ...RESTART, hasGpu: true }] };
  const QEMU_ROUND = { rounds: [{ ...FREE.rounds[0]!, qemu: 19 }] };
  const SLOW = { events: [MOVE, REBOOT, { ...BOOT, at: night(5) }] };
  const DELETED = {
    news: [notice(3)],
    events: [...FREE.events, { what: 'server went', at: night(2), server: 'a', hypervisor: 'hv1' } as const],
  };
  const ALL_BACK = mail(night(1, 25), '40 machines are answering again');
  const missed = (change: Partial<Bill>) =>
    countCosts({ ...FREE, ...change }).filter(({ met }) => met === false);

  it.each<[string, Partial<Bill>]>([
    ['an undisturbed round', {}],
    ['a repair and its breaker', { repairs: [REPAIR], breakers: [BREAKER], commands: [RESUME, RESET] }],
    ['a lost server', { lostServers: [{ ...REPAIR, subject: 'a' }], commands: [typed('hard reboot', 'a')] }],
    ['a server that went down in a crash', { ...DIED, otherFailures: [REPAIR] }],
    ['a late host that was broken', { ...LATE, repairs: [{ ...REPAIR, subject: 'hv1' }] }],
    ['the claim of a host', { commands: [{ what: 'claim', subject: 'hv2', from: night(3) }] }],
    ['a restart in its night', { ...GPU_RESTART, news: [notice(1)] }],
    ['a round of QEMU', { ...QEMU_ROUND, events: [MOVE, REBOOT, { ...BOOT, qemu: 'deb12u19' }] }],
    ['a resize that an owner has left', { commands: [typed('resize confirm', 'a')] }],
    [
      'the mail of another job',
      { operatorMails: [{ ...SILENT, messageId: '<patch-compliance~1>' }, REPORT] },
    ],
    [
      'the mail of a release',
      { operatorMails: [{ ...SILENT, messageId: '<release.ai-factory.2.4.0>' }, REPORT] },
    ],
    ['a round that is not yet due', { events: [], endedAt: night(3) }],
    ['the restart of a GPU server', { restarts: [{ ...RESTART, hasGpu: true }] }],
    ['a silence and its all-clear', { operatorMails: [SILENT, BACK, REPORT], silences: [SILENCE] }],
    ['an all-clear that names no host', { operatorMails: [SILENT, ALL_BACK, REPORT], silences: [SILENCE] }],
    ['a round that has waited for a broken host', { ...SLOW, repairs: [{ ...REPAIR, subject: 'hv1' }] }],
    ['a notice to a server that was deleted', DELETED],
    [
      'the mail of a failure',
      { operatorMails: [mail(night(1, 30), 'hv2 failed'), REPORT], repairs: [REPAIR] },
    ],
  ])('counts nothing for %s', (_, change) => {
    expect(missed(change)).toEqual([]);
  });

  it.each<[string, Partial<Bill>, string]>([
    [
      'a run that outlasts its night',
      { unfinishedAtNoon: [{ at: night(2), cause: 'a is waiting' }] },
      'Noons',
    ],
    ['a command without a repair', { commands: [RESUME] }, 'Commands'],
    ['a second command for a repair', { repairs: [REPAIR], commands: [RESUME, RESUME] }, 'Commands'],
    ['a breaker without harm', { breakers: [BREAKER], commands: [RESET] }, 'Commands'],
    ['a server that went down without a crash', DIED, 'Commands'],
    ['a false alarm', { falseAlarms: [mail(night(2), 'hv1 crashed')] }, 'Alarms'],
    ['a late host while another is broken', { ...LATE, repairs: [REPAIR] }, 'Late'],
    ['a late host behind a breaker without harm', { ...LATE, breakers: [BREAKER] }, 'Late'],
    [
      'a late host in a round that harm has stopped',
      { ...LATE, repairs: [REPAIR], breakers: [BREAKER] },
      'Late',
    ],
    ['a slow round', SLOW, 'Days'],
    ['a slow round while another host is broken', { ...SLOW, repairs: [REPAIR] }, 'Days'],
    [
      'a slow host that breaks later',
      { ...SLOW, repairs: [{ subject: 'hv1', from: night(6), until: night(9) }] },
      'Days',
    ],
    ['an all-clear without a silence', { operatorMails: [ALL_BACK, REPORT] }, 'Mails'],
    ['an overloaded host', { overloads: [{ at: night(1), hypervisor: 'hv2', cause: '' }] }, 'Hosts'],
    ['a needless pair', { needlessPairs: [{ at: night(1), cause: '' }] }, 'Members'],
    ['the restart of an ordinary server', { restarts: [RESTART] }, 'Restarts'],
    ['a restart in a later night', { ...GPU_RESTART, news: [notice(0), notice(1)] }, 'Announced'],
    ['a withdrawn notice', { news: [notice(1), { ...notice(1), kind: 'withdrawn' }] }, 'Firm'],
    ['a host that keeps its old QEMU', { ...QEMU_ROUND, endedAt: night(6) }, 'Days'],
    ['a second move', { events: [MOVE, MOVE, REBOOT, BOOT] }, 'Migrations'],
    ['a second mail', { operatorMails: [SILENT, REPORT] }, 'Mails'],
    [
      'a third mail of a silence',
      { operatorMails: [SILENT, SILENT, BACK, REPORT].map((one) => ({ ...one })), silences: [SILENCE] },
      'Mails',
    ],
    ['one long status', { statuses: ofLengths(1, 1, 301) }, 'Words in `status`'],
    ['a status that is usually long', { statuses: ofLengths(1, 121) }, 'Words in `status`'],
    ['one long report', { operatorMails: ofLengths(1, 1, 401) }, 'Words in the morning'],
    ['a report that is usually long', { operatorMails: ofLengths(1, 121) }, 'Words in the morning'],
    [
      'many words in other mails',
      { operatorMails: [REPORT, mail(night(2), 'A release', 'word '.repeat(3 * 900))] },
      'Words that operators get',
    ],
    ['a long subject', { operatorMails: [REPORT, mail(night(2), 'x'.repeat(79))] }, 'Subjects'],
    ['a breach', { breaches: [{ promise: 1, check: '', at: night(1), fault: '' }] }, 'Checks'],
  ])('counts %s, with its cause', (_, change, row) => {
    expect(missed(change)).toMatchObject([{ what: expect.stringContaining(row), costs: [{}] }]);
  });

  it('gives totals, whatever the goals allow', () => {
    const heldNights = [1, 2, 3, 4].map((day) => night(day));
    const repairs = [REPAIR, { ...REPAIR, subject: 'hv1' }];

    const [commands, , late, held] = countCosts({
      ...FREE,
      ...LATE,
      repairs,
      commands: [RESUME],
      heldNights,
    });

    expect([commands, late, held]).toMatchObject([
      { figure: '1', met: true },
      { figure: '1', met: true },
      { figure: '4', met: false },
    ]);
  });

  it.each<[string, Partial<Bill>, string]>([
    ['Days', { ...SLOW, repairs: [{ ...REPAIR, subject: 'hv1' }] }, '5.5'],
    ['Firm notices', DELETED, '1 of 1'],
  ])('gives the total of "%s" before it subtracts anything', (row, change, figure) => {
    expect(countCosts({ ...FREE, ...change }).find(({ what }) => what.startsWith(row))?.figure).toBe(figure);
  });

  it('misses the goal for morning mails if it recognises none', () => {
    expect(missed({ operatorMails: [] })).toMatchObject([
      { what: expect.stringContaining('Words in the morning mail') },
    ]);
  });
});
