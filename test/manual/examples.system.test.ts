/** Every YAML example in the manual names its file in the first line, and Nightshift accepts it as that file. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { configSchema } from '../../src/core/config/schema.ts';
import { availableJobs } from '../../src/core/installation/check-config.ts';
import { readYamlJob } from '../../src/core/yaml-jobs/yaml-job.ts';
import { parseFleet } from '../../src/modules/openstack/fleet/fleet-file.ts';

const ROOT = join(import.meta.dirname, '../..');

const pages = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.md'))
  .map((file) => join('docs', file));

const examples = ['README.md', ...pages].flatMap((page) =>
  [...readFileSync(join(ROOT, page), 'utf8').matchAll(/^( *)```yaml\n(.*?)^ *```/gms)].map(
    ([, indent, block]) => {
      const text = block!.replaceAll(new RegExp(`^${indent}`, 'gm'), '');
      return { page, text, file: /^# (\S+\.ya?ml)\b/.exec(text)?.[1] };
    },
  ),
);
const jobs = examples.filter(({ file = '' }) => /^(my-)?jobs\/[\w-]+\.yaml$/.test(file));
const configurations = examples.filter(({ file = '' }) => basename(file) === 'nightshift.yaml');

const folder = mkdtempSync(join(tmpdir(), 'nightshift-manual-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** The built-in jobs, the example jobs, and the jobs that the manual defines. */
const knownJobs = (async () => {
  mkdirSync(join(folder, 'jobs'));
  for (const { file, text } of jobs) writeFileSync(join(folder, 'jobs', basename(file!)), text);
  return {
    ...(await availableJobs(join(ROOT, 'config/jobs'))),
    ...(await availableJobs(join(folder, 'jobs'))),
  };
})();

/** Secrets and files of the reader's site do not exist here. */
const refersToSite = (value: unknown): boolean =>
  typeof value === 'string' && /^(env:|file:|cmd:|\/)|\.(ya?ml|pem)$/.test(value);

describe('the YAML examples in the manual', () => {
  test('finds valid YAML and a file name in every example', () => {
    for (const { page, text } of examples) expect(() => parse(text), page).not.toThrow();
    expect(
      examples
        .filter(({ file }) => file === undefined)
        .map(({ page, text }) => `${page}: ${text.split('\n')[0]}`),
    ).toEqual([]);
    expect([jobs.length, configurations.length]).not.toContain(0);
  });

  test.each(jobs)('accepts the example job $file in $page', ({ file, text }) => {
    const job = readYamlJob(basename(file!, '.yaml'), text, () => 'true');
    expect('faults' in job ? job.faults : []).toEqual([]);
  });

  test.each(configurations)('accepts the example configuration in $page (%#)', async ({ text }) => {
    const data = parse(text);
    const schema = await configSchema({
      jobs: await knownJobs,
      windows: ['nightly', ...Object.keys(data.windows ?? {})],
      env: {},
      cwd: folder,
    });
    const { error } = await schema.safeParseAsync(data);
    const errors = (error?.issues ?? []).filter(
      ({ path }) => !refersToSite(path.reduce((value, key) => value?.[key], data)),
    );
    expect(errors.map(({ path, message }) => `${path.join('.')}: ${message}`)).toEqual([]);
  });
});

test('the example of a fleet file is valid, and its page names every field that has a default', () => {
  const page = readFileSync(join(ROOT, 'docs/reference/fleet-files.md'), 'utf8');
  const fleet = parseFleet(/```json\n(.*?)```/s.exec(page)![1]!, 'the example');
  const fields = [fleet, ...fleet.hypervisors, ...fleet.servers].flatMap((part) => Object.keys(part));
  expect(fields.filter((field) => !page.includes(`\`${field}\``) && !page.includes(`"${field}"`))).toEqual(
    [],
  );
});

test('every example of reset-breaker gives the name and the reason that the command requires', () => {
  const manual = pages.map((page) => readFileSync(join(ROOT, page), 'utf8')).join('\n');
  const commands = manual.match(/nightshift reset-breaker[^`\n]*/g);
  expect(commands?.filter((command) => !/reset-breaker .+ --reason ./.test(command))).toEqual([]);
});
