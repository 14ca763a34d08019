/**
 * The obstacles that follow from the state of one machine. Plans and views apply the same rules, so an entry in this
 * file keeps campaigns off a hypervisor, and appears in every view.
 */

import { type Armed, whyNotArmed } from '../../../../common/dry-run.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { Reason } from '../../names/reason.ts';
import { adviseOnHindrance, describeHindrance, type EraseHindrance } from '../../names/system.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import { type Claim, describeClaim } from '../../tables/claims.ts';
import {
  AWAITS_CHECKS,
  describeDisabled,
  enableCommand,
  HAND_OVER_REASONS,
  isLossReason,
  isMarkedAsErased,
  purposeOf,
  showRunCommand,
} from '../../tables/disable-reason.ts';
import { returnCommand } from '../../tables/hand-back.ts';
import { leavesRejectedKernel, type RebootNeed } from '../../tables/reboot-need.ts';
import { type Advice, byItself, byOperator, type ObstacleKind } from './obstacle-kind.ts';

export interface ObservedHost {
  /** The site's rules. */
  readonly rules: RebootSettings;
  /** The host's own answer, with its kernels, updates and roles. */
  readonly need: RebootNeed | undefined;
  readonly aggregates: readonly string[];
  readonly armed: Armed;
  readonly claim?: Claim;
  /** The reason in Nova, unless the host is disabled for a reboot that is still to come. */
  readonly disabled?: string;
  readonly isServiceDown?: boolean;
}

/** The facts of each obstacle by its code. They are stored and are part of the JSON, so never rename them. */
interface HostObstacleFacts {
  readonly 'not-armed': { readonly finding: string };
  readonly disabled: {
    readonly reason: string;
    readonly rejectedKernel?: string | undefined;
    /** It was kept disabled for a claim, and now waits only for its checks. */
    readonly hasClaimEnded?: true | undefined;
  };
  readonly 'disabled-after-loss': { readonly reason: string };
  readonly claimed: { readonly by: string; readonly until: string; readonly reason: string };
  readonly 'service-down': Record<string, never>;
  readonly 'need-unclear': { readonly finding: string; readonly command?: string };
  readonly 'host-role': { readonly finding: string };
  readonly 'not-erasable': { readonly hindrances: readonly EraseHindrance[] };
}

// This adds the codes to the type `Reason`.
declare module '../../names/reason.ts' {
  interface ReasonFacts extends HostObstacleFacts {}
}

interface HostObstacle<Facts> extends ObstacleKind<Facts> {
  /** Returns the facts of the obstacle, or undefined if the host does not have it. */
  find(host: ObservedHost): Facts | undefined;
}

/** Obstacles are shown in this order. */
export const HOST_OBSTACLES: {
  readonly [Code in keyof HostObstacleFacts]: HostObstacle<HostObstacleFacts[Code]>;
} = {
  'not-armed': {
    label: 'skipped',
    find({ armed, aggregates }) {
      const finding = whyNotArmed(armed, aggregates);
      return finding === undefined ? undefined : { finding };
    },
    describe: ({ finding }) => finding,
    advise: () => byOperator(`Arm the job ${CAMPAIGN_JOB} for this hypervisor in the configuration.`),
  },
  disabled: {
    label: 'skipped',
    find: ({ disabled, need, claim }) =>
      disabled === undefined || isLossReason(disabled)
        ? undefined
        : {
            reason: disabled,
            ...(leavesRejectedKernel(need) && { rejectedKernel: need?.running }),
            ...(disabled === HAND_OVER_REASONS.claim && claim === undefined && { hasClaimEnded: true }),
          },
    describe: ({ reason, rejectedKernel }) =>
      rejectedKernel === undefined
        ? describeDisabled(reason)
        : joinClauses(
            describeDisabled(reason),
            `that keeps it, and any servers on it, on the rejected kernel ${rejectedKernel}`,
          ),
    advise: ({ reason, hasClaimEnded }, name) =>
      hasClaimEnded ? byOperator(AWAITS_CHECKS) : adviseOnDisabledHost(name, reason),
  },
  'disabled-after-loss': {
    label: 'blocked',
    find: ({ disabled = '', need }) =>
      isLossReason(disabled) && !leavesRejectedKernel(need) ? { reason: disabled } : undefined,
    describe: () => 'it is disabled, because a server went down on it',
    advise: (_, name) =>
      byOperator('Find the cause.', { label: 'When it is repaired, run', command: enableCommand(name) }),
  },
  claimed: {
    label: 'skipped',
    find: ({ claim }) => claim && { by: claim.by, until: toIso(claim.until), reason: claim.reason },
    describe: describeClaim,
    advise: () => byItself('Campaigns skip it until the claim ends.'),
  },
  'service-down': {
    label: 'blocked',
    find: ({ isServiceDown }) => (isServiceDown ? {} : undefined),
    describe: () => 'its compute service is down',
    advise: () => byOperator('Find out why the compute service is not reporting to Nova.'),
  },
  'need-unclear': {
    label: 'blocked',
    find: ({ need }) =>
      need?.need === 'unclear'
        ? { finding: need.why, ...(need.command && { command: need.command }) }
        : undefined,
    describe: ({ finding }) => finding,
    advise: ({ command }) =>
      byOperator(
        'Fix that, and check the host again with a dry run.',
        ...(command ? [{ label: 'On the host, run', command }] : []),
      ),
  },
  'host-role': {
    label: 'blocked',
    find({ need }) {
      const finding = need?.need === 'unclear' ? undefined : need?.blockedByRole;
      return finding === undefined ? undefined : { finding };
    },
    describe: ({ finding }) => finding,
    advise: () => byOperator('Every campaign checks the roles of the host again.'),
  },
  'not-erasable': {
    label: 'blocked',
    find({ need }) {
      const { hindrances = [] } = (need?.need === 'yes' && need.reinstall) || {};
      return hindrances.length === 0 ? undefined : { hindrances };
    },
    describe: ({ hindrances }) => joinClauses(...hindrances.map(describeHindrance)),
    advise: ({ hindrances }) => byOperator([...new Set(hindrances.map(adviseOnHindrance))].join(' ')),
  },
};

export function findHostReasons(host: ObservedHost): Reason[] {
  const reasons: Reason[] = [];
  for (const [code, obstacle] of Object.entries(HOST_OBSTACLES)) {
    const facts = obstacle.find(host);
    if (facts !== undefined) reasons.push({ code, facts } as Reason);
  }
  return reasons;
}

/** The command that enables a host is offered only if Nightshift has disabled it. Others may have their reasons. */
function adviseOnDisabledHost(name: string, reason: string): Advice {
  if (reason === HAND_OVER_REASONS.claim)
    return byItself('Nightshift checks and enables it when the claim ends.');
  if (reason === HAND_OVER_REASONS.checks) return byOperator(AWAITS_CHECKS);
  const command = showRunCommand(reason);
  if (command === undefined) return byOperator('Enable it in Nova when it is ready for service.');
  const show = { label: 'See the run', command };
  if (isMarkedAsErased(reason))
    return byOperator('Do not enable it in Nova.', show, {
      label: 'To check and return it, run',
      command: returnCommand(name),
    });
  const enable = { label: 'If it is healthy, run', command: enableCommand(name) };
  return purposeOf(reason) !== 'reboot'
    ? byOperator('Find out whether that run still needs it.', show, { ...enable, label: 'If not, run' })
    : byOperator('That run has ended, so check the hypervisor.', show, enable);
}
