/** The figures of a site's life, from what its cloud has logged and what its mails have said. */
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { sum } from '../../../src/common/totals.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import type { Breach } from '../promises/checker/index.ts';
import { hasBooted } from '../promises/site/archive.ts';
import type { Occurrence } from '../promises/site/history.ts';
import type { DeliveredMail } from '../promises/site/relay.ts';
import { START } from '../promises/site/start.ts';
import type { News } from '../promises/wording.ts';
import { type Figure, median } from './figures.ts';

export interface Life {
  readonly hypervisors: readonly string[];
  readonly gpuNodes: readonly string[];
  /** Their number at the start. Each one that is deleted is replaced as soon as there is room. */
  readonly servers: number;
  readonly gpuServers: number;
  readonly rounds: readonly Round[];
  readonly events: readonly LoggedEvent[];
  /** In place, or by a cold migration. */
  readonly restarts: readonly { at: number; server: string; hypervisor: string; hasGpu: boolean }[];
  /** What owners have been told, oldest first. */
  readonly news: readonly News[];
  readonly operatorMails: readonly DeliveredMail[];
  /** From each reboot that has failed until the repair of its host. */
  readonly repairs: readonly Pick<Occurrence, 'subject' | 'from' | 'until'>[];
  /** What people have done on Nightshift's advice. */
  readonly advice: readonly Occurrence[];
  readonly breaches: readonly Breach[];
  readonly endedAt: number;
  readonly cpuSeconds: number;
  readonly peakMb: number;
}

export interface Round {
  /** Its ABI number. */
  readonly kernel: number;
  /** The number of QEMU's update, if that is all that the round brings. */
  readonly qemu?: number | undefined;
  readonly at: number;
  readonly dueAt: number;
  readonly referenceRestarts: number;
}

interface JudgedRound {
  /** For each hypervisor, until it ran this kernel or a later one, or until the end. */
  readonly days: readonly number[];
  readonly lateHypervisors: number;
  /** A host has waited for a repair between the arrival of the kernel and its deadline. */
  readonly hadRepair: boolean;
}

type Fate = 'happened' | 'withdrawn' | 'deleted' | 'open';

interface Notice {
  readonly server: string;
  /** The time that it has first named. */
  readonly namedAt: number;
  readonly fate: Fate;
  /** When it met that fate. */
  readonly at: number;
}

/** The subjects of the mails that report a failure at once. */
const FAILURE = /keeps? failing|(was|were) lost|Defragmentation.*needs? attention/;
const YEAR_MS = 365 * DAY_MS;

/** `control` is the same fleet without defragmentation. */
export function judgeLife(life: Life, control?: Life): Omit<Figure, 'how'>[] {
  const rounds = judgeRounds(life);
  const days = rounds.flatMap((round) => round.days);
  const late = sum(rounds.map(({ lateHypervisors }) => lateHypervisors));
  const logged = (wanted: string): number => life.events.filter(({ what }) => what === wanted).length;
  // Several people may follow the same advice in one morning.
  const advised = Map.groupBy(life.advice, ({ what }) => what);
  return [
    countOnTime(rounds, { hadRepair: false }),
    countOnTime(rounds, { hadRepair: true }),
    { what: 'deadlines met', figure: `${days.length - late} of ${days.length}` },
    atMost('median days until a hypervisor is patched', days.length === 0 ? Number.NaN : median(days)),
    atMost('nights per round', nightsPerRound(life), control && nightsPerRound(control)),
    ...countRestarts(life),
    atMost('migrations per server and round', logged('moved') / life.servers / life.rounds.length, 1.2),
    atMost('checks of the promises that failed', life.breaches.length, 0),
    atMost('guests that died', logged('guest died'), 0),
    atMost('most days disabled while healthy', longestDisabledDays(life), 7),
    atMost('most mails to operators in a day', mostMailsInADay(life), 1),
    atMost('mails to operators', life.operatorMails.length),
    ...Array.from(advised, ([what, all]) =>
      atMost(what, new Set(all.map((one) => `${one.from} ${one.subject}`)).size),
    ),
    atMost('minutes of CPU time, without Redis', life.cpuSeconds / 60),
    atMost('peak memory in MB, with the simulated cloud', Math.round(life.peakMb)),
  ];
}

/** Leaves out the rounds that are neither finished nor due. */
export function judgeRounds(life: Life): JudgedRound[] {
  const { hypervisors, rounds, repairs, endedAt } = life;
  return rounds.flatMap(({ at, dueAt, ...update }) => {
    const ends = hypervisors.map((name) => patchedAt(life, name, update));
    if (endedAt < dueAt && ends.includes(Infinity)) return [];
    return {
      days: ends.map((end) => (Math.min(end, endedAt) - at) / DAY_MS),
      lateHypervisors: ends.filter((end) => end > dueAt).length,
      hadRepair: repairs.some(({ from, until }) => from < Math.min(dueAt, Math.max(...ends)) && at < until),
    };
  });
}

/** When the hypervisor first ran this update or a later one. Infinite if it never did. */
export function patchedAt(
  { events }: Life,
  hypervisor: string,
  update: Pick<Round, 'kernel' | 'qemu'>,
): number {
  const boot = events.find(
    (one) => one.what === 'booted' && one.hypervisor === hypervisor && hasBooted(one, update),
  );
  return boot?.at ?? Infinity;
}

