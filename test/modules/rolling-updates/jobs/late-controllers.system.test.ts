/** The evidence keeps the lateness of controllers, like that of hypervisors. */
import { expect, it } from 'vitest';
import type { RuleEvidence } from '../../../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import { JOB, openControllers } from './support/controller-site.ts';

it('keeps the lateness of a controller that is updated, and of one that is retired', async () => {
  await using site = await openControllers({ armed: false, schedule: '0 22 * * *' });
  site.settings['patchWithin'] = '1d';
  await site.reload();
  const read = async (to: string) => {
    const { updates } = await site.readJson<RuleEvidence>(
      `/security-updates/evidence?from=2027-01-11&to=${to}`,
    );
    return updates.filter(({ machine }) => machine.startsWith('ctl'));
  };
  const list = (rows: RuleEvidence['updates']) =>
    rows.map(({ machine, state, endReason = '' }) => `${machine} ${state} ${endReason}`.trim());
  await site.publishKernel();
  await site.untilNoon(3);
  const past = await read('2027-01-13');

  const job = site.settings.jobs[JOB]!;
  const clusters = { proxy: { units: ['haproxy'], members: ['ctl1', 'ctl2'], keep: 1 } };
  Object.assign(job, { armed: true, options: { ...job.options, clusters } });
  site.controllers[2]!.power = 'off';
  await site.reload();
  await site.untilNoon(4);

  expect(site.kernels()).toBe('51/50/50');
  expect(list(past)).toEqual(['ctl1 overdue', 'ctl2 overdue', 'ctl3 overdue']);
  expect(await read('2027-01-13')).toEqual(past);
  const present = await read('2027-01-15');
  expect(list(present)).toEqual(['ctl1 late', 'ctl2 overdue', 'ctl3 late retired']);
  expect(present.map(({ due }) => due)).toEqual(past.map(({ due }) => due));
});
