/** Every combination of an update, a harm, its reach and its time, on the rules alone. `test:harms` plays them on the daemon. */
import { describe, expect, it } from 'vitest';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import {
  type GuestFault,
  type HostFault,
  nameHosts,
  playRound,
  type Story,
} from '../../support/ruled-round.ts';
import { newKernel, sameKernel } from '../../support/updates.ts';
import { KERNEL } from '../../support/watched-machines.ts';

const SITE = { hosts: nameHosts({ a: 6, b: 6 }), guestsOnEach: 5 };
const USUAL_NIGHTS = 3;
const REACHES = { 'every host': /./, 'the second kind': /^b/ };
const HOST_FAULTS: HostFault[] = ['fails its checks', 'crashes', 'keeps stalling'];
const GUEST_FAULTS: GuestFault[] = [
  'dies',
  'hangs',
  'loses its port',
  'has a port down in Neutron',
  'is cut off',
  'does not boot',
];

const FURTHER: Ring[] = [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 1 }, { hypervisors: 2 }, 'all'];
const RINGS = {
  'the default rings': {},
  'no rings': { rings: [] },
  'further rings': { rings: FURTHER },
  'a trial that is made longer': { editedRingDays: 1.6 },
} satisfies Record<string, Partial<Story>>;

const WAYS = [false, true].map((isRestart) => ({ isRestart, way: isRestart ? 'restarted' : 'moved' }));
const GUEST_CASES = GUEST_FAULTS.flatMap((fault) =>
  WAYS.flatMap((way) =>
    [false, true].map((isLate) => ({ ...way, fault, isLate, afterHours: isLate ? 6 : 0 })),
  ),
).filter(({ fault, isRestart, isLate }) => fault !== 'does not boot' || (isRestart && !isLate));

function isDoubt({ fault, isLate, isRestart }: (typeof GUEST_CASES)[number]): boolean {
  return fault === 'hangs'
    ? isLate || isRestart
    : fault === 'has a port down in Neutron' || fault === 'does not boot';
}

describe.for([
  ['a kernel', newKernel(), `kernel ${KERNEL}`],
  ['QEMU alone', sameKernel(['qemu 2']), 'update qemu 2'],
  ['firmware', sameKernel(['firmware of 2027-01-12']), 'update firmware of 2027-01-12'],
  ['a snapshot', sameKernel(['snapshot 2']), 'update snapshot 2'],
  ['requests or an own command', sameKernel(['changes of 2027-01-12']), 'update changes of 2027-01-12'],
] as const)('an update of %s', ([, update, breaker]) => {
  const play = (isRestart: boolean, story: Partial<Story>) =>
    playRound({ ...SITE, updateOf: () => update, restartsGuests: () => isRestart, ...story });

  describe.for(Object.entries(REACHES))('that harms %s', ([, reach]) => {
    it.for(HOST_FAULTS.flatMap((fault) => WAYS.map((way) => ({ ...way, fault }))))(
      'reaches at most two hosts if each $fault, and guests are $way',
      async ({ fault, isRestart }) => {
        const { reached, stops } = await play(isRestart, {
          afterReboot: (host) => (reach.test(host) ? fault : undefined),
        });

        expect(stops).toEqual([breaker]);
        expect(reached.filter((host) => reach.test(host)).length).toBeLessThanOrEqual(2);
      },
    );

    const cases = GUEST_CASES.flatMap((one) => [1, 3].map((nth) => ({ ...one, nth })));
    it.for(cases)('is judged in its ring if one in $nth $way guests $fault (late: $isLate)', async (harm) => {
      let arrivals = 0;

      const { reached, stops } = await play(harm.isRestart, {
        afterArrival: (host, isUpdated) =>
          isUpdated && reach.test(host) && ++arrivals % harm.nth === 0 ? harm : undefined,
      });

      // A guest that does not boot beside others that do says something about that guest.
      const isExcused = harm.fault === 'does not boot' && harm.nth > 1;
      expect(stops.includes(breaker)).toBe(!isExcused);
      const mostHosts = isDoubt(harm) ? 3 : 2;
      expect(reached.filter((host) => reach.test(host)).length > mostHosts).toBe(isExcused);
    });
  });

  describe.for(Object.entries(RINGS))('with %s', ([, rings]) => {
    const cases = GUEST_CASES.filter(({ isLate, fault }) => isLate && fault !== 'has a port down in Neutron');
    it.for(cases)('is stopped if each $way guest of the second kind $fault after 30 hours', async (harm) => {
      const { reached, stops } = await play(harm.isRestart, {
        ...rings,
        daysAfterRound: 2,
        afterArrival: (host, isUpdated) =>
          isUpdated && host.startsWith('b') ? { ...harm, afterHours: 30 } : undefined,
      });

      expect(stops).toContain(breaker);
      const mostHosts = 'editedRingDays' in rings ? 2 : 6;
      expect(reached.filter((host) => host.startsWith('b')).length).toBeLessThanOrEqual(mostHosts);
    });
  });

  it.for(HOST_FAULTS)(
    'is stopped after its trial by one host that %s only if that is a crash',
    async (fault) => {
      const { stops } = await play(false, { afterReboot: (host) => (host === 'a5' ? fault : undefined) });

      expect(stops).toEqual(fault === 'crashes' ? [breaker] : []);
    },
  );

  const singleCases = GUEST_CASES.flatMap((one) => [
    { ...one, host: 'a1', when: 'during' },
    { ...one, host: 'a4', when: 'after' },
  ]);
  it.for(singleCases)(
    'is judged $when its trial by a single $way guest that $fault (late: $isLate)',
    async (one) => {
      let arrivals = 0;

      const { reached, stops, nights } = await play(one.isRestart, {
        afterArrival: (host, isUpdated) =>
          isUpdated && host === one.host && ++arrivals === 1 ? one : undefined,
      });

      const diesAtOnce = one.fault === 'dies' && !one.isLate;
      const stopsUpdate = diesAtOnce || (one.when === 'during' && !isDoubt(one));
      expect([stops.includes(breaker), stops.includes('reboot-hypervisors')]).toEqual([
        stopsUpdate,
        diesAtOnce,
      ]);
      expect(reached.length === SITE.hosts.length).toBe(!stopsUpdate);
      expect(isDoubt(one) ? stops : []).toEqual([]);
      expect(nights).toBeLessThanOrEqual(USUAL_NIGHTS + 1);
    },
  );
});

