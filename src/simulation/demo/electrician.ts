/** Plays the person who switches the hypervisors of an outage off and on, and removes retired ones, which Nightshift never does itself. */

import { formatList } from '../../common/format.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { listOpenHosts, type Maintenance } from '../../modules/hypervisors/tables/maintenances.ts';
import { cutPower, powerOn } from '../cloud/power.ts';
import type { World } from '../cloud/world.ts';
import type { StoryEvent } from './story.ts';

/** The power goes off once Nightshift has said whether a host is ready, and returns at the end or after `undrain`. */
export function switchPower(world: World, maintenances: readonly Maintenance[], now: EpochMs): StoryEvent[] {
  world.advance(Math.max(now, world.now));
  return maintenances.flatMap((row) => {
    const { run, name, outage, until, hosts } = row;
    if (outage?.isFinal) return removeRetired(world, row, now);
    if (outage === undefined || now < outage.from) return [];
    const [cut, restored]: [string[], string[]] = [[], []];
    for (const machine of Object.values(world.state.hypervisors)) {
      const host = hosts[machine.name];
      if (host === undefined || host.stage === 'back') continue;
      const isOver = host.askedBack !== undefined || (until !== null && now >= until);
      if (isOver && machine.power === 'off') {
        powerOn(world, machine);
        restored.push(machine.name);
      } else if (
        !isOver &&
        machine.power === 'on' &&
        (host.stage === 'ready' || host.stage === 'not-ready')
      ) {
        cutPower(world, machine);
        cut.push(machine.name);
      }
    }
    return Object.entries({ cuts: cut, restores: restored })
      .filter(([, names]) => names.length > 0)
      .map(([verb, names]) => ({
        key: `${run} ${until} ${verb}`,
        at: now,
        text: `The demo ${verb} the power of ${names.length === Object.keys(hosts).length ? name : formatList(names, 3)}.`,
      }));
  });
}

/** The hosts of a retirement go together, once all of them are ready. */
function removeRetired(world: World, row: Maintenance, now: EpochMs): StoryEvent[] {
  const open = listOpenHosts(row);
  const machines = Object.values(world.state.hypervisors).filter(({ name }) => open.includes(name));
  const isReady = open.every((name) => row.hosts[name]!.stage === 'ready' && !row.hosts[name]!.askedBack);
  if (!isReady || machines.length === 0) return [];
  for (const machine of machines) world.retireHypervisor(machine);
  const text = `The demo switches ${formatList(open, 3)} off, and deletes the compute ${open.length === 1 ? 'service' : 'services'}.`;
  return [{ key: `${row.run} removes`, at: now, text }];
}
