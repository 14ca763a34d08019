/** The morning after a bad night, with the settings of `init`: one cause is one item, and a claim quiets it. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { Report, ReportItem } from '../../../../src/core/reports/report.ts';
import { formatText } from '../../../../src/core/reports/text.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { whyHypervisor } from '../../../../src/modules/hypervisors/actions/why/explain-hypervisor.ts';
import readMetrics from '../../../../src/modules/hypervisors/metrics.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import type { KernelFault } from '../../../../src/simulation/cloud/faults.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { expectSample, printReport } from '../../../support/expect-sample.ts';
import { STARTER_OPTIONS } from '../../../support/starter-options.ts';

const KERNEL = '6.1.0-30-amd64';
const WHAT_WAITS = /[23] hosts are waiting, and the deadline is Tue 26 Jan/;

async function openSite(
  options: Record<string, Json> = {},
  size: { hosts?: number; serversPerHost?: number } = {},
) {
  const campaign = {
    armed: true,
    window: 'nightly',
    schedule: '30 22 * * *',
    options: { ...STARTER_OPTIONS, pollMs: 30_000, ...options },
  };
  const site = await openDaemonSite({ ...size, jobs: { 'reboot-hypervisors': campaign } });
  await site.reload({ patchWithin: '14d' });
  for (const host of Object.values(site.world.state.hypervisors))
    host.packages = { mirror: { kernel: KERNEL } };
  /** A simulated daemon registers only when it is asked to. */
  const status = () => site.engine.reconcile().then(site.status);
  const section = async (wanted: string) => (await status()).sections.find(({ key }) => key === wanted);
  const print = (report: Report): string => printReport(report, site.world.now);
  return Object.assign(site, {
    section,
    faults: site.world.state.faults,
    items: async () => (await section('needs'))?.items ?? [],
    async night(): Promise<void> {
      await site.pass(2 * HOUR_MS);
      await site.skip(8 * HOUR_MS);
    },
    async claim(key: string, days: number): Promise<void> {
      const { now } = site.world;
      const value = { by: 'kim', reason: 'main board ordered', since: now, until: now + days * DAY_MS };
      await site.engine.control.setRow({ table: CLAIMS, key, value }, { by: 'kim', why: '' });
    },
    print,
    async why(name: string): Promise<string> {
      const view = await readView(site.engine, site.asOperator());
      return print((await whyHypervisor(site.engine, name, view))!.report!);
    },
    printStatus: async () => print({ headline: '', sections: (await status()).sections }),
    async criticalMetric(): Promise<unknown> {
      const values = new Map<string, unknown>();
      const { engine, now, config } = site.asOperator();
      await readMetrics(
        (name, _, samples) => void values.set(name, [...samples][0]?.[1]),
        engine,
        now,
        config,
      );
      return values.get('hypervisors_failed_unclaimed');
    },
  });
}

type Site = Awaited<ReturnType<typeof openSite>>;

function badKernel(fault: KernelFault) {
  return ({ faults }: Site) => void (faults.kernels = { [KERNEL]: fault });
}

function verbsOf({ actions = [] }: ReportItem): string[] {
  return [...new Set(actions.flatMap(({ command = '' }) => /^nightshift (\S+)/.exec(command)?.[1] ?? []))];
}

it.for<[string, (site: Site) => unknown, string[]]>([
  ['a host that does not boot', ({ faults }) => (faults.reboots.hv1 = 'never back'), ['resume', 'go-back']],
  [
    'a host whose compute service stays down',
    ({ faults }) => (faults.reboots.hv1 = 'no service'),
    ['resume', 'go-back'],
  ],
  ['a host that freezes', badKernel({ what: 'host freezes', seconds: 1800 }), ['reset-breaker', 'go-back']],
  ['a host that crashes', badKernel({ what: 'host reboots', seconds: 3000 }), ['reset-breaker', 'go-back']],
  ['a guest that dies', badKernel({ what: 'guests die', seconds: 5 }), ['reset-breaker', 'go-back']],
  ['a guest that hangs', badKernel({ what: 'guests hang' }), ['reset-breaker', 'go-back']],
  ['a server in ERROR', ({ faults }) => (faults.migrations['web-hv1-0'] = 'left in ERROR'), ['why']],
])('%s is one short item, with the same commands in status and in the mails', async ([, inject, verbs]) => {
  const site = await openSite();
  inject(site);
  await site.night();

  const items = await site.items();
  const mails = site.mailsToOperators().map(({ text }) => text);
  const status = await site.printStatus();
  expect(items.map(verbsOf)).toEqual([verbs]);
  for (const { command = '' } of items[0]!.actions!)
    if (command.startsWith('nightshift')) expect(mails.join()).toContain(command);
  const [alarm] = site.mailsToOperators().filter(({ subject }) => !subject.includes('(night of'));
  if (verbs.includes('go-back')) expect(alarm?.text).toMatch(WHAT_WAITS);
  else expect(await site.why('hv1')).toContain('The deadline is Tue 26 Jan');
  expect(alarm?.subject.length).toBeLessThanOrEqual(78);
  expect([status, ...mails].join()).not.toMatch(/(?<!reset-)breaker/);
  expect(status.split(/\s+/).length).toBeLessThanOrEqual(300);
  for (const mail of mails) expect(mail.split(/\s+/).length).toBeLessThanOrEqual(500);
});

