/** The output that the guides show is what the real daemon prints on a simulated cloud. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../src/common/time/duration.ts';
import { readView } from '../../src/modules/hypervisors/actions/read-view.ts';
import { whyHypervisor } from '../../src/modules/hypervisors/actions/why/explain-hypervisor.ts';
import { crashHost } from '../../src/simulation/cloud/crashes.ts';
import { powerOn } from '../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../support/campaigns/daemon-site.ts';
import { openRackSite } from '../support/campaigns/rack-site.ts';
import { openRetirementSite } from '../support/campaigns/retirement-site.ts';
import { expectSample, printReport } from '../support/expect-sample.ts';
import { STARTER_OPTIONS } from '../support/starter-options.ts';

type Site = Awaited<ReturnType<typeof openDaemonSite>>;

const CAMPAIGN = 'reboot-hypervisors';
const OPTIONS = { ...STARTER_OPTIONS, pollMs: 30_000 };

/** It has the settings of `init`, and a new kernel on offer. */
async function openSite(size: { hosts?: number; serversPerHost?: number } = {}): Promise<Site> {
  const site = await openDaemonSite({
    ...size,
    window: { open: '22:00', startBy: '04:00', backBy: '05:00' },
    jobs: { [CAMPAIGN]: { armed: true, window: 'nightly', schedule: '30 22 * * *', options: OPTIONS } },
    more: { patchWithin: '14d' },
  });
  for (const host of Object.values(site.world.state.hypervisors))
    host.packages = { mirror: { kernel: '6.1.0-30-amd64' } };
  return site;
}

async function dryRun(site: Site): Promise<string> {
  const { engine } = site;
  const id = await engine.create({
    job: CAMPAIGN,
    options: OPTIONS,
    trigger: { kind: 'cli' },
    acting: false,
  });
  await site.skip(10 * MINUTE_MS);
  return printReport((await engine.runs.get(id))!.report!, site.world.now);
}

async function why(site: Site, name: string): Promise<string> {
  const view = await readView(site.engine, site.asOperator());
  return printReport((await whyHypervisor(site.engine, name, view))!.report!, site.world.now);
}

async function status(site: Site): Promise<string> {
  return printReport({ headline: '', sections: (await site.status()).sections }, site.world.now);
}

it('the guide to rings shows a real dry run', async () => {
  expectSample('guides/rings.md', '# Roll out', await dryRun(await openSite({ hosts: 16 })));
});

it('the guide to drain policies shows what `why` says of a protected server', async () => {
  const site = await openSite();
  site.world.server('web-hv1-0')!.metadata['nightshift:drain'] = 'never';
  await dryRun(site);
  expectSample('guides/drain-policies.md', '# Protect', await why(site, 'hv1'));
});

it('the guide to a full cloud shows what `why` says of missing room', async () => {
  const site = await openSite({ hosts: 3, serversPerHost: 30 });
  await dryRun(site);
  expectSample('guides/capacity.md', '# Find room', await why(site, 'hv1'));
});

it('the guide to returning a host shows what `why` says of a failed one', async () => {
  const site = await openSite();
  site.world.state.faults.reboots.hv1 = 'no uplink';
  await site.skip(3 * HOUR_MS);
  expectSample('guides/return-to-service.md', '# Return', await why(site, 'hv1'));
});

it('the guide to a dead host shows `status` before and after the repair', async () => {
  const site = await openDaemonSite({ jobs: { 'drain-hypervisor': { armed: true } } });
  crashHost(site.world, site.world.named('hv2'), 'freezes');
  await site.pass(10 * MINUTE_MS);
  expectSample('guides/dead-host.md', '# A hypervisor dies', await status(site));

  powerOn(site.world, site.world.named('hv2'));
  await site.pass(30 * MINUTE_MS);
  expectSample('guides/dead-host.md', '## After the repair', await status(site));
});

it('the guide to outages shows a real preview', async () => {
  const site = await openRackSite();
  const { report } = await site.drain('rack-a', { go: false });
  expectSample('guides/outage.md', '# Plan an outage', printReport(report!, site.world.now));
});

it('the guide to retirements shows a real preview, and the last mail', async () => {
  const site = await openRetirementSite();
  const { report } = await site.retire({ go: false });
  expectSample('guides/retire.md', '# Retire', printReport(report!, site.world.now));

  await site.retire({ by: '2h', ignoreLimits: true, outsideWindow: true });
  await site.passUntil(site.world.now + HOUR_MS);
  expect(site.mailsToOperators()).toHaveLength(1);
  expectSample('guides/retire.md', '## Remove the empty hosts', site.mailsToOperators()[0]!.text);
});
