/** Bugs in the guards that decide whether a hypervisor is enabled and its servers start, and in the names of claims. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const TESTS = 'test/modules/hypervisors';
const NAMES = [`${TESTS}/actions/check-names.test.ts`];

export const RETURN_GUARDS = [
  ...mutantsOf(`${SOURCE}/actions/check-names.ts`, NAMES, [
    ['an unknown name is accepted', 'throw new RefusedError(joinClauses(...faults, more));', 'return more;'],
    ['a name that cannot be checked is refused', 'if (whyUnread !== undefined) {', 'if (false) {'],
  ]),
];