it('the alarm does not say that a host is away if only its compute service is', async () => {
  const site = await openSite();
  site.faults.reboots.hv1 = 'no service';
  await site.skip(2 * HOUR_MS);

  const [alarm] = site.mailsToOperators();
  expect(alarm?.subject).toContain('a service is down on hv1');
  expect(alarm?.text).toMatch(/nova-compute, is down.*answers over SSH.*nightshift resume hv1/s);
  expect(alarm?.text).not.toContain('management network');
});

it('shows a failing check while it is repeated', async () => {
  const site = await openSite();
  site.faults.reboots.hv1 = 'failed unit';
  await site.skip(50 * MINUTE_MS);
  const { runs } = site.engine;
  const { id } = (await runs.open()).find(({ job }) => job === 'reboot-hypervisor')!;
  const findNote = async () => (await runs.get(id))?.notes.find(({ subject }) => subject === 'checks of hv1');

  expect(await findNote()).toMatchObject({
    verdict: 'waits',
    why: 'for its checks to pass. The unit openvswitch-switch.service has failed.',
  });
  await site.skip(HOUR_MS);
  expect((await findNote())?.verdict).not.toBe('waits');
});

it('ends the note about failing checks if they pass after a restart of the daemon', async () => {
  const site = await openSite();
  site.faults.reboots.hv1 = 'failed unit';
  await site.skip(50 * MINUTE_MS);
  const { id } = (await site.engine.runs.open()).find(({ job }) => job === 'reboot-hypervisor')!;
  const findNote = async () =>
    (await site.engine.runs.get(id))?.notes.find(({ subject }) => subject === 'checks of hv1');
  expect((await findNote())?.verdict).toBe('waits');

  await site.reload({});
  Object.assign(site.world.state.hypervisors.hv1!.boot, { fault: undefined });
  await site.skip(10 * MINUTE_MS);

  expect(await findNote()).toMatchObject({ verdict: 'done', why: 'they have passed' });
});

it('does not call a host failed that an operator takes over during its drain', async () => {
  const site = await openSite({}, { hosts: 3, serversPerHost: 2 });
  const hv1 = site.world.state.hypervisors.hv1!;
  site.onEvent('moved', () => (hv1.disabledReason = 'memory errors, ask Kim'));
  await site.night();

  const texts = [site.mailsToOperators().at(-1)!.text, await site.printStatus(), await site.why('hv1')];
  expect(texts[0]).toMatch(/memory errors, ask Kim/);
  expect(texts.join()).not.toMatch(/failed|resume|returned to service/i);
  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], []]);
  expect(site.events('reboot asked').map(({ hypervisor }) => hypervisor)).not.toContain('hv1');
});

it('calls a host failed that is disabled during its drain because its compute service is down', async () => {
  const site = await openSite({}, { hosts: 3, serversPerHost: 2 });
  const hv1 = site.world.state.hypervisors.hv1!;
  site.beforeStep(/^uncordon hv1/, () => Object.assign(hv1, { forcedDown: true }));
  site.onEvent('moved', () => (hv1.disabledReason = 'Masakari detected host failed.'));
  await site.night();

  expect(site.mailsToOperators().at(-1)?.subject).toContain('hv1 failed');
});

it('a stop by failed migrations has one alarm, with the item that status shows', async () => {
  const site = await openSite({}, { hosts: 8, serversPerHost: 4 });
  badKernel({ what: 'guests cannot arrive' })(site);
  await site.skip(54 * HOUR_MS);

  const items = await site.items();
  const mails = site.mailsToOperators().filter(({ subject }) => subject.includes('is stopped'));
  expect(items.map(verbsOf)).toEqual([['reset-breaker', 'go-back']]);
  // The alarm, and the morning mail.
  expect(mails.map(({ text }) => text)).toEqual([
    expect.stringContaining(formatText(items[0]!.text, 'UTC')),
    expect.stringContaining('What was done'),
  ]);
});

