/** The six promises with their checks, and the checker that applies them to a site again and again. */
import type { Site } from '../site/site.ts';
import { readViews, statusText, type Views } from '../views.ts';
import { flatText, matchingPatterns, readNews } from '../wording.ts';
import { A_BAD_UPDATE_STOPS } from './a-bad-update-stops.ts';
import { type Checks, operatorMails, type PastStatus } from './check.ts';
import { DATES_ARE_TRUE } from './dates-are-true.ts';
import { DEAD_HOSTS_ARE_NOTICED } from './dead-hosts.ts';
import { HELD_HOSTS_STAY_SAFE } from './held-hosts-stay-safe.ts';
import { IT_FINISHES } from './it-finishes.ts';
import { NO_DEADLINE_PASSES_UNANNOUNCED } from './no-deadline-passes-unannounced.ts';
import { NO_OWNER_IS_SURPRISED } from './no-owner-is-surprised.ts';
import { OUTAGES_SURPRISE_NOBODY } from './outages-surprise-nobody.ts';
import { OWNERS_HAVE_THEIR_PERIOD, readOwnersPeriods } from './owners-have-their-period.ts';
import { readSavedPeriodsAgain, savedReportsOf, THE_PAST_STAYS } from './the-past-stays.ts';
import { WHAT_IT_SAYS_IS_TRUE } from './what-it-says-is-true.ts';
import { YOUR_RULES_HOLD } from './your-rules-hold.ts';

export const PROMISES: readonly { readonly title: string; readonly checks: Checks }[] = [
  {
    title: 'What it says is true',
    checks: { ...WHAT_IT_SAYS_IS_TRUE, ...DATES_ARE_TRUE, ...THE_PAST_STAYS, ...DEAD_HOSTS_ARE_NOTICED },
  },
  { title: 'No deadline passes unannounced', checks: NO_DEADLINE_PASSES_UNANNOUNCED },
  {
    title: 'No owner is surprised',
    checks: { ...NO_OWNER_IS_SURPRISED, ...OUTAGES_SURPRISE_NOBODY, ...OWNERS_HAVE_THEIR_PERIOD },
  },
  { title: 'A bad update stops at the first harm', checks: A_BAD_UPDATE_STOPS },
  { title: 'Your rules hold', checks: { ...YOUR_RULES_HOLD, ...HELD_HOSTS_STAY_SAFE } },
  { title: 'It finishes', checks: IT_FINISHES },
];

export interface Breach {
  /** From 1 to 6. */
  readonly promise: number;
  readonly check: string;
  readonly at: number;
  readonly fault: string;
}

export class Checker {
  /** The first breach of each check. */
  readonly breaches: Breach[] = [];
  /** By check, how often it was put to the test. */
  readonly cases: Record<string, number> = {};
  /** The patterns of `wording.ts` that have matched something. */
  readonly matched = new Set<string>();
  readonly #site: Site;
  readonly #statuses: PastStatus[] = [];
  #since = 0;
  #views: Views | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  async look(moment: { isEnd?: boolean } = {}): Promise<Views | undefined> {
    const views = this.#site.daemon && (await readViews(this.#site));
    if (views !== undefined) await savedReportsOf(this.#site).saveFinishedWeeks(this.#site.world.now);
    if (views !== undefined && moment.isEnd) await readSavedPeriodsAgain(this.#site);
    this.judge(views, moment);
    return views;
  }

  /** Checks only that the reports of the past have stayed. */
  async lookBack(): Promise<void> {
    await readSavedPeriodsAgain(this.#site);
    this.judge(undefined, { only: THE_PAST_STAYS });
  }

  /** Checks only the periods that owners have for patching, and saves the reports of the weeks that have ended. */
  async lookAtPeriods(): Promise<void> {
    await readOwnersPeriods(this.#site);
    await savedReportsOf(this.#site).saveFinishedWeeks(this.#site.world.now);
    this.judge(undefined, { only: OWNERS_HAVE_THEIR_PERIOD });
  }

  judge(views: Views | undefined, { isEnd = false, only }: { isEnd?: boolean; only?: Checks } = {}): void {
    const site = this.#site;
    const [now, since, statuses] = [site.world.now, this.#since, this.#statuses];
    const look = { site, views, isEnd, now, since, statuses, earlierViews: this.#views };
    for (const [index, { checks }] of PROMISES.entries())
      for (const [check, findCases] of Object.entries(checks))
        for (const { isKept, fault } of only === undefined || check in only ? findCases(look) : []) {
          this.cases[check] = (this.cases[check] ?? 0) + 1;
          if (isKept || this.breaches.some((earlier) => earlier.check === check)) continue;
          this.breaches.push({ promise: index + 1, check, at: look.now, fault });
          site.trace(`BROKEN: ${fault}\n${JSON.stringify(views?.status.sections)}`);
        }
    const text = statusText(views);
    const texts = [
      text,
      views?.why?.note.report?.headline ?? '',
      ...(views?.datedRestarts.map(({ why }) => why) ?? []),
      ...operatorMails(site, since).map(flatText),
    ];
    const news = site.relay.mails.filter(({ at }) => at >= since).flatMap(readNews);
    for (const name of matchingPatterns(texts, news)) this.matched.add(name);
    if (views !== undefined) statuses.push({ at: now, text, hasNeeds: views.status.needs.length > 0 });
    this.#views = views;
    this.#since = now;
  }
}
