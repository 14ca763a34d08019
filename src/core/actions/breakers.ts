/** Operator actions on circuit breakers, shared by the command line and the API. */

import { z } from 'zod';
import { byName } from '../../common/names.ts';
import type { RecordOf } from '../../common/record-type.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { quoteReason } from '../../common/text/no-reason.ts';
import { toIso } from '../../common/time/instant.ts';
import { BREAKERS, type Breaker, BreakerSchema } from '../breakers/breakers.ts';
import { RefusedError } from '../engine/errors.ts';
import type { RunControl } from '../engine/runs/run-control.ts';
import { defineAction, Why } from './action.ts';

const NamedBreaker = z
  .object({
    name: z.string(),
    ...BreakerSchema.shape,
    wasRejected: z.boolean().optional().describe('Its reset has taken back the rejection of a kernel'),
  })
  .meta({
    id: 'Breaker',
    description:
      'A circuit breaker. While it is open, it blocks either a whole campaign or all reboots into one kernel version',
  });
type ShownBreaker = RecordOf<typeof NamedBreaker>;

export const LIST_BREAKERS = defineAction({
  id: 'breakers',
  route: ['GET', '/breakers', 'List circuit breakers and why they opened, with open breakers first'],
  result: z.array(NamedBreaker),
  run: (_, { control }) => listBreakers(control),
  description:
    'Lists circuit breakers. A breaker opens after failures and stays open until an operator resets it, unless those failures pass by themselves. ' +
    'While it is open, the affected campaign makes plans but changes nothing.',
  print(breakers) {
    if (breakers.length === 0) return ['No breaker has ever opened.'];
    const rows = breakers.map(({ name, state, since, by, why }) => [
      name,
      state,
      { at: since },
      by === undefined ? why : quoteReason(`reset by ${by}`, why),
    ]);
    const table = { columns: ['breaker', 'state', 'since', 'why'], rows };
    const hint =
      "If a breaker does not close by itself, fix its cause and run: nightshift reset-breaker NAME --reason '…'";
    return breakers.some(({ state }) => state === 'open') ? [table, '', hint] : [table];
  },
});

export const END_OF_REJECTION =
  'The kernel is no longer rejected. The next campaign lifts the pins that Nightshift has set, and the rollout goes on. A claimed host keeps its pin until the first campaign after its claim.';

export const RESET_BREAKER = defineAction({
  id: 'resetBreaker',
  history: 'It concerns an update or a job. The pins and reboots that follow have their events.',
  route: ['POST', '/breakers/:name/reset', 'Close an open circuit breaker and stop counting past failures'],
  params: z.object({ name: z.string().min(1) }),
  body: z.strictObject({
    why: Why.describe('What caused the circuit breaker to open, and how it was fixed'),
  }),
  result: NamedBreaker,
  run: (input, { control, by, now }) => resetBreaker(control, { ...input, by }, now),
  description:
    'Closes an open circuit breaker. Earlier failures no longer count, but new failures can open it again.',
  print: ({ name, why, wasRejected }) => [
    `${quoteReason(`The breaker "${name}" has been reset`, why)}. The jobs that it blocked will continue with their next run.`,
    ...(wasRejected ? [END_OF_REJECTION] : []),
  ],
});

/** All breakers that were ever open, the open ones first. */
export async function listBreakers(control: RunControl): Promise<readonly ShownBreaker[]> {
  const rows = await control.rows(BREAKERS);
  return [...rows]
    .map(([name, breaker]) => showBreaker(name, breaker))
    .toSorted((a, b) => b.state.localeCompare(a.state) || byName(a.name, b.name));
}

/**
 * Closes an open breaker; failures from before `now` no longer count. Throws `RefusedError` if no breaker of that
 * name is open or has closed by itself.
 */
export async function resetBreaker(
  control: RunControl,
  { name, by, why }: { readonly name: string; readonly by: string; readonly why: string },
  now: Date,
): Promise<ShownBreaker> {
  const open = (await listBreakers(control)).filter(({ state }) => state === 'open').map((one) => one.name);
  const before = await control.row(BREAKERS, name);
  // A script may reset a breaker after the `resume` that has just closed it.
  const hasClosedByItself = before?.closedAt !== undefined;
  if (!open.includes(name) && !hasClosedByItself) throw new RefusedError(notOpenMessage(name, open));
  const value: Breaker = {
    state: 'closed',
    since: now.getTime(),
    why,
    by,
    ...(before?.rejected && { wasRejected: true }),
  };
  await control.setRow({ table: BREAKERS, key: name, value }, { by, why });
  return showBreaker(name, value);
}

function showBreaker(name: string, { state, since, closedAt, why, by, wasRejected }: Breaker): ShownBreaker {
  return {
    name,
    state,
    since: toIso(closedAt ?? since),
    why,
    ...(by !== undefined && { by }),
    ...(wasRejected && { wasRejected }),
  };
}

function notOpenMessage(name: string, open: readonly string[]): string {
  if (open.length === 0) return 'no breaker is open; nothing was changed';
  const meant = didYouMean(name, open);
  const there = open.map((one) => `"${one}"`).join(', ');
  return `no breaker "${name}" is open; ${meant === undefined ? `the open breakers are ${there}` : `did you mean "${meant}"?`}`;
}
