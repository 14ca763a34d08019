/**
 * Parses the output of `osism`, after colour codes have been removed. The command has no machine-readable format. It
 * only prints tables and log lines, which may be mixed with warnings.
 */
import { CallError } from '../../common/errors.ts';
import { plainName } from '../../common/names.ts';

const TASK = /\bTask ([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\b/;
const LOCK = /Tasks are LOCKED by (.+) at (\S+)/;
const UNKNOWN_COMMAND = /is not an? osism command/;
const REASON = /\| Reason: (.+)/;
const FAULT = /(?:(?:fatal|failed): \[|ERROR)[^\p{Cc}]*/u;
/** Ansible prints all details of a failed task in one line. */
const FAULT_WIDTH = 300;

/** The task ID of the play that OSISM started; undefined if it started none. */
export function findTaskId(lines: readonly string[]): string | undefined {
  return lines.findLast((line) => TASK.test(line))?.match(TASK)?.[1];
}

/**
 * Who locked OSISM, when and why, from `osism lock status`; null if it is not locked or does not support locks. If the
 * command has failed, the lock is unknown, so this throws an error that the step retries.
 */
export function parseLock(status: string, exit: number): string | null {
  const [, who, since] = LOCK.exec(status) ?? [];
  if (who === undefined && exit !== 0 && !UNKNOWN_COMMAND.test(status)) {
    const message = `\`osism lock status\` failed with exit code ${exit}, so OSISM may be locked. Run it on the manager to see why`;
    throw new CallError(message, { retryable: true, sent: true });
  }
  if (who === undefined) return null;
  const reason = REASON.exec(status)?.[1];
  return `${who} since ${since}${reason === undefined ? '' : `: "${reason}"`}`;
}

/** Extracts the Ansible errors from output that may have thousands of lines. */
export function findFaults(lines: readonly string[]): readonly string[] {
  return lines.flatMap((line) => {
    const [fault] = FAULT.exec(line) ?? [];
    return fault === undefined ? [] : [plainName(fault, FAULT_WIDTH)];
  });
}

interface OsismOutput {
  readonly exit: number;
  readonly stdout: string;
}

/** Exit code of `grep` if the file exists and has no match. */
const NO_MATCH = 1;

/**
 * State of a play that `osism` no longer waits for, from the list of running tasks and the lines about it in the history.
 * `gone`: it was started, is not running, and has no result. Undefined if OSISM keeps no history, as before October 2025.
 */
export function findPlayState(
  task: string,
  { running, history }: { readonly running: OsismOutput; readonly history: OsismOutput },
): 'success' | 'failure' | 'runs' | 'gone' | undefined {
  const result = [...history.stdout.matchAll(/"result": "(\w+)"/g)].at(-1)?.[1];
  if (result === 'success' || result === 'failure') return result;
  // A play that is waiting for a worker appears in neither list. While OSISM is restarting, it does not respond.
  const mayRun = running.exit !== 0 || running.stdout.includes(task) || history.exit === NO_MATCH;
  if (mayRun) return 'runs';
  return result === undefined ? undefined : 'gone';
}

/** A running play, as printed by `osism get tasks`: `['kolla', 'nova', ['-e kolla_action=upgrade']]`. */
const RUNNING_PLAY = /^\|[^|]+\| (\S+) +\|.*\| *[[(]'([^']+)', '([^']+)'/;

/** IDs of the running plays of a role, whoever started them and whatever their action. */
export function findRunningPlays(role: string, tasks: string): readonly string[] {
  return tasks.split('\n').flatMap((row) => {
    const [, id, environment, play] = RUNNING_PLAY.exec(row) ?? [];
    // For workers, `ceph-osds` is `osds` in the environment `ceph`, or in a part of it, `ceph.zone-a`.
    const isSame = play === role || `${environment?.split('.')[0]}-${play}` === role;
    return id !== undefined && isSame ? [id] : [];
  });
}

/** Lines such as `kolla-ansible 9.5.0 (2024.2)`, from `osism get versions manager`. */
export function parseVersions(table: string): readonly string[] {
  return parseRows(table).map(
    ([module, version, release]) => `${module} ${version}${release ? ` (${release})` : ''}`,
  );
}

/** The first column of a table: the roles of `osism apply`, the hosts of `osism get hosts`. */
export function parseNames(table: string): readonly string[] {
  return parseRows(table).map(([name = '']) => name);
}

function parseRows(table: string): readonly (readonly string[])[] {
  const [, ...rows] = table.split('\n').filter((line) => line.startsWith('| '));
  return rows.map((row) =>
    row
      .split('|')
      .slice(1)
      .map((cell) => cell.trim()),
  );
}
