/** The shell code and the parsers that the probes of apt and dnf share. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { linesAfter, parseLines } from '../../machine/probes/host-boot.ts';

/** Shell code that runs a command, and prints its exit code and its output for `readCaptured`. It sets `$answer` and `$KEY_exit`. */
export function captureInShell(key: string, command: string, filter = ''): string {
  return `answer=$(LC_ALL=C ${command} 2>&1); ${key}_exit=$?; echo "${key}_exit=$${key}_exit"
printf '%s\\n' "$answer" | ${filter && `${filter} | `}sed 's/^/${key}:/'`;
}

export interface CapturedOutput {
  /** Undefined if the command was not run. */
  readonly exit: number | undefined;
  readonly lines: readonly string[];
}

export function readCaptured(key: string, stdout: string): CapturedOutput {
  const exit = parseLines(stdout).get(`${key}_exit`);
  return {
    exit: exit === undefined ? undefined : Number(exit),
    lines: linesAfter(`${key}:`, stdout).filter((line) => line.trim() !== ''),
  };
}

/** How long before the host's present time each of its package lists was refreshed, in seconds. */
export function readListAges(stdout: string): number[] {
  const now = Number(parseLines(stdout).get('now'));
  return linesAfter('lists:', stdout)
    .map((time) => Math.max(0, now - Number(time)))
    .filter(Number.isFinite);
}

/** Dates the repositories by the newest of their dates. */
export function dateRepositories(
  dates: readonly EpochMs[],
  stdout: string,
): { contentAt?: EpochMs; contentAge?: number } {
  const now = Number(parseLines(stdout).get('now'));
  const contentAt = Math.max(...dates.filter(Number.isFinite));
  return Number.isFinite(contentAt) ? { contentAt, contentAge: Math.max(0, now - contentAt / 1000) } : {};
}

export function groupVersions(rows: readonly (readonly [name: string, version: string])[]) {
  return Object.fromEntries(
    Map.groupBy(rows, ([name]) => name)
      .entries()
      .map(([name, alike]) => [name, [...new Set(alike.map(([, version]) => version))]] as const),
  );
}

/** Shell code that adds to `$wanted` the source packages that this sed expression finds in `$answer`. */
export function addSourcesToWanted(expression: string): string {
  return `for source in $(printf '%s\\n' "$answer" | sed -n '${expression}' | sort -u | tr + .); do wanted="$wanted|$source"; done`;
}

/** `ID` and `VERSION_ID` from the lines of an os-release file that have this prefix, such as `almalinux 9.8`. */
export function readSystem(prefix: string, stdout: string): string {
  const read = (key: string) => linesAfter(`${prefix}${key}=`, stdout)[0];
  return [read('ID') ?? 'linux', read('VERSION_ID') ?? ''].join(' ').replaceAll(/["']/g, '').trim();
}
