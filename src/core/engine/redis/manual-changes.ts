/**
 * Keeps a copy outside Redis of the rows that operators change, such as claims and pauses. After a restore, the copy
 * shows which of these changes were lost.
 */
import { appendFile, readFile, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { ReportTextSchema } from '../../reports/text.ts';
import type { AuditEntry } from '../audit-trail.ts';

const ChangeSchema = z.object({
  epoch: z.string(),
  seq: z.number(),
  entry: z.object({
    at: z.string(),
    run: z.string(),
    act: z.string(),
    by: z.string(),
    why: z.string(),
    via: z.string(),
    until: z.iso.datetime().exactOptional(),
    did: ReportTextSchema.exactOptional(),
  }),
});
type Change = z.output<typeof ChangeSchema>;
type Position = Pick<Change, 'epoch' | 'seq'>;

/** About 5,000 changes. The previous file is kept as well. */
const MAX_BYTES = 1024 * 1024;

export class ManualChanges {
  readonly #file: string;
  readonly #previous: string;

  constructor(stateDir: string) {
    this.#file = join(stateDir, 'manual-changes.jsonl');
    this.#previous = `${this.#file}.1`;
  }

  /** Never rejects: the change is in Redis, and a missing state directory or a full disk must not report it as failed. */
  async record({ epoch, seq }: Position, entry: AuditEntry): Promise<void> {
    try {
      await appendFile(this.#file, `${JSON.stringify({ epoch, seq, entry })}\n`, { mode: 0o600 });
      if ((await stat(this.#file)).size > MAX_BYTES) await rename(this.#file, this.#previous);
    } catch {
      // The list after a restore is then shorter, and says that it may be incomplete.
    }
  }

  /** The changes that a Redis at this position cannot contain, oldest first. */
  async after({ epoch, seq }: Position): Promise<AuditEntry[]> {
    const texts = await Promise.all(
      [this.#previous, this.#file].map((file) => readFile(file, 'utf8').catch(() => '')),
    );
    const changes = texts.join('\n').split('\n').flatMap(parseChange);
    const lastKept = changes.findLastIndex((change) => change.epoch === epoch && change.seq <= seq);
    return changes.slice(lastKept + 1).map(({ entry }) => entry);
  }
}

/** Empty for a line that a crash has cut off. */
function parseChange(line: string): Change[] {
  try {
    return [ChangeSchema.parse(JSON.parse(line))];
  } catch {
    return [];
  }
}
