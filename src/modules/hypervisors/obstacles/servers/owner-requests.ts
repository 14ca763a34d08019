/** What an owner is asked to do about a server that blocks a hypervisor, and the setting that would spare her that. */

import type { BlockingServer } from '../../names/reason.ts';
import type { RestartProhibition } from '../../names/restart-prohibition.ts';
import type { ServerCause } from '../../names/server-cause.ts';

interface RequestInWords {
  /** Continues "Please". */
  readonly action: string;
  /** The name of the server follows the action with "of". */
  readonly ofServer?: true;
  /** For the owner. */
  readonly text: string;
  readonly commands: readonly string[];
  /** For operators. */
  readonly setting?: string;
}

type Request = Omit<RequestInWords, 'commands'> & { readonly subcommands: readonly string[] };

const SHUTDOWN: Request = {
  action: 'shut down',
  text: 'We can neither move nor restart such a server ourselves. We will write when you can start it again.',
  subcommands: ['stop'],
};
const ALLOW_MOVE: Request = {
  action: 'allow a move',
  ofServer: true,
  text: 'The metadata of a server tells us whether we may move it while it keeps running.',
  subcommands: ['set --property nightshift:drain=live'],
};

const REQUESTS: Partial<Record<ServerCause['code'], Request>> = {
  locked: {
    action: 'unlock',
    text: 'A lock holds up our maintenance. Unlocking a server does not interrupt it, but we may then restart it or unpause it briefly, after a notice. If that must not happen, please contact us instead.',
    subcommands: ['unlock'],
    setting: 'With the option allow.locked, Nightshift live-migrates locked servers and keeps their locks.',
  },
  'unconfirmed-resize': {
    action: 'confirm or revert the resize',
    ofServer: true,
    text: 'Confirming keeps a server as it is now, and cannot be undone. Reverting restarts it with its old size.',
    subcommands: ['resize confirm', 'resize revert'],
    setting: 'With resize_confirm_window in nova.conf, Nova confirms resizes by itself.',
  },
  'in-error': {
    action: 'repair or delete',
    text: 'We cannot move a server in the status ERROR. A hard reboot usually repairs it.',
    subcommands: ['reboot --hard'],
  },
  'in-rescue': {
    action: 'end the rescue mode',
    ofServer: true,
    text: 'We cannot move a server in rescue mode.',
    subcommands: ['unrescue'],
  },
  paused: {
    action: 'unpause',
    text: 'Our maintenance needs a shutdown, which is impossible while a server is paused. If you no longer need the server, you can delete it instead.',
    subcommands: ['unpause'],
  },
  'moved-while-paused': {
    action: 'unpause',
    text: 'We can safely move a paused server only once, unless it runs in between. You can pause it again at once.',
    subcommands: ['unpause'],
  },
  'policy-ask': ALLOW_MOVE,
  'policy-invalid': ALLOW_MOVE,
  device: SHUTDOWN,
  group: SHUTDOWN,
  'no-room': SHUTDOWN,
  'keeps-failing': SHUTDOWN,
  'needs-secret': SHUTDOWN,
  'policy-never': SHUTDOWN,
};

export function needsShutdown(cause: ServerCause['code']): boolean {
  return REQUESTS[cause] === SHUTDOWN;
}

/** Nova refuses to shut down a paused server. */
export function mustUnpauseFirst({ cause, isPaused }: BlockingServer): boolean {
  return isPaused === true && needsShutdown(cause.code);
}

/** Returns undefined if an owner cannot remove the cause. */
export function describeRequest(cause: ServerCause['code'], id: string): RequestInWords | undefined {
  const request = REQUESTS[cause];
  return (
    request && {
      ...request,
      commands: request.subcommands.map((subcommand) => `openstack server ${subcommand} ${id}`),
    }
  );
}

/** Returns the cause that the owner is asked to remove, if there is one. */
export function findRemovableCause(server: BlockingServer): ServerCause['code'] | undefined {
  const { cause, bar: prohibition } = server;
  const { code } = cause;
  if ('isSiteRule' in cause && cause.isSiteRule) return undefined;
  if ('isPausedByOthers' in cause && cause.isPausedByOthers) return undefined;
  const isLocked = prohibition?.code === 'protected' && prohibition.isLocked;
  if (isLocked && code !== 'policy-never') return 'locked';
  if (needsShutdown(code) && mayNightshiftRestart(code, prohibition)) return undefined;
  if (mustUnpauseFirst(server)) return 'paused';
  return code in REQUESTS ? code : undefined;
}

function mayNightshiftRestart(
  cause: ServerCause['code'],
  prohibition: RestartProhibition | undefined,
): boolean {
  return (
    cause !== 'needs-secret' && prohibition?.code !== 'protected' && prohibition?.code !== 'needs-secret'
  );
}
