/** Labels for the steps of a Backend.AI upgrade. Most keys start with the release, which the labels keep. */
import { labelsByPattern } from '../../../core/actions/step-labels.ts';

export default labelsByPattern([
  [/^look at what runs there$/, 'Check the compute sessions and plan the upgrades'],
  [/^(\d.*): see whether it can be installed$/, '$1: Check that the packages can be installed'],
  [/^(\d.*): see whether it is time$/, '$1: Check the maintenance window'],
  [/^(\d.*): take no new sessions$/, '$1: Stop accepting compute sessions'],
  [/^(\d.*): take new sessions until then$/, '$1: Accept compute sessions until the window opens'],
  [/^(\d.*): look again$/, '$1: Check the installed release and the database'],
  [/^(\d.*): stop again$/, '$1: Make sure that all components are still stopped'],
  [/^(\d.*): see what the database lacks$/, '$1: Find the revisions that Alembic would skip'],
  [
    /^(\d.*): mark the database as it was before what it lacks$/,
    '$1: Stamp the revision before the missing revisions',
  ],
  [/^(\d.*): add what the database lacks$/, '$1: Apply the missing revisions'],
  [/^(\d.*): mark the database as it was$/, '$1: Stamp the original revision again'],
  [/^(\d.*): mark the database$/, '$1: Stamp the newest revision'],
  [/^take new sessions (?:after all|in \S+)$/, 'Accept compute sessions again'],
]);
