/** Asks a host over SSH about its packages. An unreachable host is a result, not an error. */
import { isUnanswered } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { type Clients } from '../../../../../core/context.ts';
import { parseLines } from '../../../machine/probes/host-boot.ts';
import { describeSharedCause } from '../../../machine/probes/steps/ask-host.ts';
import { olderGuestsProbe } from '../libvirt-container.ts';
import { type PackageQuestion, packageProbe } from '../package-probe.ts';
import { type PackageAnswer, parsePackages } from '../parse-packages.ts';
import { markSkippedUpdates } from './ask-solver.ts';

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
    const host = ctx.host(name);
    const answer = await host.run(packageProbe(query), options);
    const probe = olderGuestsProbe(answer.stdout, Number(parseLines(answer.stdout).get('booted')) || 0);
    const ofGuests = probe === undefined ? '' : (await host.run(probe, options)).stdout;
    const parsed = parsePackages({ ...answer, stdout: `${answer.stdout}\n${ofGuests}` }, query);
    if (parsed.kind === 'unknown' || query.install !== 'all') return parsed;
    return { kind: 'known', packages: await markSkippedUpdates(host, parsed.packages, options) };
  } catch (error) {
    signal.throwIfAborted();
    return {
      kind: 'unknown',
      why: joinClauses('the host did not list its packages', describeSharedCause(error)),
      isUnanswered: isUnanswered(error),
    };
  }
}
