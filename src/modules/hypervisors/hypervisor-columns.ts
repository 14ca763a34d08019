/** The columns of the list of hypervisors, on the command line and in the console. */
import { type HypervisorStatus, stateName } from './outlook/fleet/hypervisor-status.ts';
import { markKernel } from './outlook/fleet/stopped-kernel.ts';

/** The value of each column by its title, in their order; undefined if it is not known. */
export const HYPERVISOR_COLUMNS: Readonly<
  Record<string, (hypervisor: HypervisorStatus) => string | number | undefined>
> = {
  hypervisor: ({ name }) => name,
  state: stateName,
  zone: ({ zone }) => zone,
  servers: ({ servers }) => servers,
  kernel: markKernel,
  why: ({ why }) => why,
};
