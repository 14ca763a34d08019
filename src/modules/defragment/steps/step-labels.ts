/** Labels for the steps of `defragment-hypervisors`. The hypervisors module labels the migrations. */

import { labelsByPattern, type StepLabels } from '../../../core/actions/step-labels.ts';

const LABELS = labelsByPattern({
  settings: 'Check the settings',
  plan: 'Plan the migrations',
  'plan *': 'Plan the remaining migrations again',
  'approval moves': 'Ask for approval of the migrations',
  'announce the moves': 'Notify the owners of the servers',
  'begin to reserve': 'Start reserving hypervisors',
  'start reserved': 'Start the run that ends unused reservations',
  'reserve *': 'Disable and reserve $1',
  'begin turn *': 'Prepare the next migrations',
  'window before turn *': 'Check the maintenance window',
  'gate before turn *': 'Check the health of the cloud',
  'gate before turn *, again': 'Wait for the cloud to be healthy',
  'check turn *': 'Check that the next migrations are still valid',
  'over *': 'Record the finished migrations',
  'look after plan *': 'Check for servers that arrived during the run',
  'what is empty': 'Choose which empty hypervisors to reserve',
  'give back *': 'End the reservation of $1',
  'end of reserving': 'Finish reserving hypervisors',
});

const stepLabels: StepLabels = (job) => (key) => (job === 'defragment-hypervisors' ? LABELS(key) : undefined);

export default stepLabels;
