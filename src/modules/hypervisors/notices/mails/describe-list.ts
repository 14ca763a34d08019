/** Puts an owner's list into words. Servers with the same news share a section, and no explanation is repeated. */

import { formatCount, formatDay, formatDuration, formatInstant } from '../../../../common/format.ts';
import { endSentence } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { CardSection, ListSection } from '../../../openstack/owners/owner-list.ts';
import {
  type DelayReason,
  type EntryOf,
  isLongStop,
  isOffForOutage,
  type ListEntry,
  type ListedServer,
} from '../../names/list-entry.ts';
import { describeRequest } from '../../obstacles/servers/owner-requests.ts';
import { isCertainRestart } from '../outcomes/judge-outcome.ts';
import { describeOutage, describeOutageOver, OUTAGE_EFFECTS } from './describe-outage.ts';
import { ONE_SERVER, SEVERAL_SERVERS, type ServerWords } from './server-words.ts';

/** The order of the sections: bad news, what the owner has to do, what is planned, and what is over. */
const ORDER: readonly ListEntry['kind'][] = [
  'harmed',
  'suspected',
  'not-booted',
  'unreachable',
  'still-down',
  'left-down',
  'down',
  'question',
  'request',
  'outage',
  'restart',
  'stop',
  'cold-move',
  'unpause',
  'network-gap',
  'running-again',
  'reachable',
  'alive-again',
  'no-longer-suspected',
  'delayed',
  'postponed',
  'called-off',
  'outage-over',
  'unpause-over',
  'network-gap-over',
  'live-move',
];

/** Their words say that a server keeps running until some date, which does not bind an outage. */
const PROMISES_TO_WAIT: ReadonlySet<ListEntry['kind']> = new Set([
  'question',
  'restart',
  'delayed',
  'postponed',
]);

interface EntryInWords {
  readonly heading: string;
  /** Servers share a section if they have the same heading and this text. */
  readonly textForAll?: string;
  /** The sentences about this server. Those that do not apply are false or undefined. */
  readonly sentences?: readonly (string | false | undefined)[];
  readonly commands?: readonly string[];
}

export function sortList(entries: readonly ListEntry[]): ListEntry[] {
  const startOf = (entry: ListEntry): EpochMs => ('from' in entry ? entry.from : 0);
  return entries.toSorted(
    (a, b) =>
      ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind) ||
      startOf(a) - startOf(b) ||
      a.server.name.localeCompare(b.server.name, 'en', { numeric: true }),
  );
}

export function describeList(entries: readonly ListEntry[], zone: string): ListSection[] {
  const outages = findFirstOutages(entries);
  return groupAlike(entries, zone).map((alike) =>
    describeSection(alike, { zone, outages, words: alike.length === 1 ? ONE_SERVER : SEVERAL_SERVERS }),
  );
}

/** For her page, which shows each section on the card of each of its servers. */
export function describeForCards(entries: readonly ListEntry[], zone: string): CardSection[] {
  const outages = findFirstOutages(entries);
  return groupAlike(entries, zone).map((alike) => {
    const entry = alike[0]!;
    return {
      ...describeSection(alike, { zone, outages, words: ONE_SERVER }),
      part: partOf(entry),
      at: dateOf(entry),
    };
  });
}

/** By server id: when its first outage begins. */
export function findFirstOutages(entries: readonly ListEntry[]): Map<string, EpochMs> {
  const outages = entries.flatMap((entry) =>
    isOffForOutage(entry) ? [[entry.server.id, entry.from] as const] : [],
  );
  return new Map(outages.toSorted(([, a], [, b]) => b - a));
}

function partOf(entry: ListEntry): CardSection['part'] {
  if (ORDER.indexOf(entry.kind) <= ORDER.indexOf('down')) return 'now';
  if (entry.kind === 'request' || (entry.kind === 'question' && entry.answer === undefined)) return 'must';
  if (entry.kind === 'outage' && entry.how === 'left') return 'must';
  return 'from' in entry || entry.kind === 'postponed' ? 'planned' : 'earlier';
}

