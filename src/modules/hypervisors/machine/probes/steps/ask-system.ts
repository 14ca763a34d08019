/** Asks a host which operating system it has, and which installation of it. An unreachable host is a result, not an error. */

import type { Clients } from '../../../../../core/context.ts';
import type { CommandResult } from '../../../../../core/hosts/host.ts';
import type { ReportedSystem } from '../../../names/system.ts';
import { describeNoAnswer, PROBE_MS } from './ask-host.ts';

const LONGEST_NAME = 100;

/** `probe` is that of the option `reinstall`. */
export async function askSystem(
  ctx: Pick<Clients, 'host'>,
  name: string,
  { probe }: { readonly probe?: string | undefined },
  signal: AbortSignal,
): Promise<ReportedSystem> {
  try {
    const argv = probe === undefined ? ['cat', '/etc/os-release'] : ['sh', '-c', probe];
    const answer = await ctx.host(name).run(argv, { timeoutMs: PROBE_MS, signal });
    return probe === undefined ? parseOsRelease(answer) : parseSystem(answer);
  } catch (error) {
    signal.throwIfAborted();
    return { unknown: describeNoAnswer(name, error) };
  }
}

function parseOsRelease({ exit, stdout }: CommandResult): ReportedSystem {
  const [id, version] = [/^ID=["']?([\w.-]+)/m, /^VERSION_ID=["']?([\w.~^-]+)/m].map(
    (field) => field.exec(stdout)?.[1],
  );
  return exit === 0 && id && version
    ? { name: `${id} ${version}` }
    : { unknown: '/etc/os-release has no ID and VERSION_ID' };
}

/** A wildcard would match whatever follows the name, such as an error message. */
function parseSystem({ exit, stdout }: CommandResult): ReportedSystem {
  if (exit !== 0) return { unknown: `reinstall.probe failed (exit ${exit})` };
  const name = stdout.trim();
  const isName = name !== '' && !name.includes('\n') && name.length <= LONGEST_NAME;
  return isName ? { name } : { unknown: 'reinstall.probe did not print one short line' };
}

/** Every installation gets a new machine ID. Undefined if the host does not tell. */
export async function askMachineId(
  ctx: Pick<Clients, 'host'>,
  name: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { exit, stdout } = await ctx
      .host(name)
      .run(['cat', '/etc/machine-id'], { timeoutMs: PROBE_MS, signal });
    return (exit === 0 && stdout.trim()) || undefined;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}
