/** The patch notice, with examples of each of its kinds. */
import type { MailTemplates } from '../../../core/mail/owner-mail.ts';
import { remediesFor } from '../findings/remedy.ts';
import { groupByProblem } from '../notices/group-servers.ts';
import {
  formatFindingIds,
  type PatchNoticeData,
  type PatchNoticeInput,
  PatchNoticeSchema,
} from '../notices/patch-notice-data.ts';

declare module '../../../core/mail/owner-mail.ts' {
  interface TemplateData {
    readonly 'patch-notice': PatchNoticeInput;
  }
}

type PatchServer = PatchNoticeData['servers'][number];

const FOUND: PatchServer['findings'][number] = {
  id: 'CVE-2026-1234',
  kind: 'advisory',
  package: 'openssl',
  title: '',
  installed: '3.0.11',
  fixed: '3.0.15',
  severity: 'critical',
  url: 'https://security.example.org/CVE-2026-1234',
  since: '2026-11-27T06:00:00Z',
  due: '2026-12-04T17:00:00Z',
  overdue: false,
  askedBy: '2026-12-04T17:00:00Z',
  news: 'first',
  exploited: false,
  sooner: false,
};
const OPENSSL: PatchServer['tasks'][number] = {
  name: 'openssl',
  text: 'openssl 3.0.11 has a critical vulnerability (CVE-2026-1234). Version 3.0.15 fixes it.',
  solution: '',
  url: FOUND.url,
  sooner: false,
};
const BARE_TASK = { solution: '', url: '', sooner: false };
const WEB: PatchServer = {
  id: '7c1d0b52-6f0e-4a53-9a3f-2f2b8d0f4e11',
  name: 'web-1',
  project: 'alpha',
  address: '172.16.105.23',
  os: 'Debian 12',
  owner: 'alice@alpha.example',
  reportedAt: '2026-11-27T06:00:00.000Z',
  askedAt: '2026-11-27T09:00:00.000Z',
  ofOther: false,
  takeover: '',
  formerOwner: '',
  exemptionEnded: false,
  tasks: [OPENSSL],
  otherTasks: [],
  unnamedTasks: 0,
  findings: [FOUND],
  more: 0,
  remedies: remediesFor([{ kind: 'advisory', package: 'openssl' }], { os: 'Debian 12' }),
  exposure: 'reachable from the Internet on port 443',
  hostname: 'web-1',
  silent: false,
  triage: false,
  laterDeadline: '',
  saidFixedAt: '',
};
const BARE = {
  ...FOUND,
  package: '',
  installed: '',
  fixed: '',
  severity: 'unknown',
  url: '',
  news: '',
} as const;
const BATCH: PatchServer = {
  ...WEB,
  id: 'b8a9',
  name: 'batch-7',
  address: '172.16.105.40',
  os: '',
  tasks: [
    {
      ...BARE_TASK,
      name: 'a pending reboot',
      text: 'An update is installed, but takes effect only after a reboot.',
    },
  ],
  findings: [{ ...BARE, id: 'reboot-required', kind: 'reboot' }],
  remedies: remediesFor([{ kind: 'reboot' }], { os: 'Debian 12' }),
  exposure: '',
};
const QUIET: PatchServer = {
  ...WEB,
  id: 'c7',
  name: 'old',
  address: '',
  reportedAt: '',
  findings: [{ ...BARE, id: 'not-reporting', kind: 'silence' }, { ...BARE, kind: 'updates' }, BARE],
  more: 3,
  tasks: [
    { ...BARE_TASK, name: 'pending security updates', text: 'Security updates are waiting to be installed.' },
  ],
  otherTasks: ['curl', 'sudo'],
  unnamedTasks: 1,
  remedies: remediesFor([{ kind: 'updates' }, { kind: 'silence' }], { reporter: 'pakiti-client' }),
  exposure: '',
  hostname: 'old',
  silent: true,
  laterDeadline: '2026-12-11T17:00:00Z',
};

const CLUSTER: PatchServer[] = [1, 2, 3].map((n) => ({
  ...WEB,
  id: `e${n}`,
  name: `worker-${n}`,
  address: `172.16.105.5${n}`,
  exposure: n === 1 ? WEB.exposure : '',
  tasks: [
    {
      ...BARE_TASK,
      name: '"Unsupported Web Server Detection"',
      text: 'The scanner reports a serious problem: "Unsupported Web Server Detection".',
      solution: '"Upgrade to a supported version."',
    },
    OPENSSL,
  ],
  findings: [
    FOUND,
    { ...BARE, id: 'nessus-201408', title: 'Unsupported Web Server Detection', severity: 'high' },
  ],
  remedies: remediesFor(
    [
      { kind: 'advisory', package: 'openssl' },
      { kind: 'advisory', outsideSystem: true },
    ],
    { os: 'Debian 12' },
  ),
}));

