/** A daemon of an earlier release must not continue a run whose job has changed, because it would skip the newer guards. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { releasesWith } from './next-release.ts';
import { readLines } from './sample.ts';

/** Up to 0.4.0, some jobs changed without a new version. */
const TOO_OLD = ['0.1.0', '0.2.0', '0.3.0'];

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

it.each(releasesWith('cloud').filter((release) => !TOO_OLD.includes(release)))(
  'every job whose file has changed since %s has a higher version',
  async (release) => {
    const jobs = await ownJobs();
    const runs = readRuns(release).filter(({ job }) => jobs.has(job));

    const notRaised = runs.filter((run) => {
      const { definition, job } = jobs.get(run.job)!;
      return definition !== run.definition && (job.version ?? 1) <= Number(run.jobVersion);
    });

    expect(runs.map(({ job }) => job)).toContain('reboot-hypervisors');
    expect(new Set(notRaised.map(({ job }) => job))).toEqual(new Set());
  },
);
