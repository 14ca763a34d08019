/** Makes the demo's job check-services fail on two hosts, as a visitor can, and repairs those hosts afterwards. */
import { join } from 'node:path';

/** `run` executes the command line interface with these arguments. */
export async function failServiceCheck(home: string, run: (args: string[]) => unknown): Promise<void> {
  const runJob = (...args: string[]) =>
    run(['-c', join(home, 'demo/nightshift.yaml'), 'run', ...args, '--go', '--follow']);
  const switchAgents = async (action: string) => {
    for (const name of ['hv02', 'hv03'])
      await runJob('switch-ovn-controller', '-o', `hypervisor=${name}`, '-o', `action=${action}`);
  };
  await switchAgents('stop');
  await runJob('check-services');
  await switchAgents('start');
}
