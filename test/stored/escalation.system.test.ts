/** An upgrade in the middle of an escalation repeats no notice, loses none, and widens no exemption. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../src/core/engine/job.ts';
import { OWNER_STEPS } from '../../src/migrations/format-2/owners/steps.ts';
import { listFindings } from '../../src/modules/patching/actions/findings.ts';
import { RELAY } from '../migrations/format-2/owners/mail-settings.ts';
import { look, mailsAt, PatchedSite } from '../modules/patching/support/patching.ts';
import { dayAfter } from '../modules/patching/support/polls.ts';
import { openTestBed } from '../support/engine.ts';
import { feedOn, OPTIONS, SERVERS, UPGRADE_DAY } from './escalation-story.ts';

const TABLES: Record<string, Record<string, Json>> = JSON.parse(
  readFileSync(new URL('escalation-0.9.0.json', import.meta.url), 'utf8'),
);

it('continues the escalations that release 0.9.0 has begun', async () => {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const site = new PatchedSite('upgraded', ...SERVERS);
  for (const name of SERVERS) {
    site.give(name, name, name);
    site.cloud.users.set(name, `${name}@example.org`);
    site.cloud.contacts.set(name, { email: `contact-${name}@example.org`, by: 'project' });
  }
  const daemon = await site.process(testBed);
  const { control } = daemon.engine;
  for (const [table, rows] of Object.entries(TABLES))
    for (const [key, value] of Object.entries(rows))
      await control.setRow({ table, key, value }, { by: 'kim', why: 'a sample' });
  const redis = testBed.redis.connect();
  const config = { jobs: {}, timezone: 'UTC', mail: RELAY };
  for (const step of OWNER_STEPS)
    await step.run({ redis, prefix: `{${site.place}}`, stateDir: testBed.stateDir, config, now: site.now });
  redis.disconnect();
  const mails: Record<string, string[]> = {};

  for (let day = UPGRADE_DAY; day <= UPGRADE_DAY + 11; day += 1) {
    site.now = new Date(dayAfter(day).getTime() + 3_600_000);
    site.feed = feedOn(day, dayAfter(day).toISOString());
    await look(daemon, { options: OPTIONS });
    const { owners, reports } = mailsAt(testBed, site.place);
    for (const { to, subject } of [...owners, ...reports])
      (mails[to[0]!.split('@')[0]!] ??= []).push(
        `${day} ${/^[\w ]+(?=:)|(?<=\] ).*/.exec(subject)?.[0] ?? 'First'}`,
      );
    testBed.sent.length = 0;
  }

  // On the day of the upgrade, everybody has had her mail. Operators get one report of what needs them.
  expect(mails).toMatchObject({
    old: ['24 Overdue'],
    late: ['18 Overdue', '25 Overdue'],
    'contact-late': ['18 Overdue'],
    fresh: ['24 Reminder', '27 Overdue'],
    'contact-fresh': ['27 Overdue'],
    // Her period begins with her first notice, so her deadline is not near yet.
    untold: ['18 First', '25 Reminder'],
    granted: ['18 Reminder', '21 Overdue', '24 Overdue'],
    urgent: [18, 19, 20, 21, 22]
      .map((day) => `${day} Urgent`)
      .concat([23, 24, 25, 26, 27, 28].map((day) => `${day} Overdue and urgent`)),
    'contact-urgent': ['23 Overdue and urgent', '26 Overdue and urgent'],
  });
  expect(mails).not.toHaveProperty('contact-old');
  expect(mails.ops?.slice(0, 2)).toEqual([
    '17 2 servers are overdue for kernel',
    '18 1 more server is overdue for kernel',
  ]);
  const context = {
    control,
    config: { jobs: { 'patch-compliance': { options: OPTIONS } }, timezone: 'UTC' },
    now: site.now,
  };
  const { findings } = await listFindings({ state: 'exempt' }, context);
  expect(findings.map(({ id }) => id)).toEqual(
    Object.keys(TABLES.exemptions!).map((key) => key.split(' ').at(-1)),
  );
});
