/** Patch feeds from CSV and NDJSON files or URLs. Invalid cells and rows are skipped and reported. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  type FileFeedSettings,
  openFileFeed,
  readSource,
} from '../../../../../src/modules/patching/feeds/files/feed.ts';
import type { Poll } from '../../../../../src/modules/patching/polls/patch-feed.ts';

const never = new AbortController().signal;
const DAY_MS = 86_400_000;

let dir: string;
const servers: Server[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'nightshift-drop-'));
});
afterEach(async () => {
  rmSync(dir, { recursive: true });
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    server.close();
    await once(server, 'close');
  }
});

const SETTINGS = { timezone: 'Europe/Prague', complete: true, staleMs: 7 * DAY_MS };

function poll(text: string | Buffer, more: Partial<FileFeedSettings> = {}): Promise<Poll> {
  const file = join(dir, 'list');
  writeFileSync(file, text);
  return openFileFeed('scans', { ...SETTINGS, place: { file }, ...more }).poll(never);
}

/** The only host of a CSV file with this header and row. */
async function hostOf(head: string, row: string) {
  const { hosts, warnings } = await poll(`${head}\n${row}\n`);
  expect(warnings).toEqual([]);
  expect(hosts).toHaveLength(1);
  return hosts[0];
}

describe('a CSV file', () => {
  it.each([
    ['has a host without findings', 'db,,', {}, true],
    ['has only hosts with findings', 'db,CVE-2026-2,', {}, false],
    ['has a host that only needs a reboot', 'db,,yes', {}, false],
    ['is declared to list only findings', 'db,,', { listsClean: false }, false],
  ])('knows whether clean hosts are listed if it %s', async (_, row, settings, listsClean) => {
    expect(await poll(`host,id,rebootRequired\nweb,CVE-2026-1,\n${row}\n`, settings)).toMatchObject({
      listsClean,
    });
  });

  it('is still a list of all hosts on a day on which none is clean', async () => {
    await poll('host,id\nweb,CVE-2026-1\n');
    const feed = openFileFeed('scans', { ...SETTINGS, place: { file: join(dir, 'list') } });

    expect(await feed.poll(never, { open: new Set(), listedClean: true })).toMatchObject({
      listsClean: true,
    });
  });

  it('reads every host and finding field from a CSV file', async () => {
    const head =
      'host,server_id,Project-ID,addresses,os,last_report,reboot_required,security_updates,id,tags,score,package,installed,fixed,needs_reboot,advised_at,url';
    const row =
      'web-1,91cc,p1,192.0.2.1; 2001:db8::1,"Debian 12, bookworm",2024-11-27 06:00,yes,3,CVE-2026-1,High;Critical,9.8,openssl,3.0.11,3.0.15,no,2026-11-20T00:00:00+01:00,https://x.example/1';

    expect(await hostOf(head, row)).toEqual({
      hostname: 'web-1',
      serverId: '91cc',
      projectId: 'p1',
      addresses: ['192.0.2.1', '2001:db8::1'],
      os: 'Debian 12, bookworm',
      lastReport: '2024-11-27T05:00:00.000Z',
      rebootRequired: true,
      securityUpdates: 3,
      findings: [
        {
          id: 'CVE-2026-1',
          tags: ['Critical', 'High'],
          score: 9.8,
          package: 'openssl',
          installed: '3.0.11',
          fixed: '3.0.15',
          needsReboot: false,
          advisedAt: '2026-11-19T23:00:00.000Z',
          url: 'https://x.example/1',
        },
      ],
    });
  });

  it('reads one CSV row per finding, and a row without an ID as a host without findings', async () => {
    const { hosts } = await poll('host,id\na,CVE-1\na,CVE-2\nb,\nA,CVE-1\n');

    expect(hosts).toEqual([
      {
        hostname: 'a',
        findings: [
          { id: 'CVE-1', tags: [] },
          { id: 'CVE-2', tags: [] },
        ],
      },
      { hostname: 'b', findings: [] },
    ]);
  });

  it('reads a CSV file that has only a header as an empty list', async () => {
    expect(await poll('host,id\n')).toMatchObject({ complete: true, listsClean: false, hosts: [] });
  });

  it('accepts a CSV file with a byte order mark and CRLF line endings', async () => {
    expect((await poll('\uFEFFhost,id\r\na,CVE-1\r\n')).hosts).toMatchObject([{ hostname: 'a' }]);
  });

  it('accepts the CSV separators and decimal commas of other locales', async () => {
    const rows = [
      ['host', 'addresses', 'last_report', 'id', 'tags', 'score', 'advised_at'],
      ['a', '192.0.2.1;192.0.2.2', '2024-11-27 06:00', 'CVE-1', 'High;Low', '7.5', '2024-11-20'],
      ['a', '', '', 'CVE-2', '', '', ''],
    ];
    const written = (separator: string, more: readonly string[][] = []) =>
      [...rows, ...more]
        .map((cells) => cells.map((cell) => (cell.includes(separator) ? `"${cell}"` : cell)).join(separator))
        .join('\r\n')
        .concat('\r\n');
    const plain = await poll(written(','));
    const blank = rows[0]!.map(() => '');

    expect(plain.warnings).toEqual([]);
    expect(plain.hosts).toEqual([
      {
        hostname: 'a',
        addresses: ['192.0.2.1', '192.0.2.2'],
        lastReport: '2024-11-27T05:00:00.000Z',
        findings: [
          { id: 'CVE-1', tags: ['High', 'Low'], score: 7.5, advisedAt: '2024-11-19T23:00:00.000Z' },
          { id: 'CVE-2', tags: [] },
        ],
      },
    ]);
    for (const text of [
      written(';').replace('7.5', '7,5'),
      written('\t'),
      Buffer.from(`\uFEFF${written('\t')}`, 'utf16le'),
      Buffer.from(`\uFEFF${written(';')}`, 'utf16le'),
      written(',', [blank, blank]),
      `${written(',')}\r\n  \r\n`,
      written(',').replaceAll('\r\n', ',\r\n'),
      written(',').replace('2024-11-27 06:00', '2024-11-27 05:00:00+00:00'),
    ]) {
      const { hosts, warnings } = await poll(text);
      expect({ hosts, warnings }).toEqual({ hosts: plain.hosts, warnings: [] });
    }
  });

  it.each([
    { what: 'javascript', url: 'javascript:alert(1)' },
    { what: 'not a URL', url: 'see the wiki' },
    { what: 'too large', url: `https://x.example/${'a'.repeat(3000)}` },
  ])('ignores the link in a vulnerability finding if the link is $what', async ({ url }) => {
    expect((await hostOf('host,id,url', `a,CVE-1,${url}`))?.findings).toEqual([{ id: 'CVE-1', tags: [] }]);
  });

  it('truncates names that are too long in a CSV file', async () => {
    const long = 'x'.repeat(9000);
    const host = await hostOf('host,id,tags,package,score', `${long},${long},${long},${long},7`);
    const [finding] = host?.findings ?? [];

    expect(
      [host?.hostname, finding?.id, finding?.tags[0], finding?.package].map((each) => each?.length),
    ).toEqual([255, 128, 64, 255]);
  });

  it('skips only invalid cells and rows without a host in a CSV file, and reports them', async () => {
    const { complete, hosts, warnings } = await poll(
      'host,id,score,last_report\na,CVE-1,11,\nb,CVE-2,7,\n,CVE-3,,\nd,CVE-4,,yesterday\ne,CVE-5,x,\n',
    );

    expect({ complete, names: hosts.map(({ hostname }) => hostname) }).toEqual({
      complete: false,
      names: ['a', 'b', 'd', 'e'],
    });
    expect(warnings).toEqual([
      '1 line left out: row 4: does not identify a host; set host, serverId or addresses',
      '1 essential value left out: row 5: lastReport: "yesterday" is not a valid time; use a format such as 2026-11-27T06:00:00Z or 2026-11-27 06:00',
      '2 values left out: row 2: score: "11" is not a number from 0 to 10; row 6: score: "x" is not a number from 0 to 10',
    ]);
  });

  it.each([
    {
      what: 'cut off in a row',
      text: 'host,id\na,CVE-1\nb',
      words: 'row 3: has 1 cell, but the header has 2,the last line',
    },
    { what: 'with an extra comma', text: 'host,id\na,CVE-1\nb,CVE-2,CVE-3\n', words: 'row 3: has 3 cells' },
    { what: 'cut off at the end of a row', text: 'host,id\na,CVE-1\nb,CVE-2', words: 'may be cut off' },
    { what: 'with an unclosed quote', text: 'host,id\na,CVE-1\n"b,CVE-2\n', words: 'after row 2' },
  ])('marks a CSV file $what as incomplete', async ({ text, words }) => {
    const { complete, hosts, warnings } = await poll(text);

    expect({ complete, first: hosts[0]?.hostname }).toEqual({ complete: false, first: 'a' });
    expect(warnings.join()).toContain(words);
  });

  it.each([
    {
      what: 'with unknown columns',
      text: 'hots,id,hots\na,b,c\n',
      words: 'column "hots": unknown column, did you mean `host`?',
    },
    {
      what: 'that identifies no host',
      text: 'id,tags\nCVE-1,High\n',
      words: 'a column named host, serverId or addresses is required',
    },
    {
      what: 'that is a web page',
      text: '<html><body>\nSign in\n',
      words: 'the header matches no known scanner',
    },
    {
      what: 'without any readable rows',
      text: 'host,score,id\n,7,CVE-1\n',
      words: 'no line of the file can be read: row 2',
    },
    { what: 'that is empty', text: '', words: 'the file is empty' },
  ])('rejects a CSV file $what', async ({ text, words }) => {
    await expect(poll(text)).rejects.toMatchObject({
      name: 'DropError',
      message: expect.stringMatching(`^${dir}/list: `),
    });
    await expect(poll(text)).rejects.toThrow(words);
  });
});

