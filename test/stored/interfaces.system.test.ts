/**
 * A check that every interface of the previous release still exists. The file in `interfaces/` was written by that
 * release and never changes. To write the listing of a new release, run this file with `WRITE_INTERFACES=NAME`.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { NOUNS } from '../../src/core/actions/catalogue.ts';
import { commandLine } from '../../src/core/cli/command-line.ts';
import { codeOfState, EXIT } from '../../src/core/cli/exit-codes.ts';
import { configSchema } from '../../src/core/config/schema.ts';
import { RUN_STATES } from '../../src/core/engine/runs/runs.ts';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { OPTION_TYPES } from '../../src/core/yaml-jobs/options.ts';
import { JobFile } from '../../src/core/yaml-jobs/read-definition.ts';
import { STEP_TYPES } from '../../src/core/yaml-jobs/steps/step-types.ts';
import { targetsSchema } from '../../src/core/yaml-jobs/targets/targets.ts';
import { openTestServer, READ } from '../core/http/support/server.ts';
import {
  formatListing,
  type InterfaceListing,
  listApi,
  listCommands,
  listSchemas,
  missingFrom,
} from './list-interfaces.ts';
import { listOutputs } from './list-outputs.ts';

const FOLDER = join(import.meta.dirname, 'interfaces');

/** Only the flags of these commands are listed. */
const WITHOUT_OUTPUT = [
  // They do not end by themselves, or print text for a shell.
  'daemon',
  'demo',
  'completion',
  '__complete',
  // They need a running daemon, a channel or an empty folder.
  'reload',
  'health',
  'test-notification',
  'init',
  // They need a maintenance, a reply of an owner or a session, which the samples do not have.
  'undrain',
  'reply',
  'reply accept',
  'reply decline',
  'sign-out',
  // They need an orphan, a failed run on hosts, a failed check after a reboot, or a feed.
  'orphan return',
  'retry',
  'reboot accept',
  'preview-feed',
  // It prints a JSON Schema, whose content the listing of settings covers.
  'schema',
];

async function listInterfaces(): Promise<InterfaceListing> {
  const server = await openTestServer();
  onTestFinished(() => server.close());
  const config = await configSchema({
    jobs: { JOB: { options: z.object({}) } },
    windows: [],
    env: {},
    cwd: '/',
  });
  const jobs = [...(await ownJobs())].map(([name, { job }]) => [name, job.options] as const);
  const steps = Object.entries(STEP_TYPES).map(([name, { schema }]) => [name, schema] as const);
  return new Map([
    ...listCommands(await commandLine()),
    ['exit codes', Object.entries(EXIT).map(([name, code]) => `${name}=${code}`)],
    ['exit codes of runs', RUN_STATES.map((state) => `${state}=${codeOfState(state)}`)],
    ...(await listOutputs()),
    ...(await listApi(server.url, READ)),
    ...listSchemas('configuration', config.shape),
    ...listSchemas('job', Object.fromEntries(jobs)),
    ...listSchemas('YAML', { job: JobFile, targets: targetsSchema('hypervisors') }),
    ...listSchemas('YAML option', OPTION_TYPES),
    ...listSchemas('YAML step', Object.fromEntries(steps)),
  ]);
}

it('keeps the commands, flags, exit codes, JSON fields, routes, metrics, settings and options of the previous release', async () => {
  const current = await listInterfaces();
  const name = process.env.WRITE_INTERFACES;
  if (name !== undefined) writeFileSync(join(FOLDER, `${name}.txt`), formatListing(current), { flag: 'wx' });

  const missing = readdirSync(FOLDER).flatMap((file) =>
    missingFrom(current, readFileSync(join(FOLDER, file), 'utf8')),
  );

  expect(missing).toEqual([]);
});

it('a successful output is recorded for every released command, apart from the listed exceptions', () => {
  const released = readdirSync(FOLDER)
    .map((file) => readFileSync(join(FOLDER, file), 'utf8'))
    .join('');
  // A command below a noun, such as `job pause`, is a second name of one at the top level.
  const commands = (released.match(/(?<=^command nightshift )[^:]+/gm) ?? []).filter(
    (name) => !Object.hasOwn(NOUNS, name.split(' ')[0]!),
  );

  const unlisted = commands.filter(
    (name) => !new RegExp(`^output of ${name}( .*)?: exit 0`, 'm').test(released),
  );

  expect(new Set(unlisted)).toEqual(new Set(WITHOUT_OUTPUT));
});

it('the compatibility check reports an interface that has disappeared, and accepts new interfaces', () => {
  const released = formatListing(
    new Map([
      ['run', ['--go', '--follow']],
      ['thaw', []],
    ]),
  );

  expect(missingFrom(new Map([['run', ['--go', '--new']]]), released)).toEqual(['run: --follow', 'thaw']);
});
