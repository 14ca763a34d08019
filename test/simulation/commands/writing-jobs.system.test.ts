/** The way of a new job through the command line: import, test, drill, and the notifications of its runs. */
import { cpSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { XMLParser } from 'fast-xml-parser';
import { simpleParser } from 'mailparser';
import { afterAll, describe, expect, it } from 'vitest';
import { openSite } from '../../support/nightshift.ts';
import { startWebServer } from '../../support/web-server.ts';

const SAMPLES = join(import.meta.dirname, '../../samples/rundeck');
const site = await openSite({ env: { TOKEN: 'matrix-token' } });
afterAll(() => site.close());
const { nightshift } = site;
const read = (file: string) => readFileSync(join(site.dir, file), 'utf8');

function write(file: string, text: string): void {
  mkdirSync(join(site.dir, file, '..'), { recursive: true });
  site.write(file, text);
}

it('drills a job with one field of an option set', async () => {
  write(
    'nested/greet.ts',
    `import { z } from '${import.meta.resolve('zod')}';
export default {
  summary: 'Greet',
  version: 1,
  options: z.strictObject({ mail: z.strictObject({ copies: z.int() }) }),
  async run(ctx) {
    await ctx.step('count', { effect: 'read' }, async () => ctx.options.mail.copies);
  },
};`,
  );

  expect(await nightshift('drill', 'greet', '--jobs', 'nested', '-o', 'mail.copies=2')).toMatchObject({
    exit: 0,
  });
});

it('importing Rundeck jobs produces valid settings and jobs whose tests can be run, and overwrites no existing file', async () => {
  const importing = ['import', 'rundeck', join(SAMPLES, 'export.xml'), '--project', 'site', '--out', 'new'];
  expect(await nightshift(...importing)).toMatchObject({ exit: 0 });
  expect(await nightshift(...importing)).toMatchObject({ exit: 2, err: expect.stringContaining('--force') });
  write('secrets/token', 'a-long-token');
  write('nightshift.yaml', `jobsDir: new\n${read('new/import/settings.yaml')}`);
  expect(await nightshift('check-config')).toMatchObject({ exit: 0 });
  expect(await nightshift('test')).toMatchObject({ exit: 2, err: expect.stringContaining('no tests') });
  expect((await nightshift('drill', 'announce', '-o', 'text=bye')).out).toMatch(
    /1 effect, no mails; killed at (\d+) of \1 .*wall bye.*0 failed/s,
  );

  write(
    'new/tests/deploy-cafe.yaml',
    `tests:
  - name: rolls back
    hosts: { web01: { tags: [web, prod] }, web11: { tags: [web, prod] }, web12: { tags: [web] } }
    commands: [{ command: script install *, exit: 1 }]
    expect: { effects: ["web11: script install /etc/web11.conf", "web11: roll-back", "localhost: wall now 1.10"] }
  - { name: "<wrong> & \\e", expect: { never: ["*wall*"] } }`,
  );
  expect(await nightshift('test', '--junit', 'out/junit.xml')).toMatchObject({ exit: 1 });
  const { testsuites } = new XMLParser({ ignoreAttributes: false, attributeNamePrefix: '' }).parse(
    read('out/junit.xml'),
    true,
  );
  expect(testsuites).toMatchObject({ tests: '2', failures: '1' });
  expect(testsuites.testsuite.testcase[1].failure.message).toBe('forbidden effect: localhost: wall now 1.10');
  expect(read('out/junit.xml')).not.toContain('\u001b');
});

it('imports the readable Rundeck exports, and names the others', async () => {
  write('broken.xml', '<joblist><job></joblist>');
  const { exit, out } = await nightshift(
    'import',
    'rundeck',
    'broken.xml',
    join(SAMPLES, 'export.yaml'),
    '--json',
  );

  expect([exit, JSON.parse(out)]).toMatchObject([3, { jobs: [{}, {}], skipped: [{ file: 'broken.xml' }] }]);
  expect(read('imported-jobs/import/report.txt')).toContain('broken.xml');
  expect(await nightshift('import', 'rundeck', 'broken.xml', '--out', 'none')).toMatchObject({ exit: 2 });
});

it.each([
  ['yaml', 78],
  ['xml', 0],
])('suggests the import command if jobsDir contains a Rundeck export in %s', async (format, exit) => {
  cpSync(join(SAMPLES, `export.${format}`), join(site.dir, format, `My Jobs.${format}`));
  write('nightshift.yaml', `jobsDir: ${format}`);
  const ended = await nightshift('check-config');
  expect(ended.exit).toBe(exit);
  expect(ended.out + ended.err).toMatch(/ import rundeck '.*My Jobs/);
});

describe('notifications', () => {
  it('sends each notification once to each destination, with a link to the run', async () => {
    const { server, url, requests } = await startWebServer();
    const bodies = new Map<unknown, string>();
    server.on('request', (request) =>
      request.on('data', (chunk) => bodies.set(request, (bodies.get(request) ?? '') + chunk)),
    );
    const postsTo = (path: string) =>
      requests.filter((one) => one.url?.startsWith(path)).map((one) => JSON.parse(bodies.get(one)!));
    write(
      'own/backup.yaml',
      'summary: x\noptions: { run: { type: string, default: "true" } }\nsteps: [{ local: ["{{ options.run }}"] }]',
    );
    write(
      'own/ask.yaml',
      `summary: x
steps:
  - mail: { to: operators, subject: Starting, text: Soon. }
  - mail: { to: customer@example.org, subject: Notice, text: Soon. }
  - approval: { question: 'May <!channel> "go"?', within: 1h }`,
    );
    write(
      'nightshift.yaml',
      `dryRun: false
stateDir: state
jobsDir: own
http: { publicUrl: https://ns.example.org }
jobs: { backup: { armed: true }, ask: { armed: true } }
localCommands: { jobs: [backup] }
operators: { mail: [ops@example.org] }
notifications:
  chat: { slack: ${url}/slack }
  same-chat: { slack: ${url}/slack, jobs: [backup] }
  office: { teams: ${url}/teams, on: [question] }
  room: { matrix: { url: ${url}, room: "!a:example.org", token: env:TOKEN }, on: [question] }
  hook: { webhook: ${url}/hook, on: [success, question], body: { what: "{{ event }} {{ job }}", title: "{{ subject }}" } }
  dba: { mail: [OPS@example.org, dba@example.org], jobs: [back*], subject: "{{ event | upcase }}" }`,
    );

    for (const run of ['false', 'false', 'true', 'true'])
      await nightshift('run', 'backup', '--go', '--option', `run=${run}`);
    await nightshift('run', 'backup');
    const { id } = await site.json<{ id: string }>('run', 'ask', '--go');

    const link = `https://ns.example.org/runs/${id}`;
    expect(postsTo('/slack')).toHaveLength(4);
    expect(postsTo('/slack').filter(({ text }) => text.includes(`<${link}|`))).toHaveLength(2);
    expect(JSON.stringify(postsTo('/slack'))).not.toContain('<!channel>');
    expect(postsTo('/teams')).toMatchObject([{ attachments: [{ content: { actions: [{ url: link }] } }] }]);
    expect(postsTo('/_matrix')).toMatchObject([{ body: expect.stringContaining(link) }]);
    expect(requests.find(({ method }) => method === 'PUT')?.headers.authorization).toBe(
      'Bearer matrix-token',
    );
    expect(postsTo('/hook')).toMatchObject([
      { what: 'recovery backup' },
      { what: 'success backup' },
      { what: 'question ask', title: expect.stringContaining('"go"?') },
    ]);

    const mails = await Promise.all(
      readdirSync(join(site.dir, 'state/mail')).map((file) => simpleParser(read(`state/mail/${file}`))),
    );
    const mailsTo = (name: string) =>
      mails.filter(({ to }) => [to].flat()[0]?.text === `${name}@example.org`);
    const [failure, recovery] = ['FAILURE', 'RECOVERY'].map(
      (word) => mailsTo('dba').find(({ subject }) => subject === word)!,
    );
    expect(recovery!.inReplyTo).toBe(failure!.messageId);
    expect(['ops', 'dba', 'customer'].map((name) => mailsTo(name).length)).toEqual([4, 2, 1]);
    expect(mails.filter(({ text }) => !text?.includes('https://ns.example.org/runs/'))).toEqual(
      mailsTo('customer'),
    );

    expect(await nightshift('test-notification', 'office')).toMatchObject({ exit: 0 });
    expect(postsTo('/teams')).toHaveLength(2);
  });

  it.each([
    ['{ jobs: ["*"] }', 'has no type'],
    ['{ mail: [a@example.org], jobs: [audit-clod] }', 'did you mean `audit-cloud`'],
    ['{ mail: [a@example.org], text: "{% if url %}{{ subjct }}{% endif %}" }', 'did you mean `subject`'],
    ['{ mail: [a@example.org], text: "{% if %" }', 'not a valid Liquid template'],
    ['{ mail: [a@example.org], body: x }', 'requires webhook'],
  ])('rejects the notification settings %s', async (entry, why) => {
    write('nightshift.yaml', `notifications: { a: ${entry} }`);
    expect(await nightshift('check-config')).toMatchObject({ exit: 78, err: expect.stringContaining(why) });
  });
});
