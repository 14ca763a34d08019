/** A scheduled reboot that is stopped, or loses its daemon, while one of its requests is on the way. */
import { expect } from 'vitest';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { ALL_REBOOTS } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { kernelBreaker } from '../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { server } from '../../../support/builders.ts';
import { eventually } from '../../../support/engine.ts';
import { UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { KIM, StagedRun, verdictOf } from './staged-run.ts';

const OPEN = { state: 'open', since: 0, why: 'hv9 has failed' } as const;
const INTERRUPTIONS = {
  'a freeze': ({ control }) => control.setMode('freeze', KIM),
  'a halt': ({ control }) => control.setMode('halt', KIM),
  'a cancellation': ({ control, id }) => control.cancel(id, KIM),
  'the breaker of the kernel': ({ control, hv1 }) =>
    control.setRow({ table: BREAKERS, key: kernelBreaker(hv1.next), value: OPEN }, KIM),
  'the breaker of all reboots': ({ control }) =>
    control.setRow({ table: BREAKERS, key: ALL_REBOOTS, value: OPEN }, KIM),
  'a killed daemon': (run) => new Promise(() => run.kill()),
} satisfies Record<string, (run: StagedRun) => Promise<unknown>>;

interface Story {
  readonly interruption: keyof typeof INTERRUPTIONS;
  /** The drain policies of the hypervisor's servers. */
  readonly servers: readonly string[];
}

export const STORIES = Object.keys(INTERRUPTIONS).flatMap((interruption) =>
  [
    ['live', 'cold'],
    ['stop', 'stop'],
  ].map((servers) => ({ interruption, servers }) as Story),
);

/** Requests are counted from 1. Without `at`, the reboot is left alone. */
async function play({ interruption, servers }: Story, at?: number) {
  const run = new StagedRun();
  for (const [n, policy] of servers.entries())
    run.cloud.add(
      server(`web-${n}`, 'hv1', { metadata: policy === 'live' ? {} : { 'nightshift:drain': policy } }),
    );
  const acts: { call: string; request: number }[] = [];
  let requests = 0;
  run.isScheduled = true;
  run.beforeRequest = async () => ++requests === at && INTERRUPTIONS[interruption](run);
  run.onCall = (call) =>
    /^(migrate|stop|update|reboot) /.test(call) && acts.push({ call, request: requests });
  if (interruption === 'a killed daemon' && at !== undefined) run.deathAt = () => false;

  const update = { update: UPDATE, updateProbe: UPDATE_PROBE };
  await run.start('reboot-hypervisor', {
    hypervisor: 'hv1',
    allow: { stop: true, cold: true },
    owners: false,
    pollMs: 10_000,
    // Hours pass while the run is frozen.
    outsideWindow: true,
    ...update,
  });
  await eventually('the takeover', async () => (await run.work()).state !== 'running');
  const beforeThaw = { acts: [...acts], servers: Object.values(run.cloud.state.servers) };
  await run.control.setMode('', KIM);
  const ended = await run.work();
  await run.close();
  return { requests, acts, beforeThaw, ended, isDisabled: run.hv1.disabled !== undefined };
}

export async function expectSafeInterruptions(
  story: Story,
  at: 'each request' | 'the last checks',
): Promise<void> {
  const whole = await play(story);
  const callsOf = ({ acts }: typeof whole) => acts.map(({ call }) => call);
  expect([verdictOf(whole.ended), whole.acts.length]).toEqual(['done', story.servers.length + 2]);
  const requests =
    at === 'each request'
      ? Array.from({ length: whole.requests }, (_, index) => index + 1)
      : whole.acts.map(({ request }) => request - 1);

  for (const request of requests) {
    const played = await play(story, request);
    const { beforeThaw, ended, isDisabled } = played;
    const where = `at request ${request}: ${ended.error ?? ended.notes[0]?.why}`;
    const isKilled = story.interruption === 'a killed daemon';
    expect(
      beforeThaw.servers.filter((status) => !status.startsWith('ACTIVE')),
      where,
    ).toEqual([]);
    expect(callsOf(played), where).toEqual(callsOf(whole).slice(0, played.acts.length));
    if (!isKilled)
      expect(
        beforeThaw.acts.filter((act) => act.request > request),
        where,
      ).toEqual([]);

    // Only the request to reboot itself leaves a doubt.
    const isInDoubt = isKilled && request === whole.acts.at(-1)?.request;
    expect(isDisabled, where).toBe(isInDoubt);
    const waitsForThaw = /freeze|halt/.test(story.interruption) && !story.servers.includes('stop');
    if (waitsForThaw || (isKilled && !isInDoubt)) expect(verdictOf(ended), where).toBe('done');
  }
}
