/** A mail to an owner that has waited in the outbox never names a past date as still to come. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Context } from '../../../../../src/core/context.ts';
import { NO_LINKS } from '../../../../../src/core/mail/owner-mail.ts';
import type { ListEntry } from '../../../../../src/modules/hypervisors/names/list-entry.ts';
import type { EntryToMail } from '../../../../../src/modules/hypervisors/notices/mails/steps/entry-to-mail.ts';
import { renderWithRevisions } from '../../../../../src/modules/hypervisors/notices/mails/steps/render-owner-mail.ts';

const day = (n: number): number => Date.UTC(2027, 0, 11) + n * DAY_MS;
const iso = (n: number): string => new Date(day(n)).toISOString();
const server = { id: 'id-a', name: 'gpu-a' };
const QUESTION: ListEntry = {
  kind: 'question',
  server,
  from: day(1),
  deadline: day(3),
  hypervisor: 'hv01',
  need: 'a new kernel',
  why: 'it has a GPU',
  status: 'ACTIVE',
};

function render(...entries: ListEntry[]) {
  const letter = async (_: string, data: object) => ({ subject: '', text: JSON.stringify(data), html: '' });
  const news = entries.map((entry) => ({ entry }) as EntryToMail);
  const ctx = { letter } as unknown as Context<unknown>;
  return renderWithRevisions(
    ctx,
    'server-list',
    { to: 'alice@example.org', news },
    { links: NO_LINKS, writtenAt: day(0) },
  );
}

it.each<[string, ListEntry, number]>([
  ['a question', QUESTION, 3],
  ['an outage', { kind: 'outage', server, how: 'stop', from: day(5), until: day(6), reason: 'power' }, 5],
  [
    'an outage that has begun',
    { kind: 'outage', server, how: 'stop', from: day(0), until: day(6), reason: 'power' },
    6,
  ],
  ['a shutdown', { kind: 'stop', server, from: day(1) }, 1],
  ['a restart that has moved', { kind: 'delayed', server, from: day(2), until: day(4) }, 2],
])('does not send the news of %s after its date', async (_, entry, lapse) => {
  expect(await render(entry)).toMatchObject({ revisions: [], outdatedAt: iso(lapse) });
});

it('sends a notice without a period at any time', async () => {
  expect(await render({ kind: 'stop', server, from: day(0) })).not.toHaveProperty('outdatedAt');
});

it('still tells an outcome after the question in the same mail has lapsed', async () => {
  const outcome: ListEntry = {
    kind: 'running-again',
    server: { id: 'id-b', name: 'gpu-b' },
    downFrom: day(-1),
  };
  const mail = await render(QUESTION, outcome);

  expect(mail).not.toHaveProperty('outdatedAt');
  expect(mail).toMatchObject({
    revisions: [{ ifSentFrom: iso(3), isRemainder: true, text: (await render(outcome)).text }],
  });
});
