/** Bugs in the guards that keep the maintenances of a host apart. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const RULES = [`${TESTS}/reboot/maintenance/several-maintenances.test.ts`];
const PLANS = [`${TESTS}/reboot/maintenance/plan-outage.test.ts`];

export const MAINTENANCE_GUARDS = [
  ...mutantsOf(`${SOURCE}/tables/maintenance-periods.ts`, RULES, [
    ['a drain may last into an outage', 'outage?.closeAt ?? since', 'outage?.from ?? since'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/plan/plan-outage.ts`, PLANS, [
    ['two maintenances hold one host', 'shared.length === 0 ||', 'true ||'],
  ]),
  ...mutantsOf(`${SOURCE}/reboot/maintenance/outage-change.ts`, RULES, [
    ['a second outage replaces the first', '(row.reason === request.reason || keepsDates)', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/outlook/maintenances/choose-maintenance.ts`, RULES, [
    ['undrain guesses between two outages', 'named.length === 1 ? named[0] : undefined', 'named[0]'],
    ['undrain calls off an outage instead of the repair', 'present ?? (', 'undefined ?? ('],
  ]),
];
