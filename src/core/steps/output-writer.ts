/**
 * Writes the lines of a command to the log of its run, in slices that leave the daemon time for its leases. Each line of a
 * detached command is logged with its position, so that the next owner of the run continues where the log has ended.
 */

import type { StepScope } from '../engine/job.ts';
import { waitForOwnTurn } from '../engine/own-turn.ts';
import { AMONG_OUTPUT } from '../engine/shared-log.ts';
import type { OutputPosition, OutputReceiver, Stream } from './followed-output.ts';

export type OutputScope = Pick<StepScope, 'log' | 'searchLog'>;

/** `gap` and `remark` are our own words. They have the position of the line at which they stand. */
export interface OutputEntry extends OutputPosition {
  readonly kind: 'line' | 'gap' | 'remark';
  readonly text: string;
}

/** What the log stores with each line besides its text. It counts, or many short lines would exceed the limit. */
const BYTES_PER_LINE = 160;
const BYTES_PER_SLICE = 48 * 1024;
/** As a shell numbers them. */
const DESCRIPTORS = { stdout: 1, stderr: 2 } as const;

export class OutputWriter {
  readonly #scope: OutputScope;
  readonly #fields: object;
  #commandId: string | undefined;
  /** The last line of each stream that was in the log already. */
  #logged: Promise<Record<Stream, number>> = Promise.resolve({ stdout: 0, stderr: 0 });
  #waiting: OutputEntry[] = [];
  #writing: Promise<void> | undefined;

  /** @param fields are added to each line of the log */
  constructor(scope: OutputScope, fields: object) {
    this.#scope = scope;
    this.#fields = fields;
  }

  readonly onCommand: NonNullable<OutputReceiver['onCommand']> = ({ id, isNew }) => {
    if (id === this.#commandId) return;
    this.#commandId = id;
    if (!isNew) this.#logged = findLastLogged(this.#scope, id);
  };

  /** The last line of each stream that an earlier follower of the command has logged. */
  get logged(): Promise<Readonly<Record<Stream, number>>> {
    return this.#logged;
  }

  /** Resolves when all entries so far are in the log. */
  get written(): Promise<void> {
    return this.#writing ?? Promise.resolve();
  }

  add(entry: OutputEntry): void {
    this.#waiting.push(entry);
    this.#writing ??= this.#writeWaiting();
  }

  async #writeWaiting(): Promise<void> {
    const logged = await this.#logged;
    let room = 0;
    while (this.#waiting.length > 0) {
      for (const entry of this.#waiting.splice(0)) {
        if (entry.line <= logged[entry.stream]) continue;
        if (room <= 0) {
          await waitForOwnTurn();
          room = BYTES_PER_SLICE;
        }
        room -= sizeOf(entry.text);
        this.#write(entry);
      }
    }
    this.#writing = undefined;
  }

  #write({ kind, text, stream, line }: OutputEntry): void {
    const { log } = this.#scope;
    const position = this.#commandId && `${this.#commandId}:${DESCRIPTORS[stream]}:${line}`;
    if (kind === 'line') log.info(text, { ...this.#fields, stream, position });
    else if (kind === 'gap') log.warn(text, { ...this.#fields, ...AMONG_OUTPUT, position });
    else log.info(text, this.#fields);
  }
}

async function findLastLogged({ log, searchLog }: OutputScope, id: string): Promise<Record<Stream, number>> {
  const last = { stdout: 0, stderr: 0 };
  try {
    for await (const [, descriptor, line] of searchLog(new RegExp(`"position":"${id}:(\\d):(\\d+)"`, 'g'))) {
      const stream = Number(descriptor) === DESCRIPTORS.stdout ? 'stdout' : 'stderr';
      last[stream] = Math.max(last[stream], Number(line));
    }
  } catch {
    log.warn('The log so far cannot be read, so lines may be repeated.', AMONG_OUTPUT);
  }
  return last;
}

export function sizeOf(text: string): number {
  return Buffer.byteLength(text) + BYTES_PER_LINE;
}
