/** The last resort over several nights, with owners who use the link in their notice. */
import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { actionContext } from '../../../../src/core/actions/action.ts';
import { readConfig } from '../../../../src/core/config/read-config.ts';
import { siteIdentityOf } from '../../../../src/core/config/site.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { Deliver } from '../../../../src/core/engine/outbox.ts';
import { formatText } from '../../../../src/core/reports/text.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { summarizeRestarts } from '../../../../src/modules/hypervisors/obstacles/servers/describe-restarts.ts';
import type { RequiredFixes } from '../../../../src/modules/hypervisors/options/required-fixes.ts';
import { renderOwnerPage } from '../../../../src/modules/openstack/owners/pages/render.ts';
import { replyPage } from '../../../../src/modules/openstack/owners/pages/reply-page.ts';
import { LINKED_MAILS } from '../../../../src/modules/openstack/owners/tables.ts';
import {
  ACCEPT_REPLY,
  DECLINE_REPLY,
  listReplies,
} from '../../../../src/modules/patching/actions/replies.ts';
import {
  OPERATOR,
  openPatchSite,
  type PatchSite,
  smallFleet,
} from '../../../support/campaigns/patch-site.ts';

const config = await readConfig({ env: {}, cwd: import.meta.dirname, jobs: {} });
const BY = '2027-01-18';

async function openSite(
  options: Record<string, Json>,
  gpus = [1],
  fixes?: RequiredFixes,
  deliver?: Deliver,
): Promise<PatchSite> {
  const issueLinks = async () => ({ id: randomUUID(), verify: '', reply: 'https://site.example/reply' });
  const site = await openPatchSite(
    smallFleet({ hypervisors: 0, gpus }),
    { owners: { ask: true, otherwise: 'restart' }, pollMs: 60_000, ...options },
    { clients: { issueLinks, fixes }, deliver },
  );
  onTestFinished(site.close);
  await site.passDays(1);
  return site;
}

/** Submits the form behind the link of the latest mail, and returns the page. */
async function reply({ engine, world }: PatchSite, fields: Record<string, string>): Promise<string> {
  const [id, mail] = [...(await engine.control.rows(LINKED_MAILS))].toSorted(([, a], [, b]) =>
    b.at.localeCompare(a.at),
  )[0]!;
  const form = new URLSearchParams({ server: 'all', ...fields });
  const local = { now: new Date(world.now), zone: 'UTC', operators: [OPERATOR] };
  const { template, data } = await replyPage(engine, { ...mail, id, question: mail.question! }, form, local);
  return renderOwnerPage(template, { site: siteIdentityOf(config), ...local, ...data });
}

it.each([1, 2])(
  'restarts the servers of a silent owner on the announced night, with %i at once',
  async (hypervisors) => {
    const site = await openSite({ by: BY, parallel: { hypervisors } }, [1, 1]);
    expect((await site.forecast())?.finishAt).toMatch(/^2027-01-13T2/);
    const { restarts } = await readView(site.engine, {
      config,
      raw: { config: undefined },
      now: new Date(site.world.now),
    });
    expect(formatText(summarizeRestarts(restarts), 'UTC')).toBe(
      '2 servers will be restarted, starting on Wed 13 Jan 2027. Every owner has been notified.',
    );
    expect((await site.mails()).filter(({ to }) => to.includes(OPERATOR))).toMatchObject([
      { subject: expect.stringContaining('2 restarts announced') },
    ]);
    // `maxWaiting` is 1.
    expect(['gpu1', 'gpu2'].map((name) => site.world.named(name).disabled)).toEqual([true, false]);
    await site.passDays(2);

    expect(site.rebootNights()).toEqual({ gpu1: 3, gpu2: 3 });
    expect(site.patched().size).toBe(2);
    expect(site.world.server('gpu1-s1')?.vmState).toBe('active');
    expect((await site.mails()).filter(({ to }) => !to.includes(OPERATOR))).toMatchObject([
      { subject: expect.stringContaining('on Wed 13 Jan') },
      { subject: '2 of your servers are running again' },
    ]);
  },
);

