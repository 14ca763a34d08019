/** Every shipped job and example survives a kill at each of its boundaries. */
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { drill } from '../../src/job-testing/drill.ts';
import { findTests } from '../../src/job-testing/find-tests.ts';
import { openSandbox } from '../../src/job-testing/sandbox.ts';
import { verdictOfDrill } from '../../src/job-testing/verdicts.ts';

const folder = join(import.meta.dirname, '../../config/jobs');
const { jobs } = await findTests([], { folder });
const { suites } = await findTests([...jobs.keys()], { folder });
const sandbox = await openSandbox(jobs);
afterAll(() => sandbox.close());

it.each(suites)('drills $job without a fault', async ({ job, tests }) => {
  for (const test of tests)
    expect(
      verdictOfDrill(await drill(sandbox, job, test), { strict: false, verbose: false }).failures,
    ).toEqual([]);
});
