/** Check before a hypervisor that shuts servers down: the emptied one that was to boot the update first has done so. */
import { findUpToDate } from '../../campaign-progress.ts';
import type { StartCheck } from './start-check.ts';

export const firstBootCheck: StartCheck = {
  key: (label) => `first boot before ${label}`,
  applies: (_, { night, candidate }) =>
    candidate.awaitsBootOf !== undefined && !findUpToDate(night.outcomes).has(candidate.awaitsBootOf),
  async run(_, { night, candidate }) {
    const why = `its servers are not shut down for an update that ${candidate.awaitsBootOf} was to boot first`;
    night.awaitingFirstBoot.add(candidate.name);
    return { kind: 'skipped', why };
  },
};
