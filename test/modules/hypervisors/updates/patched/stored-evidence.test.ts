/** What is kept of the checks of a host: dated evidence, and always the newest answer. */

import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { defineJob } from '../../../../../src/context.ts';
import {
  type CheckedHost,
  FIX_EVIDENCE,
} from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import { checkedHost } from '../../../../../src/modules/hypervisors/updates/patched/kept-evidence.ts';
import { beginCheck } from '../../../../../src/modules/hypervisors/updates/patched/steps/record-evidence.ts';
import { planUpdates } from '../../../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import {
  FIXED_KERNEL,
  KERNEL_FIX,
  NEWER_KERNEL,
  NO_NESTING,
  openFixSite,
} from '../../../../support/campaigns/fix-site.ts';
import { openRehearsal } from '../../../../support/rehearsal.ts';
import { hostRunning } from '../../support/stored-facts.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n));

/** Checks a host on one day after the other. Each check has the running and the required kernel. */
function verdictAfter(...checks: (readonly [running: string, required: string])[]) {
  let earlier: CheckedHost | undefined;
  for (const [n, [version, kernel]] of checks.entries()) {
    const fixes = { fix: { ...KERNEL_FIX, fixedIn: { 'debian 12': { kernel } } } };
    const host = hostRunning(version);
    earlier = checkedHost(host, {
      fixes,
      verdicts: planUpdates(host, { fixes }, earlier).verdicts,
      earlier,
      now: day(n + 1).getTime(),
    });
  }
  const { state, since, provenAt } = earlier!.verdicts.fix!;
  return [state, since && new Date(since).getUTCDate(), provenAt && new Date(provenAt).getUTCDate()];
}

const [OLD, FIXED, LATER, NEXT_SERIES] = ['6.1.176-1', '6.1.177-1', '6.1.180-1', '6.12.9-1'] as const;

it.each<[string, string[], unknown[]]>([
  ['keeps its dated evidence in a newer series', [FIXED, LATER, NEXT_SERIES, NEXT_SERIES], ['fixed', 1, 2]],
  ['is not proven by a newer series', [OLD, NEXT_SERIES], ['unknown', undefined, undefined]],
  ['is reopened by a lower version', [FIXED, NEXT_SERIES, OLD], ['not-available', undefined, undefined]],
  [
    'is reopened by an older series',
    [FIXED, '5.10.223-1'],
    [expect.not.stringMatching('fixed'), undefined, undefined],
  ],
])('a fix %s', (_, kernels, expected) => {
  expect(verdictAfter(...kernels.map((running) => [running, FIXED] as const))).toEqual(expected);
});

it('keeps neither the date nor the proof from before a correction of the advisory', () => {
  expect(verdictAfter([FIXED, FIXED], [LATER, LATER])).toEqual(['fixed', 2, undefined]);
  expect(verdictAfter([FIXED, FIXED], [NEXT_SERIES, LATER])).toEqual(['unknown', undefined, undefined]);
});

it('neither reports nor mitigates a fix whose proof it keeps in a newer series', async () => {
  await using site = await openFixSite({ hypervisors: 1 }, {}, { ...KERNEL_FIX, mitigation: NO_NESTING });
  const host = site.hosts[0]!;
  for (const kernel of [FIXED_KERNEL, '6.12.9-1-amd64']) {
    Object.assign(host, { kernels: [kernel], boot: { ...host.boot, id: kernel, kernel } });
    await site.campaign();
  }

  expect((await site.status()).hosts).toMatchObject([{ state: 'fixed', provenAt: expect.any(Number) }]);
  expect([await site.labels(), host.boots]).toEqual([['up-to-date'], 0]);
});

it.each([
  { fault: 'old kernel', state: 'fixed' },
  { fault: 'never back', state: 'unknown' },
] as const)('an earlier fix is $state after a reboot that fails with "$fault"', async ({ fault, state }) => {
  await using site = await openFixSite({ hypervisors: 1 }, {}, KERNEL_FIX);
  const host = site.hosts[0]!;
  Object.assign(host, {
    kernels: [FIXED_KERNEL, NEWER_KERNEL],
    boot: { ...host.boot, kernel: FIXED_KERNEL },
  });
  site.world.state.faults.reboots[host.name] = fault;

  await site.campaign();

  expect([await site.labels(), await site.states()]).toEqual([['failed'], [state]]);
  expect((await site.status()).dueMachines).toEqual([]);
});

it('never lets a slow check replace the result of one that began later', async () => {
  const check = defineJob({
    summary: 'Check one host, and then take a while for the others',
    options: z.object({ minutes: z.number() }),
    run: (ctx) =>
      ctx.step('check', { effect: 'read' }, async (scope) => {
        const { minutes } = ctx.options;
        (await beginCheck(ctx, scope, 'hv1')).recordFailure({ kind: 'no-answer', detail: `${minutes} min` });
        await scope.timers.pause(minutes * MINUTE_MS, scope.signal);
      }),
  });
  const site = await openRehearsal({ check }, {}, { fixes: { fix: KERNEL_FIX } });
  onTestFinished(() => site.close());
  const slow = await site.engine.create({
    job: 'check',
    options: { minutes: 0.5 },
    acting: false,
    trigger: { kind: 'cli', by: 'kim' },
  });
  await site.pass(1000);

  await site.play('check', { minutes: 0.1 });

  expect((await site.goOn(slow)).state).toBe('succeeded');
  expect((await site.control.row(FIX_EVIDENCE, 'hv1'))?.failure?.detail).toBe('0.1 min');
});
