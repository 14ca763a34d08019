/** Reads the audit log, which the Lua scripts write together with each change. */
import type { Redis } from 'ioredis';
import type { ReportText } from '../reports/text.ts';

export type FrontEnd = 'cli' | 'api' | 'console' | 'link' | 'configuration';

/** Fields that do not apply are empty. */
export interface AuditEntry {
  readonly at: string;
  readonly run: string;
  readonly act: string;
  readonly by: string;
  readonly why: string;
  readonly via: string;
  /** The end of a pause, a claim or an exemption. */
  readonly until?: string;
  /** What the person did, as it continues their name. Without it, `act` says all that is known. */
  readonly did?: ReportText;
}

interface AuditQuery {
  /** Also the events of daemons and runs. */
  readonly all: boolean;
  readonly matches: (entry: AuditEntry) => boolean;
  readonly limit: number;
  readonly cursor?: string | undefined;
  /** Only entries that are newer than this `position`. */
  readonly after?: string;
}

const BATCH = 250;
/** A search stops here once it has found something. */
const MAX_READS = 10_000;

export class AuditTrail {
  readonly #redis: Redis;
  readonly #prefix: string;

  constructor(redis: Redis, prefix: string) {
    this.#redis = redis;
    this.#prefix = prefix;
  }

  /** The present end of the list of what people have done. */
  async position(): Promise<string> {
    const [newest] = await this.#redis.xrevrange(`${this.#prefix}:activity`, '+', '-', 'COUNT', 1);
    return newest?.[0] ?? '0-0';
  }

  /** Newest first. `next` is the cursor of the following page; a short page need not be the last. */
  async page(query: AuditQuery): Promise<{ entries: AuditEntry[]; next?: string }> {
    const { all, matches, limit, cursor, after } = query;
    const end = after === undefined ? '-' : `(${after}`;
    const stream = `${this.#prefix}:${all ? 'audit' : 'activity'}`;
    const entries: AuditEntry[] = [];
    let next = cursor ?? '';
    for (let reads = 0; reads < MAX_READS || entries.length === 0; reads += BATCH) {
      const batch = await this.#redis.xrevrange(stream, next === '' ? '+' : `(${next}`, end, 'COUNT', BATCH);
      for (const [id, fields] of batch) {
        const entry = entryOf(id, fields);
        if (matches(entry)) {
          if (entries.length === limit) return { entries, next };
          entries.push(entry);
        }
        next = id;
      }
      if (batch.length < BATCH) return { entries };
    }
    return { entries, next };
  }
}

/** Names and values alternate, in the order of `audit` in prelude/basics.lua. */
function entryOf(
  id: string,
  [, run = '', , act = '', , by = '', , why = '', , via = '', , until, , did]: readonly string[],
): AuditEntry {
  return {
    at: new Date(Number.parseInt(id, 10)).toISOString(),
    run,
    act,
    by,
    why,
    via,
    ...(until && { until }),
    ...(did && { did: JSON.parse(did) as ReportText }),
  };
}
