/** Counts what Nightshift has cost the reference site, and names the cause of each cost. */
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { sum } from '../../../src/common/totals.ts';
import { stamp } from '../promises/checker/check.ts';
import type { Occurrence } from '../promises/site/history.ts';
import type { DeliveredMail } from '../promises/site/relay.ts';
import { START } from '../promises/site/start.ts';
import { CLAIMS, flatText, isNightReport, mentions } from '../promises/wording.ts';
import type { Figure } from './figures.ts';
import { followFirmNotices, type Life, patchedAt, type Round } from './life-figures.ts';

export interface Cost {
  readonly at: number;
  readonly cause: string;
}

type Period = Pick<Occurrence, 'subject' | 'from' | 'until'>;

type Failure = Period & { readonly source?: string | undefined };

/** A site's life, and what only the reference site records. */
export interface Bill extends Life {
  /** What operators have typed. */
  readonly commands: readonly Pick<Occurrence, 'what' | 'subject' | 'from'>[];
  /** Each opening, with the last time at which the breaker was seen open. */
  readonly breakers: readonly { name: string; at: number; why: string; seenAt: number }[];
  /** From each migration that has left a server in ERROR until its repair, with the host whose drain that has failed. */
  readonly lostServers: readonly Failure[];
  /** Crashes and failed installations. */
  readonly otherFailures: readonly Period[];
  /** The mornings on which a breaker was holding hosts back. */
  readonly heldNights: readonly number[];
  /** The passing faults during which hosts did not answer. */
  readonly silences: readonly Period[];
  readonly falseAlarms: readonly DeliveredMail[];
  readonly overloads: readonly (Cost & { readonly hypervisor: string })[];
  readonly needlessPairs: readonly Cost[];
  /** Each noon with such runs, and their jobs. */
  readonly unfinishedAtNoon: readonly Cost[];
  /** What `status` has printed each morning. */
  readonly statuses: readonly { readonly at: number; readonly text: string }[];
}

export interface Row extends Figure {
  readonly costs: readonly Cost[];
}

const MOST_MIGRATIONS = 1.4;
const MOST_HELD_NIGHTS = 3;
const MOST_DAYS = { usual: 4, large: 7 };
const LARGE_SITE = 700;
const MOST_BROKEN_NOTICES = 0.1;
/** What operators type for an owner who has not finished her resize. */
const FOR_AN_OWNER = /^advised resize /;
/** A Message-ID names the job, except that of a release's mail, which names the release. */
const OTHER_JOBS = /defragment-hypervisors|patch-compliance|watch-announcements|^<release\./;
/** The all-clear for many machines names none of them. */
const ALL_CLEAR = / answering again/;
const MOST_WORDS = { status: { median: 120, longest: 300 }, mail: { median: 120, longest: 400 }, week: 900 };
const LONGEST_SUBJECT = 78;
/** Nightshift gives up on a migration or a boot within this time, and reports that. */
const REPORTED_WITHIN_MS = 3 * HOUR_MS;

export function countCosts(bill: Bill): Row[] {
  const restarts = bill.restarts.filter(({ hasGpu }) => !hasGpu);
  const overloaded = new Set(bill.overloads.map(({ hypervisor }) => hypervisor));
  const mornings = bill.operatorMails.filter(isNightReport);
  return [
    countCommands(bill),
    none(
      'Alarms and apologies for harm that did not happen',
      bill.falseAlarms.map(({ at, to, subject }) => ({ at, cause: `to ${to}: ${subject}` })),
    ),
    countLate(bill),
    countHeldNights(bill),
    countDays(bill),
    none('Noons at which a run was unfinished', bill.unfinishedAtNoon),
    {
      ...none('Hosts that our moves filled beyond their physical memory', bill.overloads),
      figure: `${overloaded.size}`,
      how: `by ${bill.overloads.length} moves`,
    },
    none(
      'Members of a soft anti-affinity group that our moves put together without need',
      bill.needlessPairs,
    ),
    ...countNotices(bill),
    none(
      'Restarts of servers that can be live-migrated',
      restarts.map(({ at, server, hypervisor }) => ({ at, cause: `${server} on ${hypervisor}` })),
    ),
    {
      what: 'Restarts of GPU servers',
      figure: `${bill.restarts.length - restarts.length}`,
      how: `of ${bill.gpuServers} servers`,
      costs: [],
    },
    countMigrations(bill),
    countMails(bill),
    countWeeklyWords(bill),
    judgeLengths('Words in the morning mail', mornings, MOST_WORDS.mail),
    judgeLengths('Words in `status`', bill.statuses, MOST_WORDS.status),
    none(
      `Subjects to operators of more than ${LONGEST_SUBJECT} characters`,
      bill.operatorMails
        .filter(({ subject }) => subject.length > LONGEST_SUBJECT)
        .map(({ at, subject }) => ({ at, cause: `${subject.length} characters: ${subject}` })),
    ),
    none(
      'Checks of the promises that failed',
      bill.breaches.map(({ at, check, fault }) => ({ at, cause: `${check}: ${fault}` })),
    ),
  ];
}

