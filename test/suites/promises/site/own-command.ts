/** A site that updates its hosts with a command of its own, which installs all that is pending. */
import { HostPackageState } from '../../../../src/simulation/cloud/hosts/packages.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';

const [UPDATE, PROBE] = ['site-update', 'site-probe'];

/** The options of the campaign. */
export const OWN_COMMAND = { install: undefined, update: `: ${UPDATE}`, updateProbe: PROBE };

/** Does the work of that command if it is being sent. Returns the command line, with the answer in place of its probe. */
export function playOwnCommand(
  world: World,
  name: string,
  argv: readonly string[],
  options: unknown,
): string[] {
  const readPackages = () => new HostPackageState(world, world.named(name));
  if (JSON.stringify([argv, options]).includes(UPDATE)) readPackages().install(readPackages().pending());
  return argv.map((word) => (word === PROBE ? String(readPackages().pending().length === 0) : word));
}
