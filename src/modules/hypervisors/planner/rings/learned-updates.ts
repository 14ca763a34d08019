/**
 * A reboot may bring other versions than its plan expected, through the site's own command or a newer package. The ring of
 * the expected versions would then stay empty, and each further plan of that night would fill it again.
 */

import { packageNameIn, type Update } from '../../names/update.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { kernelToBoot } from '../../tables/reboot-need.ts';

type Needs = Readonly<Record<string, RebootNeed>>;

interface Reboot {
  readonly expected: RebootNeed | undefined;
  readonly got: Update;
}

/** The same needs, with the versions that these reboots have got in place of the expected ones. */
export function withLearnedUpdates(needs: Needs, reboots: readonly Reboot[]): Needs {
  const kernels = new Map<string, string>();
  const versions = new Map<string, string>();
  for (const { expected, got } of reboots) {
    // The kernel of a new system says nothing about what an update of the old one installs.
    if (expected?.need !== 'yes' || expected.reinstall !== undefined) continue;
    if (kernelToBoot(expected) !== got.kernel) kernels.set(kernelToBoot(expected), got.kernel);
    for (const version of expected.brings?.added ?? []) {
      const actual = got.brings?.added.find((other) => packageNameIn(other) === packageNameIn(version));
      if (actual !== undefined && actual !== version) versions.set(version, actual);
    }
  }
  const correct = (need: RebootNeed): RebootNeed => {
    if (need.need !== 'yes' || need.goesBack) return need;
    const { brings } = need;
    return {
      ...need,
      kernelAfterUpdate: kernels.get(kernelToBoot(need)) ?? need.kernelAfterUpdate,
      brings: brings && { ...brings, added: brings.added.map((version) => versions.get(version) ?? version) },
    };
  };
  return Object.fromEntries(Object.entries(needs).map(([name, need]) => [name, correct(need)]));
}
