/** A kernel rolls out ring by ring, and trouble in one ring holds all later ones. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toIso } from '../../../../../src/common/time/instant.ts';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import { limitByRings } from '../../../../../src/modules/hypervisors/planner/rings/rings.ts';
import type { RingInput } from '../../../../../src/modules/hypervisors/planner/rings/rollout-progress.ts';
import { applyStartRules } from '../../../../../src/modules/hypervisors/planner/start-rules.ts';
import { rebootReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { RebootRecord } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import type { Hypervisor, Server } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { ANYWHERE } from '../../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { hypervisor, needsNone, needsReboot, server } from '../../../../support/builders.ts';
import { claimUntil, crashAt, hoursAgo, watched } from '../../support/watched-machines.ts';

const K = '6.1.0-28';
const DAY_MS = 86_400_000;
const NOW = Date.parse('2026-11-24T22:41:00Z');
const RINGS: Ring[] = [{ hypervisors: 1 }, { hypervisors: 2 }, { aggregate: 'canary' }, 'all'];
const NAMES = ['hv1', 'hv2', 'hv3', 'hv4', 'hv5', 'hv6', 'hv7'];
const ONE_GIB = { ramMb: 1024, vcpus: 1, diskGb: 1 };
const WITH_1_GIB_FREE = { physicalRamMb: 2048, used: ONE_GIB };

interface Case {
  /** How many days ago each was verified. */
  readonly verified?: Readonly<Record<string, number>>;
  readonly is?: Readonly<Record<string, Partial<Hypervisor>>>;
  readonly servers?: readonly Server[];
  readonly records?: Readonly<Record<string, Partial<RebootRecord>>>;
  readonly rings?: readonly Ring[];
  readonly runs?: Readonly<Record<string, string>>;
  readonly more?: Partial<RingInput>;
}

function record(daysAgo: number, more: Partial<RebootRecord> = {}): RebootRecord {
  const at = NOW - daysAgo * DAY_MS;
  return { at, verdict: 'done', why: 'rebooted', kernel: K, run: 'r', took: [], ...more };
}

/** Seven hypervisors, hv5 and hv6 in aggregate canary. Those not yet verified are ready to go. */
function tonight({
  verified = {},
  is = {},
  servers = [],
  records = {},
  rings = RINGS,
  runs = {},
  more,
}: Case) {
  const hypervisors = NAMES.map((name) =>
    hypervisor(name, { aggregates: ['hv5', 'hv6'].includes(name) ? ['canary'] : [], ...is[name] }),
  );
  const ready = NAMES.filter((name) => !(name in verified));
  const needs = Object.fromEntries(
    NAMES.map((name) => {
      const need = ready.includes(name) ? needsReboot() : needsNone();
      return [name, runs[name] === undefined ? need : { ...needsReboot(), running: runs[name] }];
    }),
  );
  const known = Object.fromEntries(
    Object.entries(verified).map(([name, days]) => [name, record(days, records[name])]),
  );
  const fleet = { takenAt: toIso(NOW), hypervisors, servers, groups: [] };
  const sources = ready
    .filter((name) => servers.some((one) => one.hypervisor === name))
    .map((name) => ({ name, keepsGuests: false }));
  const world = { fleet, needs, records: known, lost: ['moved'], ready, now: NOW, zone: 'UTC' };
  const gate = limitByRings(
    { rings, ringDays: 1 },
    { ...world, claims: {}, machines: {}, reach: ANYWHERE, sources, underWay: [], ...more },
  );
  const { order, held } = applyStartRules(
    ready.map((name) => ({ name })),
    [gate],
    99,
  );
  return {
    go: order.map(({ name }) => name),
    why: Object.fromEntries(held.map((one) => [one.name, one.why])),
    pausedBy: gate.pausedBy('hv2'),
  };
}

