/** Shadow mode's comparison of planned and actual reboots accounts for each reboot exactly once. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { renderSections } from '../../../../src/core/reports/render-text.ts';
import { compareShadow } from '../../../../src/modules/hypervisors/shadow/compare-shadow.ts';
import {
  countAgreement,
  countShadow,
  SHADOW_VERDICTS,
  type ShadowCase,
} from '../../../../src/modules/hypervisors/shadow/shadow-case.ts';
import {
  listBoots,
  type ShadowNight,
  shadowNight,
} from '../../../../src/modules/hypervisors/shadow/shadow-night.ts';
import { describeShadow } from '../../../../src/modules/hypervisors/shadow/shadow-report.ts';
import { needsNone, needsReboot } from '../../../support/builders.ts';

type Night = {
  readonly do?: readonly string[];
  readonly later?: readonly string[];
  readonly wait?: readonly string[];
  readonly hold?: readonly string[];
  /** `hv1:2` is hv1 in its second boot. */
  readonly boots: readonly string[];
};

function at(day: number): string {
  return new Date(Date.UTC(2026, 10, 23 + day, 22, 30)).toISOString();
}

function bootsIn(words: readonly string[]) {
  return Object.fromEntries(
    words.map((word) => {
      const [name = '', bootId = '', bootedAt] = word.split(/[:=]/);
      return [name, { bootId, running: '6.1.0-18', ...(bootedAt && { bootedAt: at(Number(bootedAt)) }) }];
    }),
  );
}

/** Consecutive nights from Tue 24 Nov. */
function nightsOf(...nights: readonly Night[]): ShadowNight[] {
  return nights.map(({ do: order = [], later = [], wait = [], hold = [], boots }, n) => ({
    run: `r~${n + 1}`,
    at: at(n + 1),
    order: order.map((name) => ({ name, why: 'old kernel', seconds: 60 })),
    later,
    waits: wait.map((name) => ({ name, why: 'gpu-a' })),
    held: hold.map((name) => ({ name, why: 'disk swap' })),
    boots: bootsIn(boots),
  }));
}

function compare(nights: readonly Night[], now?: readonly string[]): string[] {
  const look = now && { at: at(nights.length + 1), boots: bootsIn(now) };
  return compareShadow(nightsOf(...nights), look).map(({ name, verdict }) => `${name} ${verdict}`);
}

describe('the comparison of planned and manual reboots', () => {
  it.each<[string, Night, string, string]>([
    [
      'Nightshift planned the reboot and operators performed it',
      { do: ['hv1'], boots: ['hv1:1'] },
      'hv1:2',
      'both',
    ],
    [
      'Nightshift planned the reboot and operators did not perform it',
      { do: ['hv1'], boots: ['hv1:1'] },
      'hv1:1',
      'only we',
    ],
    [
      'the reboot was planned for later and operators performed it',
      { later: ['hv1'], boots: ['hv1:1'] },
      'hv1:2',
      'sooner',
    ],
    [
      'the reboot was planned for later and operators did not perform it',
      { later: ['hv1'], boots: ['hv1:1'] },
      'hv1:1',
      'open',
    ],
    [
      'Nightshift skipped it and operators rebooted it',
      { hold: ['hv1'], boots: ['hv1:1'] },
      'hv1:2',
      'only they',
    ],
    [
      'Nightshift skipped it and operators did not reboot it',
      { hold: ['hv1'], boots: ['hv1:1'] },
      'hv1:1',
      'left',
    ],
    [
      'Nightshift would have waited and operators rebooted it',
      { wait: ['hv1'], boots: ['hv1:1'] },
      'hv1:2',
      'only they',
    ],
    [
      'Nightshift would have waited and operators did not reboot it',
      { wait: ['hv1'], boots: ['hv1:1'] },
      'hv1:1',
      'left',
    ],
    ['it needed no reboot and operators rebooted it', { boots: ['hv1:1'] }, 'hv1:2', 'only they'],
    ['it has been unreachable since the plan', { do: ['hv1'], boots: ['hv1:1'] }, 'hv2:1', 'unseen'],
    ['it was unreachable on the night of the plan', { hold: ['hv1'], boots: [] }, 'hv1:1', 'unseen'],
  ])(
    'classifies a hypervisor in the comparison of planned and manual reboots when %s',
    (_, night, now, verdict) => {
      expect(compare([night], [now])).toEqual([`hv1 ${verdict}`]);
    },
  );

  it('the comparison of planned and manual reboots is empty if no reboot was needed or performed', () => {
    expect(compare([{ boots: ['hv1:1'] }], ['hv1:1'])).toEqual([]);
  });

  it('does not count a planned reboot as missed on the night it was planned', () => {
    expect(compare([{ do: ['hv1'], hold: ['hv2'], boots: ['hv1:1', 'hv2:1'] }])).toEqual([
      'hv1 unseen',
      'hv2 unseen',
    ]);
  });
});

