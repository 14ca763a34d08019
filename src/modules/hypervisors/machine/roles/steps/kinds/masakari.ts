/** Masakari takes a reboot for a failure, disables the host and evacuates it, unless the host is in maintenance. */
import { formatList } from '../../../../../../common/format.ts';
import { isSameHost, shortName } from '../../../../../../common/names.ts';
import type { FailoverHost } from '../../../../../openstack/fleet/host-services.ts';
import { noneWithoutCloud } from '../../../../../openstack/fleet/no-cloud.ts';
import { type HostRole, labelHosts, type RoleContext } from '../host-role.ts';

/** The host's entry in Masakari. It is null if there is none, or if somebody else has put the host into maintenance. */
type WatchedHost = FailoverHost | null;

export const masakari: HostRole<WatchedHost> = {
  title: 'Masakari',

  async detect({ cloud }, hosts) {
    const entries = await cloud.failoverHosts().catch(noneWithoutCloud);
    const byShortName = Map.groupBy(entries, ({ hypervisor }) => shortName(hypervisor));
    return labelHosts(hosts, ({ name }) => {
      const entry = byShortName.get(shortName(name))?.find(({ hypervisor }) => isSameHost(hypervisor, name));
      return entry && `Masakari segment ${entry.segmentName}`;
    });
  },

  async whyNot(call, state) {
    const host = await findEntry(call);
    if (host === undefined) return undefined;
    const isPrepared = state !== undefined;
    if (isPrepared && !host.onMaintenance)
      return { why: `somebody has taken ${call.name} out of maintenance in Masakari` };
    const recovering = await call.ctx.cloud.recoveringHosts(host.segmentId);
    if (recovering.length === 0) return undefined;
    return {
      why: `Masakari is handling a failure of ${formatList(recovering)} in segment ${host.segmentName}`,
    };
  },

  async whyNotRecovered({ scope, settings }, host) {
    if (host === null) return undefined;
    const waitedMs = scope.now().getTime() - scope.since.getTime();
    const isNoticed = waitedMs >= settings.masakari.monitorSeconds * 1000;
    return isNoticed ? undefined : 'the Masakari host monitor may not have noticed yet that the host is back';
  },

  preparation: {
    async observe(call) {
      const host = await findEntry(call);
      return host === undefined || host.onMaintenance ? null : host;
    },
    describeUndo: ({ name }, host) =>
      host === null
        ? []
        : [
            `# ${name} is in maintenance in Masakari. Once the host is up, end the maintenance with:`,
            `openstack segment host update --on_maintenance False ${host.segmentId} ${host.id}`,
          ],
    async apply({ ctx }, host) {
      if (host !== null) await ctx.cloud.setOnMaintenance(host, true);
    },
    isInEffect: async (call, host) => host === null || ((await findEntry(call))?.onMaintenance ?? true),
    async undo(call, host) {
      if (host === null) return;
      // Masakari refuses even a request that changes nothing while it handles a failure.
      const entry = await findEntry(call);
      if (entry?.onMaintenance) await call.ctx.cloud.setOnMaintenance(entry, false);
    },
  },
};

async function findEntry({ ctx, name }: RoleContext): Promise<FailoverHost | undefined> {
  return (await ctx.cloud.failoverHosts()).find(({ hypervisor }) => isSameHost(hypervisor, name));
}
