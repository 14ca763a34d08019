/** Starting, deciding, resuming and freezing runs from the command line, with their messages and exit codes. */
import { existsSync, mkdirSync, rmdirSync, utimesSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../support/engine.ts';
import { openSite, type Running, type Site } from '../../support/nightshift.ts';

let site: Site;
beforeEach(async () => {
  site = await openSite({ settings: 'engine: { leaseMs: 2000, renewMs: 500, reconcileMs: 200 }' });
});
afterEach(() => site.close());

async function daemon(): Promise<Running> {
  const running = site.start('daemon');
  await running.says('nightshift is ready');
  return running;
}

/** The message that no daemon is running, with the state directory that was checked. */
function nobody(): string {
  return `No daemon is connected to this Redis (private, on ${join(site.dir, 'state/redis/redis.sock')})`;
}

function stepOf(run: RunRecord, key: string) {
  return run.steps.find((step) => step.key === key);
}

describe('run', () => {
  it('nightshift run does a dry run if --go is omitted, and explains how to make real changes', async () => {
    const { exit, out, err } = await site.nightshift('run', 'send-ping', '-o', 'times=3');

    expect(out).toBe(
      'This is a dry run, so nothing will be changed. Add --go to make changes.\n\nWould ping 3 times.\n',
    );
    expect(err).toBe('');
    expect(exit).toBe(0);
    expect(existsSync(join(site.dir, 'pings'))).toBe(false);
  });

  it('lists every setting that prevents the run from making changes', async () => {
    site.write('dry.yaml', 'stateDir: state\n');

    const { out } = await site.nightshift('-c', 'dry.yaml', 'run', 'reboot-hypervisors');

    expect(out).toMatch(
      /^This is a dry run, so nothing will be changed\. The configuration says dryRun: true\. reboot-hypervisors is not armed\. --go was not given\.\n/,
    );
  });

  it('nightshift run executes the run itself if no daemon is running, and prints its report', async () => {
    const { exit, out } = await site.nightshift('run', 'send-ping', '--go');

    expect(out).toMatch(
      /^send-ping~\d{8}T\d{6}Z-\w{4}: started\. This run makes changes\.\n\nPinged 2 times\.\nping {2}into\n/,
    );
    expect(exit).toBe(0);
    expect(site.pings()).toEqual(['ping 1', 'ping 2']);
  });

  it('nightshift run --follow shows the log and the progress of the run', async () => {
    const { out } = await site.nightshift('run', 'send-ping', '--go', '--follow');

    expect(out).toMatch(/^\w{3} \d+ \w{3} \d{4}, UTC\n\d\d:\d\d:\d\d {2}rest 1 /m);
    expect(out).toMatch(/^\d\d:\d\d:\d\d {2}ping 2 {2}done {2}took \d+ m?s$/m);
    expect(out).toContain('2 of 2 pings\n');
  });

  it.skipIf(!existsSync('/usr/bin/script'))('draws a progress bar on a terminal', async () => {
    const shown = await site.onTerminal('run', 'send-ping', '--go', '--follow', '-o', 'restMs=500');

    expect(shown).toContain('█████████████░░░░░░░░░░░░░  1/2 pings\r\u001b[K');
    expect(shown.split('\n').filter((line) => line.startsWith('1 of 2'))).toEqual([]);
  });

  it('nightshift run --json prints only the run record', async () => {
    const run = await site.json<RunRecord>('run', 'send-ping', '--go', '--follow');

    expect(run).toMatchObject({
      job: 'send-ping',
      state: 'succeeded',
      acting: true,
      trigger: { kind: 'cli', by: 'kim' },
      progress: { done: 2, total: 2, unit: 'pings' },
      report: { headline: 'Pinged 2 times.' },
    });
  });

  it('nightshift run passes the run to the running daemon, and nightshift log -f follows the run until it ends', async () => {
    const service = await daemon();

    const { exit, out } = await site.nightshift('run', 'send-ping', '--go', '-o', 'restMs=1500');
    const [id = ''] = out.split(':');
    const log = await site.nightshift('log', '-f', id);

    expect(out).toContain(`A daemon is executing the run. To follow its log: nightshift log -f send-ping\n`);
    expect(exit).toBe(0);
    expect(log.out).toMatch(/ping 1 {2}begins[^]*1 of 2 pings[^]*ping 2 {2}done/);
    expect(log.exit).toBe(0);
    expect(site.pings()).toEqual(['ping 1', 'ping 2']);
    service.child.kill('SIGTERM');
    const ended = await service.ended;
    expect(ended.exit).toBe(0);
    expect(
      ended.err
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).message),
    ).toEqual([
      expect.stringContaining('Jobs are armed, but neither `heartbeat` nor `prometheus` is configured'),
      expect.stringContaining('send-ping is armed, but reports to nobody'),
      'nightshift is starting',
      'web console and HTTP API are listening',
      'nightshift is ready',
      'shutting down and handing runs over to other daemons',
    ]);
  });

  it.each(['SIGINT', 'SIGTERM'] as const)(
    'the signal %s interrupts the run, and the command prints a working command to resume it',
    async (signal) => {
      const running = site.start('run', 'send-ping', '--go', '-f', '-o', 'restMs=1000');
      await running.says('ping 1 {2}done');

      running.child.kill(signal);
      const { exit, out, err } = await running.ended;
      const [id = ''] = out.split(':');

      expect(out).toContain(
        `${id} is still queued, and no daemon is running. To continue it: nightshift resume send-ping\n`,
      );
      expect(err).toContain('The run will be interrupted');
      expect(exit).toBe(75);
      expect(site.pings()).toEqual(['ping 1']);

      const resumed = await site.nightshift('resume', id);

      expect(resumed.out).toContain(`${id} resumed.\n\nPinged 2 times.`);
      expect(resumed.exit).toBe(0);
      expect(site.pings()).toEqual(['ping 1', 'ping 2']);
    },
  );

  it('lets the user stop following a run while a daemon keeps executing it', async () => {
    await daemon();
    const running = site.start('run', 'send-ping', '--go', '-f', '-o', 'restMs=600000');
    await running.says('rest 1 {2}begins');

    running.child.kill('SIGINT');
    const { exit, out, err } = await running.ended;

    expect(err).toBe('');
    expect(out).toMatch(
      / is running; a daemon is executing it\. To follow its log: nightshift log -f send-ping/,
    );
    expect(exit).toBe(75);
  });

  it('exits with code 3 and gives the reason if the run is waiting for another run', async () => {
    const holder = await site.ping({ trouble: 'unclear' });

    const { exit, out } = await site.nightshift('run', 'send-ping', '--go');

    expect(out).toContain(`is waiting for "link", which is held by ${holder} (uses it).`);
    expect(out).toMatch(
      /\n\nNo daemon is running\. When the wait is over, run: nightshift resume send-ping~/,
    );
    expect(exit).toBe(3);
  });

  it('resumes a run after its process was killed and its lease has expired', async () => {
    const running = site.start('run', 'send-ping', '--go', '-f', '-o', 'restMs=700');
    await running.says('ping 1 {2}done');
    running.child.kill('SIGKILL');
    const { out } = await running.ended;
    const [id = ''] = out.split(':');

    const { exit } = await site.nightshift('resume', id);

    expect(exit).toBe(0);
    expect(site.pings()).toEqual(['ping 1', 'ping 2']);
  });
});

