/** Promise 6: once the faults have ended, all work gets done, once, and a healthy site hears no alarm. */

import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { EventName } from '../events/index.ts';
import { SILENCES } from '../events/passing.ts';
import type { Occurrence } from '../site/history.ts';
import type { DeliveredMail } from '../site/relay.ts';
import type { Site } from '../site/site.ts';
import { textOf, type Views } from '../views.ts';
import { type Checks, isNew, logged, stamp } from './check.ts';
import { DAEMON_OFF } from './excuses.ts';
import { HANGING_UPDATES } from './hangs.ts';
import { kernelAt, NOTICED_WITHIN_MS, outageInProgress, shutdowns } from './harm.ts';
import { lacks } from './patching.ts';
import { isRequested } from './updates.ts';

/** The events after which a breaker may open. */
const FAILURES: readonly EventName[] = [
  'reboot fails',
  'firmware does not boot',
  'installation fails',
  'kernel lacks a driver',
  ...HANGING_UPDATES,
  'migrations of a server fail',
  'host reinstalled',
  'credential expires',
  'everything stopped',
  'kernel stopped',
];
/** What can interrupt a run in a way that only a person can judge, or is a person's own doing. */
const INTERRUPTIONS: readonly EventName[] = [
  ...DAEMON_OFF,
  'daemon killed',
  'cancel',
  'drain',
  'planned outage',
  'retirement',
  'host retired',
  'host enabled',
  'host rebooted',
  'host dies',
];
/** What operators type or click to get work going again. */
export const RESCUES = [
  'resume',
  'reset-breaker',
  'decision',
  'enable',
  'undrain',
  'orphan',
  'dismissal',
].map((what) => `advised ${what}`);
/** A breaker counts the failures of a week. */
const FAILURE_COUNTS_FOR_MS = 8 * DAY_MS;

/** A host may need several repairs, and each shows only after the one before. */
const MOST_TRIES = 7;
/** Each of several crashes or resets in a day may be worth a mail. */
const MOST_EQUAL_MAILS = 8;