describe('a patch list saved from a spreadsheet', () => {
  const CLEAN = `host,addresses,lastReport,rebootRequired,id,tags,score
büro,192.0.2.7,2024-12-03 06:00,yes,CVE-2024-1001,High,
büro,192.0.2.7,2024-12-03 06:00,yes,CVE-2024-1002,High,
db,192.0.2.8,2024-11-27 00:00,no,,,
`;
  const dated = (first: string, second: string) =>
    CLEAN.replaceAll('2024-12-03 06:00', first).replace('2024-11-27 00:00', second);
  const ndjson = [
    {
      host: 'büro',
      addresses: '192.0.2.7',
      last_report: '2024-12-03 06:00',
      rebootRequired: true,
      note: 1,
      findings: [{ id: 'CVE-2024-1001 CVE-2024-1002', tags: 'High', score: null }],
    },
    {
      host: 'db',
      addresses: ['192.0.2.8'],
      lastReport: '2024-11-27',
      rebootRequired: 'no',
      os: null,
      findings: null,
    },
  ];

  it.each<[string, string | Buffer]>([
    [
      'a comment in Windows-1252',
      Buffer.concat(
        CLEAN.trimEnd()
          .split('\n')
          .flatMap((row, at) => [
            Buffer.from(row),
            Buffer.from(at === 0 ? ',comment\n' : ',Müller\n', 'latin1'),
          ]),
      ),
    ],
    ['a sep= line', `sep=;\n${CLEAN.replaceAll(',', ';')}`],
    ['title rows', `Patch report; December\nHost,all\n\n${CLEAN}`],
    ['an extra column', CLEAN.replaceAll('\n', ',ask "Kim"\n')],
    ['an unnamed column', CLEAN.replaceAll(/^(?=.)/gm, '7,').slice(1)],
    ['other column names', CLEAN.replace('host,', 'Host name,').replace('id,tags', 'CVE,Severity')],
    ['short rows', CLEAN.replaceAll(/,+$/gm, '')],
    ['N/A cells', CLEAN.replace(',,,', ',N/A,-,').replaceAll(/,$/gm, ',n/a')],
    ['an invalid cell', CLEAN.replace('High,', 'High,#VALUE!')],
    ['two CVEs in a cell', CLEAN.replace(/CVE-2024-1001.*CVE-2024-1002/s, '"CVE-2024-1001,\ncve-2024-1002"')],
    ['words around a CVE', CLEAN.replace('CVE-2024-1001', 'openssl 3.0.11 (CVE 2024-1001)')],
    ['a full stop after a CVE', CLEAN.replace('CVE-2024-1001', '$&.')],
    ['times a second apart', CLEAN.replace('06:00', '05:59:59')],
    ['German words for yes and no', CLEAN.replaceAll('yes', 'WAHR').replace('no', 'nein')],
    ['a separator after an address', CLEAN.replace('.7,', '.7; ,')],
    ['British dates', dated('03/12/2024 6:00', '27/11/2024')],
    ['American dates', dated('12/3/24 6:00 AM', '11/27/24 12:00 AM')],
    ['German dates', dated('03.12.2024 06:00', '27.11.2024')],
    ['month names', dated('3-Dec-24 06:00', '"November 27, 2024"')],
    ['Excel’s serial dates', dated('45629.25', '45623')],
    ['nulls and other types in NDJSON', ndjson.map((line) => JSON.stringify(line)).join('\n')],
  ])('reads the same findings from a file with %s', async (_, text) => {
    const clean = await poll(CLEAN);
    const { hosts, complete } = await poll(text);

    expect(clean.hosts.map(({ findings }) => findings.length)).toEqual([2, 0]);
    expect({ hosts, complete }).toEqual({ hosts: clean.hosts, complete: true });
  });

  it.each([
    ['set `dateOrder`', dated('03/12/2024', '04/12/2024')],
    ['row 2: host: "b\uFFFDro" is garbled, because the file is not UTF-8', Buffer.from(CLEAN, 'latin1')],
    ['id: "#REF!" is garbled', CLEAN.replace('CVE-2024-1001', '#REF!')],
    ['id: is missing', CLEAN.replace('CVE-2024-1001', '')],
    ['has a CVE in a column other than id', CLEAN.replace('id,tags,score', 'Issue,Risk,Points')],
    ['is above the header', `a,,,,CVE-2024-1001,,\n${CLEAN}`],
    [
      'has a quote that is not closed',
      CLEAN.replace('High,', 'High,"7').replace('1002,High,', '1002,High,"7"'),
    ],
  ])('marks a damaged spreadsheet export as incomplete, with the warning: %s', async (why, text) => {
    const { complete, warnings } = await poll(text);

    expect([complete, warnings.join()]).toEqual([false, expect.stringContaining(why)]);
  });

  it.each([
    ['CSV without a byte order mark', Buffer.from(CLEAN, 'utf16le')],
    ['big-endian CSV', Buffer.from(`\uFEFF${CLEAN}`, 'utf16le').swap16()],
    ['NDJSON', Buffer.from('\uFEFF{"host":"db"}\n', 'utf16le')],
    ['XML', Buffer.from('\uFEFF<host>\ndb\n</host>\n', 'utf16le')],
  ])('refuses %s in UTF-16, and names the cause', async (_, bytes) => {
    await expect(poll(bytes)).rejects.toThrow(`${dir}/list: the file is not UTF-8; save it as UTF-8`);
  });

  it('reads cells in UTF-16 that begin with a space or an accent', async () => {
    const { hosts } = await poll(Buffer.from('\uFEFFhost,os\r\nČech,€\r\n "čaj", Debian\r\n', 'utf16le'));

    expect(hosts).toMatchObject([
      { hostname: 'Čech', os: '€' },
      { hostname: 'čaj', os: 'Debian' },
    ]);
  });

  it('notices that a CSV file in UTF-16 is cut off', async () => {
    expect((await poll(Buffer.from(`\uFEFF${CLEAN.slice(0, -3)}`, 'utf16le'))).complete).toBe(false);
  });

  it('leaves out a garbled owner, and names the row', async () => {
    const file = join(dir, 'list');
    writeFileSync(file, Buffer.from('host,owner\nweb,müller@example.org\ndb,kim@example.org\n', 'latin1'));

    const { hosts, notes } = await readSource({ place: { file }, timezone: 'UTC', keepsUnread: true }, never);

    expect(hosts.map(({ unread }) => unread)).toEqual([[], [['owner', 'kim@example.org']]]);
    expect(notes.join()).toContain('row 2: owner: "m\uFFFDller@example.org" is garbled');
  });

  it('reads ambiguous dates according to `dateOrder`', async () => {
    const { hosts } = await poll(dated('03/12/2024 06:00', ''), { dateOrder: 'monthFirst' });

    expect(hosts[0]?.lastReport).toBe('2024-03-12T05:00:00.000Z');
  });

  it('distinguishes hosts with the same name by their IP addresses', async () => {
    expect((await poll(CLEAN.replace('db', 'büro'))).hosts).toHaveLength(2);
  });

  it('decodes multi-byte characters correctly across the blocks of a long file', async () => {
    const name = '€'.repeat(200);

    expect((await poll(`host,id\n${`${name},CVE-1\n`.repeat(400)}`)).hosts).toMatchObject([
      { hostname: name },
    ]);
  });
});

