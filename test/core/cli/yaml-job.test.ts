/** YAML jobs are listed, validated and run from the command line like any other job. */
// @module-tag slow
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openSite, type Site } from '../../support/nightshift.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';

const JOB = `
summary: Leave a word somewhere
options:
  word: { type: string, pattern: '[0-9.]+', required: true, about: What is left there }
  times: { type: integer, min: 1, max: 3, default: 1 }
  mood: { type: enum, values: [calm, brisk], default: calm }
  file: { type: string, required: true }
steps:
  - name: say
    ssh: [sh, -c, 'echo "$1" >> "$2"', sh, "{{ options.word }}", "{{ options.file }}"]
    on: here
`;

let site: Site;
let sshd: Sshd;
beforeAll(async () => {
  sshd = await startSshd();
  const ssh = `ssh: { user: ${sshd.user}, key: 'file:${sshd.userKeyFile}', knownHosts: ${sshd.knownHosts()}, addresses: { here: '127.0.0.1:${sshd.port}' } }`;
  site = await openSite({ settings: ssh });
  mkdirSync(join(site.dir, 'jobs'));
  site.write('jobs/leave-word.yaml', JOB);
  site.write('yaml-job.yaml', settingsWith('jobs', ssh));
  mkdirSync(join(site.dir, 'faulty'));
  site.write(
    'faulty/leave-word.yaml',
    JOB.replace('options.word', 'option.word').replace('name: say', 'nam: say'),
  );
  site.write('faulty/rest.yaml', 'summary: Rest\nsteps: [{ wait: 1y }]\n');
  site.write('faulty/Wake.yml', 'summary: Wake\nsteps: [{ wait: 1m }]\n');
  site.write('faulty.yaml', settingsWith('faulty', ssh).replace('dryRun: false', 'dryRun: nay'));
});
afterAll(async () => {
  await site.close();
  sshd.stop();
});

function settingsWith(folder: string, ssh: string): string {
  const job = `leave-word: { armed: true, options: { file: ${join(site.dir, 'pings')} } }`;
  return `dryRun: false\nstateDir: state\nhttp: { listen: '127.0.0.1:0' }\njobsDir: ${folder}\njobs: { ${job} }\n${ssh}\n`;
}

it('lists a YAML job with its options like any other job', async () => {
  const { out } = await site.nightshift('-c', 'yaml-job.yaml', 'jobs', 'leave-word');

  expect(out.replaceAll(/ +/g, ' ')).toContain(
    [
      'option default description',
      'word text, required What is left there',
      'file text, required –',
      'times 1 –',
      'mood calm –',
      'outsideWindow false Run even outside the configured maintenance window',
    ].join('\n'),
  );
});

it('a YAML job only shows what it would do in a dry run, and makes the changes if --go is given', async () => {
  const args = ['-c', 'yaml-job.yaml', 'run', 'leave-word', '-o', 'word=9.10'];
  const dry = await site.nightshift(...args);
  const real = await site.nightshift(...args, '--go');

  expect(dry.out.split('\n').slice(0, 5)).toEqual([
    'This is a dry run, so nothing will be changed. Add --go to make changes.',
    '',
    'The job has no targets, so its steps run once.',
    '',
    'Steps',
  ]);
  expect(dry.out).toContain(
    `Once (never repeated automatically): sh -c 'echo "$1" >> "$2"' sh 9.10 ${join(site.dir, 'pings')} (on here)`,
  );
  expect(real.out).toContain('All steps succeeded.');
  expect([dry.exit, real.exit]).toEqual([0, 0]);
  expect(site.pings()).toEqual(['9.10']);
});

it('reports invalid options of a YAML job like those of any other job', async () => {
  const { err, exit } = await site.nightshift(
    '-c',
    'yaml-job.yaml',
    'run',
    'leave-word',
    '-o',
    'word=nine',
    '-o',
    'times=4',
    '-o',
    'mod=calm',
  );

  expect(err.split('\n').slice(1, 4)).toEqual([
    '  options.word: "nine" does not match the pattern [0-9.]+',
    '  options.times: 4 is too large: it must be at most 3',
    '  options.mod: unknown option, did you mean `mood`?',
  ]);
  expect(exit).toBe(2);
});

it('reports the errors in a YAML job, each with its file, line and column, together with the configuration errors', async () => {
  const { err, exit } = await site.nightshift('check-config', '-c', 'faulty.yaml');

  const at = (file: string) => join(site.dir, 'faulty', file);
  expect(err.split('\n')).toEqual([
    'faulty.yaml',
    '  line 1  dryRun: "nay" must be true or false',
    at('Wake.yml'),
    '  the file name of a job may contain only lower-case letters, digits and hyphens, and must end in .yaml',
    at('leave-word.yaml'),
    '  line 9, column 5    steps[0].nam: unknown key, did you mean `name`?',
    '  line 10, column 44  steps[0].ssh[4]: {{ option.word }}: unknown name, did you mean `options.word`?',
    at('rest.yaml'),
    '  line 2, column 11  steps[0].wait: "1y" is not a valid duration (30s, 5m, 12h, 7d or 2w) or probe: { ssh: [...], stdout: …, within: 5m }',
    '5 errors; nothing was started.',
    '',
  ]);
  expect(exit).toBe(78);
});