it('gives the owner the true date in one mail after a relay outage', async () => {
  const delivered: string[] = [];
  let isRelayDown = true;
  const site = await openSite({ by: BY }, [1], undefined, async ({ to, subject }) => {
    if (isRelayDown) throw Object.assign(new Error('the relay is down'), { forAll: true });
    if (!to.includes(OPERATOR)) delivered.push(subject);
  });
  await site.passDays(1);
  isRelayDown = false;
  await site.retryMails();
  await site.passDays(3);

  expect(delivered).toEqual([
    'Your server gpu1-s1 will be restarted on Fri 15 Jan 2027',
    'Your server gpu1-s1 is running again',
  ]);
  expect(site.rebootNights()).toEqual({ gpu1: 5 });
  const linked = [...(await site.engine.control.rows(LINKED_MAILS)).values()];
  const mail = linked.find(({ subject }) => subject.includes('Wed 13 Jan'))!;
  expect(mail.revisions?.at(-1)?.subject).toBe('The restart of your server gpu1-s1 is postponed');
  const common = { site: siteIdentityOf(config), zone: 'UTC' };
  expect(await renderOwnerPage('verify', { ...common, mail, revisions: mail.revisions })).toContain(
    delivered[0],
  );
});

it('lets the owner choose another night, but only before the deadline', async () => {
  const site = await openSite({ by: BY });
  expect(await reply(site, { answer: 'may-stop', from: '2027-01-19T22:00' })).toContain(
    'only until Sun 17 Jan',
  );
  await reply(site, { answer: 'may-stop', from: '2027-01-17T22:00' });
  await site.passDays(6);
  expect(site.rebootNights()).toEqual({ gpu1: 7 });
});

it('keeps to the latest night that the owner has chosen', async () => {
  const site = await openSite({ by: BY });
  await reply(site, { answer: 'may-stop', from: '2027-01-15T22:00' });
  await site.passDays(1);
  expect(await reply(site, { answer: 'may-stop', from: '2027-01-14T22:00' })).toContain(
    'your answer is saved',
  );
  await site.passDays(4);
  expect(site.rebootNights()).toEqual({ gpu1: 4 });
  const answers = (await site.mails()).filter(({ text }) => text.includes('Answers from owners'));
  expect(answers.at(-1)).toMatchObject({
    to: [OPERATOR],
    text: expect.stringMatching(/restart it from Thu 14 Jan/),
  });
});

it('confirms each answer with the plan that follows from it', async () => {
  const site = await openSite({ by: BY });
  const promise = 'We will send you a new date before we restart anything.';
  expect(await reply(site, { answer: 'more-time', until: '2027-02-01' })).toContain(promise);
  expect((await site.mails()).at(-1)?.text).toMatch(/owner\s+can\s+choose\s+is\s+Sun\s17\sJan/);

  const withdrawn = await reply(site, { answer: 'may-stop', from: '2027-01-14T22:00' });

  expect(withdrawn).not.toContain(promise);
  expect(withdrawn).toContain('Restart on Thu 14 Jan');
  // Only the form still offers the announced night.
  expect(withdrawn.split('<form')[0]).not.toContain('Wed 13 Jan 2027 22:30');
});

