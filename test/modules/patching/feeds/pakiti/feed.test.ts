/** Polls of a fake Pakiti: a broken or incomplete response never makes a finding look resolved. */
import type { RequestListener, ServerResponse } from 'node:http';
import { afterEach, describe, expect, it } from 'vitest';
import { openPakiti, type PakitiSettings } from '../../../../../src/modules/patching/feeds/pakiti/feed.ts';
import type { Poll } from '../../../../../src/modules/patching/polls/patch-feed.ts';
import { type PakitiDouble, startPakiti } from '../../support/pakiti.ts';

const VM = 'host-172-16-105-23.nubes.lab.example';
const TAGS = [
  { cve: 'CVE-2024-6387', tag: 'EGI-Critical', at: new Date('2024-07-01T08:00:00Z') },
  { cve: 'CVE-2024-1086', tag: 'EGI-High', at: new Date('2024-04-01T08:00:00Z') },
  { cve: 'CVE-2024-1086', tag: 'Critical', at: new Date('2024-05-30T08:00:00Z') },
];
const NEWER = new Date('2025-11-21T09:39:37Z');
const OLDER = new Date('2025-10-12T09:39:38Z');
const never = new AbortController().signal;

const servers: PakitiDouble[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) await server.stop();
});

async function pakiti(options: Parameters<typeof startPakiti>[0] = {}): Promise<PakitiDouble> {
  const server = await startPakiti(options);
  servers.push(server);
  server.tag(...TAGS);
  return server;
}

function feedOf(server: PakitiDouble, more: Partial<PakitiSettings> = {}) {
  return openPakiti('pakiti', { url: server.url, timezone: 'UTC', ...more });
}

function poll(server: PakitiDouble, more: Partial<PakitiSettings> = {}): Promise<Poll> {
  return feedOf(server, more).poll(never);
}

/** A made-up response of hosts.php: the header and these rows. */
function list(rest: (response: ServerResponse) => void): RequestListener {
  return (_, response) => {
    response.writeHead(200, { 'content-type': 'text/csv; charset=utf-8' });
    response.write('tag,cve,site,host,os,arch,last_report\n');
    rest(response);
  };
}

