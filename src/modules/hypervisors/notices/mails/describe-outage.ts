/** Puts the entries about a maintenance with a date into words. */

import { formatDay, formatInstant } from '../../../../common/format.ts';
import { endSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { EntryOf } from '../../names/list-entry.ts';
import type { MoveBan } from '../../names/outage-plan.ts';
import type { ServerWords } from './server-words.ts';

export const OUTAGE_EFFECTS =
  'A shutdown ends all running programs. Disks and addresses stay the same. Servers start in no particular order, so please make sure that your services start by themselves. We will write if this changes, and when your servers run again.';

const outagesOf = (words: ServerWords) =>
  ({
    stop: { state: 'Off', text: `We will shut ${words.each} down, and start it again afterwards.` },
    possible: {
      state: 'Possibly off',
      text: `We plan to move ${words.each} to another machine while it keeps running. If that does not work, we will shut it down, and start it again afterwards.`,
    },
    left: {
      state: 'Please shut down yourself: off',
      text: `We cannot shut ${words.these} down for you. Please do that in time, and start ${words.them} when we write that the maintenance is over. A server that is still running will crash, and we will then try to start it.`,
    },
    'host-down': {
      state: 'Off',
      text: `The machine of ${words.each} is not answering, so the server may already be down. We cannot move it or shut it down now, and you need not do anything. We will write when this changes.`,
    },
  }) as const;

const WHY_LEFT: Readonly<Partial<Record<MoveBan, string>>> = {
  'policy-never': 'Its settings forbid us to shut it down.',
  locked: 'It is locked.',
  'not-active':
    'It is not in the status ACTIVE. If it is paused, in rescue mode or being resized, end that first, or it cannot be shut down.',
  'needs-secret': 'It needs a secret to start, which only you may have.',
  'encrypted-volume': 'It may have an encrypted volume, whose key only you may have.',
  'no-notice': 'We could not give you enough notice of a shutdown.',
};

export function describeOutage(
  { how, ban, cpu, from, until, reason, isRenewed }: EntryOf<'outage'>,
  zone: string,
  words: ServerWords,
) {
  const start = formatInstant(from, zone);
  const [heading, text] =
    how === 'move'
      ? [
          `Restart on another machine on ${start} or later`,
          `We will move ${words.each} to another machine, in that night or a later one before ${formatInstant(until, zone)}.`,
        ]
      : [
          `${outagesOf(words)[how].state} from ${start} until about ${formatInstant(until, zone)}`,
          outagesOf(words)[how].text,
        ];
  return {
    heading,
    sentences: [ban && WHY_LEFT[ban], cpu && `Its new processor will be from ${cpu}.`],
    textForAll: endSentence(
      joinClauses(
        isRenewed ? 'These dates replace the earlier ones' : undefined,
        text,
        `The reason: ${reason}`,
      ),
    ),
  };
}

const endsOf = (words: ServerWords) =>
  ({
    moved: {
      heading: 'Moved, and no longer affected',
      textForAll: `We will not shut ${words.each} down for this maintenance, because it is on another machine now.`,
    },
    'called-off': {
      heading: 'Maintenance called off',
      textForAll:
        'We will not shut anything down for it. If you have shut a server down, you can start it again.',
    },
    'moved-without-restart': {
      heading: 'Moved, and no restart is needed',
      textForAll: `We will not restart ${words.each} for this maintenance, because it is on another machine now.`,
    },
    stays: {
      heading: 'Restart called off',
      textForAll: `We are leaving ${words.each} on its machine for now. We will write again before we move it with a restart.`,
    },
    ended: {
      heading: 'Maintenance over',
      textForAll: `We have not shut ${words.these} down. Please start ${words.ifStopped}. A server that is in ERROR needs a hard reboot instead.`,
    },
  }) as const;

export function describeOutageOver(
  { how, announced }: EntryOf<'outage-over'>,
  zone: string,
  words: ServerWords,
) {
  const { heading, textForAll } = endsOf(words)[how];
  const which =
    announced &&
    `This is about the maintenance that we announced for ${formatDay(announced.from, zone)} ("${announced.reason}").`;
  const others = 'Any other work that we have announced is not affected.';
  return { heading, textForAll: [which, textForAll, others].filter(Boolean).join(' ') };
}
