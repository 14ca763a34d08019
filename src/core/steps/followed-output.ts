/**
 * Passes on each line of a detached command once, although its host sends all of the output with every request. It also
 * says where the output may repeat what another daemon has logged, and where the host has not kept all of it.
 */
import type { CommandOptions } from '../hosts/host.ts';
import { DISK_FULL, OMITTED } from './detached-script.ts';

export interface OutputReceiver {
  readonly onLine: NonNullable<CommandOptions['onLine']>;
  /** Called between the lines, with a sentence that says why some are missing there. */
  readonly onGap?: (why: string) => void;
  /** Called before the first line, with a sentence that says so, if lines may have been logged before. */
  readonly onRepeat?: (remark: string) => void;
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
  #mayRepeat = true;

  /** The command has only just been started, so none of its output can be in the log. */
  markAsNew(): void {
    this.#mayRepeat = false;
  }

  /** Returns the function that takes the lines of one request. */
  readAgain({ onLine, onGap, onRepeat }: OutputReceiver): OutputReceiver['onLine'] {
    const received = { stdout: 0, stderr: 0 };
    return (stream, line) => {
      received[stream] += 1;
      if (received[stream] <= this.#passedOn[stream]) return;
      this.#passedOn[stream] = received[stream];
      if (this.#mayRepeat)
        onRepeat?.('The output starts again from its first line, so lines may be repeated.');
      this.#mayRepeat = false;
      const gap = GAPS.find(({ marker }) => line.endsWith(marker));
      if (gap === undefined) return onLine(stream, line);
      // The output may have ended in the middle of a line.
      if (line !== gap.marker) onLine(stream, line.slice(0, -gap.marker.length));
      onGap?.(gap.why);
    };
  }
}
