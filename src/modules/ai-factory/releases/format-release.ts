/** Formats releases, their states, downtimes and update plans for people. */

import { formatCount, formatDuration } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { shellQuote } from '../../../common/text/shell-quote.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import { parseGrace } from '../../../common/time/working-time.ts';
import type { DowntimeClass, MinuteRange } from '../update/downtime-matrix.ts';
import type { PlannedNotice, PlanStep, UpdatePlan } from '../update/plan-format.ts';
import type { ReleaseRecord, ReleaseState } from './release-record.ts';
import { hasBundle } from './release-state.ts';
import { lineOf } from './version-lines.ts';

const MIB = 1024 * 1024;

const CLASSES: Readonly<Record<DowntimeClass, string>> = {
  none: 'no downtime',
  'management-plane-only': 'management plane only',
  depends: 'depends on the change',
  'maintenance-window': 'maintenance window',
  'full-node': 'one node at a time',
};

/** `AI Factory 2.4.0` */
export function nameOf({ product, version }: Pick<ReleaseRecord, 'product' | 'version'>): string {
  return plainName(`${product} ${version}`, 120);
}

/** The release as an argument of a command: a bare version means the platform. */
export function argumentOf(release: Pick<ReleaseRecord, 'product' | 'version'>): string {
  return lineOf(release) === undefined ? release.version : shellQuote(nameOf(release));
}

/** `a minor release`, `a security patch` */
export function formatLevel({ level, security, nodeOs, ...known }: ReleaseRecord): string {
  const noun = nodeOs && !hasBundle(known) ? 'node OS release' : `${level} release`;
  const kind = lineOf(known) === undefined ? noun : 'release';
  const what = level === 'pre-release' ? 'pre-release' : kind;
  return `${/^[aeiou]/.test(what) ? 'an' : 'a'} ${what}${security ? ' with security fixes' : ''}`;
}

/** `1 h to 2 h` for 60 to 120 minutes; a single duration if both are equal. */
function formatMinutes([from, to]: MinuteRange): string {
  const format = (minutes: number) => (minutes === 0 ? '0 min' : formatDuration(minutes * MINUTE_MS));
  return from === to ? format(from) : `${format(from)} to ${format(to)}`;
}

/** Downtime of one component. */
export function formatDowntime({ downtime, minutes, nodes, impacts }: PlanStep): string {
  const words = CLASSES[downtime];
  if (nodes !== undefined) {
    const count =
      nodes.names.length === 0 ? 'the number of nodes is unknown' : formatCount(nodes.names.length, 'node');
    const total =
      nodes.totalMinutes === undefined
        ? ''
        : `, about ${formatDuration(nodes.totalMinutes * MINUTE_MS)} in total`;
    return `${words}: ${count}${total}`;
  }
  if (downtime === 'depends' && impacts.length > 0) {
    const from = Math.min(...impacts.map(({ minutes }) => minutes[0]));
    const to = Math.max(...impacts.map(({ minutes }) => minutes[1]));
    return `${words}: ${formatMinutes([from, to])}`;
  }
  if (minutes !== undefined) return `${words}, ${formatMinutes(minutes)}`;
  return downtime === 'none' ? words : `${words}, duration unknown`;
}

/** Downtime of the whole plan, short enough for a subject: `no downtime`, `maintenance window of 1 h to 2 h`. */
export function formatPlanDowntime({
  downtime,
  steps,
  verdict,
}: Pick<UpdatePlan, 'downtime' | 'steps' | 'verdict'>): string {
  if (verdict === 'nothing') return 'nothing to do';
  const { worst, windowMinutes } = downtime;
  const needsWindow =
    worst === 'maintenance-window' || steps.some(({ downtime }) => downtime === 'maintenance-window');
  const window = needsWindow
    ? `maintenance window${windowMinutes === undefined ? '' : ` of ${formatMinutes(windowMinutes)}`}`
    : undefined;
  if (worst === 'full-node')
    return window === undefined ? 'one node down at a time' : `${window}, then one node down at a time`;
  return window ?? (worst === 'depends' ? 'downtime depends on the change' : CLASSES[worst]);
}

/** `tenants (cloud-users@example.org), 5 working days before: services restart` */
export function formatPlannedNotice({ who, before, at, why }: PlannedNotice): string {
  const days = parseGrace(before ?? '');
  const when =
    days === undefined
      ? 'before the update starts'
      : `${formatCount(days.count, days.working ? 'working day' : 'day')} before`;
  return `${who}${at.length === 0 ? '' : ` (${at.join(', ')})`}, ${when}: ${why}`;
}

/** `3.2 MiB`, `1 GiB` */
export function formatBundleSize(bytes: number): string {
  if (bytes >= 1024 * MIB) return `${round(bytes / (1024 * MIB))} GiB`;
  return bytes >= MIB ? `${round(bytes / MIB)} MiB` : `${Math.ceil(bytes / 1024)} KiB`;
}

const TO_DO: Readonly<Record<ReleaseState, string>> = {
  announced: 'nothing, because the next run of watch-announcements will process this release',
  waiting: 'nothing, because the download will be retried automatically',
  verified: 'read the announcement, then start the update',
  unverified: 'get the checksum from a second source and compare the two before anyone uses the bundle',
  refused: 'do not use this bundle, and contact the vendor',
  disputed:
    'contact the vendor through a channel that you trust and ask which checksum is correct; do not reply to either mail',
  withdrawn: 'do not install this release',
};

/** What a person has to do about a release in its state. */
export function whatToDo({ state, acted, ...known }: ReleaseRecord): string {
  if (acted !== undefined && state !== 'withdrawn') return `nothing, because ${acted.installed} is installed`;
  if (acted?.installed === known.version)
    return 'this release is installed, so find out why it was withdrawn and whether there is a replacement';
  if (acted !== undefined)
    return `check whether the installed version, ${acted.installed}, has the problem that caused this release to be withdrawn`;
  if (state === 'announced' && known.level === 'pre-release' && known.plan === undefined)
    return 'nothing, because pre-releases are ignored unless `announcements.preReleases` is true';
  if (state === 'announced' && lineOf(known) !== undefined)
    return `check that the vendor has published this release, update manually, then add "${known.product}: ${known.version}" under \`installed\` in the inventory`;
  if (state === 'verified' && known.plan?.unmetCondition !== undefined)
    return `update to an earlier release first, because the announcement says "${known.plan.unmetCondition}"`;
  if (state === 'announced' && !hasBundle(known))
    return 'read the announcement; this release has no bundle to download';
  if (state === 'refused' && known.bundle?.reason === 'signature')
    return "do not use this bundle yet. If your channel file lacks the vendor's key, get that key from the vendor, not from the list, and add it. Otherwise contact the vendor";
  if (state !== 'verified') return TO_DO[state];
  const command = `nightshift run update-ai-factory --option release=${known.version}`;
  if (known.level === 'pre-release') return `install this pre-release only on a test site: ${command}`;
  if (known.plan?.hasLaterMails)
    return `read the vendor's later mails, then start and approve the update only if they allow it: ${command}`;
  return `${TO_DO.verified}: ${command}`;
}

function round(value: number): string {
  return value >= 10 ? String(Math.round(value)) : value.toFixed(1).replace(/\.0$/, '');
}