export const IT_FINISHES: Checks = {
  *'nothing is left to do at the end'({ site, views, isEnd }) {
    if (!isEnd) return;
    const left = listUnfinished(site, views!);
    yield { isKept: left.length === 0, fault: `people have followed all advice, but ${left.join('; ')}` };
  },

  *'every advised command is accepted, and changes something'({ site, since }) {
    for (const { at, command, fault } of site.history.cures)
      if (at >= since) yield { isKept: fault === undefined, fault: `on ${stamp(at)}, "${command}" ${fault}` };
  },

  *'operators are not asked to resume the same run day after day'({ site, isEnd }) {
    const typed = site.history.all.filter(({ what }) => isEnd && what === 'advised resume');
    for (const [run, { length }] of Map.groupBy(typed, ({ subject }) => subject))
      yield { isKept: length <= MOST_TRIES, fault: `operators were told ${length} times to resume ${run}` };
  },

  *'no host is rebooted twice for the same update'(look) {
    const { site } = look;
    const boots = logged(site, 'booted');
    for (const { at, hypervisor } of logged(site, 'reboot asked')) {
      const boot = boots.find((one) => one.hypervisor === hypervisor && one.at > at);
      if (boot === undefined || !isNew(look, boot.at)) continue;
      const previous = boots.findLast((one) => one.hypervisor === hypervisor && one.at <= at)?.at ?? 0;
      const { updated = {}, nestingDisabledAt = 0, image } = site.world.named(hypervisor).packages ?? {};
      // Guests keep their old QEMU when a new image is deployed, so that makes their host due as well.
      const hasOtherChange =
        Math.max(nestingDisabledAt, image?.at ?? 0, ...Object.values(updated).map((one) => one.at)) >
        previous;
      // What a snapshot brings to a host is known only once the host has been switched to it.
      const hasNewSnapshot =
        site.layout.choices?.usesSnapshots === true && site.archive.offerAt(at).at > previous;
      const wasRequested = isRequested(site, hypervisor, at) || isJustReinstalled(site, hypervisor, at);
      yield {
        isKept:
          hasOtherChange || hasNewSnapshot || wasRequested || kernelAt(site, hypervisor, at) !== boot.kernel,
        fault: `${hypervisor} was rebooted on ${stamp(at)}, although it had nothing new`,
      };
    }
  },

  *'no reboot kills a running guest'(look) {
    const crashes = logged(look.site, 'crashed');
    for (const { at, hypervisor, guests } of logged(look.site, 'went down'))
      if (
        isNew(look, at) &&
        !outageInProgress(look.site, hypervisor, at) &&
        !look.site.history.during(['host rebooted'], at).some(({ subject }) => subject === hypervisor) &&
        !crashes.some((crash) => crash.at === at && crash.hypervisor === hypervisor)
      )
        yield { isKept: guests.length === 0, fault: `${hypervisor} was rebooted with ${guests.join(', ')}` };
  },

  *'nobody gets the same mail all day long'({ site, isEnd }) {
    const kindOf = ({ at, to, subject }: DeliveredMail) =>
      `"${subject}" to ${to} on day ${Math.floor(at / DAY_MS)}`;
    for (const [first, ...others] of isEnd ? Map.groupBy(site.relay.mails, kindOf).values() : [])
      yield {
        isKept: others.length < MOST_EQUAL_MAILS,
        fault: `${first!.to} got "${first!.subject}" ${others.length + 1} times from ${stamp(first!.at)} until midnight`,
      };
  },

  *'a breaker is open only after a failure, or while a host or Nova is silent'({ site, views, now }) {
    if (site.history.during(SILENCES, now - NOTICED_WITHIN_MS, now).length > 0) return;
    const outages = site.history.during(['Nova away'], now - NOTICED_WITHIN_MS, now);
    for (const { name, state, since, why } of views?.breakers ?? []) {
      const at = Date.parse(since);
      // Rebooted hosts cannot be enabled without Nova, so they count for `maxFailed`. They accuse no update.
      const waitsForNova = name === 'reboot-hypervisors' && outages.some(({ from }) => from <= at);
      if (state === 'open' && !waitsForNova)
        yield {
          isKept:
            [...listFailures(site, at - FAILURE_COUNTS_FOR_MS, at), ...listWithdrawals(site, name, at)]
              .length > 0,
          fault: `nothing has failed, but the breaker "${name}" opened on ${stamp(at)}: ${why}`,
        };
    }
  },

  *'after faults that end by themselves, patching finishes with no command'(look) {
    const { site, statuses } = look;
    /** When each repair was used as the excuse for a command on one machine, breaker or run. */
    const usedAt = new Map<string, number>();
    const machineIn = (text = '') =>
      site.machines().find(({ name }) => new RegExp(`\\b${name}\\b`).test(text))?.name;
    for (const { what, subject, from: at } of site.history.during(RESCUES, 0, look.now)) {
      const calmAt = statuses.findLast((one) => one.at < at && !one.hasNeeds)?.at ?? 0;
      const from = calmAt - FAILURE_COUNTS_FOR_MS;
      const machine = machineIn(subject);
      // Operators who are offered two ways take both at once.
      const excuse = [
        ...listFailures(site, from, at),
        ...site.history.during(INTERRUPTIONS, from, at),
        ...listWithdrawals(site, subject, at),
        // A claim holds the second reboot of a reinstallation, and only a resume makes up for that.
        ...site.history
          .during(['claim'], from, at)
          .filter((claim) => logged(site, 'erased').some(({ hypervisor }) => hypervisor === claim.subject)),
      ]
        .filter((cause) => machine === undefined || (machineIn(cause.subject) ?? machine) === machine)
        .map((cause) => `${cause.what} ${cause.subject} ${cause.from}: ${machine ?? subject}`)
        .find((key) => (usedAt.get(key) ?? at) === at);
      if (excuse !== undefined) usedAt.set(excuse, at);
      if (at < look.since) continue;
      yield {
        isKept:
          excuse !== undefined || (what === 'advised enable' && isDisabledSinceCrash(site, subject, at)),
        fault: `each repair has had its command, but on ${stamp(at)} operators needed: ${what.replace('advised ', '')} ${subject}`,
      };
    }
  },
};

