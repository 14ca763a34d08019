/** Starting jobs by day, without JavaScript: what the form shows is what runs, and its options stay with the run. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../support/engine.ts';
import { OPERATE } from '../http/support/server.ts';
import { ConsoleClient, type FetchedPage } from './support/client.ts';
import { type DaySite, openDaySite } from './support/day-site.ts';

const OUTSIDE = 'Start now, outside the window…';

let site: DaySite;
let kim: ConsoleClient;

beforeAll(async () => {
  site = await openDaySite({ isWindowOpen: false });
  kim = await ConsoleClient.signedIn(site.url, OPERATE);
});
afterAll(() => site.close());

/** The page once its preview has ended, as a live update shows it. */
async function ended(page: FetchedPage): Promise<FetchedPage> {
  await site.settled(new URL(page.path, site.url).searchParams.get('preview')!);
  return kim.open(page.path);
}

const preview = async (path: string, fields = {}) =>
  ended(await (await kim.open(path)).press('Preview', fields));
const fieldsOf = ({ html }: FetchedPage) =>
  [...html.split('id="more-options"')[0]!.matchAll(/ name="options\.(\w+)"/g)].map(([, name]) => name);

it('reboots a hypervisor by day in four actions', async () => {
  const shown = await ended(await (await kim.open('/hypervisors/hv1')).press('Reboot…'));
  expect(shown.text).toContain('The maintenance window "nightly" is closed until');
  expect(shown.text).not.toContain('Start…');

  const form = await shown.press(OUTSIDE);
  expect(form.text).toMatch(/Reboot hv1\?.*When to reboot: At any time.*hypervisors: hv1\./);
  const started = await form.press('Reboot', { typed: 'hv1' });
  expect(started.text).toMatch(/Reboot hv1, .*When to reboot: At any time\./);

  await site.settled(decodeURIComponent(started.path.slice('/runs/'.length)));
  expect(site.cloud.hosts.get('hv1')!.reboots).toBe(1);
});

it('refuses the address of a start that the closed window would make pointless', async () => {
  const { id } = await site.run('restart-web', {});

  expect((await kim.open(`/do/start?job=restart-web&preview=${id}`)).text).toMatch(
    /is closed.*Nothing was changed/,
  );
});

it('names the obstacle of a drain that would be refused outside the window too, and offers no start', async () => {
  site.cloud.hosts.get('hv3')!.disabled = 'disk swap';
  const refused = await preview('/jobs/drain-hypervisor', {
    'options.hypervisor': 'hv3',
    'options.reason': 'fan',
    'options.until': '1d',
  });

  expect(refused.text).toMatch(/hv3 cannot be drained.*disk swap.*cannot be started/);
  expect(refused.html).not.toContain('name="start"');
});

it('shows a drain with the labels of its form and in local time, and names the field that lifts a refusal', async () => {
  const until = `${new Date(Date.now() + 2 * 86_400_000).toISOString().slice(0, 10)} 11:47`;
  const form = await (await kim.open('/hypervisors/hv3')).follow('Drain…');

  const refused = await ended(await form.press('Preview', { reason: 'fan', until }));

  expect(refused.text).toContain('choose "Take it over" under "If somebody has disabled it"');
  expect(refused.text).not.toMatch(/--take-over|until=|\d\dZ|press Start/);
  expect(refused.html).toContain(`value="${until}"`);

  const allowed = await ended(
    await refused.press('Preview again', { takeOver: 'true', outsideWindow: 'true' }),
  );
  expect((await allowed.press('Start…', { reason: 'disk' })).text).toContain('the options have changed');
  const { text } = await allowed.press('Start…');
  expect(text).toMatch(/Drain hv3\?.*Reason: fan.*Back in service at: .* 11:47.*Take it over.*Type hv3 to/);
  expect(text).not.toContain('Options:');
});

it('confirms an option too that the form of an act has no field for', async () => {
  const options = { hypervisor: 'hv2', reason: 'fan', until: '1d', remindMinutes: 5, outsideWindow: true };
  const { id } = await site.run('drain-hypervisor', { options });

  const { text } = await kim.open(`/do/start?job=drain-hypervisor&preview=${id}`);

  expect(text).toMatch(/Drain hv2\?.*Options: remindMinutes=5/);
});

it('suggests hypervisors for an outage, and marks the field if a name is unknown', async () => {
  const form = await kim.open('/do/outage');
  expect(form.html).toMatch(/<datalist id="field-names-list">.*<option value="hv2" label="Hypervisor">/);

  const failed = await ended(
    await form.press('Preview', { names: 'hv22', from: '3d', until: '4d', reason: 'power' }),
  );

  expect(failed.html).toMatch(/name="names"[^>]* aria-invalid="true"[^>]* value="hv22"/);
});

