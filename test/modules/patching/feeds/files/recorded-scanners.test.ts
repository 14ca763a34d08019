/** What becomes of a finding after the reports that Trivy and Grype really write. */
import { copyFileSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openFileFeed } from '../../../../../src/modules/patching/feeds/files/feed.ts';
import { dayAfter, Memory, policy, servers } from '../../support/polls.ts';

const SAMPLES = join(import.meta.dirname, '../../../../samples/package-scanners');

describe.each(readdirSync(SAMPLES))('a folder with the reports of %s', (scanner) => {
  it.each([
    ['pending', undefined],
    ['patched', 'fixed'],
    ['no-system', undefined],
    ['failing', undefined],
  ])('after two reports like %s.json, gives a finding the outcome %s', async (later, outcome) => {
    const folder = mkdtempSync(join(tmpdir(), 'nightshift-scans-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const scan = (server: string, report: string) =>
      copyFileSync(join(SAMPLES, scanner, `${report}.json`), join(folder, `${server}.json`));
    const feed = openFileFeed('scans', {
      place: { file: folder },
      timezone: 'UTC',
      complete: true,
      staleMs: Infinity,
    });
    const memory = new Memory({ servers: servers('web', 'db', 'ci'), policy: policy() });
    for (const neighbour of ['db', 'ci']) scan(neighbour, 'pending');

    for (const [day, report] of ['pending', later, later].entries()) {
      scan('web', report);
      const poll = await feed.poll(new AbortController().signal);
      const takenAt = dayAfter(day).toISOString();
      memory.see({ ...poll, takenAt, hosts: poll.hosts.map((host) => ({ ...host, lastReport: takenAt })) });
      expect(poll.warnings.join().includes('web.json')).toBe(report === 'failing');
    }

    expect(memory.rows.get('web')?.cases.map((one) => [one.id, one.outcome])).toEqual([
      ['CVE-2026-1001', outcome],
    ]);
  });
});
