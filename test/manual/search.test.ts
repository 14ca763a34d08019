/** What operators type into the search of the manual leads to the section that answers it. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readManual } from '../../src/core/console/manual/read-manual.ts';

const search = await (await readManual(join(import.meta.dirname, '../..'))).openSearch();

it.each([
  ['trigger job http', 'How do I trigger a job over HTTP?'],
  ['new hypervisor', 'We have a new hypervisor. What now?'],
  ['VM', expect.stringContaining('(VM')],
  ['pool', 'Pools'],
  ['rollback kernel', 'Roll back a bad kernel'],
  ['canary', expect.stringMatching(/canary/i)],
  ['high availability', 'High availability (HA)'],
  ['bastion', 'Bastion or jump host'],
  ['LDAP', 'Single sign-on (SSO) and LDAP'],
  ['uninstall', 'Uninstall'],
  ['enable job', 'Dry runs and arming'],
])('the first hit for "%s" is the section that answers it', (text, title) => {
  expect(search(text, 1).hits[0]?.section.title).toEqual(title);
});
