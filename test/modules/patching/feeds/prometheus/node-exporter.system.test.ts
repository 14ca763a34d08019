/** The feed with a real Prometheus and real node exporters, which serve their last figures for ever. */
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { openPrometheusFeed } from '../../../../../src/modules/patching/feeds/prometheus/feed.ts';
import { eventually, openTestBed } from '../../../../support/engine.ts';
import {
  HAS_NODE_EXPORTER,
  HAS_PROMETHEUS,
  startNodeExporter,
  startPrometheus,
} from '../../../../support/monitoring.ts';
import { look, mailsAt, PatchedSite } from '../../support/patching.ts';
import { Memory, policy, servers } from '../../support/polls.ts';

const NOW = Date.now();
const LONG_AGO = NOW - 180 * DAY_MS;
const SERVERS = {
  healthy: { listsAt: NOW, writtenAt: NOW },
  'old-lists': { listsAt: LONG_AGO, writtenAt: NOW },
  'dead-collector': { listsAt: undefined, writtenAt: LONG_AGO },
};

/** As Debian's apt_info.py prints it if nothing is pending. It omits the time if apt has no stamp. */
function aptMetrics(listsAt: number | undefined): string {
  const stamp = listsAt === undefined ? '' : `apt_package_cache_timestamp_seconds ${listsAt / 1000}\n`;
  return `apt_upgrades_pending{origin="",arch=""} 0\n${stamp}node_reboot_required 0\n`;
}

/** Returns a function that opens the feed of the targets with these labels. */
async function scrape(exporters: readonly object[]) {
  const job = { job_name: 'vms', scrape_interval: '1s', static_configs: exporters };
  const prometheus = await startPrometheus(JSON.stringify({ scrape_configs: [job] }));
  onTestFinished(() => prometheus.stop());
  const feedOf = (targets: Record<string, string>, serverId = 'instance_id') =>
    openPrometheusFeed('pakiti', {
      url: prometheus.url,
      targets,
      labels: { serverId, host: 'instance_name', address: 'instance' },
      securityOrigins: { apt: ['*-security*'], yum: ['*'] },
    });
  await eventually('every exporter to be scraped', async () => {
    const poll = await feedOf({}, 'instance')
      .poll(new AbortController().signal)
      .catch(() => undefined);
    return poll?.hosts.length === exporters.length;
  });
  return feedOf;
}

it.skipIf(!HAS_PROMETHEUS || !HAS_NODE_EXPORTER)(
  'does not call a server patched whose data is stale',
  async () => {
    const targets = [];
    for (const [name, { listsAt, writtenAt }] of Object.entries(SERVERS)) {
      const exporter = await startNodeExporter('apt.prom', aptMetrics(listsAt), new Date(writtenAt));
      onTestFinished(() => exporter.stop());
      targets.push({ targets: [new URL(exporter.url).host], labels: { instance: name, instance_id: name } });
    }
    const feed = (await scrape(targets))({});
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const site = new PatchedSite('exporters', ...Object.keys(SERVERS));
    Object.assign(site, { source: feed, now: new Date() });

    await look(await site.process(testBed));

    const report = mailsAt(testBed, site.place).reports[0]?.text.replaceAll(/\s+/g, ' ');
    expect(report).toContain('Of 3 servers, 1 was examined and meets the terms');
  },
);

it.skipIf(!HAS_PROMETHEUS || !HAS_NODE_EXPORTER)(
  'renews a pending reboot only after a newer kernel or a clean report',
  async () => {
    // Each exporter is the same server at another stage.
    const stages = [
      { instance: 'pending', flag: 1, hasOldKernel: true },
      { instance: 'restarted exporter', flag: 1, hasOldKernel: true },
      { instance: 'newer kernel', flag: 1 },
      { instance: 'clean', flag: 0 },
      { instance: 'next update', flag: 1 },
    ];
    const targets = [];
    for (const { instance, flag, hasOldKernel } of stages) {
      const alwaysFresh = new Date(NOW + DAY_MS);
      const exporter = await startNodeExporter('apt.prom', `node_reboot_required ${flag}\n`, alwaysFresh, {
        hasOldKernel,
      });
      onTestFinished(() => exporter.stop());
      targets.push({ targets: [new URL(exporter.url).host], labels: { instance, instance_id: 'web' } });
    }
    const feedOf = await scrape(targets);
    const memory = new Memory({ servers: servers('web'), policy: policy() });
    const opening = [];

    for (const { instance } of stages) {
      const poll = await feedOf({ instance }).poll(new AbortController().signal);
      if (memory.see(poll).counts.opened > 0) opening.push(instance);
      await eventually('the next second', async () => Date.now() > Date.parse(poll.takenAt) + 1000);
    }

    expect(opening).toEqual(['pending', 'newer kernel', 'next update']);
  },
);
