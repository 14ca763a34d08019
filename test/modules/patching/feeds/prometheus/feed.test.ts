/** Pending security updates read from Prometheus metrics. A machine without data never counts as clean. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import {
  openPrometheusFeed,
  type PrometheusFeedSettings,
} from '../../../../../src/modules/patching/feeds/prometheus/feed.ts';

const APT = 'apt_upgrades_pending';
const AUTOREMOVE = 'apt_autoremove_pending';
const YUM = 'yum_upgrades_pending';
const REBOOT = 'node_reboot_required';
const LISTS = 'apt_package_cache_timestamp_seconds';
const FILES = 'node_textfile_mtime_seconds';
const UNAME = 'node_uname_info';
const BOOT = 'node_boot_time_seconds';
const SECURITY = 'Debian:bookworm-security/oldstable-security';
const MIXED = 'Ubuntu:22.04/jammy-security,Ubuntu:22.04/jammy-updates';
const PLAIN = 'Debian:bookworm/oldstable';
const never = new AbortController().signal;

interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

type Metrics = Readonly<Record<string, readonly Series[]>>;

/** One series of a target `vm1`, `vm2`, … */
function of(machine: string, value: string, more: Record<string, string> = {}): Series {
  const labels = {
    job: 'vms',
    instance: `${machine}:9100`,
    instance_id: `id-${machine}`,
    instance_name: machine,
  };
  return { metric: { ...labels, ...more }, value: [1_795_253_642.492, value] };
}

const servers: Server[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    server.close();
    await once(server, 'close');
  }
});

/** Responds like Prometheus, or with `status` and `body`. */
async function prometheus(metrics: Metrics, instead: { status?: number; body?: object } = {}) {
  const asked: URLSearchParams[] = [];
  const server = createServer(({ url = '' }, response) => {
    const query = new URL(url, 'http://prometheus').searchParams;
    asked.push(query);
    const result = metrics[query.get('query')?.replace(/\{.*/, '') ?? ''] ?? [];
    const answer = { status: 'success', data: { resultType: 'vector', result }, ...instead.body };
    response
      .writeHead(instead.status ?? 200, { 'content-type': 'application/json' })
      .end(JSON.stringify(answer));
  });
  servers.push(server);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const settings: PrometheusFeedSettings = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    targets: { job: 'vms' },
    labels: { serverId: 'instance_id', host: 'instance_name', address: 'instance' },
    securityOrigins: { apt: ['*-security*'], yum: ['*'] },
  };
  return {
    asked,
    poll: (more: Partial<PrometheusFeedSettings> = {}) =>
      openPrometheusFeed('exporters', { ...settings, ...more }).poll(never),
  };
}

