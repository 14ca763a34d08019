/**
 * The part of a run's report that says whether the servers that it moved and the machines that it rebooted have stayed
 * well.
 */

import { formatCount, formatList } from '../../../common/format.ts';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import { resetCommand } from '../../../core/breakers/breakers.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import { describeStop } from '../names/breakers.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { updateBreaker } from '../tables/reboot-breakers.ts';
import type { LostServer, Suspect, WatchedServer } from '../tables/watched-servers.ts';
import type { MachineCrash, MachineSilence } from './crashed-machines/crashes.ts';
import { crashSection, describeCrashes } from './crashed-machines/describe-crashes.ts';
import { silenceSection } from './crashed-machines/describe-silences.ts';
import { listOpenedByLoss } from './incidents/incidents.ts';
import { describeLosses, lossSection } from './lost-servers/describe-losses.ts';
import { describeDoubts, suspectSection } from './signs/describe-signs.ts';
import type { SignCounts } from './signs/suspects.ts';

/** What has become of the servers that a run has moved or restarted. */
export type ServerReview = {
  /** Includes servers of earlier runs whose loss was noticed during this one. */
  readonly lost: readonly LostServer[];
  /** The machines whose crash was noticed during this run. */
  readonly crashes?: readonly MachineCrash[];
  /** The machines that fell silent during this run, and still are. */
  readonly silences?: readonly MachineSilence[];
  /** A mail about the start or the end of a silence is due. */
  readonly hasNewsOfSilence?: boolean;
  /** The servers whose signs of life went missing during this run, and still are. */
  readonly suspects?: readonly Suspect[];
  /** The suspects of the last day that have stopped nothing. They are not among `suspects`. */
  readonly doubts?: readonly Suspect[];
  /** A mail about the start or the end of a suspicion is due. */
  readonly hasNewsOfSigns?: boolean;
  /** Of the servers that are `well` in Nova. */
  readonly signs?: SignCounts;
  /** How many servers were deleted afterwards. */
  readonly deleted?: number;
  /** How many servers show no harm. */
  readonly well: number;
  /** How many of those have answered the probe of the option `monitor`. */
  readonly responded: number;
  /** The servers with a volume that is still attached to their previous hypervisor. */
  readonly stillAttached?: readonly WatchedServer[];
  /** The error, if Nova could not be asked. */
  readonly whyUnknown?: string;
};

/** The harm that has opened a breaker; undefined if there is none. */
export function describeStoppingHarm(review: ServerReview | undefined): string | undefined {
  const crashes = review?.crashes?.filter(({ isBlamed }) => isBlamed) ?? [];
  const lost = review?.lost.filter(({ isBlamed, isTolerated }) => isBlamed && !isTolerated) ?? [];
  if (crashes.length + lost.length === 0) return undefined;
  return joinClauses(
    crashes.length > 0 ? describeCrashes(crashes) : undefined,
    lost.length > 0 ? describeLosses(lost) : undefined,
  );
}

export function reviewSections(review: ServerReview | undefined): ReportSection[] {
  if (review === undefined) return [];
  return [
    crashSection(review.crashes ?? []),
    silenceSection(review.silences ?? []),
    lossSection(review.lost),
    suspectSection(review.suspects ?? []),
    { key: 'opened-breakers', title: 'What has stopped', items: describeOpenedBreakers(review) },
    volumeSection(review.stillAttached ?? []),
    {
      key: 'watched',
      title: 'Servers afterwards',
      text: [describeWellServers(review), describeDeleted(review), describeDoubts(review.doubts ?? [])]
        .filter(Boolean)
        .join(' '),
    },
  ];
}

function describeOpenedBreakers({ lost, crashes = [] }: ServerReview): ReportItem[] {
  const ofCrashes = crashes.filter(({ isBlamed }) => isBlamed).map(updateBreaker);
  const breakers = [...new Set([...lost.flatMap(listOpenedByLoss), ...ofCrashes])];
  if (breakers.length === 0) return [];
  const actions = breakers.map((name) => ({
    label: 'After fixing the cause, run',
    command: resetCommand(name),
  }));
  const text = `Because of this harm, ${formatList(breakers.map((name) => describeStop(name)))}.`;
  return [{ code: 'breakers-opened', facts: { breakers }, text, actions }];
}

export function describeStaleVolume(volume: string, server: string): string {
  return `The volume ${volume} of ${server} is still attached to its previous hypervisor. The log of cinder-volume has the cause.`;
}

export function volumeSection(stillAttached: readonly WatchedServer[]): ReportSection {
  const items = stillAttached.flatMap(volumeItems);
  return { key: 'volumes', title: 'Volumes that were not detached', state: NEEDS_ATTENTION, items };
}

function volumeItems({ id, name, staleVolumes = [] }: WatchedServer): ReportItem[] {
  return staleVolumes.map((volume) => ({
    code: 'volume-not-detached',
    facts: { server: id, volume },
    text: describeStaleVolume(volume, name),
    actions: [
      { label: 'To see both attachments, run', command: `openstack volume show ${volume} -c attachments` },
    ],
  }));
}

function describeWellServers({ well, responded, signs, whyUnknown }: ServerReview): string {
  if (whyUnknown !== undefined) return `The servers could not be checked. ${asSentence(whyUnknown)}`;
  if (well === 0) return '';
  const { alive, missing } = signs ?? { alive: responded, missing: 0 };
  const servers = `${formatCount(well, 'server')} that this run moved or restarted`;
  if (alive + missing === 0) return `Nova shows no harm to ${servers}. No signs of life could be read.`;
  const unread = well - alive - missing;
  const clauses = [
    `${alive} of ${servers} showed signs of life`,
    responded > 0 && `${responded} responded over the network`,
    missing > 0 && `${formatCount(missing, 'is', 'are')} missing a sign`,
    unread > 0 && `${formatCount(unread, 'has', 'have')} none that Nightshift can read`,
  ];
  return `${clauses.filter(Boolean).join('; ')}.`;
}

function describeDeleted({ deleted = 0 }: ServerReview): string {
  if (deleted === 0) return '';
  const [servers, they] =
    deleted === 1 ? ['1 server was', 'it was'] : [`${deleted} servers were`, 'they were'];
  return `${servers} deleted after the work, so it is unknown whether ${they} well.`;
}
