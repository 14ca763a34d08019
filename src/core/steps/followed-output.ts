/**
 * Passes on each line of a detached command once, although its host sends all of the output with every request. It also
 * numbers the lines, and says where the host has not kept all of them.
 */
import { DISK_FULL, OMITTED } from './detached-script.ts';

export type Stream = 'stdout' | 'stderr';

/** A line of a command's output. Each stream is counted from 1. */
export interface OutputPosition {
  readonly stream: Stream;
  readonly line: number;
}

export interface OutputReceiver {
  /** Called before the lines of each request. `id` is the same for every process that follows this start of the command. */
  readonly onCommand?: (command: { readonly id: string; readonly isNew: boolean }) => void;
  readonly onLine: (stream: Stream, text: string, line?: number) => void;
  /** Called between the lines, with a sentence that says why some are missing there. */
  readonly onGap?: (why: string, position: OutputPosition) => void;
}

/** What the host writes at a gap, and what that means. */
const GAPS = [
  {
    marker: OMITTED,
    why: 'Part of the output is omitted here, because it is longer than keep.outputMiB or the disk of the host is nearly full.',
  },
  { marker: DISK_FULL, why: 'Part of the output is missing, because the disk of the host is full.' },
];

export class FollowedOutput {
  readonly #passedOn = { stdout: 0, stderr: 0 };

  /** Returns the function that takes the lines of one request. */
  readAgain({ onLine, onGap }: OutputReceiver): (stream: Stream, text: string) => void {
    const received = { stdout: 0, stderr: 0 };
    return (stream, text) => {
      const line = (received[stream] += 1);
      if (line <= this.#passedOn[stream]) return;
      this.#passedOn[stream] = line;
      const gap = GAPS.find(({ marker }) => text.endsWith(marker));
      if (gap === undefined) return onLine(stream, text, line);
      // The output may have ended in the middle of a line.
      if (text !== gap.marker) onLine(stream, text.slice(0, -gap.marker.length), line);
      onGap?.(gap.why, { stream, line });
    };
  }
}
