/** The words and next steps for the obstacles that only a plan can find, because they depend on the rest of the cloud. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { beginSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import { reportText } from '../../../../core/reports/text.ts';
import { formatExcess, formatHowToRaise } from '../../../openstack/fleet/above-capacity.ts';
import { imageOfBreaker, isSystemBreaker, targetOfBreaker } from '../../names/breakers.ts';
import { CAMPAIGN_JOB, REBOOT_JOB } from '../../names/jobs.ts';
import {
  adviseOnShortage,
  describeClaimedRoom,
  describeFragmentedRoom,
  describeLostFeatures,
  describeNoSafeTarget,
  describeOutageAhead,
  describeShortage,
} from '../describe-room.ts';
import { describeNotified, describePlannedRestarts } from '../servers/describe-restarts.ts';
import { byItself, byOperator, type ObstacleKind, type ObstacleKinds } from './obstacle-kind.ts';

const LATER_CAMPAIGN = byItself('The work is left to a later campaign.');

const LATER_TURN: ObstacleKind<{ readonly finding: string }> = {
  label: 'skipped',
  describe: ({ finding }) => finding,
  advise: () => LATER_CAMPAIGN,
};

export const PLANNED_OBSTACLES = {
  ring: LATER_TURN,
  window: LATER_TURN,
  budget: LATER_TURN,
  'room-later': LATER_TURN,
  'restart-planned': {
    label: 'skipped',
    describe: describePlannedRestarts,
    advise: (restarts) => byItself(describeNotified(restarts)),
  },
  'notice-period': {
    label: 'skipped',
    describe: ({ finding, until }) =>
      until === undefined ? finding : reportText`${finding}. The notice period ends on ${{ at: until }}`,
    advise: ({ isUndelivered }) =>
      isUndelivered
        ? byOperator(
            "Correct the owner's address, give the project a contact, or shut the server down yourself.",
          )
        : LATER_CAMPAIGN,
  },
  'futile-reboot': {
    label: 'skipped',
    describe: ({ at, why }) =>
      reportText`the hypervisor was rebooted on ${{ day: at }} but still reports that it needs a reboot. ${beginSentence(why)}`,
    advise: () => byOperator('Another reboot would not help, so find out why the need persists.'),
  },
  'cell-down': {
    label: 'blocked',
    describe: ({ invisibleServers }) =>
      `Nova cannot see ${formatCount(invisibleServers, 'server')}, because a cell is down`,
    advise: () => byOperator("Restore Nova's connection to the database of the cell."),
  },
  'above-capacity': {
    label: 'blocked',
    describe: ({ excess }) => `${formatExcess(excess)}, so Nova refuses to migrate its servers`,
    advise({ excess, command }) {
      const actions = command === undefined ? [] : [{ label: 'To raise it, run', command }];
      return byOperator(formatHowToRaise(excess), ...actions);
    },
  },
  occupied: {
    label: 'blocked',
    describe: ({ finding }) => joinClauses('it would not be empty after a drain', finding),
    advise: () => byOperator('End the migration that is stuck, or remove the guest that Nova does not know.'),
  },
  'harmed-guests': {
    label: 'blocked',
    describe: ({ servers }) =>
      `${formatList(servers, 5)} ${servers.length === 1 ? 'seems' : 'seem'} hung or cut off, and Nightshift moves no such server`,
    advise: () => byOperator('Ask each owner to restart or stop the server.'),
  },
  'no-departures': {
    label: 'blocked',
    describe: ({ why }) =>
      joinClauses(
        'several servers have failed to leave it, and none has succeeded, so the cause is probably not a server',
        why,
      ),
    advise: ({ retryAt }, name) =>
      byOperator(
        reportText`Check the logs of nova-compute and libvirt on the hypervisor. If Nova found no valid host, check the log of nova-scheduler, and the options isolatedAggregates and cellPrefixes. Campaigns try again after ${{ day: retryAt }}.`,
        {
          label: 'To try again now',
          command: `nightshift run ${REBOOT_JOB} --option hypervisor=${name} --go`,
        },
      ),
  },
  'enabled-during-wait': {
    label: 'blocked',
    describe: () =>
      'somebody enabled it while it was waiting for its servers. The wait will end at the next check',
    advise: () => byItself('The next campaign starts a new wait.'),
  },
  'awaiting-turn': {
    label: 'blocked',
    describe: () => 'no server blocks it any more, and it is waiting for its turn',
    advise: () =>
      byItself(
        'It will be drained in the next maintenance window, or at the next scheduled time if there is no window.',
      ),
  },
  'no-relay': {
    label: 'blocked',
    describe: () => 'the owners of its servers could not be asked, because no mail relay was configured',
    advise: () =>
      byOperator(
        'Set mail.smtp, or set mail.folder if you pass the mails on yourself. The next campaign then asks them.',
      ),
  },
  'relay-fails': {
    label: 'blocked',
    describe: ({ reply }) => describeUnsentQuestion(reply),
    advise: () =>
      byOperator(
        'Repair the mail relay, or correct the address if it refuses only that. A later campaign then asks the owners again.',
      ),
  },
  'too-many-waits': {
    label: 'blocked',
    describe({ waiting, maxWaiting }) {
      if (waiting === 0) return `waiting for such servers is turned off (maxWaiting=${maxWaiting})`;
      const others = formatCount(waiting, 'other hypervisor is', 'other hypervisors are');
      return `${others} already disabled and waiting for such servers (maxWaiting=${maxWaiting})`;
    },
    advise: () => byItself('To wait for more hypervisors at once, raise the option maxWaiting.'),
  },
  'no-room': {
    label: 'blocked',
    describe: ({ finding }) => finding,
    advise: () => byOperator('Add or free capacity on hypervisors that can take its servers.'),
  },
  'cpu-feature-lost': {
    label: 'blocked',
    describe: ({ features }) =>
      `its servers cannot be live-migrated, because ${describeLostFeatures(features)}`,
    advise: () =>
      byOperator(
        'Ask their owners to shut them down for the reboot. With owners.otherwise: restart, Nightshift restarts them after a notice.',
      ),
  },
  'capacity-missing': {
    label: 'blocked',
    describe: describeShortage,
    advise: (facts) => byOperator(adviseOnShortage(facts)),
  },
  'room-in-pieces': {
    label: 'blocked',
    describe: describeFragmentedRoom,
    advise: ({ movesNeeded }) =>
      movesNeeded === undefined
        ? byOperator('Add a hypervisor, or shut down its largest servers for the reboot.')
        : byOperator(`Set the option makeRoom of ${CAMPAIGN_JOB} to at least ${movesNeeded}.`),
  },
  'outage-ahead': {
    label: 'skipped',
    describe: describeOutageAhead,
    advise: () => byItself('The work waits until that outage is over.'),
  },
  'room-claimed': {
    label: 'skipped',
    describe: describeClaimedRoom,
    advise: () =>
      byItself('No server is moved to a claimed hypervisor, so the work waits until the claim ends.'),
  },
  'no-safe-target': {
    label: 'blocked',
    describe: describeNoSafeTarget,
    advise: ({ breakers, unrepaired }) =>
      unrepaired
        ? byOperator('Repair what has failed.', {
            label: 'To see what that is',
            command: `nightshift why ${unrepaired[0]}`,
          })
        : adviseOnStoppedTargets(breakers),
  },
  unexplained: {
    label: 'blocked',
    describe: ({ finding }) => finding,
    advise: () => byOperator('To see what would help, start a dry run.'),
  },
} satisfies ObstacleKinds;

function nameSuspect(breaker: string): string {
  if (isSystemBreaker(breaker)) return 'the new system';
  return imageOfBreaker(breaker) ? 'that QEMU' : 'the kernel';
}

/** Another kernel is no cure for a hypervisor that has a breaker of its own, as for a broken tunnel. */
function adviseOnStoppedTargets(breakers: readonly string[]) {
  const suspected = breakers.flatMap((name) => targetOfBreaker(name) ?? []);
  const resets = breakers.map((name) => ({
    label: `If ${targetOfBreaker(name) ?? nameSuspect(name)} is not at fault`,
    command: resetCommand(name),
  }));
  if (breakers.some(imageOfBreaker)) return byOperator('Deploy an image with another QEMU.', ...resets);
  if (breakers.some(isSystemBreaker))
    return byOperator('Find out why the reinstallation is stopped.', ...resets);
  const text =
    suspected.length > 0
      ? `Find and repair the cause on ${formatList(suspected, 3)}.`
      : 'Shut down the servers of one of these hypervisors, so that it can be rebooted into another kernel and take the servers of the next.';
  return byOperator(text, ...resets);
}

export function describeUnsentQuestion(reply: string | undefined): string {
  const problem = 'the mail relay has not accepted the question to the owners of its servers';
  return reply === undefined ? problem : `${problem} (${reply})`;
}
