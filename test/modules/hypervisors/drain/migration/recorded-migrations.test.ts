/** Nova's reports on real migrations between libvirt hosts, read by the client and judged with the default options. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { z } from 'zod';
import {
  amountSent,
  NO_REPORTS,
  whyNotConverging,
  withProgressReport,
} from '../../../../../src/modules/hypervisors/drain/migration/migration-progress.ts';
import { readProgress } from '../../../../../src/modules/openstack/api/migrations.ts';
import type { Session } from '../../../../../src/modules/openstack/api/session.ts';
import { PATIENCE } from '../../../../support/migration-reports.ts';

/** Follows a recording up to the first trouble. `slowdown` stretches its times, as a slower link would. */
async function follow(name: string, slowdown = 1) {
  const text = readFileSync(
    new URL(`../../../../samples/migrations/${name}.ndjson`, import.meta.url),
    'utf8',
  );
  let history = NO_REPORTS;
  for (const line of text.trim().split('\n')) {
    const migration = JSON.parse(line) as { seconds: number };
    const session = (async (_: unknown, schema: z.ZodType) => schema.parse({ migration })) as Session;
    const atMs = migration.seconds * 1000 * slowdown;
    history = withProgressReport(history, await readProgress(session, 'server', '1'), atMs);
    const trouble = whyNotConverging(history, atMs, { ...PATIENCE, waived: { stall: true, rewrites: true } });
    if (trouble !== undefined) return { history, trouble };
  }
  return { history };
}

it.each([1, 10])(
  'does not abort a block migration that takes %i times as long as a recorded real migration',
  async (slowdown) => {
    expect((await follow('local-disk', slowdown)).trouble).toBeUndefined();
  },
);

it('measures about 2 MiB/s for a migration that was throttled to that speed', async () => {
  const { mb, seconds } = amountSent((await follow('local-disk')).history)!;

  expect(mb / seconds).toBeCloseTo(2, 0);
});

it('detects a migration that never converges', async () => {
  expect((await follow('never-converges')).trouble).toMatch(/^its memory was copied 3\.2 times/);
});

it('waits for a busy guest that QEMU migrated after eight minutes, once a longer pause was permitted', async () => {
  expect((await follow('busy-guest')).trouble).toBeUndefined();
});

it('gives up on the same guest if the link is so slow that no permitted pause is enough', async () => {
  expect((await follow('busy-guest', 10)).trouble).toBeDefined();
});
