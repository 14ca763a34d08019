/** Invalid requests get problem documents, and internal errors reveal no details to the client. */
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROBLEM_TYPE, ProblemBody } from '../../../src/core/http/problem.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, type RequestOptions, type TestServer } from './support/server.ts';

let testServer: TestServer;

beforeAll(async () => {
  testServer = await openTestServer({ jobs: { quiet: jobOf(async () => {}) }, limits: { requestMs: 300 } });
});

afterAll(() => testServer.close());

const RUNS = '/api/v1/jobs/quiet/runs';
const AUTH = `Authorization: Bearer ${OPERATE}\r\n`;

/** Everything that the server responds to these bytes until it closes the connection. */
async function responseTo(bytes: string | Buffer): Promise<string> {
  const { hostname, port } = new URL(testServer.url);
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), hostname, () => socket.write(bytes));
    let text = '';
    socket.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
    });
    socket.on('close', () => resolve(text)).on('error', reject);
  });
}

describe('an invalid request', () => {
  it.each<[string, string, RequestOptions, number, string]>([
    ['an unknown path', '/api/v1/nothing', {}, 404, 'not-found'],
    ['an invalid path', '/%zz', {}, 400, 'unreadable-request'],
    ['an unsupported method', RUNS, { method: 'PUT' }, 405, 'method-not-allowed'],
    ['an unknown method', '/api/v1/runs', { method: 'PROPFIND' }, 404, 'not-found'],
    ['a truncated body', RUNS, { method: 'POST', body: '{"go":' }, 400, 'unreadable-request'],
    ['an empty body with a content type', RUNS, { method: 'POST', body: '' }, 400, 'unreadable-request'],
    [
      'a prototype',
      RUNS,
      { method: 'POST', body: '{"options":{"__proto__":{"a":1}}}' },
      400,
      'unreadable-request',
    ],
    ['a deeply nested body', RUNS, { method: 'POST', body: '['.repeat(100_000) }, 400, 'unreadable-request'],
    [
      'a deeply nested body that is valid JSON',
      RUNS,
      { method: 'POST', body: `${'['.repeat(99_999)}${']'.repeat(99_999)}` },
      400,
      'unreadable-request',
    ],
    [
      'an unpaired surrogate',
      RUNS,
      { method: 'POST', body: '{"options":{"name":"\\ud83d"}}' },
      400,
      'unreadable-request',
    ],
    ['a large body', RUNS, { method: 'POST', body: { why: 'x'.repeat(256 * 1024) } }, 413, 'body-too-large'],
    [
      'another content type',
      RUNS,
      { method: 'POST', body: 'go=true', headers: { 'content-type': 'application/x-www-form-urlencoded' } },
      415,
      'body-not-json',
    ],
    [
      'plain text',
      RUNS,
      { method: 'POST', body: '{}', headers: { 'content-type': 'text/plain' } },
      415,
      'body-not-json',
    ],
  ])(
    'responds to an invalid request with a Problem Details document: %s',
    async (_, path, asked, status, kind) => {
      const answer = await testServer.ask(path, asked);

      expect(answer.status).toBe(status);
      expect(answer.headers.get('content-type')).toContain(PROBLEM_TYPE);
      expect(ProblemBody.strict().parse(answer.json)).toMatchObject({
        type: `urn:nightshift:problem:${kind}`,
        status,
      });
      expect(answer.json.detail).toMatch(/^[A-Z/"].*\.$/);
      expect(answer.text).not.toMatch(/FST_ERR|node_modules|\bat .*:\d+:\d+/);
    },
  );

  it('lists the supported methods in the response to a request with the wrong method', async () => {
    const jobs = await testServer.ask('/api/v1/jobs', { method: 'DELETE' });
    const freeze = await testServer.ask('/api/v1/freeze');

    expect(jobs.headers.get('allow')).toBe('GET, HEAD');
    expect(jobs.json.detail).toBe('DELETE is not supported here; use GET, HEAD.');
    expect(freeze.headers.get('allow')).toBe('POST');
  });

  it.each<[string, string | Buffer, number, string]>([
    [
      'a body that arrives too slowly',
      `POST ${RUNS} HTTP/1.1\r\nHost: x\r\n${AUTH}Content-Type: application/json\r\nContent-Length: 10\r\n\r\n{`,
      408,
      'request-too-slow',
    ],
    ['headers that never end', 'GET /healthz HTTP/1.1\r\nHost: x\r\n', 408, 'request-too-slow'],
    [
      'headers that are too large',
      `GET /healthz HTTP/1.1\r\nHost: x\r\nX-Long: ${'x'.repeat(20_000)}\r\n\r\n`,
      431,
      'headers-too-large',
    ],
    ['not HTTP', 'hello\r\n\r\n', 400, 'unreadable-request'],
    ['TLS', Buffer.from('160301020001000001fc0303', 'hex'), 400, 'unreadable-request'],
    [
      'two contradicting lengths',
      `POST ${RUNS} HTTP/1.1\r\nHost: x\r\n${AUTH}Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
      400,
      'unreadable-request',
    ],
  ])(
    'responds to an unparseable request with a Problem Details document: %s',
    async (_, bytes, status, kind) => {
      const answer = await responseTo(bytes);
      const [head = '', body = ''] = answer.split('\r\n\r\n');

      expect(head).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
      expect(head).toContain(`Content-Type: ${PROBLEM_TYPE}`);
      expect(ProblemBody.strict().parse(JSON.parse(body))).toMatchObject({
        type: `urn:nightshift:problem:${kind}`,
        status,
      });
    },
  );

  it('logs the details of an internal error, and does not send them to the client', async () => {
    const redis = testServer.testBed.redis.connect();
    await redis.hset('{nightshift}:run:quiet~bad', { state: 'succeeded', job: 'quiet', options: 'no JSON' });
    redis.disconnect();

    const { status, json } = await testServer.ask('/api/v1/runs/quiet~bad');

    const id = String(json.instance).replace('urn:nightshift:request:', '');
    expect(status).toBe(500);
    expect(json).toEqual({
      type: 'urn:nightshift:problem:internal',
      title: 'Internal error',
      status: 500,
      detail: `See the daemon log for request ${id}.`,
      instance: `urn:nightshift:request:${id}`,
    });
    expect(testServer.testBed.logged.filter((line) => line.includes('HTTP request failed'))).toEqual([
      expect.stringContaining(`"request":"${id}"`),
    ]);
  });
});
