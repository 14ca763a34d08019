/** A YAML job's command outlives its daemon, is never started twice, and is killed on cancel. */
// @module-tag slow
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Clients } from '../../../src/context.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import { localHost } from '../../../src/core/hosts/local-host.ts';
import { readRequest } from '../../../src/simulation/job-testing/read-request.ts';
import { type DeathPoint, eventually, type TestEngine } from '../../support/engine.ts';
import { thisMachine } from '../../support/this-machine.ts';
import { openWorld, type World, workToEnd } from './support/world.ts';

const KIM = { by: 'kim', why: 'looked at it' };

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

const file = (name: string): string => join(world.dir, name);

/** A job with one step on hv1; `$1` in its shell script is the path prefix for its files. */
function jobOf(script: string, place: string, more = ''): string {
  return `summary: Try\noptions: { dir: { type: string, default: here } }\nsteps:\n  - name: act\n    ssh: [sh, -c, ${JSON.stringify(script)}, sh, ${file(place)}]\n    on: hv1\n${more}`;
}

/** A run whose first owner dies once the command has started, or at `deathAt`. Returns the second owner. */
async function takenOver(
  place: string,
  text: string,
  {
    deathAt,
    clients,
    later,
  }: { later?: Partial<Clients>; deathAt?: (point: DeathPoint) => boolean; clients?: Partial<Clients> } = {},
): Promise<{ engine: TestEngine<Clients>['engine']; id: string; ended: Promise<RunRecord> }> {
  const home = { place, takeoverMs: 1500, ...(clients && { clients }) };
  const first = await world.process({ job: text }, { ...home, ...(deathAt && { deathAt }) });
  const second = await world.process({ job: text }, { ...home, clients: { ...clients, ...later } });
  const id = await first.engine.create({ job: 'job', options: {}, trigger: { kind: 'cli' }, acting: true });
  void first.engine.work(id);
  if (deathAt === undefined) {
    await eventually('the command to start', async () => existsSync(file(`${place}.begun`)));
    first.die();
  }
  await first.died;
  const ended = workToEnd(second.engine, id);
  await eventually('the second owner', async () => (await second.engine.runs.get(id))?.claims === 2);
  return { engine: second.engine, id, ended };
}

const SLOW =
  'echo x >>$1.begun; echo out; echo err >&2; until [ -e $1.go ]; do sleep 0.05; done; echo done; echo x >>$1.done';

