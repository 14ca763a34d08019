/** Whether an update of the system packages has reached the nodes. A deployment also succeeds if it installs nothing. */

import { formatCount, formatList } from '../../common/format.ts';
import { asSentence } from '../../common/text/sentence.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { type CommandResult, lastWords } from '../../core/hosts/host.ts';
import type { ReportItem, ReportSection } from '../../core/reports/report.ts';
import { FRESH_LISTS } from '../hypervisors/updates/package-managers/dnf.ts';

export type PackageState =
  | { readonly kind: 'current' }
  /** Updates are pending. `untouched`: nothing has been installed since the update began. */
  | { readonly kind: 'behind' | 'untouched'; readonly pending: readonly string[] }
  | { readonly kind: 'unknown'; readonly why: string; readonly isImageMode?: boolean };

export type NodePackages = PackageState & { readonly node: string };

const MAX_LISTED_PACKAGES = 20;
/** Exit code of `dnf check-update`. */
const EXIT_UPDATES_PENDING = 100;
/** Exit code of the probe. */
const EXIT_IMAGE_MODE = 64;

/** Prints the seconds since the last installation, by the node's own clock, and then the pending updates. */
const PROBE = `
[ ! -e /run/ostree-booted ] || { echo 'an image-mode node changes only when it is rebooted' >&2; exit ${EXIT_IMAGE_MODE}; }
last=$(rpm -qa --qf '%{INSTALLTIME}\\n' | sort -n | tail -n 1)
echo "age=$(($(date +%s) - \${last:-0}))"
LC_ALL=C exec dnf -q ${asTyped(FRESH_LISTS)} '--setopt=*.skip_if_unavailable=0' "$@" check-update`;

export function pendingPackagesProbe(excluded: readonly string[]): readonly string[] {
  return ['sh', '-c', PROBE, 'packages', ...excluded.map((name) => `--exclude=${name}`)];
}

/** `elapsedMs`: the time since the update began. */
export function parsePackageState(answer: CommandResult, elapsedMs: number): PackageState {
  const { exit, stdout } = answer;
  const secondsSinceInstall = /^age=(-?\d+)$/m.exec(stdout)?.[1];
  if (secondsSinceInstall === undefined || (exit !== 0 && exit !== EXIT_UPDATES_PENDING))
    return {
      kind: 'unknown',
      why: lastWords({ ...answer, stdout: '' }) ?? 'the node printed no answer',
      isImageMode: exit === EXIT_IMAGE_MODE,
    };
  if (exit === 0) return { kind: 'current' };
  const names = stdout.match(/^\S+(?=\.(?:noarch|x86_64|i686|aarch64|ppc64le|s390x)(?:\s|$))/gm) ?? [];
  const pending = [...new Set(names)].slice(0, MAX_LISTED_PACKAGES);
  return { kind: Number(secondsSinceInstall) * 1000 > elapsedMs ? 'untouched' : 'behind', pending };
}

/** The result of the update in one sentence or more. */
export function summarizePackages(nodes: readonly NodePackages[]): string {
  const count = (kind: PackageState['kind']) => nodes.filter((node) => node.kind === kind).length;
  const sentences = [
    ['The update had no effect on', count('untouched')],
    ['The system packages are up to date on', count('current')],
    ['Package updates are still pending on', count('behind')],
    ['The deployment has finished, but the packages could not be checked on', count('unknown')],
  ] as const;
  return sentences.flatMap(([start, n]) => (n === 0 ? [] : `${start} ${formatCount(n, 'node')}.`)).join(' ');
}

/** What the update has left undone. An image-mode node has no packages to check. */
export function whyIncomplete(nodes: readonly NodePackages[]): string | undefined {
  const checkable = nodes.filter((node) => node.kind !== 'unknown' || !node.isImageMode);
  const { untouched, behind, unknown } = Object.groupBy(checkable, ({ kind }) => kind);
  const advice =
    'Read its Ansible output. If those packages are held back on purpose, add them to the option `excludePackages`';
  if (untouched)
    return `the deployment succeeded, but installed nothing on ${formatNodes(untouched)}, where updates are pending. ${advice}`;
  if (behind)
    return `the deployment succeeded, but updates are still pending on ${formatNodes(behind)}. ${advice}`;
  if (unknown)
    return `the deployment succeeded, but the packages of ${formatNodes(unknown)} could not be checked. Make sure that Nightshift can run dnf there over SSH, and start a new run`;
  return undefined;
}

function formatNodes(nodes: readonly NodePackages[]): string {
  const names = nodes.map(({ node }) => node);
  return formatList(names, 10);
}

export function packagesSection(nodes: readonly NodePackages[]): ReportSection {
  return { key: 'packages', title: 'Packages', items: nodes.flatMap(describeNode) };
}

function describeNode(state: NodePackages): ReportItem[] {
  const item = { subject: state.node, code: state.kind };
  if (state.kind === 'current') return [];
  if (state.kind === 'unknown')
    return [{ ...item, state: 'unknown', text: `The check failed. ${asSentence(state.why)}` }];
  const { kind, pending } = state;
  const text = `Updates are pending for ${formatList(pending, 5)}.`;
  if (kind === 'behind') return [{ ...item, state: 'open', facts: { pending: [...pending] }, text }];
  return [
    { ...item, state: 'failed', facts: { pending: [...pending] }, text: `No package was installed. ${text}` },
  ];
}
