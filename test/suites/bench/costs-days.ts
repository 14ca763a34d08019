/** Plays the weeks of the reference site, on which all four jobs run and operators only repair. */
import { writeFileSync } from 'node:fs';
import { draw, type RandomState } from '../../../src/common/random.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { sum } from '../../../src/common/totals.ts';
import { installNetwork } from '../../../src/simulation/cloud/api/network-agents.ts';
import { afflictGuest } from '../../../src/simulation/cloud/guest-life.ts';
import { drawInt } from '../../../src/simulation/cloud/random.ts';
import type { SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import {
  deliverAnnouncement,
  openDownloadSite,
  prepareRelease,
} from '../../../src/simulation/demo/vendor.ts';
import { faultRules } from '../../../src/simulation/rehearse/faults.ts';
import { actAsOwner } from '../../support/campaigns/owner-actions.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged } from '../promises/checker/check.ts';
import { falseAlarms, falseSuspicions } from '../promises/checker/harm.ts';
import { Checker } from '../promises/checker/index.ts';
import { chooseFrom } from '../promises/events/event-kind.ts';
import { createServerLike } from '../promises/events/owners.ts';
import { SILENCES } from '../promises/events/passing.ts';
import { suggestedJobs } from '../promises/site/settings.ts';
import { openSite, type Site } from '../promises/site/site.ts';
import { FIRST_MORNING, START } from '../promises/site/start.ts';
import { drawWeeks, type Week } from './costs-calendar.ts';
import type { Bill, Cost } from './costs-count.ts';
import { configureNova, PERCENT_FULL, referenceFleet } from './costs-fleet.ts';
import { followDryRun, Repairers } from './costs-operators.ts';
import { findNeedlessPair } from './costs-pairs.ts';
import { openStreamingPakiti } from './costs-pakiti.ts';
import { beginRound, deleteServers, describeFleet, observe } from './life-days.ts';
import type { Round } from './life-figures.ts';
import { answerMails, noteFailedReboots } from './life-people.ts';

export interface ReferencePlan {
  readonly seed: number;
  readonly size: number;
  readonly weeks: number;
  /** Only the first week has a kernel. */
  readonly isOneRound?: boolean;
}

/** The share of the servers that power themselves off each day. */
const DAILY_POWER_OFFS = 0.005;
const LONGEST_OFF_MS = 3 * DAY_MS;
const DAILY_GUEST_REBOOTS = 0.01;
const GUEST_REBOOT_SECONDS = 70;
const INSTALLATION_MS = 5 * MINUTE_MS;
const FAILED_INSTALLATIONS = 1 / 500;
const STALE_PORTS = 1 / 200;
const HANG_MS = 2 * DAY_MS;
const DAILY_CRASHES = 1 / 3650;

/** Yields what there is to count after each morning. */
export async function* playReferenceSite(
  plan: ReferencePlan,
  trace: Parameters<typeof openSite>[1],
): AsyncGenerator<Bill> {
  const { seed, size, weeks } = plan;
  const layout = { seed, hypervisors: size, gpuNodes: Math.ceil(size / 10), percentFull: PERCENT_FULL };
  await using site = await openSite(
    { ...layout, repairs: 'nothing', hasAttentiveOperators: true, installationMs: INSTALLATION_MS },
    trace,
    referenceFleet(plan),
  );
  const { world, relay, history } = site;
  configureNova(world);
  installNetwork(world, 'ML2/OVS');
  world.state.faults.stalePorts = STALE_PORTS;
  world.state.faults.rules.push(...structuredClone(faultRules('usual')));
  const agenda = new Agenda(site);
  using _sources = await addOtherJobs(site, agenda, plan);
  const rounds: Round[] = [];
  for (const [week, { from, update, faults, ...odd }] of drawWeeks(plan).entries()) {
    if (week === 0 || !plan.isOneRound) planRound(site, agenda, update, rounds);
    planOddGuests(site, agenda, odd);
    for (const fault of faults) agenda.add({ at: from, take: () => agenda.aimAtWork(fault) });
  }
  const dice = { chance: seed + 1 };
  const fleet = describeFleet(site);
  const checker = new Checker(site);
  const operators = new Repairers(site, agenda);
  const overloads = watchMemory(site);
  const needlessPairs = watchSoftGroups(site);
  const statuses: { at: number; text: string }[] = [];
  const heldNights: number[] = [];
  const unfinishedAtNoon: Cost[] = [];
  let unplaced: SimulatedServer[] = [];
  let mailsRead = 0;

  for (let day = 1; day <= weeks * 7; day += 1) {
    for (const server of site.servers()) server.lacksBalloon = server.number % 5 === 0;
    planGuestReboots(site, agenda, dice);
    planPowerOffs(site, agenda, dice);
    planHostFailures(site, agenda, dice);
    agenda.add({
      at: START + day * DAY_MS,
      take: async () => void unfinishedAtNoon.push(...(await findUnfinishedRuns(site))),
    });
    await agenda.passUntil(FIRST_MORNING + (day - 1) * DAY_MS);
    noteFailedReboots(site);
    noteFailedInstallations(site);
    await operators.noteFailures();
    await checker.look();
    if ((await traceObstacles(site)).includes('breaker-open')) heldNights.push(world.now);
    statuses.push({ at: world.now, text: await site.show(['status']) });
    if (day % 7 < 5) {
      const mails = relay.mails.slice(mailsRead, (mailsRead = relay.mails.length));
      await operators.work(mails);
      await answerMails(site, mails, dice);
    }
    // The largest come first, or small servers would soon have taken all their hosts.
    unplaced = [...unplaced, ...deleteServers(world, dice)]
      .toSorted((a, b) => world.flavorOf(b).ramMb - world.flavorOf(a).ramMb)
      .filter((old) => !createServerLike(world, old));
    yield {
      ...fleet,
      ...observe(site),
      rounds,
      breaches: checker.breaches,
      commands: operators.commands,
      breakers: operators.breakers,
      lostServers: history.during(['server fails'], 0, Infinity).map((failure) => ({
        ...failure,
        source: world.migrationsOf(failure.subject!).find(({ createdAt }) => createdAt === failure.from)
          ?.from,
      })),
      silences: history.during(SILENCES, 0, Infinity),
      falseAlarms: [...new Set([...falseAlarms(site), ...falseSuspicions(site)])],
      overloads,
      needlessPairs,
      heldNights,
      otherFailures: history.during(['installation fails', 'host reboots by itself'], 0, Infinity),
      statuses,
      unfinishedAtNoon,
    };
  }
}

/** Arms the three jobs that `init` suggests, with a Pakiti and the demo's vendor, who has one release. */
async function addOtherJobs(site: Site, agenda: Agenda, plan: ReferencePlan): Promise<Disposable> {
  const { world, settings, folder } = site;
  await prepareRelease(folder, START);
  const sources = new DisposableStack();
  const pakiti = sources.use(await openStreamingPakiti(site, plan));
  settings.feeds = { pakiti: { pakiti: { url: pakiti.url } } };
  settings.vulnerabilities = { kev: writeExploitedList(folder.at('kev.json')) };
  settings.announcements = sources.use(await openDownloadSite(folder)).announcements;
  for (const [name, job] of Object.entries(suggestedJobs())) settings.jobs[name] = { ...job, armed: true };
  agenda.add({ at: START + 9 * DAY_MS, take: () => deliverAnnouncement(folder, world.now) });
  await site.reload();
  return sources;
}

/** It has no CVE of the site, and is dated ahead so that it never grows stale. */
function writeExploitedList(file: string): string {
  const vulnerabilities = [{ cveID: 'CVE-2026-1001', dueDate: '2026-12-01' }];
  writeFileSync(
    file,
    JSON.stringify({ dateReleased: new Date(START + 365 * DAY_MS), count: 1, vulnerabilities }),
  );
  return file;
}

function planRound(site: Site, agenda: Agenda, update: Week['update'], rounds: Round[]): void {
  agenda.add({
    at: update.at,
    async take() {
      rounds.push(await beginRound(site, update));
      if (rounds.length === 1 || update.isUrgent) await followDryRun(site);
    },
  });
}

function planOddGuests(
  site: Site,
  agenda: Agenda,
  { hangAt, pausesAt }: Pick<Week, 'hangAt' | 'pausesAt'>,
): void {
  const dice = { chance: hangAt % 1e6 };
  agenda.add({ at: hangAt, take: () => agenda.begin('guest hangs', { dice, until: hangAt + HANG_MS }) });
  for (const at of pausesAt)
    agenda.add({
      at,
      take() {
        const server = chooseFrom(
          dice,
          site.servers().filter(({ vmState, task }) => vmState === 'active' && task === null),
        );
        if (server === undefined) return;
        actAsOwner(site.world, server.id, 'pause');
        site.note('server paused', server.id);
      },
    });
}

/** Nova does not notice a reboot from within, but the guest has no heartbeat meanwhile. */
function planGuestReboots({ world, servers }: Site, agenda: Agenda, dice: RandomState): void {
  for (const server of servers().filter(() => draw(dice) < DAILY_GUEST_REBOOTS))
    agenda.add({
      at: world.now + drawInt(dice, DAY_MS),
      take: () => afflictGuest(world, server, { what: 'guests hang', forSeconds: GUEST_REBOOT_SECONDS }),
    });
}

function planPowerOffs({ world, servers }: Site, agenda: Agenda, dice: RandomState): void {
  for (const _ of servers().filter(() => draw(dice) < DAILY_POWER_OFFS)) {
    const at = world.now + drawInt(dice, DAY_MS);
    const turn = {
      dice: { chance: drawInt(dice, 1e6) },
      until: at + HOUR_MS + drawInt(dice, LONGEST_OFF_MS),
    };
    agenda.add({ at, take: () => agenda.begin('guest powers off', turn) });
  }
}

/** A host is updated at most once a day, so a new draw each day gives each installation the same chance. */
function planHostFailures({ world, hosts }: Site, agenda: Agenda, dice: RandomState): void {
  for (const host of hosts()) {
    const fault = draw(dice) < FAILED_INSTALLATIONS ? 'installation fails' : undefined;
    host.packages = { ...host.packages, fault };
    if (draw(dice) >= DAILY_CRASHES) continue;
    const at = world.now + drawInt(dice, DAY_MS);
    const turn = { dice: { chance: drawInt(dice, 1e6) }, until: at };
    agenda.add({ at, take: () => agenda.begin('host reboots by itself', turn) });
  }
}

function noteFailedInstallations(site: Site): void {
  const { history, world } = site;
  for (const { name, packages } of site.hosts()) {
    const known = history.during(['installation fails'], Infinity).find(({ subject }) => subject === name);
    if (known !== undefined && packages?.unfinished === undefined) known.until = world.now;
    if (known !== undefined || packages?.unfinished === undefined) continue;
    const from = logged(site, 'cordoned').findLast(({ hypervisor }) => hypervisor === name)!.at;
    history.all.push({
      what: 'installation fails',
      subject: name,
      from,
      until: Infinity,
      plannedUntil: Infinity,
    });
  }
}

/** Logs what keeps each hypervisor from its reboot, and returns the codes. */
async function traceObstacles({ readJson, trace }: Site): Promise<string[]> {
  const { hypervisors } = await readJson<{ hypervisors: { name: string; obstacles?: { code: string }[] }[] }>(
    '/hypervisors',
  );
  return hypervisors.flatMap(({ name, obstacles = [] }) => {
    if (obstacles.length > 0) trace(`obstacles of ${name}: ${JSON.stringify(obstacles)}`);
    return obstacles.map(({ code }) => code);
  });
}

/** Returns one cost that names their jobs, or none. A run that starts at this very moment does not count. */
async function findUnfinishedRuns({ readJson, world }: Site): Promise<Cost[]> {
  const found: string[] = [];
  for (const state of ['queued', 'running', 'waiting', 'needs-decision']) {
    const { runs } = await readJson<{ runs: { job: string; createdAt: string }[] }>(`/runs?state=${state}`);
    for (const { job, createdAt } of runs)
      if (Date.parse(createdAt) < world.now) found.push(`${job} is ${state}`);
  }
  return found.length === 0 ? [] : [{ at: world.now, cause: [...new Set(found)].join(', ') }];
}

/** Returns a growing list. */
function watchSoftGroups(site: Site): Bill['needlessPairs'] {
  const pairs: Cost[] = [];
  let seen = 0;
  site.world.watch(() => {
    const moves = logged(site, 'moved');
    pairs.push(
      ...moves.slice(seen, (seen = moves.length)).flatMap((move) => findNeedlessPair(site.world, move) ?? []),
    );
  });
  return pairs;
}

/** Returns a growing list of the moves after which the running guests of a host needed more memory than it has. */
function watchMemory(site: Site): Bill['overloads'] {
  const { world } = site;
  const overloads: (Cost & { hypervisor: string })[] = [];
  let seen = 0;
  world.watch(() => {
    const moves = logged(site, 'moved');
    for (const { at, server, from, to } of moves.slice(seen, (seen = moves.length))) {
      const { host, stock } = world.named(to);
      const guests = world.aboard(host).filter(({ domain }) => domain?.running);
      const share = sum(guests.map((guest) => world.flavorOf(guest).ramMb)) / stock.ramMb;
      if (share <= 1 || world.migrationsOf(server).at(-1)?.kind === 'resize') continue;
      const cause = `${server} came from ${from}, and filled ${to} to ${Math.round(100 * share)} %`;
      overloads.push({ at, hypervisor: to, cause });
    }
  });
  return overloads;
}
