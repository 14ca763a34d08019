/** The figures of the benchmark `life` show each kind of fault. */
import { expect, it } from 'vitest';
import type { News } from '../promises/wording.ts';
import {
  followAnnouncements,
  followFirmAnnouncements,
  judgeRounds,
  type Life,
  longestDisabledDays,
  mostMailsInADay,
} from './life-figures.ts';
import { referenceRestarts } from './life-reference.ts';

const day = (date: number): number => Date.UTC(2027, 0, date, 23);
const told = (date: number, kind: News['kind']): News => ({ at: day(date), server: 'a', kind, times: [] });
const BOOT = { what: 'booted', at: day(13), hypervisor: 'hv1', kernel: '6.1.0-51-amd64' } as const;
const LATE_BOOT = { ...BOOT, at: day(18) };
const REPAIR = { subject: 'hv2', from: day(15), until: day(16) };
const LIFE: Life = {
  hypervisors: ['hv1'],
  gpuNodes: ['hv1'],
  servers: 2,
  gpuServers: 1,
  rounds: [{ kernel: 51, at: day(10), dueAt: day(17), referenceRestarts: 1 }],
  events: [BOOT],
  restarts: [{ at: day(13), server: 'a', hypervisor: 'hv1', hasGpu: true }],
  news: [told(11, 'restart')],
  operatorMails: [],
  repairs: [],
  advice: [],
  breaches: [],
  endedAt: day(30),
  cpuSeconds: 1,
  peakMb: 1,
};

it.each<[string, Partial<Life>, number, boolean]>([
  ['boots the kernel in time', {}, 0, false],
  ['boots a later kernel in time', { events: [{ ...BOOT, kernel: '6.1.0-52-amd64' }] }, 0, false],
  ['boots it late', { events: [LATE_BOOT] }, 1, false],
  ['boots the old kernel', { events: [{ ...BOOT, kernel: '6.1.0-50-amd64' }] }, 1, false],
  ['waits for a repair', { events: [LATE_BOOT], repairs: [REPAIR] }, 1, true],
  ['is done before another breaks', { repairs: [REPAIR] }, 0, false],
  ['is late before another breaks', { events: [], repairs: [{ from: day(18), until: day(19) }] }, 1, false],
  ['is late after a repair has ended', { events: [], repairs: [{ from: day(8), until: day(9) }] }, 1, false],
])('judges a round whose hypervisor %s', (_, change, lateHypervisors, hadRepair) => {
  expect(judgeRounds({ ...LIFE, ...change })).toMatchObject([{ lateHypervisors, hadRepair }]);
});

it('leaves out a round that is neither finished nor due', () => {
  expect(judgeRounds({ ...LIFE, events: [], endedAt: day(16) })).toEqual([]);
});

it.each<[string, Partial<Life>, string[]]>([
  ['happens', {}, ['happened']],
  ['gets a new date', { news: [told(9, 'restart'), told(11, 'restart')] }, ['happened']],
  [
    'is withdrawn and announced again',
    { news: [told(8, 'restart'), told(9, 'withdrawn'), told(11, 'restart')] },
    ['withdrawn', 'happened'],
  ],
  [
    'loses its server',
    { restarts: [], events: [{ what: 'server went', at: day(12), server: 'a', hypervisor: 'hv1' }] },
    ['deleted'],
  ],
  ['is still to come', { restarts: [] }, ['open']],
])('follows an announced restart that %s', (_, change, fates) => {
  expect(followAnnouncements({ ...LIFE, ...change })).toEqual(fates);
});

it('leaves a restart that was only called possible out of the firm ones', () => {
  const news = [{ ...told(11, 'restart'), isPossible: true }, told(13, 'withdrawn')];

  expect(followFirmAnnouncements({ ...LIFE, news, restarts: [] })).toEqual([]);
  expect(followFirmAnnouncements(LIFE)).toEqual(['happened']);
});

it('counts a hypervisor that is never enabled again, unless it is broken', () => {
  const events = [{ what: 'cordoned', at: day(14), hypervisor: 'hv2', reason: '' }] as const;

  expect(longestDisabledDays({ ...LIFE, events })).toBe(16);
  expect(longestDisabledDays({ ...LIFE, events, repairs: [REPAIR] })).toBe(0);
});

it('counts two mails in one day', () => {
  const mail = { at: day(11), to: 'operators', subject: '', text: '' };

  expect(mostMailsInADay({ ...LIFE, operatorMails: [mail, mail] })).toBe(2);
});

it('calculates one restart for each of two hypervisors that lack room for one server', () => {
  const host = () => ({
    zone: 'az1',
    generation: 1,
    hasGpus: false,
    ramMb: 3,
    servers: [1, 1].map((ramMb) => ({ ramMb, isRunning: true, group: undefined })),
  });
  expect(referenceRestarts([host(), host()])).toBe(2);
});
