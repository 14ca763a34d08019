/** The forms on an owner's page. Servers share a form if they have the same choices and the same saved answer. */

import { formatClock, formatInstant } from '../../../../common/format.ts';
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { Present } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import {
  MAX_DAYS_AHEAD,
  nightValue,
  presentNight,
  type ReplyForm,
  type ReplySlot,
  savedStart,
} from '../reply-form.ts';

interface AnswerForm {
  readonly slots: readonly ReplySlot[];
  /** The restart goes ahead without an answer. */
  readonly isAnnounced: boolean;
  readonly hasSavedAnswer: boolean;
  /** The value of the box that chooses all of these servers. Empty if they are chosen from the start. */
  readonly all: string;
  /** Empty if the form is not about a restart. */
  readonly nights: readonly { readonly value: string; readonly label: string }[];
  readonly fields: ReplyForm;
}

/** Two starts that are closer than this belong to one night. */
const SAME_NIGHT_MS = 12 * HOUR_MS;

/** `refused` is what the owner has just entered, if it has to be corrected. */
export function listAnswerForms(
  open: readonly ReplySlot[],
  present: Present,
  refused?: ReplyForm,
): AnswerForm[] {
  const described = open.map((slot) => ({
    slot,
    shared: {
      isAnnounced: slot.server.restartAt !== undefined,
      nights: listNights(slot, present),
      saved: savedFields(slot, present),
    },
  }));
  const groups = [...Map.groupBy(described, ({ shared }) => JSON.stringify(shared)).values()];
  return groups.map((group) => {
    const { isAnnounced, nights, saved } = group[0]!.shared;
    const slots = group.map(({ slot }) => slot);
    const ids = slots.map(({ id }) => id);
    const hasSavedAnswer = saved.answer !== '';
    const areChosen = hasSavedAnswer || isAnnounced || slots.length === 1;
    const isRefused = groups.length === 1 || refused?.servers.some((id) => ids.includes(id));
    const answer = isAnnounced && !hasSavedAnswer ? 'may-stop' : saved.answer;
    const all = groups.length === 1 ? 'all' : ids.join(' ');
    return {
      slots,
      isAnnounced,
      hasSavedAnswer,
      all: areChosen || slots.length <= 2 ? '' : all,
      nights,
      fields: refused && isRefused ? refused : { ...saved, answer, servers: areChosen ? ids : [] },
    };
  });
}

function listNights(slot: ReplySlot, { now, zone }: Present): AnswerForm['nights'] {
  const chosen = presentNight(slot, now);
  if (chosen === undefined) return [];
  const others = slot.nights!.filter(
    (start) =>
      start > now && start <= now + MAX_DAYS_AHEAD * DAY_MS && Math.abs(start - chosen) >= SAME_NIGHT_MS,
  );
  return [chosen, ...others]
    .toSorted((a, b) => a - b)
    .map((start) => ({
      value: nightValue(start),
      label: start > now ? formatInstant(start, zone) : 'As soon as possible',
    }));
}

/** A declined answer has no effect, so the form does not offer it again. */
function savedFields(slot: ReplySlot, { now, zone }: Present): Omit<ReplyForm, 'servers'> {
  const reply = slot.reply?.decision?.verdict === 'declined' ? undefined : slot.reply;
  const [night, start] = [presentNight(slot, now), savedStart(slot, now)];
  const from = start === undefined ? '' : `${localDay(start, zone)}T${formatClock(start, zone)}`;
  return {
    answer: reply?.answer ?? '',
    until: reply?.answer === 'more-time' && reply.time ? localDay(reply.time, zone) : '',
    from: night === undefined ? from : nightValue(night),
    comment: reply?.comment ?? '',
  };
}
