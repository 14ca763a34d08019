/** A host that does not answer is given back only after an operator has looked at it. */
import { expect, it } from 'vitest';
import { assertNotRebooted } from '../../../../../../src/modules/hypervisors/machine/probes/steps/assert-not-rebooted.ts';

it.each([
  ['on the first try', { attempt: 1, resumed: false }, false],
  ['after a crash of the daemon', { attempt: 2, resumed: false }, false],
  ['in a run that was resumed for another reason', { attempt: 1, resumed: true }, false],
  ['after an operator has resumed this step', { attempt: 2, resumed: true }, true],
])('decides whether a silent host passes %s', async (_, history, passes) => {
  const scope = {
    ...history,
    signal: new AbortController().signal,
    timers: { after: () => AbortSignal.abort() },
  };
  const ctx = {
    options: { pollMs: 1 },
    host: () => ({ run: () => Promise.reject(new Error('connect ECONNREFUSED')) }),
    step: (_key: string, _options: object, work: (scope: object) => Promise<void>) => work(scope),
  } as unknown as Parameters<typeof assertNotRebooted>[0];

  const result = await assertNotRebooted(ctx, 'hv1', 'boot-1').catch((error: Error) => error.message);

  expect(result).toEqual(passes ? undefined : expect.stringContaining('no longer responding'));
});
