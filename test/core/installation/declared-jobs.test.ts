/** Commands load only the declarations of the built-in jobs, and the daemon loads the whole jobs. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { declaredJobs } from '../../../src/core/installation/declared-jobs.ts';
import { OWN_JOBS_FOLDER } from '../../../src/core/installation/job-names.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { openTestBed } from '../../support/engine.ts';
import { CLI } from '../engine/support/jobs.ts';

const [declared, whole] = [await declaredJobs(), await ownJobs()];

it('a command and a daemon see the same jobs, because a job adds only `run` to its declaration', () => {
  expect([...whole.keys()]).toContain('reboot-hypervisors');
  for (const [name, { job, definition }] of whole) {
    expect({ ...declared.get(name)!.job, run: undefined }).toEqual({ ...job, run: undefined });
    expect(declared.get(name)!.definition).toBe(definition);
  }
});

it('the declarations of all jobs import at most 145 files', () => {
  const files = new Set(globSync(join(OWN_JOBS_FOLDER, 'declarations/*.ts')));
  for (const file of files)
    for (const [, path] of readFileSync(file, 'utf8').matchAll(/^import (?!type )[^;]*?'(\.[^']+)';/gm))
      files.add(join(dirname(file), path!));

  expect(files.size).toBeGreaterThan(40);
  expect(files.size).toBeLessThanOrEqual(145);
});

it('a command loads the steps of a job before it takes the run, so that loading cannot cost the lease', async () => {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const job = { summary: 'Do nothing', options: z.strictObject({}), run: async () => {} };
  const statesAtLoad: unknown[] = [];
  const load = async () => {
    statesAtLoad.push(await engine.runs.state(id));
    return job;
  };
  const { engine } = await testBed.engine({ idle: job });
  Object.assign(engine.jobs.get('idle')!, { load });
  const id = await engine.create({ job: 'idle', ...CLI });

  await engine.workRunTree(id);

  expect(statesAtLoad).toEqual(['queued']);
  expect(await engine.runs.state(id)).toBe('succeeded');
});
