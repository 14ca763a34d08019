/** Exports of scanners: each layout, other forms of the same file, layouts of sites, and what is refused. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'csv-parse/sync';
import { stringify } from 'csv-stringify/sync';
import { strToU8, zipSync } from 'fflate';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type FileFeedSettings, openFileFeed } from '../../../../../src/modules/patching/feeds/files/feed.ts';
import { LayoutSchema } from '../../../../../src/modules/patching/feeds/files/layouts/layout.ts';
import { severityOf } from '../../../../../src/modules/patching/policy/policy-rules.ts';
import { hostName } from '../../../../../src/modules/patching/polls/feed-match.ts';
import { isExamined, type Poll } from '../../../../../src/modules/patching/polls/patch-feed.ts';

const SAMPLES = join(import.meta.dirname, '../../../../samples/scanner-exports');

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'nightshift-exports-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

const sample = (name: string) => readFileSync(join(SAMPLES, name), 'utf8');

function pollAt(file: string, more: Partial<FileFeedSettings> = {}): Promise<Poll> {
  const settings = { place: { file }, timezone: 'UTC', complete: true, staleMs: Infinity, ...more };
  return openFileFeed('scans', settings).poll(new AbortController().signal);
}

function poll(content: string | Uint8Array, more: Partial<FileFeedSettings> = {}): Promise<Poll> {
  writeFileSync(join(dir, 'web-1.export'), content);
  return pollAt(join(dir, 'web-1.export'), more);
}

/** A line for each host. `other` marks findings that get no update command. */
function summary({ hosts }: Poll): string[] {
  return hosts.map((host) => {
    const findings = host.findings.map((one) =>
      [one.id, severityOf(one), one.noFix && 'no-fix', one.outsideSystem && 'other']
        .filter(Boolean)
        .join(' '),
    );
    return `${hostName(host).replace('.example.org', '')}: ${host.scanFailed ? 'no login' : findings.join(', ')}`;
  });
}

function workbook(rows: readonly string[][], settings = '<workbookPr/>'): Uint8Array {
  const strings = [...new Set(rows.flat())];
  const cell = (text: string, column: number, row: number) =>
    text && `<c r="${String.fromCharCode(65 + column)}${row + 1}" t="s"><v>${strings.indexOf(text)}</v></c>`;
  const sheet = (all: readonly string[][]) =>
    strToU8(
      `<worksheet><sheetData>${all.map((row, n) => `<row>${row.map((text, at) => cell(text, at, n)).join('')}</row>`).join('')}</sheetData></worksheet>`,
    );
  return zipSync({
    'xl/workbook.xml': strToU8(`<workbook>${settings}</workbook>`),
    'xl/worksheets/sheet1.xml': sheet([['Name']]),
    'xl/worksheets/sheet2.xml': sheet(rows),
    'xl/sharedStrings.xml': strToU8(
      `<sst>${strings.map((text) => `<si><t>${text}</t></si>`).join('')}</sst>`,
    ),
  });
}

const EXPECTED = Object.entries({
  'nessus.csv': [
    '192.0.2.1: CVE-2026-1001 critical other, nessus-300002 medium other',
    '192.0.2.2: no login',
  ],
  'tenable-sc.csv': ['web-1: CVE-2026-1001 critical, nessus-300002 medium other', 'db-1: no login'],
  'tenable-vm.csv': ['web-1: CVE-2026-1001 critical other, nessus-300002 medium other', 'db-1: '],
  'scan.nessus': ['web-1: CVE-2026-1001 critical, nessus-300002 medium other', '192.0.2.2: no login'],
  'greenbone.csv': [
    'web-1: CVE-2026-1001 critical other, greenbone-1.3.6.1.4.1.25623.1.0.2 medium no-fix other',
    'db-1: ',
  ],
  'greenbone.xml': ['web-1: CVE-2026-1001 critical'],
  'qualys.csv': ['web-1: CVE-2026-1001 critical, CVE-2026-1002 critical', 'db-1: no login'],
  'qualys-vmdr.csv': ['WEB-1: CVE-2026-1001 critical other', 'DB-1: '],
  'qualys-pci.csv': ['web-1: qualys-200002 medium other'],
  'qualys.xml': ['web-1: CVE-2026-1001 critical'],
  'katello.csv': ['web-1: CVE-2026-1001 high, RLSA-2026:1002 unknown', 'db-1: '],
  'katello-host.json': ['web-1: CVE-2026-1001 high'],
  'uyuni.csv': ['web-1: SUSE-15-SP6-2026-1001 unknown'],
  'wazuh.json': ['web-1: CVE-2026-1001 critical, CVE-2026-1002 unknown no-fix'],
  'wazuh-agent.json': ['web-1: CVE-2026-1001 critical'],
  'trivy.json': ['web-1: CVE-2026-1001 critical, CVE-2026-1002 high no-fix, GHSA-aaaa-bbbb-cccc low other'],
  'grype.json': ['web-1: CVE-2026-1001 critical other, CVE-2026-1002 low no-fix'],
});

