/** The names of the roles that a hypervisor can have besides running servers. */
import { formatList } from '../../../common/format.ts';

/** In the order in which they are prepared. These names are stored and configured, so never rename them. */
export const ROLE_NAMES = [
  'database',
  'message-queue',
  'kubernetes',
  'cinder-volume',
  'routers',
  'masakari',
  'ceph',
] as const;

export type RoleName = (typeof ROLE_NAMES)[number];

export type DetectedRole = {
  readonly name: RoleName;
  /** For people: `Ceph OSDs`. */
  readonly label: string;
  /** Nightshift does nothing about it, because it is listed in `hostRoles.handledBySite`. */
  readonly leftToSite?: 'declared';
};

/** The roles of a host, and why one of them forbids taking it down now. */
export type RoleAssessment = {
  readonly roles?: readonly DetectedRole[];
  readonly blockedByRole?: string;
};

const LEFT_TO_SITE = 'listed in hostRoles.handledBySite, so Nightshift does not handle it';

/** Lists the roles, with a remark on each that is left to the site. */
export function formatRoles(roles: readonly DetectedRole[]): string {
  return formatList(
    roles.map(({ label, leftToSite }) => (leftToSite === 'declared' ? `${label} (${LEFT_TO_SITE})` : label)),
  );
}
