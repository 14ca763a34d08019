/**
 * Keys that the reference describes together, because their own descriptions differ only in a name. Editors and forms
 * show one key at a time, so the schemas keep a description for each.
 */
export const SHARED_DESCRIPTIONS: readonly (readonly [paths: RegExp, description: string])[] = [
  [/^(?!ssh\.).+\.(user|password|token|ca|webhookCa)$/, 'See [connections](#connections).'],
  [/^poll(Ms|Seconds)$/, 'How often the job checks its progress.'],
  [
    /^engine\.(renew|reconcile|hideMail)Ms$/,
    'Internal intervals, in milliseconds. `renewMs` must be at most half of `leaseMs`.',
  ],
  [
    /^parallelEmpty\./,
    'How many empty hypervisors are rebooted at once in the whole cloud, in one availability zone and in one rack.',
  ],
  [
    /\.oauth2\.(tokenUrl|clientId|clientSecret|scope)$/,
    'The [settings for OAuth 2.0](../guides/monitoring.md#microsoft-365-and-gmail) from your mail provider.',
  ],
  [
    /^mail\.dkim\./,
    'The domain and the selector with which mails are signed, and a secret reference to the private RSA key in PEM format.',
  ],
  [/^notifications\.NAME\.(subject|text)$/, 'Liquid templates that replace the standard subject and text.'],
  [
    /\.layout\.(addresses|os|title|solution|rating|score|package|installed|fixed|advisedAt|url)$/,
    'The fields with these values. `solution` is the advice that notices quote, `rating` the severity, `score` the CVSS score, and `advisedAt` the date of the advisory.',
  ],
  [
    /^announcements\.sources\.NAME\.(maildir|mbox|folder)$/,
    'The path of a Maildir, an mbox file or a folder with .eml files.',
  ],
];

export function sharedDescription(path: string): string | undefined {
  return SHARED_DESCRIPTIONS.find(([paths]) => paths.test(path))?.[1];
}
