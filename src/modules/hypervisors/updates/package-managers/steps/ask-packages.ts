/** Asks a host over SSH about its packages. An unreachable host is a result, not an error. */
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { type Clients } from '../../../../../core/context.ts';
import { describeSharedCause } from '../../../machine/probes/steps/ask-host.ts';
import { type PackageQuestion, packageProbe } from '../package-probe.ts';
import { type PackageAnswer, parsePackages } from '../parse-packages.ts';

/** dnf is started several times, and may have to download its lists. */
export const PACKAGE_PROBE_MS = 240_000;

/** Asks for the installed packages and the pending updates. */
export async function askPackages(
  ctx: Clients,
  name: string,
  query: PackageQuestion,
  signal: AbortSignal,
): Promise<PackageAnswer> {
  try {
    const options = { timeoutMs: PACKAGE_PROBE_MS, signal };
    return parsePackages(await ctx.host(name).run(packageProbe(query), options), query);
  } catch (error) {
    signal.throwIfAborted();
    return {
      kind: 'unknown',
      why: joinClauses('the host did not list its packages', describeSharedCause(error)),
    };
  }
}
