/** Past: whatever has happened has its event, and no event is invented, repeated or told of the wrong subject. Stays: none vanishes. */
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../../src/simulation/cloud/log.ts';
import { logged, stamp } from '../../promises/checker/check.ts';
import type { EventName } from '../../promises/events/index.ts';
import type { Site } from '../../promises/site/site.ts';
import { isServer, type Look, type ToldEvent } from './look.ts';

/** An event is dated to the end of its step, and an act to its request. */
const SAME_TIME_MS = 15 * MINUTE_MS;

/** What the history of a host or a server must say about something that has happened. */
interface Demand {
  readonly of: string;
  readonly says: RegExp;
  readonly at?: number;
  /** How much earlier the event may be dated, because it began then, and how much later, because it was noticed then. */
  readonly beforeMs?: number;
  readonly afterMs?: number;
  /** The event may be missing, because Nightshift cannot have seen this. */
  readonly isOptional?: boolean;
  /** One event tells of several such things. */
  readonly isShared?: true;
}

type Kind = LoggedEvent['what'];
/** A string says why there is no event. */
type Cell<Event> = string | ((event: Event, site: Site) => Demand[]);

const PART_OF_MOVE = 'A migration has its event when it ends.';
const PART_OF_BOOT = 'The reboot, crash or boot has the event.';
const OF_OWNERS = "Owners' own acts are not recorded.";
const NOT_OURS = 'The list of servers shows what others have started.';
/** The moves of one run are one event, which is dated to the first. */
const OF_ONE_RUN = { beforeMs: 12 * HOUR_MS, isShared: true } as const;

const IN_THE_LOG: { readonly [What in Kind]: Cell<LoggedEvent & { what: What }> } = {
  cordoned: ({ hypervisor: of, reason }) =>
    reason.startsWith('nightshift')
      ? [{ of, says: /disabled|closed to new|began to drain/, isShared: true }]
      : [],
  uncordoned: ({ hypervisor: of, at }, { nova }) =>
    nova.enablings.some((one) => one.hypervisor === of && one.at === at)
      ? [{ of, says: /Nightshift enabled/ }]
      : [],
  'migration asked': PART_OF_MOVE,
  'migration began': PART_OF_MOVE,
  'migration ended': PART_OF_MOVE,
  'allocation left': 'It changes no server and no host.',
  moved({ server, from, to, at }, { nova }) {
    const request = nova.actions.findLast(
      (one) => one.server === server && one.at <= at && /migrate/i.test(one.action),
    );
    if (request?.hypervisor !== from) return [];
    const how = request.action === 'migrate' ? 'cold' : 'live';
    return [
      { of: server, says: new RegExp(`${how}-migrated it from ${from} to ${to}`) },
      { of: from, says: /moved \d+ servers? away/, ...OF_ONE_RUN, at: request.at },
    ];
  },
  'server came': OF_OWNERS,
  'server went': OF_OWNERS,
  'guest stopped': ({ server, hypervisor, at }, site) =>
    hasAsked(site, 'os-stop', server, at)
      ? [
          { of: server, says: /shut it down/ },
          { of: hypervisor, says: /shut \d+ servers? down/, ...OF_ONE_RUN },
        ]
      : [],
  'guest started': ({ server, hypervisor, at }, site) =>
    hasAsked(site, 'os-start', server, at)
      ? [
          { of: server, says: /was started again/ },
          { of: hypervisor, says: /started again/, ...OF_ONE_RUN },
        ]
      : [],
  'guest died':
    'The crash of its host has the event. A guest that dies alone is only watched after our own work.',
  'guest powered off': OF_OWNERS,
  'guest repaired': NOT_OURS,
  'guest resumed': NOT_OURS,
  evacuated: ({ server: of, from }) => [{ of, says: new RegExp(`evacuated from ${from}`) }],
  crashed: ({ hypervisor: of, at }, site) => [
    {
      of,
      says: /crashed|went down|stopped answering/,
      afterMs: HOUR_MS,
      isShared: true,
      isOptional: !wasInService(site, of, at) || isOverUnseen(site, of, at),
    },
  ],
  'reboot asked': ({ hypervisor: of }) => [{ of, says: /told it to reboot/ }],
  'reboot refused': 'The failure of the run has the event.',
  'went down': PART_OF_BOOT,
  erased: ({ hypervisor: of }) => [{ of, says: /erase/, beforeMs: HOUR_MS, afterMs: HOUR_MS }],
  booted: ({ hypervisor: of, kernel, at }, site) => [
    { of, says: new RegExp(`booted kernel ${kernel}\\.$`), isOptional: !wasEnabledInBoot(site, of, at) },
  ],
  'service up': PART_OF_BOOT,
};

