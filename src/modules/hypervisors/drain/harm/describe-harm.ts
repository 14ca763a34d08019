/** Puts lost servers into words: for a breaker, the report of a run, `why`, and the mail that goes out at once. */
import { formatCount, formatList } from '../../../../common/format.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, reportText } from '../../../../core/reports/text.ts';
import { enableCommand } from '../../compute-service/disable-reason.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { MachineCrash } from '../../state/crashes.ts';
import { ALL_REBOOTS, kernelBreaker } from '../../state/reboot-breakers.ts';
import type { LostServer, Symptom, WatchedServer } from '../../tables/watched-servers.ts';
import { crashSection, describeCrashes } from './describe-crashes.ts';
import { isHostFailure } from './judge-servers.ts';

/** What has become of the servers that a run has moved or restarted. */
export type ServerReview = {
  /** Includes servers of earlier runs whose loss was noticed during this one. */
  readonly lost: readonly LostServer[];
  /** The machines whose crash was noticed during this run. Absent in journals of earlier releases, as is `deleted`. */
  readonly crashes?: readonly MachineCrash[];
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

const MAX_NAMED = 3;
/** A power cut can cost thousands of servers. */
const MAX_LISTED = 100;
const AFTERWARDS = { started: 'It has been started again', deleted: 'It has been deleted since' } as const;
const COINCIDENCE = 'It ran for a while first, so its owner may be the cause';

/** Completes a sentence about the server. */
export function describeSymptom(symptom: Symptom): string {
  switch (symptom.kind) {
    case 'error':
      return 'is in ERROR';
    case 'paused':
      return 'is stuck in a paused state';
    case 'stopped':
      return 'stopped running';
    case 'host-crashed':
      return 'went down with its hypervisor';
    case 'evacuated':
      return 'was evacuated from its failed hypervisor';
    case 'silent':
      return `no longer responds at ${symptom.address}`;
  }
}

function describeLoss(loss: LostServer): string {
  const { name, symptom, work, hypervisor } = loss;
  if (work === 'hosted' || isHostFailure(loss)) return `${name} ${describeSymptom(symptom)} ${hypervisor}`;
  const after = {
    moved: 'its migration to',
    restarted: 'its restart on',
    stayed: 'its failed migration off',
  };
  return `${name} ${describeSymptom(symptom)} after ${after[work]} ${hypervisor}`;
}

/** The harm that has opened a breaker; undefined if there is none. */
export function describeStoppingHarm(review: ServerReview | undefined): string | undefined {
  const crashes = review?.crashes?.filter(({ isBlamed }) => isBlamed) ?? [];
  const lost = review?.lost.filter(({ isBlamed }) => isBlamed) ?? [];
  if (crashes.length + lost.length === 0) return undefined;
  return joinClauses(
    crashes.length > 0 ? describeCrashes(crashes) : undefined,
    lost.length > 0 ? describeLosses(lost) : undefined,
  );
}

export function describeLosses(lost: readonly LostServer[]): string {
  const count = lost.length === 1 ? 'a server was lost' : `${lost.length} servers were lost`;
  return joinClauses(count, ...lost.slice(0, MAX_NAMED).map(describeLoss));
}

function lossItem(loss: LostServer, remark?: string): ReportItem {
  const { id, hypervisor, symptom, isBlamed } = loss;
  const isStopped = symptom.kind === 'stopped' || symptom.kind === 'host-crashed';
  const command = `openstack server ${isStopped ? 'start' : 'reboot --hard'} ${id}`;
  const afterwards =
    symptom.kind === 'stopped' && symptom.afterwards ? AFTERWARDS[symptom.afterwards] : undefined;
  const mayBeDown = afterwards === undefined && symptom.kind !== 'evacuated';
  const mayBeCoincidence = !isBlamed && !isHostFailure(loss);
  return {
    code: 'server-lost',
    facts: { server: id, hypervisor, symptom: symptom.kind },
    text: asSentence(
      joinClauses(describeLoss(loss), mayBeCoincidence ? COINCIDENCE : undefined, afterwards, remark),
    ),
    actions:
      mayBeDown && !mayBeCoincidence
        ? [{ label: `If it is still down once ${hypervisor} is repaired, run`, command }]
        : [],
  };
}

/** With `owners`, it says of each server whose it is. */
export function lossSection(lost: readonly LostServer[], owners?: Alarm['owners']): ReportSection {
  const items = lost.slice(0, MAX_LISTED).map((loss) => {
    const owner = owners?.[loss.id];
    const told = owner?.isMailed ? 'gets a mail about this' : 'has not been told';
    return lossItem(loss, owners && (owner ? `Its owner, ${owner.email}, ${told}` : 'Its owner is unknown'));
  });
  const others = lost.length - items.length;
  const rest = {
    text: `${formatCount(others, 'more server was', 'more servers were')} lost. \`nightshift why SERVER\` shows each loss.`,
  };
  return {
    key: 'lost',
    title: 'Lost servers',
    state: NEEDS_ATTENTION,
    items: others > 0 ? [...items, rest] : items,
  };
}

/** For a report about the server itself. The time of a stop or a crash is known, but not that of the other symptoms. */
export function datedLossItem(loss: LostServer): ReportItem {
  const { symptom, noticedAt } = loss;
  const when =
    'at' in symptom && symptom.at !== undefined
      ? reportText`This server was lost on ${{ at: symptom.at }}.`
      : reportText`Nightshift noticed the loss of this server on ${{ at: noticedAt }}.`;
  const item = lossItem(loss);
  return { ...item, text: joinSentences([when, item.text]) };
}

export function reviewSections(review: ServerReview | undefined): ReportSection[] {
  if (review === undefined) return [];
  return [
    crashSection(review.crashes ?? []),
    lossSection(review.lost),
    { key: 'opened-breakers', title: 'Circuit breakers', items: describeOpenedBreakers(review) },
    {
      key: 'volumes',
      title: 'Volumes that were not detached',
      state: NEEDS_ATTENTION,
      items: (review.stillAttached ?? []).flatMap(volumeItems),
    },
    {
      key: 'watched',
      title: 'Servers afterwards',
      text: [describeWellServers(review), describeDeleted(review)].filter(Boolean).join(' '),
    },
  ];
}

function describeOpenedBreakers({ lost, crashes = [] }: ServerReview): ReportItem[] {
  const stopsAllReboots = lost.some((loss) => loss.isBlamed && !isHostFailure(loss));
  const kernels = [...lost, ...crashes].flatMap(({ isBlamed, kernel }) => (isBlamed && kernel) || []);
  const breakers = [...(stopsAllReboots ? [ALL_REBOOTS] : []), ...new Set(kernels.map(kernelBreaker))];
  if (breakers.length === 0) return [];
  const names = formatList(breakers.map((name) => `"${name}"`));
  const actions = breakers.map((name) => ({
    label: 'After fixing the cause, run',
    command: resetCommand(name),
  }));
  const text = `This harm has opened the ${breakers.length > 1 ? 'breakers' : 'breaker'} ${names}.`;
  return [{ code: 'breakers-opened', facts: { breakers }, text, actions }];
}

export function describeStaleVolume(volume: string, server: string): string {
  return `The volume ${volume} of ${server} is still attached to its previous hypervisor. The log of cinder-volume has the cause.`;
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

function describeWellServers({ well, responded, whyUnknown }: ServerReview): string {
  if (whyUnknown !== undefined) return `The servers could not be checked. ${asSentence(whyUnknown)}`;
  if (well === 0) return '';
  const inNova = `Nova shows no harm to ${formatCount(well, 'server that was', 'servers that were')} moved or restarted.`;
  if (responded === 0) return `${inNova} Reachability was not checked; see the option monitor.`;
  const others = responded < well ? ' The reachability of the others was not checked.' : '';
  return `${inNova} ${responded} responded over the network.${others}`;
}

function describeDeleted({ deleted = 0 }: ServerReview): string {
  if (deleted === 0) return '';
  const [servers, they] =
    deleted === 1 ? ['1 server was', 'it was'] : [`${deleted} servers were`, 'they were'];
  return `${servers} deleted after the work, so it is unknown whether ${they} well.`;
}

export interface Alarm {
  readonly lost: readonly LostServer[];
  /** Mail addresses by server id. */
  readonly owners: Readonly<Record<string, { readonly email: string; readonly isMailed?: boolean }>>;
  /** The hypervisors that were disabled because of these losses. */
  readonly disabled: readonly string[];
  /** The hypervisors that are running a kernel whose breaker is open. */
  readonly onSameKernel: readonly string[];
}

export function lossMail(site: MailSite, alarm: Alarm): Mail {
  const { lost, owners } = alarm;
  const hosts = formatList([...new Set(lost.map(({ hypervisor }) => hypervisor))], MAX_NAMED);
  const subject = `${formatCount(lost.length, 'server was', 'servers were')} lost on ${hosts}`;
  const blamed = lost.filter(({ isBlamed }) => isBlamed);
  const until = blamed.length > 0 ? 'until you reset the breaker' : 'until its next run';
  return operatorMail(site, subject, {
    headline: `${subject}. Nightshift has stopped migrating servers ${until}.`,
    sections: [
      lossSection(lost, owners),
      {
        key: 'attention',
        title: 'What to do',
        state: NEEDS_ATTENTION,
        items: listRecoverySteps(blamed, alarm),
      },
    ],
  });
}

function listRecoverySteps(blamed: readonly LostServer[], { disabled, onSameKernel }: Alarm): ReportItem[] {
  if (blamed.length === 0) return [];
  const kernels = new Map(blamed.map(({ hypervisor, kernel }) => [hypervisor, kernel]));
  const hosts = [...kernels].map(([name, kernel]): ReportItem => {
    const cause = `Look for the cause on ${name}, in its network and in the logs of libvirt and the kernel.`;
    const update =
      kernel &&
      `It was recently rebooted into kernel ${kernel}, so try its previous kernel. See docs/guides/health-checks.md.`;
    const isDisabled = disabled.includes(name);
    return {
      text: [cause, update, isDisabled && 'Nightshift has disabled it.'].filter(Boolean).join(' '),
      actions: isDisabled ? [{ label: 'When it is repaired, run', command: enableCommand(name) }] : [],
    };
  });
  const others = onSameKernel.filter((name) => !kernels.has(name));
  if (others.length > 0) {
    const text = `The suspected kernel is also running on ${formatList(others, 20)}. Nightshift migrates no servers there, but Nova may still place new ones there.`;
    hosts.push({ text });
  }
  const kernelResets = [...new Set(blamed.flatMap(({ kernel }) => kernel ?? []))].map((kernel) => ({
    label: `If kernel ${kernel} was not the cause, also run`,
    command: resetCommand(kernelBreaker(kernel)),
  }));
  const resume = { label: 'To continue, run', command: resetCommand(ALL_REBOOTS) };
  return [...hosts, { text: 'Reboots and defragmentation are stopped.', actions: [resume, ...kernelResets] }];
}
