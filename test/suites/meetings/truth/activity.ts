/** Activity: it has each request that has changed a host, with its source and its hosts, and invents none. */
import { type Look, wordsOf } from './look.ts';

/** The start of a request, and what its entry must say. */
const CHANGES: readonly (readonly [request: RegExp, entry: RegExp])[] = [
  [/^(?:\/claims\/|claim )/, /claim/],
  [/^unclaim /, /^removed the claim/],
  [/^(?:\/reboot-requests\/|reboot request )/, /^requested a reboot/],
  [/^undrain /, /^(?:ended|called off|cancelled|changed the end of) the (?:maintenance|outage|retirement)/],
  [/^\/(?:drains|jobs\/drain-hypervisor)\/.*"by":.*"go":true/, /^planned the retirement/],
  [/^\/(?:drains|jobs\/drain-hypervisor)\/.*"from":.*"go":true/, /^planned the outage/],
  [/^\/drains\/.*"go":true/, /^started the maintenance/],
];

function hostsIn(text: string): string[] {
  return text.match(/\bhv\d+\b/g) ?? [];
}

export function* activity({ site, activity: entries, pages }: Look): Iterable<string> {
  const { requests } = site.history;
  const unmatched = new Set(entries);
  for (const { via, text } of requests) {
    const [, says] = CHANGES.find(([request]) => request.test(text)) ?? [];
    if (says === undefined) continue;
    const entry = unmatched
      .values()
      .find(
        (one) =>
          one.via === via && says.test(one.what) && hostsIn(text).every((name) => one.what.includes(name)),
      );
    if (entry === undefined) yield `the activity lacks the request "${text.slice(0, 80)}" through the ${via}`;
    else unmatched.delete(entry);
  }
  for (const { via, what } of entries.filter((one) => one.via !== 'link'))
    if (!requests.some((request) => request.via === via) && via !== 'configuration')
      yield `the activity says that somebody "${what}" through the ${via}, which nobody has used`;
  const page = wordsOf(pages.get('/activity'));
  for (const { what } of entries.slice(0, 20))
    if (!hostsIn(what).every((name) => page.includes(name))) yield `the page of the activity lacks "${what}"`;
}