function dateOf(entry: ListEntry): EpochMs | undefined {
  if (entry.kind === 'request') return entry.by;
  if (entry.kind === 'question' && entry.answer === undefined) return entry.deadline;
  return 'from' in entry ? entry.from : undefined;
}

function groupAlike(entries: readonly ListEntry[], zone: string): ListEntry[][] {
  const groups = Map.groupBy(sortList(entries), (entry) => {
    const { heading, textForAll } = describeEntry(entry, zone, SEVERAL_SERVERS);
    return `${heading} ${textForAll} ${nameOutage(entry)}`;
  });
  return [...groups.values()];
}

interface Wording {
  readonly zone: string;
  readonly outages: ReadonlyMap<string, EpochMs>;
  readonly words: ServerWords;
}

function describeSection(alike: readonly ListEntry[], { zone, outages, words }: Wording): ListSection {
  const first = alike[0]!;
  const { heading, textForAll } = describeEntry(first, zone, words);
  const servers = alike.map((entry) => {
    const { server } = entry;
    const { sentences = [], commands = [] } = describeEntry(entry, zone, words);
    const outage = PROMISES_TO_WAIT.has(entry.kind) ? outages.get(server.id) : undefined;
    const caveat =
      outage !== undefined &&
      `Whatever you answer, the outage from ${formatInstant(outage, zone)} affects it too.`;
    const text = [...sentences, caveat].filter(Boolean).join(' ');
    return { id: server.id, name: server.name, details: describeServer(server), text, commands };
  });
  return {
    kind: first.kind,
    heading,
    servers,
    text: [textForAll, nameOutage(first)].filter(Boolean).join(' '),
  };
}

/** She knows an outage by the reason that its notice gave. */
function nameOutage(entry: ListEntry): string | undefined {
  const isNamed = 'announced' in entry && entry.announced !== undefined;
  const reason = 'outageReason' in entry && !isNamed ? entry.outageReason : undefined;
  return reason && endSentence(`The reason for the outage: ${reason}`);
}

/** Names need not be unique, so a server without an address is shown with its ID. */
export function describeServer({ id, address = `ID ${id}`, project }: ListedServer): string {
  return project === undefined ? address : `${address}, project ${project}`;
}

