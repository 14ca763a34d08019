/** Differences between a host before and after its reboot, and how an operator accepts them. */
import { formatList } from '../../../../common/format.ts';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import type { HostCheck } from './check.ts';

export interface Difference {
  /** The name by which an operator accepts it, such as `unit:smartd.service`. */
  readonly id: string;
  readonly text: string;
}

/** One aspect of a host, compared with what it was before. */
export interface Comparison {
  readonly name: string;
  /** What to report if there is no difference. */
  readonly unchanged: string;
  readonly differences: readonly Difference[];
}

const MAX_SHOWN = 4;

/** The check passes if one of the `accepted` patterns matches each difference. Accepted ones are still reported. */
export function judgeDifferences(
  { name, unchanged, differences }: Comparison,
  accepted: readonly string[],
): HostCheck {
  const unaccepted = differences.filter(({ id }) => !isAccepted(id, accepted));
  if (unaccepted.length > 0)
    return { name, ok: false, saw: describe(unaccepted), acceptable: unaccepted.map(({ id }) => id) };
  return {
    name,
    ok: true,
    saw: differences.length === 0 ? unchanged : `${describe(differences)} (accepted)`,
  };
}

/** Begins the name under which an operator can accept the failure of one of the site's checks. */
export const OWN_CHECK = 'check:';

/** Begins the name of a sign that a reinstalled host may be erased again at its next boot. */
export const REINSTALL_CHECK = 'reinstall:';

/** With this name, a person confirms the end of a command that Nightshift cannot see. */
export const COMMAND_ENDED = 'command:ended';

/** Begins the name of a feature in Nova's `cpu_info`, or of a CPU trait, that a hypervisor has lost. */
export const LOST_CPU_FEATURE = 'cpu:';

/** A wildcard is meant for changes to the host, and never turns off one of the site's checks, or that of a reinstallation. */
export function isAccepted(id: Difference['id'], accepted: readonly string[]): boolean {
  if (id.startsWith(OWN_CHECK) || id.startsWith(REINSTALL_CHECK) || id === COMMAND_ENDED)
    return accepted.includes(id);
  return accepted.some((pattern) => matchesWildcard(id, pattern));
}

function describe(differences: readonly Difference[]): string {
  return formatList(
    differences.map(({ text }) => text),
    MAX_SHOWN,
  );
}