describe('polling Pakiti', () => {
  it('reads the findings of each Pakiti host, with their date, package and link', async () => {
    const server = await pakiti({ zone: 'Europe/Prague' });
    server.tag({
      cve: 'CVE-2023-4911',
      tag: 'EGI-Critical',
      at: new Date('2023-10-04T10:00:00Z'),
      infoUrl: 'https://advisories.example.org/?a=1&b=2',
    });
    server.vulnerable({
      cve: 'CVE-2023-4911',
      os: 'Ubuntu 22.04',
      package: 'glibc',
      fixed: '2.35-0ubuntu3.4',
    });
    server.report({ host: 'web-1', os: 'Ubuntu 22.04', at: NEWER, cves: ['CVE-2023-4911'] });

    const before = Date.now();
    const { takenAt, ...told } = await poll(server, { timezone: 'Europe/Prague' });

    expect(told).toEqual({
      reporter: 'pakiti-client',
      taggedAt: '2024-07-01T08:00:00.000Z',
      withdrawn: [],
      checkpoint: {
        definitions: [{ id: 'CVE-2023-4911', os: 'Ubuntu 22.04' }],
        ending: [{ id: 'CVE-2023-4911', host: 'web-1' }],
      },
      feed: 'pakiti',
      complete: true,
      warnings: [],
      listsClean: false,
      leavesWhenPatched: true,
      endVerified: true,
      hosts: [
        {
          hostname: 'web-1',
          os: 'Ubuntu 22.04',
          lastReport: '2025-11-21T09:39:37.000Z',
          findings: [
            {
              id: 'CVE-2023-4911',
              tags: ['EGI-Critical'],
              package: 'glibc',
              fixed: '2.35-0ubuntu3.4',
              advisedAt: '2023-10-04T10:00:00.000Z',
              url: 'https://advisories.example.org/?a=1&b=2',
            },
          ],
        },
      ],
    });
    expect(Date.parse(takenAt)).toBeGreaterThanOrEqual(before);
  });

  it('sends each request to Pakiti once, and no requests before the first poll', async () => {
    const server = await pakiti();
    for (const host of ['a', 'b', 'c']) server.report({ host, at: NEWER, cves: ['CVE-2024-6387'] });
    const feed = feedOf(server);
    expect(server.asked).toEqual([]);

    await feed.poll(never);

    expect(server.asked).toEqual([
      '/pakiti/api/hosts.php',
      '/pakiti/api/exportCvesTags.php',
      '/pakiti/api/exportCvesExceptions.php',
      '/pakiti/api/cve.php?cve=CVE-2024-6387&os=Rocky+Linux+9.3',
    ]);
  });

  it('warns about findings that Pakiti omits because of exceptions', async () => {
    const server = await pakiti();
    server.except({ cve: 'CVE-2024-1086', package: 'kernel', reason: 'no user namespaces <here>' });

    expect((await poll(server)).warnings).toEqual([
      'Pakiti omits these findings because of its exceptions: "CVE-2024-1086 in kernel 0:1.0-1: no user namespaces <here>"',
    ]);
  });

  it('logs in to Pakiti with a user name and password', async () => {
    const server = await pakiti({ access: 'basic' });
    const { login, certificate } = server;

    expect(await poll(server, { login, ca: certificate.ca })).toMatchObject({ complete: true });
    await expect(
      poll(server, { login: { ...login, password: 's3cret' }, ca: certificate.ca }),
    ).rejects.toMatchObject({
      name: 'HttpError',
      retryable: false,
      status: 401,
      message: expect.not.stringContaining('s3cret'),
    });
  });

  it('logs in to Pakiti with a client certificate, and suggests configuring one if it is missing', async () => {
    const server = await pakiti({ access: 'certificate' });
    const { certificate } = server;

    expect(await poll(server, { certificate, ca: certificate.ca })).toMatchObject({ complete: true });
    await expect(poll(server, { ca: certificate.ca })).rejects.toMatchObject({
      name: 'HttpError',
      message: expect.stringContaining('client certificate'),
    });
  });

  it('rejects a Pakiti certificate from an unknown CA', async () => {
    const server = await pakiti({ access: 'basic' });

    await expect(poll(server, { login: server.login })).rejects.toMatchObject({ retryable: false });
    expect(server.asked).toEqual([]);
  });

  it('stops polling Pakiti when the poll is aborted', async () => {
    const server = await pakiti();
    const told = new AbortController();
    server.answer(
      'hosts.php',
      list(() => told.abort(new Error('enough'))),
    );

    await expect(feedOf(server).poll(told.signal)).rejects.toThrow('enough');
  });
});

