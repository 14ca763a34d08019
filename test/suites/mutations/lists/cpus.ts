/** Bugs in the guards against an update that takes a CPU feature away, or that servers cannot reach. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const NIGHTS = ['test/modules/hypervisors/nights/lost-cpu-feature.system.test.ts'];

export const CPU_GUARDS = [
  ...mutantsOf(
    `${SOURCE}/harm/doubts/failed-moves.ts`,
    ['test/modules/hypervisors/harm/doubts/failed-moves.test.ts'],
    [
      ['one unreachable host stops an update', 'FEWEST_TARGETS = 2', 'FEWEST_TARGETS = 1'],
      ['a few failures among many arrivals stop an update', 'arrivals >= cases.length', 'false'],
      ['dismissed failures stop an update again', ' && isSinceLastReset(breakers.get(breaker), at)', ''],
    ],
  ),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/record-arrivals.ts`, NIGHTS, [
    [
      'guests are shuffled past an update that they cannot reach',
      'isComparable ? arrivedOn',
      'false ? arrivedOn',
    ],
    ['a server tries the same update twice', 'tried.length === 0', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/migration-target.ts`, NIGHTS, [
    ['a drain keeps targets that lack a binding feature', 'missing.length === 0 ?', 'true ?'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/target-ranks.ts`, NIGHTS, [
    ['the scheduler may choose a host that has lost a trait', ' || hasLostTrait(host)', ''],
  ]),
  ...mutantsOf(
    `${SOURCE}/reboot/boot-checks/cpu-check.ts`,
    ['test/modules/hypervisors/reboot/boot-checks/cpu-check.test.ts'],
    [['a CPU that cannot be read passes', 'ok: false', 'ok: true']],
  ),
  ...mutantsOf(`${SOURCE}/reboot/boot-checks/steps/verify-host.ts`, NIGHTS, [
    ['a host returns without a CPU feature', ', ...cpu.checks', ''],
  ]),
  ...mutantsOf(`${SOURCE}/actions/reboot-requests.ts`, NIGHTS, [
    ['a wildcard is accepted for a kind', 'needLostFeatures(differences))', 'differences)'],
  ]),
  ...mutantsOf(`${SOURCE}/drain/targets/steps/bind-lost-features.ts`, NIGHTS, [
    ['migrations keep failing after an accepted loss', 'lost.length === 0', 'true'],
    ['a stray failure has all servers restarted', 'countArrivals(moves, lostAt) >= failures', 'false'],
  ]),
];
