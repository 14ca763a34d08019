/** Finds the owner to notify in the records of a server, a user or a project. */
import type { Owner, OwnershipKeys } from './cloud.ts';

/** Metadata key of a server for a different address to notify. */
export const OWNER_KEY = 'nightshift:owner';

/** A single plain address, without a display name or anything that could break out of a mail header. */
const ADDRESS = /^[^\s\p{Cc}@<>()[\]\\,;:"]{1,64}@[^\s\p{Cc}@<>()[\]\\,;:"]{1,189}$/u;

export function isAddress(text: string | null | undefined): text is string {
  return typeof text === 'string' && ADDRESS.test(text);
}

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
  const named = metadata[OWNER_KEY]?.trim();
  return isAddress(named) ? { email: named, by: 'metadata' } : undefined;
}

export function ownerByUser({ name, email, enabled = true }: KnownUser): Owner | undefined {
  return enabled && isAddress(email) ? { email, name, by: 'user' } : undefined;
}

/** The first address in the project's fields. */
export function ownerByProject(project: KnownProject): Owner | undefined {
  const { name, email, description, enabled = true } = project;
  if (!enabled) return undefined;
  const candidates = [typeof email === 'string' ? email : '', ...(description ?? '').split(/[\s,;<>()"]+/)];
  const found = candidates
    .map((candidate) => candidate.replace(/^mailto:/i, '').replace(/[.:]+$/, ''))
    .find(isAddress);
  return found === undefined ? undefined : { email: found, name, by: 'project' };
}
