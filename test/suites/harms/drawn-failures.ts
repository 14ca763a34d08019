/**
 * Draws failed and crashed hosts for the real rules. It prints how many good updates chance stops, and how far an update
 * gets whose reboots fail, or whose hosts crash. Nobody repairs a host during a round.
 *
 *   node test/suites/harms/drawn-failures.ts [--hosts 700] [ROUNDS]
 */

import { parseArgs } from 'node:util';
import { randomFrom } from '../../../src/common/random.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { sum } from '../../../src/common/totals.ts';
import { type Breaker, isOpenFor } from '../../../src/core/breakers/breakers.ts';
import { open } from '../../../src/modules/hypervisors/harm/breakers/causes.ts';
import { decideStops, type Reboot } from '../../../src/modules/hypervisors/harm/breakers/decide-stops.ts';
import { stopsRollout } from '../../../src/modules/hypervisors/harm/crashed-machines/crashes.ts';
import { Verdict } from '../../../src/modules/hypervisors/names/verdict.ts';
import { parseStopRules } from '../../../src/modules/hypervisors/options/stop-rules.ts';
import type { WatchedMachine } from '../../../src/modules/hypervisors/tables/watched-machines.ts';
import { newKernel } from '../../modules/hypervisors/support/updates.ts';

/** The rates of the reference site. */
const USUAL = { failedShare: 0.008, daysPerCrash: 3650 };
/** So many of the failures by chance are installations. */
const INSTALLATIONS = 1 / 4;
const MOST_STOPPED = 0.03;
const BAD_ROUNDS = 300;
const KINDS = ['a', 'b', 'c', 'd', 'e'];
const WATCHED_MS = 7 * DAY_MS;
const FIRST_NIGHT = Date.UTC(2027, 0, 11, 22, 30);
const UPDATE = newKernel();

const { values, positionals } = parseArgs({
  options: { hosts: { type: 'string', default: '700' } },
  allowPositionals: true,
});
const size = Number(values.hosts);
const [rounds = 5000] = positionals.map(Number);
const random = randomFrom(1);

/** The first three nights take 2, 8 and 10 hosts, and the fourth takes all others within seven hours. */
function startOf(turn: number): number {
  if (turn < 2) return turn * 30 * MINUTE_MS;
  if (turn < 20) return (turn < 10 ? 1 : 2) * DAY_MS + turn * 10 * MINUTE_MS;
  return 3 * DAY_MS + ((turn - 20) * 7 * HOUR_MS) / (size - 20);
}

const HOSTS = Array.from({ length: size }, (_, turn) => ({
  name: `hv${turn}`,
  kind: KINDS[turn < 10 ? Math.floor(turn / 2) : turn % KINDS.length]!,
  at: FIRST_NIGHT + startOf(turn),
}));
const KNOWN = new Map(HOSTS.map(({ name, kind }) => [name, { kind, up: true, aggregates: [] }]));

interface Round {
  readonly stopped: 'nothing' | 'some kinds' | 'all kinds';
  /** The hosts that have got the update, and those that have failed or crashed. */
  readonly reached: number;
  readonly harmed: number;
}

/** A failed boot shows 20 minutes later than a pass, and other reboots begin meanwhile. */
function drawReboot({ name, at }: (typeof HOSTS)[number], failedShare: number): Reboot {
  const run = `reboot-hypervisors~${Math.floor((at - FIRST_NIGHT) / DAY_MS)}`;
  const reboot = { ...UPDATE, name, run, isUnattended: true, at, requestedAt: at - 5 * MINUTE_MS };
  const lot = random();
  if (lot >= failedShare) return { ...reboot, verdict: Verdict.rebooted };
  return lot < INSTALLATIONS * USUAL.failedShare
    ? { ...reboot, verdict: Verdict.failed, hostDid: 'failed-installation', requestedAt: undefined }
    : { ...reboot, verdict: Verdict.failed, hostDid: 'vanished', at: at + 20 * MINUTE_MS };
}

