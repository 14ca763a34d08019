/** Polls of a patch feed for tests, and the records kept between polls. */

import { runToEnd } from '../../../../src/common/cooperative.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { evaluatePoll } from '../../../../src/modules/patching/findings/evaluate-poll.ts';
import type {
  FeedBaseline,
  Histories,
  PollEvaluation,
  ServerHistory,
  ShrinkageRule,
} from '../../../../src/modules/patching/findings/finding-history.ts';
import { toIsoSeconds } from '../../../../src/modules/patching/findings/finding-lifecycle.ts';
import { withPeriods } from '../../../../src/modules/patching/findings/owner-periods.ts';
import type { NoticeLog } from '../../../../src/modules/patching/notices/notice-log.ts';
import type { Exemption } from '../../../../src/modules/patching/policy/exemptions.ts';
import { type Policy, PolicySchema } from '../../../../src/modules/patching/policy/policy.ts';
import type { Finding, Poll, ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { server } from '../../../support/builders.ts';

/** Fri 20 Nov 2026, 09:00 in London and in UTC. */
export const FIRST_POLL = new Date('2026-11-20T09:00:00Z');
const DAY_MS = 86_400_000;

export function dayAfter(days: number, from = FIRST_POLL): Date {
  return new Date(from.getTime() + days * DAY_MS);
}

/** Terms that are easy to reckon with, from the first poll: 14 days, for `Critical` 7, for a reboot 5 working days, for silence 7. */
export function policy(more: Record<string, unknown> = {}): Policy {
  return PolicySchema.parse({
    timezone: 'Europe/London',
    clockStart: 'firstSeen',
    rules: [
      { match: { tags: ['Critical'] }, grace: '7d' },
      { match: { rebootRequired: true }, grace: '5wd' },
      { match: { notReportingFor: '7d' }, grace: '7d' },
      { match: { tags: ['Low'] }, grace: '60d' },
      { match: { tags: ['High'] }, grace: '14d' },
      { match: { pendingSecurity: true }, grace: '30d' },
    ],
    ...more,
  });
}

export function finding(id: string, more: Partial<Finding> = {}): Finding {
  return { id, tags: ['High'], ...more };
}

/** A host that is called like a server of `servers`, with these CVEs. */
export function host(
  hostname: string,
  findings: readonly (string | Finding)[] = [],
  more: Partial<ReportedHost> = {},
) {
  const whole = findings.map((each) => (typeof each === 'string' ? finding(each) : each));
  return { hostname, findings: whole, ...more };
}

/** Complete, of a feed that lists only hosts with findings. */
export function poll(takenAt: Date, hosts: readonly ReportedHost[], more: Partial<Poll> = {}): Poll {
  return {
    feed: 'pakiti',
    takenAt: takenAt.toISOString(),
    complete: true,
    warnings: [],
    listsClean: false,
    hosts,
    ...more,
  };
}

export function servers(...names: readonly string[]): Server[] {
  return names.map((name) => server(name, 'hv1', { createdAt: '2026-01-01T00:00:00Z' }));
}

export interface Site {
  readonly servers: readonly Server[];
  readonly policy: Policy;
  readonly exemptions?: readonly Exemption[];
  readonly doubt?: ShrinkageRule;
}

/** What is remembered from poll to poll, as tables would hold it: as JSON. */
export class Memory {
  #rows: Histories = new Map();
  /** Of the latest poll: each is reported. */
  #reportedAt = '';
  readonly #baselines = new Map<string, FeedBaseline>();
  readonly site: Site;

  constructor(site: Site) {
    this.site = site;
  }

  get rows(): Histories {
    return this.#rows;
  }

  /** Begins the periods of the owners who have had these notices. */
  note(log: NoticeLog): void {
    this.#rows = withPeriods(this.#rows, log);
  }

  /** Judges a poll right when it was taken, and remembers what it changes. */
  see(
    one: Poll,
    { now = new Date(one.takenAt), ...site }: Partial<Site> & { now?: Date } = {},
  ): PollEvaluation {
    const told = {
      poll: one,
      baseline: this.#baselines.get(one.feed),
      reportedAt: this.#reportedAt,
      zone: 'UTC',
      now,
    };
    const evaluation = runToEnd(evaluatePoll(this.#rows, { ...this.site, ...site, ...told }));
    this.#reportedAt = toIsoSeconds(new Date(one.takenAt));
    if (evaluation.baseline) this.#baselines.set(one.feed, evaluation.baseline);
    const rows = new Map(this.#rows);
    for (const [id, row] of evaluation.next)
      if (row === null) rows.delete(id);
      else rows.set(id, JSON.parse(JSON.stringify(row)) as ServerHistory);
    this.#rows = rows;
    return evaluation;
  }
}
