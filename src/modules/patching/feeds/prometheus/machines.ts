/** Groups Prometheus series by machine, with pending updates and reboots. */
import { isIP } from 'node:net';
import { z } from 'zod';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ReportedHost } from '../../polls/patch-feed.ts';
import { bounded } from '../parse-feed-values.ts';

export interface MachineLabels {
  /** Names of the labels that identify a machine. */
  readonly labels: {
    readonly serverId: string;
    readonly host: string;
    /** `172.16.105.23:9100`. Values that are not IP addresses are ignored. */
    readonly address: string;
    /** The id of the project, not its name. */
    readonly projectId?: string | undefined;
  };
  /** Package origins whose updates are security updates; `*` is a wildcard. */
  readonly securityOrigins: { readonly apt: readonly string[]; readonly yum: readonly string[] };
}

export const METRICS = {
  up: 'up',
  apt: 'apt_upgrades_pending',
  /** Every version of apt's collector writes this, whereas that of Debian 13 omits its count if nothing is pending. */
  aptHasRun: 'apt_autoremove_pending',
  yum: 'yum_upgrades_pending',
  reboot: 'node_reboot_required',
  lists: 'apt_package_cache_timestamp_seconds',
  files: 'node_textfile_mtime_seconds',
  uname: 'node_uname_info',
  boot: 'node_boot_time_seconds',
} as const;

/** One series: its labels and its value. */
export const Series = z.object({
  metric: z.record(z.string(), z.string()),
  value: z.tuple([z.number(), z.string()]),
});
export type Series = z.output<typeof Series>;

/** Higher counts are cut to this value. */
export const MAX_UPDATES = 100_000;
/** Maximum length of an origin. */
const MAX_ORIGIN = 1000;
/** The files of the collectors of updates, such as `apt.prom`. Other files may be written only once. */
const COLLECTOR_FILE = /(?:^|\/)(?:apt|yum|dnf)(?:[_-]\w{1,40})?\.prom$/;

/** One machine, which may have several targets. */
export interface ScrapedMachine {
  readonly host: Omit<ReportedHost, 'findings'>;
  isUp: boolean;
  /** By collector, because each one reports all updates of the machine. */
  readonly updates: Map<string, number>;
  rebootRequired: boolean | undefined;
  /** When its package lists were refreshed, and when the collector last counted its updates. */
  listsAt?: EpochMs;
  collectedAt?: EpochMs;
  bootedAt?: EpochMs;
  kernel?: string;
}

/** All machines that are up or still have other metrics. */
export function machinesOf(
  seriesOf: (metric: keyof typeof METRICS) => readonly Series[],
  { labels, securityOrigins }: MachineLabels,
): ScrapedMachine[] {
  const machines = new Map<string, ScrapedMachine>();
  const machineOf = ({ metric }: Series): ScrapedMachine => {
    const host = identify(metric, labels);
    const key = (host.serverId ?? host.hostname ?? metric['instance'] ?? '').toLowerCase();
    const known = machines.get(key);
    if (known !== undefined) return known;
    const machine = { host, isUp: false, updates: new Map<string, number>(), rebootRequired: undefined };
    machines.set(key, machine);
    return machine;
  };
  for (const each of seriesOf('up')) if (each.value[1] === '1') machineOf(each).isUp = true;
  for (const each of seriesOf('aptHasRun')) machineOf(each).updates.set(collectorOf(each, 'apt'), 0);
  for (const kind of ['apt', 'yum'] as const)
    for (const each of seriesOf(kind)) {
      const { metric, value } = each;
      const { updates } = machineOf(each);
      const collector = collectorOf(each, kind);
      const isSecurity = securityOrigins[kind].some((glob) =>
        matchesWildcard((metric['origin'] ?? '').slice(0, MAX_ORIGIN), glob),
      );
      updates.set(collector, (updates.get(collector) ?? 0) + (isSecurity ? countOf(value[1]) : 0));
    }
  for (const each of seriesOf('reboot')) {
    const machine = machineOf(each);
    machine.rebootRequired = machine.rebootRequired === true || countOf(each.value[1]) > 0;
  }
  for (const each of seriesOf('uname')) machineOf(each).kernel = bounded(each.metric['release']);
  const collected = seriesOf('files').filter(({ metric }) => COLLECTOR_FILE.test(metric['file'] ?? ''));
  for (const [field, times] of [
    ['listsAt', seriesOf('lists')],
    ['collectedAt', collected],
    ['bootedAt', seriesOf('boot')],
  ] as const)
    for (const each of times) {
      const machine = machineOf(each);
      const at = Number(each.value[1]) * 1000;
      // Some versions of the collector write 0 on healthy machines.
      if (at > (machine[field] ?? 0)) machine[field] = at;
    }
  return [...machines.values()];
}

function collectorOf({ metric }: Series, kind: 'apt' | 'yum'): string {
  return `${metric['job']} ${metric['instance']} ${kind}`;
}

function identify(metric: Series['metric'], labels: MachineLabels['labels']): Omit<ReportedHost, 'findings'> {
  const serverId = bounded(metric[labels.serverId]);
  const hostname = bounded(metric[labels.host]);
  const address = addressIn(metric[labels.address]);
  const projectId = labels.projectId === undefined ? undefined : bounded(metric[labels.projectId]);
  return {
    ...(hostname !== undefined && { hostname }),
    ...(address !== undefined && { addresses: [address] }),
    ...(serverId !== undefined && { serverId }),
    ...(projectId !== undefined && { projectId }),
  };
}

/** Invalid values such as NaN count as 0. */
function countOf(value: string): number {
  if (value === '+Inf') return MAX_UPDATES;
  const count = Number(value);
  return Number.isFinite(count) && count > 0 ? Math.ceil(count) : 0;
}

/** `172.16.1.5:9100`, `[2001:db8::1]:9100`, or without a port. */
function addressIn(text = ''): string | undefined {
  const [, bracketed, plain] = /^(?:\[([^\]]+)\]|([^:]+))(?::\d+)?$/.exec(text) ?? [];
  return [bracketed, plain, text].find((each) => each !== undefined && isIP(each) !== 0);
}
