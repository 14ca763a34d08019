/** Ceph OSDs and monitors: asks whether they may stop, sets `noout` for the host, and waits for recovery. */

import { codeOf, messageOf } from '../../../../../../common/errors.ts';
import { formatList } from '../../../../../../common/format.ts';
import { joinClauses } from '../../../../../../common/text/sentence.ts';
import { asTyped } from '../../../../../../common/text/shell-quote.ts';
import { noneWithoutCloud } from '../../../../../openstack/fleet/no-cloud.ts';
import { countProcesses } from '../../../probes/service-probe.ts';
import {
  type CephDaemons,
  type CephLayout,
  CephStatus,
  extractError,
  findDaemons,
  OsdDump,
  whyDaemonsAreNotBack,
  whyMonitorsMustStay,
  whyNotRedundant,
  whyOsdsMustStay,
  whyQuorumAtRisk,
} from '../../ceph-state.ts';
import { askServices } from '../ask-services.ts';
import { type CephCommand, cephFailure, cephMachines, NO_ACCESS, openCeph } from '../ceph-command.ts';
import { type HostRole, labelHosts, type RoleContext, type RoleRefusal } from '../host-role.ts';

type CephBefore = Pick<CephDaemons, 'osds' | 'monitors'> & {
  /** The host's buckets on which nobody else had set `noout`. */
  readonly unflagged: readonly string[];
  /** Other hypervisors of the cluster, which can run the command while this one is down. */
  readonly peers: readonly string[];
};

const MAX_PEERS = 3;
const NO_DAEMONS: CephDaemons = { osds: [], monitors: [], buckets: [] };

export const ceph: HostRole<CephBefore> = {
  title: 'Ceph',
  processes: ['ceph-osd', 'ceph-mon'],

  detect: async (_, hosts) =>
    labelHosts(hosts, ({ services }) => {
      if (!services.includes('ceph-mon')) return services.includes('ceph-osd') ? 'Ceph OSDs' : undefined;
      return services.includes('ceph-osd') ? 'Ceph OSDs with a monitor' : 'a Ceph monitor';
    }),

  async whyNot(call) {
    let command: CephCommand;
    try {
      command = await openCeph(call, cephMachines(call));
    } catch (error) {
      call.scope.signal.throwIfAborted();
      const why = joinClauses('Ceph cannot be queried', messageOf(error));
      if (codeOf(error) !== NO_ACCESS) return { why };
      const advice = 'Set hostRoles.ceph.on to a machine that has the admin key';
      const { on, command: ownCommand } = call.settings.ceph;
      return { why: joinClauses(why, advice), isUnconfigured: on.length === 0 && ownCommand === undefined };
    }
    return whyCephRefuses(call, command);
  },

  async whyNotRecovered(call, before) {
    const { layout, read } = await openCeph(call, cephMachines(call, before.peers));
    const status = await read(CephStatus, 'status');
    // Hosts that are only rebooting come back soon, so their recovery is waited for as well.
    const daemonsInMaintenance = daemonsOn(
      layout,
      call.othersDown.filter(({ inMaintenance }) => inMaintenance),
    );
    return (
      whyDaemonsAreNotBack(layout, status, before) ?? whyNotRedundant(layout, status, daemonsInMaintenance)
    );
  },

  preparation: {
    async observe(call) {
      const { layout, read } = await openCeph(call, cephMachines(call));
      const { osds, monitors, buckets } = findDaemons(layout, [call.name]) ?? NO_DAEMONS;
      const { crush_node_flags: flags } = await read(OsdDump, 'osd', 'dump');
      const unflagged = buckets.filter((bucket) => !flags[bucket]?.includes('noout'));
      return { osds, monitors, unflagged, peers: await findPeers(call, layout) };
    },
    describeUndo: ({ name, settings: { ceph } }, { unflagged }) =>
      unflagged.length === 0
        ? []
        : [
            `# Ceph's noout flag is set for ${name}. To clear it, run this on ${ceph.on[0] ?? 'a host with the admin key'}:`,
            asTyped([...(ceph.command ?? ['ceph']), 'osd', 'unset-group', 'noout', ...unflagged]),
          ],
    apply: (call, before) => changeNoout(call, before, 'set-group'),
    async isInEffect(call, { unflagged, peers }) {
      if (unflagged.length === 0) return true;
      const { read } = await openCeph(call, cephMachines(call, peers));
      const { crush_node_flags: flags } = await read(OsdDump, 'osd', 'dump');
      return unflagged.every((bucket) => flags[bucket]?.includes('noout'));
    },
    undo: (call, before) => changeNoout(call, before, 'unset-group'),
  },
};

