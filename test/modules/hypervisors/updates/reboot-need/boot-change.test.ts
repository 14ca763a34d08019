/** A reboot is on trial unless it is shown to bring nothing. */
import { expect, it } from 'vitest';
import {
  type DueHost,
  foreseeBoot,
} from '../../../../../src/modules/hypervisors/updates/reboot-need/boot-change.ts';

type Case = Partial<Omit<DueHost, 'need'>> & { readonly need?: Partial<DueHost['need']> };

const KERNEL = { need: { next: '51' } };
const QEMU = { versions: { added: ['qemu 2'], kept: [], isKernelRebuilt: false } };
const IMAGE = { need: { image: { version: 'container/qemu 2', hasOlderGuests: true } } } as const;
const FIRMWARE = { need: { firmware: true } } as const;
const SELECT = { on: '{{ machine }}', run: ['select', '{{ snapshot }}'], withinMinutes: 5 };
const OTHER = { on: '{{ machine }}', run: ['prepare'], withinMinutes: 5 };
const SNAPSHOT = { snapshot: 's2', before: [SELECT] };
const REACHED = { kind: 'reached', selected: 's2' } as const;

it.for<[string, string[], Case, string[]]>([
  ['uptime', ['uptime'], {}, []],
  ['uptime, with packages to install', ['uptime'], { installsPackages: true }, ['changes']],
  ['uptime, on a host that lists no packages', ['uptime'], { versions: undefined }, ['changes']],
  ['uptime, with an own update', ['uptime'], { settings: { update: 'x' } }, ['changes']],
  [
    'uptime, with an own update that has nothing to do',
    ['uptime'],
    { settings: { update: 'x', updateProbe: 'y' } },
    [],
  ],
  ['uptime, with a command in before', ['uptime'], { settings: { before: [OTHER] } }, ['changes']],
  ['uptime, on the selected snapshot', ['uptime'], { settings: SNAPSHOT, snapshot: REACHED }, []],
  ['a kernel', ['kernel:51', 'reboot-required:linux-image'], KERNEL, []],
  ['QEMU', ['install:qemu=2'], QEMU, ['qemu 2']],
  ['an image', ['inactive:qemu'], IMAGE, []],
  ['a library beside an image', ['inactive:qemu', 'reboot-required:libc6'], IMAGE, ['changes']],
  ['a library', ['reboot-required:libc6'], {}, ['changes']],
  ['a request', ['request:kim:iommu=pt'], {}, ['changes']],
  ['a request beside a kernel', ['kernel:51', 'request:kim:iommu=pt'], KERNEL, ['changes']],
  ['a mitigation beside a kernel', ['kernel:51', 'fix:CVE-1:mitigate'], KERNEL, ['changes']],
  ['an unknown reason beside a kernel', ['kernel:51', 'something new'], KERNEL, ['changes']],
  ['requested firmware', ['request:kim:BIOS'], FIRMWARE, ['firmware']],
  ['staged firmware', ['firmware'], FIRMWARE, ['firmware']],
  [
    'a request beside staged firmware',
    ['request:kim:iommu=pt', 'firmware'],
    FIRMWARE,
    ['firmware', 'changes'],
  ],
  ['an own update', ['update'], { ...QEMU, settings: { update: 'x', updateProbe: 'y' } }, ['changes']],
  [
    'a snapshot',
    ['update'],
    { ...QEMU, settings: { ...SNAPSHOT, before: [SELECT, OTHER] } },
    ['snapshot s2'],
  ],
  [
    "another snapshot than the site's",
    ['update'],
    { settings: { ...SNAPSHOT, snapshot: 's3' }, snapshot: REACHED },
    ['snapshot s3'],
  ],
])('names what a reboot for %s brings', ([, signs, host, expected]) => {
  const { brings, batches } = foreseeBoot({
    settings: {},
    versions: { added: [], kept: [], isKernelRebuilt: false },
    installsPackages: false,
    snapshot: undefined,
    ...host,
    need: { need: 'yes', why: '', bootId: 'b', running: '50', next: '50', signs, ...host.need },
  });

  expect([...brings.added, ...batches]).toEqual(expected);
});
