/** Help texts, the list of jobs, and invalid input, which ends with a message and exit code 2. */
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { commandLine } from '../../../src/core/cli/command-line.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { openSite, type Site } from '../../support/nightshift.ts';
import countHypervisors from './jobs/count-hypervisors.ts';
import sendPing from './jobs/send-ping.ts';

let site: Site;
beforeAll(async () => {
  site = await openSite();
});
afterAll(() => site.close());

describe('invalid input', () => {
  it.each<[string, string[], string]>([
    ['an unknown command', ['rnu'], "error: unknown command 'rnu'\n(Did you mean run?)"],
    ['a command of another tool', ['cordon'], '(Did you mean drain?)'],
    ['a hypervisor in place of a command', ['reboot', 'hv01'], 'nightshift reboot request HYPERVISOR'],
    ['a missing argument', ['run'], "error: missing required argument 'job'"],
    ['too many arguments', ['show', 'a', 'b'], 'error: too many arguments'],
    ['an unknown flag', ['runs', '--jbo', 'x'], "error: unknown option '--jbo'\n(Did you mean --job?)"],
    [
      'a state that no run has',
      ['runs', '--state', 'done'],
      "option '--state <state>' argument 'done' is invalid",
    ],
    ['a time that is none', ['runs', '--since', 'May'], 'Write 12h, 3d, '],
    ['a limit that is no number', ['runs', '--limit', 'x'], 'Must be an integer >= 1.'],
    ['--dry-run with --go', ['run', 'send-ping', '--dry-run', '--go'], "cannot be used with option '--go'"],
    ['an option without a value', ['run', 'send-ping', '-o', 'times'], 'Expected name=value.'],
    [
      'a decision without a verdict',
      ['decide', 'x', '--step', 's'],
      "required option '--happened <what>' not specified",
    ],
    ['an unknown job', ['run', 'send-pin'], 'There is no job "send-pin". Did you mean send-ping?'],
    ['a job unlike any', ['jobs', 'x'], 'There is no job "x". Choose one of: audit-cloud, '],
    [
      'runs of an unknown job',
      ['runs', '--job', 'sendping'],
      'There is no job "sendping". Did you mean send-ping?',
    ],
    [
      'an unknown run',
      ['show', 'send-ping~1999'],
      'there is no run send-ping~1999. To list all runs, run: nightshift runs',
    ],
    ['an unknown subject', ['why', 'hv19'], 'no run has recorded anything about "hv19"'],
  ])('the command line reports %s on standard error, with exit code 2', async (_, args, words) => {
    const { exit, out, err } = await site.nightshift(...args);

    expect(err).toContain(words);
    expect(out).toBe('');
    expect(exit).toBe(2);
  });

  it('reports all invalid options together, and creates no run', async () => {
    const { exit, err } = await site.nightshift('run', 'send-ping', '-o', 'tmies=2', '-o', 'restMs=long');

    expect(err.split('\n')).toEqual([
      'send-ping cannot be started with these options:',
      '  options.restMs: "long" is not a number',
      '  options.tmies: unknown option, did you mean `times`?',
      '',
    ]);
    expect(exit).toBe(2);
    expect(await site.json('runs')).toEqual([]);
  });

  it('prints errors as JSON if --json is given', async () => {
    const { exit, out } = await site.nightshift('run', 'send-ping', '-o', 'tmies=2', '--json');

    expect(JSON.parse(out)).toMatchObject({
      error: expect.stringContaining('did you mean `times`'),
      faults: [{ path: ['tmies'] }],
    });
    expect(exit).toBe(2);
    expect(await site.json('rnu')).toEqual({ error: "unknown command 'rnu'\n(Did you mean run?)" });
  });
});

