/** A parsed mail from a mailing list: its fields, text, HTML and authentication results. Nothing in it is trusted yet. */

/** A decoded mail. All text is Unicode and untrusted. */
export interface AnnouncementMail {
  /** With its angle brackets; undefined if the mail has none. */
  readonly messageId?: string;
  /** From its Date field; undefined if that is missing or invalid. */
  readonly date?: Date;
  readonly from: readonly { readonly name: string; readonly address: string }[];
  /** Encoded words decoded, folded lines joined. */
  readonly subject: string;
  /** Header fields by lower-case name, unfolded, in their order. */
  readonly fields: ReadonlyMap<string, readonly string[]>;
  /** All inline plain text parts, in order. */
  readonly text: string;
  /** All inline HTML parts, in order, unchanged. */
  readonly html: string;
  /** What a reader sees, as plain text: every inline part, but only one of several alternatives. */
  readonly body: string;
  readonly attachments: readonly { readonly name: string; readonly type: string; readonly bytes: number }[];
  readonly proof: MailProof;
  /** SHA-256 of its content, in lower-case hexadecimal: the same for each copy, whichever way it came. */
  readonly fingerprint: string;
  /** For a digest: the mails in it, in order. Each has its own proof, not that of the digest. */
  readonly digest?: readonly AnnouncementMail[];
  /** The mail is longer than the part that was read. */
  readonly isCut: boolean;
}

/** Results of the checks of its author. */
export interface MailProof {
  /** One result for each DKIM signature, with the signing domain. */
  readonly dkim: readonly {
    readonly domain: string;
    readonly result: 'pass' | 'fail' | 'none';
    readonly why?: string;
  }[];
  /** Result of the whole ARC chain. */
  readonly arc: 'pass' | 'fail' | 'none';
  /** The last sealer of the chain; anybody can seal one. */
  readonly arcSealer?: string;
  /** Authentication-Results of our own MX (RFC 8601); undefined if there are none, or no MX is configured. */
  readonly ownMx?: {
    readonly dkim?: string;
    readonly spf?: string;
    readonly dmarc?: string;
    /** Domains whose DKIM signature it found valid. */
    readonly dkimDomains: readonly string[];
  };
  readonly pgp: PgpProof;
}

/** The texts are what the signature covers: only that comes from the signer. */
export type PgpProof =
  | { readonly state: 'none' }
  | ({ readonly state: 'good'; readonly fingerprint: string } & Pick<
      AnnouncementMail,
      'text' | 'html' | 'body'
    >)
  | { readonly state: 'bad' | 'stranger'; readonly why: string };
