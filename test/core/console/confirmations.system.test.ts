/** What confirmations name, and that a colleague's change to their subject stops them. */

import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { PAUSED_SCHEDULES } from '../../../src/core/engine/schedule-pauses.ts';
import { handbackDir, handbackIn } from '../../../src/core/installation/handback.ts';
import { REBOOT_REQUESTS } from '../../../src/modules/hypervisors/tables/reboot-requests.ts';
import { eventually } from '../../support/engine.ts';
import { type FormSite, inDays, openFormSite } from './support/form-site.ts';

let site: FormSite;
beforeAll(async () => {
  site = await openFormSite();
});
beforeEach(() => site.useCloud());
afterEach(() => vi.unstubAllEnvs());
afterAll(() => site.close());

it('the second of two pauses changes nothing until its author has seen the first', async () => {
  const open = () => site.kim.open('/do/pause?job=plans');
  const [first, second] = [await open(), await open()];
  const readPause = () => site.engine.control.row(PAUSED_SCHEDULES, 'plans');
  const paused = await first.press('Pause the schedule', { why: 'Ceph is down' });

  const refused = await second.press('Pause the schedule', { until: '1m' });

  expect(refused.text).toMatch(/New: kim paused the schedule of plans.*Ceph is down.*without an end/);
  expect(await readPause()).not.toHaveProperty('until');
  await refused.press('Pause the schedule');
  expect(await readPause()).toHaveProperty('until');

  await site.put(PAUSED_SCHEDULES, 'plans', { job: 'plans', by: 'lee', why: 'mine', since: inDays(0) });
  expect((await paused.press('Undo')).status).toBe(409);
});

it.for([
  ['hv01', 409, 'first'],
  ['hv02', 200, 'second'],
] as const)(
  'after a request for %s, a form without facts that names hv01 answers %i',
  async ([other, status, reason]) => {
    const form = await site.kim.open('/do/request-reboot');
    await site.ask(`/api/v1/reboot-requests/${other}`, { method: 'PUT', body: { reason: 'first' } });

    const answer = await form.press('Request reboots', { names: 'hv03, hv01', reason: 'second' });

    expect([answer.status, await site.engine.control.row(REBOOT_REQUESTS, 'hv01')]).toMatchObject([
      status,
      { reason },
    ]);
  },
);

it('a form warns of an unknown subject as its command does', async () => {
  const form = await site.kim.open('/do/claim?hypervisor=hv91');

  expect((await form.press('Claim hv91')).text).toContain('There is no hypervisor named hv91');
});

it('two runs that ask the same question are told apart by their options', async () => {
  for (const name of ['2.4.0', '2.5.0']) {
    const id = (await site.post('/api/v1/jobs/asks/runs', { go: true, options: { name } })).json.id as string;
    await eventually('the question', async () => (await site.engine.runs.state(id)) === 'waiting');

    const origin = `The run was started by kim, with the options name=${name}.`;
    for (const path of ['/', `/do/answer?run=${id}&answer=yes`])
      expect((await site.kim.open(path)).text).toContain(origin);
  }
});

it.for([true, false])(
  'a kill points to instructions only if its run has written some: %s',
  async (hasFile) => {
    const run = await site.run('asks', 'waiting');
    if (hasFile) await handbackIn(handbackDir(site.config.stateDir), run).write('switch', ['turn it on']);
    const form = await site.kim.open(`/do/kill?run=${run}`);

    const { text } = await form.press('Kill this run', { typed: 'asks' });

    expect(form.html.replace(/.*<main/s, '').replace(/<\/main.*/s, '')).not.toMatch(/hypervisor/i);
    expect(text.includes('Instructions for undoing')).toBe(hasFile);
  },
);

it('the reset of a rejected kernel says that it undoes the rejection', async () => {
  const rejected = { by: 'lee', reason: 'crashes', at: inDays(0) };
  await site.put(BREAKERS, 'kernel 6.1.0-9', { state: 'open', since: inDays(0), why: 'rejected', rejected });

  expect((await site.kim.open('/do/reset-breaker?name=kernel+6.1.0-9')).text).toContain(
    'Undo the rejection of kernel 6.1.0-9?',
  );
});