describe('quirks of Pakiti', () => {
  it('fails on the empty HTML page that Pakiti returns when its database is down', async () => {
    const server = await pakiti();
    server.answer('hosts.php', 'database away');

    await expect(poll(server)).rejects.toMatchObject({
      name: 'HttpError',
      retryable: true,
      message: expect.stringMatching(
        /^GET api\/hosts\.php to Pakiti at 127\.0\.0\.1:\d+ returned an empty response, which usually means/,
      ),
    });
  });

  it('fails on an empty CSV response from Pakiti that has no Content-Length', async () => {
    const server = await pakiti();
    server.answer('hosts.php', (_, response) => {
      response.writeHead(200, { 'content-type': 'text/csv; charset=utf-8' });
      response.flushHeaders();
      response.end();
    });

    await expect(poll(server)).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('returned an empty response'),
    });
  });

  it('warns that the list may be cut off if the Pakiti database fails right after returning it', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387'] });
    server.answer('exportCvesTags.php', 'database away');

    const told = await poll(server);

    expect(told).toMatchObject({ complete: false, hosts: [{ hostname: VM }] });
    expect(told.warnings).toEqual([expect.stringMatching(/^the list may be cut off.*an empty response/)]);
  });

  it('accepts a Pakiti list with a header and no rows, which means that no host is vulnerable', async () => {
    expect(await poll(await pakiti())).toMatchObject({ complete: true, hosts: [], warnings: [] });
  });

  it('fails if Pakiti does not know the host group, because Pakiti would return all hosts', async () => {
    const server = await pakiti();
    server.report({ host: VM, site: 'Cloud', at: NEWER, cves: ['CVE-2024-6387'] });

    await expect(poll(server, { hostGroup: 'NOPE' })).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining('no hosts of the host group "NOPE", but 1 row of other groups'),
    });
  });

  it('keeps only the hosts of the configured host group, even if Pakiti returns others', async () => {
    const server = await pakiti();
    server.report({ host: 'web-1', site: 'web & mail', at: NEWER, cves: ['CVE-2024-6387'] });
    server.report({ host: 'ml-1', site: 'ml', at: NEWER, cves: ['CVE-2024-6387'] });
    server.answer(
      'hosts.php',
      list((response) => {
        response.write(
          'EGI-Critical,CVE-2024-6387,"web &amp; mail",web-1,Debian,x86_64,"2025-11-21 09:39:37"\n',
        );
        response.end('EGI-Critical,CVE-2024-6387,ml,ml-1,Debian,x86_64,"2025-11-21 09:39:37"\n');
      }),
    );

    expect((await poll(server, { hostGroup: 'web & mail' })).hosts).toMatchObject([{ hostname: 'web-1' }]);
  });

  it('accepts an empty list for a host group that has no findings', async () => {
    const server = await pakiti();
    server.report({ host: 'web-1', site: 'web', at: NEWER, cves: [] });
    server.report({ host: 'ml-1', site: 'ml', at: NEWER, cves: ['CVE-2024-6387'] });

    expect(await poll(server, { hostGroup: 'web' })).toMatchObject({ complete: true, hosts: [] });
  });

  it('a Pakiti feed no longer lists a host after it has been patched', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387'] });
    expect((await poll(server)).hosts).toHaveLength(1);
    server.report({ host: VM, at: NEWER, cves: [] });

    expect(await poll(server)).toMatchObject({ complete: true, listsClean: false, hosts: [] });
  });

  it('does not send Pakiti the `activity` filter, so that hosts that stopped reporting stay in the list', async () => {
    const server = await pakiti();
    server.report({ host: 'stale-vm', at: OLDER, cves: ['CVE-2024-6387'] });

    expect((await poll(server)).hosts).toMatchObject([
      { hostname: 'stale-vm', lastReport: '2025-10-12T09:39:38.000Z' },
    ]);
    expect(server.asked.join()).not.toContain('activity');
  });

  it('closes no findings if Pakiti has stopped receiving reports', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: new Date(Date.now() - 5 * 86_400_000), cves: ['CVE-2024-6387'] });
    const told = await poll(server, { staleMs: 2 * 86_400_000 });

    expect(told.complete).toBe(false);
    expect(told.warnings).toEqual([
      expect.stringMatching(/^no host has reported since \w{3} \d+ \w{3} \d{4} [\d:]{5} UTC; check /),
    ]);
    expect(await poll(server, { staleMs: 6 * 86_400_000 })).toMatchObject({ complete: true });
  });

  it('omits CVEs without an enabled tag, and uses the tag as the severity', async () => {
    const server = await pakiti();
    server.tag({ cve: 'CVE-2021-3156', tag: 'High', enabled: false });
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387', 'CVE-2021-3156', 'CVE-2026-0001'] });
    const [host] = (await poll(server)).hosts;

    expect(host?.findings.map(({ id, tags }) => [id, tags])).toEqual([['CVE-2024-6387', ['EGI-Critical']]]);
  });

  it('reports a CVE with two Pakiti tags as one finding, and uses the date of the more severe tag, which is listed first', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-1086'] });
    const findingsBy = async (tags?: string[]) => (await poll(server, tags && { tags })).hosts[0]?.findings;

    expect(await findingsBy()).toMatchObject([
      { id: 'CVE-2024-1086', tags: ['Critical', 'EGI-High'], advisedAt: '2024-05-30T08:00:00.000Z' },
    ]);
    expect(await findingsBy(['EGI-High'])).toMatchObject([
      { tags: ['EGI-High', 'Critical'], advisedAt: '2024-04-01T08:00:00.000Z' },
    ]);
  });

  it('decodes HTML entities from the Pakiti database exactly once', async () => {
    const server = await pakiti();
    server.report({ host: 'a&b &lt;', os: 'R&D "OS"', at: NEWER, cves: ['CVE-2024-6387'] });
    server.vulnerable({ cve: 'CVE-2024-6387', os: 'R&D "OS"', package: 'openssh', fixed: '9.8' });

    expect((await poll(server)).hosts).toMatchObject([
      { hostname: 'a&b &lt;', os: 'R&D "OS"', findings: [{ package: 'openssh' }] },
    ]);
  });

  it("reads a quoted CPU architecture that contains a comma as one cell of Pakiti's CSV", async () => {
    const server = await pakiti();
    server.report({ host: VM, arch: 'x86_64, Intel Xeon', at: NEWER, cves: ['CVE-2024-6387'] });

    expect((await poll(server)).hosts).toMatchObject([{ lastReport: '2025-11-21T09:39:37.000Z' }]);
  });

  it('reads the package from the end of a Pakiti CSV line that contains an unquoted comma', async () => {
    const server = await pakiti();
    server.report({ host: VM, os: 'Rocky, "Blue Onyx"', at: NEWER, cves: ['CVE-2024-6387'] });
    server.vulnerable({
      cve: 'CVE-2024-6387',
      os: 'Rocky, "Blue Onyx"',
      package: 'openssh',
      fixed: '0:8.7p1',
    });

    expect((await poll(server)).hosts[0]?.findings).toMatchObject([{ package: 'openssh', fixed: '0:8.7p1' }]);
  });

  it.each([
    { zone: 'UTC', utc: '2025-11-21T09:39:37.000Z' },
    { zone: 'Europe/London', utc: '2025-11-21T09:39:37.000Z' },
    { zone: 'Europe/Prague', utc: '2025-11-21T08:39:37.000Z' },
    { zone: 'America/St_Johns', utc: '2025-11-21T13:09:37.000Z' },
  ])('converts 09:39:37 on a Pakiti server in $zone to $utc', async ({ zone, utc }) => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387'] });

    expect((await poll(server, { timezone: zone })).hosts).toMatchObject([{ lastReport: utc }]);
  });

  it('warns that the time zone may be wrong if reports are dated in the future', async () => {
    const server = await pakiti({ zone: 'Asia/Tokyo' });
    server.report({ host: VM, at: new Date(), cves: ['CVE-2024-6387'] });

    expect((await poll(server)).warnings).toEqual([
      expect.stringContaining('in the future; check `timezone`'),
    ]);
    expect((await poll(server, { timezone: 'Asia/Tokyo' })).warnings).toEqual([]);
  });

  it('uses the newer report if Pakiti lists the same host under two source addresses', async () => {
    const server = await pakiti();
    server.report({
      host: 'vm-ml-01',
      from: '192.0.2.1',
      os: 'Rocky 9.3',
      at: OLDER,
      cves: ['CVE-2024-1086'],
    });
    server.report({
      host: 'VM-ML-01',
      from: '192.0.2.2',
      os: 'Rocky 9.4',
      at: NEWER,
      cves: ['CVE-2024-6387'],
    });

    const { hosts } = await poll(server);

    expect(hosts).toMatchObject([{ os: 'Rocky 9.4', findings: [{ id: 'CVE-2024-6387' }] }]);
  });

  it('keeps a kernel finding while the patched kernel is installed but not yet running', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-1086'] });
    server.vulnerable({
      cve: 'CVE-2024-1086',
      os: 'Rocky Linux 9.3',
      package: 'kernel',
      fixed: '0:5.14.0-427',
    });
    const [host] = (await poll(server)).hosts;

    expect(host?.findings).toMatchObject([{ package: 'kernel', fixed: '0:5.14.0-427' }]);
    expect(host?.findings[0]).not.toHaveProperty('needsReboot');
    expect(host).not.toHaveProperty('rebootRequired');
  });

  it('keeps malicious host names unchanged, but truncates them to the maximum length', async () => {
    const server = await pakiti();
    const names = ['=cmd|calc,"x"\\r\\nBcc: a@b <script>', 'a\r\nBcc: b@c', '../../etc', '__proto__'];
    for (const host of names) server.report({ host, site: '"; drop', at: NEWER, cves: ['CVE-2024-6387'] });

    const { hosts } = await poll(server);

    expect(new Set(hosts.map(({ hostname }) => hostname))).toEqual(new Set(names));
    server.answer(
      'hosts.php',
      list((response) =>
        response.end(`High,CVE-1,Cloud,${'a'.repeat(5000)},Debian,x,"2025-11-21 09:39:37"\n`),
      ),
    );
    expect((await poll(server)).hosts[0]?.hostname).toHaveLength(255);
  });

  it("warns and keeps a finding without its package name if Pakiti's cve.php returns an empty response", async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387'] });
    server.answer('cve.php', 'database away');

    const told = await poll(server);

    expect(told).toMatchObject({ complete: true, hosts: [{ findings: [{ id: 'CVE-2024-6387' }] }] });
    expect(told.warnings).toEqual([expect.stringContaining('the packages of some CVEs are unknown')]);
  });

  it('ignores a response from cve.php that is about another CVE', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387'] });
    server.answer('cve.php', (_, response) =>
      response
        .writeHead(200, { 'content-type': 'text/plain' })
        .end('CVE,Os,Package name,Operator,Package version\nCVE-2024-1086,Rocky Linux 9.3,kernel,<,0:5.14\n'),
    );

    expect((await poll(server)).hosts[0]?.findings[0]).not.toHaveProperty('package');
  });

  it('treats a Pakiti tag with an empty `enabled` element as disabled', async () => {
    const server = await pakiti();
    server.report({ host: VM, at: NEWER, cves: ['CVE-2024-6387'] });
    server.answer('exportCvesTags.php', (_, response) =>
      response
        .writeHead(200, { 'content-type': 'text/xml' })
        .end(
          '<cveTags><cveTag><cveName>CVE-2024-6387</cveName><tagName>EGI-Critical</tagName><enabled/><timestamp>2024-07-01 08:00:00</timestamp></cveTag></cveTags>',
        ),
    );

    expect((await poll(server)).hosts[0]?.findings[0]).not.toHaveProperty('advisedAt');
  });

  it('keeps reading a slow Pakiti response, but fails if it stalls', async () => {
    const server = await pakiti();
    const [begun, opened] = [Promise.withResolvers<ServerResponse>(), { yes: false }];
    server.answer(
      'hosts.php',
      list((response) => begun.resolve(response)),
    );
    const polling = poll(server).finally(() => {
      opened.yes = true;
    });
    const response = await begun.promise;
    response.write(`EGI-Critical,CVE-2024-6387,Cloud,${VM},Debian,x,"2025-11-21 09:39:37"\n`);
    await new Promise(setImmediate);
    expect(opened.yes).toBe(false);
    response.end();
    expect((await polling).hosts).toHaveLength(1);

    server.answer(
      'hosts.php',
      list(() => undefined),
    );
    await expect(poll(server, { silentMs: 1000 })).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining(' was interrupted: no data was received for 1 s'),
    });
    await expect(poll(server, { wholeMs: 50 })).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('the request took longer than 0.05 s'),
    });
  });
});

