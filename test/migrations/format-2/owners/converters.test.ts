/** Rows about owners in the shapes of older releases, and what they become. */
import { describe, expect, it } from 'vitest';
import {
  convertHistory,
  convertNoticeRow,
  convertReportedPoll,
  recordsOf,
} from '../../../../src/migrations/format-2/owners/findings.ts';
import { findFolderMails, type MailTraces } from '../../../../src/migrations/format-2/owners/folder-mails.ts';
import { withoutNotices } from '../../../../src/migrations/format-2/owners/folder-notices.ts';
import { convertLinkedMail, convertVendorMail } from '../../../../src/migrations/format-2/owners/mails.ts';
import {
  convertNotice,
  convertQuestion,
  type StoredNotice,
} from '../../../../src/migrations/format-2/owners/restart-notices.ts';

const day = (n: number) => `2026-11-${n}T22:30:00.000Z`;

describe('findings', () => {
  const open = {
    id: 'CVE-2026-1',
    kind: 'advisory',
    since: day(20),
    rule: 'r',
    due: day(27),
    seenBy: ['f'],
  } as const;
  const closed = { ...open, resolvedAt: day(22) };
  const split = { ...open, id: 'CVE-2026-1001, CVE-2026-1002' };

  it.each([
    ['keep an open finding', [open], [open]],
    ['spell an id as feeds now do', [{ ...open, id: 'cve-2026-1' }], [open]],
    [
      'lose the text around an id',
      [{ ...open, id: 'openssl (CVE-2026-1234)' }],
      [{ ...open, id: 'CVE-2026-1234' }],
    ],
    ['keep the open one of two spellings', [closed, { ...open, id: 'cve-2026-1' }], [open]],
    ['call none fixed that has no outcome', [closed], [{ ...closed, outcome: 'unlisted' }]],
    ['keep an outcome', [{ ...closed, outcome: 'fixed' }], [{ ...closed, outcome: 'fixed' }]],
    ['will withdraw a cell with several CVEs', [split], [{ ...split, adopted: true }]],
  ] as const)('%s', (_, cases, expected) => {
    expect(convertHistory({ cases })).toEqual({ cases: expected });
  });

  it('stay told under their new spelling', () => {
    const times = { first: day(20), at: day(21) };

    const row = convertNoticeRow({ sent: {}, told: { web: { 'cve-2026-1': times } } });

    expect(row.told).toEqual({ web: { 'CVE-2026-1': times } });
  });

  it('get a record of their server, with what is known about it', () => {
    const web = { name: 'web', projectId: 'alpha', image: 'debian' };

    expect(recordsOf(['1', '2'], [{ servers: [{ id: '1', ...web }] }])).toEqual([
      ['1', web],
      ['2', { name: '2', projectId: 'unknown' }],
    ]);
  });
});

it.each([
  ['loses what nothing reads', { lines: ['a'], conditions: 'x' }, { at: day(20) }],
  ['is still owed if 0.7.0 has held it back', { postponedSince: day(21) }, {}],
])('the report to operators %s', (_, fields, expected) => {
  const stored = { takenAt: day(20), at: day(20), ...fields };

  expect(convertReportedPoll(stored)).toEqual({ takenAt: day(20), ...expected });
});

describe('a notice without an entry', () => {
  const server = { id: '1', name: 'gpu-a' };
  const notice = { email: 'ann@example.org', at: day(20), run: 'r' };
  const dates = { from: day(22), until: day(25) };
  const restart = { hypervisor: 'hv1', ...dates, receipt: 'mail-1' };
  const reboot = { receipt: 'mail-1', work: { kind: 'reboot', hypervisor: 'hv1' } };
  const asked = { hypervisor: 'hv1', need: 'kernel', why: 'GPU', deadline: day(27) };
  const question = { ...asked, run: 'r', outlook: null, noticeHours: 24 };
  const planned = { server, from: day(21), status: 'ACTIVE' };
  const work = { kind: 'wait', hypervisor: 'hv1' };

  it.each<[string, Partial<StoredNotice>, number, object]>([
    [
      'shows the dates of its restart',
      { restart },
      25,
      { ...reboot, entry: { kind: 'restart', server, cause: 'unknown', ...dates } },
    ],
    ['gets no outcome long after those dates', { restart }, 27, reboot],
    ['shows its open question', {}, 21, { work, entry: { kind: 'question', ...planned, ...asked } }],
    ['asks nobody who had agreed', { hadAgreed: true }, 21, { work, entry: { kind: 'stop', ...planned } }],
    ['does not take the question of another run', { run: 'other' }, 21, {}],
    ['stays as it is if no owner is known', { email: null, restart }, 21, {}],
  ])('%s', (_, fields, today, added) => {
    const stored = { ...notice, ...fields };

    const converted = convertNotice(stored, { server, question, lastLook: new Date(day(today)) });

    expect(converted).toEqual({ ...stored, ...added });
  });

  it('has a question that names its server, and invents no state for it', () => {
    expect(convertQuestion(question, 'gpu-a')).toEqual({ ...question, name: 'gpu-a', cause: 'unknown' });
  });
});