it('continues a run after a decision if a daemon is running', async () => {
  const id = await site.ping({ trouble: 'first unclear' });
  const { child } = await daemon();
  // Otherwise the run could end before the command asks who has received the decision.
  await site.nightshift('freeze');

  const { out } = await site.nightshift('decide', id, '--step', 'ping 1', '--happened', 'yes');
  await site.nightshift('thaw');

  expect(out).toBe(
    `${id}: "ping 1" took effect; the run continues with the next step.\n1 daemon received the request: ${hostname()}:${child.pid}.\n`,
  );
  await eventually(
    'the end of the run',
    async () => (await site.json<RunRecord>('show', id)).state === 'succeeded',
  );
  expect(site.pings()).toEqual(['ping 1', 'ping 2']);
});

describe('a run that needs a decision', () => {
  let id: string;
  beforeEach(async () => {
    id = await site.ping({ trouble: 'unclear' });
  });

  it('shows the known facts and the possible commands if a run needs a decision, and exits with code 3', async () => {
    const [{ out }, log] = await Promise.all([site.nightshift('show', id), site.nightshift('log', '-f', id)]);

    expect(out).toContain('Did the step "ping 2" take effect? The ping got no reply.');
    expect(out).toContain("nightshift decide send-ping --step 'ping 2' --happened yes\n");
    expect(log.exit).toBe(3);
  });

  it.each([
    ['yes', 'took effect; the run continues with the next step', 0, ['ping 1', 'ping 2']],
    ['no', 'did not take effect; it will be run again', 0, ['ping 1', 'ping 2', 'ping 2']],
    ['failed', 'did not take effect; it counts as failed', 1, ['ping 1', 'ping 2']],
  ])('continues the run when an operator answers %s', async (happened, words, code, pings) => {
    const word = ['--happened', happened, '--reason', 'stood beside it'];
    const decided = await site.nightshift('decide', id, '--step', 'ping 2', ...word);
    const resumed = await site.nightshift('resume', id);

    expect(decided.out).toBe(
      `${id}: "ping 2" ${words}.\n${nobody()}; to continue it: nightshift resume send-ping\n`,
    );
    expect(decided.exit).toBe(0);
    expect(resumed.exit).toBe(code);
    expect(site.pings()).toEqual(pings);
    const run = await site.json<RunRecord>('show', id);
    expect(stepOf(run, 'ping 2')?.why ?? '').toMatch(
      happened === 'no' ? /^$/ : /kim decided: .*stood beside it/,
    );
  });

  it('rejects an invalid decision about a run with an error message', async () => {
    const refused = async (...args: string[]): Promise<string> => {
      const { exit, out, err } = await site.nightshift(...args);
      expect({ exit, out }).toEqual({ exit: 2, out: '' });
      return err.trim();
    };

    expect(await refused('decide', id, '--step', 'ping 1', '--happened', 'yes')).toBe(
      `"ping 1" is not a step of ${id} with an unknown outcome. These steps need a decision: "ping 2"`,
    );
    expect(await refused('resume', id)).toBe(
      `${id} cannot be resumed. Step "ping 2" needs a decision first: nightshift decide ${id} --step 'ping 2' --happened yes|no`,
    );
    await site.nightshift('kill', id);
    expect(await refused('kill', id)).toBe(`${id} has already ended (killed)`);
    expect(await refused('cancel', id)).toBe(`${id} has already ended (killed)`);
    const done = await site.ping();
    expect(await refused('resume', done)).toBe(
      `${done} cannot be resumed. It has succeeded; start a new run`,
    );
  });

  it('cleans up after a cancelled run and releases its lease to the next run', async () => {
    const cancelled = await site.nightshift('cancel', id, '--reason', 'wrong link');

    expect(cancelled.out).toBe(
      `${id} will clean up and then stop.\n${nobody()}; to continue it: nightshift resume send-ping\n`,
    );
    expect((await site.nightshift('resume', id)).exit).toBe(1);
    expect(await site.json('show', id)).toMatchObject({ state: 'cancelled', cancel: 'kim: wrong link' });
    expect((await site.nightshift('run', 'send-ping', '--go')).exit).toBe(0);
  });

  it('ends a killed run immediately, and says that nothing was cleaned up', async () => {
    const { exit, out } = await site.nightshift('kill', id);

    expect(out).toBe(`${id} was killed. No step was in progress. Nothing was cleaned up.\n`);
    expect(exit).toBe(0);
    expect((await site.nightshift('runs')).out).toMatch(/ Killed .* Killed by /);
  });
});

