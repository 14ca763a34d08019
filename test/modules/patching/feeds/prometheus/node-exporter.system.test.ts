/** The feed with a real Prometheus and real node exporters, which serve their last figures for ever. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { openPrometheusFeed } from '../../../../../src/modules/patching/feeds/prometheus/feed.ts';
import type { Poll } from '../../../../../src/modules/patching/polls/patch-feed.ts';
import { eventually, openTestBed } from '../../../../support/engine.ts';
import {
  HAS_NODE_EXPORTER,
  HAS_PROMETHEUS,
  startNodeExporter,
  startPrometheus,
} from '../../../../support/monitoring.ts';
import { look, mailsAt, PatchedSite } from '../../support/patching.ts';
import { dayAfter, Memory, policy, servers } from '../../support/polls.ts';

const NOW = Date.now();
const LONG_AGO = NOW - 180 * DAY_MS;
const SERVERS = {
  healthy: { listsAt: NOW, writtenAt: NOW },
  'old-lists': { listsAt: LONG_AGO, writtenAt: NOW },
  'dead-collector': { listsAt: undefined, writtenAt: LONG_AGO },
};

type State = 'patched' | 'pending' | 'without lists' | 'failing';

/** By collector. */
const RECORDED: Record<string, Record<State, string>> = parse(
  readFileSync(new URL('../../../../samples/collectors/outputs.yaml', import.meta.url), 'utf8'),
);

/** Of a patched server. The collector omits the time if apt has no stamp. */
function aptMetrics(listsAt: number | undefined): string {
  return RECORDED['apt_info.py of Debian 12']!.patched.replace(
    /^(apt_package_cache_timestamp_seconds) .*/m,
    listsAt === undefined ? '' : `$1 ${listsAt / 1000}`,
  );
}

/** Returns a function that opens the feed of the targets with these labels. */
async function scrape(exporters: readonly object[]) {
  const job = { job_name: 'vms', scrape_interval: '1s', static_configs: exporters };
  const prometheus = await startPrometheus(JSON.stringify({ scrape_configs: [job] }));
  onTestFinished(() => prometheus.stop());
  const feedOf = (targets: Record<string, string>) =>
    openPrometheusFeed('pakiti', {
      url: prometheus.url,
      targets,
      labels: { serverId: 'instance_id', host: 'instance_name', address: 'instance' },
      securityOrigins: { apt: ['*-security*'], yum: ['*'] },
    });
  await eventually('every exporter to be scraped', async () => {
    const answer = await fetch(`${prometheus.url}/api/v1/query?query=up==1`);
    const { data } = (await answer.json()) as { data: { result: unknown[] } };
    return data.result.length === exporters.length;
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
    expect(report).toContain('2 servers were not examined');
    expect(report).toContain('There is no recent scan of old-lists and dead-collector.');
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

/** A poll for each state, in which each collector is one server. */
async function pollRecordings(): Promise<(state: State) => Promise<Poll>> {
  const recordings = Object.entries(RECORDED).flatMap(([collector, states]) =>
    Object.entries(states).map(([state, text]) => ({
      text,
      labels: { state, instance: collector, instance_id: collector },
    })),
  );
  const targets = [];
  for (const [text, alike] of Map.groupBy(recordings, (recording) => recording.text)) {
    const exporter = await startNodeExporter('apt.prom', text, new Date());
    onTestFinished(() => exporter.stop());
    targets.push(...alike.map(({ labels }) => ({ targets: [new URL(exporter.url).host], labels })));
  }
  const feedOf = await scrape(targets);
  return (state) => feedOf({ state }).poll(new AbortController().signal);
}

/** What has become of each server's finding after one of these polls on each day. */
function outcomesAfter(...polls: Poll[]): Record<string, string> {
  const memory = new Memory({ servers: servers(...Object.keys(RECORDED)), policy: policy() });
  for (const [day, poll] of polls.entries()) {
    const takenAt = dayAfter(day).toISOString();
    memory.see({ ...poll, takenAt, hosts: poll.hosts.map((host) => ({ ...host, lastReport: takenAt })) });
  }
  return Object.fromEntries(
    Array.from(
      memory.rows,
      ([
        id,
        {
          cases: [finding],
        },
      ]) => [id, finding?.outcome ?? `due ${finding?.due.slice(0, 10)}`],
    ),
  );
}

it.skipIf(!HAS_PROMETHEUS || !HAS_NODE_EXPORTER)('treats all recorded collectors alike', async () => {
  const pollOf = await pollRecordings();
  const [pending, patched] = [await pollOf('pending'), await pollOf('patched')];
  const all = (outcome: string) => Object.fromEntries(Object.keys(RECORDED).map((id) => [id, outcome]));
  const firstDeadline = all('due 2026-12-20');
  const uncounted = {
    ...patched,
    hosts: patched.hosts.map((host) => ({ ...host, securityUpdates: undefined })),
  };

  expect(pending.hosts.map((host) => host.securityUpdates)).toEqual(Object.keys(RECORDED).map(() => 2));
  expect(outcomesAfter(pending, patched, patched)).toEqual(all('fixed'));
  expect(outcomesAfter(pending, await pollOf('failing'), pending)).toEqual(firstDeadline);
  expect(outcomesAfter(pending, await pollOf('without lists'), pending)).toEqual(firstDeadline);
  expect(outcomesAfter(pending, uncounted, uncounted)).toEqual(firstDeadline);
  expect(outcomesAfter(pending, uncounted, uncounted, patched, patched)).toEqual(all('fixed'));
});
