/** Plays months on a site of the test of the promises: kernels arrive, servers are replaced, and people read their mails. */
import { draw, type RandomState } from '../../../src/common/random.ts';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { drawInt } from '../../../src/simulation/cloud/random.ts';
import { hasDevice } from '../../../src/simulation/cloud/scheduler.ts';
import { purgeServer } from '../../../src/simulation/cloud/servers.ts';
import type { SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { faultRules } from '../../../src/simulation/rehearse/faults.ts';
import { logged, operatorMails } from '../promises/checker/check.ts';
import { shutdowns } from '../promises/checker/harm.ts';
import { Checker } from '../promises/checker/index.ts';
import { EVENTS, type EventName } from '../promises/events/index.ts';
import { createServerLike } from '../promises/events/owners.ts';
import { requireFix } from '../promises/events/packages.ts';
import { CAMPAIGN, OPERATORS } from '../promises/site/settings.ts';
import { openSite, type Site } from '../promises/site/site.ts';
import { readNews } from '../promises/wording.ts';
import type { Life, Round } from './life-figures.ts';
import { type FleetShape, lifeFleet } from './life-fleet.ts';
import { followMails, noteFailedReboots, noteFailedServers } from './life-people.ts';
import { referenceRestarts } from './life-reference.ts';

export interface LifePlan extends FleetShape {
  readonly weeks: number;
  readonly defragments: boolean;
  /** Changes to the options of the campaign. */
  readonly options?: object;
}

const DAILY_CHURN = 0.02;
const URGENT_DAYS = 7;
/** The standing rule of `init`. */
const ROUTINE_DAYS = 14;
/** Each of these happens about once a week, besides the usual faults of a rehearsal. */
const WEEKLY_EVENTS: readonly EventName[] = ['server locked', 'server resized'];
/** Slow polling saves most of the CPU time. It makes the nights longer, and never shorter. */
const SHARED_OPTIONS = { pollMs: 60_000, isolatedAggregates: ['gpu'] };

/** Yields the life so far after each week. Days begin at noon on a Monday, and no kernel arrives in the last six. */
export async function* playLife(plan: LifePlan, trace: Parameters<typeof openSite>[1]): AsyncGenerator<Life> {
  await using site = await openLifeSite(plan, trace);
  const { world } = site;
  const checker = new Checker(site);
  // Separate dice, so that the kernels arrive on the same days whatever Nightshift does.
  const [calendar, dice] = [{ chance: plan.seed }, { chance: plan.seed + 1 }];
  const fleet = describeFleet(site);
  const rounds: Round[] = [];
  const days = plan.weeks * 7;
  let unplaced: SimulatedServer[] = [];
  let mailsRead = 0;
  for (let day = 0, nextKernel = 0; day < days; day += 1) {
    if (day === nextKernel && day + URGENT_DAYS <= days) {
      rounds.push(await beginRound(site, { isUrgent: rounds.length % 3 === 0 }));
      nextKernel += 7 + drawInt(calendar, 7);
    }
    for (const what of WEEKLY_EVENTS) if (draw(dice) < 1 / 7) await happen(site, what, dice);
    unplaced = [...unplaced, ...deleteServers(world, dice)].filter((old) => !createServerLike(world, old));
    await site.passUntil(world.now + DAY_MS);
    noteFailedReboots(site);
    noteFailedServers(site);
    await checker.look();
    const isWorkingDay = (day + 1) % 7 < 5;
    if (isWorkingDay)
      await followMails(site, site.relay.mails.slice(mailsRead, (mailsRead = site.relay.mails.length)), dice);
    if (day % 7 === 6) yield { ...fleet, rounds, breaches: checker.breaches, ...observe(site) };
  }
}

async function openLifeSite(plan: LifePlan, trace: Parameters<typeof openSite>[1]): Promise<Site> {
  const { seed, size, percentFull } = plan;
  const fleet = lifeFleet(plan);
  const gpuNodes = fleet.hypervisors.filter(({ aggregates }) => aggregates.includes('gpu')).length;
  const layout = { seed, hypervisors: size, gpuNodes, percentFull, hasAttentiveOperators: true };
  const site = await openSite({ ...layout, repairs: 'nothing' }, trace, fleet);
  site.world.state.faults.rules.push(...structuredClone(faultRules('usual')));
  Object.assign(site.options, SHARED_OPTIONS, plan.options);
  if (plan.defragments) {
    const options = { ...SHARED_OPTIONS, iterations: 100 };
    const schedule = '0 22 * * *';
    site.settings.jobs['defragment-hypervisors'] = { ...site.settings.jobs[CAMPAIGN], schedule, options };
  }
  await site.reload();
  return site;
}

async function happen(site: Site, what: EventName, dice: RandomState): Promise<void> {
  const begun = await EVENTS[what].begin(site, { dice, until: site.world.now });
  if (begun !== undefined) site.note(what, begun.subject);
}

/** An urgent kernel is a required fix, and the standing rule covers the others. The day of a deadline is included. */
export async function beginRound(
  site: Site,
  { isUrgent, isQemuAlone }: { readonly isUrgent: boolean; readonly isQemuAlone?: boolean },
): Promise<Round> {
  const { world, archive } = site;
  await happen(site, isQemuAlone ? 'QEMU update' : 'kernel', { chance: 0 });
  const { kernel } = archive.newest;
  const qemu = isQemuAlone ? archive.newest.qemu : undefined;
  if (isUrgent) site.note('required fix', await requireFix(site, archive.newest, { days: URGENT_DAYS }));
  const dueAt = world.now + (isUrgent ? URGENT_DAYS : ROUTINE_DAYS) * DAY_MS + 12 * HOUR_MS;
  return { kernel, qemu, at: world.now, dueAt, referenceRestarts: referenceRestarts(describeHosts(site)) };
}

function describeHosts({ world, hosts }: Site): Parameters<typeof referenceRestarts>[0] {
  return hosts().map(({ host, traits, stock }) => ({
    zone: world.state.aggregates.find((one) => one.zone !== null && one.hosts.includes(host))?.zone ?? '',
    generation: traits.filter((trait) => trait.startsWith('HW_CPU')).length,
    hasGpus: (stock.gpus ?? 0) > 0,
    ramMb: stock.ramMb,
    servers: world.aboard(host).map((server) => ({
      ramMb: world.flavorOf(server).ramMb,
      isRunning: server.vmState === 'active',
      group: server.group,
    })),
  }));
}

/** Nova refuses to delete a locked server. */
export function deleteServers(world: World, dice: RandomState): SimulatedServer[] {
  const deleted = Object.values(world.state.servers).filter(
    ({ task, vmState, locked }) =>
      draw(dice) < DAILY_CHURN && task === null && vmState !== 'resized' && !locked,
  );
  for (const { id } of deleted) purgeServer(world, id);
  return deleted;
}

export function describeFleet({ world, hosts, servers }: Site) {
  return {
    hypervisors: hosts().map(({ name }) => name),
    gpuNodes: hosts().flatMap(({ name, stock }) => (stock.gpus > 0 ? [name] : [])),
    servers: servers().length,
    gpuServers: servers().filter((server) => hasDevice(world.flavorOf(server))).length,
  };
}

export function observe(site: Site) {
  const { world, relay, history } = site;
  const coldMoves = site.nova.actions.filter(({ action, wasRunning }) => action === 'migrate' && wasRunning);
  const { user, system } = process.cpuUsage();
  return {
    events: logged(
      site,
      'reboot asked',
      'booted',
      'moved',
      'cordoned',
      'uncordoned',
      'guest died',
      'server went',
    ),
    restarts: [...shutdowns(site), ...coldMoves].map(({ at, server, hypervisor }) => ({
      at,
      server,
      hypervisor,
      hasGpu: world.named(hypervisor).stock.gpus > 0,
    })),
    news: relay.mails.filter(({ to }) => to !== OPERATORS).flatMap(readNews),
    operatorMails: operatorMails(site, 0),
    repairs: history.during(['reboot fails'], 0, Infinity),
    advice: history.all.filter(({ what }) => what.startsWith('advised')),
    endedAt: world.now,
    cpuSeconds: (user + system) / 1e6,
    peakMb: (process.resourceUsage().maxRSS * 1024) / 1e6,
  };
}
