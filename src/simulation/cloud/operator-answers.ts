/** Decides steps with an unknown outcome as an operator would who checks the simulated machine. */
import { rebootKey } from '../../modules/hypervisors/names/step-keys.ts';
import type { SimulatorState } from './state.ts';

export interface OperatorDecision {
  readonly happened: 'yes' | 'no';
  readonly why: string;
}

/** Undefined if the console of the machine does not show the outcome. */
export function decideAsOperator(
  step: string,
  { hypervisors }: SimulatorState,
): OperatorDecision | undefined {
  const hypervisor = Object.values(hypervisors).find(({ name }) => step === rebootKey(name));
  if (hypervisor === undefined) return undefined;
  const { name } = hypervisor;
  const wasRebooted = hypervisor.boots > 0 || hypervisor.power !== 'on';
  return wasRebooted
    ? { happened: 'yes', why: `the console of ${name} shows that it was rebooted` }
    : { happened: 'no', why: `the console of ${name} shows that it was not rebooted` };
}
