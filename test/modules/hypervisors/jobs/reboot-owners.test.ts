/** Notices to owners before their servers are stopped, and their consent. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { STOP_REQUESTS } from '../../../../src/modules/hypervisors/tables/stop-requests.ts';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { OWNER_QUESTIONS } from '../../../../src/modules/openstack/owners/tables.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { followWaits, openProcess, type World, work } from '../../../support/run-job.ts';

const CAMPAIGN = 'reboot-hypervisors~20261124T224100Z';
const CHILD = `${CAMPAIGN}~hv1`;
const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20, waitPollSeconds: 0.01 };
const KIM = { by: 'kim', why: 'alice said so on the phone' };
const GPU = { pinned: 'PCI device of class gpu' };

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;
let siteOptions: Record<string, Json>;
let process: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** hv1 runs two servers of alice and one of bob that cannot be moved; hv2 is up to date. */
beforeEach(async () => {
  place += 1;
  cloud = new FakeCloud(
    ['hv1', 'hv2'].map((name) => hypervisor(name)),
    [
      server('gpu-a', 'hv1', GPU),
      server('gpu-b', 'hv1', GPU),
      server('gpu-c', 'hv1', { ...GPU, userId: 'bob', projectId: 'beta' }),
    ],
  );
  cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
  cloud.users.set('alice', 'alice@alpha.example');
  cloud.users.set('bob', 'bob@beta.example');
  world = { cloud, handback: new Map(), armed: true };
  process = await openProcess(testBed, REBOOT_JOBS, world, { place: `owners-${place}` });
});

async function campaign(options: Record<string, Json>, id = CAMPAIGN, acting = true) {
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await process.engine.create({
    job: 'reboot-hypervisors',
    id,
    options: { ...QUICK, ...options },
    trigger,
    acting,
  });
  siteOptions = { ...QUICK, ...options };
  return (await work(process, id)).run;
}

/** Lets the daemon do what is due, and returns the latest note about each subject. */
async function follow() {
  await followWaits(process, siteOptions);
  const subjects = ['hypervisor hv1', ...[...cloud.servers.keys()].map((id) => `server ${id}`)];
  const found = await Promise.all(subjects.map((subject) => process.engine.runs.why(subject)));
  return { notes: found.flatMap((known) => known?.note ?? []) };
}

function untilWaitEnds() {
  return eventually('the end of the wait', async () => {
    const notes = await follow();
    return (await process.engine.control.rows(WAITING_HYPERVISORS)).size === 0 && notes;
  });
}

function recordAnswer(run: string, answer: Parameters<typeof process.engine.control.approve>[1]) {
  return process.engine.control.approve(run, answer, { isStillAsking: true });
}

async function mails() {
  await process.engine.sendMails();
  return testBed.sent.filter(
    ({ messageId, to }) => messageId.endsWith(`@owners-${place}>`) && !to.includes('ops@example.org'),
  );
}

function agree(id: string, wish = 'stop') {
  cloud.servers.get(id)!.metadata = { 'nightshift:drain': wish };
}

function noteOf(
  run: { notes: readonly { subject: string; verdict: string; why: string }[] },
  subject: string,
) {
  const note = run.notes.find((one) => one.subject === subject);
  return note && `${note.verdict}: ${note.why}`;
}