describe('scanner exports', () => {
  it.each([
    ['Remote package installed : openssh-client_1:9.2p1-2\nShould be : openssh-client_1:9.2p1-2+deb12u3', ''],
    [
      '  - Installed package : openssh-client_1:9.6p1-3\n  - Fixed package     : openssh-client_1:9.6p1-4',
      '',
    ],
    ['Path : /opt/ssh\nInstalled version : 9.2\nFixed version : 9.8', ' other'],
  ])(
    'decides from the Nessus output %j whether an operating system package is affected',
    async (output, mark) => {
      const rows = [
        ['Plugin ID', 'CVE', 'Risk', 'Host', 'Name', 'Plugin Output'],
        ['300003', 'CVE-2024-6387', 'High', 'web-1', 'OpenSSH', output],
      ];

      expect(summary(await poll(stringify(rows)))).toEqual([`web-1: CVE-2024-6387 high${mark}`]);
    },
  );

  it.each(EXPECTED)(
    'reads the severity ratings in the scanner export %s, even after another program has saved the file again',
    async (name, expected) => {
      const text = sample(name);
      const rows = name.endsWith('.csv') ? parse(text, { relax_column_count: true }) : undefined;
      const fromWindows = `\uFEFF${text.replaceAll('\n', '\r\n')}`;
      const forms = [
        text,
        text.trimEnd(),
        fromWindows,
        ...(rows
          ? [Buffer.from(fromWindows, 'utf16le'), stringify(rows, { delimiter: ';' }), workbook(rows)]
          : []),
        ...(name.endsWith('.json') ? [JSON.stringify(JSON.parse(text))] : []),
      ];

      for (const form of forms) {
        const read = await poll(form);
        expect([read.complete, summary(read)]).toEqual([true, expected]);
      }
    },
  );

  it.each([
    ['<workbookPr/>', '46390.25'],
    ['<workbookPr date1904="false"/>', '46390.25'],
    ['<workbookPr date1904="1"/>', '44928.25'],
    ['<workbookPr date1904="true"/>', '44928.25'],
  ])('reads a date in the date system of a workbook with %s', async (settings, serial) => {
    const { hosts } = await poll(
      workbook(
        [
          ['host', 'lastReport'],
          ['web-1', serial],
        ],
        settings,
      ),
    );

    expect(hosts[0]?.lastReport).toBe('2027-01-03T06:00:00.000Z');
  });

  it.each(['"105,053"', '105053.00', '1.05053E+05'])(
    'detects that a scanner could not log in to a host, even if a spreadsheet has reformatted the check ID as %s',
    async (id) => {
      expect(summary(await poll(sample('qualys.csv').replace('105053', id)))).toContain('db-1: no login');
    },
  );

  it('reads ambiguous dates in the order that the scanner uses', async () => {
    expect((await poll(sample('qualys.csv'))).hosts[0]?.lastReport).toBe('2026-11-03T06:00:00.000Z');
  });

  it('does not report failed scans if `scanLogsIn` is false', async () => {
    expect(summary(await poll(sample('nessus.csv'), { scanLogsIn: false }))).toContain('192.0.2.2: ');
  });

  it('suggests `scanLogsIn: false` only if no login has worked', async () => {
    const [some, none] = [sample('nessus.csv'), sample('nessus.csv').replace('checks : yes', 'checks : no')];

    expect((await poll(some)).warnings).toEqual([]);
    expect((await poll(none)).warnings).toEqual([expect.stringContaining('scanLogsIn')]);
  });

  it.each([
    ['scan.nessus', true, [true, false]],
    ['nessus.csv', true, [true, false]],
    ['tenable-sc.csv', false, [true, false]],
    ['tenable-vm.csv', false, [false, true]],
    ['greenbone.csv', true, [false, false]],
    ['greenbone.xml', false, [true]],
    ['qualys.csv', true, [true, false]],
    ['qualys.xml', true, [true]],
    ['qualys-pci.csv', false, [false]],
    ['trivy.json', true, [true]],
    ['grype.json', true, [true]],
    ['wazuh.json', false, [true]],
    ['katello.csv', false, [true, true]],
  ])(
    'reads from %s whether clean hosts are listed (%s) and which were examined',
    async (name, listsClean, examined) => {
      const read = await poll(sample(name));

      expect([read.listsClean, read.hosts.map(isExamined)]).toEqual([listsClean, examined]);
    },
  );

  it.each([
    '{"SchemaVersion": 2, "ArtifactType": "filesystem", "Metadata": {}}',
    '{"SchemaVersion": 2, "ArtifactType": "filesystem", "Results": [{"Class": "lang-pkgs"}]}',
    '{"matches": [], "distro": {"name": "", "version": ""}}',
    '{"data": {"affected_items": [], "total_affected_items": 0}}',
    '{"results": [], "subtotal": 0, "per_page": 20}',
  ])('does not take an empty report for an examined host: %s', async (report) => {
    expect((await poll(report)).hosts.filter(isExamined)).toEqual([]);
  });

  it.each([
    sample('trivy.json').replace('"Family"', '"EOSL": true, "Family"'),
    '{"matches": [], "distro": {"name": "alpine"}, "alertsByPackage": [{"alerts": [{"type": "distro-eol"}]}]}',
  ])('reports an operating system without support as a finding', async (report) => {
    expect(summary(await poll(report))[0]).toContain('unsupported-os high');
  });

  it.each([
    sample('wazuh-agent.json').replace('"Critical"', '"Untriaged", "cvss3_score": 0'),
    sample('wazuh.json').replace('"Critical"', '""').replace('9.8', '0'),
    'host,id,score\nweb-1,CVE-2026-1001,0.0\n',
  ])('does not take a score of 0 for a low rating', async (report) => {
    expect(summary(await poll(report))[0]).toContain('CVE-2026-1001 unknown');
  });

  it.each([
    `<get_reports_response status="200">${sample('greenbone.xml')}</get_reports_response>`,
    sample('greenbone.xml')
      .replace('<severity>9.8</severity>', '')
      .replace('</nvt>', '<cvss_base>9.8</cvss_base></nvt>'),
  ])('reads the Greenbone reports of the API and of old versions', async (report) => {
    expect(summary(await poll(report))).toEqual(['web-1: CVE-2026-1001 critical']);
  });

  it('warns about severity ratings that are not recognized', async () => {
    const read = await poll(sample('katello.csv').replace('Important', 'Wichtig'));

    expect(read.warnings).toEqual([expect.stringContaining('their severity is unknown: "Wichtig"')]);
  });

  it.each([
    [
      'the export contains only 2 of 125 findings',
      sample('wazuh.json').replace('"value": 2', '"value": 125'),
    ],
    ['_shards/failed is 1', sample('wazuh.json').replace('"hits"', '"_shards": {"failed": 1}, "hits"')],
    ['did not finish', sample('greenbone.xml').replace('Done', 'Interrupted')],
    ['may be cut off', sample('greenbone.csv').slice(0, -60)],
    ['Invalid Closing Quote', sample('tenable-sc.csv').replace('03:00:00 UTC"', '03:00:00 UTC')],
    ['has no value in nessus-{Plugin}', sample('tenable-sc.csv').replace('300002', '')],
  ])('marks a partial scanner export as incomplete, with the warning: %s', async (why, text) => {
    expect(await poll(text)).toMatchObject({
      complete: false,
      warnings: expect.arrayContaining([expect.stringContaining(why)]),
    });
  });

  it.each<[string, string | Uint8Array]>([
    [
      'the column "Risk Level" may contain severity ratings that would be lost',
      'IP,CVE,CVSS,Risk Level\n192.0.2.1,CVE-2026-1001,5.0,High\n',
    ],
    ['the file is XML in an unknown layout', '<NexposeReport><nodes/></NexposeReport>'],
    ['the file is JSON in an unknown layout', '{\n"scannedCves": {}\n}'],
    ['the file is cut off or not valid JSON', sample('trivy.json').slice(0, -20)],
    ['cut off before the last closing XML tag', sample('scan.nessus').slice(0, -40)],
    ['nested more than 64 levels deep', '<a>'.repeat(100)],
    ['not an .xlsx workbook', zipSync({ 'report.csv': strToU8('host,id\n') })],
    ['the workbook cannot be opened', workbook([['host']]).slice(0, 200)],
  ])('rejects an unreadable scanner export with the message: %s', async (why, content) => {
    await expect(poll(content)).rejects.toThrow(why);
  });

  it('reads a scanner export with a custom layout', async () => {
    const layout = LayoutSchema.parse({
      has: ['Asset', 'Level'],
      host: 'Asset',
      id: 'acme-{Check}',
      rating: 'Level',
      ratings: { P1: 'critical' },
      skip: { State: ['done'] },
    });

    const read = await poll('Asset,Check,Level,State\nweb-1,7,P1,open\ndb-1,7,P1,Done\n', { layout });

    expect(summary(read)).toEqual(['web-1: acme-7 critical other', 'db-1: ']);
  });

  it('reads a folder with one file per host, and marks the poll as incomplete if a file is unreadable', async () => {
    writeFileSync(join(dir, 'db-1.example.org.json'), '{"matches": [], "distro": {"name": "debian"}}');
    writeFileSync(join(dir, 'web-1.json'), sample('wazuh-agent.json'));
    const whole = await pollAt(dir);
    writeFileSync(join(dir, 'mail-1.json'), '');

    expect([whole.complete, summary(whole)]).toEqual([true, ['db-1: ', 'web-1: CVE-2026-1001 critical']]);
    expect(await pollAt(dir)).toMatchObject({
      complete: false,
      warnings: ['1 problem in the files of the folder: mail-1.json: the file is empty'],
    });
  });
});

