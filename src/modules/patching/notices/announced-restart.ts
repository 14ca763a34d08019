/** How a patch notice treats a server that the cloud's own maintenance is going to restart. */
import { formatInstant } from '../../../common/format.ts';
import type { AnnouncedRestart } from '../../openstack/owners/owner-list.ts';
import type { Remedy } from '../findings/remedy.ts';

/** Whether the restart will be over by the owner's deadline, even if it is delayed. */
export function comesInTime(restart: AnnouncedRestart | undefined, askedBy: string): boolean {
  return restart?.until !== undefined && restart.until <= Date.parse(askedBy);
}

/** Rewords the instruction to reboot, so that it agrees with the notice of the restart. */
export function withRestart(
  remedies: Remedy[],
  restart: AnnouncedRestart | undefined,
  { askedBy, zone }: { readonly askedBy: string; readonly zone: string },
): Remedy[] {
  if (restart === undefined) return remedies;
  const planned = `We plan a restart for our own maintenance after ${formatInstant(restart.from, zone)}`;
  const condition = remedies.some(({ kind }) => kind === 'update')
    ? 'If the updates are installed by then, you'
    : 'You';
  return remedies.map((remedy) => {
    if (remedy.kind !== 'reboot') return remedy;
    return comesInTime(restart, askedBy)
      ? { ...remedy, words: `${planned}. ${condition} can leave the reboot to us`, command: '' }
      : { ...remedy, words: `${planned}, but that may be too late for this deadline. ${remedy.words}` };
  });
}
