/** Changes without a version that the tables have no place for: innocent ones, and those that meet another update. */

import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged } from '../promises/checker/check.ts';
import { requestReboots } from '../promises/events/operators.ts';
import { qemuVersion } from '../promises/site/archive.ts';
import { OWN_COMMAND } from '../promises/site/own-command.ts';
import type { Site } from '../promises/site/site.ts';
import type { Outcome } from './cells.ts';
import { isPatched, openSmallSite, passNight, publish, readStops, type Trace } from './small-site.ts';
import { workEveryNight } from './ways-in.ts';

interface StandInStory {
  /** Default: 5, of one kind and with one guest each. */
  readonly hosts?: number;
  /** What happens on the day before each night. */
  readonly days: Readonly<Record<number, (site: Site) => unknown>>;
  /** How many hosts are rebooted in each night. */
  readonly reboots: readonly number[];
  /** Default: any. */
  readonly mostHosts?: number;
  readonly stop?: RegExp;
}

const STORIES = {
  'each host is requested for another reason': {
    days: { 0: (site) => publish(site, 'plain requests') },
    reboots: [2, 3],
  },
  'all hosts have been up for a week': {
    days: { 0: (site) => limitUptime(site, () => 7) },
    reboots: [5],
  },
  'an own command brings a kernel, and then QEMU': {
    days: { 0: publishKernelForOwnCommand, 2: (site) => publish(site, 'QEMU alone') },
    reboots: [2, 3, 2, 3],
  },
  'an own command runs on a third of the hosts each night': {
    hosts: 9,
    days: {
      0(site) {
        Object.assign(site.options, OWN_COMMAND, { updateProbe: undefined });
        limitUptime(site, (i) => 6.8 - (i % 3));
      },
    },
    reboots: [2, 3, 3, 1],
  },
  'a bad QEMU reaches an own command after its first ring': {
    hosts: 6,
    days: { 0: publishKernelForOwnCommand, 1: (site) => publishBadQemu(site, 'QEMU alone') },
    reboots: [2, 2, 0],
    stop: /^update changes of /,
  },
  'a later snapshot still has the bad QEMU': {
    days: {
      0: (site) => publishBadQemu(site, 'a snapshot'),
      1: async (site) => {
        await site.publish({});
        site.options.snapshot = site.archive.newest.snapshot;
      },
    },
    // Only the hosts that have this QEMU already get the later snapshot.
    reboots: [2, 2, 0],
    mostHosts: 2,
    stop: /^update qemu/,
  },
  'firmware that does not boot comes beside a tried kernel': {
    days: {
      0: (site) => publish(site, 'a kernel'),
      async 1(site) {
        const waiting = site.hosts().filter(({ name }) => !isPatched(site, name));
        for (const { name } of waiting) site.world.state.faults.reboots[name] = 'never back';
        await requestReboots(site, waiting, { firmware: true });
      },
    },
    reboots: [2, 1],
    stop: /^update firmware of \S+$/,
  },
} satisfies Record<string, StandInStory>;

export const STAND_IN_CELLS = (Object.keys(STORIES) as (keyof typeof STORIES)[]).map(
  (change) => ({ without: 'a change without a version', change }) as const,
);

function limitUptime(site: Site, daysUp: (index: number) => number): void {
  for (const [i, host] of site.hosts().entries())
    host.boot = { ...host.boot, at: site.world.now - daysUp(i) * DAY_MS };
  site.options.maxUptimeDays = 7;
}

function publishKernelForOwnCommand(site: Site): Promise<void> {
  Object.assign(site.options, OWN_COMMAND);
  return publish(site, 'a kernel');
}

async function publishBadQemu(site: Site, update: 'QEMU alone' | 'a snapshot'): Promise<void> {
  await publish(site, update);
  const fault = { what: 'host reboots', seconds: (3 * HOUR_MS) / 1000 } as const;
  site.world.state.faults.qemus = { [qemuVersion(site.archive.newest.qemu)]: fault };
}

export async function playStandInStory(
  cell: (typeof STAND_IN_CELLS)[number],
  trace: Trace,
): Promise<Outcome> {
  const { hosts = 5, days, reboots: expected, mostHosts = hosts, stop }: StandInStory = STORIES[cell.change];
  await using site = await openSmallSite([{ kind: 'intel', hosts, guestsOnEach: 1 }], 'OVN', trace);
  const agenda = new Agenda(site);
  workEveryNight(site);
  const reboots: number[] = [];
  for (const day of expected.keys()) {
    await days[day]?.(site);
    if (day in days) await site.reload();
    const before = logged(site, 'reboot asked').length;
    await passNight(site, agenda);
    reboots.push(logged(site, 'reboot asked').length - before);
  }
  await site.show(['status']);

  const stops = (await readStops(site)).map(({ name }) => name);
  const { size } = new Set(logged(site, 'reboot asked').map(({ hypervisor }) => hypervisor));
  const isStoppedRightly = stop ? stops.length === 1 && stop.test(stops[0]!) : stops.length === 0;
  return {
    cost: `${reboots.join(', ')} reboots`,
    stops,
    faults: [
      ...(reboots.join() === expected.join()
        ? []
        : [`the nights should have had ${expected.join(', ')} reboots`]),
      ...(size > mostHosts ? [`${size} hosts were rebooted`] : []),
      ...(isStoppedRightly ? [] : [`it should have stopped ${stop?.source ?? 'nothing'}`]),
    ],
  };
}