describe('rows in Nightshift’s own format', () => {
  it.each([
    [
      'uses the most severe rating of several rows about one finding',
      'CVE-1,Medium,5.3,a,,,\nweb,CVE-1,Critical,,b,,,',
      'CVE-1 critical',
    ],
    [
      'prefers an unrecognized rating over a low rating',
      'CVE-1,Low,,a,,,\nweb,CVE-1,P1,,b,,,',
      'CVE-1 unknown',
    ],
    [
      'treats a finding as fixable if one of its packages has a fix',
      'CVE-1,High,,a,,,will_not_fix\nweb,CVE-1,Low,,b,,,',
      'CVE-1 high',
    ],
    [
      'merges findings whose IDs differ only in case',
      'RHSA-1,Important,,a,,,\nweb,rhsa-1,,,a,,,',
      'RHSA-1 high',
    ],
    ['skips a row whose status is resolved', 'CVE-1,High,,a,,2,Fixed', ''],
    [
      'keeps a finding with the status "fixed" if an older version is installed',
      'CVE-1,High,,a,1,2,fixed',
      'CVE-1 high',
    ],
    ['recognizes a finding without an available fix', 'CVE-1,High,,a,,,will_not_fix', 'CVE-1 high no-fix'],
    [
      'does not treat a Java library as an operating system package',
      'CVE-1,High,,org.apache.logging.log4j:log4j-core,,,',
      'CVE-1 high other',
    ],
  ])(
    "reads findings from a vulnerability list in Nightshift's own CSV format (%s)",
    async (_, rows, expected) => {
      const read = await poll(`host,cve,severity,score,package,installed,fixed,status\nweb,${rows}\n`);

      expect(summary(read)).toEqual([`web: ${expected}`]);
    },
  );
});

it("counts only the findings of the running kernel in Wazuh's export", async () => {
  const hits = ['6.8.0-88', '6.8.0-90'].map((release, n) => ({
    _source: {
      agent: { name: 'web-1' },
      host: { os: { kernel: '6.8.0-90-generic' } },
      package: { name: `linux-image-${release}-generic`, type: 'deb' },
      vulnerability: { id: `CVE-2026-100${n}`, severity: 'High' },
    },
  }));

  const read = await poll(JSON.stringify({ hits: { total: { value: 2 }, hits } }));

  expect(summary(read)).toEqual(['web-1: CVE-2026-1001 high']);
  expect(read).toMatchObject({ complete: true, hosts: [{ kernel: '6.8.0-90-generic' }] });
});
