/** The wording of the mails about an owner's list, and the data that a site's own templates get. */
import { expect, it } from 'vitest';
import { EXAMPLE_SITE, exampleLinks } from '../../../../../src/core/mail/mail-examples.ts';
import { openTemplates, readTemplates } from '../../../../../src/core/mail/mail-templates.ts';
import type { ListEntry } from '../../../../../src/modules/hypervisors/names/list-entry.ts';
import { toListMail } from '../../../../../src/modules/hypervisors/notices/mails/list-mail.ts';

const shipped = await readTemplates();
const night = (day: number): number => Date.UTC(2027, 0, day, 22, 30);
const listed = (name: string) => ({ id: name, name, address: '172.16.105.23', project: 'genomics' });
const write = (entries: readonly ListEntry[], site = EXAMPLE_SITE) =>
  openTemplates(shipped, 'UTC', site).write(
    'server-list',
    toListMail(entries, 'UTC'),
    exampleLinks('https://cloud.example.org'),
  );

it('needs under 150 words besides its list to announce the restarts of 40 servers', () => {
  const causes = ['device', 'no-room', 'spare', 'group'];
  const entries = Array.from(
    { length: 40 },
    (_, index): ListEntry => ({
      kind: 'restart',
      server: listed(`app-${index}`),
      cause: causes[index % causes.length]!,
      from: night(13 + (index % 3)),
      until: night(19),
      minutes: 10,
    }),
  );

  const { subject, text } = write(entries);

  const isListLine = (line: string): boolean =>
    /^( {2}app-|(Possible restart|Restart) on |If that night )/.test(line);
  const lines = text.split('\n');
  expect(lines.filter((line) => line.startsWith('  app-'))).toHaveLength(40);
  expect(
    [subject, ...lines.filter((line) => !isListLine(line))].join(' ').match(/\S+/g)!.length,
  ).toBeLessThan(150);
});

it.each([
  ['no-room', 'We have no room for it elsewhere. It will start on a machine with an older CPU'],
  ['spare', 'Only if we cannot move it. It would then start on a machine with an older CPU'],
])('says how certain an older CPU is for the cause %s', (cause, words) => {
  const period = { from: night(13), until: night(19) };

  expect(write([{ kind: 'restart', server: listed('a'), cause, olderCpu: true, ...period }]).text).toContain(
    words,
  );
});

it('names bad news first, and two kinds of news in the subject', () => {
  const entries: ListEntry[] = [
    { kind: 'called-off', server: listed('c') },
    { kind: 'running-again', server: listed('a'), downFrom: night(13) },
    { kind: 'still-down', server: listed('b'), downFrom: night(13) },
  ];

  expect(write(entries).subject).toBe('Your server b is still down; your server a is running again');
});

it.each<[string, ListEntry[]]>([
  [
    'The restart of 2 of your servers is postponed',
    [
      { kind: 'delayed', server: listed('a'), from: night(14), until: night(15) },
      { kind: 'postponed', server: listed('b') },
    ],
  ],
  [
    '2 of your servers are still down',
    [
      { kind: 'down', server: listed('a'), downFrom: night(13) },
      { kind: 'still-down', server: listed('b'), downFrom: night(13) },
    ],
  ],
])('says once in the subject what is true of both servers: %s', (subject, entries) => {
  expect(write(entries).subject).toBe(subject);
});

it.each([
  ['support@example.org', 'support@example.org'],
  ['extension 12', undefined],
])('with the contact %j, lets owners reply to %j', (contact, expected) => {
  expect(write([{ kind: 'called-off', server: listed('a') }], { ...EXAMPLE_SITE, contact }).replyTo).toBe(
    expected,
  );
});

it('says that a server was restarted, and for how long it was down', () => {
  const [downFrom, downUntil] = [night(13), night(13) + 290_000];

  expect(write([{ kind: 'running-again', server: listed('a'), downFrom, downUntil }]).text).toContain(
    [
      'We had to restart your server for maintenance.',
      '',
      'Running again',
      '  a (172.16.105.23, project genomics): It was down for 5 minutes, from Wed 13 Jan 2027 22:30 UTC.',
      'Please check that your services have started.',
    ].join('\n'),
  );
});

it('names one night, its fallback and why the server cannot move', () => {
  const { text } = write([
    { kind: 'restart', server: listed('a'), cause: 'device', from: night(13), until: night(16) },
  ]);

  expect(text).toMatch(
    /Restart on Wed 13 Jan 2027 22:30 UTC or later that night\n.*cannot move it.*because it uses a GPU.*\nIf that night is not possible, we will restart it before Sat 16 Jan/,
  );
});

const SATURDAY = { from: Date.UTC(2027, 0, 16, 4, 30), until: Date.UTC(2027, 0, 16, 18) };
const OUTAGE = { kind: 'outage', how: 'stop', reason: 'The power is cut', ...SATURDAY } as const;

it.each([
  [['a'], 'We will shut the server down'],
  [['a', 'b'], 'We will shut each server down'],
])('says of the servers %j: %s', (names, words) => {
  expect(write(names.map((name) => ({ ...OUTAGE, server: listed(name) }))).text).toContain(words);
});

it('repeats the reason of an outage when it is over', () => {
  const entry = { kind: 'running-again', downFrom: SATURDAY.from, outageReason: OUTAGE.reason } as const;

  expect(write([{ ...entry, server: listed('a') }]).text).toMatch(
    /outage of your server is over.*The power is cut\./s,
  );
});

it('names the period and the reason of an outage', () => {
  const { subject, text } = write(['a', 'b'].map((name) => ({ ...OUTAGE, server: listed(name) })));

  expect(subject).toBe('2 of your servers will be off on Sat 16 Jan 2027');
  expect(text).toContain('Off from Sat 16 Jan 2027 04:30 UTC until about Sat 16 Jan 2027 18:00 UTC');
  expect(text).toContain('The reason: The power is cut.');
  expect(text).not.toMatch(/restart/i);
});

it.each([
  [{ ...OUTAGE, how: 'possible' }, 'Your server a may be off on Sat 16 Jan 2027'],
  [
    { ...OUTAGE, until: night(17), isRenewed: true },
    'New dates: your server a will be off from Sat 16 Jan 2027 to Sun 17 Jan 2027',
  ],
  [{ kind: 'outage-over', how: 'called-off' }, 'The maintenance for your server a is called off'],
  [
    { kind: 'down', downFrom: SATURDAY.from, until: night(17) },
    'Your server a will be off until about Sun 17 Jan 2027 22:30 UTC',
  ],
  [{ kind: 'stop', ...SATURDAY }, 'Your server a will be shut down on Sat 16 Jan 2027 or later'],
] as const)('has a subject for %j', (entry, subject) => {
  expect(write([{ ...entry, server: listed('a') }]).subject).toBe(subject);
});
