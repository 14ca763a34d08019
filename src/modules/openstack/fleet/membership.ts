/** Decides whether the creator of a server still belongs to its project. */

/**
 * `unlisted` is a federated user whose role Keystone has never shown. Her identity provider may put her into a group
 * whenever she signs in, so she is taken for a member.
 */
export type Membership = 'member' | 'unlisted' | 'left';

export interface Creator {
  readonly userId: string;
  readonly projectId: string;
  /** The last answer, if there is one. */
  readonly last?: Membership | undefined;
}

/**
 * What Keystone shows of her roles in the project. `some group` appears only in the answer about a single user. For a
 * federated user, that may be a membership which expires soon after each sign-in.
 */
export type RoleSighting = 'role' | 'some group' | 'none';

export function creatorKey({ userId, projectId }: Creator): string {
  return `${projectId} ${userId}`;
}

/** Returns the last answer if the new one depends on `isFederated`, and that is unknown. */
export function judgeMembership(
  last: Membership | undefined,
  sighting: RoleSighting,
  isFederated: boolean | undefined,
): Membership | undefined {
  if (sighting === 'role') return 'member';
  const byRoles = sighting === 'none' ? 'left' : 'member';
  if (!dependsOnFederation(last, sighting)) return last === 'unlisted' ? last : byRoles;
  if (isFederated === undefined) return last;
  return isFederated ? 'unlisted' : byRoles;
}

export function dependsOnFederation(last: Membership | undefined, sighting: RoleSighting): boolean {
  return sighting !== 'role' && (last === undefined || (last === 'left' && sighting === 'some group'));
}
