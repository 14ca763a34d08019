/**
 * Parses and evaluates the checks of a component from the downtime matrix.
 *
 * A check is a command, optionally followed by a colon and the expected state: `kubectl get nodes: each is Ready`. A check
 * in any other form has to be done by a person.
 */
import { formatList } from '../../../common/format.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { CommandResult } from '../../../core/hosts/host.ts';

export type ComponentCheck =
  /** A run of the vendor's setup script. It may take as long as an update, and passes if it exits with 0. */
  | { readonly by: 'setup'; readonly argv: readonly string[] }
  /** A command that prints a table. `each` lists the values that its STATUS column may have. */
  | { readonly by: 'look'; readonly argv: readonly string[]; readonly each?: readonly string[] }
  | { readonly by: 'person'; readonly words: string };

type ListCheck = Extract<ComponentCheck, { by: 'look' }>;

const SETUP = 'platform-setup.sh';
const LISTERS = ['kubectl', 'openstack'];
/** Separates columns; cells may contain single spaces. */
const COLUMN_GAP = /\s{2,}/;
const MAX_NAMED_ROWS = 5;

export function readCheck(words: string): ComponentCheck {
  const [command = '', expectation] = words.split(/:\s+(.*)/s, 2);
  const argv = command.split(/\s+/);
  const [program = ''] = argv;
  if (program === SETUP && expectation === undefined) return { by: 'setup', argv };
  if (!LISTERS.includes(program)) return { by: 'person', words };
  if (expectation === undefined) return { by: 'look', argv };
  const [, statuses] = /^each is (.+)$/.exec(expectation) ?? [];
  return statuses === undefined
    ? { by: 'person', words }
    : { by: 'look', argv, each: statuses.split(/, | or /) };
}

/** Undefined if the check passes. An empty list fails, because the updated component is missing then. */
export function whyFailed(
  { argv, each }: ListCheck,
  { exit, stdout, stderr }: CommandResult,
): string | undefined {
  const command = `\`${asTyped(argv)}\``;
  if (exit !== 0)
    return `${command} failed with exit code ${exit}: ${stderr.trim().split('\n').at(-1) || 'it printed no error message'}`;
  const [head = '', ...rows] = stdout.split('\n').filter((line) => line.trim() !== '');
  if (rows.length === 0) return `${command} returned an empty list`;
  if (each === undefined) return undefined;
  const columns = head.trim().split(COLUMN_GAP);
  if (!columns.includes('STATUS')) return `the output of ${command} has no STATUS column`;
  const failingRows = rows.flatMap((row) => {
    const cells = row.trim().split(COLUMN_GAP);
    const cell = (name: string): string => cells[columns.indexOf(name)] ?? '';
    const status = cell('STATUS');
    // A completed pod has no containers that could be ready.
    const unready = status === 'Running' && !isReady(cell('READY')) ? `, ${cell('READY')} ready` : '';
    if (each.includes(status) && unready === '') return [];
    return [`${[cell('NAMESPACE'), cell('NAME')].filter(Boolean).join('/')} is ${status}${unready}`];
  });
  return failingRows.length === 0 ? undefined : `${command}: ${formatList(failingRows, MAX_NAMED_ROWS)}`;
}

/** True for `1/1`, and if there is no such column. */
function isReady(cell: string): boolean {
  const [ready, all] = cell.split('/');
  return ready === all || all === undefined;
}
