/** A large JSON file is read in another thread, with the same result as a small one. */
import { expect, it } from 'vitest';
import { LAYOUTS } from '../../../../../src/modules/patching/feeds/files/layouts/index.ts';
import { readWhole } from '../../../../../src/modules/patching/feeds/files/whole-file.ts';
import { wazuhExport } from '../../../../support/wazuh-export.ts';

const TOOLS = { zone: 'UTC', order: [], layouts: LAYOUTS };
const PADDING = ' '.repeat(1024 ** 2);

it('reads the same hosts in the same order', async () => {
  const text = wazuhExport(5200);
  expect(text.length).toBeLessThan(PADDING.length);

  const large = await readWhole('JSON', Buffer.from(text + PADDING), TOOLS);

  expect(large.hosts).toHaveLength(52);
  expect(large).toEqual(await readWhole('JSON', Buffer.from(text), TOOLS));
});

it('refuses a file that is cut off with the same kind of error', async () => {
  await expect(readWhole('JSON', Buffer.from(`{"hits":${PADDING}`), TOOLS)).rejects.toMatchObject({
    name: 'DropError',
    retryable: false,
  });
});
