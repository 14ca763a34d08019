/** The daemon's hourly reading of the watched guests. It stores nothing, and leaves every verdict to a run. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { type EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { type CheckedServer } from '../../../tables/watched-servers.ts';
import { lacksAnySign, withoutPackets } from '../../signs/judge-signs.ts';
import { readSigns } from '../../signs/steps/read-signs.ts';
import { READ_EVERY_MS } from '../guests-to-read.ts';

const AT_ONCE = 8;

export class HourlyReadings {
  /** By server, for the readings of the last hour. */
  readonly #readAt = new Map<string, EpochMs>();

  /** Reads each of these guests unless it has done so within the hour, and returns those that lack a sign. */
  async findSilent(
    clients: Clients,
    guests: readonly CheckedServer[],
    now: EpochMs,
  ): Promise<CheckedServer[]> {
    for (const [id, at] of this.#readAt) if (Math.abs(now - at) >= READ_EVERY_MS) this.#readAt.delete(id);
    const due = guests.filter(({ id }) => !this.#readAt.has(id));
    const { signal } = new AbortController();
    // The guests of a hypervisor share its tunnels.
    const withTunnels = due.filter(({ signs }) => signs.expected.includes('tunnels'));
    const asksForHost = new Map(withTunnels.map((guest) => [guest.hypervisor, guest]));
    const silent = await mapWithLimit(due, AT_ONCE, async (guest) => {
      const wanted = withoutPackets(guest.signs.expected).filter(
        (sign) => sign !== 'tunnels' || asksForHost.get(guest.hypervisor) === guest,
      );
      this.#readAt.set(guest.id, now);
      return lacksAnySign(guest.signs, await readSigns(clients, guest, wanted, signal), now) ? [guest] : [];
    });
    return silent.flat();
  }
}
