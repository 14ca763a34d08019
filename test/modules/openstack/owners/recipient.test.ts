/** The recipient of a patch notice, or the reason why there is none. */
import { describe, expect, it } from 'vitest';
import type { Owner } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { type RecipientData, recipientFor } from '../../../../src/modules/openstack/owners/recipient.ts';
import { PolicySchema } from '../../../../src/modules/patching/policy/policy.ts';

const { services } = PolicySchema.parse({});
const web = { id: 'web', projectId: 'alpha' };
const alice: Owner = { email: 'alice@alpha.example', name: 'alice', by: 'user' };
const contact: Owner = { email: 'lead@alpha.example', name: 'alpha', by: 'project' };
const octavia: Owner = { email: 'octavia@localhost', name: 'octavia', by: 'user' };

function answerable(more: Partial<RecipientData>) {
  return recipientFor(
    web,
    { owners: {}, contacts: {}, unreachable: new Map(), departed: new Set(), ...more },
    services,
  );
}

describe('recipientFor', () => {
  it.each([
    { whom: 'its owner', known: { owners: { web: alice }, contacts: { alpha: contact } }, owner: alice },
    {
      whom: 'the owner in the metadata, even with the name of a service,',
      known: { owners: { web: { ...octavia, email: 'bob@alpha.example', by: 'metadata' as const } } },
      owner: { ...octavia, email: 'bob@alpha.example', by: 'metadata' },
    },
  ])('chooses $whom as the recipient for a server', ({ known, owner }) => {
    expect(answerable(known)).toEqual({ owner });
  });

  const bounced = new Map([[alice.email, 'no such user']]);

  it.each<[Partial<RecipientData>, string, string]>([
    [{ owners: { web: octavia } }, 'service', 'octavia'],
    [{ owners: { web: octavia }, departed: new Set(['web']) }, 'service', 'octavia'],
    [{ owners: { web: alice }, departed: new Set(['web']) }, 'left', 'alice'],
    [{ owners: { web: alice }, unreachable: bounced }, 'bounced', alice.email],
    [{ owners: { web: { ...contact, insteadOf: 'alice' } } }, 'no account', 'alice'],
  ])('gives a server to the project contact, with the reason (%#)', (known, reason, from) => {
    expect(answerable({ contacts: { alpha: contact }, ...known })).toMatchObject({
      owner: contact,
      takeover: { reason, from },
    });
  });

  it('keeps an owner whose mail bounces if the mail of the project contact bounces too', () => {
    const unreachable = new Map([...bounced, [contact.email, 'no such user']]);

    expect(answerable({ owners: { web: alice }, contacts: { alpha: contact }, unreachable })).toEqual({
      owner: alice,
    });
  });

  it.each([
    { known: {}, why: 'Keystone shows Nightshift no mail address for its creator or its project' },
    {
      known: { owners: { web: alice }, departed: new Set(['web']) },
      why: 'its creator (alice) has left the project, which has no contact',
    },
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
  ])('finds no recipient for a server if $why', ({ known, why }) => {
    expect(answerable(known)).toEqual({ nobody: why });
  });
});