describe('a run that failed', () => {
  it('exits with code 1 if a run fails, names the failed step, and allows resuming from that step', async () => {
    const failed = await site.nightshift('run', 'send-ping', '--go', '-o', 'trouble=for good');
    const [id = ''] = failed.out.split(':');

    expect(failed.exit).toBe(1);
    expect(failed.out).toContain('failed at the step "ping 2". No route to it.\n');
    expect(failed.out).toContain('nightshift resume send-ping\n');

    const resumed = await site.nightshift('resume', id, '--reason', 'a new rope');

    expect(resumed.exit).toBe(0);
    expect(site.pings()).toEqual(['ping 1', 'ping 2']);
  });
});

describe('freeze, halt and thaw', () => {
  it('a freeze pauses disruptive steps and says so, and the thaw command lets them continue', async () => {
    const frozen = await site.nightshift('freeze', '--reason', 'network works');
    const held = await site.nightshift('run', 'send-ping', '--go');
    const [id = ''] = held.out.split(':');

    expect(frozen.out).toMatch(
      /^Frozen since .* UTC by kim: network works\. Disruptive work is paused, .*thaw\nNo daemon is connected to this Redis \(/,
    );
    expect(held.out).toContain('is waiting for the end of the freeze. It was set by kim: network works.');
    expect(held.exit).toBe(3);
    expect(existsSync(join(site.dir, 'pings'))).toBe(false);

    expect((await site.nightshift('halt')).out).toMatch(
      /^Halted since .* by kim\. .* migrations in progress are aborted, /,
    );
    expect((await site.nightshift('thaw')).out).toBe(`The freeze is lifted.\n${nobody()}.\n`);
    expect((await site.nightshift('resume', id)).exit).toBe(0);
    expect(site.pings()).toEqual(['ping 1', 'ping 2']);
  });
});

it('warns about an active freeze when a run is passed to a daemon', async () => {
  await daemon();
  await site.nightshift('freeze', '--reason', 'network works');

  const { err } = await site.nightshift('run', 'send-ping', '--go');

  expect(err).toMatch(/^Frozen since .* by kim: network works\. /);
});

describe('stored data', () => {
  it('finds a run by a unique prefix of its ID', async () => {
    const id = await site.ping({ times: 11 });

    const whole = await site.nightshift('why', 'link', '3');
    const name = await site.nightshift('why', '1');
    const several = await site.nightshift('why', 'li');

    expect(whole.out).toMatch(/^Link 3: Sent\. It was number 3 of 11/);
    expect(name.out).toMatch(/^Link 1: Sent/);
    expect(several.err).toBe('"li" is ambiguous: link 1, link 10, link 11, link 2, link 3 and 6 more\n');
    expect(several.exit).toBe(2);
    expect((await site.nightshift('show', id.slice(0, -2))).exit).toBe(0);
    const second = await site.ping();
    expect((await site.nightshift('show', 'send-p')).err).toMatch(
      new RegExp(`^several run ids start with send-p: (${id} and ${second}|${second} and ${id})\n$`),
    );
    expect(await site.json('show', 'send-ping')).toMatchObject({ id: second });
  });

  it('every command prints JSON if --json is given', async () => {
    const id = await site.ping();

    expect(await site.json('runs')).toMatchObject([{ id, state: 'succeeded' }]);
    expect(await site.json('runs', '--state', 'failed')).toEqual([]);
    expect(await site.json('show', id)).toMatchObject({ id, notes: [{}, {}], steps: [{}, {}, {}, {}] });
    expect(await site.json('why', 'link', '1')).toMatchObject({ run: id, note: { verdict: 'sent' } });
    expect(await site.json('jobs')).toContainEqual(
      expect.objectContaining({ name: 'send-ping', armed: true }),
    );
    expect(await site.json('jobs', 'send-ping')).toMatchObject({
      takes: [{ name: 'times', default: 2 }, {}, {}, {}],
    });
    expect(await site.json('freeze')).toMatchObject({ mode: 'freeze', why: 'kim: no reason given' });
    expect(await site.json('halt')).toMatchObject({ mode: 'halt' });
    expect(await site.json('thaw')).toMatchObject({ mode: '' });
    expect(await site.json('cancel', id)).toEqual({ error: `${id} has already ended (succeeded)` });
    expect(await site.json('resume', id)).toMatchObject({
      error: expect.stringContaining('start a new run'),
    });
    const doubtful = await site.ping({ trouble: 'unclear' });
    expect(await site.json('decide', doubtful, '--step', 'ping 2', '--happened', 'yes')).toMatchObject({
      run: doubtful,
      state: 'queued',
    });
    expect(await site.json('kill', doubtful)).toMatchObject({ run: doubtful, state: 'cancelled' });
    const { out } = await site.nightshift('--json', 'log', id);
    expect(
      out
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).run),
    ).toContain(id);
  });

  it('prints the result even if the disk is full when the command exits', async () => {
    const id = await site.ping();
    const lock = join(site.dir, 'state/redis-mark.json.lock');
    // A folder in place of the lock file makes the write fail, as on a full disk.
    mkdirSync(lock);
    utimesSync(lock, 0, 0);

    const { exit, out, err } = await site.nightshift('--json', 'runs');
    rmdirSync(lock);

    expect(JSON.parse(out)).toMatchObject([{ id }]);
    expect(err).toMatch(/^Error while closing: .+\n$/);
    expect(exit).toBe(0);
  });

  it('exits cleanly when its output is piped to a program that stops reading early', async () => {
    const id = await site.ping({ times: 40 });

    const { child, ended } = site.start('log', id);
    child.stdout?.destroy();

    expect(await ended).toMatchObject({ exit: 0, err: '' });
  });
});
