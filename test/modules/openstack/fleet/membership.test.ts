/** Whether a creator still belongs to her project. */
import { expect, it } from 'vitest';
import { judgeMembership } from '../../../../src/modules/openstack/fleet/membership.ts';

it.each<[string, ...Parameters<typeof judgeMembership>, ReturnType<typeof judgeMembership>]>([
  ['a user with a role is a member', undefined, 'role', undefined, 'member'],
  ['a user who has come back is a member', 'left', 'role', undefined, 'member'],
  ['a user who has come back through a group is a member', 'left', 'some group', false, 'member'],
  ['a local user without a role has left', undefined, 'none', false, 'left'],
  ['a user whose role is gone has left, also if she is federated', 'member', 'none', true, 'left'],
  ['a federated user who was never shown has not left', undefined, 'none', true, 'unlisted'],
  ['she has not left at the next look either', 'unlisted', 'none', undefined, 'unlisted'],
  ['a group that may expire does not count as her role', undefined, 'some group', true, 'unlisted'],
  ['nor does it at the next look', 'unlisted', 'some group', undefined, 'unlisted'],
  ['a federated user who has signed in again is back', 'left', 'some group', true, 'unlisted'],
  ['nothing is known of a user who may be federated', undefined, 'none', undefined, undefined],
])('%s', (_, last, sighting, isFederated, expected) => {
  expect(judgeMembership(last, sighting, isFederated)).toBe(expected);
});
