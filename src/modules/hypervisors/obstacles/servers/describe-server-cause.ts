/** Puts into words why a server blocks its hypervisor, who can change that, and how. */

import { formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { formatObstacles, nameDevice } from '../../../openstack/fleet/pinned.ts';
import {
  KEEPS_FAILING,
  MOVED_WHILE_PAUSED,
  type ServerCause,
  VTPM_SECRET,
} from '../../names/server-cause.ts';

export const STEPS_OF_REBOOT_BY_HAND =
  'claim it, shut down all its servers, reboot it, and start them again. If you use Masakari, keep the host in maintenance there meanwhile, or Masakari evacuates it.';

interface CauseInWords {
  /** Continues the name of the server: "is locked". */
  readonly problem: string;
  /** The same for several servers, if they often have this cause in common: "each have a vTPM". */
  readonly sharedProblem?: string;
  /** The same in a few words, for parentheses and tables: "locked". */
  readonly label: string;
  /** Who can remove the cause. It is nobody if the cause ends by itself. */
  readonly who: 'owner' | 'operator' | 'nobody';
  /** A sentence that is addressed to them. */
  readonly nextStep: string;
  /** The words that take that step, if the id of the server is appended. */
  readonly command?: string;
  /** Tells operators of a setting that would remove the cause. */
  readonly setting?: string;
}

const INTERRUPTED = { cold: 'migrated cold', stop: 'stopped' } as const;
const SHUT_DOWN = { who: 'owner', command: 'openstack server stop' } as const;

export function describeServerCause(cause: ServerCause): CauseInWords {
  switch (cause.code) {
    case 'busy':
      return {
        problem: OPERATIONS.get(cause.status) ?? `is busy (${cause.task})`,
        label: 'busy',
        who: 'nobody',
        nextStep: 'Wait until the operation has finished.',
      };
    case 'would-be-erased':
      return {
        problem: `${cause.why}, so a reinstallation would erase it`,
        label: 'would be erased',
        who: 'operator',
        nextStep:
          'Agree with its owner to move or delete the server. Until then, the hypervisor is only patched.',
      };
    case 'locked':
      return {
        problem: 'is locked',
        label: 'locked',
        who: 'owner',
        nextStep: 'Unlock the server, so that it can be moved.',
        command: 'openstack server unlock',
      };
    case 'in-error':
      return {
        problem: 'is in ERROR and may still run',
        label: 'in ERROR',
        who: 'owner',
        nextStep: 'Repair the server with a hard reboot, or delete it if it is no longer needed.',
        command: 'openstack server reboot --hard',
      };
    case 'in-rescue':
      return {
        problem: 'runs its rescue image, which cannot be moved',
        label: 'in rescue mode',
        who: 'owner',
        nextStep: 'End the rescue mode, so that the server can be moved.',
        command: 'openstack server unrescue',
      };
    case 'unconfirmed-resize':
      return {
        problem: 'has a resize that nobody has confirmed',
        label: 'unconfirmed resize',
        who: 'owner',
        nextStep: 'Confirm or revert the resize.',
        command: 'openstack server resize confirm',
      };
    case 'paused':
      return {
        problem: `is to be ${INTERRUPTED[cause.way]} (${cause.says}), which Nova refuses while it is paused`,
        label: 'paused',
        who: 'owner',
        nextStep: 'Unpause the server.',
        command: 'openstack server unpause',
      };
    case 'moved-while-paused':
      return {
        problem: 'has been paused since its last migration, so another one could crash it',
        label: MOVED_WHILE_PAUSED,
        who: cause.isPausedByOthers ? 'operator' : 'owner',
        nextStep: cause.isPausedByOthers
          ? 'An administrator may have paused it, so an operator must decide. Unpause it for a moment, or delete it.'
          : 'Unpause the server. It can be paused again at once.',
        command: 'openstack server unpause',
        setting: `With QEMU 10 or newer, add "${MOVED_WHILE_PAUSED}" to the option movable instead.`,
      };
    case 'device': {
      const devices = formatList(cause.devices.map(withArticle));
      const { noColdMigration } = cause;
      const nextStep = 'Shut the server down, or delete it when its work is done.';
      return {
        problem: joinClauses(`has ${devices}, so it cannot be live-migrated`, noColdMigration),
        sharedProblem: joinClauses(`each have ${devices}, so they cannot be live-migrated`, noColdMigration),
        label: [formatObstacles(cause.devices), noColdMigration].filter(Boolean).join('; '),
        nextStep,
        ...SHUT_DOWN,
      };
    }
    case 'group':
      return {
        problem: `is tied to its hypervisor by the ${cause.policy} group ${cause.group}`,
        label: `${cause.policy} group ${cause.group}`,
        nextStep: 'Shut the server down until the hypervisor has been rebooted.',
        ...SHUT_DOWN,
      };
    case 'no-room':
      return {
        problem: `fits on no other hypervisor${formatZoneOfRoom(cause)}`,
        label: `no room elsewhere${formatZoneOfRoom(cause)}`,
        nextStep: 'Shut the server down until the hypervisor has been rebooted.',
        ...SHUT_DOWN,
      };
    case 'keeps-failing':
      return {
        problem: joinClauses(
          'cannot be moved, because its live migration keeps failing',
          cause.message && `Nova says "${cause.message.replace(/\.$/, '')}"`,
        ),
        label: KEEPS_FAILING,
        nextStep: 'Shut the server down until the hypervisor has been rebooted.',
        ...SHUT_DOWN,
      };
    case 'member-down':
      return {
        problem: `cannot be shut down while the member ${cause.member} of its cluster has the status ${cause.status}`,
        label: 'cluster member down',
        who: 'operator',
        nextStep: `Ask the owner to start, repair or delete ${cause.member}.`,
      };
    case 'members-together':
      return {
        problem: `cannot be shut down together with ${cause.member}, which is in the same cluster`,
        label: 'cluster members on one hypervisor',
        who: 'operator',
        nextStep: 'Agree with the owner to move one of the two servers, or to shut both down.',
      };
    case 'runs-nightshift':
      return {
        problem: `is needed by Nightshift itself, so it must not be shut down, and it cannot be live-migrated (${cause.tie ? describeServerCause(cause.tie).label : 'drain policy'})`,
        label: 'runs Nightshift',
        who: 'operator',
        nextStep: cause.tie
          ? `Run Nightshift on a server that can be live-migrated, or reboot this hypervisor by hand: ${STEPS_OF_REBOOT_BY_HAND}`
          : 'Allow the server to be moved while it runs.',
        command: cause.tie ? undefined : ALLOW_LIVE,
      };
    case 'needs-secret':
      return {
        problem: 'has a vTPM, so Nightshift may be unable to start it again after a shutdown',
        sharedProblem: 'each have a vTPM, so Nightshift may be unable to start them again after a shutdown',
        label: 'vTPM',
        nextStep: 'Shut the server down until the hypervisor has been rebooted.',
        setting: `If Nightshift's user may read such secrets, add "${VTPM_SECRET}" to the option movable instead.`,
        ...SHUT_DOWN,
      };
    case 'policy-ask':
      return {
        problem: `has an owner who wants to be asked first (${cause.says})`,
        label: cause.says,
        who: 'owner',
        nextStep: 'Allow the server to be moved while it runs.',
        command: ALLOW_LIVE,
      };
    case 'policy-never':
      if (cause.isSiteRule)
        return {
          problem: `must not be touched under a rule of this site (${cause.says})`,
          label: 'drain policy never',
          who: 'operator',
          nextStep:
            'Move the server or shut it down yourself, or change that rule in the option classes or projects.',
        };
      return {
        problem: `has an owner who does not want it touched (${cause.says})`,
        label: 'drain policy never',
        nextStep: 'Shut the server down at a convenient time, or change its drain policy.',
        ...SHUT_DOWN,
      };
    case 'policy-not-allowed':
      return {
        problem: `is only to be ${INTERRUPTED[cause.way]} (${cause.says}), which this site does not allow (allow.${cause.way})`,
        label: `drain policy ${cause.way}`,
        who: 'operator',
        nextStep: `Set the option allow.${cause.way}, or ask the owner to choose another drain policy.`,
      };
    case 'policy-needs-notice':
      return {
        problem: `has to be shut down instead of migrated (${cause.says})`,
        label: 'drain policy stop',
        who: 'nobody',
        nextStep: 'A campaign notifies the owner, and shuts the server down after the notice period.',
      };
    case 'policy-invalid':
      return {
        problem: `has an unknown drain policy (${cause.says}). The valid values are ${formatList(cause.valid)}`,
        label: 'unknown drain policy',
        who: 'owner',
        nextStep: 'Correct the drain policy of the server.',
      };
    case 'cell-down':
      return {
        problem: 'cannot be seen by Nova, because its cell is down',
        label: 'cell down',
        who: 'operator',
        nextStep: "Restore Nova's connection to the database of the cell.",
      };
    case 'orphaned':
      return {
        problem: "is in its cell's database, but Nova does not find it by id",
        label: 'not mapped to its cell',
        who: 'operator',
        nextStep: 'Restore the mapping of the server to its cell with `nova-manage cell_v2 map_instances`.',
      };
    case 'unknown-status':
      return {
        problem: `has the unknown status ${cause.status}`,
        label: `status ${cause.status}`,
        who: 'operator',
        nextStep: 'Find out what the status means, and move the server or shut it down.',
        command: 'openstack server show',
      };
  }
}

function withArticle(stored: string): string {
  const device = nameDevice(stored);
  if (device.endsWith('encryption')) return device;
  return `${/^(?:[aeiou]|FPGA)/.test(device) ? 'an' : 'a'} ${device}`;
}

const ALLOW_LIVE = 'openstack server set --property nightshift:drain=live';

/** What a busy server is doing, by its status in Nova. */
const OPERATIONS: ReadonlyMap<string, string> = new Map([
  ['BUILD', 'is being built'],
  ['REBUILD', 'is being rebuilt'],
  ['REBOOT', 'is being rebooted'],
  ['HARD_REBOOT', 'is being rebooted'],
  ['PASSWORD', 'is having its password changed'],
  ['RESIZE', 'is being resized'],
  ['REVERT_RESIZE', 'is being resized back'],
  ['MIGRATING', 'is being migrated'],
]);

export function formatZoneOfRoom({ zone }: { readonly zone?: string | undefined }): string {
  return zone === undefined ? '' : ` in the zone ${zone}`;
}