function describeEntry(entry: ListEntry, zone: string, words: ServerWords): EntryInWords {
  const at = (time: EpochMs): string => formatInstant(time, zone);
  const day = (time: EpochMs): string => formatDay(time, zone);
  const fallback = (until: EpochMs): string =>
    `If that night is not possible, we will restart ${words.them} before ${at(until)}, or write to you again.`;
  switch (entry.kind) {
    case 'restart': {
      const { cause, olderCpu, isRenewed, declined } = entry;
      return {
        heading: `${isCertainRestart(entry) ? 'Restart' : 'Possible restart'} on ${at(entry.from)} or later that night`,
        textForAll: fallback(entry.until),
        sentences: [
          WHY_RESTARTED.get(cause) ?? 'Its settings forbid moving it.',
          olderCpu &&
            `It ${cause === 'spare' ? 'would then' : 'will'} start on a machine with an older CPU, and so lose some CPU features.`,
          isRenewed && 'This replaces its earlier date.',
          declined &&
            `You asked us to keep it running until ${day(declined.until)}, but we cannot wait that long. Our reason: ${declined.why}`,
        ],
      };
    }
    case 'stop': {
      const { from, until, offForMs = 0 } = entry;
      const length =
        until === undefined ? `for about ${formatDowntime(offForMs)}` : `until about ${at(until)}`;
      return {
        heading: isLongStop(entry)
          ? `Shutdown on ${at(from)} or later, ${length}`
          : `Restart on ${at(from)} or later`,
        sentences: [preparation(entry.status, 'will')],
      };
    }
    case 'outage':
      return describeOutage(entry, zone, words);
    case 'outage-over':
      return describeOutageOver(entry, zone, words);
    case 'cold-move':
      return { heading: `Restart on another machine on ${at(entry.from)} or later` };
    case 'unpause':
      return {
        heading: `Brief unpause and move on ${at(entry.from)} or later`,
        textForAll: `We can safely move a paused server only if it has run since its last move. We will therefore unpause ${words.each}, pause it again at once, and move it. Its programs usually run for a few seconds, and can use the network. If that must not happen, lock the server and contact us.`,
      };
    case 'unpause-over':
      return {
        heading: entry.isMoved ? 'Moved, and paused as before' : 'No further unpause is planned',
        textForAll: 'You do not need to do anything. We will write again before we unpause a server.',
      };
    case 'network-gap':
      return {
        heading: `Move with a network interruption on ${at(entry.from)} or later`,
        textForAll: `We will move ${words.each} to another machine, without a restart. Its SR-IOV network card cannot move with it, so the card is unplugged for the whole move, which can take several minutes. Connections through that card may break. Please make sure that the server configures the card when it is plugged in again.`,
      };
    case 'network-gap-over':
      return entry.isMoved
        ? {
            heading: 'Moved to another machine',
            textForAll: `Please check that the SR-IOV network of ${words.each} is working.`,
          }
        : {
            heading: 'Move called off',
            textForAll:
              'You do not need to do anything. We will write again before we interrupt the network.',
          };
    case 'live-move':
      return {
        heading: `Move without a restart on ${at(entry.from)} or later`,
        textForAll: `We move ${words.each} to another machine while it keeps running. It may be slower or pause briefly.`,
      };
    case 'question':
      if (entry.answer === 'yes')
        return {
          heading: `Restart on ${at(entry.from)} or later, as agreed`,
          sentences: [preparation(entry.status, 'will')],
        };
      if (entry.answer === 'no')
        return {
          heading: 'Restart not agreed',
          textForAll: 'Without your consent or a further notice, the maintenance has to wait.',
        };
      return {
        heading: `Please tell us by ${at(entry.deadline)} whether we may restart`,
        sentences: [
          `Technical reason: ${entry.why}.`,
          preparation(entry.status, 'would'),
          entry.instead && `You can also solve this yourself. ${entry.instead.text}`,
        ],
        commands: entry.instead && [entry.instead.command],
        textForAll: `We will not stop ${words.any} before ${at(entry.from)} for this restart. Without your consent or a further notice, the maintenance has to wait. If you no longer need a server, you can shut it down or delete it instead of answering.`,
      };
    case 'request': {
      const { action, text, commands } = describeRequest(entry.cause, entry.server.id)!;
      return {
        heading: `Please ${action}${entry.by ? ` by ${day(entry.by)}` : ''}`,
        textForAll: text,
        commands,
      };
    }
    case 'running-again': {
      const { downFrom, downUntil } = entry;
      return {
        heading: entry.isUnconfirmed ? 'Started again' : 'Running again',
        sentences: [
          downUntil && entry.wentOff === undefined
            ? `It was down for ${formatDowntime(downUntil - downFrom)}, from ${at(downFrom)}.`
            : describeWentOff(entry, zone),
        ],
        textForAll: `${entry.isUnconfirmed ? 'We cannot see whether the boot has succeeded. ' : ''}Please check that your services have started.`,
      };
    }
    case 'down':
    case 'still-down':
    case 'left-down': {
      const { heading, textForAll } = notRunning(words)[entry.kind];
      return {
        heading: entry.until === undefined ? heading : `${heading} until about ${at(entry.until)}`,
        sentences: [describeWentOff(entry, zone)],
        textForAll,
      };
    }
    case 'harmed':
      if (entry.stillRuns)
        return {
          heading: 'Still running, but shown in ERROR',
          sentences: [
            `We tried to move it to another machine on ${at(entry.noticedAt)}, and that did not work.`,
          ],
          textForAll: 'Our operators will correct the status. You do not need to restart anything.',
        };
      if (entry.isUntouched)
        return {
          heading: 'Went down with its machine',
          sentences: [`We confirmed this on ${at(entry.noticedAt)}.`],
          textForAll: `The machine has failed, which is like a power cut for its servers. Please start ${words.ifStopped}, and check its data and services. Contact us if you cannot start it.`,
        };
      return {
        heading: 'Failed after our maintenance',
        sentences: [
          `We noticed this on ${at(entry.noticedAt)}.`,
          ...(entry.isRecurring ? [KEEPS_FAILING] : []),
        ],
        textForAll: `We are sorry, because our work may be the cause. Please check ${words.each} and its services, and contact us if you cannot start it.`,
      };
    case 'suspected':
      return {
        heading: 'May not be working after our maintenance',
        sentences: [
          `We noticed on ${at(entry.noticedAt)} that it seems to ${entry.seemsToHang ? 'hang' : 'have lost its network'}.`,
          entry.seemsToHang
            ? 'If it does not respond, it needs a hard reboot.'
            : 'A restart will probably not help.',
        ],
        textForAll: `Our work may be the cause. Please check ${words.each}. We will write again when we see a change.`,
      };
    case 'not-booted':
      return {
        heading: 'Started, but seems not to have booted',
        commands: [`openstack console log show ${entry.server.id}`],
        textForAll: `We restarted ${words.each} for our maintenance, and saw no activity in the next ten minutes. Its console log shows how far it has got. Please contact us if you need help.`,
      };
    case 'alive-again':
      return {
        heading: 'Showing signs of life again',
        textForAll: 'Please check that your services are working.',
      };
    case 'no-longer-suspected':
      return {
        heading: 'Our warning no longer applies',
        textForAll: `Somebody has stopped, restarted or moved ${words.each} since. Please contact us if one still does not work.`,
      };
    case 'unreachable':
      return {
        heading: 'We cannot reach its machine',
        sentences: [`We noticed this on ${at(entry.noticedAt)}.`],
        textForAll:
          'The machine may have failed, or only our connection to it, so your servers may well be running. We will write again when we know more.',
      };
    case 'reachable':
      if (entry.wasRebooted)
        return {
          heading: 'We can reach its machine again, after a reboot',
          textForAll: `An operator has rebooted the machine. Please start ${words.ifStopped}.`,
        };
      return {
        heading: 'We can reach its machine again',
        textForAll: 'The machine was running all the time. You do not need to do anything.',
      };
    case 'delayed':
      return {
        heading: `Restart postponed until ${at(entry.from)} or later that night`,
        textForAll: `${entry.reason ? `We have to wait, because ${WHY_DELAYED[entry.reason]}. ` : ''}${fallback(entry.until)}`,
      };
    case 'postponed':
      if (entry.missedDate !== undefined)
        return {
          heading: `Restart postponed from ${at(entry.missedDate)}`,
          textForAll:
            'This mail was delayed. If we have sent you a later date, that one holds. Otherwise we will write again before we restart anything.',
        };
      return {
        heading: 'Restart postponed',
        sentences: [entry.isOff && 'It is shut down. If you start it, it may need a restart later.'],
        textForAll: `${entry.reason ? `We have to wait, because ${WHY_DELAYED[entry.reason]}` : 'The maintenance is still needed'}. We will send you a new date before we restart anything.`,
      };
    case 'called-off':
      if (entry.announced !== undefined)
        return {
          heading: 'Restart called off, because of a shutdown',
          sentences: [`Its restart was announced for ${at(entry.announced.from)}.`],
          textForAll: `We have shut ${words.each} down for other maintenance, and will start it again afterwards. If it still needs a restart then, we will send you a new date first.`,
        };
      return {
        heading: 'Restart called off',
        sentences: [entry.isOff && 'It is shut down. You can start it whenever you like.'],
        textForAll: 'We no longer need to restart anything for this maintenance.',
      };
  }
}

