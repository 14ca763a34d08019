/**
 * The parts of the rows of `patch-compliance` that the migration reads, and format 2's spelling of ids. They stand here
 * because a site may remove that module, and because they must not change with it.
 */

export type StoredFinding = {
  readonly id: string;
  readonly resolvedAt?: string;
  readonly outcome?: string;
  readonly adopted?: true;
};

export type NoticeTimes = { readonly first: string; readonly at: string; readonly again?: string };

export type NoticeRow = {
  readonly sent: Readonly<Record<string, string>>;
  readonly thread?: string;
  /** By server, and then by finding. */
  readonly told: Readonly<Record<string, Readonly<Record<string, NoticeTimes>>>>;
};

export type StoredPoll = {
  readonly takenAt?: string;
  readonly needs?: readonly string[];
  readonly at?: string;
  readonly completeAt?: string;
  readonly deleted?: Readonly<Record<string, string>>;
  readonly postponedSince?: string;
};

export type StoredServer = { readonly name: string; readonly projectId: string };

export type StoredOwner = { readonly servers: readonly (StoredServer & { readonly id: string })[] };

const PLAIN_CVE = /^CVE-\d+-\d+$/;
const CVE_IN_TEXT = /^(?:\D|\d{1,3}(?!\d))*?\bCVE[-_ ](\d{4})[-_ ](\d{4,})\b(?!.*\d{4})/is;

export function respellFindingId(id: string): string {
  if (PLAIN_CVE.test(id)) return id;
  const [, year, number] = CVE_IN_TEXT.exec(id) ?? [];
  if (year !== undefined) return `CVE-${year}-${number}`;
  return !id.startsWith('CVE-') && /^cve-/i.test(id) ? id.toUpperCase() : id;
}