it('a claimed host of the first ring still shows its stopped kernel', async () => {
  const site = await openSite();
  site.faults.reboots.hv1 = 'never back';
  await site.night();
  await site.claim('hv1', 21);

  const items = await site.items();
  expect(items.map(verbsOf)).toEqual([['reset-breaker', 'go-back']]);
  expect(formatText(items[0]!.text, 'UTC')).toMatch(
    /is stopped.* 3 hosts are waiting, and the deadline is Tue 26 Jan/,
  );
  expect([await site.openBreakers(), await site.criticalMetric()]).toEqual([[`kernel ${KERNEL}`], 0]);
});

it('an old failure is mailed once a week, and not at all for the three weeks of a claim', async () => {
  const site = await openSite({ rings: ['all'] });
  site.onEvent('reboot asked', ({ hypervisor }) => (site.faults.reboots[hypervisor] = 'never back'), 4);
  await site.night();
  const [host = ''] = site.disabled();
  const mailsWithin = async (days: number) => {
    const { length } = site.mailsToOperators();
    await site.skip(days * DAY_MS);
    await site.pass(MINUTE_MS);
    return site
      .mailsToOperators()
      .slice(length)
      .map(({ subject }) => subject);
  };
  expect(await site.printStatus()).toContain('1 is disabled and empty');
  expect(await mailsWithin(8)).toEqual([expect.stringContaining('Reminder')]);

  await site.claim(host, 21.2);
  expect(await site.section('needs')).toEqual({ key: 'needs', text: 'Nothing needs attention.' });
  expect((await site.section('others'))?.items).toMatchObject([{ subject: host, code: 'claimed' }]);
  expect([await mailsWithin(21), (await site.status()).needs, await site.criticalMetric()]).toEqual([
    [],
    [],
    0,
  ]);

  expect(await mailsWithin(1)).toHaveLength(1);
  expect([(await site.items()).map(verbsOf), await site.criticalMetric()]).toEqual([[['resume', 'why']], 1]);
  expect(await site.why(host)).toContain(`nightshift claim ${host}`);
});

it.for([
  ['before', 6.2],
  ['a day after', 15.1],
] as const)(
  'a warning says how a failed host returns, if its claim ends before the next run and %s its deadline',
  async ([, days]) => {
    const site = await openSite({ rings: ['all'] });
    // An empty host that is out of service has no deadline.
    for (const { host } of Object.values(site.world.state.hypervisors))
      actAsOwner(site.world, site.world.aboard(host)[0]!.id, 'stop');
    site.onEvent('reboot asked', ({ hypervisor }) => (site.faults.reboots[hypervisor] = 'old kernel'), 4);
    await site.night();
    await site.claim(site.disabled()[0]!, days);
    await site.skip((days - 1.1) * DAY_MS);
    for (const host of Object.values(site.world.state.hypervisors))
      host.packages = { ...host.packages, mirror: { kernel: '6.1.0-31-amd64' } };
    const { length } = site.mailsToOperators();

    await site.skip(DAY_MS);

    const mails = site.mailsToOperators().slice(length);
    expect(mails.map(({ text }) => text)).toEqual([
      expect.stringMatching(/^Action needed.*nightshift resume hv\d/s),
    ]);
  },
);

it('the manual shows a real alarm', async () => {
  const site = await openSite();
  site.faults.reboots.hv1 = 'never back';
  await site.skip(2 * HOUR_MS);

  const [alarm] = site.mailsToOperators();
  expectSample('guides/troubleshoot.md', '## Read an alarm', alarm!.text);
});

it('the manual shows a real dry run, and a real status', async () => {
  const site = await openSite();
  const { engine, config } = site.asOperator();
  const job = 'reboot-hypervisors';
  const id = await engine.create({
    job,
    options: config.jobs[job]!.options,
    trigger: { kind: 'cli' },
    acting: false,
  });
  await site.skip(10 * MINUTE_MS);
  expectSample('getting-started.md', '## 4.', site.print((await engine.runs.get(id))!.report!));

  await site.skip(10 * HOUR_MS);
  expectSample('normal-week.md', '## What happened', await site.printStatus());
});
