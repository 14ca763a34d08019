/** What operators hear of all four jobs over weeks, from the real installation in simulated time. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import type { Seen, StoryName } from './play-story.ts';

async function play(story: StoryName): Promise<Seen> {
  const script = join(import.meta.dirname, 'play-story.ts');
  const { stdout } = await promisify(execFile)(process.execPath, [script, story]);
  return JSON.parse(stdout) as Seen;
}

function daysOf({ mails }: Seen, subject: string): number[] {
  return mails.filter((mail) => mail.subject.includes(subject)).map(({ day }) => day);
}

it('tells operators once of each mail that may mean a lost list, and of each source that has fallen silent', async () => {
  const seen = await play('sources fall silent');

  // Each is reported on the day of its arrival, and not again by the weekly run.
  expect(daysOf(seen, 'has written about your subscription')).toEqual([3, 10]);
  expect(daysOf(seen, '1 untrusted mail')).toEqual([17, 24]);
  expect(daysOf(seen, 'No open findings are known')).toHaveLength(1);
  for (const source of ['the feed pakiti', 'the source list']) {
    const silence = `Nothing has come from ${source} for over 60 days`;
    expect(daysOf(seen, silence)).toEqual([63]);
    for (const view of [seen.views[0]!.status, seen.views[0]!.firstPage]) expect(view).toContain(silence);
  }
});

it('tells operators of sources that cannot be read, and closes no finding', async () => {
  const seen = await play('sources fail');

  for (const job of ['patch-compliance', 'watch-announcements'])
    expect(daysOf(seen, `${job} has failed`)).toEqual([1]);
  expect(seen.views[0]!.status).toMatch(
    /Needs attention.*returned 403.*cannot be read.*3 servers need patching/,
  );
});

it('keeps overdue servers and a security release in view, with the same numbers in status, on the page and in the mail', async () => {
  const seen = await play('nobody acts');
  const { status, firstPage, latestMail } = seen.views[0]!;

  // Operators hear of them when they are escalated. Until then, reminders may still help.
  expect(daysOf(seen, '3 servers are overdue')).toEqual([10]);
  const numbers: Record<string, [status: RegExp | null, page: RegExp | null, mail: RegExp | null]> = {
    patched: [
      /(\d+ of \d+) hypervisors are patched/,
      /Hypervisors ?(\d+ of \d+) patched/,
      /Patched\s+(\d+ of \d+)/,
    ],
    due: [/The other (\d+)/, /(\d+) planned/, null],
    deadline: [
      /in time for the deadline of (.+?)\./,
      /The deadline of (.+?) should be met/,
      /on time for (\w+ \d+ \w+)/,
    ],
    finish: [/should be done by (\w{3})/, null, /.*\b([A-Z][a-z]{2})\w*day night/s],
    rebooted: [/rebooted (\d+) hypervisors/, /Hypervisors rebooted ?(\d+)/, null],
    stopped: everywhere(/(\w+) servers? w\w+ shut down/),
    tonight: [/should reboot (.+?)\./, /should reboot (.+?)\./, null],
    emptied: [null, /(\d+) emptied/, null],
    migrations: [null, /Live migrations ?(\d+)/, /(\d+) live migrations/],
    defragmentation: [null, /with (\d+) migrations/, /including (\d+) by other runs/],
    unpatched: inViews(/(\d+) (?:servers )?need patching/),
    overdue: inViews(/(\d+) are overdue/),
    escalated: inViews(/(\d+) unpatched servers were escalated to you/),
    release: inViews(/AI Factory (\S+) has security fixes, and is not installed/),
  };
  for (const [name, patterns] of Object.entries(numbers)) {
    const found = [status, firstPage, latestMail].flatMap((text, i) =>
      patterns[i] ? [patterns[i].exec(text)?.[1]] : [],
    );
    expect([...new Set(found)], name).toEqual([expect.any(String)]);
  }
  // The mail names a few hypervisors instead of counting them.
  const [rebooted, coming] = latestMail.split('Patched').map((part) => part.match(/hv\d+/g));
  expect(rebooted).toHaveLength(Number(/Hypervisors rebooted ?(\d+)/.exec(firstPage)?.[1]));
  expect(coming).toHaveLength(Number(/(\d+) planned/.exec(firstPage)?.[1]));
});

/** The morning mail leaves the other jobs to their own mails. */
function inViews(pattern: RegExp): [RegExp, RegExp, null] {
  return [pattern, pattern, null];
}

function everywhere(pattern: RegExp): [RegExp, RegExp, RegExp] {
  return [pattern, pattern, pattern];
}

it("shows an owner's night at once, and renews the plan without waiting for the next campaign", async () => {
  const [before, atOnce, later] = (await play('an owner replies')).views;

  expect(before?.facts).toContain('2 servers will be restarted, starting on Wed 13 Jan');
  expect(atOnce?.facts).toContain('2 servers will be restarted, starting on Mon 18 Jan');
  expect(atOnce?.status).not.toContain('no date');
  expect(later?.status).toContain('should be done by Mon 18 Jan');
  expect(later?.facts).toContain('2 servers will be restarted, starting on Mon 18 Jan');
});
