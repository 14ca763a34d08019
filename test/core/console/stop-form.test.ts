/** Stopping the commands of a run in the web console and through the API. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { EngineContext } from '../../../src/core/engine/job.ts';
import { eventually } from '../../support/engine.ts';
import { CLI, jobOf, KIM } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

/** The keys of the steps whose commands were stopped, by run. */
const stopped = new Map<string, string[]>();

function hang(ctx: EngineContext<unknown>, key: string, more: { readonly protected?: true }): Promise<void> {
  const stop = async () => {
    stopped.get(ctx.runId)!.push(key);
    return { kind: 'stopped', text: 'it was stopped' } as const;
  };
  const command = { host: 'db1', text: `${key} <all>`, stop, ...more };
  return ctx.step(key, { effect: 'once', command }, () => new Promise<void>(() => {}));
}

let server: TestServer;
let kim: ConsoleClient;
beforeAll(async () => {
  const job = jobOf(async (ctx) => {
    await Promise.allSettled([hang(ctx, 'dump', {}), hang(ctx, 'migrate', { protected: true })]);
  });
  const sweep = jobOf(async (ctx) => {
    const { name } = ctx.options;
    if (name === 'good') return;
    ctx.note({ subject: `host ${name}`, verdict: 'needs you', code: 'target-failed', why: 'no disk' });
    throw new Error('no disk');
  });
  server = await openTestServer({ jobs: { job, sweep } });
  await server.engine.start();
  kim = await ConsoleClient.signedIn(server.url, OPERATE);
});
afterAll(() => server.close());

async function start(): Promise<string> {
  const id = await server.engine.create({ ...CLI, job: 'job' });
  stopped.set(id, []);
  await eventually('both commands', async () => (await server.engine.runs.stepsUnderWay(id)).length === 2);
  return id;
}

async function awaitStops(id: string, count: number): Promise<string[]> {
  await eventually('the stop', async () => stopped.get(id)!.length >= count);
  return stopped.get(id)!.toSorted();
}

it('the console stops a protected command only if the operator chooses that', async () => {
  const id = await start();
  const form = async () => (await kim.open(`/runs/${id}`)).follow('Cancel…');

  await (await form()).press('Cancel this run', { commands: 'stop' });
  expect(await awaitStops(id, 1)).toEqual(['dump']);
  await (await form()).press('Cancel this run', { commands: 'stop-all' });
  expect(await awaitStops(id, 2)).toEqual(['dump', 'migrate']);
});

it('the console stops the commands that a killed run has left running', async () => {
  const id = await start();
  await server.engine.control.kill(id, KIM);
  const page = await kim.open(`/runs/${id}`);
  expect(page.html).not.toContain('<all>');
  await (await page.follow('Stop commands…')).press('Stop the commands', { commands: 'stop-all' });

  expect(await awaitStops(id, 2)).toEqual(['dump', 'migrate']);
});

it('the API stops a protected command only with `force`, which requires `now`', async () => {
  const id = await start();
  const cancel = (body: object) =>
    fetch(`${server.url}/api/v1/runs/${id}/cancel`, {
      method: 'POST',
      headers: { authorization: `Bearer ${OPERATE}`, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });

  expect((await cancel({ force: true })).status).toBe(422);
  await cancel({ now: true });
  expect(await awaitStops(id, 1)).toEqual(['dump']);
  await cancel({ now: true, force: true });
  expect(await awaitStops(id, 2)).toEqual(['dump', 'migrate']);
});

it('a job recovers without its failed hosts only when each of their runs has been dismissed', async () => {
  const { engine } = server;
  async function sweep(name: string): Promise<string> {
    const id = await engine.create({ ...CLI, job: 'sweep', options: { name } });
    await eventually('the end', async () => (await engine.runs.get(id))?.endedAt);
    return id;
  }
  const states = [];
  for (const id of [await sweep('a'), await sweep('b')]) {
    await sweep('good');
    states.push((await engine.health()).get('sweep')?.state);
    await (await kim.open(`/do/dismiss?run=${encodeURIComponent(id)}`)).press('Dismiss this failure', {});
  }
  await sweep('good');

  expect([...states, (await engine.health()).get('sweep')?.state]).toEqual(['failing', 'failing', 'ok']);
});
