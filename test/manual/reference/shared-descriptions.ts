/**
 * Keys that the reference describes together, because their own descriptions differ only in a name. Editors and forms
 * show one key at a time, so the schemas keep a description for each.
 */
export const SHARED_DESCRIPTIONS: readonly (readonly [paths: RegExp, description: string])[] = [
  [
    /^(?!ssh\.).+\.(user|password|token|ca|webhookCa)$|(prometheus|alertmanager|pakiti)\.url$/,
    'See [connections](#connections).',
  ],
  [
    /^classes\[\]\.(name|tag|flavor)$/,
    "Patterns that the server's name, one of its tags, and the name of its flavor must match. `*` matches any text, and `?` one character.",
  ],
  [
    /^rundeck\.jobs\.NAME\.(group|project)$/,
    "The job's group and project in Rundeck. The default project is nightshift.",
  ],
  [/^pollMs$/, 'How often the job checks its progress. Some jobs have `pollSeconds` instead.'],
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
    'The [settings for OAuth 2.0](../guides/mail.md#microsoft-365-and-gmail) from your mail provider.',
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
  [
    /^keep\.(successful|failed)Runs$/,
    'How many successful runs of each job are kept, and how many failed or cancelled ones. Older ones are deleted a day after they end, unless their failure still needs attention. By default, only `runsDays` applies.',
  ],
  [
    /\.prometheus\.labels\./,
    'The labels with the ID of the server, its name, its IP address (with or without a port), and the ID of its project.',
  ],
  [
    /\.securityOrigins\./,
    'Patterns for the `origin` label of `apt_upgrades_pending` and of `yum_upgrades_pending`.',
  ],
  [
    /^parallel\.per(Zone|Rack)$/,
    'How many hypervisors of one availability zone, and of one rack, may be in progress at once. See `rackPrefixes`.',
  ],
  [/^gate\.prometheus\[\]\.(below|above)$/, 'The result must be below or above this number.'],
  [/^(out|in)PerHypervisor$/, 'Maximum number of concurrent migrations from one hypervisor, and to one.'],
  [/^policy\.workday\.(from|to)$/, 'The start and the end of the working hours (HH:MM).'],
  [/^policy\.quietHours\.(from|to)$/, 'The start and the end of the quiet hours (HH:MM).'],
  [
    /\.layout\.(unfinished|loginFailed|endOfLife|noFix)$/,
    'Patterns, by field, which show an unfinished scan, a failed login to the host, an operating system that no longer receives security updates, or that no fix is available.',
  ],
  [
    /\.pakiti\.(cert|key)$/,
    'The path of a PEM client certificate and its private key, if the Pakiti server requires one.',
  ],
  [/^stopAt\.\w+Percent$/, 'Maximum percentage of mails that may bounce, or be reported as spam.'],
];

export function sharedDescription(path: string): string | undefined {
  return SHARED_DESCRIPTIONS.find(([paths]) => paths.test(path))?.[1];
}