const FIRST: PatchNoticeInput = {
  kind: 'first',
  reader: { name: 'Alice', by: 'user' },
  projects: ['alpha'],
  asks: 'update',
  count: 2,
  servers: [WEB, BATCH],
  others: [],
  unnamed: 0,
  resolved: [],
  exempt: [],
  askedBy: FOUND.due,
  late: false,
  contactsAt: FOUND.due,
  operatorsAt: '2026-12-07T17:00:00.000Z',
  contactsKnow: false,
  operatorsKnow: false,
  mentioned: 2,
  mixedRoles: false,
  deadlinesDiffer: false,
  measures: [],
};
const OVER = (['fixed', 'unlisted', 'withdrawn'] as const).map((outcome, i) => ({
  id: 'd1',
  name: 'db',
  findings: [`CVE-2026-100${i}`],
  more: i,
  outcome,
}));
const LATE = { ...FOUND, overdue: true, askedBy: '2026-12-07T17:00:00Z', news: 'escalated' } as const;
const LATE_WEB: PatchServer = {
  ...WEB,
  saidFixedAt: '2026-11-26T10:00:00Z',
  findings: [LATE, { ...LATE, id: 'CVE-2026-1240', askedBy: LATE.due, fixed: '', url: '' }],
};
const ESCALATED: PatchNoticeInput = {
  ...FIRST,
  kind: 'escalated',
  reader: { name: '', by: 'metadata' },
  projects: [],
  asks: 'attention',
  count: 45,
  mentioned: 46,
  deadlinesDiffer: true,
  measures: ['disconnect the server from the network'],
  servers: [LATE_WEB, QUIET],
  others: ['a', 'b'],
  unnamed: 41,
  resolved: OVER,
  exempt: [
    {
      name: 'web-1',
      finding: 'reboot-required',
      until: '2026-12-31T23:59:00Z',
      reason: 'an upgrade is planned',
    },
  ],
  late: true,
  contactsAt: '',
  contactsKnow: true,
  operatorsKnow: true,
};
const PATCHES: Readonly<Record<string, PatchNoticeInput>> = {
  first: FIRST,
  reminder: {
    ...FIRST,
    kind: 'reminder',
    count: 1,
    mentioned: 1,
    servers: [WEB],
    projects: ['alpha', 'beta'],
    contactsAt: '',
    operatorsAt: '',
  },
  worse: {
    ...FIRST,
    kind: 'worse',
    count: 1,
    mentioned: 1,
    servers: [
      {
        ...WEB,
        triage: true,
        tasks: [
          {
            ...OPENSSL,
            text: `${OPENSSL.text} Attackers are known to exploit this vulnerability.`,
            sooner: true,
          },
        ],
        findings: [{ ...FOUND, news: 'worse', exploited: true, sooner: true }],
      },
    ],
  },
  reboot: { ...FIRST, asks: 'reboot', count: 1, mentioned: 1, servers: [BATCH] },
  many: {
    ...FIRST,
    count: CLUSTER.length,
    mentioned: CLUSTER.length,
    servers: CLUSTER,
    grouped: groupByProblem(CLUSTER.map((facts) => ({ facts, findingIds: [] }))),
  },
  takeover: {
    ...FIRST,
    reader: { name: 'alpha', by: 'project' },
    aboutOthers: true,
    servers: [
      { ...WEB, takeover: 'bounced', formerOwner: 'bob@alpha.example', exemptionEnded: true },
      { ...BATCH, ofOther: true },
    ],
  },
  escalated: ESCALATED,
  contact: {
    ...ESCALATED,
    kind: 'contact',
    reader: { name: 'alpha', by: 'project' },
    servers: [
      { ...LATE_WEB, saidFixedAt: '', ofOther: true },
      { ...QUIET, ofOther: true },
    ],
    resolved: [],
    exempt: [],
  },
  resolved: {
    ...FIRST,
    kind: 'resolved',
    count: 0,
    mentioned: 1,
    servers: [],
    resolved: OVER,
    askedBy: '',
    contactsAt: '',
    operatorsAt: '',
  },
};

export default {
  'patch-notice': {
    schema: PatchNoticeSchema,
    examples: Object.fromEntries(
      Object.entries(PATCHES).map(([name, data]) => [name, PatchNoticeSchema.parse(data)]),
    ),
    filters: { in_words: formatFindingIds },
    // Parsing adds the defaults.
    complete: (data) =>
      'mentioned' in data && 'grouped' in data && 'aboutOthers' in data
        ? data
        : PatchNoticeSchema.parse(data),
    nextFor: async (...request) => (await import('./preview-notice.ts')).previewNotice(...request),
    hasReplyLink: ({ kind }) => kind !== 'contact',
  },
} satisfies Partial<MailTemplates>;
