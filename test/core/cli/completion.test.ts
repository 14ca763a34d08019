/** Shell completion: the words offered for a partly typed command line. */
// @module-tag slow
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openSite, type Site } from '../../support/nightshift.ts';

let site: Site;

beforeAll(async () => {
  site = await openSite();
  await site.ping();
});

afterAll(() => site.close());

it.each([
  ['fre', ['freeze']],
  ['help fre', ['freeze']],
  ['_', []],
  ['fleet ex', ['export']],
  ['--json run --g', ['--go']],
  ['run --go send-p', ['send-ping']],
  ['run send-ping ', []],
  ['run send-ping -o ti', ['times=']],
  ['runs --state f', ['failed']],
  ['runs --state=f', ['--state=failed']],
  ['completion ', ['bash', 'zsh', 'fish']],
  ['-c ', [':files']],
  ['show ', ['send-ping']],
  ['show send-ping~', [expect.stringMatching(/^send-ping~\d/)]],
  ['-c missing.yaml show ', []],
])('offers shell completions for the input "%s"', async (line, values) => {
  const { exit, out, err } = await site.nightshift('__complete', '--', ...line.split(' '));

  expect({ exit, err, values: out.match(/^[^\t\n]+/gm) ?? [] }).toEqual({ exit: 0, err: '', values });
});
