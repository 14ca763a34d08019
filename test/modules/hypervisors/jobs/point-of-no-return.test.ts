/** A stop or a killed daemon during the last check before each act of a reboot: no act follows a stop, and none happens twice. */
import { expect, it } from 'vitest';
import { server } from '../../../support/builders.ts';
import { eventually } from '../../../support/engine.ts';
import { expectSafeInterruptions, STORIES } from '../support/interrupted-reboot.ts';
import { KIM, StagedRun } from '../support/staged-run.ts';

it.for(STORIES)(
  'a reboot with the servers $servers is safe after $interruption at the last checks',
  (story) => expectSafeInterruptions(story, 'the last checks'),
);

it('leaves no server off if a freeze comes between two parallel shutdowns', async () => {
  const run = new StagedRun();
  for (const name of ['a', 'b'])
    run.cloud.add(server(name, 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
  let isStopping = false;
  run.before('stop a off hv1, look 2', () => (isStopping = true));
  run.beforeRequest = async (id) => {
    if (!isStopping || id !== 'a') return;
    await eventually('the other shutdown', async () => run.cloud.calls.includes('stop b'));
    await run.control.setMode('freeze', KIM);
  };

  await run.start('reboot-hypervisor', {
    hypervisor: 'hv1',
    allow: { stop: true },
    owners: false,
    parallel: { servers: 2 },
  });

  expect(run.cloud.calls).toEqual(['cordon hv1', 'stop b', 'start b', 'uncordon hv1']);
});
