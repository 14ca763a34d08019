/** Decides from the readings of the health checks whether the cloud can spare another hypervisor. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { mayBeSameHost } from '../../../../common/names.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { lastWords } from '../../../../core/hosts/host.ts';
import type { OpenAlert, Sample } from '../../../../core/monitoring/monitoring.ts';
import type { CloudHealth } from '../../../openstack/fleet/cloud.ts';

/** A reading could not be taken. Its check then fails. */
export type Unanswered = { readonly trouble: string };

/** The faults that already existed when the campaign began. They do not fail a health check. Journals store this. */
export type Baseline = {
  /** Ids of servers. */
  readonly errorServers: readonly string[];
  /** `nova-compute on cmp3`, `neutron-dhcp-agent on cmp3`. */
  readonly downServices: readonly string[];
};

/** What is known about the hosts of the services that are down. It is read anew for each check. */
interface ServiceExceptions {
  /** These services have failed since Nightshift rebooted their host. They fail the check, whatever its limit. */
  readonly downSinceReboot: readonly string[];
  /** No service on these hosts fails the check. */
  readonly ignoredHosts: readonly string[];
}

const NO_EXCEPTIONS: ServiceExceptions = { downSinceReboot: [], ignoredHosts: [] };

export const NOTHING_WRONG: Baseline = { errorServers: [], downServices: [] };

/** Limits for OpenStack's own checks. False switches a check off. */
export interface CloudLimits {
  /** How many more servers than at the start may be in ERROR. */
  readonly errorServers: number | false;
  /** How many more Nova services and Neutron agents than at the start may be down. */
  readonly services: number | false;
  readonly apiSeconds: number | false;
}

/** Exclusive bounds for a value. */
export interface Bounds {
  readonly below?: number;
  readonly above?: number;
}

/** The answers for all checks, read at the same time. Checks that are switched off are absent. */
export interface Readings {
  readonly cloud?: { readonly health: CloudHealth; readonly tookMs: number } | Unanswered;
  readonly queries?: readonly { name: string; bounds: Bounds; answer: readonly Sample[] | Unanswered }[];
  readonly commands?: readonly { name: string; answer: CommandResult | Unanswered }[];
  readonly alerts?: readonly OpenAlert[] | Unanswered;
}

export type HealthResult = {
  readonly name: string;
  readonly passed: boolean;
  readonly finding: string;
  /** The faulty servers or services to ask about while waiting for a failed check to pass. */
  readonly faults?: Partial<CloudHealth>;
};

const MAX_SHOWN = 3;
/** A check cannot pass before the faults beyond its limit have ended, so it is enough to watch a few of those. */
const EXTRA_FAULTS_TO_WATCH = 3;

export function toBaseline({ errors, down }: CloudHealth): Baseline {
  return { errorServers: errors.map(({ id }) => id), downServices: down };
}

/** Splits `nova-compute on cmp3`. */
export function parseService(service: string): { readonly binary: string; readonly host: string } {
  const [binary = '', host = ''] = service.split(' on ');
  return { binary, host };
}

/** One result for each reading. */
export function evaluateHealthChecks(
  { cloud, queries = [], commands = [], alerts }: Readings,
  limits: CloudLimits,
  baseline: Baseline,
  exceptions = NO_EXCEPTIONS,
): readonly HealthResult[] {
  return [
    ...(cloud === undefined ? [] : evaluateCloud(cloud, limits, baseline, exceptions)),
    ...queries.map(({ name, bounds, answer }) => evaluateQuery(name, bounds, answer)),
    ...commands.map(({ name, answer }) => evaluateCommand(name, answer)),
    ...(alerts === undefined ? [] : [evaluateAlerts(alerts)]),
  ];
}

/** All failed checks with their explanations; undefined when all have passed. */
export function describeFailedHealthChecks(results: readonly HealthResult[]): string | undefined {
  const failures = results
    .filter(({ passed }) => !passed)
    .map(({ name, finding }) => joinClauses(`the health check "${name}" failed`, finding));
  return failures.length === 0 ? undefined : joinClauses(...failures);
}

/** The faults to ask about while waiting for the failed checks to pass. */
export function collectFaults(results: readonly HealthResult[]): CloudHealth {
  return {
    errors: results.flatMap(({ faults }) => faults?.errors ?? []),
    down: results.flatMap(({ faults }) => faults?.down ?? []),
  };
}

function evaluateCloud(
  cloud: NonNullable<Readings['cloud']>,
  { errorServers, services, apiSeconds }: CloudLimits,
  baseline: Baseline,
  exceptions: ServiceExceptions,
): HealthResult[] {
  if ('trouble' in cloud) return [{ name: 'OpenStack', passed: false, finding: cloud.trouble }];
  const { health, tookMs } = cloud;
  const results: HealthResult[] = [];
  if (errorServers !== false) results.push(evaluateErrorServers(health, errorServers, baseline));
  if (services !== false) results.push(evaluateServices(health, services, baseline, exceptions));
  if (apiSeconds !== false) results.push(evaluateLatency(tookMs, apiSeconds));
  return results;
}