it('puts an exception to the operators, and gives a new notice after they have declined it', async () => {
  const site = await openSite({ by: BY });
  await reply(site, { answer: 'more-time', until: '2027-02-01' });
  const context = () => ({
    ...actionContext({ engine: site.engine, config }, 'kim', 'cli'),
    now: new Date(site.world.now),
  });
  const [exception] = await listReplies(context());
  expect(exception).toMatchObject({ needsDecision: true });
  await site.passDays(2);
  expect((await site.mails()).at(-1)?.text).toContain(`nightshift reply decline ${exception?.id}`);

  await DECLINE_REPLY.run({ id: exception!.id, why: 'The fix is urgent.' }, context());
  await site.passDays(3);
  expect(site.rebootNights()).toEqual({ gpu1: 6 });
  const notice = (await site.mails()).findLast(({ subject }) => subject.includes('will be restarted'));
  expect(notice?.text).toContain('This replaces its earlier date.');
  expect(notice?.text).toContain('we cannot wait that long. Our reason: The fix is urgent.');
  expect(await reply(site, { answer: 'may-stop' })).toContain('Running again');
});

it('lets an owner choose a night through the same link after her exception was declined', async () => {
  const site = await openSite({ by: BY });
  await reply(site, { answer: 'more-time', until: '2027-02-01' });
  await site.passDays(1);
  const context = {
    ...actionContext({ engine: site.engine, config }, 'kim', 'cli'),
    now: new Date(site.world.now),
  };
  const [exception] = await listReplies(context);
  await DECLINE_REPLY.run({ id: exception!.id, why: 'The fix is urgent.' }, context);

  const refused = await reply(site, { answer: 'more-time' });
  expect(refused).toMatch(/cannot accept.*another answer below.*<form/s);
  expect(await reply(site, { answer: 'may-stop', from: '2027-01-14T22:00' })).toContain(
    'Restart on Thu 14 Jan',
  );
  await site.passDays(5);

  expect(site.rebootNights()).toEqual({ gpu1: 4 });
});

it('mails a request for an exception to the operators at once, and its acceptance to the owner once', async () => {
  const site = await openSite({ by: BY }, [2]);
  const mailsAbout = async (words: string) =>
    (await site.mails()).filter(({ subject }) => subject.includes(words));
  await reply(site, { answer: 'more-time', until: '2027-02-01' });
  expect(await mailsAbout('waiting for your decision')).toMatchObject([{ to: [OPERATOR] }]);

  const context = {
    ...actionContext({ engine: site.engine, config }, 'kim', 'cli'),
    now: new Date(site.world.now),
  };
  const [exception] = await listReplies(context);
  await ACCEPT_REPLY.run({ id: exception!.group!.id }, context);
  await site.passDays(2);

  expect(await mailsAbout('Our answer')).toMatchObject([{ to: [exception!.from] }]);
  expect(site.rebootNights()).toEqual({});
});

it('only asks the owner as long as there is no deadline, and ends that wait once there is one', async () => {
  const site = await openSite({});
  expect((await site.mails()).map(({ subject }) => subject)).toContainEqual(
    expect.stringContaining('May we restart'),
  );
  await site.runByHand({ by: BY });
  await site.passDays(3);
  expect(site.rebootNights()).toEqual({ gpu1: 4 });
});

it('asks for an answer before the deadline, and stops nothing, without the last resort', async () => {
  const site = await openSite({ by: BY, owners: { ask: true } });
  await site.passDays(3);
  expect((await site.mails()).find(({ to }) => !to.includes(OPERATOR))?.text).toContain(
    'tell us by Sun 17 Jan',
  );
  expect(site.rebootNights()).toEqual({});
});

it('announces no restart for a fix that the reboot would not bring about', async () => {
  const fix = { by: BY, fixedIn: { 'debian 12': { kernel: '6.1.999-1' } } };
  const site = await openSite({ maxWaiting: 0 }, [1], { 'CVE-2027-1000': fix });
  expect((await site.mails()).filter(({ to }) => !to.includes(OPERATOR))).toEqual([]);
});

it('keeps the announced night although other hypervisors are ready to use up the limit', async () => {
  const site = await openSite({ by: BY, limit: 1 }, [1, 0, 0, 0]);
  await site.passDays(2);
  expect(site.rebootNights()).toEqual({ gpu2: 1, gpu3: 2, gpu1: 3 });
});
