/** Names the hypervisors that no campaign will reboot, although others are running a newer kernel of their series. */

import { formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import type { ReportSection } from '../../../core/reports/report.ts';
import type { HypervisorStatus } from '../state/hypervisor-status.ts';

const NAMES_SHOWN = 12;

export function olderKernelSection(
  hypervisors: readonly Pick<HypervisorStatus, 'name' | 'state' | 'kernel'>[],
): ReportSection {
  const running = hypervisors.flatMap(({ kernel, ...host }) => (kernel ? { ...host, kernel } : []));
  const items = [...Map.groupBy(running, ({ kernel }) => seriesOf(kernel)).values()].flatMap((series) => {
    const newest = series
      .map(({ kernel }) => kernel)
      .toSorted(byName)
      .at(-1);
    const leftBehind = series.filter(({ state, kernel }) => state === 'up-to-date' && kernel !== newest);
    return Array.from(
      Map.groupBy(leftBehind, ({ kernel }) => kernel),
      ([kernel, hosts]) => {
        const names = hosts.map(({ name }) => name).toSorted(byName);
        return {
          code: 'older-kernel',
          facts: { hypervisors: names, kernel },
          text: `${formatList(names, NAMES_SHOWN)} ${names.length === 1 ? 'is' : 'are'} still running ${kernel}, while others have ${newest}.`,
        };
      },
    );
  });
  const text = 'No reboot is planned for them. Check their repositories and the option install.';
  return {
    key: 'older-kernels',
    title: 'Left on an older kernel',
    items: items.length === 0 ? [] : [...items, { text }],
  };
}

/** Returns `6.1 amd64` for `6.1.0-28-amd64`. Kernels of other series and flavours are not comparable. */
function seriesOf(release: string): string {
  return `${/^\d+\.\d+/.exec(release)?.[0]} ${/[a-z].*$/.exec(release)?.[0].replace(/^(el\d+)_\d+/, '$1')}`;
}