describe('a command that is running when its daemon dies', () => {
  it.each([
    ['once', ''],
    ['idempotent', ''],
    ['verify', '    verify: { ssh: ["false"] }\n'],
  ])(
    'after a daemon dies, the next daemon waits for the running command instead of starting it again: %s',
    async (effect, more) => {
      const expected = '    expect: { stdout: "out\\ndone", stderr: err }\n';
      const run = await takenOver(effect, jobOf(SLOW, effect, `    effect: ${effect}\n${more}${expected}`));
      writeFileSync(file(`${effect}.go`), '');

      expect(await run.ended).toMatchObject({ state: 'succeeded' });
      expect(world.lines(`${effect}.begun`)).toEqual(['x']);
      expect(world.lines(`${effect}.done`)).toEqual(['x']);
      const log = run.engine.logs.read(run.id, 0, 100_000).text.toString('utf8');
      for (const word of ['out', 'err', 'done'])
        expect(log.match(new RegExp(`"message":"${word}","stream"`, 'g'))).toHaveLength(1);
    },
  );

  it('after a daemon dies, the next daemon waits for a read-only command that is still running', async () => {
    const script = SLOW.replace('until', 'until [ -e $1.more ]; do sleep 0.05; done; echo more; until');
    const { engine, id, ended } = await takenOver('read', jobOf(script, 'read', '    effect: read\n'));
    writeFileSync(file('read.more'), '');
    await eventually('the second owner to follow it', async () =>
      engine.logs
        .read(id, 0, 100_000)
        .text.toString('utf8')
        .split('\n')
        .some((line) => line.includes('"message":"more"') && /"(try|attempt)":2/.test(line)),
    );
    writeFileSync(file('read.go'), '');

    expect(await ended).toMatchObject({ state: 'succeeded' });
    expect(world.lines('read.begun')).toEqual(['x']);
    const log = engine.logs.read(id, 0, 100_000).text.toString();
    expect(log.match(/"message":"out"/g)).toHaveLength(1);
  });

  /** Sends each request as version 0.9.0 did, with the program of that version. */
  function withEarlierProgram(host: Host): Host {
    const program = readFileSync(new URL('../../samples/detached-0.9.0.txt', import.meta.url), 'utf8');
    return {
      run(argv, options) {
        const { words, input } = readRequest(argv, options.input)!;
        return host.run(['sh', '-c', program, 'nightshift', ...(input ? words.with(3, 'input') : words)], {
          ...options,
          input: input ? `${input}\n# nightshift: end of input` : undefined,
        });
      },
    };
  }

  it.each([
    ['finishes', 'succeeded', ['x']],
    ['stops', 'cancelled', []],
  ])(
    'after an upgrade, the next daemon %s a command that version 0.9.0 has started',
    async (place, state, done) => {
      const host = thisMachine({ HOME: world.dir });
      const text = jobOf(
        SLOW,
        place,
        '    env: { A: b }\n    expect: { stdout: "out\\ndone", stderr: err }\n',
      );
      const { engine, id, ended } = await takenOver(place, text, {
        clients: { host: () => withEarlierProgram(host) },
        later: { host: () => host },
      });
      if (state === 'cancelled') await engine.control.cancel(id, { ...KIM, now: true });
      else writeFileSync(file(`${place}.go`), '');

      expect(await ended).toMatchObject({ state });
      expect([world.lines(`${place}.begun`), world.lines(`${place}.done`)]).toEqual([['x'], done]);
    },
  );

  it('names the record of a script as version 0.9.0 did', async () => {
    const HOME = file('named');
    const text =
      'summary: Try\noptions: { dir: { type: string } }\nsteps: [{ name: act, script: "true", args: [a], on: hv1 }]';
    const { id } = await world.run(text, { place: 'named', clients: { host: () => thisMachine({ HOME }) } });

    expect(readdirSync(join(HOME, '.nightshift'))).toContain(`${id}%2Fact.c9ccd4b3`);
  });

  const onMachine = (machine: string, secret: string): Partial<Clients> => ({
    local: {
      machine,
      host: localHost({ cwd: world.dir, env: { PATH: process.env.PATH, HOME: file(machine) } }),
    },
    secret: async () => secret,
  });
  const scriptJob = (place: string, local: boolean): string => `
summary: Try
steps:
  - name: act
    script: { text: '${SLOW}; echo "$TOKEN"', local: ${local} }
    args: [${file(place)}]
    env: { TOKEN: "{{ secrets.token }}" }
    effect: idempotent
    ${local ? '' : 'on: hv1'}
  - { local: [tee, ${place}.output], stdin: "{{ steps.act.stdout }}" }`;

  it.each([false, true])(
    'masks a secret in the output even if the secret was rotated in the meantime (local: %s)',
    async (local) => {
      const place = `script-${local}`;
      const { ended } = await takenOver(place, scriptJob(place, local), {
        clients: onMachine('a', 'old-token'),
        later: onMachine('a', 'new-token'),
      });
      writeFileSync(file(`${place}.go`), '');

      expect(await ended).toMatchObject({ state: 'succeeded' });
      expect(world.lines(`${place}.begun`)).toEqual(['x']);
      expect(world.lines(`${place}.output`)).toEqual(['out', 'done', '[secret]']);
    },
  );

  it('continues a local command only on the machine where it was started', async () => {
    const [text, clients] = [scriptJob('moved', true), onMachine('a', 'token')];
    const { id, ended } = await takenOver('moved', text, { clients, later: onMachine('b', 'token') });
    expect((await ended).waiting?.for).toContain('The step started on a and may still be running');

    writeFileSync(file('moved.go'), '');
    const { engine } = await world.process({ job: text }, { place: 'moved', clients });
    await engine.control.resume(id, KIM);
    expect(await workToEnd(engine, id)).toMatchObject({ state: 'succeeded' });
    expect(world.lines('moved.begun')).toEqual(['x']);
  });

  it.each(['once', 'idempotent'])(
    "starts a step's command if the previous daemon died before starting it: %s",
    async (effect) => {
      const place = `never-${effect}`;
      const { ended } = await takenOver(place, jobOf('echo x >>$1.begun', place, `    effect: ${effect}\n`), {
        deathAt: ({ when, script, key }) => when === 'after' && script === 'begin-step' && key === 'act',
      });

      expect(await ended).toMatchObject({ state: 'succeeded' });
      expect(world.lines(`${place}.begun`)).toEqual(['x']);
    },
  );

  it.each(['once', 'idempotent'])(
    'fails the step if the command failed while no daemon was running: %s',
    async (effect) => {
      const place = `failed-${effect}`;
      const { ended } = await takenOver(
        place,
        jobOf('echo x >>$1.begun; echo disk full >&2; exit 3', place, `    effect: ${effect}\n`),
        {
          deathAt: ({ when, script, key }) => when === 'before' && script === 'finish-step' && key === 'act',
        },
      );

      expect(await ended).toMatchObject({ state: 'failed', error: 'exit code 3: disk full' });
      expect(world.lines(`${place}.begun`)).toEqual(['x']);
    },
  );

  it("when a run is cancelled, kills a command that outlived its daemon, including the command's child processes", async () => {
    const script = 'sleep 600 & echo $! >$1.child; echo $$ >$1.begun; sleep 600';
    const { engine, id, ended } = await takenOver('left', jobOf(script, 'left', '    effect: idempotent\n'));

    await engine.control.cancel(id, KIM);

    expect((await ended).state).toBe('cancelled');
    expect([isAlive('left.begun'), isAlive('left.child')]).toEqual([false, false]);
  });
});

