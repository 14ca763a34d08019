/** Labels for the steps in journals of releases up to 0.4.0. Newer steps declare their own, so add nothing here. */

import type { JournalEntry } from '../../../core/engine/job.ts';
import { CAMPAIGN_JOB, DRAIN_JOB, REBOOT_JOB, RETURN_JOB } from '../../../modules/hypervisors/names/jobs.ts';
import { listMovesIn } from '../../../modules/hypervisors/tables/journaled-moves.ts';

/** In any other job, such as a site's own, a key that matches a pattern may mean something else. */
const JOBS = new Set([
  CAMPAIGN_JOB,
  REBOOT_JOB,
  DRAIN_JOB,
  RETURN_JOB,
  'defragment-hypervisors',
  'scale-osism',
]);

/** These keys are so short that other jobs use them, too. */
const CAMPAIGN_LABELS = labelsByPattern({
  plan: 'Plan the night',
  'review the night': 'List the obstacles that are left',
  'check for a reminder': 'Check whether a reminder is due',
  'remember the report': 'Record which hypervisors were reported',
  forecast: 'Update the forecast',
  'start *': 'Start the child run for $1',
  'end of **': 'Wait for the child run $1',
});

const LABELS = labelsByPattern({
  'stop requests before *': 'Check for a request to stop before $1',
  'begin to wait for *': 'Record that $1 is blocked',
  'tell the owners how the wait for * ended': 'Tell the owners of servers on $1 how the wait has ended',
  'tell operators about the wait for *': 'Tell the operators how the wait for $1 has ended',
  'ask the owners about their resizes': 'Ask owners to confirm or revert their resizes',
  'tell the owners on *': 'Notify the owners of servers on $1',
  'tell the owners on *, round *': 'Notify or remind the owners of servers on $1',
  'end the downtime of *': 'Record that $1 is up again',
  'wait for * to recover on *': 'Wait for the role $1 to recover',
  'options of the reboot campaign': 'Read the options of the reboot campaign',
  'start reboots': 'Start the reboot campaign',
  'remember lives': 'Record the lifetimes of servers',
  needs: 'Ask each hypervisor whether it needs a reboot',
  'needs, **': 'Ask each hypervisor whether it needs a reboot',
  baseline: 'Record the health of the cloud',
  'record the night': 'Record the plan for the shadow report',
  'save the night': 'Save the record of the night',
  'gate before *': 'Check the health of the cloud before $1',
  'gate before *, again': 'Wait for the cloud to be healthy before $1',
  'go on after *': 'Continue after $1',
  'plan the waits for stubborn servers': 'Plan the waits for servers whose migration keeps failing',
  'breakers after *': 'Update the breakers after $1',
  'settings for *': 'Check the settings for $1',
  'look at *': 'Check whether $1 can be rebooted',
  'look at * after the wait': 'Check again whether $1 can be rebooted',
  'look for room after *': 'Check which hypervisors have room after the reboot of $1',
  'look for room after *, at the end': 'Check which hypervisors have room after the last reboot',
  'room for *, round *': 'Plan how to make room for the servers of $1',
  'ready to migrate * off *, room *': 'Check that $1 may move to make room',
  'books of *': 'Check Placement records of $1',
  'cordon *': 'Disable $1 in Nova',
  'guests of *, look 1': 'List the servers on $1',
  'guests of *, look *': 'Check for remaining servers on $1',
  'probe before migrate * off *': 'Check that $1 responds before its migration',
  'check after migrate * off *': 'Check $1 after its migration',
  'record targets after migrate * off *': 'Record the failed migration of $1',
  'ready to migrate * off *': 'Check that there is time to migrate $1',
  'migrate * off *': 'Live-migrate $1',
  'migrate cold * off *': 'Cold-migrate $1',
  'check * before stopping servers': 'Check that $1 can be rebooted before its servers are shut down',
  'stop * off *': 'Shut down $1',
  'start * on *': 'Start $1 again',
  'move * to *, wave *': 'Live-migrate $1 to $2',
  'silence *': 'Silence the alerts of $1',
  'unsilence *': 'End the silence of $1',
  'count * in for *': 'Register $1 for the hold-off $2',
  'hold off * for *': 'Start the hold-off $1',
  'count * out for *': 'Unregister $1 from the hold-off $2',
  'let go * for *': 'End the hold-off $1',
  'wait until * may go down': 'Wait until the roles of $1 allow a reboot',
  'look at * for *': 'Read the state of the role $1',
  'prepare * for *': 'Prepare the role $1 for the reboot',
  'restore * for *': 'Restore the role $1',
  'state of *': 'Record the devices and services of $1',
  'download updates for *': 'Download the updates of $1',
  'plan the update of *': 'List the updates and open fixes of $1',
  'install updates on *': 'Install the updates on $1',
  'check the update of *': 'Compare the package versions of $1',
  'mitigate * on *': 'Apply the mitigation for $1',
  'find unwatched fixes': 'Look for new required fixes',
  'start fix *': 'Start watching a required fix',
  'verify the fixes of *': 'Check the required fixes on $1',
  'kernel of * after its update': 'Read the next kernel of $1',
  'record that * was empty': 'Record that $1 was empty',
  'reboot *': 'Reboot $1',
  'prove *': 'Wait for $1 and run its checks',
  'boot of * before it is given back': 'Check that $1 has not rebooted',
  'uncordon *': 'Enable $1 in Nova',
  'need of * afterwards': 'Check that $1 needs no further reboot',
  'canary on *': 'Create a test server on $1',
  'no canary on *': 'Delete the test server on $1',
  'soak of *': 'Monitor $1 after its return to service',
  'remember *': 'Save the result for $1',
  'end of the servers pinned to *, round *': 'Keep waiting for the servers that cannot leave $1',
  'forecast after the wait': 'Update the forecast',
  'end of the servers pinned to *': 'Wait for the servers that cannot leave $1',
  'answers of the owners on *': 'Wait for the owners of servers on $1',
  'answers of the owners on *, round *': 'Keep waiting for the owners of servers on $1',
});