/** What people do to one host through Nightshift. */
const BY_PEOPLE: Partial<Record<EventName, RegExp>> = {
  claim: /claimed it/,
  drain: /began to drain it/,
  retirement: /planned the retirement|retirement of .* new date|new date.* retirement/,
};
const OUTAGE = /planned the outage|outage of .* new date|new date.* outage/;

/** An event with one of these sentences needs something that demands it. */
const NEEDS_CAUSE = [
  /-migrated it from|shut it down|moved \d+ servers? away|shut \d+ servers? down|told it to reboot|booted kernel \S+\.$/,
  /Nightshift enabled|(?<!has )claimed it|began to drain it|planned the (?:outage|retirement)/,
];

function hasAsked({ nova }: Site, action: string, server: string, at: number): boolean {
  return nova.actions.some(
    (one) => one.server === server && one.action === action && one.at <= at && at - one.at < SAME_TIME_MS,
  );
}

/** A host that is out of service may be switched off without an alarm. */
function wasInService(site: Site, name: string, at: number): boolean {
  const last = logged(site, 'cordoned', 'uncordoned').findLast(
    (one) => one.hypervisor === name && one.at <= at,
  );
  return (
    last?.what !== 'cordoned' && !site.history.during(['claim'], at).some(({ subject }) => subject === name)
  );
}

/** Nova does not show a quick reboot, and only a host that Nightshift has rebooted this week is asked between campaigns. */
function isOverUnseen(site: Site, name: string, at: number): boolean {
  const hasBetween = (what: 'booted' | 'reboot asked', from: number, until: number): boolean =>
    logged(site, what).some((one) => one.hypervisor === name && from <= one.at && one.at <= until);
  return (
    hasBetween('booted', at, at + 10 * MINUTE_MS) && !hasBetween('reboot asked', at - 7 * 24 * HOUR_MS, at)
  );
}

function wasEnabledInBoot(site: Site, name: string, bootedAt: number): boolean {
  const end = logged(site, 'went down').find(({ hypervisor, at }) => hypervisor === name && at > bootedAt);
  return site.nova.enablings.some(
    ({ hypervisor, at }) => hypervisor === name && at > bootedAt && at < (end?.at ?? Infinity),
  );
}

function listDemands(site: Site): (Demand & { readonly at: number; readonly what: string })[] {
  const { world, history, nova } = site;
  const ofLog = world.log.flatMap((event) => {
    const cell = IN_THE_LOG[event.what] as Cell<LoggedEvent>;
    const demands = typeof cell === 'string' ? [] : cell(event, site);
    return demands.map((demand) => ({ at: event.at, what: event.what, ...demand }));
  });
  const ofPeople = history.all.flatMap(({ what, subject: of, from: at }) => {
    const says = BY_PEOPLE[what as EventName];
    // The run of a drain may refuse it, and then leaves the host alone.
    const isRefused =
      what === 'drain' &&
      !logged(site, 'cordoned').some(
        (one) =>
          one.hypervisor === of &&
          one.reason.includes(': maintenance: ') &&
          one.at >= at &&
          one.at < at + SAME_TIME_MS,
      );
    return says === undefined || of === undefined ? [] : { of, says, at, what, isOptional: isRefused };
  });
  const outages = history.outages.flatMap(({ hosts, plannedAt: at }) =>
    hosts.map((of) => ({ of, says: OUTAGE, at, what: 'planned outage' })),
  );
  // A host may die before it has carried out our request.
  const stops = nova.actions.flatMap(({ action, server, hypervisor, at }) =>
    action === 'os-stop'
      ? [
          { of: server, says: /shut it down/, at, what: action, isOptional: true },
          { of: hypervisor, says: /shut \d+ servers? down/, at, what: action, isOptional: true },
        ]
      : [],
  );
  const ends = nova.enablings.flatMap(({ hypervisor: of, reason, at }) => {
    const says = /returned from|called off|ended|given up/;
    return reason.includes(': maintenance: ') ? { of, says, at, what: 'the end of a maintenance' } : [];
  });
  return [...ofLog, ...ofPeople, ...outages, ...stops, ...ends];
}

