/** Forecasts from several rehearsals: median, 90th percentile, predicted end, and unfinished hypervisors. */
import { describe, expect, it } from 'vitest';
import {
  finishedAt,
  forecastOf,
  type RehearsalOutcome,
  spreadOf,
} from '../../../src/simulation/rehearse/forecast.ts';
import { describeForecast } from '../../../src/simulation/rehearse/forecast-report.ts';

const FROM = '2026-11-24T12:00:00.000Z';

/** Defaults: ten hypervisors needed a reboot, all done on 2 December. */
function rehearsal(own: Partial<RehearsalOutcome> = {}): RehearsalOutcome {
  return {
    seed: 1,
    from: FROM,
    nights: 6,
    end: 'done',
    needed: 10,
    done: 10,
    unfinished: [],
    blocked: 0,
    lastBackAt: '2026-12-02T01:00:00.000Z',
    moves: 100,
    movedGib: 400,
    restarts: 0,
    coldMoves: 0,
    fullestShare: 0.8,
    died: 0,
    headroom: { freeGib: 100, share: 0.4, at: FROM },
    mails: 3,
    ownersMailed: 2,
    calls: 0,
    ...own,
  };
}

const left = (...names: string[]) => names.map((hypervisor) => ({ hypervisor, why: `held: ${hypervisor}` }));

describe('median and 90th percentile', () => {
  it.each([
    { numbers: [7], p50: 7, p90: 7 },
    { numbers: [2, 1], p50: 1, p90: 2 },
    { numbers: [5, 4, 3, 2, 1, 6, 7, 8, 9, 10], p50: 5, p90: 9 },
    { numbers: [1, Number.POSITIVE_INFINITY], p50: 1, p90: Number.POSITIVE_INFINITY },
  ])('calculates the median $p50 and the 90th percentile $p90 for $numbers', ({ numbers, ...spread }) => {
    expect(spreadOf(numbers)).toEqual(spread);
  });

  it('the forecast treats lower values of free memory as the pessimistic case', () => {
    const shares = [0.5, 0.4, 0.3];
    const courses = shares.map((share) => rehearsal({ headroom: { freeGib: 1, share, at: FROM } }));

    expect(forecastOf(courses).headroomShare).toEqual({ p50: 0.4, p90: 0.3 });
  });
});

/** No hypervisor was finished. */
function idle(own: Partial<RehearsalOutcome>): RehearsalOutcome {
  const { lastBackAt: _, ...others } = rehearsal({ done: 0, ...own });
  return others;
}

describe('the predicted end', () => {
  it.each<{ what: string; given: RehearsalOutcome; at: string | undefined }>([
    {
      what: 'the time at which the last hypervisor was back in service',
      given: rehearsal(),
      at: '2026-12-02T01:00:00.000Z',
    },
    {
      what: 'the end of the last reboot, even if some hypervisors can never be rebooted',
      given: rehearsal({ end: 'nothing changes', unfinished: left('hv1') }),
      at: '2026-12-02T01:00:00.000Z',
    },
    {
      what: 'extrapolated from the remaining work if too few nights were simulated',
      given: rehearsal({
        end: 'no more nights',
        lastBackAt: '2026-11-26T12:00:00.000Z',
        done: 4,
        unfinished: left('a', 'b'),
      }),
      at: '2026-11-27T12:00:00.000Z',
    },
    { what: 'its start if there is nothing to do', given: idle({ needed: 0 }), at: FROM },
    {
      what: 'unknown if no hypervisor was rebooted in the simulated nights',
      given: idle({ end: 'no more nights', unfinished: left('a') }),
      at: undefined,
    },
  ])('the predicted end of a campaign is $what', ({ given, at }) => {
    const found = finishedAt(given);

    expect(Number.isFinite(found) ? new Date(found).toISOString() : undefined).toBe(at);
  });
});

describe('the report', () => {
  it.each<{ what: string; courses: Partial<RehearsalOutcome>[]; headline: string }>([
    {
      what: 'a finished campaign',
      courses: [{}],
      headline:
        '10 hypervisors need a reboot. The rehearsal rebooted 10 in 6 nights. The campaign finishes on Wed 2 Dec 2026.',
    },
    {
      what: 'a campaign that cannot reboot some hypervisors',
      courses: [{ end: 'nothing changes', done: 8, unfinished: left('a', 'b') }],
      headline:
        '10 hypervisors need a reboot. The rehearsal rebooted 8 in 6 nights. The campaign finishes on Wed 2 Dec 2026, but 2 hypervisors remain unpatched.',
    },
    {
      what: 'a rehearsal with too few nights',
      courses: [
        {
          end: 'no more nights',
          nights: 2,
          done: 5,
          lastBackAt: '2026-11-25T23:00:00.000Z',
          unfinished: left('a', 'b', 'c', 'd', 'e'),
        },
      ],
      headline:
        '10 hypervisors need a reboot. The rehearsal rebooted 5 in 2 nights, which leaves 5 to do. At this pace, the campaign finishes on Fri 27 Nov 2026.',
    },
    {
      what: 'a rehearsal whose nights ran out when only blocked hypervisors were left',
      courses: [{ end: 'no more nights', done: 8, unfinished: left('a', 'b'), blocked: 2 }],
      headline:
        '10 hypervisors need a reboot. The rehearsal rebooted 8 in 6 nights. The campaign finishes on Wed 2 Dec 2026, but 2 hypervisors remain unpatched.',
    },
    {
      what: 'several rehearsals',
      courses: [
        { lastBackAt: '2026-12-01T01:00:00.000Z', nights: 5 },
        { lastBackAt: '2026-12-03T01:00:00.000Z' },
      ],
      headline:
        '10 hypervisors need a reboot. In 2 rehearsals, the campaign runs for 5 to 6 nights and finishes between 1 and 3 Dec 2026.',
    },
    {
      what: 'several rehearsals with too few nights',
      courses: [4, 5].map((done) => ({
        end: 'no more nights' as const,
        nights: 2,
        done,
        lastBackAt: '2026-11-25T23:00:00.000Z',
        unfinished: left('a', 'b', 'c', 'd', 'e', 'f').slice(0, 10 - done),
      })),
      headline:
        '10 hypervisors need a reboot. In 2 rehearsals, the campaign still has 5 to 6 to do after 2 nights. At this pace, it finishes between 27 and 28 Nov 2026.',
    },
    {
      what: 'a fleet in which no hypervisor needs a reboot',
      courses: [{ needed: 0, done: 0 }],
      headline: 'No hypervisor needs a reboot.',
    },
  ])('the rehearsal report has the right headline for $what', ({ courses, headline }) => {
    const forecast = forecastOf(courses.map((own) => rehearsal(own)));

    expect(describeForecast(forecast, 'UTC').headline).toBe(headline);
  });

  it('groups unfinished hypervisors by reason, and lists the most frequent reason first', () => {
    const alike = ['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((hypervisor) => ({ hypervisor, why: 'no turn' }));
    const forecast = forecastOf([
      rehearsal({ unfinished: [...left('hv1'), ...alike] }),
      rehearsal({ seed: 2, unfinished: left('hv1') }),
    ]);

    expect(describeForecast(forecast, 'UTC').unfinished.rows).toEqual([
      ['hv1', 'held: hv1', 2],
      ['a, b, c, d, e and 2 more', 'no turn', 1],
    ]);
  });
});
