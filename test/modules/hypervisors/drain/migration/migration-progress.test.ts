/** How the reports on a running live migration are judged. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  amountSent,
  isAdvancing,
  whyNotConverging,
} from '../../../../../src/modules/hypervisors/drain/migration/migration-progress.ts';
import { historyOf, PATIENCE, type Report } from '../../../../support/migration-reports.ts';

describe('a running migration', () => {
  it.each<[string, Report[], number]>([
    [
      'whose remaining data is decreasing',
      [
        { at: 1, memory: 200 },
        { at: 100, memory: 90 },
      ],
      200,
    ],
    [
      'that has more memory left to copy than it last had disk left',
      [
        { at: 16, disk: 8 },
        { at: 52, disk: 0, memory: 192 },
        { at: 160, disk: 0, memory: 86 },
      ],
      170,
    ],
    [
      'whose second pass is long, but shorter than the first',
      [
        { at: 10, memory: 2 },
        { at: 20, memory: 100 },
        { at: 160, memory: 60 },
      ],
      300,
    ],
    [
      'whose memory is first reported late',
      [
        { at: 10, disk: 0 },
        { at: 140, disk: 0, memory: 220 },
      ],
      200,
    ],
    ['that has copied much and has nothing left', [{ at: 100, memory: 0, sent: 1000 }], 900],
    ['that has not reported any progress yet', [{ at: 100 }], 900],
  ])('does not abort a migration %s', (_, reports, at) => {
    expect(whyNotConverging(historyOf(reports), at * 1000, PATIENCE)).toBeUndefined();
  });

  it.each<[string, Report[], number, string]>([
    [
      'stalls while copying its disk',
      [{ at: 10, disk: 8 }],
      160,
      'no progress for 3 min, with 8.0 MiB of its disk left to copy',
    ],
    [
      'stalls between copying its disk and its memory',
      [{ at: 10, disk: 0 }],
      160,
      'no progress for 3 min, after its disk was copied',
    ],
    [
      'stalls while copying its memory after the disk copy has finished',
      [
        { at: 5, disk: 0 },
        { at: 10, disk: 0, memory: 100 },
      ],
      160,
      'no progress for 3 min, with 100 MiB of its memory left to copy',
    ],
    [
      'makes passes that do not get shorter',
      [
        { at: 1, memory: 5 },
        { at: 5, memory: 50 },
        { at: 10, memory: 0 },
        { at: 80, memory: 50 },
        { at: 160, memory: 20 },
      ],
      160,
      'no progress for 3 min, with 20 MiB of its memory left to copy',
    ],
    [
      'copies its memory over and over after the disk copy has finished',
      [
        { at: 5, disk: 0 },
        { at: 100, disk: 0, memory: 30, sent: 690 },
      ],
      100,
      'its memory was copied 3.1 times, and 30 MiB still remain to be copied. The server changes its memory faster than it can be copied',
    ],
  ])('detects the lack of progress in a migration that %s', (_, reports, at, why) => {
    expect(whyNotConverging(historyOf(reports), at * 1000, PATIENCE)).toBe(why);
  });

  it('treats a migration as stalled exactly when neither its disk nor its memory copy has advanced for the configured time', async () => {
    const falling = (most: number) =>
      fc
        .uniqueArray(fc.integer({ min: 1, max: most }), { minLength: 1 })
        .map((all) => all.toSorted((a, b) => b - a));
    await fc.assert(
      fc.property(falling(23), falling(219), fc.nat(400), (disks, memories, later) => {
        const reports = [
          ...disks.map((disk) => ({ disk })),
          ...memories.map((memory) => ({ disk: 0, memory })),
        ].map((report, i) => ({ ...report, at: 100 * i }));
        reports.forEach(({ at }, i) => {
          const history = historyOf(reports.slice(0, i + 1));
          const atMs = (at + later) * 1000;

          expect(whyNotConverging(history, atMs, PATIENCE) !== undefined).toBe(later >= 150);
          expect(isAdvancing(history, atMs, PATIENCE)).toBe(later < 150);
        });
      }),
    );
  });
});

describe('the amount of data that a migration has sent', () => {
  it('measures the disk and memory data sent between two progress reports', () => {
    const reports = [
      { at: 4, disk: 20 },
      { at: 44, disk: 0, memory: 160 },
      { at: 48, disk: 0, memory: 160 },
    ];

    expect(amountSent(historyOf(reports))).toEqual({ mb: 80, seconds: 40 });
  });

  it('cannot measure the data sent from a single progress report', () => {
    expect(
      amountSent(
        historyOf([
          { at: 4, memory: 20 },
          { at: 6, memory: 20 },
        ]),
      ),
    ).toBeUndefined();
  });
});
