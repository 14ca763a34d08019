/** The words and next steps for the obstacles that the view finds in the records of runs, replies and updates. */

import { formatList } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { beginSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { describeOpenBreaker, resetCommand } from '../../../../core/breakers/breakers.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import { reportText } from '../../../../core/reports/text.ts';
import { ALL_REBOOTS, isSystemBreaker, LIVE_MIGRATION, targetOfBreaker } from '../../names/breakers.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import { WORDS } from '../../names/work.ts';
import { enableCommand } from '../../tables/disable-reason.ts';
import { returnCommand } from '../../tables/hand-back.ts';
import { REPAIR_SERVERS } from '../describe-outcome.ts';
import { READ_LISTS, UPGRADE_RELEASE } from '../repository-advice.ts';
import { listServers } from '../servers/describe-servers.ts';
import { byItself, byOperator, type ObstacleKinds } from './obstacle-kind.ts';

export const RECORDED_OBSTACLES = {
  'reboot-failed': {
    label: 'blocked',
    describe: ({ why }) => why,
    advise(facts, name) {
      const { run, awaitsServers, awaitsSecondLook, retriesStart, isHealed, isEnabled, isErased } = facts;
      const state = isEnabled ? 'Somebody has enabled it.' : 'It is still disabled.';
      const tries = retriesStart ? ' Nightshift keeps trying to start its servers for a day.' : '';
      if (isHealed && isEnabled)
        return byItself(`${state} Nightshift ends its failure unless work is frozen or disarmed.`);
      if (awaitsSecondLook)
        return byItself(state + (tries || ' Nightshift checks it again by itself once everything answers.'));
      if (facts.isErasureCancelled)
        return byOperator(state, { label: 'After fixing it, run', command: returnCommand(name) });
      const path = withQuery('/do/resume', { run });
      const resume = { label: 'After fixing it, run', command: `nightshift resume ${name}`, path };
      const enable = { label: 'Or enable it yourself', command: enableCommand(name) };
      if (isHealed) return byOperator(state, { ...resume, label: 'To return it to service, run' });
      if (isEnabled) return byOperator(`${state} Nova may place new servers on it.${tries}`, resume);
      if (isErased && !awaitsServers) return byOperator(state, resume);
      return awaitsServers ? byOperator(REPAIR_SERVERS, enable) : byOperator(state + tries, resume, enable);
    },
  },
  'drain-failed': {
    label: 'blocked',
    describe: ({ at, why }) =>
      reportText`its drain failed on ${{ day: at }}, so it goes last. ${beginSentence(why)}`,
    advise({ isRepeated }) {
      if (!isRepeated) return byItself('The next campaign tries again.');
      return byOperator('This has happened on more than one night, so remove the cause.');
    },
  },
  'in-maintenance': {
    label: 'blocked',
    describe: ({ by, reason, isRetirement, isOutage }) => {
      const did = isOutage ? 'has taken it out for an outage' : 'has put it into maintenance';
      return quoteReason(`${by} ${isRetirement ? 'is retiring it' : did}`, reason);
    },
    advise({ until, isOverdue, isRetirement, isOutage }, hypervisor) {
      const { noun } = WORDS[isOutage ? 'outage' : 'drain'];
      if (isRetirement) return byItself('It is patched only if servers will still run on it at a deadline.');
      if (until !== undefined)
        return byItself(reportText`The ${noun} ${isOverdue ? 'was to end' : 'ends'} on ${{ at: until }}.`);
      const path = withQuery('/do/undrain', { hypervisor });
      const end = { label: `End the ${noun}`, command: `nightshift undrain ${hypervisor}`, path };
      return byOperator(`End the ${noun} when the work is done.`, end);
    },
  },
  'breaker-open': {
    label: 'skipped',
    describe: (breaker) => describeOpenBreaker(breaker.name, breaker),
    advise({ name, closesByItself }) {
      const path = withQuery('/do/reset-breaker', { name });
      const command = resetCommand(name);
      const reset = (label: string) => ({ label, command, path });
      if (closesByItself) {
        const isOfUpdate = name !== ALL_REBOOTS && name !== LIVE_MIGRATION && !targetOfBreaker(name);
        const cure = isOfUpdate ? 'a repair or with a newer version' : 'a repair';
        return byOperator(`After ${cure}, the stop needs no reset.`, reset('To go on anyway'));
      }
      if (name === ALL_REBOOTS)
        return byOperator('Find the cause of the failures.', reset('Then lift the stop'));
      if (isSystemBreaker(name))
        return byOperator(
          'If the command or its image was at fault, correct that.',
          reset('Once they are sound, lift the stop'),
        );
      const nextStep =
        'If this kernel is the cause, provide a newer one, which this stop does not hold back.';
      return byOperator(nextStep, reset('If the kernel is fine, lift the stop'));
    },
  },
  'new-reply': {
    label: 'skipped',
    describe: ({ servers }) =>
      `there is a new reply or decision about the restart of ${listServers(servers)}, so its date is open again`,
    advise: () =>
      byItself(
        'A dry run renews the plan at once. With a schedule, Nightshift does so within about an hour, from 08:00.',
      ),
  },
  'out-of-reach': {
    label: 'skipped',
    describe: ({ finding }) => finding,
    advise: ({ pausedBy: hypervisor }) =>
      hypervisor === undefined
        ? byOperator('Change the schedule, the window or the limits of the campaign.')
        : byOperator(`Find out whether the update has caused that, and repair ${hypervisor}.`, {
            label: 'If the update is not the cause, let the ring go on without it',
            command: `nightshift claim ${hypervisor} --until 7d --reason 'under repair'`,
            path: withQuery('/do/claim', { hypervisor }),
          }),
  },
  'updates-unknown': {
    label: 'blocked',
    describe: ({ finding }) => joinClauses('its updates cannot be listed', finding),
    advise: () => byOperator(READ_LISTS),
  },
  'kernel-pinned': {
    label: 'blocked',
    describe: ({ kernel }) => `its boot loader is pinned to the older kernel ${kernel}`,
    advise: ({ corrected }) =>
      byOperator(
        corrected === undefined
          ? 'If the pin avoids a faulty kernel, keep it until a corrected one is available. Otherwise remove it.'
          : `The corrected kernel ${corrected} is available. Install it, and then remove the pin.`,
      ),
  },
  'awaits-kernel': {
    label: 'skipped',
    describe: ({ kernel }) => `it is waiting for a kernel that corrects ${kernel}`,
    advise: () => byItself('There is nothing to do until the repositories offer one.'),
  },
  'kernel-cleared': {
    label: 'skipped',
    describe: ({ kernel }) => `kernel ${kernel} is no longer rejected`,
    advise: () => byItself('The next campaign goes on with its rollout.'),
  },
  'kernel-held': {
    label: 'blocked',
    describe: ({ drivers }) =>
      `its package manager is holding ${drivers ? `an update of ${formatList(drivers, 3)}` : 'a new kernel'} back`,
    advise: ({ drivers }) =>
      byOperator(
        `Remove the hold, pin, exclude or version lock${drivers ? '' : ', or install the metapackage of the kernel'}.`,
      ),
  },
  'update-held': {
    label: 'blocked',
    describe: ({ components }) =>
      `its package manager is holding an update of ${formatList(components)} back`,
    advise: () => byOperator('Remove the hold, pin, exclude or version lock.'),
  },
  'update-not-allowed': {
    label: 'blocked',
    describe: ({ kernel }) =>
      kernel === undefined
        ? `an update of the kernel, QEMU, libvirt or the microcode is pending, but ${CAMPAIGN_JOB} may not install updates`
        : `kernel ${kernel} is available, but the option kernels does not allow it`,
    advise: ({ kernel }) =>
      byOperator(
        kernel === undefined
          ? 'Add `install: needed` to the options of that job, or install the update yourself.'
          : 'Add it to that option once you have approved it.',
      ),
  },
  'older-guests': {
    label: 'blocked',
    describe: ({ qemu }) => `some guests are not running QEMU ${qemu} yet, which their container has`,
    advise: () =>
      byOperator('Add `patchWithin: 14d` to the configuration, so that campaigns move guests to a new QEMU.'),
  },
  'new-release': {
    label: 'blocked',
    describe: ({ release }) =>
      `its repositories have moved on to release ${release}, and \`install: needed\` would upgrade only a part of the host`,
    advise: () => byOperator(UPGRADE_RELEASE),
  },
  unverified: {
    label: 'blocked',
    describe: () => 'it has not passed the checks after its reboot',
    advise({ run }) {
      const show = { label: 'To see what failed', command: `nightshift show ${run}` };
      return byOperator(`Repair it, because ${ROLL_SERVICES_JOB} reboots no other machine until then.`, show);
    },
  },
  'not-scheduled': {
    label: 'skipped',
    describe: () => `no scheduled run of ${ROLL_SERVICES_JOB} is going to patch it`,
    advise: () =>
      byOperator(
        `Arm and schedule that job with the option install and without restartsOnly, or run it yourself.`,
        {
          label: 'To see its plan',
          command: `nightshift run ${ROLL_SERVICES_JOB}`,
        },
      ),
  },
} satisfies ObstacleKinds;
