/** Patch feed from Prometheus: pending updates and reboots of monitored machines. Implements the `PatchFeed` port. */
import { z } from 'zod';
import { formatCount, formatList } from '../../../../common/format.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';
import { HttpError } from '../../../../core/http-client/error.ts';
import { type CallApi, type JsonApiSettings, openJsonApi } from '../../../../core/http-client/json-api.ts';
import type { PatchFeed, Poll, ReportedHost } from '../../polls/patch-feed.ts';
import {
  MAX_UPDATES,
  type MachineLabels,
  METRICS,
  machinesOf,
  type ScrapedMachine,
  Series,
} from './machines.ts';

export interface PrometheusFeedSettings extends JsonApiSettings, MachineLabels {
  /** Selects the machines among the targets: label → regular expression for the whole value. */
  readonly targets: Readonly<Record<string, string>>;
  /** Default: the system clock. */
  readonly now?: (() => Date) | undefined;
}

const QueryResponse = z.object({
  status: z.literal('success'),
  warnings: z.array(z.string()).default([]),
  data: z.object({ resultType: z.literal('vector'), result: z.array(Series) }),
});

/** Queries over a whole cloud take a while. */
const TIMEOUT_MS = 120_000;

/**
 * Lists machines that are up and have metrics about updates or reboots, even if nothing is pending. Others are not in the
 * poll, because nothing is known about them. Sends no request before the first poll.
 * @throws HttpError if a poll fails, or no machine has these metrics
 */
export function openPrometheusFeed(name: string, settings: PrometheusFeedSettings): PatchFeed {
  const ask = openJsonApi('Prometheus', { timeoutMs: TIMEOUT_MS, ...settings });
  return {
    name,
    async poll(signal) {
      const takenAt = (settings.now?.() ?? new Date()).toISOString();
      const answers = await askAll(ask, settings, { takenAt, signal });
      const machines = machinesOf((metric) => answers[metric].data.result, settings);
      const warnings = Object.values(answers).flatMap((answer) => answer.warnings);
      const { up, silent, hosts } = splitByMetrics(machines, takenAt);
      assertNotEmpty(settings, { targets: answers.up.data.result.length, up, hosts: hosts.length });
      return {
        feed: name,
        takenAt,
        complete: warnings.length === 0,
        warnings: [
          ...new Set(warnings.map((warning) => `Prometheus returned a warning: ${quoteValue(warning)}`)),
          ...formatSilent(silent),
        ],
        listsClean: true,
        countsOnly: true,
        endVerified: true,
        hosts,
      } satisfies Poll;
    },
  };
}

type QueryResponses = Record<keyof typeof METRICS, z.output<typeof QueryResponse>>;

/** Runs all queries for the same point in time. */
async function askAll(
  ask: CallApi,
  { targets }: PrometheusFeedSettings,
  { takenAt, signal }: { takenAt: string; signal: AbortSignal },
): Promise<QueryResponses> {
  const matchers = Object.entries(targets).map(([label, value]) => `${label}=~${JSON.stringify(value)}`);
  const answers: Partial<QueryResponses> = {};
  for (const [key, metric] of Object.entries(METRICS)) {
    answers[key as keyof QueryResponses] = await ask({
      method: 'GET',
      path: '/api/v1/query',
      query: [
        ['query', `${metric}{${matchers.join()}}`],
        ['time', takenAt],
      ],
      answer: QueryResponse,
      signal,
    });
  }
  return answers as QueryResponses;
}

/** Splits the machines that are up into those with metrics (`hosts`) and those without (`silent`). */
function splitByMetrics(machines: readonly ScrapedMachine[], takenAt: string) {
  const up = machines.filter(({ isUp }) => isUp);
  const hasMetrics = ({ updates, rebootRequired }: ScrapedMachine) =>
    updates.size > 0 || rebootRequired !== undefined;
  const hosts = up.filter(hasMetrics).map(
    ({
      host,
      updates,
      rebootRequired,
      kernel,
      bootedAt = 0,
      listsAt = Infinity,
      collectedAt = Infinity,
    }): ReportedHost => ({
      ...host,
      // An exporter serves its last figures for ever, so they are only as new as what they were made from.
      lastReport: new Date(Math.min(Date.parse(takenAt), listsAt, collectedAt)).toISOString(),
      findings: [],
      ...(rebootRequired !== undefined && { rebootRequired }),
      // Until the collector has run again, its flag is still about the previous kernel.
      ...(kernel !== undefined && bootedAt <= collectedAt && { kernel }),
      ...(updates.size > 0 && { securityUpdates: Math.min(MAX_UPDATES, Math.max(...updates.values())) }),
    }),
  );
  return { up: up.length, silent: up.filter((each) => !hasMetrics(each)), hosts };
}

/** Throws if no machine can be read: an empty poll would say that all machines have fallen silent. */
function assertNotEmpty(
  { url, targets }: PrometheusFeedSettings,
  { targets: count, up, hosts }: { targets: number; up: number; hosts: number },
): void {
  const at = `Prometheus at ${new URL(url).host}`;
  const chosen =
    Object.keys(targets).length === 0
      ? ''
      : ` that matches \`targets\` (${quoteValue(formatMatchers(targets))})`;
  if (count === 0) throw new HttpError(`${at} has no target${chosen}`, { retryable: false });
  if (up === 0) {
    const why = `${at} cannot reach any of ${formatCount(count, 'target')}; check the network between Prometheus and the targets`;
    throw new HttpError(why, { retryable: true });
  }
  if (hosts > 0) return;
  const why = `${at}: ${formatCount(up, 'machine is', 'machines are')} up, but none has metrics about updates or reboots (${METRICS.apt}, ${METRICS.yum}, ${METRICS.reboot}). Check that a collector for these metrics is installed`;
  throw new HttpError(why, { retryable: false });
}

function formatSilent(silent: readonly ScrapedMachine[]): string[] {
  if (silent.length === 0) return [];
  const names = silent.map(({ host }) =>
    quoteValue(host.hostname ?? host.serverId ?? host.addresses?.[0] ?? 'one'),
  );
  const count = silent.length === 1 ? '1 machine is up but has' : `${silent.length} machines are up but have`;
  return [
    `${count} no metrics about updates or reboots, which counts as not reporting: ${formatList(names, 5)}`,
  ];
}

function formatMatchers(matchers: PrometheusFeedSettings['targets']): string {
  return Object.entries(matchers)
    .map(([label, value]) => `${label}=${value}`)
    .join(', ');
}