/** The core's steps in the journals of releases up to 0.4.0. */
const EARLIER_LABELS = labelsByPattern({
  targets: 'Select the targets',
  'window at the start': 'Check the maintenance window',
  'window from *': 'Check the maintenance window before $1',
  'window before **': 'Check the maintenance window before $1',
  'check permissions': 'Check access to secrets and local commands',
  'unless **': 'Check whether $1 is needed',
  'phase * on *': 'Start phase $1 on $2',
  'too many failures in phase *': 'Stop after too many failures in phase $1',
  'pause after **': 'Wait before retrying $1',
  'mail report': 'Send the report',
});

export function labelSteps(job: string, journal: readonly JournalEntry[]): JournalEntry[] {
  const moves = JOBS.has(job) ? listMovesIn(journal, { isDrainOver: true }) : [];
  const names = new Map(moves.map(({ id, name }) => [id, name]));
  const ownLabel = (key: string) =>
    (JOBS.has(job) ? LABELS(key, names) : undefined) ??
    (job === CAMPAIGN_JOB ? CAMPAIGN_LABELS(key) : undefined);
  return journal.map((step) => ({
    ...step,
    label: step.label ?? ownLabel(step.key) ?? EARLIER_LABELS(step.key),
  }));
}

/**
 * Finds the label of a key in a table of patterns. `*` stands for one word and `**` for any text. In the label, `$1`
 * stands for the first of them, or for its entry in `names`. The first match counts.
 */
function labelsByPattern(
  labels: Readonly<Record<string, string>>,
): (key: string, names?: ReadonlyMap<string, string>) => string | undefined {
  const patterns = Object.entries(labels).map(([key, label]) => {
    const source = key.replaceAll(/\*+/g, (stars) => (stars === '*' ? '([^\\s,]+)' : '(.+)'));
    return [new RegExp(`^${source}(?:, look \\d+)?$`), label] as const;
  });
  return (key, names) => {
    for (const [pattern, label] of patterns) {
      const words = pattern.exec(key);
      if (words === null) continue;
      return label.replaceAll(/\$(\d)/g, (_, n: string) => {
        const word = words[Number(n)] ?? '';
        return names?.get(word) ?? word;
      });
    }
    return undefined;
  };
}