function none(what: string, costs: readonly Cost[]): Row {
  return { what, figure: `${costs.length}`, bar: 'none', met: costs.length === 0, how: '', costs };
}

/** The figure is the total. The goal is met if nothing is left after the `allowance`. */
function total(what: string, count: number, allowance: string, costs: readonly Cost[]): Row {
  return {
    what,
    figure: `${count}`,
    bar: allowance,
    met: costs.length === 0,
    how: `${costs.length} beyond that`,
    costs,
  };
}

function realFailures({ repairs, lostServers, otherFailures }: Bill): Failure[] {
  return [...repairs, ...lostServers, ...otherFailures];
}

function breakersOfRealHarm(bill: Bill): Bill['breakers'] {
  return bill.breakers.filter(({ at }) =>
    realFailures(bill).some(({ from }) => from <= at && at <= from + REPORTED_WITHIN_MS),
  );
}

/** Each server that has gone down with a crashed host needs a repair of its own. */
function crashedServers({ events, otherFailures }: Bill): Failure[] {
  return events
    .filter((event) => event.what === 'guest died')
    .filter(({ at, hypervisor }) =>
      otherFailures.some(({ subject, from }) => subject === hypervisor && from === at),
    )
    .map(({ at, server }) => ({ subject: server, from: at, until: at }));
}

/** A repair that has been made allows one command on its account, and a breaker of real harm allows its reset. */
function countCommands(bill: Bill): Row {
  const failures = new Set([...realFailures(bill), ...crashedServers(bill)]);
  const breakers = new Set(breakersOfRealHarm(bill));
  const how = `${realFailures(bill).length} real failures, which opened ${breakers.size} breakers`;
  const costs = bill.commands.flatMap(({ what, subject = '', from: at }) => {
    const cause = `${what.replace('advised ', '')} ${subject}`;
    if (FOR_AN_OWNER.test(what) || what === 'claim') return [];
    if (what === 'advised reset-breaker') {
      const breaker = bill.breakers.findLast((one) => one.name === subject && one.at <= at);
      return breaker && breakers.delete(breaker)
        ? []
        : { at, cause: `${cause}, open because: ${breaker?.why}` };
    }
    // The name of a run ends with that of its host.
    const failure = [...failures].find((one) => one.from <= at && subject.includes(one.subject!));
    return failure && failures.delete(failure) ? [] : { at, cause };
  });
  const row = total(
    'Commands that operators must type',
    bill.commands.length,
    'one for each repair, claim, breaker of real harm, or obstacle of an owner',
    costs,
  );
  return { ...row, how: `${row.how}; ${how}` };
}

function countLate(bill: Bill): Row {
  const due = bill.rounds.filter(({ dueAt }) => dueAt <= bill.endedAt);
  const late = due.flatMap(({ at, dueAt, ...update }) =>
    bill.hypervisors.flatMap((name) => {
      const doneAt = patchedAt(bill, name, update);
      const wasBroken = bill.repairs.some(
        (one) => one.subject === name && one.from < dueAt && at < one.until,
      );
      const cause = `${name} got ${nameOf(update)} ${doneAt === Infinity ? 'never' : `on ${stamp(doneAt)}`}`;
      return doneAt > dueAt ? { at: dueAt, cause, wasBroken } : [];
    }),
  );
  const sound = late.filter(({ wasBroken }) => !wasBroken);
  return total(
    `Late hypervisors, in all ${due.length} rounds that were due`,
    late.length,
    'only hosts that were broken',
    sound,
  );
}

function nameOf({ kernel, qemu }: Pick<Round, 'kernel' | 'qemu'>): string {
  return qemu === undefined ? `kernel ${kernel}` : `QEMU ${qemu}`;
}

