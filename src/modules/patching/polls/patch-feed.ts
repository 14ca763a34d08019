/** The interface of a patch feed, and the types that a poll returns. */

import type { Severity } from '../policy/rule-schema.ts';

/** One missing patch or other problem of a machine. */
export interface Finding {
  /** `CVE-2024-6387`, an advisory's id, or the name of what is pending: `security-updates`. Unique per host. */
  readonly id: string;
  /** The feed's own severity labels, worst first: `EGI-Critical`, `High`. May be empty. */
  readonly tags: readonly string[];
  /** CVSS base score, 0–10. */
  readonly score?: number;
  /** The scanner's own rating, which counts before the score. */
  readonly severity?: Severity;
  /** The advisory or check that reports it, which may cover many CVEs: `RLSA-2026:1001`, `nessus-270002`. */
  readonly advisory?: string;
  /** The scanner's name for it, and its advice. */
  readonly title?: string;
  readonly solution?: string;
  readonly package?: string;
  /** All affected packages, if there are several. The feed may not know which of them the machine has. */
  readonly packages?: readonly string[];
  readonly installed?: string;
  /** The first version that is not affected. */
  readonly fixed?: string;
  /** The vendor has published no fix. */
  readonly noFix?: true;
  /** It is not known to be in a package of the operating system, so updating those may not help. */
  readonly outsideSystem?: true;
  /** The fix is installed, and only a reboot is missing. */
  readonly needsReboot?: boolean;
  /** When it was published or tagged, ISO 8601 in UTC; absent if the feed does not say. */
  readonly advisedAt?: string;
  readonly url?: string;
  /** The same vulnerability where it needs a separate fix, such as in a second copy of a library. */
  readonly elsewhere?: readonly Finding[];
}

/** What a feed knows about one machine. Names come from the machine itself and may be malicious. */
export interface ReportedHost {
  /** The host name in the feed, with HTML escapes decoded. */
  readonly hostname?: string;
  readonly addresses?: readonly string[];
  /** The ids of the server and its project, if the feed knows them. */
  readonly serverId?: string;
  readonly projectId?: string;
  /** `Rocky Linux 9.3`, `Debian 12` … */
  readonly os?: string;
  /** When it last reported, ISO 8601 in UTC; absent if never or unknown. */
  readonly lastReport?: string;
  /** Time of an older report that the feed keeps under the same name, such as one from an earlier address. */
  readonly supersedes?: string;
  readonly findings: readonly Finding[];
  /** The scanner could not log in, so a missing finding proves nothing. */
  readonly scanFailed?: true;
  /** Nothing in the list shows that its packages were examined. */
  readonly unexamined?: true;
  /** A patched kernel is installed but an older one is running; absent if unknown. */
  readonly rebootRequired?: boolean;
  /** The kernel that was running at the time of the report, as `uname -r` prints it. */
  readonly kernel?: string;
  /** Number of pending security updates; absent if unknown. */
  readonly securityUpdates?: number;
  /** The columns or keys that mean nothing to Nightshift. A poll never has them; see `LineReader.keepsUnread`. */
  readonly unread?: readonly (readonly [name: string, value: unknown])[];
}

export interface Poll {
  /** The feed's name in the configuration. */
  readonly feed: string;
  readonly takenAt: string;
  /** The poll has everything that the feed knows. Findings missing from an incomplete poll are not resolved. */
  readonly complete: boolean;
  /** Why it is incomplete, and what was left out; for operators. */
  readonly warnings: readonly string[];
  /** True: machines without findings are listed, too. False: only machines with findings are (Pakiti). */
  readonly listsClean: boolean;
  /**
   * Of a list with only vulnerable machines: it keeps each one until a newer report has no findings, and the feed
   * verifies that itself. Leaving the list then means being patched, however many machines leave at once.
   */
  readonly leavesWhenPatched?: true;
  /** The scan may cover only part of the cloud, so an owner is not asked why a server was never in it. */
  readonly partOfCloud?: true;
  /** The program on the machines that sends their reports, if it is known: `pakiti-client`. */
  readonly reporter?: string;
  /** The list has only counts and flags, so it says nothing about advisories. */
  readonly countsOnly?: true;
  /** Every entry is current, whatever its time: a scanner reaches the addresses of a server one after another. */
  readonly allCurrent?: true;
  /** The list proves that its end is not cut off, for example with the number of its hosts. */
  readonly endVerified?: true;
  /** Those of `PollRequest.open` that the feed no longer checks on every machine. */
  readonly withdrawn?: readonly string[];
  readonly checkpoint?: FeedCheckpoint;
  /** When the feed was last told to look for a vulnerability, ISO 8601 in UTC. It shows life while the list is empty. */
  readonly taggedAt?: string | undefined;
  readonly hosts: readonly ReportedHost[];
}

export const NO_HOSTS = 'the list is empty: either no host has a finding, or no host reports to this feed';
export const OWNERS_UNREAD =
  "the job asks the cloud for owners and projects, so a real site's list does not need to name them";

/** What a feed needs to remember of one list to verify the next. */
export type FeedCheckpoint = {
  /** The last host of each finding in the list, the very last first. */
  readonly ending: readonly { readonly id: string; readonly host: string }[];
  /** Findings for which the feed knew the affected packages of an operating system. */
  readonly definitions: readonly { readonly id: string; readonly os: string }[];
};

/** What earlier polls found. */
export interface PollRequest {
  /** Ids of the open advisories of this feed. */
  readonly open: ReadonlySet<string>;
  /** From the last trusted poll. */
  readonly checkpoint?: FeedCheckpoint;
  /** That poll also listed machines without findings. */
  readonly listedClean?: boolean;
}

export interface PatchFeed {
  readonly name: string;
  /** Throws an error with `retryable` and a message for operators if the feed is broken. */
  poll(signal: AbortSignal, request?: PollRequest): Promise<Poll>;
}

/** Only such a host can count as patched. */
export function isExamined({
  scanFailed,
  unexamined,
}: Pick<ReportedHost, 'scanFailed' | 'unexamined'>): boolean {
  return !scanFailed && !unexamined;
}

const PLAIN_CVE = /^CVE-\d+-\d+$/;
/** Another long number in the text may be a second CVE: `CVE-2026-1234/1235`. */
const CVE_IN_TEXT = /^(?:\D|\d{1,3}(?!\d))*?\bCVE[-_ ](\d{4})[-_ ](\d{4,})\b(?!.*\d{4})/is;

/**
 * A text about one CVE is that CVE, so that exemptions and the list of exploited ones apply to it: `cve-2026-1234`,
 * `openssl (CVE-2026-1234)`. Other ids keep their case: `GHSA-jfh8-c2jp-5v3q`.
 */
export function canonicalFindingId(id: string): string {
  if (PLAIN_CVE.test(id)) return id;
  const [, year, number] = CVE_IN_TEXT.exec(id) ?? [];
  if (year !== undefined) return `CVE-${year}-${number}`;
  return !id.startsWith('CVE-') && /^cve-/i.test(id) ? id.toUpperCase() : id;
}
