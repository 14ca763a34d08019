/** The operators of the reference site. They mend what is broken, and whatever else they are asked for is a cost. */
import { DAY_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { Agenda } from '../promises/agenda.ts';
import { typedTime } from '../promises/events/event-kind.ts';
import { followStatus } from '../promises/people/operators.ts';
import type { Occurrence } from '../promises/site/history.ts';
import type { DeliveredMail } from '../promises/site/relay.ts';
import { CAMPAIGN } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import { type Breaker, readBreakers, type Status, textOf } from '../promises/views.ts';
import { ADVICE, mentions, readSettings } from '../promises/wording.ts';
import type { Bill } from './costs-count.ts';
import { changeSettings, noteFailedServers, repairHost } from './life-people.ts';

/** A repaired host needs this long to boot, and to report to Nova. */
const BOOT_MS = 15 * MINUTE_MS;
const WAIT_FOR_PART_MS = 21 * DAY_MS;
const LONGEST_DRY_RUN_MS = 30 * MINUTE_MS;

export class Repairers {
  readonly commands: Occurrence[] = [];
  /** Each time that one has opened, with the last morning on which it was open. */
  readonly breakers: Bill['breakers'][number][] = [];
  readonly #site: Site;
  readonly #agenda: Agenda;
  /** The broken hosts that they knew of on the last working day. */
  #known: readonly Occurrence[] = [];

  constructor(site: Site, agenda: Agenda) {
    this.#site = site;
    this.#agenda = agenda;
  }

  /** Call it every morning. */
  async noteFailures(): Promise<void> {
    noteFailedServers(this.#site);
    for (const breaker of await readBreakers(this.#site))
      if (breaker.state === 'open') this.#noteOpen(breaker);
  }

  #noteOpen({ name, since, why }: Breaker): void {
    const { now } = this.#site.world;
    const at = Date.parse(since);
    const known = this.breakers.findIndex((one) => one.name === name && one.at === at);
    this.breakers[known === -1 ? this.breakers.length : known] = { name, at, why, seenAt: now };
  }

  /** A host is mended on the second working day. Until then, they type nothing on its account. */
  async work(mails: readonly DeliveredMail[]): Promise<void> {
    const site = this.#site;
    const { world, history } = site;
    const lacksPart = ({ subject }: Occurrence): boolean =>
      history.during(['claim'], world.now + 2 * BOOT_MS).some((claim) => claim.subject === subject);
    const mendable = this.#known.filter((failure) => !lacksPart(failure));
    for (const failure of mendable) repairHost(site, failure);
    if (mendable.length > 0) await this.#agenda.passUntil(world.now + BOOT_MS);
    const told = textOf([(await site.readJson<Status>('/status')).needs, mails]);
    const broken = history
      .during(['reboot fails'], Infinity)
      .filter((failure) => this.#known.includes(failure) || mentions(told, failure.subject!));
    this.#known = broken;
    const second = history.during(['reboot fails'], 0, Infinity)[1];
    const hasClaimed = this.commands.some(({ what }) => what === 'claim');
    if (second !== undefined && broken.includes(second) && !hasClaimed)
      await this.#claimUntilPartComes(second);

    const before = history.all.length;
    // A stop that holds other hosts cannot wait for the part.
    const canWait = (item: string): boolean =>
      broken.some((failure) => !lacksPart(failure) && mentions(item, failure.subject!));
    await followStatus(site, mails, { buysHardware: false, canWait, takesOneWay: true });
    // Two items may ask for the same command.
    const typed = history.all.slice(before).map((one) => [`${one.what} ${one.subject}`, one] as const);
    this.commands.push(...new Map(typed).values());
  }

  /** The second broken host has to wait for a part. The claim ends on the morning on which they mend the host. */
  async #claimUntilPartComes({ subject }: Occurrence): Promise<void> {
    const site = this.#site;
    const from = site.world.now;
    const until = from + WAIT_FOR_PART_MS;
    await site.ask('PUT', `/claims/${subject}`, { until: typedTime(until), reason: 'a part is ordered' });
    const claim = { what: 'claim', subject, from, until, plannedUntil: until };
    site.history.all.push(claim);
    this.commands.push(claim);
  }
}

/** Changes the settings that the report of a dry run advises. */
export async function followDryRun(site: Site): Promise<void> {
  const { world, readJson } = site;
  await site.ask('POST', `/jobs/${CAMPAIGN}/runs`);
  await site.passUntil(world.now + LONGEST_DRY_RUN_MS);
  const { runs } = await readJson<{ runs: { id: string }[] }>(`/runs?job=${CAMPAIGN}&limit=1`);
  const { report } = await readJson<{ report?: Pick<Status, 'sections'> }>(`/runs/${runs[0]!.id}`);
  if (report === undefined) throw new Error(`The dry run ${runs[0]!.id} has ended without a report.`);
  site.trace(`dry run: ${textOf(report)}`);
  const sections = report.sections.filter(({ key }) => key === 'forecast-settings');
  const advice = readSettings(textOf(sections.map(({ items }) => items)));
  if (advice.length === 0 && ADVICE.changeSettings.test(textOf(report)))
    throw new Error(
      `The dry run ${runs[0]!.id} advises settings, but its section forecast-settings has none.`,
    );
  await changeSettings(site, advice);
}
