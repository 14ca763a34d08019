/** What this module does in the daemon outside runs. */

import type { BackgroundContext, BackgroundWork } from '../../../core/installation/background-work.ts';
import { unknownMoveWatch } from './verify-after-outage.ts';
import { harmWatch } from './watch-between-runs.ts';
import { closureWatch } from './watch-closures.ts';
import { deadlineWatch } from './watch-deadlines.ts';
import { erasureWatch } from './watch-erasures.ts';
import { failedRebootWatch } from './watch-failed-reboots.ts';
import { handOverWatch } from './watch-hand-overs.ts';
import { leftoverWatch } from './watch-leftovers.ts';
import { keepWatch } from './watch-loop.ts';
import { maintenanceWatch } from './watch-maintenances.ts';
import { outdatedCheckWatch } from './watch-outdated-checks.ts';
import { ownerWatch } from './watch-owner-lists.ts';
import { reservationWatch } from './watch-reservations.ts';
import { retiredRunWatch } from './watch-retired-runs.ts';
import { serverWatch } from './watch-servers.ts';
import { testServerWatch } from './watch-test-servers.ts';
import { ticketWatch } from './watch-tickets.ts';
import { waitWatch } from './watch-waits.ts';

/** A watch asks the cloud only if stored work or an armed job calls for it, because an installation may have no cloud at all. */
const WATCHES = [
  erasureWatch,
  harmWatch,
  serverWatch,
  retiredRunWatch,
  reservationWatch,
  handOverWatch,
  closureWatch,
  failedRebootWatch,
  unknownMoveWatch,
  outdatedCheckWatch,
  leftoverWatch,
  testServerWatch,
  waitWatch,
  maintenanceWatch,
  ownerWatch,
  deadlineWatch,
  ticketWatch,
];

export default function listBackgroundWork(installation: BackgroundContext): BackgroundWork {
  return { periodicTasks: WATCHES.map((watch) => keepWatch(installation, watch)), end: async () => {} };
}
