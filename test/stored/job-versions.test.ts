/** A daemon of an earlier release must not continue a run whose job has changed, because it would skip the newer guards. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { PREVIOUS } from './next-release.ts';
import { readLines } from './sample.ts';

interface StoredRun {
  readonly job: string;
  readonly definition: string;
  readonly jobVersion?: string;
}

function readRuns(release: string): StoredRun[] {
  return globSync(join(import.meta.dirname, release, '*/redis.jsonl'))
    .flatMap((file) => readLines<{ key: string; value: StoredRun }>(readFileSync(file, 'utf8')))
    .filter(({ key, value }) => key.includes(':run:') && value.jobVersion !== undefined)
    .map(({ value }) => value);
}

it('every job whose file has changed since the previous release has a higher version', async () => {
  const jobs = await ownJobs();
  const runs = readRuns(PREVIOUS).filter(({ job }) => jobs.has(job));

  const notRaised = runs.filter((run) => {
    const { definition, job } = jobs.get(run.job)!;
    return definition !== run.definition && (job.version ?? 1) <= Number(run.jobVersion);
  });

  expect(runs.map(({ job }) => job)).toContain('reboot-hypervisors');
  expect(new Set(notRaised.map(({ job }) => job))).toEqual(new Set());
});
