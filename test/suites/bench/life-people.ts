/** The people of the benchmark `life` are those of the test of the promises, with the habits that matter over months. */
import { draw, type RandomState } from '../../../src/common/random.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { powerOn } from '../../../src/simulation/cloud/power.ts';
import { logged } from '../promises/checker/check.ts';
import { typedDay } from '../promises/events/event-kind.ts';
import { followStatus } from '../promises/people/operators.ts';
import { agreeToRestart, followOwnersMails } from '../promises/people/owners.ts';
import type { Occurrence } from '../promises/site/history.ts';
import type { DeliveredMail } from '../promises/site/relay.ts';
import { OPERATORS } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import { type Status, textOf } from '../promises/views.ts';
import { mentions, readAdvisedSettings, readNews, type Setting } from '../promises/wording.ts';

/** This share of the announcements is answered with a night three days after the mail. */
const CHOOSING = 0.1;

/** Operators add no hardware, so that the fleet stays as full as it is. */
export async function followMails(
  site: Site,
  mails: readonly DeliveredMail[],
  dice: RandomState,
): Promise<void> {
  await repairReportedHosts(site);
  await followStatus(site, mails, { buysHardware: false });
  await changeSettings(site, mails.filter(({ to }) => to === OPERATORS).flatMap(readAdvisedSettings));
  await answerMails(site, mails, dice);
}

/** Every fourth owner never reads her mails. */
export function silentOwners({ world }: Site): (string | null)[] {
  return world.state.users.filter((_, index) => index % 4 === 0).map(({ email }) => email);
}

export async function answerMails(
  site: Site,
  mails: readonly DeliveredMail[],
  dice: RandomState,
): Promise<void> {
  const silent = silentOwners(site);
  const read = mails.filter(({ to }) => !silent.includes(to));
  await followOwnersMails(site, read);
  for (const mail of read)
    if (readNews(mail).some(({ kind }) => kind === 'restart') && draw(dice) < CHOOSING)
      await agreeToRestart(site, mail, typedDay(mail.at + 3 * DAY_MS));
}

/** Tells the checker about the reboots that the usual faults have spoiled. */
export function noteFailedReboots(site: Site): void {
  const { history, world } = site;
  for (const { name, host, power, boot } of site.hosts()) {
    const isKnown = history.during(['reboot fails'], world.now).some(({ subject }) => subject === name);
    const isBooting = world.state.events.some(({ what, of }) => what === 'host boot' && of === host);
    const isBroken = power === 'off' ? !isBooting : boot.fault !== undefined;
    if (isKnown || !isBroken) continue;
    const from = logged(site, 'reboot asked').findLast(({ hypervisor }) => hypervisor === name)!.at;
    history.all.push({ what: 'reboot fails', subject: name, from, until: Infinity, plannedUntil: Infinity });
  }
}

/** Tells the checker about the servers that the usual faults have left in ERROR. */
export function noteFailedServers({ world, history, servers }: Site): void {
  for (const { id, updatedAt } of servers().filter(({ vmState }) => vmState === 'error')) {
    if (history.during(['server fails'], world.now).some(({ subject }) => subject === id)) continue;
    const from = world.migrationsOf(id).at(-1)?.createdAt ?? updatedAt;
    history.all.push({ what: 'server fails', subject: id, from, until: Infinity, plannedUntil: Infinity });
  }
  for (const failure of history.during(['server fails'], world.now))
    if (world.server(failure.subject!)?.vmState !== 'error') failure.until = world.now;
}

async function repairReportedHosts(site: Site): Promise<void> {
  for (const failure of site.history.during(['reboot fails'], site.world.now))
    if (mentions(textOf((await site.readJson<Status>('/status')).needs), failure.subject!))
      repairHost(site, failure);
}

export function repairHost({ world, note }: Site, failure: Occurrence): void {
  const host = world.named(failure.subject!);
  host.boot = { ...host.boot, fault: undefined };
  powerOn(world, host);
  failure.until = world.now;
  note('advised repair', host.name);
}

export async function changeSettings(
  { settings, note, reload }: Site,
  advice: readonly Setting[],
): Promise<void> {
  for (const { path, value } of advice) {
    const keys = path.split('.');
    let section: Record<string, unknown> = settings;
    for (const key of keys.slice(0, -1)) section = (section[key] ??= {}) as typeof section;
    section[keys.at(-1)!] = value;
    note('advised setting', `${path}: ${JSON.stringify(value)}`);
  }
  if (advice.length > 0) await reload();
}