describe('an NDJSON file', () => {
  const line = (host: string, more: object = {}) => `${JSON.stringify({ host, ...more })}\n`;

  it('reads one host from each line of an NDJSON file', async () => {
    const text = `\uFEFF${line('a', { findings: [{ id: 'CVE-1', tags: ['Low', 'mine', 'High', 'High'] }] })}\n${line('b')}`;

    expect(await poll(text)).toMatchObject({
      complete: true,
      hosts: [
        { hostname: 'a', findings: [{ id: 'CVE-1', tags: ['High', 'Low', 'mine'] }] },
        { hostname: 'b', findings: [] },
      ],
    });
  });

  it('sorts the tags of a finding in the configured order', async () => {
    const { hosts } = await poll(line('a', { findings: [{ id: 'C', tags: ['High', 'mine'] }] }), {
      tags: ['mine'],
    });

    expect(hosts[0]?.findings[0]?.tags).toEqual(['mine', 'High']);
  });

  it('uses the newest NDJSON report for a host, and merges lines with the same time', async () => {
    const at = (hour: string) => `2024-11-27T${hour}:00:00Z`;
    const { hosts } = await poll(
      [
        line('a', {
          lastReport: at('06'),
          securityUpdates: 1,
          rebootRequired: false,
          findings: [{ id: 'C1' }],
        }),
        line('a', { lastReport: at('05'), securityUpdates: 9, findings: [{ id: 'OLD' }] }),
        line('a', {
          lastReport: at('06'),
          securityUpdates: 2,
          rebootRequired: true,
          findings: [{ id: 'C2' }],
        }),
      ].join(''),
    );

    expect(hosts).toMatchObject([
      {
        lastReport: '2024-11-27T06:00:00.000Z',
        securityUpdates: 2,
        rebootRequired: true,
        findings: [{ id: 'C1' }, { id: 'C2' }],
      },
    ]);
  });

  it('marks an NDJSON file as incomplete if it has fewer hosts than its last line announces', async () => {
    for (const end of ['\n', ''])
      expect(await poll(`${line('a')}{"hosts":1}${end}`)).toMatchObject({ complete: true });

    const { complete, warnings } = await poll(`${line('a')}{"hosts":2}\n`);

    expect(complete).toBe(false);
    expect(warnings).toEqual(['the last line specifies 2 hosts, but the file contains 1']);
  });

  it('accepts an NDJSON file that announces zero hosts', async () => {
    expect(await poll('{"hosts":0}\n')).toMatchObject({ complete: true, hosts: [] });
  });

  it.each([
    { what: 'invalid JSON', bad: '{"host":', words: 'line 2: "{\\"host\\":" is not valid JSON' },
    { what: 'an unknown key', bad: '{"host":"b","lastReprot":"x"}', words: 'did you mean `lastReport`?' },
    { what: 'no machine', bad: '{"os":"Debian"}', words: 'line 2: does not identify a host' },
    { what: 'a list', bad: '[1]', words: 'line 2: must be a JSON object' },
    {
      what: 'findings under another key',
      bad: '{"host":"b","vulnerabilities":["CVE-1"]}',
      words: 'key "vulnerabilities": may contain findings',
    },
  ])(
    'skips a bad NDJSON line ($what), keeps the other lines, and marks the poll as incomplete',
    async ({ bad, words }) => {
      const { complete, hosts, warnings } = await poll(`${line('a')}${bad}\n${line('c')}`);

      expect({ complete, names: hosts.map(({ hostname }) => hostname) }).toEqual({
        complete: false,
        names: ['a', 'c'],
      });
      expect(warnings.join()).toContain(words);
    },
  );

  it('drops only the affected value if Python wrote NaN in an NDJSON line', async () => {
    const { hosts, complete } = await poll(
      '{"host":"NaN \\" NaN","findings":[{"id":"CVE-2024-1001","score":NaN}]}\n{"hosts":"1"}\n',
    );

    expect({ hosts, complete }).toEqual({
      hosts: [{ hostname: 'NaN " NaN', findings: [{ id: 'CVE-2024-1001', tags: [] }] }],
      complete: true,
    });
  });

  it('rejects a JSON array of hosts, and explains how to convert it to NDJSON', async () => {
    await expect(poll('[\n {"host":"a"}\n]\n')).rejects.toThrow("jq -c '.[]' converts");
  });

  it('rejects an NDJSON file with an oversized line', async () => {
    const endless = Buffer.concat([Buffer.from('{"host":"'), Buffer.alloc(5 * 1024 * 1024, 'a')]);

    await expect(poll(endless)).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining('line 1 is longer than'),
    });
  });

  it('treats host names such as __proto__ as ordinary text', async () => {
    const { hosts } = await poll('{"host":"__proto__"}\n{"host":"constructor"}\n');

    expect(hosts.map(({ hostname }) => hostname)).toEqual(['__proto__', 'constructor']);
  });
});

