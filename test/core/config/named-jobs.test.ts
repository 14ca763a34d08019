/** A job whose file is missing must not stop the daemon, wherever the configuration names it. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { checkConfig } from '../../../src/core/installation/check-config.ts';

it.each([
  'jobs: { clean-up: { armed: true } }',
  'secrets: { key: { from: "env:KEY", jobs: [clean-up] } }',
  'localCommands: { jobs: [clean-up] }',
  'notifications: { team: { mail: [team@example.org], jobs: [clean-up, "reboot-*"] } }',
  'webhooks: { alerts: { job: clean-up, options: { job: other } } }',
  `http: { tokens: [{ name: ci, sha256: ${'a'.repeat(64)}, may: { operate: [clean-up] } }] }`,
])('disables only the missing job that is named in %s', async (setting) => {
  const folder = mkdtempSync(join(tmpdir(), 'ns-named-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'jobs'));
  const file = join(folder, 'nightshift.yaml');
  writeFileSync(file, `stateDir: state\njobsDir: jobs\n${setting}\n`);

  const { brokenJobs } = await checkConfig(file, { allowBrokenJobs: true });

  expect(brokenJobs?.map(({ name }) => name)).toEqual(['clean-up']);
  await expect(checkConfig(file)).rejects.toThrow('unknown job');
});