export function* past({ site, histories, now }: Look): Iterable<string> {
  const demands = Map.groupBy(listDemands(site), ({ of }) => of);
  for (const subject of new Set([...demands.keys(), ...histories.keys()])) {
    const events = histories.get(subject) ?? [];
    const [explained, taken] = [new Set<ToldEvent>(), new Set<ToldEvent>()];
    for (const demand of (demands.get(subject) ?? []).toSorted(optionalLast)) {
      const {
        says,
        at,
        what,
        beforeMs = SAME_TIME_MS,
        afterMs = SAME_TIME_MS,
        isShared,
        isOptional,
      } = demand;
      const fitting = events
        .filter((one) => says.test(one.text) && at - beforeMs <= one.at && one.at <= at + afterMs)
        .toSorted((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at));
      const isRequest = what === 'os-stop';
      if (isRequest && fitting.some((one) => explained.has(one))) continue;
      const match = fitting.find((one) => isShared || !taken.has(one));
      if (match !== undefined && !isShared) taken.add(match);
      if (match !== undefined) explained.add(match);
      else if (!isOptional && at + afterMs < now)
        yield `the history of ${subject} lacks "${what}" on ${stamp(at)}`;
    }
    for (const event of events) {
      if (
        !explained.has(event) &&
        NEEDS_CAUSE.some((says) => says.test(event.text)) &&
        event.at < now - SAME_TIME_MS
      )
        yield `the history of ${subject} invents on ${stamp(event.at)}: ${event.text}`;
      const fault = isServer(subject)
        ? judgeServerEvent(site, subject, event)
        : judgeHostEvent(site, subject, event);
      if (fault !== undefined)
        yield `the history of ${subject} ${fault} on ${stamp(event.at)}: ${event.text}`;
    }
    yield* findRepetitions(site, subject, events);
    if (!isServer(subject)) yield* compareCounts(site, subject, events, now);
  }
}

function optionalLast({ isOptional: a = false }: Demand, { isOptional: b = false }: Demand): number {
  return Number(a) - Number(b);
}

function judgeHostEvent(site: Site, name: string, { at, text }: ToldEvent): string | undefined {
  const hasHappened = (...kinds: ('crashed' | 'went down' | 'reboot asked' | 'erased')[]): boolean =>
    logged(site, ...kinds).some((one) => one.hypervisor === name && one.at <= at + SAME_TIME_MS);
  if (/ for hv\d+\.$/.test(text) && !text.endsWith(`${name}.`)) return 'has an act on another host';
  if (/^It (?:crashed|went down|stopped answering)/.test(text) && !hasHappened('crashed', 'went down'))
    return 'invents a crash';
  if (/^The (?:reboot|reinstallation) succeeded/.test(text) && !hasHappened('reboot asked', 'erased'))
    return 'invents a reboot';
  return undefined;
}