function countHeldNights({ heldNights, breakers }: Bill): Row {
  const costs = heldNights.map((at) => ({
    at,
    cause: breakers.flatMap((one) => (one.at <= at && at <= one.seenAt ? one.why : [])).join('; '),
  }));
  return {
    ...none('Nights in which a breaker held hosts back', costs),
    bar: `≤ ${MOST_HELD_NIGHTS}`,
    met: costs.length <= MOST_HELD_NIGHTS,
  };
}

function mostDaysFor({ hypervisors }: Bill): number {
  return hypervisors.length < LARGE_SITE ? MOST_DAYS.usual : MOST_DAYS.large;
}

/**
 * A round that is unfinished at the end counts with its days so far, if those are already too many. A host is left out of a
 * round if one of the `excuses` has kept it broken between the update and its patch.
 */
function measureRounds(bill: Bill, excuses: readonly Failure[]) {
  const hosts = bill.hypervisors.filter((name) => !bill.gpuNodes.includes(name));
  const rounds = bill.rounds.flatMap(({ at, ...update }) => {
    const ends = hosts.flatMap((name) => {
      const end = patchedAt(bill, name, update);
      const wasBroken = excuses.some(
        ({ subject, source, from, until }) => [subject, source].includes(name) && from < end && at < until,
      );
      return wasBroken ? [] : end;
    });
    const doneAt = Math.max(at, ...ends);
    const days = (Math.min(doneAt, bill.endedAt) - at) / DAY_MS;
    return doneAt < Infinity || days > mostDaysFor(bill)
      ? { at, days, cause: `${nameOf(update)} took ${days.toFixed(1)} days` }
      : [];
  });
  return { rounds, average: sum(rounds.map(({ days }) => days)) / Math.max(1, rounds.length) };
}

function countDays(bill: Bill): Row {
  const all = measureRounds(bill, []);
  // A host that is back from a crash at once has never been out of service.
  const working = measureRounds(
    bill,
    realFailures(bill).filter(({ from, until }) => from < until),
  );
  return {
    what: 'Days from an update to the last host without GPUs, on average',
    figure: all.average.toFixed(1),
    bar: `≤ ${mostDaysFor(bill)}, without hosts that were broken in that round`,
    met: working.average <= mostDaysFor(bill),
    how: `in ${all.rounds.length} rounds; ${working.average.toFixed(1)} without those hosts`,
    costs: working.rounds,
  };
}

/** A notice that is still open at the end counts for neither figure. */
function countNotices(bill: Bill): Row[] {
  const notices = followFirmNotices(bill).filter(({ fate }) => fate !== 'open');
  const happened = notices.filter(({ fate }) => fate === 'happened');
  const moved = happened.filter(({ at, namedAt }) => dayOf(at) !== dayOf(namedAt));
  const lapsed = notices.filter(({ fate }) => fate !== 'happened');
  const ofExisting = notices.filter(({ fate }) => fate !== 'deleted');
  const calledOff = lapsed.filter(({ fate }) => fate !== 'deleted');
  const judge = (broken: typeof notices, all: typeof notices) => ({
    met: broken.length <= MOST_BROKEN_NOTICES * all.length,
    costs: broken.map(({ at, server, namedAt }) => ({
      at,
      cause: `${server}, announced for ${stamp(namedAt)}`,
    })),
  });
  return [
    {
      what: 'Announced restarts that happen in the night first named',
      figure: `${happened.length - moved.length} of ${happened.length}`,
      bar: '≥ 90 %',
      how: '',
      ...judge(moved, happened),
    },
    {
      what: 'Firm notices of a restart that never comes',
      figure: `${lapsed.length} of ${notices.length}`,
      bar: '≤ 10 % of those to servers that still exist',
      how: `${calledOff.length} of ${ofExisting.length} without the servers that were deleted first`,
      ...judge(calledOff, ofExisting),
    },
  ];
}

/** Rounds are counted by their reboots, because one reboot may serve two kernels, and the last round may be unfinished. */
function countMigrations({ events, hypervisors, gpuNodes, servers, gpuServers }: Bill): Row {
  const reboots = events.filter((one) => one.what === 'reboot asked' && !gpuNodes.includes(one.hypervisor));
  const rounds = reboots.length / (hypervisors.length - gpuNodes.length);
  const moves = events.filter((event) => event.what === 'moved');
  const each = moves.length === 0 ? 0 : moves.length / (servers - gpuServers) / rounds;
  const days = Map.groupBy(moves, ({ at }) => dayOf(at));
  return {
    what: 'Migrations for each server and round',
    figure: each.toFixed(2),
    bar: `≤ ${MOST_MIGRATIONS}`,
    met: each <= MOST_MIGRATIONS,
    how: `${moves.length} of ${servers - gpuServers} servers in ${rounds.toFixed(1)} rounds`,
    costs: Array.from(days, ([day, all]) => ({
      at: all[0]!.at,
      cause: `${all.length} moves of ${new Set(all.map(({ server }) => server)).size} servers, for ${reboots.filter(({ at }) => dayOf(at) === day).length} reboots`,
    })),
  };
}