it('the comparison of planned and manual reboots assumes that each planned reboot happened, and moves on to the next hypervisor the following night', () => {
  const nights = [
    { do: ['hv1'], later: ['hv2', 'hv3'], boots: ['hv1:1', 'hv2:1', 'hv3:1'] },
    { do: ['hv1'], later: ['hv2', 'hv3'], boots: ['hv1:1', 'hv2:1', 'hv3:1'] },
  ];

  expect(compare(nights, ['hv1:2', 'hv2:2', 'hv3:2'])).toEqual(['hv1 both', 'hv2 both', 'hv3 sooner']);
  expect(compare(nights.slice(0, 1), ['hv1:2', 'hv2:2', 'hv3:2'])).toEqual([
    'hv1 both',
    'hv2 sooner',
    'hv3 sooner',
  ]);
});

it('the comparison of planned and manual reboots counts each reboot of a hypervisor separately', () => {
  const nights = [
    { do: ['hv1'], boots: ['hv1:1'] },
    { hold: ['hv1'], boots: ['hv1:2'] },
  ];

  expect(compare(nights, ['hv1:3'])).toEqual(['hv1 only they', 'hv1 both']);
});

it('the comparison of planned and manual reboots continues after a night on which a host was unreachable', () => {
  const nights = [
    { do: ['hv1'], boots: ['hv1:1'] },
    { hold: ['hv1'], boots: [] },
  ];

  expect(compare(nights, ['hv1:1'])).toEqual(['hv1 only we']);
  expect(compare(nights, ['hv1:2'])).toEqual(['hv1 both']);
});

describe('the time of a manual reboot', () => {
  const nights = nightsOf({ do: ['hv1'], boots: ['hv1:1'] });
  const theirs = (now: string): ShadowCase['theirs'] =>
    compareShadow(nights, { at: at(3), boots: bootsIn([now]) })[0]?.theirs;

  it("takes the time of a manual reboot from the host's clock", () => {
    expect(theirs('hv1:2=2')).toEqual({ from: at(2), to: at(2) });
  });

  it.each(['hv1:2', 'hv1:2=0', 'hv1:2=9'])(
    "reports a time range between two checks if the host's boot time is unusable: %s",
    (now) => {
      expect(theirs(now)).toEqual({ from: at(1), to: at(3) });
    },
  );
});

it('records the parts of a reboot plan that are needed to compare it with manual reboots', () => {
  const plan = {
    order: [{ name: 'hv1', why: 'old kernel', drainSeconds: 61.2, guests: 3 }],
    waits: [{ name: 'hv2', why: 'gpu-a' }],
    held: [{ name: 'hv3', why: 'disk swap' }],
    later: ['hv4'],
    stopped: null,
  };
  const needs = { hv1: needsReboot(), hv3: { need: 'unclear', why: '?' } as const, hv5: needsNone() };

  const night = shadowNight(plan, needs, { run: 'r', at: at(1) });

  expect(night).toEqual({
    run: 'r',
    at: at(1),
    order: [{ name: 'hv1', why: 'old kernel', seconds: 62 }],
    waits: plan.waits,
    held: plan.held,
    later: ['hv4'],
    boots: {
      hv1: { bootId: 'boot-1', running: '6.1.0-18' },
      hv5: { bootId: 'boot-1', running: '6.1.0-28' },
    },
  });
  expect(listBoots(needs)).toEqual(night.boots);
});

it('records all hypervisors as blocked on a night when the campaign would not have started', () => {
  const plan = {
    order: [{ name: 'hv1', why: 'old kernel', drainSeconds: 1 }],
    waits: [],
    held: [],
    later: [],
    stopped: 'a breaker is open',
  };

  const night = shadowNight(plan, {}, { run: 'r', at: at(1) });

  expect([night.order, night.held]).toEqual([[], [{ name: 'hv1', why: 'a breaker is open' }]]);
});

const NAMES = ['hv1', 'hv2', 'hv3'];
const someNight = fc.record({
  says: fc.array(fc.constantFrom('do', 'later', 'wait', 'hold', 'none'), { minLength: 3, maxLength: 3 }),
  /** Whether it was rebooted since the previous night, and whether it can be reached. */
  rebooted: fc.array(fc.boolean(), { minLength: 3, maxLength: 3 }),
  seen: fc.array(fc.boolean(), { minLength: 3, maxLength: 3 }),
});