function playFailures(failedShareAt: (turn: number) => number): Round {
  const rules = parseStopRules({}, size);
  const breakers: Record<string, Breaker> = {};
  const isStopped = (kind: string): boolean => Object.values(breakers).some((one) => isOpenFor(one, kind));
  const begun: Reboot[] = [];
  const unnoticed: Reboot[] = [];

  function noticeFailures(until: number): void {
    unnoticed.sort((a, b) => a.at - b.at);
    while (unnoticed[0] !== undefined && unnoticed[0].at <= until) {
      const { name, at: now } = unnoticed.shift()!;
      const facts = { rules, hosts: KNOWN, breakers, now, reboots: begun.filter(({ at }) => at <= now) };
      for (const { breaker, ...opening } of decideStops(name, { ...facts, zone: 'UTC' }))
        breakers[breaker] = open(breakers[breaker], opening);
    }
  }

  for (const [turn, host] of HOSTS.entries()) {
    noticeFailures(host.at - 5 * MINUTE_MS);
    if (isStopped(host.kind)) continue;
    const reboot = drawReboot(host, failedShareAt(turn));
    begun.push(reboot);
    if (reboot.verdict === Verdict.failed) unnoticed.push(reboot);
  }
  noticeFailures(Infinity);
  const orLess = KINDS.some(isStopped) ? 'some kinds' : 'nothing';
  return {
    stopped: KINDS.every(isStopped) ? 'all kinds' : orLess,
    reached: begun.length,
    harmed: begun.filter(({ verdict }) => verdict === Verdict.failed).length,
  };
}

/** Each host has guests half an hour after its reboot. */
function playCrashes(daysPerCrash: number): Round {
  const drawn = HOSTS.flatMap(({ name, at }) => {
    const afterMs = -Math.log(1 - random()) * daysPerCrash * DAY_MS;
    const crash = { kind: 'down', at: at + afterMs, noticedAt: at + afterMs, isBlamed: false } as const;
    return afterMs < WATCHED_MS ? { ...crash, name } : [];
  }).toSorted((a, b) => a.at - b.at);
  for (const [index, crash] of drawn.entries()) {
    const booted = HOSTS.filter(({ at }) => at <= crash.at);
    const machines = booted.map(({ name, kind, at }): [string, WatchedMachine] => {
      const trial = { kind, hosts: 2, firstRing: 2, guestsMs: DAY_MS };
      const crashes = drawn.slice(0, index + 1).filter((one) => one.name === name);
      const times = { since: at, guestsSince: at + 30 * MINUTE_MS };
      const boot = { ...UPDATE, ...times, run: '', bootId: 'new', services: [], trial, crashes };
      return [name, { boot: { ...boot, kind: 'hypervisor' } }];
    });
    if (stopsRollout({ ...UPDATE, ...crash }, Object.fromEntries(machines), undefined))
      return { stopped: 'all kinds', reached: booted.length, harmed: index + 1 };
  }
  return { stopped: 'nothing', reached: size, harmed: drawn.length };
}

function playAll<Result>(count: number, play: () => Result): Result[] {
  return Array.from({ length: count }, play);
}

function formatShare<Result>(results: readonly Result[], counts: (result: Result) => boolean): string {
  return `${((100 * results.filter(counts).length) / results.length).toFixed(1)} %`;
}

function isStoppedOnAll({ stopped }: Round): boolean {
  return stopped === 'all kinds';
}

const good = playAll(rounds, () => ({
  failures: playFailures(() => USUAL.failedShare),
  crashes: playCrashes(USUAL.daysPerCrash),
}));
const isLost = ({ failures, crashes }: (typeof good)[number]): boolean =>
  [failures, crashes].some(isStoppedOnAll);
console.log(`${rounds} good updates on ${size} hosts: ${formatShare(good, isLost)} are stopped on all kinds`);
console.log(`  by failed hosts: ${formatShare(good, ({ failures }) => isStoppedOnAll(failures))}`);
console.log(`  by crashes: ${formatShare(good, ({ crashes }) => isStoppedOnAll(crashes))}`);
console.log(
  `  only on some kinds: ${formatShare(good, ({ failures }) => failures.stopped === 'some kinds')}`,
);
if (good.filter(isLost).length > MOST_STOPPED * rounds) process.exitCode = 1;

const BAD_UPDATES: Readonly<Record<string, () => Round>> = {
  'every reboot fails': () => playFailures(() => 1),
  'a tenth of all reboots fail': () => playFailures(() => 0.1),
  'a tenth fail from the middle of the round on': () => playFailures((turn) => (turn < size / 2 ? 0 : 0.1)),
  'a host crashes every third day': () => playCrashes(3),
  'a host crashes once in 30 days': () => playCrashes(30),
};
for (const [name, play] of Object.entries(BAD_UPDATES)) {
  const bad = playAll(Math.min(rounds, BAD_ROUNDS), play);
  const mean = (field: 'reached' | 'harmed'): string =>
    (sum(bad.map((round) => round[field])) / bad.length).toFixed(1);
  console.log(
    `${name}: ${formatShare(bad, isStoppedOnAll)} of ${bad.length} are stopped on all kinds. On average, ${mean('reached')} hosts get the update, and ${mean('harmed')} are harmed.`,
  );
}
