/** Two owners on one hypervisor answer minutes apart, before any mail can tell the other. */

import { randomUUID } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { readLists } from '../../../../src/modules/hypervisors/notices/clients/read-lists.ts';
import { parseSite } from '../../../../src/modules/hypervisors/options/site.ts';
import { SERVER_MOVES } from '../../../../src/modules/hypervisors/tables/servers.ts';
import { submitReply } from '../../../../src/modules/openstack/owners/pages/reply-page.ts';
import { LINKED_MAILS } from '../../../../src/modules/openstack/owners/tables.ts';
import { openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const SERVERS = ['gpu1-s1', 'gpu1-s2'] as const;
const [ADA, BOB] = SERVERS;
/** The notices are written on 11 January, for the nights of 13 to 15 January. */
const night = (day: number) => Date.UTC(2027, 0, day, 22, 30);

/** The server of the owner who answers, and the day that she sends. A page that was opened earlier can send any. */
type Answer = readonly [server: (typeof SERVERS)[number], day: number];

async function play(answers: readonly Answer[]) {
  const fleet = smallFleet({ hypervisors: 0, gpus: [2] });
  const issueLinks = async () => ({ id: randomUUID(), verify: '', reply: 'https://site.example/reply' });
  const site = await openPatchSite(
    { ...fleet, servers: fleet.servers.map((server) => ({ ...server, project: server.id })) },
    { pollMs: 60_000, by: '2027-01-25', owners: { ask: true, otherwise: 'restart' } },
    { clients: { issueLinks } },
  );
  onTestFinished(site.close);
  const { engine, world, settings: config } = site;
  await site.passDays(1);
  const mails = [...(await engine.control.rows(LINKED_MAILS))].flatMap(([id, { question, ...mail }]) =>
    question ? [{ ...mail, id, question }] : [],
  );

  /** By server: the date that its owner may rely on, and whether she was promised a new notice. */
  const promised = new Map<string, { from: number; isPostponed?: true }>();
  for (const [i, [server, day]] of answers.entries()) {
    const now = world.now - (answers.length - i) * MINUTE_MS;
    const mail = mails.find(({ question }) => question.servers[0]?.id === server)!;
    const form = {
      servers: ['all'],
      answer: 'may-stop',
      until: '',
      from: `2027-01-${day}T22:30Z`,
      comment: '',
    };
    const { saved } = await submitReply(engine, mail, form, { now: new Date(now), zone: 'UTC', config });
    if (saved) promised.set(server, { ...promised.get(server), from: night(day) });
    for (const { entry } of await readLists(engine, () => true, now, parseSite(config, 'UTC'))) {
      const before = promised.get(entry.server.id) ?? { from: 0 };
      const shown =
        'from' in entry ? { from: Math.max(before.from, entry.from) } : { isPostponed: true as const };
      promised.set(entry.server.id, { ...before, ...shown });
    }
  }
  await site.passDays(9);

  const sent = await site.mails();
  const stops = await engine.control.rows(SERVER_MOVES);
  return SERVERS.map((server) => ({
    ...promised.get(server)!,
    stoppedAt: stops.get(server)?.find(({ how }) => how === 'stop')?.startedAt,
    notices: sent.filter(({ subject }) => subject.includes(`${server} will be restarted`)).length,
  }));
}

it('keeps the night that an owner has sent when her neighbour goes back to the first one', async () => {
  const [, bob] = await play([
    [ADA, 15],
    [BOB, 15],
    [ADA, 13],
  ]);

  expect(bob!.stoppedAt).toBeGreaterThanOrEqual(night(15));
  expect(bob!.stoppedAt).toBeLessThan(night(16));
});

it('keeps the night that an owner has only been shown', async () => {
  const [ada, bob] = await play([
    [ADA, 15],
    [ADA, 13],
  ]);

  expect([ada!.from, bob!.from]).toEqual([night(15), night(15)]);
  expect(bob!.stoppedAt).toBeGreaterThanOrEqual(night(15));
});

it('sends the new notice that her page has promised, although her neighbour has gone back', async () => {
  const [, bob] = await play([
    [ADA, 18],
    [ADA, 13],
  ]);

  expect(bob).toMatchObject({ isPostponed: true, notices: 2 });
  expect(bob!.stoppedAt).toBeGreaterThanOrEqual(night(14));
});

const ANSWERS = fc.array(fc.tuple(fc.constantFrom(...SERVERS), fc.constantFrom(13, 14, 15, 17)), {
  minLength: 3,
  maxLength: 5,
});
const DRAWN = await fc.sample(ANSWERS, { seed: 6, numRuns: 8 });

it.for(DRAWN.map((answers) => ({ answers, title: answers.join('; ') })))(
  'stops no server before its date after the answers $title',
  async ({ answers }) => {
    for (const { from, isPostponed, stoppedAt, notices } of await play(answers)) {
      if (isPostponed) expect(notices).toBeGreaterThan(1);
      // Only a new notice may name an earlier night.
      expect(stoppedAt).toBeGreaterThanOrEqual(notices > 1 ? night(14) : from);
    }
  },
);
