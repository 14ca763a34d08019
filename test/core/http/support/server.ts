/** The HTTP server on a real engine and a private Redis, for tests. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { z } from 'zod';
import { type Config, readConfig } from '../../../../src/core/config/read-config.ts';
import type { Engine, EngineOptions } from '../../../../src/core/engine/engine.ts';
import type { Job } from '../../../../src/core/engine/job.ts';
import type { RequestLimits } from '../../../../src/core/http/limits.ts';
import { openServer } from '../../../../src/core/http/server.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';

interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** The parsed body if it is JSON, else `{}`. */
  readonly json: Record<string, unknown>;
}

/** Options of a request. `token` defaults to one that may operate; `null` sends none. */
export interface RequestOptions {
  readonly method?: string;
  readonly body?: unknown;
  readonly token?: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface TestServer {
  readonly testBed: TestBed;
  readonly engine: Engine;
  readonly config: Config;
  readonly url: string;
  ask(path: string, asked?: RequestOptions): Promise<Answer>;
  post(this: void, path: string, body?: unknown, headers?: RequestOptions['headers']): Promise<Answer>;
  close(): Promise<void>;
}

export const OPERATE = 'a-token-that-may-operate';
export const READ = 'a-token-that-may-read';

export const TOKENS = `tokens: [${[
  ['kim', 'operate', OPERATE],
  ['lee', 'read', READ],
]
  .map(([name, may, token]) => `{ name: ${name}, may: ${may}, sha256: "${digest(token ?? '')}" }`)
  .join(', ')}]`;

function digest(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

export interface TestServerOptions {
  readonly jobs?: Record<string, Job<z.ZodType, object>>;
  /** YAML below `http`, in addition to `listen`; default: two tokens. */
  readonly http?: string;
  /** Further top-level YAML. */
  readonly settings?: string;
  readonly limits?: Partial<RequestLimits>;
  readonly engine?: Partial<EngineOptions<object>> & { readonly clients?: object };
  /** Redis persists its data, so that it can be killed and restarted. */
  readonly durable?: boolean;
}

/**
 * On a busy machine, the real limits take a slow Redis or a slow page for an outage. On a fast one, a test that reads every
 * page exceeds a person's rate of requests. A test of a limit passes its own.
 */
export const PATIENT = { silenceMs: 60_000, answerMs: 60_000, perMinute: 1e6 };

export async function openTestServer({
  jobs = {},
  http = TOKENS,
  settings = 'dryRun: false',
  limits = {},
  engine: engineOptions = {},
  durable = false,
}: TestServerOptions = {}): Promise<TestServer> {
  const testBed = await openTestBed({ durable });
  const { engine } = await testBed.engine(jobs, engineOptions);
  const path = join(testBed.stateDir, 'nightshift.yaml');
  const listen = http.includes('listen:') ? '' : 'listen: "127.0.0.1:0", ';
  writeFileSync(path, `http: { ${listen}${http} }\n${settings}\n`);
  const config = await readConfig({ path, env: {}, cwd: testBed.stateDir, jobs });
  const say = (message: string, fields?: object): void =>
    void testBed.logged.push(`${message} ${JSON.stringify(fields ?? {})}`);
  const log = { info: say, warn: say, error: say };
  const server = await openServer({ engine, config, log, limits: { ...PATIENT, ...limits } }).catch(
    async (error: unknown) => {
      await testBed.close();
      throw error;
    },
  );

  const ask: TestServer['ask'] = async (
    path,
    { method = 'GET', body, token = OPERATE, headers = {} } = {},
  ) => {
    const answer = await fetch(`${server.url}${path}`, {
      method,
      headers: {
        ...(token === null ? {} : { authorization: `Bearer ${token}` }),
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    const text = await answer.text();
    const isJson = answer.headers.get('content-type')?.includes('json') && text !== '';
    return {
      status: answer.status,
      headers: answer.headers,
      text,
      json: isJson ? asJson(text) : {},
    };
  };
  return {
    testBed,
    engine,
    config,
    url: server.url,
    ask,
    post: (path, body, headers = {}) => ask(path, { method: 'POST', body, headers }),
    async close() {
      await server.close();
      await testBed.close();
    },
  };
}

function asJson(text: string): Record<string, unknown> {
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    return {};
  }
}
