/** The reports of a defragmentation run: the plan before the run, and the result and mail after it. */

import { formatCount, formatDuration, formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { asSentence } from '../../common/text/sentence.ts';
import type { Mail } from '../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../core/reports/operator-mail.ts';
import {
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  textItems,
} from '../../core/reports/report.ts';
import { createSheet } from '../../core/reports/sheet.ts';
import { reportText } from '../../core/reports/text.ts';
import { reviewSections, type ServerReview } from '../hypervisors/harm/describe-harm.ts';
import { countLosses } from '../hypervisors/harm/lost-servers/describe-losses.ts';
import type { FleetFile } from '../openstack/fleet/fleet-file.ts';
import type { Arrivals } from './arrivals.ts';
import type { DefragmentPlan } from './defragment-plan.ts';
import { headlineOf } from './plan-report.ts';

type NamedReason = { readonly name: string; readonly why: string };

/** The number and size of the servers that have to leave one hypervisor. */
export type EmptiedHypervisor = { readonly name: string; readonly servers: number; readonly gib: number };

/** Tonight's plan as it is reported. */
export type PlannedNight = {
  readonly plan: Pick<
    DefragmentPlan,
    'waves' | 'emptyBefore' | 'emptyAfter' | 'bound' | 'moves' | 'ramMovedMb' | 'makespanSeconds' | 'warnings'
  >;
  readonly emptying: readonly EmptiedHypervisor[];
  /** Hypervisors that are worth emptying but are not emptied. */
  readonly held: readonly NamedReason[];
  /** Aggregates and hypervisors that Nova keeps servers out of. */
  readonly avoided: readonly NamedReason[];
  readonly arrivals?: Arrivals;
  /** Why the plan is not carried out, or null. */
  readonly stopped: string | null;
};

export interface EmptiedNight {
  /** Migrations of the first plan. */
  readonly planned: number;
  readonly moved: number;
  readonly movedMb: number;
  /** Hypervisors that this run emptied. `kept`: those reserved for the campaign, some of them empty before. */
  readonly emptied: readonly string[];
  readonly kept: readonly string[];
  readonly until: string;
  /** Aggregates and hypervisors that Nova keeps servers out of. */
  readonly avoided: readonly NamedReason[];
  /** Servers that did not move. `dropped`: servers that no longer had to. */
  readonly failed: readonly NamedReason[];
  readonly dropped: readonly NamedReason[];
  /** Hypervisors that were disabled and are enabled again. */
  readonly back: readonly NamedReason[];
  /** Hypervisors that stay disabled until an operator has investigated. */
  readonly needAttention: readonly NamedReason[];
  readonly arrivals?: Arrivals;
  readonly servers?: ServerReview;
  /** Why the remaining moves were not started. */
  readonly stopped?: string | undefined;
  readonly red?: true;
  readonly cancelled?: true;
}

const MB_PER_GIB = 1024;
/** Maximum number of names per list, and of items per section. */
const SHOWN = 12;
const MAX_ITEMS = 20;

/** Number and size of the servers that leave each hypervisor that `plan` empties, in the plan's order. */
export function emptyingOf(fleet: FleetFile, plan: DefragmentPlan): EmptiedHypervisor[] {
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  return plan.emptied.map((name) => {
    const servers = serversOn.get(name) ?? [];
    const mb = servers.reduce((sum, { ramMb }) => sum + ramMb, 0);
    return { name, servers: servers.length, gib: Math.round(mb / MB_PER_GIB) };
  });
}

export function describeMoves({
  plan,
  emptying,
  held,
  avoided,
  arrivals,
  stopped,
}: PlannedNight): StructuredReport {
  const rows = emptying.map(({ name, servers, gib }, index) => [index + 1, name, servers, gib]);
  const sheet = createSheet({ rank: '#', hypervisor: 'hypervisor', servers: 'servers', gib: 'GiB' }, rows);
  return {
    headline: headlineOf(plan, emptying.length),
    ...(rows.length > 0 && { sheet }),
    sections: [
      { key: 'effort', text: plan.moves === 0 ? '' : formatEffort(plan) },
      arrivalsSection(arrivals),
      {
        key: 'stopped',
        state: 'blocked',
        title: 'This plan cannot be carried out now',
        text: asSentence(stopped ?? ''),
      },
      { key: 'warnings', title: 'Warnings', items: abridge(textItems(plan.warnings.map(asSentence))) },
      { key: 'held', title: 'Not emptied', items: reasonItems(held) },
      avoidedSection(avoided),
    ],
  };
}

/** `by` is "nobody" if the time for an answer ran out. */
export function describeRefusedPlan(
  night: PlannedNight,
  { by, why }: { readonly by: string; readonly why: string },
): StructuredReport {
  const { headline, ...plan } = describeMoves(night);
  const text = by === 'nobody' ? asSentence(why) : `${by} answered "${why}".`;
  return {
    ...plan,
    headline: 'No servers were moved, because the plan was not approved.',
    code: 'not-approved',
    sections: [
      { key: 'refused', text },
      { key: 'plan', text: headline },
    ],
  };
}

function formatEffort({ waves, ramMovedMb, makespanSeconds }: PlannedNight['plan']): string {
  return `The plan moves ${Math.round(ramMovedMb / MB_PER_GIB)} GiB of memory in ${formatCount(waves.length, 'wave')} of migrations, and takes about ${formatDuration(makespanSeconds * 1000)}.`;
}

export function describeEmptied(night: EmptiedNight): StructuredReport {
  const { avoided, failed, dropped, back, needAttention, stopped = '' } = night;
  return {
    headline: summaryOf(night),
    sections: [
      { key: 'attention', state: 'needs you', items: needAttention.map(attentionItem) },
      { key: 'stopped', state: 'interrupted', title: 'The run stopped early', text: asSentence(stopped) },
      emptiedSection(night),
      arrivalsSection(night.arrivals),
      ...reviewSections(night.servers),
      { key: 'back', title: 'No longer reserved', items: reasonItems(back) },
      { key: 'failed', title: 'Could not be moved', items: reasonItems(failed) },
      { key: 'dropped', title: 'No longer had to be moved', items: reasonItems(dropped) },
      avoidedSection(avoided),
    ],
  };
}

/**
 * Returns undefined if there is nothing to tell. A run that `isRoutine` reports only trouble, because the campaign that
 * follows it tries the failed migrations again and sends its own mail.
 */
export function emptiedMail(
  site: MailSite,
  night: EmptiedNight,
  { isRoutine = false } = {},
): Mail | undefined {
  const { moved, failed, needAttention, red, cancelled } = night;
  const hasFailed = needAttention.length > 0 || night.servers?.lost.some(({ isBlamed }) => isBlamed) === true;
  const hasTrouble = hasFailed || red || cancelled;
  const hasNews = !isRoutine && (moved > 0 || failed.length > 0);
  if (!hasTrouble && !hasNews) return undefined;
  const alarm = describeKnownCause(night);
  if (alarm !== undefined) {
    const headline = `${alarm} ${formatResult(night)}`;
    return { ...operatorMail(site, subjectOf(night), { headline, sections: [] }), reportsFailure: hasFailed };
  }
  // The report of the run keeps what nobody acts on.
  const { headline, sections } = describeEmptied({
    ...night,
    dropped: [],
    back: [],
    arrivals: night.arrivals && { ...night.arrivals, movingAgain: 0 },
  });
  const hasDoubts = (night.servers?.doubts?.length ?? 0) > 0;
  const hidden = ['silent', ...(hasDoubts ? [] : ['watched']), ...(hasTrouble ? ['failed'] : [])];
  const shown = sections.filter(({ key }) => !hidden.includes(key));
  const mail = operatorMail(site, subjectOf(night), { headline, sections: shown });
  return { ...mail, reportsFailure: hasFailed };
}

/** A sentence, if all that has gone wrong is harm or an outage that has an alarm of its own. */
function describeKnownCause({ servers, needAttention, red, cancelled }: EmptiedNight): string | undefined {
  if (servers === undefined || cancelled) return undefined;
  const { lost, silences = [], stillAttached = [] } = servers;
  const isExplained =
    stillAttached.length === 0 &&
    lost.every(({ isBlamed }) => isBlamed) &&
    needAttention.every(({ name }) => lost.some(({ hypervisor }) => hypervisor === name));
  if (!isExplained) return undefined;
  if (lost.length > 0)
    return `Defragmentation has ended after ${countLosses(lost)}, which has its own alarm.`;
  return red && silences.length > 0
    ? 'Defragmentation stopped early because of a fault, which has its own alarm.'
    : undefined;
}

/** The worst that has happened. */
function subjectOf({ emptied, failed, needAttention, servers, red, cancelled }: EmptiedNight): string {
  if (servers?.lost.length) return `Defragmentation: ${countLosses(servers.lost)}`;
  if (needAttention.length > 0) return `Defragmentation: ${formatAttention(needAttention)}`;
  if (red) return 'Defragmentation was stopped by a health check';
  if (cancelled) return 'Defragmentation was cancelled';
  if (failed.length > 0) return `Defragmentation could not move ${formatCount(failed.length, 'server')}`;
  const isCalm = reviewSections(servers).every(({ items = [] }) => items.length === 0);
  return `Defragmentation emptied ${formatCount(emptied.length, 'hypervisor')}${isCalm ? ', nothing to do' : ', but needs attention'}`;
}

function summaryOf(night: EmptiedNight): string {
  const { failed, needAttention } = night;
  return [
    formatResult(night),
    ...(failed.length === 0 ? [] : [`${formatCount(failed.length, 'server')} could not be moved.`]),
    ...(needAttention.length === 0 ? [] : [`${formatAttention(needAttention)}.`]),
  ].join(' ');
}

function formatResult({ emptied, moved, movedMb }: EmptiedNight): string {
  const were = (count: number): string => (count === 1 ? 'was' : 'were');
  const gain = `${formatCount(emptied.length, 'hypervisor')} ${were(emptied.length)} emptied`;
  const cost = `${formatCount(moved, 'server')} with ${Math.round(movedMb / MB_PER_GIB)} GiB of memory ${were(moved)} live-migrated`;
  if (moved === 0) return emptied.length === 0 ? 'No servers were moved.' : `${gain} without a migration.`;
  return emptied.length === 0 ? `${cost}, but no hypervisor was emptied.` : `${gain}, and ${cost}.`;
}

function formatAttention({ length }: readonly NamedReason[]): string {
  return `${formatCount(length, 'hypervisor')} ${length === 1 ? 'needs' : 'need'} attention`;
}

function attentionItem({ name, why }: NamedReason): ReportItem {
  const path = `/hypervisors/${encodeURIComponent(name)}`;
  return {
    subject: name,
    text: `${asSentence(why)} The hypervisor is still disabled.`,
    actions: [{ label: 'See what happened', command: `nightshift why ${name}`, path }],
  };
}

function emptiedSection({ emptied, kept, until }: EmptiedNight): ReportSection {
  const reserved = reportText`${formatNames(kept)} ${kept.length === 1 ? 'is' : 'are'} disabled and reserved for reboot-hypervisors until ${{ at: until }}.`;
  return {
    key: 'emptied',
    items: [
      ...(emptied.length === 0
        ? []
        : [
            {
              code: 'emptied',
              facts: { hypervisors: emptied },
              text: `The run emptied ${formatNames(emptied)}.`,
            },
          ]),
      ...(kept.length === 0 ? [] : [{ code: 'reserved', facts: { hypervisors: kept }, text: reserved }]),
    ],
  };
}

function arrivalsSection({ movingAgain }: Arrivals = { movingAgain: 0 }): ReportSection {
  const items: ReportItem[] = [];
  if (movingAgain > 0)
    items.push({
      code: 'moving-again',
      facts: { servers: movingAgain },
      text: `${formatCount(movingAgain, 'server')} will have to move again, because ${movingAgain === 1 ? 'its target' : 'their targets'} also need${movingAgain === 1 ? 's' : ''} a reboot.`,
    });
  return { key: 'arrivals', items };
}

function avoidedSection(avoided: readonly NamedReason[]): ReportSection {
  return { key: 'avoided', title: 'Avoided after refused or failed migrations', items: reasonItems(avoided) };
}

function reasonItems(reasons: readonly NamedReason[]): ReportItem[] {
  return abridge(reasons.map(({ name, why }) => ({ subject: name, text: asSentence(why) })));
}

function abridge(items: readonly ReportItem[]): ReportItem[] {
  const hidden = items.length - MAX_ITEMS;
  return hidden <= 1 ? [...items] : [...items.slice(0, MAX_ITEMS), { text: `There are ${hidden} more.` }];
}

function formatNames(names: readonly string[]): string {
  return formatList(names.toSorted(byName), SHOWN);
}
