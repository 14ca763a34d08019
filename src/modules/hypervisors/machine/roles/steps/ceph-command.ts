/** Runs the `ceph` command on a machine that can reach the cluster of a hypervisor. */

import type { z } from 'zod';
import { codeOf, messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { CommandResult } from '../../../../../core/hosts/host.ts';
import { whyOf } from '../../probes/steps/ask-host.ts';
import { type CephLayout, extractError, findDaemons, NodeList, OsdTree } from '../ceph-state.ts';
import type { RoleContext } from './host-role.ts';

/** Prefers the host's own `ceph` if it has the admin key. Calls sudo with the bare command, so that a narrow rule is enough. */
const FIND_CEPH = `
PATH=$PATH:/usr/sbin:/sbin
if [ "$(id -u)" = 0 ]; then sudo=; else sudo='sudo -n'; fi
if command -v ceph >/dev/null && [ -e /etc/ceph/ceph.client.admin.keyring ]; then exec $sudo ceph "$@"; fi
if command -v cephadm >/dev/null; then exec $sudo cephadm shell -- ceph "$@"; fi
exec $sudo ceph "$@"`;

/** Without a quorum, the command would wait for five minutes. */
const COMMAND_MS = 45_000;

/** The code of an error which shows that the program, its key or the sudo rule is missing, whatever Ceph's health. */
export const NO_ACCESS = 'ceph-no-access';
const LACKS_ACCESS = /not found|no such file|permission denied|^sudo/i;

export interface CephCommand {
  /** The machine on which it runs. */
  readonly on: string;
  readonly layout: CephLayout;
  ask(this: void, ...args: string[]): Promise<CommandResult>;
  /** Throws unless the command succeeds and prints the expected JSON. */
  read<T>(this: void, schema: z.ZodType<T>, ...args: string[]): Promise<T>;
}

/** The machines to try, in order. `peers` are other hypervisors in the same cluster. */
export function cephMachines(
  { name, settings }: RoleContext,
  peers: readonly string[] = [],
): readonly string[] {
  return settings.ceph.on.length > 0 ? settings.ceph.on : [...peers, name];
}

/** Uses the first machine whose cluster knows the hypervisor. Throws a retryable error with the faults of all. */
export async function openCeph(call: RoleContext, machines: readonly string[]): Promise<CephCommand> {
  const faults: string[] = [];
  let lacksAccess = false;
  for (const on of machines) {
    const { ask, read } = createCommand(call, on);
    try {
      const layout = { tree: await read(OsdTree, 'osd', 'tree'), nodes: await read(NodeList, 'node', 'ls') };
      if (findDaemons(layout, [call.name]) !== undefined) return { on, layout, ask, read };
      faults.push(`the Ceph cluster that ${on} connects to has no host named ${call.name}`);
    } catch (error) {
      call.scope.signal.throwIfAborted();
      faults.push(messageOf(error));
      lacksAccess ||= codeOf(error) === NO_ACCESS;
    }
  }
  throw retryable(joinClauses(...faults), lacksAccess);
}

/** The error of a command that has failed. */
export function cephFailure(on: string, args: readonly string[], why: string): Error {
  return retryable(`\`ceph ${args.join(' ')}\` failed on ${on}: ${why}`, LACKS_ACCESS.test(why));
}

function createCommand({ ctx, scope, settings }: RoleContext, on: string): Pick<CephCommand, 'ask' | 'read'> {
  const { command = ['sh', '-c', FIND_CEPH, 'ceph'] } = settings.ceph;
  const ask: CephCommand['ask'] = async (...args) => {
    try {
      return await ctx.host(on).run([...command, ...args], { timeoutMs: COMMAND_MS, signal: scope.signal });
    } catch (error) {
      scope.signal.throwIfAborted();
      throw cephFailure(on, args, whyOf(error));
    }
  };
  const read: CephCommand['read'] = async (schema, ...args) => {
    const answer = await ask(...args, '--format', 'json');
    if (answer.exit !== 0) throw cephFailure(on, args, extractError(answer));
    try {
      return schema.parse(JSON.parse(answer.stdout));
    } catch {
      throw cephFailure(on, args, 'its output is not the expected JSON');
    }
  };
  return { ask, read };
}

function retryable(message: string, lacksAccess: boolean): Error {
  return Object.assign(new Error(message), { retryable: true, code: lacksAccess ? NO_ACCESS : undefined });
}
