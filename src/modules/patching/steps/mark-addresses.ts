/** Marks undeliverable addresses from refusals by the relay and from bounce mailboxes. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { MAILBOX_CURSORS, type Mailbox } from '../../../core/mail/mailbox.ts';
import { REFUSALS } from '../../../core/mail/refusals.ts';
import { ADDRESSES } from '../../openstack/owners/delivery-problems.ts';
import {
  type AddressProblem,
  addressKey,
  changedMarks,
  judgeByOutcome,
  markAfter,
  problemsFromRefusals,
  withoutRelayFaults,
} from '../../openstack/owners/undeliverable-addresses.ts';
import { type BounceMailbox, type ReturnedMail, readBounce, returnedIn } from '../notices/bounces.ts';
import { isNoticeMessageId, ownerRow } from '../notices/notice-log.ts';
import { countIgnored, type MarkedAddress, type MarkingResult } from '../reports/address-report.ts';
import { PATCH_RECEIPTS } from '../tables.ts';

/** Size limit per mail; reports have the relevant parts at the beginning. */
const MAX_BYTES = 128 * 1024;
const PER_PAGE = 200;
/** The next run reads the rest. */
const MAX_PAGES = 50;

type Ctx = Pick<Context<unknown>, 'step'>;

/** Marks addresses that the relay refused, and removes the refusals from the outbox's table. Idempotent. */
export async function processRefusals(ctx: Ctx): Promise<MarkingResult> {
  const label = 'Process addresses that the mail relay rejected';
  return ctx.step('take refusals', { effect: 'read', label }, async (scope) => {
    const refusals = await scope.table(REFUSALS).all();
    const marked = await mark(scope, problemsFromRefusals(refusals.values()));
    for (const address of refusals.keys()) scope.table(REFUSALS).delete(address);
    return { marked, mails: 0, ignored: {} };
  });
}

export interface BouncesToRead {
  /** Name of the mailbox in the configuration. */
  readonly name: string;
  readonly mailbox: Mailbox;
  readonly ours: BounceMailbox;
}

/**
 * Marks the addresses that mails in the mailbox report. Reads page by page, each in a step that also moves the
 * cursor, so that no mail is skipped. Calls `onPage` after each page.
 */
export async function readBounces(
  ctx: Ctx,
  { name, mailbox, ours }: BouncesToRead,
  onPage: (result: MarkingResult) => void,
): Promise<void> {
  for (let page = 1; page <= MAX_PAGES; page += 1) {
    const read = await ctx.step(`read ${name} ${page}`, { effect: 'read' }, async (scope) => {
      const cursors = scope.table(MAILBOX_CURSORS);
      const after = await cursors.get(name);
      const limits = { most: PER_PAGE, maxBytes: MAX_BYTES, signal: scope.signal };
      const { mails, cursor, more } = await mailbox.read(after, limits);
      const readings = mails.map((mail) => readBounce(mail, ours));
      const seen = readings.flatMap((reading) => ('seen' in reading ? reading.seen : []));
      await recordBounces(scope, readings.flatMap(returnedIn));
      const marked = await mark(scope, seen);
      const hasMoved =
        after?.uid !== cursor.uid || after.uidValidity !== cursor.uidValidity || after.mark !== cursor.mark;
      if (hasMoved) cursors.set(name, cursor);
      return { marked, mails: mails.length, ignored: countIgnored(readings), more };
    });
    onPage(read);
    if (!read.more) return;
  }
}

/** A notice that comes back was accepted by the relay, but has not reached its reader. */
async function recordBounces({ table }: StepScope, returned: readonly ReturnedMail[]): Promise<void> {
  const receipts = table(PATCH_RECEIPTS);
  for (const { address, at, why, mail } of returned) {
    if (mail !== undefined && !isNoticeMessageId(mail)) continue;
    const key = ownerRow({ email: address });
    const receipt = await receipts.get(key);
    if (receipt?.state === 'accepted' && Date.parse(at) >= Date.parse(receipt.postedAt))
      receipts.set(key, { ...receipt, state: 'refused', at, why });
  }
}

/** Returns the addresses whose state has changed. */
async function mark(
  scope: StepScope,
  problems: readonly AddressProblem[],
): Promise<readonly MarkedAddress[]> {
  if (problems.length === 0) return [];
  const table = scope.table(ADDRESSES);
  const known = await table.all();
  const began = problems.map(
    (problem) => markAfter(problem, known.get(addressKey(problem.address)))?.returnedAt?.[0] ?? problem.at,
  );
  const believed = withoutRelayFaults(judgeByOutcome(problems, known), await countReached(scope, began));
  const changed = [...changedMarks(believed, known)];
  for (const [address, row] of changed) table.set(address, row);
  return changed.flatMap(([address, row]) =>
    row.state === known.get(address)?.state ? [] : { address, ...row },
  );
}

/** The number of recipients whose notices were accepted around the earliest of these times, or later. */
async function countReached({ table }: StepScope, times: readonly string[]): Promise<number> {
  const from = times.reduce((first, at) => Math.min(first, Date.parse(at)), Infinity) - HOUR_MS;
  const receipts = [...(await table(PATCH_RECEIPTS).all()).values()];
  return receipts.filter(({ state, at }) => state === 'accepted' && Date.parse(at) >= from).length;
}