describe('a feed that reads a file', () => {
  const LINE = '{"host":"a"}\n';

  it('a file feed returns the same result if the file has not changed', async () => {
    const file = join(dir, 'list');
    writeFileSync(file, LINE);
    const yesterday = new Date(Date.now() - DAY_MS);
    utimesSync(file, yesterday, yesterday);
    const feed = openFileFeed('scans', { ...SETTINGS, place: { file } });

    const polls = [await feed.poll(never), await feed.poll(never)];

    expect(polls.map(({ takenAt }) => takenAt)).toEqual([yesterday.toISOString(), yesterday.toISOString()]);
    expect(polls[0]?.complete).toBe(true);
  });

  it('a file feed fails if the file is older than `staleAfter`', async () => {
    const file = join(dir, 'list');
    writeFileSync(file, LINE);
    const then = new Date('2024-11-27T06:00:00Z');
    utimesSync(file, then, then);

    await expect(openFileFeed('scans', { ...SETTINGS, place: { file } }).poll(never)).rejects.toThrow(
      `${file}: the file has not been updated since Wed 27 Nov 2024 07:00 CET, and \`staleAfter\` is 7 days`,
    );
  });

  it('closes no vulnerability findings if the feed file lists only new findings', async () => {
    expect(await poll(LINE, { complete: false })).toMatchObject({ complete: false, warnings: [] });
  });

  it('rejects an empty vulnerability list if the feed is expected to list patched hosts too', async () => {
    await expect(poll('host,id\n', { listsClean: true })).rejects.toThrow('the file lists no hosts');
  });

  it('a file feed throws a retryable error if the file is missing', async () => {
    const feed = openFileFeed('scans', { ...SETTINGS, place: { file: join(dir, 'none') } });

    await expect(feed.poll(never)).rejects.toMatchObject({
      name: 'DropError',
      retryable: true,
      message: expect.stringContaining('ENOENT'),
    });
  });
});

