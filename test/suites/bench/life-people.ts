/** The people of the benchmark `life` are those of the test of the promises, with the habits that matter over months. */
import { draw, type RandomState } from '../../../src/common/random.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { powerOn } from '../../../src/simulation/cloud/power.ts';
import { logged } from '../promises/checker/check.ts';
import { typedDay } from '../promises/events/event-kind.ts';
import { followStatus } from '../promises/people/operators.ts';
import { agreeToRestart, followOwnersMails } from '../promises/people/owners.ts';
import type { DeliveredMail } from '../promises/site/relay.ts';
import { OPERATORS } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import { type Status, textOf } from '../promises/views.ts';
import { mentions, readNews, readSettings } from '../promises/wording.ts';

/** This share of the announcements is answered with a night three days after the mail. */
const CHOOSING = 0.1;

/** Every fourth owner never reads her mails. Operators add no hardware, so that the fleet stays as full as it is. */
export async function followMails(
  site: Site,
  mails: readonly DeliveredMail[],
  dice: RandomState,
): Promise<void> {
  await repairReportedHosts(site);
  await followStatus(site, mails, { buysHardware: false });
  await changeSettings(site, mails);
  const silent = site.world.state.users.filter((_, index) => index % 4 === 0).map(({ email }) => email);
  const read = mails.filter(({ to }) => !silent.includes(to));
  await followOwnersMails(site, read);
  for (const mail of read)
    if (readNews(mail).some(({ kind }) => kind === 'restart') && draw(dice) < CHOOSING)
      await agreeToRestart(site, mail, typedDay(mail.at + 3 * DAY_MS));
}

/** Tells the checker about the reboots that the usual faults have spoiled. */
export function noteFailedReboots(site: Site): void {
  const { history, world } = site;
  for (const { name, power, boot } of site.hosts()) {
    const isKnown = history.during(['reboot fails'], world.now).some(({ subject }) => subject === name);
    if (isKnown || (power === 'on' && boot.fault === undefined)) continue;
    const from = logged(site, 'reboot asked').findLast(({ hypervisor }) => hypervisor === name)!.at;
    history.all.push({ what: 'reboot fails', subject: name, from, until: Infinity, plannedUntil: Infinity });
  }
}

async function repairReportedHosts({ history, world, readJson, note }: Site): Promise<void> {
  for (const failure of history.during(['reboot fails'], world.now)) {
    const host = world.named(failure.subject!);
    if (!mentions(textOf((await readJson<Status>('/status')).needs), host.name)) continue;
    host.boot = { ...host.boot, fault: undefined };
    powerOn(world, host);
    failure.until = world.now;
    note('advised repair', host.name);
  }
}

async function changeSettings(
  { settings, note, reload }: Site,
  mails: readonly DeliveredMail[],
): Promise<void> {
  const advice = mails.filter(({ to }) => to === OPERATORS).flatMap(readSettings);
  for (const { path, value } of advice) {
    const keys = path.split('.');
    let section: Record<string, unknown> = settings;
    for (const key of keys.slice(0, -1)) section = (section[key] ??= {}) as typeof section;
    section[keys.at(-1)!] = value;
    note('advised setting', `${path}: ${JSON.stringify(value)}`);
  }
  if (advice.length > 0) await reload();
}
