/** Each owner gets exactly one notice, wherever in the journal the process dies. */
// @module-tag slow
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import type { OwnerReply } from '../../../../src/modules/openstack/owners/replies.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { work } from '../../../support/run-job.ts';
import { look, mailsAt, PatchedSite, rowsOf, saidTo } from '../support/patching.ts';
import { dayAfter, host } from '../support/polls.ts';

const ID = 'patch-compliance~20261120T090000Z';
const BOUNDARIES = new Set([
  'create-run',
  'acquire-run',
  'begin-step',
  'finish-step',
  'acquire-lease',
  'release-lease',
  'update-run-status',
  'park-run',
  'end-run',
]);
const TABLES = [
  'patch-cases',
  'patch-notices',
  'patch-owners',
  'patch-trends',
  'patch-mailed',
  'patch-servers',
  'patch-totals',
];
const AT_ONCE = 8;
/** More than are sent in one step. */
const OWNERS = Array.from({ length: 60 }, (_, n) => `owner-${n}`);
const REPLY: OwnerReply = {
  id: 'a-1',
  at: Date.parse('2026-11-19T10:00:00.000Z'),
  from: 'bob@beta.example',
  askedAt: Date.parse('2026-11-19T09:00:00.000Z'),
  topic: 'patch',
  server: { id: 'old', name: 'old', deadline: '2026-11-26T17:00:00Z' },
  answer: 'fixed',
  comment: '',
};

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Every owner has a server with a finding. The process that resumes the run polls a feed that has changed since. */
async function tell(place: string, boundary?: number) {
  const site = new PatchedSite(place, ...OWNERS);
  for (const owner of OWNERS) {
    site.give(owner, owner);
    site.cloud.users.set(owner, `${owner}@alpha.example`);
  }
  site.feed = OWNERS.map((owner) => host(owner, ['CVE-1']));
  const boundaries: string[] = [];
  let begun = false;
  const deathAt = ({ script, when, key }: DeathPoint): boolean => {
    if (!begun || !BOUNDARIES.has(script)) return false;
    boundaries.push(`${when} ${script} ${key ?? ''}`.trim());
    return boundaries.length - 1 === boundary;
  };
  const first = await site.process(testBed, { deathAt, takeoverMs: 1500 });
  const second = await site.process(testBed, { takeoverMs: 1500 });
  await first.engine.create({
    job: 'patch-compliance',
    id: ID,
    options: { feed: 'pakiti', maxOwnersPerDay: 100 },
    trigger: { kind: 'cron' },
    acting: true,
  });
  await first.engine.control.setRow(
    { table: 'owner-replies', key: REPLY.id, value: REPLY },
    { by: 'reply link', why: 'fixed' },
  );
  begun = true;

  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const run = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    return isOver(run.state) && run;
  });
  await second.engine.sendMails();
  const { owners, reports } = mailsAt(testBed, place);
  return {
    boundaries,
    end: {
      state: run.state,
      // The same Message-ID twice would be one mail to its reader.
      owners: saidTo(owners),
      named: [...new Set(owners.map(({ messageId }) => messageId.replace(/@.*/, '')))].toSorted((a, b) =>
        a.localeCompare(b),
      ),
      reports: saidTo(reports),
      tables: await Promise.all(TABLES.map((table) => rowsOf(second, table))),
    },
  };
}

it('sends each notice once if the daemon crashes between two batches of them', {
  tags: 'quick',
}, async () => {
  const whole = await tell('undisturbed');
  const boundary = whole.boundaries.indexOf('before finish-step tell 2');

  const { end } = await tell('crashed', boundary);

  expect(boundary).toBeGreaterThan(0);
  expect(end).toEqual(whole.end);
});

it('patch-compliance has the same result regardless of the step at which the daemon crashes', async () => {
  const whole = await tell('whole');
  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const { end } = await tell(`died-${boundary}`, boundary);
    if (!isDeepStrictEqual(end, whole.end)) return { boundary: whole.boundaries[boundary], end };
    return undefined;
  });

  expect(others).toEqual([]);
  expect(whole.end.state).toBe('succeeded');
  expect(whole.end.owners).toHaveLength(OWNERS.length);
  expect(whole.end.named).toHaveLength(OWNERS.length);
  expect(whole.end.reports).toEqual([expect.stringContaining('[nightshift] ')]);
  expect(whole.boundaries).toContain('after finish-step tell 2');
  expect(whole.boundaries.length).toBeGreaterThan(20);
});

it('counts repeated polls in one run as one poll, so that a crash cannot close a finding', async () => {
  const site = new PatchedSite('twice', 'web');
  const living = await site.process(testBed);
  site.feed = [host('web', ['CVE-1'])];
  await look(living);

  site.feed = [host('web', [])];
  site.now = dayAfter(1);
  const dying = await site.process(testBed, {
    takeoverMs: 500,
    deathAt: ({ script, when, key }) => script === 'finish-step' && when === 'after' && key === 'remember 1',
  });
  void look(dying, { id: ID });
  await dying.died;
  site.now = dayAfter(1.1);
  await eventually('the end of the run', async () => isOver((await work(living, ID)).run.state));

  expect(site.polls).toBe(3);
  expect(await rowsOf(living, 'patch-cases')).toMatchObject({
    web: { cases: [{ seenBy: ['pakiti'], missed: { pakiti: { polls: 1 } } }] },
  });
});