describe('servers that cannot be moved', () => {
  const owners = { ask: true, noticeHours: 0, gatherMinutes: 0 };

  it('stops and restarts unmovable servers once their owners agree, and sends each owner one email', async () => {
    await campaign({ owners });
    const waiting = await follow();
    const asked = await mails();

    expect(asked.map(({ to, subject }) => `${to.join(', ')}: ${subject}`).toSorted()).toEqual([
      expect.stringContaining('alice@alpha.example: May we restart 2 of your servers?'),
      expect.stringContaining('bob@beta.example: May we restart 1 of your servers?'),
    ]);
    expect(noteOf(waiting, 'server gpu-a')).toMatch(
      /^told: Nightshift wrote to alice@alpha.example, and asked for consent/,
    );
    expect(cloud.calls).toEqual(['cordon hv1']);
    expect(await process.engine.runs.open()).toEqual([]);

    agree('gpu-a');
    await recordAnswer(CHILD, { key: 'stop gpu-c', answer: 'yes', ...KIM });
    await cloud.stop('gpu-b');
    cloud.servers.delete('gpu-b');
    cloud.allocations.delete('gpu-b');
    const { notes } = await untilWaitEnds();

    expect(new Set((await process.engine.runs.list({})).map(({ state }) => state))).toEqual(
      new Set(['succeeded']),
    );
    expect(cloud.calls.filter((call) => call !== 'stop gpu-b')).toEqual([
      'cordon hv1',
      'cordon hv1',
      'stop gpu-a',
      'stop gpu-c',
      'reboot hv1',
      'start gpu-a',
      'start gpu-c',
      'uncordon hv1',
    ]);
    expect(cloud.violations).toEqual([]);
    expect(noteOf({ notes }, 'server gpu-a')).toMatch(/^started again/);
    expect((await mails()).filter(({ subject }) => subject.startsWith('May we'))).toHaveLength(2);
  });

  it('stops no server whose owner has withdrawn her consent since the daemon saw it', {
    tags: 'quick',
  }, async () => {
    await campaign({ owners });
    await process.engine.control.setMode('freeze', KIM);
    for (const id of ['gpu-a', 'gpu-b', 'gpu-c']) agree(id);
    await follow();
    await process.engine.control.setMode('', KIM);

    agree('gpu-b', 'ask');
    await campaign({ owners }, 'reboot-hypervisors~20261125T224100Z');

    expect(cloud.calls).toEqual(['cordon hv1']);
  });

  it('stops no server until all owners have answered, and returns the hypervisor to service at the deadline', async () => {
    cloud.onCall = () => {
      agree('gpu-a');
      agree('gpu-b', 'never');
    };
    await campaign({ owners: { ...owners, deadlineDays: 0.00002 } });
    const { notes } = await untilWaitEnds();

    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
    const why = noteOf({ notes }, 'hypervisor hv1');
    expect(why).toMatch(
      /^given back: the wait ended with gpu-b and gpu-c still running and no consent to a restart\. /,
    );
    expect(why).toContain('It has an owner who does not want it touched (nightshift:drain = never');
    expect(why).toMatch(/gpu-c: .*bob@beta.example/);
  });

  it('does not stop a server before the notice period has passed', async () => {
    for (const id of ['gpu-a', 'gpu-b', 'gpu-c']) agree(id);
    await campaign({ owners: { ...owners, noticeHours: 48, deadlineDays: 0.00002 } });
    const { notes } = await untilWaitEnds();

    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
    expect(noteOf({ notes }, 'hypervisor hv1')).toContain('the notice period is not over');
    expect(noteOf({ notes }, 'server gpu-a')).toMatch(/, who had already agreed to a restart$/);
  });

  it('asks an operator to decide if the owner of an unmovable server is unknown', async () => {
    cloud.users.clear();
    await campaign({ owners });
    const waiting = await follow();

    expect(await mails()).toEqual([]);
    expect(noteOf(waiting, 'server gpu-a')).toMatch(/^needs you: no owner is known who could be notified/);
  });

  it('sends each owner at most one email per day, across all campaigns', async () => {
    const value = { at: new Date().toISOString(), run: 'another' };
    await process.engine.control.setRow({ table: 'owner-mails', key: 'alice@alpha.example', value }, KIM);
    await campaign({ owners });
    const waiting = await follow();

    expect((await mails()).map(({ to }) => to)).toEqual([['bob@beta.example']]);
    expect(noteOf(waiting, 'server gpu-a')).toMatch(
      /^told later: alice@alpha.example already received a mail in the last 24 hours/,
    );
  });

  it('sends no email to owners in a dry run, or if asking owners is turned off', async () => {
    await campaign({ owners }, CAMPAIGN, false);
    await campaign({}, 'reboot-hypervisors~20261125T224100Z');

    expect(await mails()).toEqual([]);
  });
});

