/** Mail previews over HTTP: sandboxed pages, an owner's next notice, and template errors with their lines. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PolicySchema } from '../../../../src/modules/patching/policy/policy.ts';
import { compileRules } from '../../../../src/modules/patching/policy/policy-rules.ts';
import { openTestServer, READ, type TestServer } from '../../../core/http/support/server.ts';
import { ALICES_ROWS } from '../support/patch-rows.ts';

/** The default rule for findings without a severity. */
const RULE = compileRules(PolicySchema.parse({})).find(({ rule }) => rule.match.severity !== undefined)!.key;

let testServer: TestServer;
const templates = mkdtempSync(join(tmpdir(), 'ns-templates-'));
beforeAll(async () => {
  testServer = await openTestServer({ settings: `mailTemplates: ${templates}` });
  const cases = Object.entries(ALICES_ROWS['patch-cases']).map(([id, row]) => [
    id,
    { cases: row.cases.map((one) => ({ ...one, rule: RULE })) },
  ]);
  for (const [table, rows] of Object.entries({
    ...ALICES_ROWS,
    'patch-cases': Object.fromEntries(cases) as (typeof ALICES_ROWS)['patch-cases'],
  }))
    for (const [key, value] of Object.entries(rows))
      await testServer.engine.control.setRow({ table, key, value }, { by: 'a test', why: 'a look left it' });
});
afterAll(async () => {
  await testServer.close();
  rmSync(templates, { recursive: true });
});

it('shows read-only tokens a mail preview as a sandboxed page', async () => {
  const shown = await testServer.ask('/api/v1/mail-preview/patch-notice?example=escalated', { token: READ });
  const unasked = await testServer.ask('/api/v1/mail-preview/patch-notice', { token: null });

  expect([shown.status, unasked.status]).toEqual([200, 401]);
  expect(shown.headers.get('content-type')).toBe('text/html; charset=utf-8');
  expect(shown.headers.get('content-security-policy')).toBe(
    "default-src 'none'; style-src 'unsafe-inline'; sandbox",
  );
  expect(shown.text).toContain(
    '<title>Overdue: 45 of your servers need attention, the first since Fri 4 Dec 2026</title>',
  );
  expect(shown.text).toContain('<b>web-1</b>');
});

it('lists the valid templates and examples if an unknown preview is requested', async () => {
  const mail = await testServer.ask('/api/v1/mail-preview/patch-notise');
  const example = await testServer.ask('/api/v1/mail-preview/patch-notice?example=escalatet');

  expect(mail.status).toBe(422);
  expect(mail.text).toContain('patch-notice');
  expect(example.status).toBe(404);
  expect(example.text).toContain('Did you mean escalated');
});

it('previews the next notice to an owner, with its send time and what the preview omits', async () => {
  const shown = await testServer.ask('/api/v1/people/Alice@alpha.example/next-notice', { token: READ });
  const none = await testServer.ask('/api/v1/people/bob@beta.example/next-notice', { token: READ });

  expect(shown.status).toBe(200);
  expect(shown.headers.get('content-security-policy')).toBe(
    "default-src 'none'; style-src 'unsafe-inline'; sandbox",
  );
  expect(shown.text).toContain('CVE-2026-1');
  expect(shown.text).toContain('If nothing changes, this notice will be sent');
  expect(shown.text).toContain('are added when the notice is sent');
  expect(none.status).toBe(404);
  expect(none.json).toMatchObject({ detail: expect.stringContaining('bob@beta.example') });
});

it.each([
  ['html', '<p>Hello</p>\n{{ servr.name }}', 'patch-notice.html.liquid, line 2: undefined variable: servr'],
  ['txt', 'Subject: x\n\n{% if kind %}', 'patch-notice.txt.liquid, line 3: tag {% if kind %} not closed'],
  ['txt', 'Hello', 'patch-notice.txt.liquid: the first line must be `Subject: …`'],
])('names the file and line of a template that has become invalid (%s: %j)', async (kind, text, fault) => {
  const file = join(templates, `patch-notice.${kind}.liquid`);
  writeFileSync(file, text);
  const example = await testServer.ask('/api/v1/mail-preview/patch-notice');
  const owners = await testServer.ask('/api/v1/people/alice@alpha.example/next-notice');
  rmSync(file);

  for (const answer of [example, owners]) {
    expect(answer.status).toBe(409);
    expect(answer.json).toMatchObject({ detail: expect.stringContaining(`The mail template ${fault}`) });
  }
});

it('rejects a template folder that contains unknown templates', async () => {
  const file = join(templates, 'patch-notise.txt.liquid');
  writeFileSync(file, 'x');
  const answer = await testServer.ask('/api/v1/mail-preview/patch-notice');
  rmSync(file);

  expect(answer.status).toBe(409);
  expect(answer.json).toMatchObject({
    detail: expect.stringContaining('patch-notise.txt.liquid is not the name of a mail template'),
  });
});