/** Whether the process whose id is in the file is running. */
function isAlive(name: string): boolean {
  const pid = readFileSync(file(name), 'utf8').trim();
  try {
    return !/^\d+ \(.*\) Z/s.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

async function begin(place: string, text: string, clients: Partial<Clients> = {}) {
  const { engine } = await world.process({ job: text }, { place, clients });
  const id = await engine.create({ job: 'job', options: {}, trigger: { kind: 'cli' }, acting: true });
  return { engine, id, ended: workToEnd(engine, id) };
}

describe('the command of a step', () => {
  it("kills a step's command and its child processes when the run is cancelled", async () => {
    const script = 'sleep 600 & echo $! >$1.child; echo $$ >$1.begun; sleep 600';
    const { engine, id, ended } = await begin(
      'cancelled',
      jobOf(script, 'cancelled', '    effect: idempotent\n'),
    );
    await eventually('the command to start', async () => existsSync(file('cancelled.begun')));

    await engine.control.cancel(id, KIM);

    expect((await ended).state).toBe('cancelled');
    expect([isAlive('cancelled.begun'), isAlive('cancelled.child')]).toEqual([false, false]);
  });

  it("kills a step's command when all work is halted, and starts it again when the halt is lifted", async () => {
    const script = 'echo x >>$1.begun; [ -e $1.go ] || sleep 600';
    const { engine, id, ended } = await begin('halted', jobOf(script, 'halted', '    effect: idempotent\n'));
    await eventually('the command to start', async () => existsSync(file('halted.begun')));

    await engine.control.setMode('halt', KIM);
    await eventually('the halt', async () => (await engine.runs.get(id))?.state === 'waiting');
    writeFileSync(file('halted.go'), '');
    await engine.control.setMode('', KIM);

    expect((await ended).state).toBe('succeeded');
    expect(world.lines('halted.begun')).toEqual(['x', 'x']);
  });

  it('kills a command that times out, and then asks an operator a question that names the command, host and start time', async () => {
    const run = await world.run(jobOf('echo $$ >$1.begun; sleep 600', 'late', '    timeout: 2s\n'), {
      place: 'late',
      options: {},
    });

    expect(run.state).toBe('needs-decision');
    expect(run.steps.find(({ key }) => key === 'act')?.why).toMatch(
      /^`sh -c 'echo \$\$ >\$1.begun; sleep 600' sh \S+` on hv1, started \w{3} \d+ \w{3} \d{4} \d\d:\d\d UTC, was stopped before it had finished \(its timeout is 2 s\)\. The command is no longer running/,
    );
    expect(isAlive('late.begun')).toBe(false);
  });

  it('runs the command with the same umask as a plain SSH session, and with no extra open files', async () => {
    const run = await world.run(jobOf('umask >$1.umask; ls /proc/self/fd >$1.fds', 'plainly'), {
      place: 'plainly',
    });

    expect(run.state).toBe('succeeded');
    expect(world.lines('plainly.umask')).toEqual([process.umask().toString(8).padStart(4, '0')]);
    expect(world.lines('plainly.fds')).toEqual(['0', '1', '2', '3']);
  });
});

describe('a command on a host without flock', () => {
  /** A host with only a few programs. */
  function appliance(): Partial<Clients> {
    const bin = file('bin');
    if (!existsSync(bin)) {
      mkdirSync(bin);
      for (const name of ['sh', 'sleep', 'cat']) symlinkSync(`/bin/${name}`, join(bin, name));
    }
    const host = thisMachine({ HOME: world.dir, PATH: bin });
    return { host: () => host };
  }

  it('runs a command directly over the SSH connection if the host has no flock', async () => {
    const text = jobOf('echo x >>$1.begun; echo hello', 'appliance', '    expect: { stdout: hello }\n');
    const run = await world.run(text, { place: 'appliance', clients: appliance() });

    expect(run.state).toBe('succeeded');
    expect(world.lines('appliance.begun')).toEqual(['x']);
  });

  it('if the daemon dies during a command on a host without flock, asks an operator and explains how to check whether the command is still running', async () => {
    const text = jobOf(
      'echo x >>$1.begun; sleep 3',
      'unseen',
      '    effect: verify\n    verify: { ssh: [sh, -c, exit 1] }\n',
    );
    const { ended } = await takenOver('unseen', text, { clients: appliance() });

    const run = await ended;
    expect(run.state).toBe('needs-decision');
    expect(run.waiting?.for).toContain('on hv1, started ');
    expect(run.waiting?.for).toContain(
      "The command may still be running. To check, run `ssh hv1 ps -eo pid,etime,args | grep -F -- 'sh -c echo x >>$1.begun; sleep 3",
    );
    expect(world.lines('unseen.begun')).toEqual(['x']);
  });
});

describe('a command that its host could not record, although the host can record others by now', () => {
  /** The command removes the obstacle itself, as one that frees a full disk does. */
  const MAKES_ROOM = 'rm -f ~/.nightshift; echo x >>$1.begun; [ -e $1.go ] || sleep 3';

  function obstructedHost(place: string): Partial<Clients> {
    const home = file(`${place}.home`);
    mkdirSync(home);
    writeFileSync(join(home, '.nightshift'), '');
    const host = thisMachine({ HOME: home });
    return { host: () => host };
  }

  it.each([
    ['once', ''],
    ['verify', '    verify: { ssh: ["false"] }\n'],
  ])(
    'is not repeated after its daemon has died, and an operator is asked: %s',
    { tags: 'quick' },
    async (effect, more) => {
      const place = `unrecorded-${effect}`;
      const text = jobOf(MAKES_ROOM, place, `    effect: ${effect}\n${more}`);
      const { ended } = await takenOver(place, text, { clients: obstructedHost(place) });

      expect((await ended).state).toBe('needs-decision');
      expect(world.lines(`${place}.begun`)).toEqual(['x']);
    },
  );

  it('is run again when the operator decides that it had no effect', async () => {
    const place = 'unrecorded-again';
    const { engine, id, ended } = await takenOver(place, jobOf(MAKES_ROOM, place), {
      clients: obstructedHost(place),
    });
    await ended;
    writeFileSync(file(`${place}.go`), '');

    await engine.control.decide(id, { step: 'act', happened: 'no', ...KIM });

    expect((await workToEnd(engine, id)).state).toBe('succeeded');
    expect(world.lines(`${place}.begun`)).toEqual(['x', 'x']);
  });

  it('is not called "not started" when the run is cancelled', async () => {
    const place = 'unrecorded-cancelled';
    const text = jobOf(MAKES_ROOM, place, '    effect: idempotent\n');
    const { engine, id, ended } = await begin(place, text, obstructedHost(place));
    await eventually('the command to start', async () => existsSync(file(`${place}.begun`)));

    await engine.control.cancel(id, KIM);

    expect((await ended).steps.find(({ key }) => key === 'act')?.state).toBe('unknown');
  });
});
