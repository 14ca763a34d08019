/** Bugs in the guards against an update that takes a CPU feature away. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const NIGHTS = ['test/modules/hypervisors/nights/lost-cpu-feature.system.test.ts'];

export const CPU_GUARDS = [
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
