/** Words: no page has a placeholder, a raw option, a dead link, or the name of work that nobody has asked for. */
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { logged } from '../../promises/checker/check.ts';
import { type Look, wordsOf } from './look.ts';

const NEVER = [
  /\b(?:2999|1970)\b/,
  /\b(?:undefined|NaN|null|Invalid Date)\b|\[object/,
  /\b[a-z]+[A-Z]?\w*=\S+/,
];

export function* links({ refused }: Look): Iterable<string> {
  for (const [path, status] of refused) yield `${path} is answered with ${status}`;
}

export function* words({ site, pages, status }: Look): Iterable<string> {
  const has = (pattern: RegExp): boolean => site.history.all.some(({ what }) => pattern.test(what));
  const wrong = [
    ...NEVER,
    ...(has(/outage/) ? [] : [/\boutage\b/i]),
    ...(has(/retirement/) ? [] : [/\bretire/i]),
    ...(has(/reinstall/) ? [] : [/\breinstall/i]),
    // The webhook asks for reboots, and comes with a kernel.
    ...(has(/reinstall/) && !has(/kernel|webhook/) && site.options.reinstall && !hasMissedSecondBoot(site)
      ? [/\b(?:not|be|has) rebooted\b(?!, but)|needed a reboot/]
      : []),
  ];
  const texts = Array.from(pages, ([path, html]): [string, string] => [
    path.replace(/(?<=maintenances\/).*/, '…'),
    wordsOf(html).replaceAll(
      /Outages and retirements \||no outage is planned|Drains, outages and retirements have/g,
      '',
    ),
  ]);
  const said = JSON.stringify([status.facts, status.needs.map(({ headline }) => headline)]);
  for (const [where, text] of [...texts, ['status', said.replaceAll('"', '|')] as const])
    for (const pattern of wrong.filter((one) => one.test(text)))
      yield `${where} says "${quote(text, pattern)}"`;
}

/** A reinstallation ends with a reboot. If something has held that up, the pages are right to speak of it. */
function hasMissedSecondBoot(site: Look['site']): boolean {
  return logged(site, 'erased').some(({ hypervisor, at }) => {
    const next = (what: 'booted' | 'reboot asked'): number =>
      logged(site, what).find((one) => one.hypervisor === hypervisor && one.at > at)?.at ?? Infinity;
    return next('booted') + 5 * MINUTE_MS < next('reboot asked');
  });
}

function quote(text: string, { source, flags }: RegExp): string {
  return new RegExp(`[^|]{0,90}(?:${source})[^|]{0,70}`, flags).exec(text)![0].trim();
}