describe('polling Prometheus', () => {
  const [OLD, OLDER] = ['1780000000', '1770000000'];
  const dateOf = (seconds: string): string => new Date(Number(seconds) * 1000).toISOString();

  it.each([
    ['old package lists', OLD, undefined, dateOf(OLD)],
    [
      'a collector that has stopped',
      OLD,
      ['/var/lib/prometheus/node-exporter/apt.prom', OLDER],
      dateOf(OLDER),
    ],
    ['lists whose time is 0', '0', undefined, undefined],
    [
      'an old file of another collector',
      'NaN',
      ['/var/lib/prometheus/node-exporter/role.prom', OLDER],
      undefined,
    ],
  ] as const)('dates the report of a machine with %s', async (_, listsAt, file, expected) => {
    const { poll } = await prometheus({
      up: [of('vm1', '1')],
      [APT]: [of('vm1', '0', { origin: '' })],
      [LISTS]: [of('vm1', listsAt)],
      [FILES]: file === undefined ? [] : [of('vm1', file[1], { file: file[0] })],
    });

    const { hosts, takenAt } = await poll();

    expect(hosts).toMatchObject([{ lastReport: expected ?? takenAt }]);
  });

  it('reads the number of pending security updates, and whether a reboot is required, from Prometheus', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1'), of('vm2', '1')],
      [APT]: [
        of('vm1', '8', { origin: SECURITY, arch: 'all' }),
        of('vm1', '46', { origin: SECURITY, arch: 'amd64' }),
        of('vm1', '33', { origin: PLAIN, arch: 'amd64' }),
        of('vm2', '12', { origin: MIXED, arch: 'amd64' }),
      ],
      [REBOOT]: [of('vm1', '0'), of('vm2', '1')],
    });

    const { takenAt, hosts, ...told } = await poll();

    expect(told).toEqual({
      feed: 'exporters',
      complete: true,
      countsOnly: true,
      endVerified: true,
      warnings: [],
      listsClean: true,
    });
    expect(hosts).toEqual([
      {
        hostname: 'vm1',
        serverId: 'id-vm1',
        lastReport: takenAt,
        findings: [],
        rebootRequired: false,
        securityUpdates: 54,
      },
      {
        hostname: 'vm2',
        serverId: 'id-vm2',
        lastReport: takenAt,
        findings: [],
        rebootRequired: true,
        securityUpdates: 12,
      },
    ]);
  });

  it('queries all configured Prometheus targets for the same point in time', async () => {
    const { poll, asked } = await prometheus({ up: [of('vm1', '1')], [REBOOT]: [of('vm1', '0')] });
    const { takenAt } = await poll({ targets: { job: 'vms|more', site: 'a"b\\d' } });

    expect(asked.map((query) => query.get('query'))).toEqual(
      ['up', APT, AUTOREMOVE, YUM, REBOOT, LISTS, FILES, UNAME, BOOT].map(
        (metric) => `${metric}{job=~"vms|more",site=~"a\\"b\\\\d"}`,
      ),
    );
    expect(new Set(asked.map((query) => query.get('time')))).toEqual(new Set([takenAt]));
  });

  it('counts pending yum updates from the configured origins, or from all origins by default', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1')],
      [YUM]: [of('vm1', '9', { origin: 'appstream' }), of('vm1', '4', { origin: 'baseos' })],
    });

    expect((await poll()).hosts).toMatchObject([{ securityUpdates: 13 }]);
    expect((await poll({ securityOrigins: { apt: [], yum: ['base*'] } })).hosts).toMatchObject([
      { securityUpdates: 4 },
    ]);
  });

  it('lists a host once, even if two exporters report it', async () => {
    const second = { instance: 'vm1:9200' };
    const { poll } = await prometheus({
      up: [of('vm1', '1'), of('vm1', '1', second)],
      [APT]: [of('vm1', '3', { origin: SECURITY }), of('vm1', '3', { origin: SECURITY, ...second })],
      [REBOOT]: [of('vm1', '1'), of('vm1', '0', second)],
    });

    expect((await poll()).hosts).toMatchObject([{ securityUpdates: 3, rebootRequired: true }]);
  });

  it.each([
    { instance: '172.16.105.23:9100', addresses: ['172.16.105.23'] },
    { instance: '[2001:db8::1]:9100', addresses: ['2001:db8::1'] },
    { instance: '2001:db8::1', addresses: ['2001:db8::1'] },
    { instance: 'web-1.example.org:9100', addresses: undefined },
  ])('extracts $addresses from the instance label $instance', async ({ instance, addresses }) => {
    const { poll } = await prometheus({
      up: [of('vm1', '1', { instance })],
      [REBOOT]: [of('vm1', '0', { instance })],
    });

    expect((await poll()).hosts[0]?.addresses).toEqual(addresses);
  });

  it('reads the project ID from the configured Prometheus label', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1', { project_id: 'p1' })],
      [REBOOT]: [of('vm1', '0', { project_id: 'p1' })],
    });
    const labels = { serverId: 'none', host: 'instance_name', address: 'instance', projectId: 'project_id' };

    expect((await poll({ labels })).hosts).toMatchObject([{ hostname: 'vm1', projectId: 'p1' }]);
  });
});