describe('a feed that reads a URL', () => {
  async function listen(answer: RequestListener): Promise<string> {
    const server = createServer(answer);
    servers.push(server);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/t0ken`;
  }

  it('logs in to download a list, and uses Last-Modified as the time of the poll', async () => {
    let seen: string | undefined;
    const modified = new Date(Math.floor(Date.now() / 1000) * 1000 - DAY_MS);
    const url = await listen((request, response) => {
      seen = request.headers.authorization;
      response.setHeader('last-modified', modified.toUTCString()).end('{"host":"a"}\n');
    });

    const content = await openFileFeed('scans', { ...SETTINGS, place: { url }, token: 's3cret' }).poll(never);

    expect({ seen, takenAt: content.takenAt }).toEqual({
      seen: 'Bearer s3cret',
      takenAt: modified.toISOString(),
    });
  });

  it.each([
    { status: 404, retryable: false, words: 'the server returned 404 with "no such list"' },
    { status: 503, retryable: true, words: 'the server returned 503' },
  ])(
    'reports HTTP status $status from a feed without showing the URL path, which may contain a token',
    async (row) => {
      const url = await listen((_, response) => response.writeHead(row.status).end('no such list'));
      const polling = openFileFeed('scans', { ...SETTINGS, place: { url } }).poll(never);

      await expect(polling).rejects.toMatchObject({
        retryable: row.retryable,
        message: expect.stringMatching(`^the list at 127\\.0\\.0\\.1:\\d+: ${row.words}`),
      });
      await expect(polling).rejects.toMatchObject({ message: expect.not.stringContaining('t0ken') });
    },
  );

  it('a URL feed throws a retryable error if the download is interrupted', async () => {
    const url = await listen((_, response) => {
      response.write('{"host":"a"}\n', () => response.destroy());
    });

    await expect(openFileFeed('scans', { ...SETTINGS, place: { url } }).poll(never)).rejects.toMatchObject({
      retryable: true,
    });
  });
});

describe('a folder of machine files', () => {
  const HEAD = [
    'id:91cdc0ee',
    'machine_name:ml-train-01',
    'ipv4_address:172.16.105.23',
    'potential-hostname:host-172-16-105-23',
    'project_id:4de8',
    'project_name:ml-project',
    'user_name:alice',
    'email:alice@example.org',
  ];
  const MARKER = 'PAKITI INFORMATION FOLLOWS';
  const OPENSSH = [
    'package:openssh',
    '+installed-version:0:7.4p1-16.el7',
    '+required-version:0:7.4p1-21.el7',
  ];
  const KERNEL = ['package:kernel', '+installed-version:0:3.10.0-862', '+required-version:0:3.10.0-1160'];

  async function pollFiles(files: Readonly<Record<string, readonly string[] | string>>): Promise<Poll> {
    const folder = join(dir, 'machine_files');
    mkdirSync(folder);
    for (const [name, lines] of Object.entries(files))
      writeFileSync(join(folder, name), typeof lines === 'string' ? lines : `${lines.join('\n')}\n`);
    return openFileFeed('rundeck', { ...SETTINGS, place: { machineFiles: folder } }).poll(never);
  }

  it('reads the CVEs and outdated packages of each reporting host from machine files', async () => {
    const content = [MARKER, 'kernel:3.10.0', ...OPENSSH, ...KERNEL, 'CVE:2017-15906', 'CVE:2018-14634'];
    const { takenAt, hosts, ...rest } = await pollFiles({
      '91cdc0ee.txt': [...HEAD, ...content],
      'notes.md': '',
    });

    expect(rest).toEqual({
      feed: 'rundeck',
      complete: true,
      endVerified: true,
      warnings: [],
      listsClean: true,
    });
    expect(hosts).toEqual([
      {
        serverId: '91cdc0ee',
        hostname: 'ml-train-01',
        projectId: '4de8',
        addresses: ['172.16.105.23'],
        findings: [
          { id: 'CVE-2017-15906', tags: [] },
          { id: 'CVE-2018-14634', tags: [] },
        ],
        securityUpdates: 2,
      },
    ]);
    expect(Date.parse(takenAt)).toBeLessThanOrEqual(Date.now());
  });

  it('assigns a package to a CVE if the machine file lists only one package', async () => {
    const { hosts } = await pollFiles({
      'a.txt': [...HEAD, MARKER, 'kernel:3', ...OPENSSH, 'CVE:2017-15906'],
    });

    expect(hosts[0]?.findings).toEqual([
      {
        id: 'CVE-2017-15906',
        tags: [],
        package: 'openssh',
        installed: '0:7.4p1-16.el7',
        fixed: '0:7.4p1-21.el7',
      },
    ]);
  });

  it('treats a host without Pakiti data as not reporting rather than as patched', async () => {
    const other = HEAD.map((line) => line.replace('91cdc0ee', 'well'));
    const { hosts } = await pollFiles({ 'a.txt': HEAD, 'b.txt': [...other, MARKER, 'kernel:6'] });

    expect(hosts).toMatchObject([{ serverId: 'well', findings: [], securityUpdates: 0 }]);
  });

  it.each([
    { what: 'cut off in the middle', text: 'id:x\nmachine_na', words: 'cut off' },
    {
      what: 'cut off in its first part',
      text: 'id:x\nmachine_name:b\n',
      words: 'the line "email:" is missing',
    },
    { what: 'missing its server ID', text: 'hello\n', words: 'the line "id:" is missing' },
    {
      what: 'garbled',
      text: `${HEAD.join('\n')}\nPAKITI INFO\nCVE:2017-15906\n`,
      words: 'has a report, but the line',
    },
    { what: 'too large', text: 'id:x\n'.repeat(300_000), words: 'is larger than' },
  ])('marks the poll as incomplete if a machine file is $what', async ({ text, words }) => {
    const { complete, warnings, hosts } = await pollFiles({ 'a.txt': [...HEAD, MARKER], 'b.txt': text });

    expect({ complete, hosts: hosts.length }).toEqual({ complete: false, hosts: 1 });
    expect(warnings).toEqual([expect.stringMatching(`^1 machine file left out: "b\\.txt".*${words}`)]);
  });

  it.each([
    { what: 'is empty', files: {}, words: 'the folder contains no machine files' },
    {
      what: 'has no readable files',
      files: { 'a.txt': 'x' },
      words: 'no file in the folder can be read',
    },
    { what: 'has no reporting machine', files: { 'a.txt': HEAD }, words: 'the file lists no hosts' },
  ])('fails if the folder of machine files $what', async ({ files, words }) => {
    await expect(pollFiles(files as Record<string, string>)).rejects.toMatchObject({
      name: 'DropError',
      message: expect.stringContaining(words),
    });
  });
});
