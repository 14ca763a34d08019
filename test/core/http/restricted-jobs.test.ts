/** A restricted job, such as the ad-hoc command, needs a permission that names it. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { permissionOfGroups, permissionToStart } from '../../../src/core/http/permissions.ts';
import { codeOfTarget } from '../../../src/core/yaml-jobs/targets/target-results.ts';
import { readYamlJob, type YamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';
import { openTestServer, type TestServer } from './support/server.ts';

const JOB = 'ad-hoc-command';
const START = `/api/v1/jobs/${JOB}/runs`;
const options = { group: 'web', command: 'df -h /' };
const PERMISSIONS = {
  general: 'operate',
  named: `{ operate: [${JOB}], withinScope: false }`,
  scoped: `{ operate: [${JOB}] }`,
  both: `{ operate: ["*", ${JOB}] }`,
};

let server: TestServer;
beforeAll(async () => {
  const text = readFileSync(new URL(`../../../config/jobs/${JOB}.yaml`, import.meta.url), 'utf8');
  const other = { summary: 'Another job', options: z.object({}), run: async () => {} };
  const tokens = Object.entries(PERMISSIONS).map(
    ([name, may]) =>
      `{ name: ${name}, may: ${may}, sha256: "${createHash('sha256').update(name).digest('hex')}" }`,
  );
  server = await openTestServer({
    jobs: { [JOB]: (readYamlJob(JOB, text) as YamlJob).job, other },
    http: `tokens: [${tokens.join(', ')}]`,
    settings: `dryRun: false
jobs: { ${JOB}: { armed: true, options: { group: web } } }
webhooks: { hook: { job: ${JOB}, options: { group: web, command: uptime } } }`,
  });
});
afterAll(() => server.close());

const post = (token: string, path: string, body: object = {}) =>
  server.ask(path, { method: 'POST', token, body });

it.each([
  ['general', START, { options }, 403],
  ['general', '/api/v1/webhooks/hook', {}, 403],
  ['general', '/api/v1/jobs/other/runs', {}, 201],
  ['named', START, { options }, 201],
  ['named', START, { options: { ...options, outsideWindow: true } }, 403],
  ['named', '/api/v1/jobs/other/runs', {}, 403],
  ['both', START, { options: { ...options, outsideWindow: true } }, 201],
  ['both', '/api/v1/webhooks/hook', {}, 200],
  ['both', '/api/v1/jobs/other/runs', {}, 201],
])(
  'for a restricted job, a request that uses the token "%s" to call %s with the body %j gets status %i',
  async (token, path, body, status) => {
    expect((await post(token, path, body)).status).toBe(status);
  },
);

/** A run that has failed on one host of the group. Returns the path of the run. */
async function failedRun(group: string): Promise<string> {
  const { json } = await post('named', START, { options: { ...options, group }, go: true });
  const id = String(json.id);
  const note = {
    subject: `host ${group}01`,
    verdict: 'failed',
    code: codeOfTarget('failed'),
    why: 'exit code 1',
  };
  const redis = server.testBed.redis.connect();
  await redis.hset(`{nightshift}:run:${id}:notes`, note.subject, JSON.stringify(note));
  redis.disconnect();
  await server.engine.control.kill(id, { by: 'kim', why: 'it has failed' });
  return `/api/v1/runs/${id}`;
}

it('any operator can cancel a run of a restricted job', async () => {
  const { json } = await post('named', START, { options, go: true });

  expect((await post('general', `/api/v1/runs/${String(json.id)}/cancel`)).status).toBe(200);
});

it.each([
  ['general', 'web', 403],
  ['scoped', 'db', 403],
  ['scoped', 'web', 200],
  ['named', 'db', 200],
])(
  'a retry needs the same permission as a start: "%s" gets for the group %s status %i',
  async (token, group, status) => {
    const start = await post(token, START, { options: { ...options, group } });
    const retry = await post(token, `${await failedRun(group)}/retry`, { go: true });

    expect(retry.status).toBe(status);
    expect(start.status === 403).toBe(status === 403);
  },
);

it('a restricted job makes changes only if `go` is set, and the audit log records who ran which command', async () => {
  expect((await post('named', START, { options })).json.acting).toBe(false);
  const { json } = await post('named', START, { options, go: true });
  const { entries } = await server.engine.audit.page({
    all: false,
    matches: ({ run }) => run === json.id,
    limit: 1,
  });

  expect(json.acting).toBe(true);
  expect(entries).toMatchObject([{ by: 'named', via: 'api', why: `options: ${JSON.stringify(options)}` }]);
});

it('applies the scope of a restricted job even to a user who may operate all other jobs', () => {
  const may = permissionOfGroups(['ops', 'desk'], {
    ops: 'operate',
    desk: { operate: [JOB, 'other'], withinScope: true },
  })!;

  expect(permissionToStart(may, 'other', false)).toBe('operate');
  expect(permissionToStart(may, JOB, true)).toMatchObject({ withinScope: expect.arrayContaining([JOB]) });
});
