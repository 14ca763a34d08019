/** A real node exporter serves its last figures for ever. Prometheus then has fresh samples of stale data. */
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

it.skipIf(!HAS_PROMETHEUS || !HAS_NODE_EXPORTER)(
  'does not call a server patched whose data is stale',
  async () => {
    const targets = [];
    for (const [name, { listsAt, writtenAt }] of Object.entries(SERVERS)) {
      const exporter = await startNodeExporter('apt.prom', aptMetrics(listsAt), new Date(writtenAt));
      onTestFinished(() => exporter.stop());
      targets.push({ targets: [new URL(exporter.url).host], labels: { instance: name, instance_id: name } });
    }
    const scrape = { job_name: 'vms', scrape_interval: '1s', static_configs: targets };
    const prometheus = await startPrometheus(JSON.stringify({ scrape_configs: [scrape] }));
    onTestFinished(() => prometheus.stop());
    const feed = openPrometheusFeed('pakiti', {
      url: prometheus.url,
      targets: {},
      labels: { serverId: 'instance_id', host: 'instance_name', address: 'instance' },
      securityOrigins: { apt: ['*-security*'], yum: ['*'] },
    });
    await eventually('every exporter to be scraped', async () => {
      const poll = await feed.poll(new AbortController().signal).catch(() => undefined);
      return poll?.hosts.length === targets.length;
    });
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const site = new PatchedSite('exporters', ...Object.keys(SERVERS));
    Object.assign(site, { source: feed, now: new Date() });

    await look(await site.process(testBed));

    const report = mailsAt(testBed, site.place).reports[0]?.text.replaceAll(/\s+/g, ' ');
    expect(report).toContain('Of 3 servers, 1 was examined and is patched');
  },
);