function evaluateErrorServers({ errors }: CloudHealth, allowed: number, baseline: Baseline): HealthResult {
  const known = new Set(baseline.errorServers);
  const newErrors = errors.filter(({ id }) => !known.has(id));
  const result = evaluateNewFaults('ERROR servers', newErrors.map(formatError), allowed);
  return withFaults(result, { errors: newErrors.slice(0, allowed + EXTRA_FAULTS_TO_WATCH) });
}

function evaluateServices(
  { down }: CloudHealth,
  allowed: number,
  baseline: Baseline,
  { downSinceReboot, ignoredHosts }: ServiceExceptions,
): HealthResult {
  const isIgnored = (service: string) =>
    ignoredHosts.some((name) => mayBeSameHost(name, parseService(service).host));
  const newlyDown = down.filter((service) => !baseline.downServices.includes(service) && !isIgnored(service));
  const afterReboot = newlyDown.filter((service) => downSinceReboot.includes(service));
  const byLimit = evaluateNewFaults('down services and agents', newlyDown, allowed);
  const result =
    afterReboot.length === 0
      ? byLimit
      : { ...byLimit, passed: false, finding: describeDownSinceReboot(afterReboot) };
  const afterRebootFirst = [...new Set([...afterReboot, ...newlyDown])];
  return withFaults(result, { down: afterRebootFirst.slice(0, allowed + EXTRA_FAULTS_TO_WATCH) });
}

function describeDownSinceReboot(services: readonly string[]): string {
  const failed = `${formatList(services, MAX_SHOWN)} ${services.length === 1 ? 'has' : 'have'} failed since a reboot into a new kernel`;
  return joinClauses(failed, 'To continue, repair the host, or claim it if the kernel is not the cause');
}

function withFaults(result: HealthResult, faults: Partial<CloudHealth>): HealthResult {
  return result.passed ? result : { ...result, faults };
}

function evaluateNewFaults(name: string, newFaults: readonly string[], allowed: number): HealthResult {
  if (newFaults.length === 0) return { name, passed: true, finding: 'no new ones since the start' };
  const limit = allowed === 0 ? '' : `. The limit is ${allowed}`;
  const finding = `${formatCount(newFaults.length, 'is', 'are')} new since the start: ${formatList(newFaults, MAX_SHOWN)}${limit}`;
  return { name, passed: newFaults.length <= allowed, finding };
}

function evaluateLatency(tookMs: number, apiSeconds: number): HealthResult {
  const finding = `OpenStack answered in ${(tookMs / 1000).toFixed(1)} s, and the limit is ${apiSeconds} s`;
  return { name: 'API latency', passed: tookMs <= apiSeconds * 1000, finding };
}

/** Every series must be within the bounds. A query without any result fails. */
function evaluateQuery(name: string, bounds: Bounds, answer: readonly Sample[] | Unanswered): HealthResult {
  if ('trouble' in answer) return { name, passed: false, finding: answer.trouble };
  if (answer.length === 0) return { name, passed: false, finding: 'Prometheus returned no series' };
  const wanted = formatBounds(bounds);
  const outOfBounds = answer.filter(({ value }) => !isInside(value, bounds));
  if (outOfBounds.length === 0) {
    const finding = `${formatList(answer.map(formatSample), MAX_SHOWN)}, ${wanted} as required`;
    return { name, passed: true, finding };
  }
  return {
    name,
    passed: false,
    finding: `the result was ${formatList(outOfBounds.map(formatSample), MAX_SHOWN)}, but must be ${wanted}`,
  };
}

/** NaN is never within bounds. */
function isInside(value: number, { below, above }: Bounds): boolean {
  return (
    !Number.isNaN(value) && (below === undefined || value < below) && (above === undefined || value > above)
  );
}

/** The last line of output explains the result, as with `ceph osd ok-to-stop`. */
function evaluateCommand(name: string, answer: CommandResult | Unanswered): HealthResult {
  if ('trouble' in answer) return { name, passed: false, finding: answer.trouble };
  const lastLine = lastWords(answer);
  if (answer.exit === 0) return { name, passed: true, finding: lastLine ?? 'exit 0' };
  return {
    name,
    passed: false,
    finding: quoteReason(`the command exited with ${answer.exit}`, lastLine ?? ''),
  };
}

function evaluateAlerts(alerts: readonly OpenAlert[] | Unanswered): HealthResult {
  const name = 'open alerts';
  if ('trouble' in alerts) return { name, passed: false, finding: alerts.trouble };
  if (alerts.length === 0) return { name, passed: true, finding: 'none' };
  const alertNames = alerts.map(({ name, labels }) =>
    [name, labels['instance']].filter(Boolean).join(' on '),
  );
  return {
    name,
    passed: false,
    finding: `${formatCount(alerts.length, 'alert is', 'alerts are')} firing: ${formatList(alertNames, MAX_SHOWN)}`,
  };
}

function formatError(server: CloudHealth['errors'][number]): string {
  return `${server.name} on ${server.hypervisor}`;
}

function formatSample({ labels, value }: Sample): string {
  const parts = Object.entries(labels).map(([label, text]) => `${label}=${text}`);
  return parts.length === 0 ? String(value) : `${value} (${parts.join(', ')})`;
}

function formatBounds({ below, above }: Bounds): string {
  return [above === undefined ? '' : `above ${above}`, below === undefined ? '' : `below ${below}`]
    .filter(Boolean)
    .join(' and ');
}
