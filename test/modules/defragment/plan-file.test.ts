/** Plan files are read back as written, and invalid ones are rejected with all their faults. */
import { describe, expect, it } from 'vitest';
import type { DefragmentPlan } from '../../../src/modules/defragment/defragment-plan.ts';
import { parsePlan } from '../../../src/modules/defragment/plan-file.ts';

const plan: DefragmentPlan = {
  format: 'plan/1',
  fleet: 'small',
  seed: 7,
  waves: [[{ server: 's1', from: 'hv1', to: 'hv2', toCells: [0, 1], seconds: 14.4 }], []],
  emptied: ['hv1'],
  emptyBefore: 0,
  emptyAfter: 1,
  bound: 2,
  moves: 1,
  ramMovedMb: 8192,
  makespanSeconds: 14.4,
  makespanBound: 14.4,
  held: [
    { hypervisor: 'hv2', why: 'takes s1' },
    { server: 's2', why: 'pinned' },
  ],
  warnings: ['hv2 is over-full'],
};

describe('a plan file', () => {
  it('reads a plan file back as it was written, and drops unknown fields', () => {
    expect(parsePlan(JSON.stringify({ ...plan, note: 'by hand' }), 'plan.json')).toEqual(plan);
  });

  it('rejects an invalid plan file with a list of all its errors', () => {
    const broken = {
      ...plan,
      format: 'plan/2',
      waves: [[{ server: 's1', from: 'hv1', toCells: [-1] }]],
      moves: 1.5,
      held: [{ why: 'nobody' }],
      bound: undefined,
    };

    expect(() => parsePlan(JSON.stringify(broken), 'plan.json')).toThrow(
      [
        'plan.json',
        '  format: "plan/2" is not plan/1',
        '  waves[0][0].to: is missing',
        '  waves[0][0].toCells[0]: -1 is too small: it must be at least 0',
        '  bound: is missing',
        '  moves: 1.5 is not a whole number',
        '  held[0].hypervisor: is missing',
        '6 errors; nothing was done.',
      ].join('\n'),
    );
  });
});
