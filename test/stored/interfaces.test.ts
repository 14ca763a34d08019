/**
 * A check that every interface of each release still exists. The files in `interfaces/` were written by those
 * releases and never change. To add the listing of a new release, run this file with `WRITE_INTERFACES=NAME`.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { ownJobs } from '../../src/app/jobs.ts';
import { commandLine } from '../../src/cli/command-line.ts';
import { codeOfState, EXIT } from '../../src/cli/exit-codes.ts';
import { configSchema } from '../../src/config/schema.ts';
import { RUN_STATES } from '../../src/engine/runs.ts';
import { OPTION_TYPES } from '../../src/yaml-jobs/options.ts';
import { JobFile } from '../../src/yaml-jobs/read-definition.ts';
import { STEP_TYPES } from '../../src/yaml-jobs/step-types.ts';
import { targetsSchema } from '../../src/yaml-jobs/targets.ts';
import { openTestServer, READ } from '../server/support/server.ts';
import { openSite } from '../support/nightshift.ts';
import {
  formatListing,
  type InterfaceListing,
  listApi,
  listCommands,
  listOutputs,
  listSchemas,
  missingFrom,
} from './list-interfaces.ts';
import { load } from './next-release.ts';

const FOLDER = join(import.meta.dirname, 'interfaces');

async function listInterfaces(): Promise<InterfaceListing> {
  const site = await openSite();
  onTestFinished(() => site.close());
  await load(
    { redis: { connect: () => site.redis.duplicate() }, stateDir: join(site.dir, 'state') },
    'format-1',
    'cloud',
  );
  const server = await openTestServer();
  onTestFinished(() => server.close());
  const config = configSchema({ jobs: { JOB: { options: z.object({}) } }, windows: [], env: {}, cwd: '/' });
  const jobs = [...(await ownJobs())].map(([name, { job }]) => [name, job.options] as const);
  const steps = Object.entries(STEP_TYPES).map(([name, { schema }]) => [name, schema] as const);
  return new Map([
    ...listCommands(commandLine()),
    ['exit codes', Object.entries(EXIT).map(([name, code]) => `${name}=${code}`)],
    ['exit codes of runs', RUN_STATES.map((state) => `${state}=${codeOfState(state)}`)],
    ...(await listOutputs(site.nightshift)),
    ...(await listApi(server.url, READ)),
    ...listSchemas('configuration', config.shape),
    ...listSchemas('job', Object.fromEntries(jobs)),
    ...listSchemas('YAML', { job: JobFile, targets: targetsSchema('hypervisors') }),
    ...listSchemas('YAML option', OPTION_TYPES),
    ...listSchemas('YAML step', Object.fromEntries(steps)),
  ]);
}

it('keeps the commands, flags, exit codes, JSON fields, routes, metrics, settings and options of every release', async () => {
  const current = await listInterfaces();
  const name = process.env.WRITE_INTERFACES;
  if (name !== undefined) writeFileSync(join(FOLDER, `${name}.txt`), formatListing(current), { flag: 'wx' });

  const missing = readdirSync(FOLDER).flatMap((file) =>
    missingFrom(current, readFileSync(join(FOLDER, file), 'utf8')),
  );

  expect(missing).toEqual([]);
});

it('reports what has disappeared, and accepts additions', () => {
  const released = formatListing(
    new Map([
      ['run', ['--go', '--follow']],
      ['thaw', []],
    ]),
  );

  expect(missingFrom(new Map([['run', ['--go', '--new']]]), released)).toEqual(['run: --follow', 'thaw']);
});