/** Besides the report of a night, a real failure or a silence allows two mails: one when it begins, and one when it ends. */
function countMails(bill: Bill): Row {
  const counted = new Set(
    bill.operatorMails.filter((mail) => isNightReport(mail) || !CLAIMS.warning.test(mail.subject)),
  );
  const alerts = bill.operatorMails.filter(
    (mail) => !isNightReport(mail) && !bill.falseAlarms.includes(mail),
  );
  const namesAny = (mail: DeliveredMail, names: readonly string[]): boolean =>
    names.some((name) => mentions(flatText(mail), name));
  const allowTwo = ({ from, until }: Period, isAbout: (mail: DeliveredMail) => boolean): void => {
    const about = alerts
      .filter((mail) => counted.has(mail) && from <= mail.at && mail.at <= until + REPORTED_WITHIN_MS)
      .filter(isAbout);
    for (const mail of about.slice(0, 2)) counted.delete(mail);
  };
  for (const failure of realFailures(bill))
    allowTwo(failure, (mail) => namesAny(mail, [failure.subject!, failure.source ?? []].flat()));
  for (const silence of bill.silences)
    allowTwo(silence, (mail) => ALL_CLEAR.test(mail.subject) || namesAny(mail, bill.hypervisors));
  const days = [
    ...Map.groupBy(
      counted,
      ({ at, messageId = '' }) => `${dayOf(at)} ${OTHER_JOBS.exec(messageId)?.[0]}`,
    ).values(),
  ];
  const costs = days.flatMap(([first, ...others]) =>
    others.map(({ at, subject }) => ({ at, cause: `"${subject}", after "${first!.subject}"` })),
  );
  const allowance = 'one a day from each job, besides failures, deadline warnings and silences';
  return total('Mails to operators', bill.operatorMails.length, allowance, costs);
}

function countWords(text: string): number {
  return text.match(/\S+/g)?.length ?? 0;
}

/** Subjects count too. A week that has begun counts as a whole one. */
function countWeeklyWords({ operatorMails, endedAt }: Bill): Row {
  const weekOf = (at: number): number => Math.floor(dayOf(at) / 7);
  const wordsIn = (mails: readonly DeliveredMail[]): number => sum(mails.map(flatText).map(countWords));
  const average = wordsIn(operatorMails) / (weekOf(endedAt) + 1);
  return {
    what: 'Words that operators get by mail in a week, on average',
    figure: average.toFixed(0),
    bar: `≤ ${MOST_WORDS.week}`,
    met: average <= MOST_WORDS.week,
    how: `in ${operatorMails.length} mails`,
    costs: Array.from(Map.groupBy(operatorMails, ({ at }) => weekOf(at)).values(), (mails) => ({
      at: mails[0]!.at,
      cause: `${wordsIn(mails)} words in the ${mails.length} mails of that week`,
    })),
  };
}

/** Of an even number of texts, the median is the longer of the middle two. */
function judgeLengths(
  what: string,
  texts: Bill['statuses'],
  most: Record<'median' | 'longest', number>,
): Row {
  const counts = texts.map(({ at, text }) => ({ at, words: countWords(text) }));
  const sorted = counts.map(({ words }) => words).toSorted((a, b) => a - b);
  const [median = 0, longest = 0] = [sorted[Math.floor(sorted.length / 2)], sorted.at(-1)];
  const limit = median > most.median ? most.median : most.longest;
  return {
    what: `${what}: the median; the longest`,
    figure: `${median}; ${longest}`,
    bar: `≤ ${most.median}; ${most.longest}`,
    // Mails that are no longer recognised must not pass for short ones.
    met: counts.length > 0 && median <= most.median && longest <= most.longest,
    how: `of ${counts.length}`,
    costs: counts
      .filter(({ words }) => words > limit)
      .map(({ at, words }) => ({ at, cause: `${words} words` })),
  };
}

/** A day lasts from noon to noon, so that it has one whole night. */
function dayOf(time: number): number {
  return Math.floor((time - START) / DAY_MS);
}