describe('rollout rings', () => {
  it.each<{ what: string; given: Case; go: string[]; why?: Record<string, string> }>([
    { what: 'block no hypervisor if none are configured', given: { rings: [] }, go: NAMES },
    {
      what: 'keep a place for a hypervisor that another run is rebooting',
      given: { rings: [{ hypervisors: 2 }, 'all'], more: { underWay: ['hv9'] } },
      go: ['hv1'],
    },
    {
      what: 'count a hypervisor once if its run has verified it but has not ended',
      given: { rings: [{ hypervisors: 2 }, 'all'], verified: { hv1: 0 }, more: { underWay: ['hv1'] } },
      go: ['hv2'],
    },
    {
      what: 'start with one hypervisor',
      given: {},
      go: ['hv1'],
      why: { hv2: `kernel ${K} goes to 1 other hypervisor first` },
    },
    {
      what: 'delay the second ring for a day',
      given: { verified: { hv1: 0.5 } },
      go: [],
      why: {
        hv2: `kernel ${K} is on trial on other hypervisors until Wed 25 Nov 2026`,
        hv5: `kernel ${K} is on trial on other hypervisors until Wed 25 Nov 2026`,
      },
    },
    {
      what: 'continue with the second ring after the delay',
      given: { verified: { hv1: 1 } },
      go: ['hv2', 'hv3'],
    },
    {
      what: 'complete a ring that was started on an earlier night',
      given: { verified: { hv1: 3, hv2: 1.5 } },
      go: ['hv3'],
      why: { hv4: `kernel ${K} goes to 2 other hypervisors first` },
    },
    {
      what: 'can consist of a whole aggregate',
      given: { verified: { hv1: 5, hv2: 3, hv3: 3 } },
      go: ['hv5', 'hv6'],
      why: { hv4: `kernel ${K} goes to the aggregate canary first` },
    },
    {
      what: 'can end with all remaining hypervisors',
      given: { verified: { hv1: 9, hv2: 7, hv3: 7, hv5: 2, hv6: 2 } },
      go: ['hv4', 'hv7'],
    },
    {
      what: 'count a member of the aggregate that was rebooted in an earlier ring',
      given: { verified: { hv5: 9, hv2: 7, hv6: 7 } },
      go: ['hv1', 'hv3', 'hv4', 'hv7'],
    },
    {
      what: 'include no further hypervisors after the last ring',
      given: { rings: [{ hypervisors: 1 }], verified: { hv1: 2 } },
      go: [],
      why: { hv2: `it is not in any rollout ring of kernel ${K}; the last is ring 1` },
    },
    {
      what: 'do not count a hypervisor that was rebooted into another kernel',
      given: { verified: { hv1: 9 }, records: { hv1: { kernel: '6.1.0-18' } } },
      go: ['hv2'],
    },
    {
      what: 'do not count a hypervisor that was returned to service without a reboot',
      given: { verified: { hv1: 9 }, records: { hv1: { verdict: 'given back' } } },
      go: ['hv2'],
    },
  ])(
    'decides which hypervisors a staged rollout may reboot next (the rollout rings $what)',
    ({ given, go, why = {} }) => {
      const answer = tonight(given);

      expect(answer.go).toEqual(go);
      expect(answer.why).toMatchObject(why);
    },
  );

  it.each<{ what: string; given: Case; sick: string }>([
    {
      what: 'its service is down',
      given: { is: { hv1: { up: false } } },
      sick: 'the compute service of hv1 is down (ring 1)',
    },
    {
      what: 'somebody has disabled it after it lost a server',
      given: { is: { hv1: { disabled: 'crashed' } }, servers: [server('moved', 'hv1')] },
      sick: 'hv1 is disabled by somebody else: "crashed" (ring 1)',
    },
    {
      what: 'somebody went back to the old kernel',
      given: { runs: { hv1: '6.1.0-18' } },
      sick: 'hv1 is now running a different kernel, 6.1.0-18 (ring 1)',
    },
    {
      what: 'a server that was moved to it is in ERROR',
      given: { servers: [server('moved', 'hv1', { status: 'ERROR' })] },
      sick: 'moved failed on hv1, and is still in ERROR (ring 1)',
    },
  ])(
    'blocks all later stages of a rollout if a hypervisor in the first stage has a problem ($what)',
    ({ given, sick }) => {
      const { go, why, pausedBy } = tonight({ ...given, verified: { hv1: 9 } });

      expect({ go, pausedBy }).toEqual({ go: [], pausedBy: 'hv1' });
      expect(why.hv2).toBe(`ring 2 of kernel ${K} is paused, because ${sick}`);
    },
  );

  it('goes on while a member is disabled for its next reboot', () => {
    const { go } = tonight({ is: { hv1: { disabled: rebootReason('later') } }, verified: { hv1: 9 } });

    expect(go).toEqual(['hv2', 'hv3']);
  });

  it('gives the place of a healthy member that somebody has disabled to another hypervisor', () => {
    const { go } = tonight({ is: { hv1: { disabled: 'kept free for a course' } }, verified: { hv1: 9 } });

    expect(go).toEqual(['hv2']);
  });

  it('lets a member that has crashed keep its place when somebody disables it', () => {
    const crashed = { verified: { hv1: 9 }, more: { machines: { hv1: watched({ crashes: [crashAt(5)] }) } } };

    expect(tonight({ ...crashed, is: { hv1: { disabled: 'crashed' } } })).toEqual(tonight(crashed));
  });

  it('continues with the next stage of a rollout despite an unrelated server in ERROR, once the lost server runs again', () => {
    const servers = [server('a', 'hv1', { status: 'ERROR' }), server('moved', 'hv1')];

    expect(tonight({ servers, verified: { hv1: 9 } }).go).toEqual(['hv2', 'hv3']);
  });

  it('never installs a kernel more than one stage ahead of the finished stages of a rollout', async () => {
    const days = fc.constantFrom(0.2, 0.9, 1, 2, 30);
    await fc.assert(
      fc.property(fc.dictionary(fc.constantFrom(...NAMES), days), (verified) => {
        const { go } = tonight({ verified, rings: [{ hypervisors: 1 }, { hypervisors: 2 }, 'all'] });

        const ages = Object.values(verified).toSorted((a, b) => b - a);
        // Independent of the code under test: each ring follows a day after the end of the previous one.
        const [first, , third] = ages;
        const most =
          first === undefined ? 1 : first < 1 ? 0 : third === undefined ? 3 - ages.length : third < 1 ? 0 : 7;
        expect(go.length).toBeLessThanOrEqual(most);
        if (Object.keys(verified).length < NAMES.length && most > 0) expect(go.length).toBeGreaterThan(0);
      }),
    );
  });
});

