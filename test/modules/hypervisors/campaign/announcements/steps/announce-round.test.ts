/** Customers get one closing mail for each announced round of reboots, however its runs end. */
// @module-tag slow
import { beforeEach, expect, it } from 'vitest';
import { isOver } from '../../../../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../../../../support/engine.ts';
import { KIM, StagedRun } from '../../../support/staged-run.ts';

const ADDRESS = 'all@example.org';
const OPTIONS = { hosts: ['hv1'], customers: { to: [ADDRESS] }, noticeHours: 0 };
const [ANNOUNCED, ENDED, COMPLETE] = ['from Tue 24 Nov 2026', 'has ended for now', 'is complete'];

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
});

async function readMails(): Promise<string[]> {
  const subjects = await run.readSubjects(ADDRESS);
  return subjects.map((subject) => subject.replace('Cloud maintenance ', '')).toSorted();
}

async function startAndStop(action: 'cancel' | 'kill'): Promise<void> {
  run.before('start hv1', () => run.control[action](run.id, KIM));
  expect(await run.start('reboot-hypervisors', OPTIONS)).toMatchObject({ state: 'cancelled' });
}

it.each(['cancel', 'kill'] as const)(
  'without a schedule, a %s ends the round, and the next run announces another',
  { tags: 'quick' },
  async (action) => {
    await startAndStop(action);
    expect(await readMails()).toEqual([ANNOUNCED, ENDED]);

    await run.start('reboot-hypervisors', OPTIONS);
    expect(await readMails()).toEqual([ANNOUNCED, ANNOUNCED, ENDED, COMPLETE]);
  },
);

it.each(['cancel', 'kill'] as const)('with a schedule, the round continues after a %s', async (action) => {
  const startsWithin = async () => [Date.UTC(2026, 10, 25, 22, 30)];
  run.clients = { scheduleOf: () => ({ armed: true, startsWithin }) };

  await startAndStop(action);
  await run.start('reboot-hypervisors', OPTIONS);

  expect(await readMails()).toEqual([ANNOUNCED, COMPLETE]);
});

it('begins no notice period without a relay, and changes nothing', async () => {
  run.clients = { lacksMail: true };

  const ended = await run.start('reboot-hypervisors', { ...OPTIONS, noticeHours: 48 });

  expect(ended).toMatchObject({ state: 'failed', error: expect.stringContaining('no mail relay') });
  expect(run.cloud.calls).not.toContain('reboot hv1');
  expect(await readMails()).toEqual([]);
});

it('keeps the round open between the runs that an operator starts by hand', async () => {
  const options = { ...OPTIONS, hosts: ['hv1', 'hv2'], limit: 1 };

  await run.start('reboot-hypervisors', options);
  expect(await readMails()).toEqual([ANNOUNCED]);

  await run.start('reboot-hypervisors', options);
  expect(await readMails()).toEqual([ANNOUNCED, COMPLETE]);
});

it('completes the round if its last hypervisor no longer needs a reboot when its turn comes', async () => {
  run.before('start hv1', ({ hv1 }) => (hv1.next = hv1.kernel));

  await run.start('reboot-hypervisors', OPTIONS);

  expect(run.cloud.calls).not.toContain('reboot hv1');
  expect(await readMails()).toEqual([ANNOUNCED, COMPLETE]);
});

it('ends the round if the campaign fails before its report', async () => {
  run.before('start hv1', () => {
    throw new TypeError('a bug');
  });

  expect(await run.start('reboot-hypervisors', OPTIONS)).toMatchObject({ state: 'failed' });
  expect(await readMails()).toEqual([ANNOUNCED, ENDED]);
});

it.each([
  ['after', 'prepare the closing mail to customers'],
  ['before', 'tell customers if the round has ended'],
  ['after', 'tell customers if the round has ended'],
])('sends one closing mail if the daemon dies %s it journals "%s"', async (when, key) => {
  run.deathAt = (point) => point.when === when && point.script === 'finish-step' && point.key === key;

  await run.start('reboot-hypervisors', OPTIONS);
  await eventually('the end of the run', async () => isOver((await run.work()).state));

  expect(await readMails()).toEqual([ANNOUNCED, COMPLETE]);
});
