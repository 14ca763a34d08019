/** The OpenAPI document is valid, and complete enough for a generated client to start a run. */
import SwaggerParser from '@apidevtools/swagger-parser';
import { OpenAPIClientAxios } from 'openapi-client-axios';
import type { OpenAPIV3_1 } from 'openapi-types';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/engine.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, READ, type TestServer } from './support/server.ts';

let testServer: TestServer;
let document: OpenAPIV3_1.Document;

beforeAll(async () => {
  testServer = await openTestServer({
    jobs: {
      greets: jobOf(async (ctx) => {
        ctx.log.info(`hello ${ctx.options.name}`);
        await ctx.step('greet', { effect: 'read' }, async () => 'hello');
      }),
    },
  });
  await testServer.engine.start();
  document = (await testServer.ask('/api/openapi.json', { token: READ }))
    .json as unknown as OpenAPIV3_1.Document;
});

afterAll(() => testServer.close());

describe('the OpenAPI document', () => {
  it('the OpenAPI document is valid', async () => {
    // oxlint-disable-next-line import/no-named-as-default-member -- Node finds no named exports in this package
    const validated = await SwaggerParser.validate(structuredClone(document));

    expect(validated.info.title).toBe('Nightshift');
  });

  it('the OpenAPI document lists each operation once, with a summary and error responses', () => {
    const operations = Object.values(document.paths ?? {}).flatMap((path) =>
      Object.values(path as Record<string, OpenAPIV3_1.OperationObject>),
    );
    const ids = operations.map(({ operationId = '' }) => operationId);

    expect(ids).toContain('startRun');
    expect(ids).toEqual([...new Set(ids)]);
    for (const id of ids) expect(id).toMatch(/^[a-z][A-Za-z]+$/);
    for (const { operationId, summary, responses } of operations) {
      expect(summary).toMatch(/^[A-Z][^.]+[^.]$/);
      if (operationId !== 'health') expect(Object.keys(responses ?? {})).toContain('default');
    }
  });

  it('the OpenAPI document contains no unused schemas', () => {
    const text = JSON.stringify(document);

    for (const name of Object.keys(document.components?.schemas ?? {})) {
      expect(text).toContain(`"#/components/schemas/${name}"`);
    }
  });

  it('a client generated from the OpenAPI document can start a run and read its log', async () => {
    const api = new OpenAPIClientAxios({
      definition: document,
      withServer: { url: testServer.url },
      axiosConfigDefaults: { headers: { authorization: `Bearer ${OPERATE}` }, validateStatus: () => true },
    });
    const client = await api.init();

    const jobs = await client.listJobs?.();
    const started = await client.startRun?.(
      { job: 'greets', 'idempotency-key': 'k1' },
      { options: { name: 'kim' } },
    );
    const again = await client.startRun?.(
      { job: 'greets', 'idempotency-key': 'k1' },
      { options: { name: 'kim' } },
    );
    const id = String(started?.data.id);
    const ended = await eventually('the run to end', async () => {
      const run = await client.getRun?.({ id });
      return run?.data.state === 'succeeded' && run;
    });
    const log = await client.getRunLog?.({ id });
    const runs = await client.listRuns?.({ job: 'greets', limit: 5 });
    const late = await client.cancelRun?.({ id }, { why: 'too late' });

    expect(jobs?.data.jobs[0].name).toBe('greets');
    expect([started?.status, again?.status]).toEqual([201, 200]);
    expect(again?.data.id).toBe(id);
    expect(ended.data.steps).toMatchObject([{ key: 'greet', state: 'done' }]);
    expect(log?.data.message ?? log?.data).toContain('hello kim');
    expect(runs?.data.runs.map((run: { id: string }) => run.id)).toEqual([id]);
    expect(late?.status).toBe(409);
  });
});
