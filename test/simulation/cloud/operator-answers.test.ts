/** The simulated operator decides steps with unknown outcomes from the hypervisor's actual state. */
import { expect, it } from 'vitest';
import { decideAsOperator } from '../../../src/simulation/cloud/operator-answers.ts';
import type { SimulatedHypervisor } from '../../../src/simulation/cloud/state.ts';
import { seedFleet } from '../../../src/simulation/demo/fleet.ts';

it.each<{ what: string; step: string; about: Partial<SimulatedHypervisor>; happened: string | undefined }>([
  {
    what: 'answers yes for a reboot if the hypervisor has booted since',
    step: 'reboot hv01',
    about: { boots: 1 },
    happened: 'yes',
  },
  {
    what: 'answers yes for a reboot if the hypervisor is shutting down',
    step: 'reboot hv01',
    about: { power: 'going down' },
    happened: 'yes',
  },
  {
    what: 'answers no for a reboot if the hypervisor is still running',
    step: 'reboot hv01',
    about: {},
    happened: 'no',
  },
  { what: 'gives no answer for an unknown hypervisor', step: 'reboot hv77', about: {}, happened: undefined },
  {
    what: 'gives no answer for a step that is not a reboot',
    step: 'migrate hv01',
    about: {},
    happened: undefined,
  },
])('when asked whether a step took effect, the simulated operator $what', ({ step, about, happened }) => {
  const state = seedFleet({ seed: 7, hypervisors: 6, servers: 0, at: 0 });
  Object.assign(state.hypervisors['hv01']!, about);

  expect(decideAsOperator(step, state)?.happened).toBe(happened);
});