it('keeps the options with a run, and offers to run it again, but not outside the window', async () => {
  const list = await kim.open('/runs?job=restart-web&mode=real');
  expect(list.text).toContain("note='fail once' outsideWindow=true");

  const again = await (await list.follow('Restart web')).follow('Run again…');

  expect(again.html).toMatch(/name="options.note"[^>]*value="fail once"/);
  expect(again.html).not.toContain('<option value="true" selected');
});

it('names the options in the failure mail, and in the confirmation of a retry', async () => {
  const mail = await eventually('the failure mail', async () =>
    site.testBed.sent.find(({ subject }) => subject.includes('restart-web')),
  );
  const retry = await (await kim.open('/')).follow('Retry 1 failed host…');

  expect(mail.text).toContain("Options: note='fail once' outsideWindow=true");
  expect(retry.text).toContain("Options: note='fail once' onlyHosts=web2");
});

it('shows the filled form first for a run to repeat, with its fields before the button and the scripts', async () => {
  const [run] = await site.engine.runs.list({ job: 'restart-web', acting: true });
  const retry = await site.engine.create({
    job: 'restart-web',
    options: { note: 'fail once', onlyHosts: ['web2'] },
    trigger: { kind: 'cli' },
    acting: false,
    retry: { of: run!.id },
  });
  await site.settled(retry);

  const { text, html } = await kim.open(`/jobs/restart-web?again=${retry}`);

  expect(text).toMatch(
    /These are the options of the run that started.*Only hosts.*Note.*A preview is a dry run/,
  );
  expect(text).not.toMatch(/Needs attention \d|Last result|Scripts.*Only hosts/);
  expect(html).toMatch(/name="options.note"[^>]*value="fail once"/);
  expect(html).not.toMatch(/name="options.onlyHosts"[^>]*value="web2"/);
});

it('does not count previews among the results of a job', async () => {
  await preview('/jobs/restart-web');

  expect((await kim.open('/jobs')).html).toContain('aria-label="Oldest first: failed"');
  expect((await kim.open('/jobs/restart-web')).text).toMatch(/Last result[^.]*failed/);
});

it('leads with hosts, limit and window, and folds mappings away', async () => {
  expect(fieldsOf(await kim.open('/jobs/reboot-hypervisors'))).toEqual(
    'hosts limit outsideWindow install makeRoom maxFailed'.split(' '),
  );
  expect(fieldsOf(await kim.open('/jobs/drain-hypervisor'))).toContain('outsideWindow');
  expect((await kim.open('/jobs/reboot-hypervisor')).html).not.toContain('options.outsideWindow');
});

it.for([
  ['allow', 'cold'],
  ['allow', '{ cold: 7 }'],
  ['limit', 'many'],
])(
  'returns to the same form after a mistake in %s, such as %s, with the focus on that field',
  async ([name, text]) => {
    const form = await kim.open('/jobs/reboot-hypervisors');

    const again = await form.press('Preview', { [`options.${name}`]: text!, 'options.hosts': 'hv2' });

    expect(again.status).toBe(422);
    expect(fieldsOf(again)).toEqual([...new Set([...fieldsOf(form), name])]);
    expect(again.html.match(/<[^<]* autofocus[^>]*>/g)).toEqual([
      expect.stringContaining(`name="options.${name}"`),
    ]);
    expect((await again.press('Preview', { [`options.${name}`]: '' })).html).toMatch(
      /name="options.hosts"[^>]*value="hv2"/,
    );
  },
);

it('offers to go back from each running kernel', async () => {
  const { html } = await kim.open('/hypervisors');

  expect(html.match(/(?<=\/do\/go-back\?kernel=)[\d.-]+/g)).toEqual(['6.1.0-28', '6.1.0-18']);
});

it('jumps to a day in the list of runs', async () => {
  const day = (ahead: number) =>
    new Date(Date.now() + ahead * 86_400_000).toLocaleDateString('sv', { timeZone: site.config.timezone });

  expect((await kim.open(`/runs?day=${day(0)}`)).text).toContain('Restart web');
  expect((await kim.open(`/runs?day=${day(-1)}`)).text).toContain('No runs match the filter');
});

it('does not start the preview of a retry after another retry has repaired its host', async () => {
  const previewRetry = async () =>
    ended(await (await (await kim.open('/')).follow('Retry 1 failed host…')).press('Preview'));
  const [first, second] = [await previewRetry(), await previewRetry()];
  const started = await (await first.press(OUTSIDE)).press('Restart web', { typed: 'restart-web' });
  const { id } = await site.settled(decodeURIComponent(started.path.slice('/runs/'.length)));

  expect((await second.press(OUTSIDE)).text).toContain(`${id} has finished web2`);
  expect(site.worked().filter((name) => name === 'web2')).toHaveLength(1);
});
