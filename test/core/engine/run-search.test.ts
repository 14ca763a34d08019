/** Runs are found by their hosts, by who has started them, and by their options. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import type { Job } from '../../../src/core/engine/job.ts';
import type { RunSearch } from '../../../src/core/engine/runs/run-search.ts';
import { eventually } from '../../support/engine.ts';
import { ConsoleClient } from '../console/support/client.ts';
import { openTestServer, READ, type TestServer } from '../http/support/server.ts';

const Options = z.strictObject({
  hosts: z.array(z.string()),
  env: z.string().default('prod'),
  motto: z.string().optional(),
});
const finishing = Promise.withResolvers<void>();
const deploy: Job<typeof Options> = {
  summary: 'Deploys',
  options: Options,
  async run(ctx) {
    for (const host of ctx.options.hosts) {
      await ctx.step(`check ${host}`, { effect: 'read', target: host }, async () => {
        if (host === 'slow1') await finishing.promise;
      });
      ctx.note({ subject: `host ${host}`, verdict: 'done', why: 'checked' });
    }
  },
};

const RUNS = {
  first: {
    by: 'kim',
    options: { hosts: ['web1.example.org', 'web10'] },
    own: { hosts: 'web1.example.org,web10' },
  },
  second: {
    by: 'Lee',
    options: { hosts: ['web10'], env: 'test', motto: 'a b' },
    own: { env: 'test', motto: 'a b' },
  },
  secret: { by: 'kim', options: { hosts: [], motto: 'hunter22' }, own: { motto: '[secret]' } },
  running: { by: 'sam', options: { hosts: ['slow1'], env: 'dev' }, own: { env: 'dev' } },
};

let server: TestServer;
beforeAll(async () => {
  server = await openTestServer({ jobs: { deploy } });
  const { engine } = server;
  await engine.start();
  for (const [name, { by, options, own }] of Object.entries(RUNS)) {
    const id = `deploy~${name}`;
    await engine.create({
      id,
      job: 'deploy',
      options,
      ownOptions: own,
      trigger: { kind: 'cli', by },
      acting: true,
    });
    await eventually(id, async () =>
      name === 'running'
        ? (await engine.runs.journal(id)).length > 0
        : (await engine.runs.state(id)) === 'succeeded',
    );
  }
});
afterAll(async () => {
  finishing.resolve();
  await server.close();
});

const namesIn = (text: string) => [...new Set(text.match(/(?<=deploy~)\w+/g))].toSorted();

it.each<[RunSearch, string[]]>([
  [{ host: 'web10' }, ['first', 'second']],
  [{ host: ' WEB1 ' }, ['first']],
  [{ host: 'web1.example.com' }, []],
  [{ host: 'slow1' }, ['running']],
  [{ host: 'check' }, []],
  [{ by: 'lee' }, ['second']],
  [{ by: 'kim', host: 'web10' }, ['first']],
  [{ option: 'env=test' }, ['second']],
  [{ option: 'env=prod' }, ['first', 'secret']],
  [{ option: 'env=tes' }, []],
  [{ option: "motto='a b'" }, ['second']],
  [{ option: 'hosts=web10' }, ['first', 'second']],
  [{ option: 'motto' }, ['second', 'secret']],
  [{ option: 'dev' }, ['running']],
  [{ option: 'motto=hunter22' }, []],
  [{ option: 'hunter22' }, []],
  [{ option: '__proto__=x' }, []],
])('the console, its export and the API find the same runs for %j', async (search, names) => {
  const query = new URLSearchParams({ ...search }).toString();
  const reader = await ConsoleClient.signedIn(server.url, READ);

  expect(namesIn((await reader.open(`/runs?${query}`)).html)).toEqual(names);
  expect(namesIn((await reader.open(`/runs.csv?${query}`)).html)).toEqual(names);
  expect(namesIn((await server.ask(`/api/v1/runs?${query}`, { token: READ })).text)).toEqual(names);
});
