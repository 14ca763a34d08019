/** Tells operators, on the night of the notices, which pool is short of room, and what would end its restarts. */

import { formatCount } from '../../../../common/format.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { narrowDown, ONE_CPU_MODEL } from '../../obstacles/describe-room.ts';
import type { Announcement, MissingRoom } from '../../planner/reboot-plan.ts';

const MIB_PER_GIB = 1024;

export function missingRoomSection(announcements: readonly Announcement[]): ReportSection {
  const forRoom = announcements.filter(({ missingRoom }) => missingRoom !== undefined);
  const byPool = Map.groupBy(forRoom, ({ missingRoom }) => formatPool(missingRoom!));
  const items = Array.from(byPool, ([pool, ofPool]) => {
    const { ramMb, freeMb, cpu = [] } = ofPool[0]!.missingRoom!;
    const freeNow = freeMb === undefined ? '' : `, and ${Math.floor(freeMb / MIB_PER_GIB)} GiB are free now`;
    const isInPieces = freeMb !== undefined && freeMb >= ramMb;
    const sentences = [
      `${formatCount(ofPool.length, 'server')} will be restarted only because ${pool} has too little room.`,
      `To end such restarts, at least ${Math.ceil(ramMb / MIB_PER_GIB)} GiB of memory must stay free there${freeNow}.`,
      isInPieces
        ? 'That memory is in pieces, or CPUs or disks are short, so a higher makeRoom may help.'
        : 'An added hypervisor helps only until new servers fill it.',
      cpu.length > 0 &&
        ofPool.every(({ olderCpu }) => !olderCpu) &&
        'With allow.olderCpu, fewer servers are restarted, and those start on an older CPU.',
      cpu.length > 0 && ONE_CPU_MODEL,
    ];
    return { text: sentences.filter(Boolean).join(' ') };
  });
  return { key: 'missing-room', title: 'Restarts for lack of room', items };
}

function formatPool({ zone, aggregates, cpu }: MissingRoom): string {
  return `${zone === undefined ? 'the cloud' : `zone ${zone}`}${narrowDown({ aggregates, cpu })}`;
}