function describeWentOff(
  { wentOff, downFrom }: Pick<EntryOf<'running-again'>, 'wentOff' | 'downFrom'>,
  zone: string,
): string {
  if (wentOff === undefined) return `We shut it down on ${formatInstant(downFrom, zone)}.`;
  return wentOff === 'lost-power'
    ? 'It lost power while it was running, so please check its data.'
    : 'Its machine is not back in service yet.';
}

function formatDowntime(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / MINUTE_MS));
  return minutes < 60 ? formatCount(minutes, 'minute') : formatDuration(ms);
}

const WHY_DELAYED: Readonly<Record<DelayReason, string>> = {
  'work-stopped': 'we are looking into a problem first',
  'machine-held': 'our operators have to work on the machine first',
  'update-on-trial': 'an update has to be tried on other machines first',
  'no-room': 'we have no room yet for the other servers on the machine',
  'other-servers': 'other servers cannot leave the machine yet',
  'other-owner': 'another server on the same machine has to keep running for longer',
  'no-time': 'other machines have to be updated first',
  'late-notice': 'our notice reached you late',
};

const KEEPS_FAILING =
  'Its machine keeps failing, so this may happen again. While that lasts, we will write only once a day.';

const notRunning = (words: ServerWords) =>
  ({
    down: {
      heading: 'Down for maintenance',
      textForAll: `We will start ${words.each} as soon as its machine is back.`,
    },
    'still-down': {
      heading: 'Still down',
      textForAll:
        'We are sorry that the maintenance is taking longer than planned. We will write again when it is over. Please contact us if you need a server urgently.',
    },
    'left-down': {
      heading: 'Not running',
      textForAll:
        'Somebody else has acted since then, so we will not start anything. Please do that yourself when you are ready.',
    },
  }) satisfies Record<string, EntryInWords>;

