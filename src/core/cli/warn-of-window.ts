/** The warning for a person who starts a job while its maintenance window is closed. */
import { formatInstant } from '../../common/format.ts';
import { windowAt } from '../../common/time/window.ts';
import type { Config } from '../config/read-config.ts';

type Options = Readonly<Record<string, unknown>>;

interface Settings extends Pick<Config, 'windows' | 'timezone'> {
  readonly jobs: Readonly<
    Record<string, { readonly window?: string | undefined; readonly options?: Options }>
  >;
}

/** Undefined if work may start now. `options` are those of the run. */
export function closedWindowWarning(
  { jobs, windows, timezone }: Settings,
  { job, options, now }: { readonly job: string; readonly options: Options; readonly now: Date },
): string | undefined {
  const name = jobs[job]?.window;
  const window = name === undefined ? undefined : windows[name];
  if (window === undefined || { ...jobs[job]?.options, ...options }['outsideWindow'] === true)
    return undefined;
  const { mayStart, next } = windowAt(window, timezone, now);
  if (mayStart) return undefined;
  const until = next === undefined ? '' : ` until ${formatInstant(next.opensAt, timezone)}`;
  return `The maintenance window "${name}" is closed${until}, so this run starts no work that needs the window. It may still make other changes. To ignore the window, add --option outsideWindow=true.`;
}