it('does not report that it is waiting for owners if the campaign stops before any wait has begun', async () => {
  cloud.hosts.get('hv2')!.kernel = cloud.hosts.get('hv1')!.kernel;
  const value = { by: 'kim', why: 'not tonight', at: new Date().toISOString() };
  await process.engine.control.setRow({ table: STOP_REQUESTS, key: CAMPAIGN, value }, KIM);

  const run = await campaign({ owners: { ask: true } });

  expect(run.report?.headline).toBe('2 hypervisors needed a reboot. 1 is blocked and 1 was postponed.');
  expect(noteOf(run, 'hypervisor hv1')).toMatch(
    /^held: the campaign stopped first\. Stopped by kim: "not tonight"$/,
  );
  expect(run.children).toEqual([]);
});

describe('an operator who records a reply', () => {
  const owners = { ask: true, noticeHours: 0, gatherMinutes: 0 };
  const NO = { key: 'stop gpu-c', answer: 'no', by: 'kim', why: 'bob runs a long job' } as const;
  const WHY = 'kim recorded that its owner does not agree to a restart: "bob runs a long job"';
  const NEXT = 'reboot-hypervisors~20261125T224100Z';

  it("when an operator records an owner's refusal, returns the waiting hypervisor to service and does not wait for it again", async () => {
    await campaign({ owners });
    await follow();
    await recordAnswer(CHILD, NO);
    const { notes } = await untilWaitEnds();

    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
    expect(noteOf({ notes }, 'server gpu-c')).toBe(`refused: ${WHY}`);
    expect(noteOf({ notes }, 'hypervisor hv1')).toBe(`given back: gpu-c must not be stopped. ${WHY}`);

    const next = await campaign({ owners }, NEXT);
    expect(noteOf(next, 'hypervisor hv1')).toContain(`held: gpu-c must not be stopped. ${WHY}`);
    expect((await mails()).filter(({ subject }) => subject.startsWith('May we'))).toHaveLength(2);
  });

  it('lets an operator record a refusal but keep waiting for the server to be deleted', async () => {
    await campaign({ owners: { ...owners, otherwise: 'wait' } });
    await follow();
    await recordAnswer(CHILD, NO);
    for (const id of ['gpu-a', 'gpu-b']) agree(id);
    expect(noteOf(await follow(), 'server gpu-c')).toBe(`refused: ${WHY}`);
    expect(cloud.calls).toEqual(['cordon hv1']);

    cloud.servers.delete('gpu-c');
    cloud.allocations.delete('gpu-c');
    const { notes } = await untilWaitEnds();

    expect(noteOf({ notes }, 'hypervisor hv1')).toMatch(/^done: it rebooted/);
    expect(cloud.violations).toEqual([]);
  });
});

