/** A quarter under a stream of advisories, with punctual, slow, absent and departed owners. `PROPERTY_SEED` draws another. */
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { ActionContext } from '../../../../src/core/actions/action.ts';
import type { Deliver } from '../../../../src/core/engine/outbox.ts';
import { OWNER_REPLIES } from '../../../../src/modules/openstack/owners/tables.ts';
import { withRowPerServer } from '../../../../src/modules/patching/actions/format-patch-report.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { ACCEPT_REPLY } from '../../../../src/modules/patching/actions/replies.ts';
import { openPakiti } from '../../../../src/modules/patching/feeds/pakiti/feed.ts';
import type { PatchFeed } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { PATCH_NOTICES } from '../../../../src/modules/patching/tables.ts';
import { type Advisory, drawAdvisories, lackedAt, reporterTo } from '../../../support/advisories.ts';
import { openTestBed } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { startPakiti } from '../support/pakiti.ts';
import { look, PatchedSite } from '../support/patching.ts';
import { servePrometheus, timeOn } from '../support/updating-servers.ts';
import { openWeeklyReports } from '../support/weekly-reports.ts';

const DAYS = 89;
const WORKING_DAYS = Array.from({ length: DAYS }, (_, day) => day).filter((day) => day % 7 < 5);
const OPTIONS = { policy: { timezone: 'UTC', preset: 'recommended', waitForAutoUpdates: '3d' } };
const OPERATORS = 'ops@example.org';
/** It comes in the last week, when the absent owner's kernel has long been overdue. */
const URGENT: Advisory = {
  at: timeOn(87, 5),
  package: 'kernel',
  tag: 'EGI-Critical',
  cves: ['CVE-2027-9000'],
};
const ADVISORIES = [
  ...drawAdvisories(Number(process.env.PROPERTY_SEED ?? 1), { monday: timeOn(0, 0), days: DAYS }),
  URGENT,
];
const GRANTED_DAYS = 49;

/** `slow` asks for seven weeks, and reboots three days after an "Overdue". `full` has a full mailbox for one day. */
const HABITS = ['punctual', 'slow', 'absent', 'full', 'unknown', 'disabled'] as const;
const REFUSALS: Readonly<Record<string, string>> = {
  unknown: '550 5.1.1 User unknown',
  disabled: '550 5.2.1 The email account that you tried to reach is disabled',
};

type Guest = { readonly name: (typeof HABITS)[number]; bootedAt: number; bootsAt: number };
type Mail = { readonly day: number; readonly to: string; readonly subject: string; readonly text: string };
type OpenFeed = (guests: readonly Guest[], now: () => Date) => Promise<PatchFeed>;

const overPakiti: OpenFeed = async (guests, now) => {
  const pakiti = await startPakiti();
  onTestFinished(() => pakiti.stop());
  // Pakiti needs a tag before it can be read.
  pakiti.tag({ cve: 'CVE-2026-1000', tag: 'High', at: new Date(timeOn(-7, 0)) });
  const report = reporterTo(pakiti, ADVISORIES);
  const feed = openPakiti('pakiti', { url: pakiti.url, timezone: 'UTC', now });
  return {
    name: feed.name,
    poll(signal, request) {
      report(guests, now().getTime() - HOUR_MS);
      return feed.poll(signal, request);
    },
  };
};

const overPrometheus: OpenFeed = (guests, now) =>
  servePrometheus(guests, now, ({ bootedAt }, at) => {
    const kernels = ADVISORIES.filter((advisory) => advisory.package === 'kernel');
    const lacked = lackedAt(ADVISORIES, bootedAt, at);
    return {
      up: [1],
      yum_upgrades_pending: [
        lacked.filter((advisory) => advisory.at > at - DAY_MS).length,
        { origin: 'baseos' },
      ],
      node_reboot_required: [
        Number(lacked.some((advisory) => advisory.package === 'kernel' && advisory.at <= at - DAY_MS)),
      ],
      node_uname_info: [
        1,
        { release: `5.14.0-${600 + kernels.filter((kernel) => kernel.at <= bootedAt).length}.el9.x86_64` },
      ],
    };
  });

