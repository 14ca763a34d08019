/** A server that is shut down for a reboot is running again afterwards, even if no reboot has followed. */

import { beforeEach, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { server } from '../../../support/builders.ts';
import { eventually } from '../../../support/engine.ts';
import { UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import type { Change } from '../support/world-changes.ts';

const STOP = { 'nightshift:drain': 'stop' };
const BOTH_RUNNING = { a: 'ACTIVE on hv1', b: 'ACTIVE on hv1' };
const SITE_UPDATE = { update: UPDATE, updateProbe: UPDATE_PROBE };

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
  for (const name of ['a', 'b']) run.cloud.add(server(name, 'hv1', { metadata: STOP }));
});

function reboot(options: Record<string, Json> = {}) {
  return run.start('reboot-hypervisor', {
    hypervisor: 'hv1',
    allow: { stop: true },
    pollMs: 10_000,
    ...options,
  });
}

const failUpdate: Change = ({ hv1 }) =>
  (hv1.onUpdate = () => ({ exit: 1, stdout: 'disk full\n', stderr: '' }));

describe('a failure before the host has gone down', () => {
  it.each<[string, string, Change, string]>([
    ['the update fails', 'update hv1', failUpdate, 'needs you'],
    [
      'the next kernel has no files',
      'update hv1',
      ({ hv1 }) => (hv1.bootFiles = 'images=yes\n'),
      'given back',
    ],
    ['the window closes', 'reboot hv1', () => run.passUntil('04:55'), 'given back'],
    ['the run is cancelled', 'state of hv1', ({ control, id }) => control.cancel(id, KIM), 'given back'],
    ['the host refuses to reboot', 'reboot hv1', ({ hv1 }) => (hv1.fault = 'refuses to reboot'), 'needs you'],
    [
      'the host ignores the request',
      'reboot hv1',
      ({ hv1 }) => (hv1.fault = 'answers and never reboots'),
      'needs you',
    ],
  ])('leaves no server off if %s', async (_, step, change, verdict) => {
    run.before(step, change);

    const ended = await reboot(SITE_UPDATE);

    expect([verdictOf(ended), run.reboots, run.cloud.state.servers]).toEqual([verdict, [], BOTH_RUNNING]);
    expect(run.cloud.calls).toContain('start b');
  });

  it('does not repeat a failed update under the running servers when the run is resumed', async () => {
    await failUpdate(run);
    expect((await reboot(SITE_UPDATE)).error).toContain('disk full');
    const earlierCalls = run.cloud.calls.length;

    await run.control.resume(run.id, KIM);

    expect(verdictOf(await run.work())).toBe('given back');
    expect(run.cloud.calls.slice(earlierCalls)).toEqual(['uncordon hv1']);
  });

  it('does not wait for a person with the servers off if the daemon has died just before its request to reboot', async () => {
    run.deathAt = ({ script, when, key }) =>
      script === 'begin-step' && when === 'after' && key === 'reboot hv1';

    await reboot();
    await eventually('the takeover', async () => (await run.work()).state !== 'running');

    const { state } = await run.work();
    expect([state, run.reboots, run.cloud.state.servers]).toEqual(['failed', [], BOTH_RUNNING]);
  });
});

it('starts no server on a host that has come back with the wrong kernel', async () => {
  run.hv1.fault = 'comes back with its old kernel';

  await reboot();

  expect(run.cloud.state.servers).toEqual({ a: 'SHUTOFF on hv1', b: 'SHUTOFF on hv1' });
});
