/** The text of `nightshift status`. */
import { formatCount, formatInstant } from '../../common/format.ts';
import { ACCEPT_REDIS } from '../console/needs.ts';
import { formatMode } from './describe-runs.ts';
import type { Status } from './status.ts';

type Row = readonly [label: string, lines: readonly string[]];

const LABEL_WIDTH = 13;
const MAX_RUNS = 5;
const MAX_NEEDS = 10;
const MAX_LINES = 3;

export function formatStatus(status: Status, { zone, now }: { zone: string; now: Date }): string[] {
  const { mode, dryRun, window, facts, running, waiting, needs } = status;
  const rows: Row[] = [
    ['Daemons', [formatDaemons(status)]],
    ['Changes', dryRun ? ['Disabled, because the configuration says dryRun: true.'] : []],
    ['Window', window ? [formatWindow(window, zone, now)] : []],
    ...facts.map(({ label, text }): Row => [label, [text]]),
    ['Running', running.length === 0 ? ['Nothing.'] : formatRuns(running)],
    ['Waiting', formatRuns(waiting)],
  ];
  return [
    ...(mode.mode === '' ? [] : [formatMode(mode, zone), '']),
    ...rows.flatMap(([label, lines]) => lines.map((line, i) => (i ? '' : label).padEnd(LABEL_WIDTH) + line)),
    '',
    ...formatNeeds(needs),
  ];
}

const NO_DAEMON = 'No daemon is running, so no runs start or continue. To start one, run: nightshift daemon';

function formatDaemons({ daemons, needs }: Status): string {
  if (!needs.some(({ command }) => command === ACCEPT_REDIS))
    return daemons === 0 ? NO_DAEMON : `${daemons} running.`;
  return `${daemons === 0 ? 'None' : daemons} running on this machine. No work starts until you run: ${ACCEPT_REDIS}`;
}

function formatWindow(window: NonNullable<Status['window']>, zone: string, now: Date): string {
  const at = (time: string) => formatInstant(new Date(time), zone);
  if (!window.isOpen) return `Closed. It opens on ${at(window.opensAt)}.`;
  return now < new Date(window.startBy)
    ? `Open. New work may start until ${at(window.startBy)}.`
    : `Closing. No new work starts, and work in progress must finish by ${at(window.backBy)}.`;
}

function formatRuns(runs: Status['running']): string[] {
  const lines = runs.map(({ run, acting, text }) => `${run}${acting ? '' : ' (dry run)'}  ${text}`.trimEnd());
  if (lines.length <= MAX_RUNS) return lines;
  return [...lines.slice(0, MAX_RUNS), `and ${lines.length - MAX_RUNS} more; see nightshift runs`];
}

function formatNeeds(needs: Status['needs']): string[] {
  if (needs.length === 0) return ['Nothing needs attention.'];
  const items = needs
    .slice(0, MAX_NEEDS)
    .flatMap(({ headline, lines, command }) => [
      `  ${headline}`,
      ...lines.slice(0, MAX_LINES).map((line) => `    ${line}`),
      ...(command === undefined ? [] : [`    Next step:  ${command}`]),
    ]);
  const hidden = needs.length - MAX_NEEDS;
  const more = `  To see ${formatCount(hidden, 'more item')}, use the web console or --json.`;
  return ['Needs attention', ...items, ...(hidden > 0 ? [more] : [])];
}