const WHY_RESTARTED: ReadonlyMap<string, string> = new Map([
  ['device', 'We cannot move it to another machine, because it uses a GPU or a similar device of this one.'],
  ['group', 'Its server group forbids moving it.'],
  ['keeps-failing', 'Our attempts to move it have failed.'],
  ['moved-while-paused', 'We cannot move it again unless you unpause it.'],
  ['above-capacity', 'We cannot move it, because its machine is overbooked.'],
  ['no-room', 'We have no room for it elsewhere.'],
  ['cpu-feature-lost', 'Our updated machines lack a CPU feature, which it loses with this restart.'],
  ['spare', 'Only if we cannot move it.'],
  ['unknown', 'We cannot move it.'],
]);

/** Nova cannot stop a server in these states as it is. */
function preparation(status: string | undefined, verb: 'will' | 'would'): string | undefined {
  return new Map([
    ['RESCUE', `We ${verb} end its rescue mode first, so it ${verb} start from its own disk afterwards.`],
    ['VERIFY_RESIZE', `We ${verb} confirm its resize first. After that, the resize cannot be reverted.`],
    ['PAUSED', `We ${verb} unpause it first, and it ${verb} be running afterwards.`],
  ]).get(status ?? '');
}

/** What a restart means, once for the whole list. Empty if the list announces none. */
export function describeRestartEffects(entries: readonly ListEntry[]): string {
  if (entries.some((entry) => isOffForOutage(entry) || isLongStop(entry))) return OUTAGE_EFFECTS;
  if (
    !entries.some(({ kind }) =>
      ['restart', 'stop', 'cold-move', 'question', 'delayed', 'outage'].includes(kind),
    )
  )
    return '';
  const minutes = Math.max(...entries.map((entry) => (entry.kind === 'restart' && entry.minutes) || 0));
  const duration = minutes === 0 ? '' : ` takes about ${formatCount(minutes, 'minute')}, and`;
  return `A restart${duration} ends all running programs. Disks and addresses stay the same. Please save your work, and make sure that your services start by themselves.`;
}
