/** The way back and the corrected kernel end alike if the daemon is killed at each step. */

import { expect, it } from 'vitest';
import { FenceLost } from '../../../../../src/core/engine/errors.ts';
import type { CallScript } from '../../../../../src/core/engine/redis/scripts.ts';
import { CORRECTED, GOOD, LOADERS, openBadKernelSite } from '../../support/bad-kernel-site.ts';

const POINTS = [
  ['after', 'begin-step'],
  ['before', 'finish-step'],
  ['after', 'finish-step'],
] as const;

it.each(
  LOADERS.flatMap(([loader, shape]) => POINTS.map(([when, script]) => ({ loader, shape, when, script }))),
)(
  'reboots the host once in each direction with $loader, if killed $when each $script',
  async ({ shape, when, script }) => {
    const killedAt = new Set<string>();
    let kill: (() => void) | undefined;
    const around =
      (call: CallScript): CallScript =>
      async (called, args, blob) => {
        const step = JSON.stringify(['run' in args && args.run, 'key' in args && args.key]);
        if (kill === undefined || called !== script || killedAt.has(step)) return call(called, args, blob);
        killedAt.add(step);
        if (when === 'after') await call(called, args, blob);
        kill();
        throw new FenceLost('the process is dead');
      };
    await using site = await openBadKernelSite({ ...shape, around });
    const host = site.world.named('hv1');
    kill = () => site.engine.abandonRuns();

    const { state } = await site.goBack({ go: true, outsideWindow: true });
    expect([state, host.boot.kernel, host.boots, host.disabled, site.files()]).toEqual([
      'succeeded',
      GOOD,
      1,
      false,
      ['kernel pin of hv1'],
    ]);

    site.offer(CORRECTED);
    await site.night();
    await site.night();
    expect([host.boot.kernel, host.boots, host.disabled, site.files()]).toEqual([CORRECTED, 2, false, []]);
    expect([...killedAt].join()).toMatch(/reject the kernel.*update the pin of hv1.*reboot hv1/);
  },
);