async function whyCephRefuses(
  call: RoleContext,
  { layout, ask, read }: CephCommand,
): Promise<RoleRefusal | undefined> {
  const { name, othersDown } = call;
  const status = await read(CephStatus, 'status');
  const weakness = whyNotRedundant(layout, status, daemonsOn(layout, othersDown));
  if (weakness !== undefined) return { why: joinClauses('Ceph is not fully redundant', weakness) };

  const own = daemonsOn(layout, [call]);
  const running = await countDaemons(call);
  if (running.osds > 0 && own.osds.length === 0)
    return { why: `${name} runs OSDs that Ceph does not list under that name` };

  const stopping = daemonsOn(layout, [call, ...othersDown]);
  let refusal: string | undefined;
  if (own.osds.length > 0)
    refusal = whyOsdsMustStay(
      await ask('osd', 'ok-to-stop', ...stopping.osds.map(String), '--format', 'json'),
    );
  if (own.monitors.length > 0)
    refusal ??= whyMonitorsMustStay(await ask('mon', 'ok-to-stop', ...stopping.monitors));
  // A monitor in a container has a host name of its own. Each host that is down may have such a monitor too.
  if (running.monitors > own.monitors.length)
    refusal ??= whyQuorumAtRisk(layout, status, running.monitors + othersDown.length);
  if (refusal === undefined) return undefined;
  const others = othersDown
    .map((host) => host.name)
    .filter((host) => findDaemons(layout, [host]) !== undefined);
  const together = others.length === 0 ? '' : ` together with ${formatList(others)}`;
  return { why: `Ceph does not allow stopping ${name}${together}: ${refusal}` };
}

/** The daemons that run on the host according to the host itself, whatever names Ceph has for them. */
async function countDaemons({
  ctx,
  scope: { signal },
  name,
}: RoleContext): Promise<Record<'osds' | 'monitors', number>> {
  const listing = await askServices(ctx, name, signal);
  return {
    osds: countProcesses(listing, 'ceph-osd'),
    monitors: countProcesses(listing, 'ceph-mon'),
  };
}

function daemonsOn(layout: CephLayout, hosts: readonly { readonly name: string }[]): CephDaemons {
  const names = hosts.map(({ name }) => name);
  return findDaemons(layout, names) ?? NO_DAEMONS;
}

/** Hosts of monitors come first, because they usually have the admin key. */
async function findPeers({ ctx, name, settings }: RoleContext, layout: CephLayout): Promise<string[]> {
  if (settings.ceph.on.length > 0) return [];
  const peers = (await ctx.cloud.hypervisors().catch(noneWithoutCloud)).flatMap((other) => {
    const daemons = other.up && other.name !== name ? findDaemons(layout, [other.name]) : undefined;
    return daemons === undefined ? [] : [{ name: other.name, monitors: daemons.monitors.length }];
  });
  return peers
    .toSorted((a, b) => b.monitors - a.monitors)
    .slice(0, MAX_PEERS)
    .map((peer) => peer.name);
}

async function changeNoout(
  call: RoleContext,
  { unflagged, peers }: CephBefore,
  verb: 'set-group' | 'unset-group',
): Promise<void> {
  if (unflagged.length === 0) return;
  const { on, ask } = await openCeph(call, cephMachines(call, peers));
  const args = ['osd', verb, 'noout', ...unflagged];
  const answer = await ask(...args);
  if (answer.exit !== 0) throw cephFailure(on, args, extractError(answer));
  call.scope.log.info(
    `${verb === 'set-group' ? 'Set' : 'Cleared'} Ceph's noout flag for ${formatList(unflagged)}.`,
  );
}