describe('quirks of Prometheus', () => {
  it('treats an update series without an origin as having no pending updates', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1')],
      [APT]: [of('vm1', '0', { origin: '', arch: '' })],
    });

    expect((await poll()).hosts).toMatchObject([{ securityUpdates: 0 }]);
  });

  it('takes a missing count for 0 only if the collector of apt has run', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1'), of('vm2', '1'), of('vm3', '1')],
      [APT]: [of('vm1', '3', { origin: SECURITY })],
      [AUTOREMOVE]: [of('vm1', '7'), of('vm2', '7')],
      [REBOOT]: [of('vm3', '0')],
    });

    expect((await poll()).hosts.map((host) => host.securityUpdates)).toEqual([3, 0, undefined]);
  });

  it('does not treat a host as patched if it is up but has no update metrics', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1'), of('vm\n2', '1')],
      [APT]: [of('vm1', '0', { origin: '' })],
    });
    const told = await poll();

    expect(told.hosts.map(({ hostname }) => hostname)).toEqual(['vm1']);
    expect(told.complete).toBe(true);
    expect(told.warnings).toEqual([
      '1 machine is up but has no metrics about updates or reboots, which counts as not reporting: "vm\\n2"',
    ]);
  });

  it('omits a Prometheus target that is down, even if its last series still exist', async () => {
    const { poll } = await prometheus({
      up: [of('vm1', '1'), of('vm2', '0')],
      [APT]: [of('vm1', '1', { origin: SECURITY }), of('vm2', '0', { origin: '' })],
    });

    expect((await poll()).hosts.map(({ hostname }) => hostname)).toEqual(['vm1']);
  });

  it.each<{ what: string; metrics: Record<string, Series[]>; words: string; retryable: boolean }>([
    {
      what: 'no target matches',
      metrics: {},
      words: 'has no target that matches `targets` ("job=vms")',
      retryable: false,
    },
    {
      what: 'every target is down',
      metrics: { up: [of('vm1', '0'), of('vm2', '0')] },
      words: 'cannot reach any of 2 targets',
      retryable: true,
    },
    {
      what: 'no host has a metrics collector',
      metrics: { up: [of('vm1', '1'), of('vm2', '1')] },
      words: '2 machines are up, but none has metrics about updates',
      retryable: false,
    },
  ])(
    'fails the poll if $what, instead of treating all hosts as not reporting',
    async ({ metrics, words, retryable }) => {
      const { poll } = await prometheus(metrics);

      await expect(poll()).rejects.toMatchObject({ retryable, message: expect.stringContaining(words) });
    },
  );

  it('marks the poll as incomplete if the Prometheus response has warnings', async () => {
    const metrics = { up: [of('vm1', '1')], [REBOOT]: [of('vm1', '0')] };
    const { poll } = await prometheus(metrics, { body: { warnings: ['store-2: deadline exceeded'] } });
    const told = await poll();

    expect(told).toMatchObject({ complete: false, hosts: [{ hostname: 'vm1' }] });
    expect(told.warnings).toEqual(['Prometheus returned a warning: "store-2: deadline exceeded"']);
  });

  it.each([
    { status: 422, retryable: false, words: 'returned 422' },
    { status: 503, retryable: true, words: 'returned 503' },
    { status: 200, retryable: false, words: 'an unexpected response (status' },
  ])(
    'fails the poll if Prometheus returns an error with HTTP status $status',
    async ({ status, retryable, words }) => {
      const body = { status: 'error', errorType: 'execution', error: 'query timed out' };
      const { poll } = await prometheus({ up: [of('vm1', '1')] }, { status, body });

      await expect(poll()).rejects.toMatchObject({
        name: 'HttpError',
        retryable,
        message: expect.stringContaining(words),
      });
    },
  );

  it.each([
    { value: 'NaN', count: 0 },
    { value: '-3', count: 0 },
    { value: '0.5', count: 1 },
    { value: '+Inf', count: 100_000 },
    { value: '1e300', count: 100_000 },
  ])('reads the implausible metric value $value as $count pending updates', async ({ value, count }) => {
    const { poll } = await prometheus({
      up: [of('vm1', '1')],
      [APT]: [of('vm1', value, { origin: SECURITY })],
    });

    expect((await poll()).hosts).toMatchObject([{ securityUpdates: count }]);
  });
});

it.each([
  ['before', '1000', '6.8.0-51-generic'],
  ['after', '3000', undefined],
])(
  'knows which kernel a flag is about if the machine booted %s the collector ran',
  async (_, bootedAt, kernel) => {
    const { poll } = await prometheus({
      up: [of('vm1', '1')],
      [REBOOT]: [of('vm1', '1')],
      [FILES]: [of('vm1', '2000', { file: 'apt.prom' })],
      [UNAME]: [of('vm1', '1', { release: '6.8.0-51-generic' })],
      [BOOT]: [of('vm1', bootedAt)],
    });

    expect((await poll()).hosts.map((host) => host.kernel)).toEqual([kernel]);
  },
);
