/** Translates a row of a scanner's export to the fields of a patch list, as its layout describes. */
import { isIP } from 'node:net';
import { parse } from 'node:path';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import { isSpareKernel } from '../../findings/kernel-packages.ts';
import { UNSUPPORTED_OS } from '../../policy/policy.ts';
import { severityNamed } from '../../policy/policy-rules.ts';
import { cleanCell, isBlank, wholeNumberIn } from './cells.ts';
import type { LineCollector, LineReader } from './gather.ts';
import type { Layout } from './layouts/layout.ts';
import type { FieldValues } from './read-host.ts';

/** The values at a place of the layout; none if the row does not have it. */
export type Row = (place: string) => readonly string[];

type Source = Layout['host'];

const CVES = /\bCVE[-_ \p{Pd}]\d{4}[-_ \p{Pd}]\d+/giu;
/** Abbreviations such as MST or IST are ambiguous, so the time is taken to be in the time zone of the feed. */
const ZONE_NAME = / (?!UTC|GMT)[A-Z]{2,4}T$/;
/** Qualys follows a score with its vector, and Wazuh writes -1 for none. */
const NOT_THE_SCORE = / \(.*|^-1$/;
const END_OF_LIFE: FieldValues = { id: UNSUPPORTED_OS, tags: 'High', severity: 'high', outsideSystem: true };

/** Returns a function that passes a row to `collector`. Without `hasFinding`, the row only names a machine. */
export function rowReader(layout: Layout, collector: LineCollector, { file, scanLogsIn = true }: LineReader) {
  const loginFailed = conditionOf(scanLogsIn ? layout.loginFailed : undefined);
  // A site whose scanner is not meant to log in accepts what can be seen from outside.
  const needsProof = layout.examined !== undefined && (scanLogsIn || layout.filePerMachine === true);
  const [examined, endOfLife] = [conditionOf(layout.examined), conditionOf(layout.endOfLife)];
  const listsClean = conditionOf(typeof layout.listsClean === 'object' ? layout.listsClean : undefined);
  const skipReason = conditionOf(layout.skip);
  const findingIn = findingReader(layout);
  const ownFile = layout.filePerMachine ? file : undefined;

  return (where: string, row: Row, hasFinding = true): void => {
    const name = firstValues(layout.host, row)[0];
    const addresses = firstValues(layout.addresses, row).filter((text) => text !== name || isIP(text) !== 0);
    const host = {
      host: name ?? (ownFile && addresses.length === 0 ? parse(ownFile.name).name : undefined),
      // A place may hold either a name or an address.
      addresses: addresses.filter((text) => !/^[^:]*[a-z][^:]*$|:\/\//i.test(text)),
      os: firstValues(layout.os, row)[0]?.split('\n')[0],
      runningKernel: firstValues(layout.kernel, row)[0],
      scanFailed: loginFailed(row) !== undefined,
      unexamined: needsProof && examined(row) === undefined,
    };
    if (layout.listsClean === true || listsClean(row) !== undefined) collector.noteListsClean();
    const [lastReport = ownFile?.writtenAt, ...otherTimes] = placesOf(layout.lastReport).flatMap((place) =>
      timesAt(place, row),
    );
    const skipped = hasFinding ? (skipReason(row) ?? whySpare(layout, row, host.runningKernel)) : undefined;
    if (skipped !== undefined) collector.skip(skipped);
    const finding = hasFinding && skipped === undefined ? findingIn(row) : undefined;
    if (finding !== undefined && finding.id === undefined)
      return collector.fault(where, `has no value in ${placesOf(layout.id ?? layout.cve).join(' or ')}`);
    const findings = [finding ?? [], endOfLife(row) === undefined ? [] : END_OF_LIFE].flat();
    collector.take(where, { host: { ...host, lastReport }, findings });
    for (const time of otherTimes)
      collector.take(where, { host: { ...host, lastReport: time }, findings: [] });
  };
}

function whySpare(layout: Layout, row: Row, running: string | undefined): string | undefined {
  if (running === undefined) return undefined;
  const [name, version] = [layout.package, layout.installed].map((source) => firstValues(source, row)[0]);
  return isSpareKernel({ name, version, running }) ? 'the kernel is not running' : undefined;
}

function findingReader(layout: Layout): (row: Row) => FieldValues {
  const [noFix, isSystemPackage] = [conditionOf(layout.noFix), conditionOf(layout.systemPackage)];
  const ratings = new Map(Object.entries(layout.ratings ?? {}).map(([word, is]) => [word.toLowerCase(), is]));
  return (row) => {
    const first = (source: Source) => firstValues(source, row)[0];
    const cves = placesOf(layout.cve)
      .map((place) => valuesAt(place, row).join(' ').match(CVES))
      .find((found) => found !== null);
    const rating = first(layout.rating);
    const severity =
      rating &&
      (ratings.get(wholeNumberIn(rating).toLowerCase()) ?? severityNamed(rating.replace(/\.$/, '')));
    const scores = firstValues(layout.score, row).map((score) => score.replace(NOT_THE_SCORE, ''));
    return {
      id: cves?.map((cve) => cve.replaceAll(/[^a-z\d]/gi, '-')) ?? first(layout.id),
      advisory: first(layout.id),
      title: first(layout.title),
      solution: first(layout.solution),
      // Rules can ask for the tag `High` whatever the scanner calls it.
      tags: rating && severity && severityNamed(rating) === undefined ? severity : rating,
      severity,
      score: scores.toSorted((a, b) => Number(b) - Number(a))[0],
      packages: firstValues(layout.package, row),
      installed: first(layout.installed),
      fixed: firstValues(layout.fixed, row).join(', '),
      advisedAt: placesOf(layout.advisedAt).flatMap((place) => timesAt(place, row))[0],
      url: first(layout.url),
      noFix: noFix(row) !== undefined,
      outsideSystem: isSystemPackage(row) === undefined,
    };
  };
}

/** Returns a test that names the place and value by which a row meets the condition. */
export function conditionOf(condition: Layout['skip'] = {}): (row: Row) => string | undefined {
  const tests = Object.entries(condition).map(([place, patterns]) => ({
    place,
    patterns: patterns.map((pattern) => pattern.toLowerCase()),
  }));
  return (row) => {
    for (const { place, patterns } of tests) {
      const values = row(place).map((value) => wholeNumberIn(cleanCell(value)).replace(/\.$/, ''));
      const value = (values.length === 0 ? [''] : values).find((text) =>
        patterns.some((one) => matchesWildcard(text.toLowerCase(), one)),
      );
      if (value !== undefined) return `${place} is ${value.slice(0, 40) || 'empty'}`;
    }
    return undefined;
  };
}

function placesOf(source: Source): readonly string[] {
  return typeof source === 'string' ? [source] : (source ?? []);
}

function firstValues(source: Source, row: Row): readonly string[] {
  for (const place of placesOf(source)) {
    const values = valuesAt(place, row);
    if (values.length > 0) return values;
  }
  return [];
}

function timesAt(place: string, row: Row): string[] {
  return valuesAt(place, row).map((time) => time.replace(ZONE_NAME, ''));
}

/** Without blank ones. A text with `{places}` has a value only if all of them have one. */
function valuesAt(place: string, row: Row): readonly string[] {
  if (!place.includes('{'))
    return row(place)
      .map(cleanCell)
      .filter((text) => !isBlank(text));
  const parts = place.split(/[{}]/).map((part, at) => {
    if (at % 2 === 0) return part;
    const [value] = valuesAt(part, row);
    return value && wholeNumberIn(value);
  });
  return parts.includes(undefined) ? [] : [parts.join('')];
}
