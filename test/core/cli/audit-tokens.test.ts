/** A change to the tokens of the configuration is in the activity. */
import { expect, it, onTestFinished } from 'vitest';
import { auditTokens } from '../../../src/core/cli/audit-tokens.ts';
import { openTestServer } from '../http/support/server.ts';

const configWith = (...tokens: [name: string, may: string, digit: string][]): string =>
  JSON.stringify({
    http: { tokens: tokens.map(([name, may, digit]) => ({ name, may, sha256: digit.repeat(64) })) },
  });

it('records each token that was revoked, changed or added, once for all daemons', async () => {
  const site = await openTestServer();
  onTestFinished(() => site.close());
  const before = configWith(['ann', 'read', 'a'], ['bob', 'read', 'b'], ['eve', 'operate', 'e']);
  const after = configWith(['ann', 'read', 'a'], ['bob', 'operate', 'b'], ['joe', 'read', 'c']);

  await auditTokens(site.engine.control, before, after);
  await auditTokens(site.engine.control, before, after);

  expect((await site.ask('/api/v1/activity')).json.entries).toMatchObject(
    ['added the token joe', 'revoked the token eve', 'changed the token bob'].map((what) => ({
      what,
      via: 'configuration',
    })),
  );
});
