/**
 * Servers that install a kernel every Tuesday by themselves, owners with four habits of rebooting, and the feeds that
 * report on them. It knows when each server was really patched, and imports no rule of the product.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { openPakiti } from '../../../../src/modules/patching/feeds/pakiti/feed.ts';
import { openPrometheusFeed } from '../../../../src/modules/patching/feeds/prometheus/feed.ts';
import type { PatchFeed } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { startPakiti } from './pakiti.ts';

/** Day 0 is a Monday. */
export const timeOn = (day: number, hour: number): number =>
  Date.UTC(2027, 0, 4) + day * DAY_MS + hour * HOUR_MS;

/** It is published on a Saturday. */
export const CRITICAL = { cve: 'CVE-2027-9000', tag: 'EGI-Critical', at: timeOn(19, 6), days: 7 };
const WEEKLY = Array.from({ length: 9 }, (_, week) => ({
  cve: `CVE-2027-100${week}`,
  tag: 'EGI-High',
  at: timeOn(7 * week + 1, 6),
  days: 14,
}));
const KERNELS = [...WEEKLY, CRITICAL];
const HABITS = ['weekly', 'on the day of a mail', 'just in time', 'never'] as const;

export class UpdatingServer {
  readonly name: string;
  readonly owner: string;
  readonly contact: string;
  readonly habit: (typeof HABITS)[number];
  /** Past and planned. */
  readonly #boots = [timeOn(-1, 0)];

  constructor(n: number) {
    this.name = `vm${n}`;
    this.owner = `owner${n}@example.org`;
    this.contact = `contact${n}@example.org`;
    this.habit = HABITS[n % HABITS.length]!;
    // The first server is rebooted three hours before each kernel, so no poll ever sees it patched.
    if (this.habit === 'weekly')
      this.#boots.push(...WEEKLY.map(({ at }) => at - 3 * HOUR_MS + (n % 7) * DAY_MS));
  }

  read(mail: string, now: number): void {
    const deadline = Date.parse(/steps below by (.+)\./.exec(mail)?.[1] ?? '');
    if (Number.isNaN(deadline)) return;
    if (this.habit === 'on the day of a mail') this.#boots.push(now + 5 * HOUR_MS);
    if (this.habit === 'just in time') this.#boots.push(deadline - HOUR_MS);
  }

  bootedAt(now: number): number {
    return Math.max(...this.#boots.filter((at) => at <= now));
  }

  /** The kernels that are installed, but not yet in effect. */
  lacks(now: number): typeof KERNELS {
    return KERNELS.filter(({ at }) => this.bootedAt(now) < at && at <= now);
  }

  isLate(now: number): boolean {
    return this.lacks(now).some(({ at, days }) => now > at + days * DAY_MS);
  }
}

export async function pakitiOver(servers: readonly UpdatingServer[], now: () => Date): Promise<PatchFeed> {
  const pakiti = await startPakiti();
  onTestFinished(() => pakiti.stop());
  const feed = openPakiti('pakiti', { url: pakiti.url, timezone: 'UTC', now });
  pakiti.tag({ cve: 'CVE-2026-1000', tag: 'EGI-High', at: new Date(timeOn(-7, 0)) });
  const untagged = new Set(KERNELS);
  return {
    name: feed.name,
    poll(signal, request) {
      const at = now().getTime() - HOUR_MS;
      for (const kernel of untagged)
        if (kernel.at <= at && untagged.delete(kernel)) pakiti.tag({ ...kernel, at: new Date(kernel.at) });
      for (const server of servers)
        pakiti.report({ host: server.name, at: new Date(at), cves: server.lacks(at).map(({ cve }) => cve) });
      return feed.poll(signal, request);
    },
  };
}

type Metrics = Record<string, [value: number, labels?: object]>;

export function prometheusOver(servers: readonly UpdatingServer[], now: () => Date): Promise<PatchFeed> {
  return servePrometheus(servers, now, metricsOf);
}

export async function servePrometheus<Server extends { readonly name: string }>(
  servers: readonly Server[],
  now: () => Date,
  metricsAt: (server: Server, now: number) => Metrics,
): Promise<PatchFeed> {
  const api = createServer(({ url = '' }, response) => {
    const [metric] = new URL(url, 'http://prometheus').searchParams.get('query')!.split('{');
    const at = now().getTime();
    const result = servers.flatMap((server) => {
      const [value, labels] = metricsAt(server, at)[metric!] ?? [];
      return value === undefined
        ? []
        : { metric: { instance_id: server.name, ...labels }, value: [at / 1000, `${value}`] };
    });
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ status: 'success', data: { resultType: 'vector', result } }));
  });
  await once(api.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void api.close());
  return openPrometheusFeed('pakiti', {
    url: `http://127.0.0.1:${(api.address() as AddressInfo).port}`,
    targets: {},
    labels: { serverId: 'instance_id', host: 'instance_name', address: 'instance' },
    securityOrigins: { apt: [], yum: ['*'] },
    now,
  });
}

function metricsOf(server: UpdatingServer, now: number): Metrics {
  const build = KERNELS.filter(({ at }) => at <= server.bootedAt(now)).length;
  return {
    up: [1],
    node_reboot_required: [server.lacks(now).length > 0 ? 1 : 0],
    node_uname_info: [1, { release: `5.14.0-611.${5 + build}.1.el9_7.x86_64` }],
    node_boot_time_seconds: [server.bootedAt(now) / 1000],
    node_textfile_mtime_seconds: [now / 1000 - 600, { file: 'yum.prom' }],
  };
}