it('ties the texts of a patch notice to the ids and findings of its servers', () => {
  const servers = [
    { id: '1', name: 'web', findings: ['A', 'B'] },
    { id: '2', name: 'db', findings: ['A'] },
  ];
  const groups = [
    { servers: ['web'], texts: [0, 1] },
    { servers: ['db'], texts: [0] },
  ];

  const mail = convertLinkedMail({ question: { servers, problems: { texts: ['a', 'b'], groups } } });

  expect(mail.question?.problems).toEqual({
    texts: ['a', 'b', 'a'],
    findings: [['A', 'B'], ['A', 'B'], ['A']],
    groups: [
      { ids: ['1'], texts: [0, 1] },
      { ids: ['2'], texts: [2] },
    ],
  });
  expect(convertLinkedMail(mail)).toEqual(mail);
});

it("drops the releases of a vendor's mail", () => {
  expect(convertVendorMail({ subject: 'News', releases: ['2.4.0'] })).toEqual({ subject: 'News' });
});

describe('a notice has only reached the folder', () => {
  const ids = [
    '<patch-compliance.ann-example.org.first.20261120.86760d4d@site>',
    '<reboot~hv1.example.org.notice-2026-11-20T22-30-00.000Z-1-w2p7zh.324393f5@site>',
  ];
  const inOutbox = (state: string, settledAt?: string) => ids.map((id) => ({ id, state, settledAt }));
  const otherFile = ['<other.mail@site>'];

  it.each<[string, Partial<MailTraces>, boolean]>([
    ['if the outbox says so', { outbox: inOutbox('folder', day(20)) }, true],
    ['if its file is there, whatever the outbox says', { files: ids, outbox: inOutbox('sent') }, true],
    ['if it has left no trace, and the site has no relay', { lacksMail: true }, true],
    [
      'if an outbox that knew no folders has sent it from such a site',
      { lacksMail: true, files: otherFile, outbox: inOutbox('sent') },
      true,
    ],
    ['but not if it has left no trace at a site with a relay', { files: otherFile }, false],
    [
      'but not if a relay took it before the site removed that',
      { lacksMail: true, files: otherFile, outbox: inOutbox('sent', day(20)) },
      false,
    ],
    ['but not if it is still waiting', { lacksMail: true, outbox: inOutbox('waiting: busy') }, false],
  ])('%s', (_, traces, expected) => {
    const { postedAt, ofRun, patchNotice } = findFolderMails({
      lacksMail: false,
      files: [],
      outbox: [],
      ...traces,
    });

    expect([
      postedAt(day(20)),
      ofRun('reboot~hv1.example.org'),
      patchNotice('ann@example.org', '20261120'),
    ]).toEqual([expected, expected, expected]);
  });
});

it.each([
  ['none', [], { first: day(20), again: day(22), at: day(24) }],
  ['the first', [20], { first: day(22), again: day(22), at: day(24) }],
  ['all but the last', [20, 22], { first: day(24), again: day(24), at: day(24) }],
  ['all but the first', [22, 24], { first: day(20), at: day(20) }],
  ['all', [20, 22, 24], undefined],
])('counts from the patch notices that have left if %s only reached the folder', (_, days, expected) => {
  const told = { web: { A: { first: day(20), again: day(22), at: day(24) } } };

  const row = withoutNotices({ sent: { first: '20261120' }, thread: 't', told }, (time) =>
    days.map(day).includes(time),
  );

  expect(row.told.web?.A).toEqual(expected);
  expect([row.sent, row.thread]).toEqual([{ first: '20261120' }, expected && 't']);
});
