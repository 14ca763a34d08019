/** Finds the owner to notify in the records of a server, a user or a project. */
import { isPlainAddress } from '../../../common/text/mail-address.ts';
import type { Owner, OwnershipKeys } from './cloud.ts';

/** Metadata key of a server for a different address to notify. */
export const OWNER_KEY = 'nightshift:owner';

/** A user in Keystone. */
export interface KnownUser {
  readonly name: string;
  readonly email?: string | null | undefined;
  readonly enabled?: boolean | undefined;
}

/** A project in Keystone. `email` is a custom field of some sites; others put the address into the description. */
export interface KnownProject {
  readonly name: string;
  readonly email?: unknown;
  readonly description?: string | null | undefined;
  readonly enabled?: boolean | undefined;
}

/** The address in the server's metadata. It takes precedence over the user. */
export function ownerByMetadata({ metadata }: OwnershipKeys): Owner | undefined {
  const email = firstAddressIn(metadata[OWNER_KEY]);
  return email === undefined ? undefined : { email, by: 'metadata' };
}

export function ownerByUser({ name, email, enabled = true }: KnownUser): Owner | undefined {
  const found = enabled ? firstAddressIn(email) : undefined;
  return found === undefined ? undefined : { email: found, name, by: 'user' };
}

/** The first address in the project's fields. */
export function ownerByProject(project: KnownProject): Owner | undefined {
  const { name, email, description, enabled = true } = project;
  if (!enabled) return undefined;
  const found = firstAddressIn(email) ?? firstAddressIn(description);
  return found === undefined ? undefined : { email: found, name, by: 'project' };
}

/** These fields are free text: `Ann <ann@example.org>`, `mailto:ann@example.org`, or several addresses. */
export function listAddressesIn(field: unknown): string[] {
  if (typeof field !== 'string') return [];
  return field
    .split(/[\s\p{Cf},;<>()[\]"]+/u)
    .map((word) => word.replace(/^'?(?:(?:mailto|smtp):)?/i, '').replace(/['.:]+$/, ''))
    .filter(isPlainAddress);
}

function firstAddressIn(field: unknown): string | undefined {
  return listAddressesIn(field)[0];
}

/** Key of an owner: the address, ignoring case. */
export function mailKey(email: string): string {
  return email.toLowerCase();
}