describe('incomplete responses from Pakiti', () => {
  const ROW = `EGI-Critical,CVE-2024-6387,Cloud,${VM},Debian,x,"2025-11-21 09:39:37"\n`;

  it.each([
    {
      what: 'is cut off in a row',
      body: ROW.slice(0, 40),
      error: { retryable: false, message: expect.stringContaining('of 7 cells') },
    },
    {
      what: 'is cut off at the end of a row',
      body: ROW.trimEnd(),
      error: { retryable: true, message: expect.stringContaining('the last row is cut off') },
    },
    {
      what: 'ends with a PHP error',
      body: `${ROW}<br />\n<b>Fatal error</b>:  Uncaught Error`,
      error: { retryable: false },
    },
    {
      what: 'has an unclosed quote',
      body: `${ROW}High,"CVE`,
      error: { retryable: false },
    },
  ])('fails the poll if the Pakiti list $what', async ({ body, error }) => {
    const server = await pakiti();
    server.answer(
      'hosts.php',
      list((response) => response.end(body)),
    );

    await expect(poll(server)).rejects.toMatchObject({ name: 'HttpError', ...error });
  });

  it('throws a retryable error if the connection to Pakiti drops during the response', async () => {
    const server = await pakiti();
    server.answer(
      'hosts.php',
      list((response) => response.write(ROW, () => response.destroy())),
    );

    await expect(poll(server)).rejects.toMatchObject({ name: 'HttpError', retryable: true });
  });

  it.each([
    { status: 503, type: 'text/plain', body: 'later', retryable: true, words: 'returned 503 with "later"' },
    { status: 302, type: 'text/html', body: '', retryable: false, words: 'returned 302' },
    {
      status: 200,
      type: 'text/html',
      body: '<h1>Sign in</h1>',
      retryable: false,
      words: 'a web page instead of data',
    },
    {
      status: 200,
      type: 'text/csv',
      body: 'a,b\n1,2\n',
      retryable: false,
      words: 'the header lacks tag, cve',
    },
  ])(
    'fails the poll if Pakiti responds with $status $type “$body”',
    async ({ status, type, body, retryable, words }) => {
      const server = await pakiti();
      server.answer('hosts.php', (_, response) =>
        response.writeHead(status, { 'content-type': type }).end(body),
      );

      await expect(poll(server)).rejects.toMatchObject({
        retryable,
        message: expect.stringContaining(words),
      });
    },
  );

  it.each([
    {
      what: 'declares entities',
      xml: '<!DOCTYPE a [<!ENTITY e "boom">]><cveTags><cveTag><cveName>&e;</cveName></cveTag></cveTags>',
      words: 'declares XML entities',
    },
    { what: 'is cut off', xml: '<cveTags><cveTag><cveName>CVE', words: ' is not valid' },
    { what: 'is another document', xml: '<other/>', words: 'the element <cveTags> is missing' },
  ])('marks the poll as incomplete if the export of tags $what', async ({ xml, words }) => {
    const server = await pakiti();
    server.answer('exportCvesTags.php', (_, response) =>
      response.writeHead(200, { 'content-type': 'text/xml' }).end(xml),
    );

    const told = await poll(server);

    expect(told.complete).toBe(false);
    expect(told.warnings.join()).toContain(words);
  });
});