/** The reason under which Nova had disabled the host at the time of the request says what the work was for. */
function judgeServerEvent(site: Site, id: string, { at, text }: ToldEvent): string | undefined {
  const { nova, history } = site;
  if (
    text.includes('lost power') &&
    !logged(site, 'went down').some((one) => one.guests.includes(id) && one.at <= at)
  )
    return 'invents a loss of power';
  if (
    text.includes('was started again') &&
    !logged(site, 'guest started', 'guest resumed', 'guest repaired').some(
      (one) => one.server === id && one.at <= at + SAME_TIME_MS,
    )
  )
    return 'invents a start';
  const work = /(?:-migrated it from|shut it down).* for (?:the|a) (\w+)/.exec(text)?.[1];
  const request = nova.actions.findLast(
    (one) => one.server === id && one.at <= at && /migrate|stop/i.test(one.action),
  );
  if (work === undefined || request === undefined) return undefined;
  const { hypervisor, disabledReason = '' } = request;
  const wasAskedFor = (what: string): boolean =>
    history.during([what], request.at).some(({ subject = hypervisor }) => subject === hypervisor);
  const isTrue =
    {
      outage: history.outageOf(hypervisor, request.at) !== undefined,
      retirement: wasAskedFor('retirement'),
      drain: wasAskedFor('drain'),
      maintenance: wasAskedFor('drain'),
    }[work] ?? !disabledReason.includes(': maintenance: ');
  return isTrue ? undefined : 'has the wrong cause';
}

function* findRepetitions(site: Site, subject: string, events: readonly ToldEvent[]): Iterable<string> {
  const disablings = logged(site, 'cordoned').filter(({ hypervisor }) => hypervisor === subject);
  const hasDisabled = (run?: string): boolean => disablings.some(({ reason }) => reason.includes(` ${run}:`));
  for (const [i, { at, code, text, run }] of events.entries()) {
    // Each boot has been matched with one in the world.
    if (code === 'booted' && text.startsWith('It booted')) continue;
    // People do repeat their commands.
    if (code === 'action' && !text.includes('called off')) continue;
    const isNear = (other: { at: number }): boolean => Math.abs(other.at - at) < SAME_TIME_MS;
    // Nightshift disables a host again if somebody enables it.
    if (
      code === 'disabled' &&
      events.filter((one) => one.text === text && isNear(one)).length <= disablings.filter(isNear).length
    )
      continue;
    // A campaign may try a host a second time. Nova has then seen both runs disable it.
    const isOtherTry = (other: ToldEvent): boolean =>
      other.run !== run && [run, other.run].every(hasDisabled);
    const isSame = (other: ToldEvent): boolean =>
      at - other.at < SAME_TIME_MS &&
      !isOtherTry(other) &&
      (other.text === text || [text, other.text].every((one) => one.includes('called off')));
    if (events.slice(i + 1).some(isSame)) yield `the history of ${subject} repeats on ${stamp(at)}: ${text}`;
  }
}

function* compareCounts(
  site: Site,
  name: string,
  events: readonly ToldEvent[],
  now: number,
): Iterable<string> {
  const moves = listDemands(site).filter(({ of, what }) => of === name && what === 'moved');
  const isSettled = logged(site, 'moved').every(({ at }) => at < now - 10 * MINUTE_MS);
  const counts = events.flatMap(({ text }) => /moved (\d+) servers? away/.exec(text)?.[1] ?? []);
  const told = counts.reduce((sum, count) => sum + Number(count), 0);
  if (isSettled && counts.length > 0 && told !== moves.length)
    yield `the history of ${name} counts ${told} moves, but there were ${moves.length}`;
}

export function* stays({ histories, earlier }: Look): Iterable<string> {
  for (const [subject, shown] of earlier.at(-1)?.histories ?? []) {
    const events = histories.get(subject) ?? [];
    // Consecutive nights in which a host is left out are one line, with the time of the last. So is a job's repeated note.
    const isKept = (old: ToldEvent): boolean =>
      events.some(
        ({ at, code, text }) =>
          code === old.code &&
          (at === old.at ||
            (at > old.at &&
              (code === 'left-out' ||
                (code === 'noted' && text.startsWith(old.text.split(' The job has')[0]!))))),
      );
    for (const { code, text } of shown.filter((old) => !isKept(old)))
      yield `the history of ${subject} has lost "${code}": ${text}`;
  }
}
