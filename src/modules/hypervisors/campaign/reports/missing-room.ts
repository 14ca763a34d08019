/** Tells operators, on the night of the notices, how much capacity would end the restarts for lack of room. */
import { formatCount } from '../../../../common/format.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import type { Announcement } from '../../planner/reboot-plan.ts';

const MIB_PER_GIB = 1024;

/** A rebooted hypervisor has room for the servers of the next one, so room for the fullest one of a zone is enough. */
export function missingRoomSection(announcements: readonly Announcement[]): ReportSection {
  const shortages = announcements.flatMap(({ missingRoom }) => missingRoom ?? []);
  const items = Array.from(
    Map.groupBy(shortages, ({ zone }) => zone),
    ([zone, ofZone]) => {
      const gib = Math.ceil(Math.max(...ofZone.map(({ ramMb }) => ramMb)) / MIB_PER_GIB);
      const servers = `${formatCount(ofZone.length, 'server')}${zone === undefined ? '' : ` in the zone ${zone}`}`;
      return {
        text: `${servers} will be restarted only because no other hypervisor has room. To end such restarts, add an empty hypervisor there with room for at least ${gib} GiB of servers, and with the same CPU as the newest one.`,
      };
    },
  );
  return { key: 'missing-room', title: 'Restarts for lack of room', items };
}
