/** Owners found in the records of servers, users and projects. */
import { expect, it } from 'vitest';
import { isPlainAddress } from '../../../../src/common/text/mail-address.ts';
import {
  ownerByMetadata,
  ownerByProject,
  ownerByUser,
} from '../../../../src/modules/openstack/fleet/owners.ts';
import { server } from '../../../support/builders.ts';

it.each([
  'alice@alpha.example, bob@beta.example',
  'alice@alpha.example\nBcc: all@alpha.example',
  'Alice <alice@alpha.example>',
  'alice@alpha.example;bob',
  ' alice@alpha.example ',
  'SMTP:alice@alpha.example',
  "['alice@alpha.example']",
])('uses only the first mail address in %j', (text) => {
  const metadata = { 'nightshift:owner': text };

  expect(isPlainAddress(text)).toBe(false);
  expect(ownerByMetadata(server('a', 'hv1', { metadata }))?.email).toBe('alice@alpha.example');
  expect(ownerByUser({ name: 'alice', email: text })?.email).toBe('alice@alpha.example');
});

it.each(['alice', '', `alice@${'x'.repeat(200)}.example`])('does not accept %j as a mail address', (text) => {
  expect(isPlainAddress(text)).toBe(false);
  expect(ownerByMetadata(server('a', 'hv1', { metadata: { 'nightshift:owner': text } }))).toBeUndefined();
});

it('ignores the mail address of a disabled user', () => {
  const alice = { name: 'alice', email: 'alice@alpha.example' };
  expect(ownerByUser(alice)).toEqual({ email: 'alice@alpha.example', name: 'alice', by: 'user' });
  expect(ownerByUser({ ...alice, enabled: false })).toBeUndefined();
  expect(ownerByUser({ name: 'alice', email: null })).toBeUndefined();
});

it.each([
  [{ email: 'pi@alpha.example', description: 'ask ops@alpha.example' }, 'pi@alpha.example'],
  [{ description: 'Contact: Ann <ann@alpha.example>, or Bob.' }, 'ann@alpha.example'],
  [{ description: 'see mailto:ann@alpha.example.' }, 'ann@alpha.example'],
  [{ email: 7, description: 'nobody' }, undefined],
  [{ email: 'pi@alpha.example', enabled: false }, undefined],
])('looks for a contact address in the OpenStack project %j', (project, email) => {
  expect(ownerByProject({ name: 'alpha', ...project })?.email).toBe(email);
});