it('decodes all XML entities in a Pakiti export that contains many of them', async () => {
  const server = await pakiti();
  for (let n = 0; n < 3000; n += 1)
    server.tag({ cve: `CVE-2025-${n}`, tag: 'High', reason: 'a & b & c & d' });

  expect(await poll(server)).toMatchObject({ complete: true, warnings: [] });
});

describe('a finding that disappears from the Pakiti list', () => {
  const [cve, os] = ['CVE-2024-6387', 'Rocky Linux 9.3'];
  const ANOTHER_TAG = '<cveTags><cveTag><cveName>CVE-2020-1</cveName><enabled>1</enabled></cveTag></cveTags>';
  const text =
    (body: string): RequestListener =>
    (_, response) =>
      response.end(body);

  /** The second of two polls, between which web loses its finding and `change` happens. */
  async function pollAfter(change: (server: PakitiDouble) => void): Promise<Poll> {
    const server = await pakiti();
    server.vulnerable({ cve, os, package: 'openssh', fixed: '9-1' });
    server.report({ host: 'web', at: OLDER, cves: [cve] });
    const { checkpoint } = await poll(server);
    server.report({ host: 'web', at: NEWER, cves: [] });
    change(server);
    return feedOf(server).poll(never, { open: new Set([cve]), checkpoint });
  }

  it('does not mark a patched finding as withdrawn', async () => {
    expect(await pollAfter(() => {})).toMatchObject({ complete: true, withdrawn: [] });
  });

  it.each<[string, (server: PakitiDouble) => void]>([
    ['lost its tags', (server) => server.answer('exportCvesTags.php', text(ANOTHER_TAG))],
    [
      'lost its definition',
      (server) => server.answer('cve.php', text('CVE,Os,Package name,Operator,Package version\n')),
    ],
    ['got an exception', (server) => server.except({ cve, package: 'openssh', reason: 'mitigated' })],
  ])('marks a finding as withdrawn if its CVE %s in Pakiti', async (_, change) => {
    expect(await pollAfter(change)).toMatchObject({ complete: true, withdrawn: [cve] });
  });

  it('fails the poll if the list is empty because no CVE is tagged', async () => {
    const polled = pollAfter((server) => server.answer('exportCvesTags.php', text('<cveTags/>')));

    await expect(polled).rejects.toThrow('no enabled CVE tags');
  });

  it('marks the poll as incomplete if a separate query still finds a CVE that is missing from the list', async () => {
    const row = `High,${cve},Cloud,web,Rocky,x86_64,"2025-11-21 09:39:37"\n`;
    const cut = list((response) => response.end(response.req.url?.includes('cveName') ? row : ''));

    expect(await pollAfter((server) => server.answer('hosts.php', cut))).toMatchObject({
      complete: false,
      warnings: [expect.stringContaining('the list is cut off')],
    });
  });
});

it.each([
  [['bpftool', 'kernel-cross-headers', 'kernel-rt', 'kernel'], 'kernel'],
  [['curl', 'libcurl'], undefined],
])('if Pakiti lists the affected packages %j, reports the package %s', async (packages, named) => {
  const server = await pakiti();
  const cve = 'CVE-2024-6387';
  server.vulnerable(...packages.map((name) => ({ cve, os: 'Rocky Linux 9.3', package: name, fixed: '1-1' })));
  server.report({ host: 'web', at: NEWER, cves: [cve] });

  const found = (await poll(server)).hosts[0]?.findings[0];

  expect([found?.package, found?.packages]).toEqual([named, packages]);
});

it.each<[string, RequestListener]>([
  [
    'set display_errors = Off',
    list((response) => response.end('<br />\n<b>Deprecated</b>:  Creation of "it"<br />\n')),
  ],
  [
    '/login. Nightshift does not follow redirects',
    (_, response) => response.writeHead(302, { location: '/login?t=secret' }).end(),
  ],
])('explains an unusable Pakiti response with the message: %s', async (why, answer) => {
  const server = await pakiti();
  server.answer('hosts.php', answer);

  await expect(poll(server)).rejects.toThrow(why);
});
