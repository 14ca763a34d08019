/** Names the hypervisors that no campaign will reboot, although others are running a newer kernel of their series. */

import { formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { compareReleases } from '../../names/kernel-releases.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';

const NAMES_SHOWN = 12;

type HypervisorKernel = Pick<HypervisorStatus, 'name' | 'state' | 'kernel' | 'stoppedKernel'> &
  Partial<Pick<HypervisorStatus, 'obstacles'>>;

export function olderKernelSection(hypervisors: readonly HypervisorKernel[]): ReportSection {
  const withKernel = hypervisors.flatMap(({ kernel, ...host }) => (kernel ? { ...host, kernel } : []));
  const items = [...Map.groupBy(withKernel, ({ kernel }) => seriesOf(kernel)).values()].flatMap(
    listLeftBehind,
  );
  const advice = { text: 'No reboot is planned for them. Check their repositories and the option install.' };
  return {
    key: 'older-kernels',
    title: 'Left on an older kernel',
    items: items.length === 0 ? [] : [...items, advice],
  };
}

/** Returns an item for each older kernel of one series that hypervisors run without needing a reboot. */
function listLeftBehind(series: readonly (HypervisorKernel & { readonly kernel: string })[]): ReportItem[] {
  const kernels = series.filter(({ stoppedKernel }) => !stoppedKernel?.isRunning).map(({ kernel }) => kernel);
  const newest = kernels.toSorted(compareReleases).at(-1);
  const leftBehind = series.filter(
    ({ state, kernel, obstacles = [] }) =>
      state === 'up-to-date' &&
      compareReleases(kernel, newest ?? '') < 0 &&
      !obstacles.some(({ code }) => ['awaits-kernel', 'kernel-cleared', 'kernel-pinned'].includes(code)),
  );
  return [...Map.groupBy(leftBehind, ({ kernel }) => kernel)].map(([kernel, hosts]) => {
    const names = hosts.map(({ name }) => name).toSorted(byName);
    return {
      code: 'older-kernel',
      facts: { hypervisors: names, kernel },
      text: `${formatList(names, NAMES_SHOWN)} ${names.length === 1 ? 'is' : 'are'} still running ${kernel}, while others have ${newest}.`,
    };
  });
}

/** Returns `6.1 amd64` for `6.1.0-28-amd64`. Kernels of other series and flavours are not comparable. */
function seriesOf(release: string): string {
  const version = /^\d+\.\d+/.exec(release)?.[0];
  const flavour = /[a-z].*$/.exec(release)?.[0];
  // Red Hat's minor releases, such as el9_4 and el9_5, and Rocky's rebuilds, such as el9_4.0.1, belong to one series.
  return `${version} ${flavour?.replace(/^(el\d+)(?:_\d+)?(?:\.\d+)*/, '$1')}`;
}