it.for<[string, Story['updateOf'], number]>([
  ['a kernel', () => newKernel(), USUAL_NIGHTS],
  ['QEMU alone', () => sameKernel(['qemu 2']), USUAL_NIGHTS],
  [
    'a kernel, and other microcode for each kind',
    (host) => newKernel([`${host[0]}-microcode 2`]),
    USUAL_NIGHTS,
  ],
  [
    'a kernel, and a driver for the last hosts',
    (host) => newKernel(/[456]/.test(host) ? ['zfs-dkms 2'] : []),
    USUAL_NIGHTS,
  ],
  [
    'a kernel, and QEMU for hosts that lag',
    (host) => (/[2456]/.test(host) ? newKernel(['qemu 2']) : newKernel([], ['qemu 2'])),
    USUAL_NIGHTS,
  ],
  [
    'QEMU, and a kernel for hosts that lag',
    (host) => (/[2456]/.test(host) ? newKernel : sameKernel)(['qemu 2']),
    USUAL_NIGHTS,
  ],
  ['microcode alone', () => sameKernel(['microcode 2']), 2],
])('takes no ring too many and none too few for %s', async ([, updateOf, expected]) => {
  const good = await playRound({ ...SITE, updateOf });
  const bad = await playRound({ ...SITE, updateOf, afterReboot: () => 'crashes' });

  expect([good.reached.length, good.nights]).toEqual([SITE.hosts.length, expected]);
  expect(bad.reached).toHaveLength(expected === USUAL_NIGHTS ? 2 : 4);
});

it('tries one more host after a silent guest, although the other member of the ring is well', async () => {
  const { reached, stops } = await playRound({
    ...SITE,
    guestsOnEach: 1,
    updateOf: () => newKernel(),
    restartsGuests: () => true,
    afterArrival: (host) =>
      host === 'a2' ? undefined : { fault: 'hangs', afterHours: host === 'a1' ? 6 : 3 },
  });

  expect([reached, stops]).toEqual([['a1', 'a2', 'a3'], [`kernel ${KERNEL}`]]);
});