describe('help', () => {
  it('prints help that fits on one screen and starts with the everyday commands', async () => {
    const { exit, out } = await site.nightshift('--help');

    expect(out.match(/(?<=^ {2})[a-z-]+/gm)?.slice(0, 3)).toEqual(['demo', 'init', 'check-config']);
    expect(out).toContain('69 Redis is unavailable');
    expect(out.split('\n').length).toBeLessThanOrEqual(40);
    expect(out.split('\n').filter((line) => line.length > 80)).toEqual([]);
    expect(exit).toBe(0);
  });

  it('lists every command in the help, directly or under its group', async () => {
    const { out } = await site.nightshift('--help');

    const { commands } = await commandLine();
    const listed = commands.filter((command) => new RegExp(`^ {2}${command.name()} `, 'm').test(out));
    const reached = listed.flatMap((command) => [command, ...command.commands]).map((one) => one.summary());
    const lost = commands.filter((command) => !reached.includes(command.summary()));
    expect(lost.map((command) => command.name())).toEqual(['__complete']);
  });

  it.each(['run', 'decide', 'daemon', 'why'])('prints a description in the help of %s', async (command) => {
    const { exit, out } = await site.nightshift(command, '--help');

    expect(out).toMatch(/^Usage: nightshift \w+.*\n\n[A-Z][^]*?\.\n\n/);
    expect(exit).toBe(0);
  });

  it('shows the help when no arguments are given', async () => {
    const { exit, err } = await site.nightshift();

    expect(err).toContain('Usage: nightshift');
    expect(exit).toBe(2);
    expect(await site.json('plan')).toEqual({ error: 'no command given' });
  });

  it('shows the help for the command "nightshift help"', async () => {
    const help = await site.nightshift('help', 'claim');
    const flag = await site.nightshift('claim', '--help');

    expect(help).toEqual(flag);
  });
});

describe('command aliases', () => {
  it.each([
    ['job list', 'jobs'],
    ['hypervisor reboot list', 'reboot list'],
    ['release list', 'releases'],
    ['patch exemptions', 'exemptions'],
    ['logs x', 'log x'],
    ['unfreeze', 'thaw'],
    ['version', '--version'],
  ])('the command "%s" does the same as "%s"', async (other, usual) => {
    const expected = await site.nightshift(...usual.split(' '));

    expect(await site.nightshift(...other.split(' '))).toEqual(expected);
    expect(expected.err).not.toContain('unknown command');
  });
});

describe('jobs', () => {
  it('leaves out the built-in jobs at a site without a cloud, and says when they appear', async () => {
    const { out } = await site.nightshift('jobs');

    expect(out).toMatch(/^send-ping .*\d+ built-in jobs for OpenStack clouds/ms);
    expect(out).not.toContain('reboot-hypervisors');
  });

  it('lists built-in and custom jobs, and shows where each job is allowed to make changes', async () => {
    const withCloud = await openSite({ settings: 'clouds: { main: { cloud: lab } }' });
    onTestFinished(() => withCloud.close());
    const { exit, out } = await withCloud.nightshift('jobs');

    const ours = [...(await ownJobs())].map(
      ([name, { job }]) =>
        `${name.padEnd(22)}  ${job.hasNoDryRun ? 'not needed  ' : 'dry run only'}  ${job.summary}`,
    );
    expect(out.split('\n').slice(0, ours.length + 3)).toEqual([
      'job                     armed         description',
      `send-ping               yes           ${sendPing.summary}`,
      ...ours,
      `count-hypervisors       dry run only  ${countHypervisors.summary}`,
    ]);
    expect(exit).toBe(0);
  });

  it('lists the options of a job', async () => {
    const { out } = await site.nightshift('jobs', 'send-ping');

    expect(out.split('\n')).toEqual([
      'send-ping: Send some pings',
      '  armed  yes',
      '',
      'option   default         description',
      'file     text, required  Where each ping leaves a line',
      'times    2               Number of pings',
      'restMs   0               Pause before each ping',
      'trouble  none            What happens to one ping',
      '',
    ]);
  });

  it.skipIf(!existsSync('/usr/bin/script'))(
    'the output of the jobs command fits an 80-column terminal',
    async () => {
      const shown = await site.onTerminal('jobs', 'reboot-hypervisors');

      expect(shown).toContain('nextKernel ');
      expect(
        shown
          .split('\n')
          .slice(3)
          .filter((line) => line.length > 80),
      ).toEqual([]);
    },
  );
});
