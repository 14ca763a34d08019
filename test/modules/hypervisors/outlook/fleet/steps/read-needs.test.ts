/** The stored answers of the hosts, from which forecasts are made. */
import { expect, it } from 'vitest';
import type { StepScope } from '../../../../../../src/core/context.ts';
import { readOpenNeeds } from '../../../../../../src/modules/hypervisors/outlook/fleet/steps/read-needs.ts';
import { LAST_SEEN } from '../../../../../../src/modules/hypervisors/tables/last-seen.ts';
import { SITE_UPDATE_SIGN } from '../../../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { KERNEL_UPDATES } from '../../../../../../src/modules/hypervisors/tables/updates.ts';

it("expects the kernel that the site's own commands have installed elsewhere since the answer", async () => {
  const seen = (sign: string) => ({
    answer: { need: 'yes', at: 0, next: 'old', kernelAfterUpdate: 'old', signs: [sign] },
  });
  const rows = new Map<unknown, object>([
    [LAST_SEEN, { snapshot: seen(SITE_UPDATE_SIGN), qemuOnly: seen('install:qemu') }],
    [KERNEL_UPDATES, { old: 'new' }],
  ]);
  const table = (which: unknown) => ({ all: async () => new Map(Object.entries(rows.get(which) ?? {})) });

  expect(await readOpenNeeds({ table } as unknown as StepScope, [])).toMatchObject({
    snapshot: { kernelAfterUpdate: 'new' },
    qemuOnly: { kernelAfterUpdate: 'old' },
  });
});
