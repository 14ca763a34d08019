/** Commands report an invalid configuration with all errors and their lines, and start nothing. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openSite, type Site } from '../../support/nightshift.ts';

let site: Site;
beforeAll(async () => {
  site = await openSite();
});
afterAll(() => site.close());

it('reports a valid configuration as valid', async () => {
  const { exit, out } = await site.nightshift('check-config');

  expect(out).toContain(`${join(site.dir, 'nightshift.yaml')} is valid.\n`);
  expect(exit).toBe(0);
  expect(await site.json('check-config')).toEqual({ file: join(site.dir, 'nightshift.yaml'), faults: [] });
});

it('if the configuration is invalid, every command lists all errors with their line numbers and starts nothing', async () => {
  site.write(
    'faulty.yaml',
    'dryRun: maybe\nstateDir: elsewhere\njobs:\n  send-pin: {}\n  reboot-hypervisors: { armed: 3 }\n',
  );

  const checked = await site.nightshift('check-config', '-c', 'faulty.yaml');
  const run = await site.nightshift('-c', 'faulty.yaml', 'run', 'reboot-hypervisors', '--json');

  expect(checked.err.split('\n')).toEqual([
    'faulty.yaml',
    '  line 1  dryRun: "maybe" must be true or false',
    expect.stringMatching(
      /^ {2}line 4 {2}jobs\.send-pin: unknown job; expected one of: audit-cloud, .*reboot-hypervisors, /,
    ),
    '  line 5  jobs.reboot-hypervisors.armed: 3 is not one of true, false, { aggregates: [name, …] }, { projects: [name, …] }',
    '3 errors; nothing was started.',
    '',
  ]);
  expect(checked.exit).toBe(78);
  expect(run.exit).toBe(78);
  expect(JSON.parse(run.out)).toMatchObject({ faults: [{ line: 1 }, { line: 4 }, { line: 5 }] });
});

it('reports clouds that are missing from clouds.yaml or have incomplete credentials', async () => {
  site.write('clouds.yaml', 'clouds: { lab: { auth: { auth_url: "https://keystone.example/v3" } } }');
  site.write('cloudy.yaml', 'clouds:\n  main: { cloud: prod }\n  spare: { cloud: lab }\n');

  const { exit, err } = await site.nightshift('check-config', '-c', 'cloudy.yaml');

  const file = join(site.dir, 'clouds.yaml');
  expect(err).toContain(
    `  line 2  clouds.main.cloud: ${file}: cloud prod does not exist; available clouds: lab\n`,
  );
  expect(err).toContain(`  line 3  clouds.spare.cloud: ${file} clouds.lab.auth.password: is missing\n`);
  expect(exit).toBe(78);
});

it('warns of an inventory that cannot be read, even if no job uses it yet', async () => {
  writeFileSync(join(site.dir, 'hosts.yaml'), Buffer.from('hosts:\n  db01: {}  # Zürich\n', 'latin1'));
  site.write('with-hosts.yaml', 'inventories:\n  lab: { file: hosts.yaml }\n');

  const { exit, err } = await site.nightshift('check-config', '-c', 'with-hosts.yaml');

  expect(err).toMatch(/An inventory cannot be read.*hosts\.yaml.*UTF-8/s);
  expect(exit).toBe(0);
});

it('reports a YAML syntax error with its line number', async () => {
  site.write('broken.yaml', 'dryRun: true\nwindows: { nightly: {\n');

  const { exit, err } = await site.nightshift('check-config', '-c', 'broken.yaml');

  expect(err).toMatch(/^broken\.yaml\n {2}line [23] {2}.+\n1 error; nothing was started\.\n$/);
  expect(exit).toBe(78);
});

it('reports an error if the named configuration file does not exist', async () => {
  const { exit, err } = await site.nightshift('runs', '-c', 'missing.yaml');

  expect(err).toContain('the file does not exist');
  expect(exit).toBe(78);
});

it.each([
  ['does not exist', 'elsewhere', {}, /line 1 {2}jobsDir: \S+elsewhere does not exist/],
  [
    'contains a file that is not a job',
    'odd',
    { 'odd.ts': 'export default 5;' },
    /jobsDir: \S+odd\.ts is not a valid job/,
  ],
  [
    'has a job with the name of a shipped one',
    'ours',
    { 'reboot-hypervisors.ts': 'export default { summary: "x", options: {}, run() {} };' },
    /jobsDir: \S+reboot-hypervisors\.ts has the same name as a built-in job; rename it/,
  ],
])('rejects the configuration if the folder for custom jobs %s', async (_, folder, files, fault) => {
  if (Object.keys(files).length > 0) mkdirSync(join(site.dir, folder));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(site.dir, folder, name), text);
  site.write(`${folder}.yaml`, `jobsDir: ${folder}\n`);

  const { exit, err } = await site.nightshift('check-config', '-c', `${folder}.yaml`);

  expect(err).toMatch(fault);
  expect(exit).toBe(78);
});

it('reports an SSH key, jump host and address that cannot be used', async () => {
  writeFileSync(join(site.dir, 'id'), 'hunter2');
  writeFileSync(
    join(site.dir, 'ssh.yaml'),
    'ssh: { user: a, key: "file:id", jump: "a b", addresses: { hv01: "c:ssh" } }',
  );

  const { exit, err } = await site.nightshift('check-config', '-c', 'ssh.yaml');

  expect(exit).toBe(78);
  expect(err).toMatch(
    /ssh\.key.*cannot read the private key.*ssh\.jump.*"a b".*ssh\.addresses\.hv01.*"c:ssh"/s,
  );
  expect(err).not.toContain('hunter2');
});

it.each([
  { feed: 'scan', err: '' },
  {
    feed: 'sacn',
    err: 'Runs of patch-compliance will fail, because the feed sacn is not configured under `feeds`: unknown feed, did you mean `scan`?\n',
  },
])(
  'warns if the patch-compliance job uses the feed $feed and that feed is not configured',
  async ({ feed, err }) => {
    site.write(
      'feed.yaml',
      `stateDir: state\nfeeds: { scan: { drop: { file: scan.csv } } }\njobs: { patch-compliance: { options: { feed: ${feed} } } }\n`,
    );

    expect(await site.nightshift('check-config', '-c', 'feed.yaml')).toMatchObject({ exit: 0, err });
  },
);
