/** Prints each event of the story once, with the cloud's time in the first column. */
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { wrap } from '../../core/reports/text-width.ts';
import type { Screen } from './screen.ts';
import type { StoryEvent } from './story.ts';

export interface Narrator {
  /** The columns that are left beside the time. */
  readonly width: number;
  tell(events: readonly StoryEvent[]): void;
  /** Replaces the lines below the story. With `at`, they begin with that time. */
  showStatus(lines: readonly string[], at?: EpochMs): void;
}

const INDENT = ' '.repeat('Mon 22:30  '.length);

export function openNarrator(screen: Screen, timeZone: string): Narrator {
  const clock = new Intl.DateTimeFormat('en-GB', {
    timeZone,
    weekday: 'short',
    hour: '2-digit',
    minute: '2-digit',
  });
  const told = new Set<string>();
  const width = (): number => screen.width - INDENT.length;
  const withTime = (rows: readonly string[], at?: EpochMs): string[] =>
    rows.map(
      (row, i) => (i === 0 && at !== undefined ? clock.format(at).padEnd(INDENT.length) : INDENT) + row,
    );
  return {
    get width() {
      return width();
    },
    tell(events) {
      const fresh = events.filter(({ key }) => !told.has(key));
      for (const { key } of fresh) told.add(key);
      screen.print(
        fresh.flatMap(({ at, text }) => withTime(wrap(toSingleLine(text), { width: width(), hang: 0 }), at)),
      );
    },
    showStatus: (lines, at) =>
      screen.show(withTime(at !== undefined && lines.length === 0 ? ['…'] : lines, at)),
  };
}