describe('the report on a waiting hypervisor', () => {
  const NOTED = 'kim recorded that its owner agrees to a restart: "alice said so on the phone"';
  const owners = { ask: true, noticeHours: 0, gatherMinutes: 0 };

  it('shows the owner, notice, kind and answer for each server that a hypervisor is waiting for', async () => {
    cloud.namesOfProjects.set('beta', 'Project Beta');
    await campaign({ owners });
    await follow();
    await mails();
    await recordAnswer(CHILD, { key: 'stop gpu-c', answer: 'yes', ...KIM });
    const known = await eventually('what it waits for', async () => {
      await follow();
      const why = await process.engine.runs.why('hypervisor hv1');
      return JSON.stringify(why?.note.sheet ?? '').includes('kim recorded') && why;
    });

    const { note } = known;
    expect(note.verdict).toBe('waits');
    expect(note.why).toBe(
      '3 servers cannot be live-migrated (GPU), so they have to be deleted or shut down, or their owners have to agree to a restart',
    );
    expect(Date.parse(note.until ?? '') - Date.parse(note.since ?? '')).toBe(14 * 86_400_000);
    const told = { at: expect.stringMatching(/^\d{4}-.*Z$/) };
    expect(note.sheet?.rows).toEqual([
      ['gpu-a', 'alpha', 'alice@alpha.example', told, 'no answer yet', null, null],
      ['gpu-b', 'alpha', 'alice@alpha.example', told, 'no answer yet', null, null],
      ['gpu-c', 'Project Beta', 'bob@beta.example', told, NOTED, null, told],
    ]);
    expect(note.lines).toEqual([
      expect.stringContaining('disabled in Nova'),
      ...['gpu-a', 'gpu-b'].map((id) => expect.stringContaining(` ${id} --answer yes`)),
    ]);
  });

  it('notes the last consent, and reboots nothing during a freeze', async () => {
    await campaign({ owners });
    await follow();
    await mails();
    await process.engine.control.setMode('freeze', KIM);

    for (const id of ['gpu-a', 'gpu-b', 'gpu-c'])
      await recordAnswer(CHILD, { key: `stop ${id}`, answer: 'yes', ...KIM });
    const { notes } = await follow();

    expect(notes[0]?.sheet?.rows.map(([, , , , answer]) => answer)).toEqual([NOTED, NOTED, NOTED]);
    expect(cloud.calls).toEqual(['cordon hv1']);
  });

  it('explains why a hypervisor is waiting even if owners are not asked', async () => {
    await campaign({ owners: { otherwise: 'wait' } });
    const { notes } = await follow();

    const note = notes.find(({ subject }) => subject === 'hypervisor hv1');
    expect(note?.sheet?.rows.map(([, , , , answer]) => answer)).toEqual([null, null, null]);
    expect(note?.sheet?.rows.map(([name, , owner]) => [name, owner])).toEqual([
      ['gpu-a', 'alice@alpha.example'],
      ['gpu-b', 'alice@alpha.example'],
      ['gpu-c', 'bob@beta.example'],
    ]);
  });

  it('shows the detailed report of the wait instead of the shorter note from a later campaign', async () => {
    await campaign({ owners });
    await follow();
    await campaign({ owners }, 'reboot-hypervisors~20261125T224100Z');

    expect((await process.engine.runs.why('hypervisor hv1'))?.note.sheet?.rows).toHaveLength(3);
  });
});

describe('two hypervisors that wait for servers of one owner', () => {
  const OTHER = `${CAMPAIGN}~hv2`;

  beforeEach(() => {
    cloud.mayBeOut = 2;
    cloud.hosts.get('hv2')!.kernel = '6.1.0-18';
    cloud.add(server('gpu-d', 'hv2', GPU));
    cloud.add(server('gpu-e', 'hv2', { ...GPU, userId: 'carol' }));
    cloud.users.set('carol', 'carol@gamma.example');
    // The clock stands still, so that a slow machine cannot end the time in which questions are collected.
    vi.useFakeTimers({ toFake: ['Date'] });
    return () => vi.useRealTimers();
  });

  async function collectQuestions(owners: Record<string, Json> = {}): Promise<void> {
    await campaign({ owners: { ask: true, noticeHours: 0, gatherMinutes: 10, ...owners }, maxWaiting: 2 });
    await eventually('all questions to be stored', async () => {
      await follow();
      return (await process.engine.control.rows(OWNER_QUESTIONS)).size === 5;
    });
    vi.setSystemTime(Date.now() + 10 * MINUTE_MS);
  }

  /** `alice@alpha.example gpu-a gpu-b gpu-d`: whom a mail is about. */
  async function mailTopics() {
    const about = (text: string) => [...new Set(text.match(/gpu-[a-e](?= )/g))].toSorted().join(' ');
    return (await mails()).map(({ to, text }) => `${to.join()} ${about(text)}`).toSorted();
  }

  it('sends an owner one email about two waiting hypervisors, without the servers of other owners', async () => {
    await collectQuestions();
    const { notes } = await follow();

    expect(await mailTopics()).toEqual([
      'alice@alpha.example gpu-a gpu-b gpu-d',
      'bob@beta.example gpu-c',
      'carol@gamma.example gpu-e',
    ]);
    const [alice] = (await mails()).filter(({ to }) => to[0] === 'alice@alpha.example');
    expect(alice?.subject).toContain('May we restart 3 of your servers?');
    expect(notes.filter(({ verdict }) => verdict === 'told')).toHaveLength(5);
  });

  it('sends one reminder, only to owners who have not answered', async () => {
    await collectQuestions({ deadlineDays: 20, reminderDays: 18 });
    await eventually('all to be told', async () => {
      await follow();
      return (await mails()).length === 3;
    });
    agree('gpu-b');
    await recordAnswer(OTHER, { key: 'stop gpu-e', answer: 'yes', ...KIM });
    vi.setSystemTime(Date.now() + 2 * DAY_MS);
    await eventually('reminders', async () => {
      await follow();
      return (await mails()).length === 5;
    });

    expect((await mailTopics()).filter((one) => !one.startsWith('carol'))).toEqual([
      'alice@alpha.example gpu-a gpu-b gpu-d',
      'alice@alpha.example gpu-a gpu-d',
      'bob@beta.example gpu-c',
      'bob@beta.example gpu-c',
    ]);
    const reminders = (await mails()).filter(({ subject }) => subject.startsWith('Reminder: '));
    expect(reminders.map(({ to }) => to.join()).toSorted()).toEqual([
      'alice@alpha.example',
      'bob@beta.example',
    ]);
  });
});

