/** The API and the console when a request runs out of time although Redis responds. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { jobOf } from '../engine/support/jobs.ts';
import { openTestServer, type TestServer } from './support/server.ts';

let testServer: TestServer;

beforeAll(async () => {
  testServer = await openTestServer({
    jobs: { quiet: jobOf(async () => {}) },
    limits: { silenceMs: 2000, answerMs: 1000 },
  });
  const never = () => new Promise<never>(() => {});
  vi.spyOn(testServer.engine.runs, 'page').mockImplementation(never);
  vi.spyOn(testServer.engine, 'create').mockImplementation(never);
});

afterAll(() => testServer.close());

describe.concurrent('a request that runs out of time while Redis responds', () => {
  it('is answered with the advice to try again', async () => {
    const { status, json } = await testServer.ask('/api/v1/runs');

    expect(status).toBe(503);
    expect(json.detail).toBe(
      "The request took longer than 1 s, although Redis is responding. The daemon's machine may be overloaded. " +
        'Try again in a moment.',
    );
  });

  it('is answered with a warning if it may still take effect', async () => {
    const { status, json } = await testServer.post('/api/v1/jobs/quiet/runs', {});

    expect(status).toBe(503);
    expect(json.detail).toContain('although Redis is responding');
    expect(json.detail).toContain('The request may still take effect');
  });

  it('gets a page that neither reports paused jobs nor reloads itself', async () => {
    const { status, text } = await testServer.ask('/runs');

    expect(status).toBe(503);
    expect(text).toContain('although Redis is responding');
    expect(text).not.toContain('All jobs are paused');
    expect(text).not.toContain('data-events=');
  });
});
