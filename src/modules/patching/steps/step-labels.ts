/** Labels for the steps of `patch-compliance` and `read-bounces`. */
import type { StepLabels } from '../../../core/actions/step-labels.ts';

const COMPLIANCE_LABELS = new Map([
  ['look', 'Read the feed and evaluate the servers'],
  ['remember', 'Store the findings'],
  ['decide', 'Decide who gets a notice'],
  ['follow up replies', 'Send mails about replies from owners'],
  ['tell', 'Queue the notices'],
  ['report', 'Report to operators'],
]);

const BOUNCE_LABELS = new Map([
  ['take refusals', 'Process addresses that the mail relay rejected'],
  ['tell operators', 'Notify operators'],
]);

const stepLabels: StepLabels = (job) => (key) => {
  if (job === 'read-bounces') return BOUNCE_LABELS.get(key);
  return job === 'patch-compliance' ? COMPLIANCE_LABELS.get(key.replace(/ \d+$/, '')) : undefined;
};

export default stepLabels;