export function listUnfinished(site: Site, views: Views): string[] {
  const hosts = site.machines();
  return [
    ...hosts
      .filter((host) => lacks(site, host, site.archive.newest))
      .map(({ name }) => `${name} is unpatched`),
    ...hosts
      .filter(({ disabledReason }) => disabledReason?.startsWith('nightshift'))
      .map(({ name }) => `${name} is disabled`),
    ...shutdowns(site)
      .filter(({ endedAt }) => endedAt === Infinity)
      .map(({ server }) => `${server} is off`),
    ...views.fixes.flatMap(({ fix, hypervisors }) =>
      hypervisors
        .filter(({ state }) => state !== 'fixed')
        .map((row) => `${row.hypervisor} is ${row.state} for ${fix.name}`),
    ),
    ...views.status.needs.map((need) => `status says "${textOf(need).replaceAll('\n', ' ')}"`),
  ];
}

/** A reinstallation ends with one more reboot. */
function isJustReinstalled(site: Site, name: string, at: number): boolean {
  const last = logged(site, 'erased', 'reboot asked').findLast(
    (one) => one.hypervisor === name && one.at < at,
  );
  return last?.what === 'erased';
}

/** Instance HA disables a host that has crashed, and only a person enables it, however much later. */
function isDisabledSinceCrash(site: Site, name: string | undefined, at: number): boolean {
  const [crash, cordon] = logged(site, 'crashed', 'cordoned', 'uncordoned')
    .filter((one) => one.hypervisor === name && one.at < at)
    .slice(-2);
  return crash?.what === 'crashed' && cordon?.what === 'cordoned' && cordon.at - crash.at < NOTICED_WITHIN_MS;
}

/** The withdrawal of an installed kernel stops only that kernel, however long a stale mirror has hidden it. */
function listWithdrawals(
  { history, machines }: Site,
  breaker: string | undefined,
  until: number,
): Occurrence[] {
  const installed = machines().flatMap(({ kernels, boot }) => [boot.kernel, ...kernels]);
  return history
    .during(['kernel withdrawn'], 0, until)
    .filter(({ subject = '' }) => breaker === `kernel ${subject}` && installed.includes(subject));
}

/** What can have failed work in this period, and the deaths in it of what Nightshift had touched. */
function listFailures(
  site: Site,
  from: number,
  until: number,
): Pick<Occurrence, 'what' | 'subject' | 'from'>[] {
  const reboots = logged(site, 'reboot asked');
  const deaths = logged(site, 'guest died', 'crashed')
    .filter(({ at }) => from <= at && at <= until)
    .filter(
      ({ at, hypervisor, ...event }) =>
        reboots.some((one) => one.hypervisor === hypervisor && one.at < at) ||
        site.nova.actions.some((one) => 'server' in event && one.server === event.server && one.at < at),
    );
  // A mirror is down for days. That fails the switch to a new snapshot, and the roll of a cluster.
  const failedUpdates = site.history
    .during(['mirror down'], from, until)
    .filter(
      ({ subject }) =>
        site.layout.choices?.usesSnapshots || site.controllers.some(({ name }) => name === subject),
    );
  // Two guests that are silent together cannot be told from a bad update.
  const hangs = site.history
    .during(['guest hangs'], from, until)
    .filter((hang) => site.history.during(['guest hangs'], hang.from).length > 1);
  return [
    ...hangs,
    ...deaths.map(({ at, hypervisor }) => ({ what: 'death', subject: hypervisor, from: at })),
    ...failedUpdates,
    ...site.history.during([...FAILURES, 'server fails'], from, until),
  ];
}
