/** Finds the product and its version in a text. */

import { formatVersion, parseVersion } from '../releases/version.ts';
import type { Channel } from './channel.ts';

/** Exactly three numbers, optionally followed by `rc1` in several notations. */
const NUMBERS =
  /(?<![\w.-])v?(\d{1,9}\.\d{1,9}\.\d{1,9})(?:[ -]?(rc|release candidate|(?:alpha|beta|pre)(?=[ .-]?\d))(?:[ .-]?(\d{1,4}))?)?(?![\w-]|\.\d)/gi;

/** All versions in a text, normalized, each once, in order. */
export function versionsIn(text: string): string[] {
  const found = Array.from(text.matchAll(NUMBERS), ([, numbers, word, count = '']) =>
    parseVersion(
      word === undefined ? numbers! : `${numbers}-${word.replace(/release candidate/i, 'rc')}${count}`,
    ),
  );
  return [...new Set(found.flatMap((version) => (version === undefined ? [] : [formatVersion(version)])))];
}

/** Whether a text contains one of the names of the product. */
export function namesProduct(text: string, { products }: Pick<Channel, 'products'>): boolean {
  const words = text.toLowerCase().replaceAll(/\s+/g, ' ');
  return products.some((product) => words.includes(product.toLowerCase()));
}

/** A pattern for the names of the product. */
export function productPattern({ products }: Pick<Channel, 'products'>): string {
  return products.map((name) => RegExp.escape(name)).join('|');
}

/** `4.1`, if the product has only such a series after its name, and no whole version: `AI Factory 4.1.x`. */
export function seriesIn(text: string, channel: Pick<Channel, 'products'>): string | undefined {
  const numbers = [
    ...text.matchAll(new RegExp(`(?:${productPattern(channel)}) v?(\\d+\\.\\d+)(\\.\\d)?`, 'gi')),
  ];
  return numbers.some(([, , patch]) => patch !== undefined) ? undefined : numbers[0]?.[1];
}

/** A name and its number, such as `OpenSSL 3.0.15`, unless the name is a word that any release may follow. */
const NAMED_NUMBER = /\b([A-Z][\w-]{0,30}|kernel|k3s) v?\d{1,9}\.\d{1,9}\.\d{1,9}/g;
const NOT_A_NAME =
  /^(?:versions?|release[ds]?|update|upgrade|patch|hotfix|bundle|announcing|the|of|and|install|withdraw\w*)$/i;

/** The text on one line, without the versions of other software. */
export function withoutForeignVersions(text: string, { products }: Pick<Channel, 'products'>): string {
  const isOurs = (name: string) =>
    NOT_A_NAME.test(name) || products.some((one) => one.toLowerCase().endsWith(name.toLowerCase()));
  return text
    .replaceAll(NAMED_NUMBER, (whole, name: string) => (isOurs(name) ? whole : name))
    .replaceAll(/\s+/g, ' ');
}

/** The version after the name of the product, otherwise the first that does not belong to other software. */
export function versionOf(text: string, channel: Pick<Channel, 'products'>): string | undefined {
  const words = withoutForeignVersions(text, channel);
  for (const product of channel.products) {
    const at = words.toLowerCase().indexOf(product.toLowerCase());
    const [behind] = at === -1 ? [] : versionsIn(words.slice(at + product.length, at + product.length + 60));
    if (behind !== undefined) return behind;
  }
  return versionsIn(words)[0];
}

/** The version of `versionOf` and those listed with it: `4.0.5, 4.1.2 and 5.0.1`. */
export function listedVersions(text: string, channel: Pick<Channel, 'products'>): string[] {
  const first = versionOf(text, channel);
  if (first === undefined) return [];
  const next = `(?:,? and |, | & | ?/ ?)(?:(?:${productPattern(channel)}) )?${NUMBERS.source}`;
  const lists = text.replaceAll(/\s+/g, ' ').matchAll(new RegExp(`${NUMBERS.source}(?:${next}){0,9}`, 'gi'));
  return lists.map(([list]) => versionsIn(list)).find((list) => list.includes(first)) ?? [first];
}