it('lists every planned or performed reboot exactly once, and the counts add up', async () => {
  await fc.assert(
    fc.property(fc.array(someNight, { minLength: 1, maxLength: 6 }), ([...raw]) => {
      const boot = [1, 1, 1];
      const seenIn = NAMES.map(() => new Set<number>());
      const nights = raw.map(({ says, rebooted, seen }) => {
        const saying = (word: string) => NAMES.filter((_, n) => says[n] === word);
        const boots = NAMES.flatMap((name, n) => {
          if (rebooted[n]) boot[n]! += 1;
          if (!seen[n]) return [];
          seenIn[n]!.add(boot[n]!);
          return [`${name}:${boot[n]}`];
        });
        return {
          do: saying('do'),
          later: saying('later'),
          wait: saying('wait'),
          hold: saying('hold'),
          boots,
        };
      });

      const cases = compareShadow(nightsOf(...nights));

      const counts = countShadow(cases);
      expect(SHADOW_VERDICTS.reduce((sum, verdict) => sum + counts[verdict], 0)).toBe(cases.length);
      const { agreed, evaluated } = countAgreement(cases);
      expect(agreed <= evaluated && evaluated + counts.open + counts.unseen === cases.length).toBe(true);
      // A boot has ended if a later one was seen.
      const ended = seenIn.reduce((sum, boots) => sum + Math.max(0, boots.size - 1), 0);
      expect(cases.filter(({ theirs }) => theirs !== undefined)).toHaveLength(ended);
      for (const { ours, theirs } of cases) {
        if (theirs !== undefined) expect(theirs.from <= theirs.to).toBe(true);
        if (theirs !== undefined && ours !== undefined) expect(ours <= theirs.to).toBe(true);
      }
    }),
    { numRuns: 500 },
  );
});

describe('the shadow report', () => {
  it('reports how often planned and manual reboots agree, why they differ, and how much later the manual reboots happened', () => {
    const nights = nightsOf({
      do: ['hv1', 'hv2'],
      later: ['hv3'],
      wait: ['hv4'],
      hold: ['hv5'],
      boots: ['hv1:1', 'hv2:1', 'hv3:1', 'hv4:1', 'hv5:1'],
    });
    const now = { at: at(4), boots: bootsIn(['hv1:2=2', 'hv2:1', 'hv3:1', 'hv4:1', 'hv5:2=3']) };
    const cases = compareShadow(nights, now);

    const { headline, sheet, sections } = describeShadow({ nights, cases }, 20);

    expect(headline).toBe(
      '1 night since Tue 24 Nov 2026: Nightshift and the operators agreed in 2 of 4 cases (50 %); 1 cannot be compared yet.',
    );
    expect(sheet?.rows).toEqual([
      ['rebooted by operators, as Nightshift had planned', 1],
      ['rebooted by operators earlier than planned', 0],
      ['neither planned nor rebooted', 1],
      ['planned by Nightshift, but not rebooted', 1],
      ['rebooted by operators, but not planned', 1],
      ['planned for a later night', 1],
      ['unknown because the host was unreachable', 0],
    ]);
    expect(renderSections(sections, { zone: 'UTC' }).join('\n')).toMatchInlineSnapshot(`
      "
      Rebooted by operators, but not planned
        hv5  disk swap. Operators rebooted it on Thu 26 Nov 2026 22:30 UTC.

      Planned by Nightshift, but not rebooted
        hv2  old kernel. Nightshift planned it for Tue 24 Nov 2026 22:30 UTC, with a drain of ~1 min.

      Rebooted by operators, as Nightshift had planned
        hv1  old kernel. Nightshift planned it for Tue 24 Nov 2026 22:30 UTC, with a drain of ~1 min. Operators rebooted it on Wed 25 Nov 2026 22:30 UTC, 24 h later.

      Neither planned nor rebooted
        hv4  gpu-a.

      Planned for a later night
        hv3  The hypervisor needed a reboot.

      Operators typically rebooted 24 h later than Nightshift had planned (median). The longest delay was 24 h."
    `);
  });

  it.each<[string, Night[], string]>([
    ['no night has been recorded', [], 'No nights have been recorded yet.'],
    [
      'there is nothing to compare',
      [{ boots: ['hv1:1'] }],
      '1 night since Tue 24 Nov 2026: no reboots were needed or performed.',
    ],
    [
      'no host has been checked since the plan',
      [{ do: ['hv1'], boots: ['hv1:1'] }],
      '1 night since Tue 24 Nov 2026: 1 case found, but none can be compared yet.',
    ],
  ])('prints the comparison of planned and manual reboots in one line when %s', (_, given, headline) => {
    const nights = nightsOf(...given);

    expect(describeShadow({ nights, cases: compareShadow(nights) }, 20).headline).toBe(headline);
  });
});
