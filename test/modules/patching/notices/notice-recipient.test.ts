/** The recipient of a patch notice, or the reason why there is none. */
import { describe, expect, it } from 'vitest';
import type { Owner } from '../../../../src/modules/openstack/fleet/cloud.ts';
import {
  type RecipientData,
  recipientFor,
} from '../../../../src/modules/patching/notices/notice-recipient.ts';
import { PolicySchema } from '../../../../src/modules/patching/policy/policy.ts';

const { services } = PolicySchema.parse({});
const web = { id: 'web', projectId: 'alpha' };
const alice: Owner = { email: 'alice@alpha.example', name: 'alice', by: 'user' };
const contact: Owner = { email: 'lead@alpha.example', name: 'alpha', by: 'project' };
const octavia: Owner = { email: 'octavia@localhost', name: 'octavia', by: 'user' };

function answerable(more: Partial<RecipientData>) {
  return recipientFor(web, { owners: {}, contacts: {}, unreachable: new Map(), ...more }, services);
}

describe('recipientFor', () => {
  it.each([
    { whom: 'its owner', known: { owners: { web: alice }, contacts: { alpha: contact } }, owner: alice },
    {
      whom: 'the project contact if a service created the server',
      known: { owners: { web: octavia }, contacts: { alpha: contact } },
      owner: contact,
    },
    {
      whom: 'the owner in the metadata, even with the name of a service,',
      known: { owners: { web: { ...octavia, email: 'bob@alpha.example', by: 'metadata' as const } } },
      owner: { ...octavia, email: 'bob@alpha.example', by: 'metadata' },
    },
  ])('chooses $whom as the recipient for a server', ({ known, owner }) => {
    expect(answerable(known)).toEqual({ owner });
  });

  it.each([
    { known: {}, why: 'neither its creator nor its project has a mail address' },
    {
      known: { owners: { web: octavia } },
      why: 'it was created by a service (octavia) for an unknown user',
    },
    {
      known: { owners: { web: octavia }, contacts: { alpha: { ...contact, name: 'service' } } },
      why: 'it was created by a service (octavia) for an unknown user',
    },
    {
      known: { owners: { web: { ...contact, name: 'service' } } },
      why: 'it was created by a service (service) for an unknown user',
    },
    {
      known: { owners: { web: { ...alice, email: 'a@b\r\nBcc: c@d' } } },
      why: 'its owner has no valid mail address',
    },
    {
      known: {
        owners: { web: { ...alice, email: 'Alice@alpha.example' } },
        unreachable: new Map([['alice@alpha.example', 'no such user']]),
      },
      why: 'mail to Alice@alpha.example cannot be delivered: no such user',
    },
  ])('finds no recipient for a server if $why', ({ known, why }) => {
    expect(answerable(known)).toEqual({ nobody: why });
  });
});
