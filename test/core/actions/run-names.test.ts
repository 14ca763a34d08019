/** Which run a name stands for, and which names the suggested commands use. */
// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { PermanentError } from '../../../src/common/errors.ts';
import { nameRuns } from '../../../src/core/actions/name-runs.ts';
import { findRun } from '../../../src/core/actions/run-names.ts';
import runNames from '../../../src/modules/hypervisors/actions/run-names.ts';
import { Verdict } from '../../../src/modules/hypervisors/names/verdict.ts';
import { REBOOTS } from '../../../src/modules/hypervisors/tables/reboots.ts';
import { SERVER_LISTS } from '../../../src/modules/hypervisors/tables/servers.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { openTestServer, type TestServer } from '../http/support/server.ts';

type End = 'succeeds' | 'fails' | 'asks';

const options = z.object({
  end: z.string(),
  hypervisor: z.string().optional(),
  key: z.string().default('go'),
});
const work = {
  ...jobOf(async (ctx) => {
    const { end, key } = ctx.options as z.output<typeof options>;
    if (end === 'asks') await ctx.approval(key, { question: 'Go?', withinMs: 3_600_000, otherwise: 'no' });
    await ctx.step('work', { effect: 'idempotent' }, async () => {
      if (end === 'fails') throw new PermanentError('broken');
    });
  }),
  options,
};
const night = {
  ...jobOf(async (ctx) => {
    for (const [name, end] of Object.entries(ctx.options as Record<string, End>))
      await ctx.start(name, 'reboot-hypervisor', { end, hypervisor: name.split(' ')[0]! });
  }),
  options: z.record(z.string(), z.string()),
};

let server: TestServer;
beforeEach(async () => {
  server = await openTestServer({
    jobs: { night, backup: work, 'reboot-hypervisor': work, 'drain-hypervisor': work },
  });
});
afterEach(() => server.close());

async function play(job: string, given: Record<string, string>, acting = true): Promise<string> {
  const id = await server.engine.create({ job, options: given, trigger: { kind: 'cli' }, acting });
  await server.engine.workRunTree(id);
  return id;
}

it('a hypervisor stands for the only one of its runs that fits the action', async () => {
  const id = await play('night', { 'hv04.example.org': 'fails', hv05: 'fails' });
  const drain = await play('drain-hypervisor', { hypervisor: 'hv05', end: 'asks' });

  expect(await findRun(server.engine, 'hv04', 'resume')).toBe(`${id}~hv04.example.org`);
  expect(await findRun(server.engine, 'hv05', 'cancel')).toBe(drain);
  expect(await findRun(server.engine, 'hv05', 'read')).toBe(drain);
});

it.for(['hv04 again', 'hv04 wait', 'hv04.example.org with room 1 again'])(
  'a hypervisor stands for its later try "%s", which also keeps its own name',
  async (key) => {
    const id = await play('night', { hv04: 'succeeds', [key]: 'fails', 'hv04-b': 'fails' });
    const ownName = key.replaceAll(' ', '-');

    for (const name of ['hv04', ownName])
      expect(await findRun(server.engine, name, 'resume')).toBe(`${id}~${ownName}`);
  },
);

it('resumes the run that has left a hypervisor failed, whatever its job and whatever has run since', async () => {
  await play('night', { hv04: 'fails' });
  const run = await play('backup', { end: 'fails' });
  await play('backup', { end: 'succeeds' });
  const value = {
    at: 0,
    verdict: Verdict.failed,
    why: 'broken',
    kernel: '6.1.0-28',
    run,
    took: [],
  };
  await server.engine.control.setRow(
    { table: REBOOTS, key: 'hv04.example.org', value },
    { by: 'kim', why: '' },
  );

  expect(await findRun(server.engine, 'hv04', 'resume')).toBe(run);
});

it('does not suggest another hypervisor for an answer that no run is waiting for', async () => {
  await play('night', { hv06: 'asks' });

  await expect(findRun(server.engine, 'hv07', 'read')).rejects.toThrow('Did you mean hv06?');
  await expect(findRun(server.engine, 'hv07', 'answer', 'gpu-a')).rejects.toThrow(
    /^Nothing was changed, because no run is waiting for an answer about hv07\. .* nightshift status$/,
  );
});

it('a job stands for the run that has started, and not for one that is planned for later', async () => {
  const { engine } = server;
  const running = await play('backup', { end: 'asks' });
  const startsAt = new Date(Date.now() + 86_400_000);
  const plan = (job: string) =>
    engine.create({ job, options: { end: 'succeeds' }, trigger: { kind: 'cli' }, acting: true, startsAt });
  const planned = await plan('backup');
  expect([await findRun(engine, 'backup', 'read'), await findRun(engine, 'backup', 'cancel')]).toEqual([
    running,
    running,
  ]);

  await engine.control.approve(running, { key: 'go', answer: 'yes', by: 'kim', why: '' });
  await engine.workRunTree(running);

  await expect(findRun(engine, 'backup', 'cancel')).rejects.toThrow(planned);
  expect(await plan('drain-hypervisor')).toBe(await findRun(engine, 'drain-hypervisor', 'cancel'));
});