describe('servers that prefer a stop or a cold migration', () => {
  const allow = { cold: true, stop: true };
  const NEXT = 'reboot-hypervisors~20261126T224100Z';
  const THIRD = 'reboot-hypervisors~20261127T224100Z';

  beforeEach(() => {
    cloud.servers.clear();
    cloud.allocations.clear();
    cloud.add(server('db', 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
    cloud.add(server('web', 'hv1', { metadata: { 'nightshift:drain': 'cold' } }));
  });

  it('sends a postponed notice in a later campaign, and disturbs no server before that', {
    tags: 'quick',
  }, async () => {
    const options = { allow, owners: { noticeHours: 1e-9 } };
    const lastMail = { table: 'owner-mails', key: 'alice@alpha.example' };
    const value = { at: new Date().toISOString(), run: 'another' };
    await process.engine.control.setRow({ ...lastMail, value }, KIM);

    await campaign(options);
    expect([await mails(), cloud.calls]).toEqual([[], []]);

    await process.engine.control.setRow(lastMail, KIM);
    await campaign(options, NEXT);
    expect(await mails()).toMatchObject([
      { to: ['alice@alpha.example'], subject: expect.stringContaining('will be') },
    ]);
    expect(cloud.calls).toEqual([]);
  });

  it('does not drain a hypervisor until the notice period for stopping or cold-migrating its servers has passed', async () => {
    const first = await campaign({ allow, owners: { noticeHours: 48 } });

    expect(noteOf(first, 'hypervisor hv1')).toMatch(/^held: it is too early to shut down or cold-migrate db/);
    expect((await mails()).map(({ to, subject }) => [...to, subject.slice(0, 22)])).toEqual([
      ['alice@alpha.example', '2 of your servers will'],
    ]);

    const second = await campaign({ allow, owners: { noticeHours: 48 } }, NEXT);
    expect(noteOf(second, 'hypervisor hv1')).toMatch(
      /alice@alpha.example was notified\. The notice period ends on \w+ \d+ /,
    );
    expect(await mails()).toHaveLength(1);
    expect(cloud.calls).toEqual([]);

    await campaign({ allow, owners: { noticeHours: 1e-9 } }, THIRD);
    expect(cloud.calls).toContain('stop db');
    expect(cloud.violations).toEqual([]);
  });
});

describe('live migrations', () => {
  it('announces live migrations to the contact of each project if that is enabled', async () => {
    cloud.servers.clear();
    cloud.allocations.clear();
    cloud.add(server('a', 'hv1'));
    cloud.add(server('b', 'hv1', { projectId: 'beta' }));
    cloud.contacts.set('alpha', { email: 'pi@alpha.example', name: 'alpha', by: 'project' });
    const run = await campaign({ owners: { announceMoves: true } });

    const [mail, ...others] = await mails();
    expect([mail?.to, others]).toEqual([['pi@alpha.example'], []]);
    expect(mail?.text).toContain('move the server to another machine while it keeps running');
    expect(mail?.text).not.toContain('(ID b)');
    expect(noteOf(run, 'announcement of live moves')).toBe(
      'done: 1 mail for 2 servers; 1 server in projects without a contact',
    );
  });
});
