/** watch-announcements downloads each bundle and sends each mail once, no matter when the daemon crashes. */
// @module-tag slow
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { work } from '../../../support/run-job.ts';
import { rowsOf } from '../../patching/support/patching.ts';
import {
  bundleUrl,
  later,
  listMail,
  notesUrl,
  releaseMail,
  shaOf,
  toldAt,
  WatchedSite,
  withdrawalMail,
} from '../support/release-watch.ts';

const ID = 'watch-announcements~20261124T100000Z';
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
const TABLES = ['releases', 'release-plans', 'release-guides', 'announcement-cursors'];
const AT_ONCE = 8;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Three pages of mails: a new release, one completed by its notes, a withdrawn one, and other mails. */
async function watch(place: string, boundary?: number) {
  const site = new WatchedSite(place);
  site.delivers = true;
  site.mails.push(
    releaseMail('2.4.0', { date: later(-48) }),
    withdrawalMail('2.4.1', { date: later(-20) }),
    releaseMail('2.4.1', { date: later(-24) }),
    listMail('Re: AI Factory 2.4.0 released', ['Thank you.']),
    listMail('AI Factory 2.3.10 released', ['AI Factory 2.3.10 is there, see', notesUrl('2.3.10')]),
    releaseMail('2.4.0', { date: later(-48), id: 'cross-post' }),
  );
  for (const version of ['2.4.0', '2.4.1', '2.3.10']) site.publish(version);
  site.pages.set(notesUrl('2.3.10'), `${bundleUrl('2.3.10')} SHA256: ${shaOf('d')}`);
  site.news.push({ id: 'n', title: 'AI Factory v2.4.0', link: notesUrl('2.4.0'), text: '' });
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
    job: 'watch-announcements',
    id: ID,
    options: {},
    trigger: { kind: 'cron' },
    acting: true,
  });
  begun = true;

  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const run = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    return isOver(run.state) && run;
  });
  const told = await toldAt(testBed, place);
  return {
    boundaries,
    end: {
      state: run.state,
      result: run.result,
      // Verified bundles are stored, and not requested again.
      fetched: site.fetched.map(({ version }) => version).toSorted(),
      held: [...site.held.keys()].toSorted(),
      subjects: told.map(({ subject }) => subject).toSorted(),
      named: [...new Set(told.map(({ messageId }) => messageId.replace(/@.*/, '')))].toSorted(),
      tables: await Promise.all(TABLES.map((table) => rowsOf(second, table))),
    },
  };
}

it('downloads and announces a bundle once if the daemon crashes after the download', {
  tags: 'quick',
}, async () => {
  const whole = await watch('undisturbed');
  const boundary = whole.boundaries.indexOf('before finish-step fetch AI Factory 2.4.0');

  const { end } = await watch('crashed', boundary);

  expect(boundary).toBeGreaterThan(0);
  expect(end).toEqual(whole.end);
});

it('watch-announcements has the same result no matter at which point the daemon crashes', async () => {
  const whole = await watch('whole');
  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const { end } = await watch(`died-${boundary}`, boundary);
    if (!isDeepStrictEqual(end, whole.end)) return { boundary: whole.boundaries[boundary], end };
    return undefined;
  });

  expect(others).toEqual([]);
  expect(whole.end).toMatchObject({
    state: 'succeeded',
    result: { mails: 7, told: 5 },
    fetched: ['2.3.10', '2.4.0'],
    held: ['2.3.10', '2.4.0'],
  });
  expect(whole.end.subjects).toHaveLength(5);
  expect(whole.end.named).toHaveLength(5);
  expect(whole.boundaries).toContain('after finish-step fetch AI Factory 2.4.0');
  expect(whole.boundaries).toContain('after finish-step deliver AI Factory 2.4.0');
  expect(whole.boundaries.length).toBeGreaterThan(40);
});