it('a job stands for its failed run, even after a dry run', async () => {
  const failed = await play('backup', { end: 'fails' });
  const dryRun = await play('backup', { end: 'succeeds' }, false);

  expect(await findRun(server.engine, 'backup', 'resume')).toBe(failed);
  expect(await findRun(server.engine, 'backup', 'retry')).toBe(failed);
  expect(await findRun(server.engine, 'backup', 'read')).toBe(dryRun);
});

it('lists the candidates if several runs fit, and suggests their ids', async () => {
  const ids = [await play('backup', { end: 'fails' }), await play('backup', { end: 'fails' })];
  const actions = ids.map((id) => ({ label: 'Resume', command: `nightshift resume ${id}` }));

  await expect(findRun(server.engine, 'backup', 'resume')).rejects.toThrow(
    new RegExp(`Nothing was changed.*\n {2}${ids[1]} {2}failed\n {2}${ids[0]} {2}failed$`),
  );
  expect(await Promise.all(actions.map(nameRuns(server.engine).inAction))).toEqual(actions);
});

it('never resumes an old failure by name once the same hypervisor has been rebooted', async () => {
  const first = await play('night', { hv04: 'fails', hv05: 'fails' });
  await play('night', { hv04: 'succeeds' });

  await expect(findRun(server.engine, 'hv04', 'resume')).rejects.toThrow(`${first}~hv04`);
  expect(await findRun(server.engine, 'hv05', 'resume')).toBe(`${first}~hv05`);
  const third = await play('night', { hv04: 'fails' });
  expect(await findRun(server.engine, 'hv04', 'resume')).toBe(`${third}~hv04`);
});

it('an answer goes to the run that asks that question', async () => {
  const first = await play('backup', { end: 'asks', key: 'a' });
  await play('backup', { end: 'asks', key: 'b' });

  expect(await findRun(server.engine, 'backup', 'answer', 'a')).toBe(first);
  await expect(findRun(server.engine, 'backup', 'answer', 'c')).rejects.toThrow('could mean 2 runs');
});

it('suggests a similar name', async () => {
  await play('backup', { end: 'succeeds' });

  await expect(findRun(server.engine, 'bakup', 'cancel')).rejects.toThrow('Did you mean backup?');
});

it('a suggested command gets a name only if that name finds the same run', async () => {
  const failed = await play('backup', { end: 'fails' });
  await play('backup', { end: 'succeeds' }, false);

  const reportWith = (...commands: string[]) => {
    const actions = commands.map((command) => ({ label: 'Run', command }));
    return { headline: `${failed} failed.`, sections: [{ key: 'next', items: [{ text: '', actions }] }] };
  };
  const stored = reportWith(`nightshift resume ${failed} --reason 'x'`, `nightshift show ${failed}`);

  expect(await nameRuns(server.engine).inReport(stored)).toEqual(
    reportWith("nightshift resume backup --reason 'x'", `nightshift show ${failed}`),
  );
});

it('also names the run in a command that is part of a sentence', async () => {
  const id = `${await play('night', { hv07: 'fails' })}~hv07`;
  const reportAbout = (run: string) => {
    const text = `${id} failed. Read \`nightshift log -f ${run}\`, and then run nightshift resume ${run}.`;
    return { headline: text, sections: [{ key: 'next', text, items: [{ text: [text] }] }] };
  };

  expect(await nameRuns(server.engine).inReport(reportAbout(id))).toEqual(reportAbout('hv07'));
});

describe('the answer of an owner', () => {
  const servers = [
    ['id-1', 'gpu-a'],
    ['id-2', 'twin'],
    ['id-3', 'twin'],
    ['id-4', 'id-1'],
  ].map(([id = '', name = '']) => ({ id, name, projectId: 'p', status: 'ACTIVE', ramMb: 1024, vcpus: 1 }));

  it('is recorded under the name or the id of the server, and refused for an unknown or a shared name', async () => {
    const { engine } = server;
    const [run] = await engine.runs.briefs([`${await play('night', { hv23: 'asks' })}~hv23`]);
    await engine.control.setRow({ table: SERVER_LISTS, key: 'hv23', value: servers }, { by: 'kim', why: '' });
    const keyOf = async (typed: string) => (await runNames.findQuestion(engine, run!, typed))?.key ?? typed;

    for (const typed of ['gpu-a', 'stop gpu-a', 'id-1', 'stop id-1'])
      expect(await keyOf(typed)).toBe('stop id-1');
    expect(await keyOf('stop id-9')).toBe('stop id-9');
    await expect(keyOf('twin')).rejects.toThrow(/id-2\n.*id-3/);
    await expect(keyOf('gpu-b')).rejects.toThrow('no server called gpu-b');
  });
});
