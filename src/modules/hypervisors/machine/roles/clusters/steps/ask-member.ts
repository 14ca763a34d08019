/** Asks a member of a cluster for its health. A member that does not answer is unhealthy and stays up. */
import type { Clients } from '../../../../../../core/context.ts';
import { whyOf } from '../../../probes/steps/ask-host.ts';
import { NAMES_PROBE, whyWrongHost } from '../../../probes/verify-host-name.ts';
import { type MemberState, memberProbe, parseMember, unknownMember } from '../cluster-member-probe.ts';
import type { ClusteredService } from '../cluster-schema.ts';

/** The clients of some services have a timeout of half a minute. */
const PROBE_MS = 60_000;

export async function askMember(
  ctx: Clients,
  name: string,
  { service, signal }: { readonly service: ClusteredService; readonly signal: AbortSignal },
): Promise<MemberState> {
  const argv = ['sh', '-c', `${NAMES_PROBE}; exec "$@"`, 'names', ...memberProbe(service)];
  try {
    const answer = await ctx.host(name).run(argv, { timeoutMs: PROBE_MS, signal });
    const wrongHost = whyWrongHost(answer, name);
    return wrongHost === undefined ? parseMember(service, answer) : unknownMember(wrongHost);
  } catch (error) {
    signal.throwIfAborted();
    return unknownMember(whyOf(error));
  }
}
