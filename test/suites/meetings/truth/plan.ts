/** Plan: a night does nothing that its evening's plan has lacked, unless there was news. */
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { logged } from '../../promises/checker/check.ts';
import { type Look, wordsOf } from './look.ts';

export const EVENING_HOUR = 21;

export function* plan({ site, earlier, nights, pages }: Look): Iterable<string> {
  const { history, nova } = site;
  for (const event of logged(site, 'moved', 'reboot asked', 'erased')) {
    const { what, at } = event;
    const name = event.what === 'moved' ? event.from : event.hypervisor;
    const evening = earlier.findLast(
      ({ now }) => now < at && nightOf(now) === nightOf(at) && new Date(now).getUTCHours() === EVENING_HOUR,
    );
    if (evening === undefined) continue;
    // A campaign learns of a new kernel only when it runs, but a maintenance is planned at once.
    const request =
      what === 'moved' ? nova.actions.findLast((one) => one.hypervisor === name && one.at <= at) : undefined;
    const since = evening.now - (request?.disabledReason?.includes(': maintenance: ') ? 0 : 23 * HOUR_MS);
    const hadNews = history.all.some((one) =>
      [one.from, one.until].some((time) => time > since && time <= at),
    );
    if (hadNews) continue;
    const night = evening.nights.find((one) => one.night === nightOf(at));
    const erased = [...(night?.erasures ?? []), ...(night?.possibleErasures ?? [])];
    // The dates of reboots are a forecast, so a quick night may take a host of a later one. It never erases one unannounced.
    const isRebootPlanned =
      erased.includes(name) || evening.nights.some(({ hypervisors }) => hypervisors.includes(name));
    const isMovePlanned =
      event.what === 'moved' && night?.moves.some(({ servers }) => servers.includes(event.server));
    if (!(what === 'erased' ? erased.includes(name) : isRebootPlanned || isMovePlanned))
      yield `"${what}" on ${name} was in no plan for the night of ${nightOf(at)}`;
  }
  const [next] = nights;
  const page = wordsOf(pages.get(`/nights/${next?.night}`));
  const subjects = next && [
    ...next.hypervisors,
    ...next.possibleErasures,
    ...next.moves.flatMap(({ servers }) => servers),
    ...next.outages.flatMap(({ hypervisors }) => hypervisors),
  ];
  for (const name of subjects ?? [])
    if (!page.includes(name)) yield `the page of the coming night ${next!.night} lacks ${name}`;
}

function nightOf(at: number): string {
  return new Date(at - 12 * HOUR_MS).toISOString().slice(0, 10);
}
