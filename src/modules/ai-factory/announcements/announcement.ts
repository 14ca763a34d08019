/** An announcement of a release, as returned by `readAnnouncement`. */

export type Level = 'major' | 'minor' | 'patch' | 'pre-release';

/** Kind of a mail. All but `ignore` and `reject` change what is known about a release. */
type AnnouncementKind = 'release' | 'withdrawal' | 'correction' | 'digest' | 'ignore' | 'reject';

export interface Announcement {
  readonly kind: AnnouncementKind;
  /** With its angle brackets; derived from the content if the mail has none, so that it is stable. */
  readonly messageId: string;
  /** Date of the mail, or when it was received; ISO 8601. */
  readonly date?: string;
  readonly subject: string;
  /** Current name of the product, or the name of another version line. */
  readonly product?: string;
  /** `2.4.0`, `2.5.0-rc1`. */
  readonly version?: string;
  readonly level?: Level;
  readonly security: boolean;
  /** It announces a new operating system for nodes. */
  readonly nodeOs: boolean;
  /** It says that a maintenance window is needed. */
  readonly maintenanceWindow: boolean;
  /** Ids from the downtime matrix that the mail names. */
  readonly components: readonly string[];
  readonly cves: readonly string[];
  /** Sentences that make the update depend on the installed version; absent if there are none. */
  readonly conditions?: readonly string[];
  /** URL of the bundle: `https`, on an allowed host, of the announced version. Its query may be secret. */
  readonly url?: string;
  /** Lower-case hexadecimal. */
  readonly sha256?: string;
  /** URL of a file with the checksum. */
  readonly checksumUrl?: string;
  readonly signatureUrls: readonly string[];
  readonly notes?: string;
  readonly upgradeGuide?: string;
  /** Whether to fetch the bundle; a string is one of `DOWNLOAD_CONDITIONS`. */
  readonly download: boolean | string;
  /** How far its author is proven, and by what. */
  readonly author: { readonly state: 'signed' | 'list' | 'claimed'; readonly why: string };
  /** Why it has this kind: a sentence for people. */
  readonly why: string;
  /** The first hundred rejected links, with reasons. */
  readonly refusedLinks: readonly { readonly link: string; readonly why: string }[];
  /** The author's own words, if the sender is trusted. Shortened, and without the queries of links. */
  readonly text?: string;
  /** Why operators are told of the mail; absent if they are not. */
  readonly passOn?: string;
  /** The claimed sender of a mail that operators are told of although it is not trusted, and the reason. */
  readonly untrusted?: UntrustedSender;
  /** Further releases that the same mail announces or withdraws. */
  readonly also?: readonly Announcement[];
  /** For a digest: its announcements, in order. */
  readonly contains?: readonly Announcement[];
}

export type UntrustedSender = {
  readonly from: string;
  readonly why: string;
  /** Absent if a person has posted the mail to the list, or claims to be a trusted sender. */
  readonly kind?: 'robot' | 'stranger';
};

/** These values are stored with each release and appear in JSON, so they are codes and must never be reworded. */
export const DOWNLOAD_CONDITIONS = {
  afterNotes: 'after reading the notes page',
  afterConfirmation: 'after a person has said which checksum is right',
  fromTrustedHost: 'only from the allow-listed host',
} as const;

/** Default values of an announcement. */
export const ANNOUNCEMENT_DEFAULTS = {
  security: false,
  nodeOs: false,
  maintenanceWindow: false,
  components: [],
  cves: [],
  signatureUrls: [],
  download: false,
  refusedLinks: [],
} as const satisfies Partial<Announcement>;
