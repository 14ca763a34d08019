/** The fields of a patch list, and the names that columns and keys may have for them. */
import { didYouMean } from '../../../../common/text/did-you-mean.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';

/** One of them is required. */
export const NAMING_FIELDS = ['host', 'serverId', 'addresses'];
export const HOST_FIELDS = [
  ...NAMING_FIELDS,
  'projectId',
  'os',
  'lastReport',
  'rebootRequired',
  'securityUpdates',
];
export const FINDING_FIELDS = [
  'id',
  'tags',
  'score',
  'package',
  'installed',
  'fixed',
  'needsReboot',
  'advisedAt',
  'url',
  'status',
];

/** A poll does not read these, but the demo makes its cloud from them. */
export const OWNER_COLUMN = /owner|contact|mail/i;
export const PROJECT_COLUMN = /project|tenant/i;

const ALIASES: Readonly<Record<string, readonly string[]>> = {
  host: ['hostname'],
  addresses: ['address', 'ip', 'ipaddress'],
  id: ['cve', 'cves', 'cveid'],
  tags: ['tag', 'severity'],
  score: ['cvss', 'cvssscore'],
};

export interface FieldMapping {
  /** The field of each name; undefined if it has none. */
  readonly fields: readonly (string | undefined)[];
  /** Names that are repeated or look mistyped. Ignoring those would lose data. */
  readonly faults: readonly string[];
}

/** Ignores case, spaces, hyphens and underscores: `last_report` is `lastReport`. */
export function mapFields(
  names: readonly string[],
  known: readonly string[],
  noun: 'column' | 'key',
): FieldMapping {
  const plainNames = names.map(plain);
  // `id` beside `CVE` may be a row number, so neither of them takes precedence.
  const takesAlias = (field: string) => field === 'id' || !plainNames.includes(plain(field));
  const fields = plainNames.map((name) =>
    known.find(
      (field) => plain(field) === name || (ALIASES[field]?.includes(name) === true && takesAlias(field)),
    ),
  );
  // Many lists have a column `state`, which is no mistyped `status`.
  const missing = known.filter((field) => field !== 'status' && !fields.includes(field));
  const faults = names.flatMap((name, at) => {
    const field = fields[at];
    const where = `${noun} ${quoteValue(name)}`;
    if (field === undefined) {
      const meant = typoOf(plain(name), missing);
      return meant === undefined ? [] : [`${where}: unknown ${noun}, did you mean \`${meant}\`?`];
    }
    const first = fields.indexOf(field);
    return first === at
      ? []
      : [`${where}: ${quoteValue(names[first])} is already used for \`${field}\`; rename one of them`];
  });
  return { fields, faults };
}

/** Stricter than a suggestion: `project` and `no` are columns of their own, not `projectId` and `os`. */
function typoOf(name: string, fields: readonly string[]): string | undefined {
  const alike = fields.filter((field) => field[0] === name[0] && Math.abs(field.length - name.length) <= 1);
  return name.length < 4 ? undefined : didYouMean(name, alike);
}

/** A name without what people vary: case, spaces, hyphens and underscores. */
export function plain(name: string): string {
  return name.replaceAll(/[\s\p{Cf}_-]/gu, '').toLowerCase();
}