describe('a first ring of two hypervisors', () => {
  const rings: Ring[] = [{ hypervisors: 2 }, 'all'];
  const on = (...names: string[]) => names.map((name) => server(`web-${name}`, name));
  const DONE = { hv1: 2, hv2: 2 };
  const REST = NAMES.slice(2);
  const hv1 = (boot: Parameters<typeof watched>[0]) => ({ machines: { hv1: watched(boot) } });

  it.for<[string, Case, string[]]>([
    ['takes an empty hypervisor, and then one with servers', { servers: on('hv4', 'hv5') }, ['hv1', 'hv4']],
    [
      'takes servers that stay in their zone',
      { servers: on('hv4', 'hv5'), is: { hv4: { zone: 'far' } } },
      ['hv1', 'hv5'],
    ],
    [
      'takes servers that can migrate to the first',
      { servers: on('hv4', 'hv5'), is: { hv1: { version: 7 }, hv4: { version: 8 } } },
      ['hv1', 'hv5'],
    ],
    [
      'takes a hypervisor whose servers are restarted on it',
      { is: { hv6: { zone: 'far' } }, more: { sources: [{ name: 'hv6', keepsGuests: true }] } },
      ['hv1', 'hv6'],
    ],
    ['takes any two in an empty cloud', {}, ['hv1', 'hv2']],
    [
      'takes any second if the first has guests',
      { verified: { hv1: 1 }, servers: on('hv1', 'hv4') },
      ['hv2'],
    ],
    [
      'is followed by the others a day after its first guest',
      { verified: DONE, servers: on('hv1', 'hv4'), more: hv1({ guestsSince: hoursAgo(24) }) },
      REST,
    ],
    [
      'holds the others until its first guest is a day old',
      { verified: DONE, servers: on('hv1', 'hv4'), more: hv1({ guestsSince: hoursAgo(23) }) },
      [],
    ],
    [
      'holds the others until its last reboot is a day old',
      { verified: { hv1: 2, hv2: 0.5 }, servers: on('hv1', 'hv4'), more: hv1({ guestsSince: hoursAgo(40) }) },
      [],
    ],
    [
      'counts the day anew after a crash',
      { verified: DONE, servers: on('hv1'), more: hv1({ guestsSince: hoursAgo(40), crashes: [crashAt(5)] }) },
      [],
    ],
    [
      'gets guests from one more hypervisor if it has stayed empty',
      { verified: DONE, servers: on('hv4', 'hv5') },
      ['hv4'],
    ],
    [
      'does not count the dead guests of a crashed member',
      {
        verified: DONE,
        servers: on('hv1', 'hv4'),
        is: { hv1: { up: false } },
        more: hv1({ crashes: [crashAt(30)] }),
      },
      ['hv4'],
    ],
    [
      'takes a second whose servers fit into the memory that is left on the first',
      {
        verified: { hv1: 1 },
        is: { hv1: WITH_1_GIB_FREE },
        servers: [...on('hv2'), server('tiny', 'hv4', { size: ONE_GIB })],
      },
      ['hv4'],
    ],
    [
      'is followed by only one hypervisor even if it has no room for guests',
      { verified: DONE, is: { hv1: WITH_1_GIB_FREE, hv2: WITH_1_GIB_FREE }, servers: on('hv4', 'hv5') },
      ['hv4'],
    ],
    ['holds nothing in an empty cloud', { verified: DONE }, REST],
    [
      'holds nothing for a claimed member',
      { verified: DONE, is: { hv1: { up: false } }, more: { claims: { hv1: claimUntil(-1) } } },
      REST,
    ],
    [
      'foresees no pause for the days after the claim of a member that is down now',
      {
        verified: DONE,
        is: { hv1: { up: false } },
        more: { claims: { hv1: claimUntil(-1) }, now: NOW + DAY_MS },
      },
      REST,
    ],
    [
      'holds nothing for a member in maintenance',
      { verified: DONE, is: { hv1: { disabled: 'nightshift r: maintenance: disk' } } },
      REST,
    ],
  ])('%s', ([, given, go]) => {
    expect(tonight({ rings, ...given }).go).toEqual(go);
  });
});