function countOnTime(all: readonly JudgedRound[], { hadRepair }: Pick<JudgedRound, 'hadRepair'>) {
  const rounds = all.filter((round) => round.hadRepair === hadRepair);
  const { length } = rounds.filter(({ lateHypervisors }) => lateHypervisors === 0);
  return {
    what: `rounds ${hadRepair ? 'with' : 'without'} a repair whose last machine was on time`,
    figure: `${length} of ${rounds.length}`,
    ...(!hadRepair && { bar: 'all', met: length === rounds.length }),
  };
}

function nightsPerRound(life: Life): number {
  const nights = judgeRounds(life).map(({ days }) => Math.ceil(Math.max(...days)));
  return sum(nights) / nights.length;
}

function countRestarts(life: Life): Omit<Figure, 'how'>[] {
  const { restarts, servers, gpuServers } = life;
  const years = (life.endedAt - START) / YEAR_MS;
  const ofGpus = restarts.filter(({ hasGpu }) => hasGpu).length;
  const fates = followAnnouncements(life).filter((fate) => fate !== 'open');
  const firm = followFirmAnnouncements(life).filter((fate) => fate !== 'open');
  const percent = (of: readonly Fate[], ...wanted: Fate[]): number =>
    (100 * of.filter((fate) => wanted.includes(fate)).length) / Math.max(1, of.length);
  return [
    atMost('restarts', restarts.length, 1.5 * sum(life.rounds.map((round) => round.referenceRestarts))),
    atMost('restarts per GPU server and year', ofGpus / gpuServers / years),
    atMost('restarts per other server and year', (restarts.length - ofGpus) / (servers - gpuServers) / years),
    atMost('announced restarts', fates.length),
    atMost('% of them that did not happen', percent(fates, 'withdrawn', 'deleted'), 30),
    atMost('% of them whose server was deleted first', percent(fates, 'deleted')),
    atMost('firmly announced restarts', firm.length),
    atMost('% of those that did not happen', percent(firm, 'withdrawn', 'deleted'), 20),
    atMost('% of those whose server was deleted first', percent(firm, 'deleted')),
  ];
}

/** Like `followAnnouncements`, without the restarts that were never more than possible. */
export function followFirmAnnouncements(life: Life): Fate[] {
  return followFirmNotices(life).map(({ fate }) => fate);
}

export function followFirmNotices(life: Life): Notice[] {
  return followNotices({ ...life, news: life.news.filter(({ isPossible }) => !isPossible) });
}

export function followAnnouncements(life: Life): Fate[] {
  return followNotices(life).map(({ fate }) => fate);
}

/**
 * What became of each announced restart, including those that were only called possible. A new date continues an
 * announcement. A postponement without a date ends it, even if the server is restarted after another notice.
 */
function followNotices({ news, restarts, events, endedAt }: Life): Notice[] {
  const steps = [
    ...news.flatMap(({ at, server, kind, times: [namedAt = at] }) =>
      kind === 'restart' || kind === 'withdrawn' ? { at, server, kind, namedAt } : [],
    ),
    ...restarts.map(({ at, server }) => ({ at, server, kind: 'happened' as const })),
    ...events.flatMap((one) => (one.what === 'server went' ? { ...one, kind: 'deleted' as const } : [])),
  ].toSorted((a, b) => a.at - b.at);
  const open = new Map<string, Notice>();
  const ended: Notice[] = [];
  for (const step of steps) {
    const { server, at } = step;
    const notice = open.get(server);
    if (step.kind === 'restart')
      open.set(server, notice ?? { server, namedAt: step.namedAt, fate: 'open', at: endedAt });
    else if (open.delete(server)) ended.push({ ...notice!, fate: step.kind, at });
  }
  return [...ended, ...open.values()];
}

/** The longest time for which a hypervisor was disabled without needing a repair, in days. */
export function longestDisabledDays({ events, repairs, endedAt }: Life): number {
  const enablings = events.filter((event) => event.what === 'uncordoned');
  const spans = events
    .filter((event) => event.what === 'cordoned')
    .map(({ at, hypervisor }) => {
      const until = enablings.find((one) => one.hypervisor === hypervisor && one.at >= at)?.at ?? endedAt;
      const wasBroken = repairs.some(
        ({ subject, from }) => subject === hypervisor && at <= from && from <= until,
      );
      return wasBroken ? 0 : (until - at) / DAY_MS;
    });
  return Math.max(0, ...spans);
}

/** The most mails to operators from one noon to the next. Mails about a failure are left out. */
export function mostMailsInADay({ operatorMails }: Life): number {
  const dayOf = ({ at }: DeliveredMail): number => Math.ceil((at - 12 * HOUR_MS) / DAY_MS);
  const routine = operatorMails.filter(({ subject }) => !FAILURE.test(subject));
  return Math.max(0, ...[...Map.groupBy(routine, dayOf).values()].map(({ length }) => length));
}

function atMost(what: string, value: number, most?: number): Omit<Figure, 'how'> {
  const format = (number: number): string => `${Number(number.toFixed(2))}`;
  const figure = { what, figure: format(value) };
  return most === undefined ? figure : { ...figure, bar: `≤ ${format(most)}`, met: value <= most };
}