async function playQuarter(openFeed: OpenFeed) {
  const guests = HABITS.map((name): Guest => ({ name, bootedAt: timeOn(-1, 0), bootsAt: Infinity }));
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const site = new PatchedSite('quarter', ...HABITS);
  for (const name of HABITS) {
    site.give(name, name, name);
    site.cloud.users.set(name, `${name}@example.org`);
    site.cloud.contacts.set(name, { email: `contact-${name}@example.org`, by: 'project' });
  }
  site.source = await openFeed(guests, () => site.now);
  const mails: Mail[] = [];
  const refused: Mail[] = [];
  const today = () => Math.floor((site.now.getTime() - timeOn(0, 0)) / DAY_MS);
  const deliver: Deliver = ({ to: [address = ''], subject, text }) => {
    const mail = {
      day: today(),
      to: address === OPERATORS ? 'operators' : address.split('@')[0]!,
      subject,
      text,
    };
    const isFull = mail.to === 'full' && !refused.some(({ to }) => to === 'full');
    const reply = isFull ? '552 5.2.2 Mailbox full' : REFUSALS[mail.to];
    (reply === undefined ? mails : refused).push(mail);
    if (reply === undefined) return Promise.resolve();
    return Promise.reject(
      Object.assign(new Error(reply), { retryable: false, refused: [{ address, reply }] }),
    );
  };
  const daemon = await site.process(testBed, { deliver, jobs: REBOOT_JOBS });
  const { control } = daemon.engine;
  const config = { jobs: { 'patch-compliance': { options: OPTIONS } }, timezone: 'UTC' };
  const context = () => ({ control, config, now: site.now });
  site.now = new Date(timeOn(0, 9));
  const weeks = openWeeklyReports(site, daemon.engine, context);
  let granted: { from: number; until: number } | undefined;

  async function askForTime(day: number): Promise<void> {
    const { told } = (await control.row(PATCH_NOTICES, 'slow@example.org'))!;
    const server = {
      id: 'slow',
      name: 'slow',
      deadline: site.now.toISOString(),
      findings: Object.keys(told.slow!),
    };
    const [at, time] = [site.now.getTime(), timeOn(day + GRANTED_DAYS, 23)];
    const value = {
      id: 'r1',
      from: 'slow@example.org',
      topic: 'patch',
      answer: 'more-time',
      comment: '',
      server,
      at,
      askedAt: at,
      time,
    } as const;
    await control.setRow({ table: OWNER_REPLIES, key: 'r1', value }, { by: 'slow', why: 'a reply' });
    const operator = { engine: daemon.engine, control, by: 'kim', now: site.now, zone: 'UTC' };
    await ACCEPT_REPLY.run({ id: 'r1' }, operator as unknown as ActionContext);
    granted = { from: day, until: day + GRANTED_DAYS };
  }

  for (const day of WORKING_DAYS) {
    site.now = new Date(timeOn(day, 9));
    for (const guest of guests)
      if (guest.bootsAt <= site.now.getTime())
        Object.assign(guest, { bootedAt: guest.bootsAt, bootsAt: Infinity });
    expect(await look(daemon, { options: OPTIONS })).toMatchObject({ state: 'succeeded' });
    await weeks.save();
    for (const { to, subject } of mails.filter((mail) => mail.day === day && / needs? /.test(mail.subject))) {
      const guest = guests.find(({ name }) => name === to);
      const rebootIn = (days: number) => (guest!.bootsAt = Math.min(guest!.bootsAt, timeOn(day + days, 14)));
      if (to === 'punctual' || to === 'full') rebootIn(1);
      if (to === 'slow' && subject.startsWith('Overdue')) rebootIn(3);
      if (to === 'slow' && granted === undefined) await askForTime(day);
    }
  }
  const late = await weeks.expectUnchanged();
  expect(late.servers).toBeGreaterThan(0);
  expect(late.hypervisors).toBeGreaterThan(5);
  const audit = await readPatchReport({ period: '100d' }, context());
  return { mails, refused, granted: granted!, audit };
}

it.each([
  ['Pakiti', overPakiti],
  ['Prometheus', overPrometheus],
])(
  'asks each person for one thing at a steady pace with %s',
  { timeout: 600_000 },
  async (name, openFeed) => {
    const { mails, refused, granted, audit } = await playQuarter(openFeed);
    const to = (...readers: string[]) => mails.filter((mail) => readers.includes(mail.to));
    const usual = (reader: string) => to(reader).filter(({ day }) => timeOn(day, 9) < URGENT.at);
    const overdue = (some: readonly Mail[]) => some.filter(({ subject }) => subject.startsWith('Overdue'));

    expect(usual('absent').length).toBeLessThanOrEqual(15);
    expect(overdue(to('absent')).length).toBeGreaterThanOrEqual(8);
    expect(to('contact-absent')).toHaveLength(2);
    expect(overdue(to('punctual', 'full'))).toEqual([]);
    expect(to('contact-punctual', 'contact-full')).toEqual([]);

    const isWithinGrant = ({ day }: Mail) => granted.from < day && day <= granted.until;
    expect(overdue(to('slow', 'contact-slow')).filter(isWithinGrant)).toEqual([]);
    expect(overdue(to('slow'))).not.toEqual([]);

    for (const departed of Object.keys(REFUSALS)) {
      const [first] = refused.filter((mail) => mail.to === departed);
      const [takeover] = to(`contact-${departed}`);
      expect(takeover?.text).toContain(`Our mail to ${departed}@example.org cannot be delivered`);
      expect(takeover!.day - first!.day).toBeLessThanOrEqual(7);
      // Only an address that was never said not to exist is tried again, and at most every two weeks.
      const tries = refused
        .filter((mail) => mail.to === departed && mail.day >= takeover!.day)
        .map(({ day }) => day);
      expect(tries.length > 0).toBe(departed === 'disabled');
      expect(tries.filter((day, i) => day - (tries[i - 1] ?? -14) < 14)).toEqual([]);
      expect(to(`contact-${departed}`).length).toBeLessThanOrEqual(15);
    }

    expect(to('operators').length).toBeLessThanOrEqual(20);
    expect(to('operators').filter(({ subject }) => subject.length > 78)).toEqual([]);
    expect(to('operators').filter(({ text }) => text.includes('absent')).length).toBeGreaterThanOrEqual(6);

    expect(audit.late.map(({ server }) => server.name).toSorted()).toEqual([
      'absent',
      'disabled',
      'slow',
      'unknown',
    ]);
    expect(withRowPerServer(audit).exemptions).toHaveLength(1);
    // Prometheus knows no CVEs.
    const urgent = to('absent').filter(
      ({ day, subject, text }) =>
        day === 87 && subject.startsWith('Urgent') && text.includes(URGENT.cves[0]!),
    );
    expect(urgent).toHaveLength(name === 'Pakiti' ? 1 : 0);
  },
);
