/** Nightshift's way to the simulated machines, which can be cut while they keep running. */
import { CallError } from '../../../../src/common/errors.ts';
import type { Host } from '../../../../src/core/hosts/host.ts';
import type { InProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { asMember } from '../../../support/cluster-members.ts';
import { playOwnCommand } from './own-command.ts';

/** A command of Nightshift has installed a kernel on a hypervisor. */
interface Installation {
  readonly at: number;
  readonly hypervisor: string;
  readonly wasInService: boolean;
}

export function openSsh({ inProcess, world }: InProcessSimulator, installationMs = 0) {
  const cuts = new Set<readonly SimulatedHypervisor[]>();
  const isCut = (name: string): boolean => cuts.values().some((cut) => cut.some((one) => one.name === name));
  const installations: Installation[] = [];

  return {
    installations,
    /** A command that has begun before the cut runs to its end, but its result is lost. */
    connect: (name: string): Host =>
      asMember(
        name,
        {
          async run(argv, options) {
            if (isCut(name)) throw sshError(`${name} cannot be reached`, false, 'connect ETIMEDOUT');
            const host = Object.values(world.state.hypervisors).find((one) => one.name === name);
            const newestKernel = () => installationMs > 0 && world.named(name).kernels.at(-1);
            const [at, before, kernels] = [world.now, newestKernel(), host?.kernels];
            const result = await inProcess
              .host(name)
              .run(playOwnCommand(world, name, argv, options), options);
            if (host?.kernels.some((kernel) => !kernels?.includes(kernel)))
              installations.push({ at, hypervisor: name, wasInService: !host.disabled });
            if (newestKernel() !== before) await world.sleep(installationMs);
            if (!isCut(name)) return result;
            const what = `\`${argv[0]}\` was sent to ${name}, but its outcome is unknown`;
            throw sshError(what, true, 'the connection broke');
          },
        },
        () => world.named(name).units?.['haproxy'],
      ),
    /** Returns the end of the cut. */
    cut(machines: readonly SimulatedHypervisor[]): () => void {
      cuts.add(machines);
      return () => cuts.delete(machines);
    },
  };
}

function sshError(what: string, sent: boolean, why: string): Error {
  return Object.assign(new CallError(`${what}: ${why}`, { retryable: true, sent, why }), {
    name: 'SshError',
  });
}
