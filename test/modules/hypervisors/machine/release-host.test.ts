/** Who may enable a hypervisor or start a server on it, and to whom the hypervisor is handed otherwise. */

import { describe, expect, it } from 'vitest';
import { messageOf } from '../../../../src/common/errors.ts';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Context, StepScope } from '../../../../src/core/context.ts';
import { StartAttempt } from '../../../../src/modules/hypervisors/drain/stop-and-start/steps/start-attempt.ts';
import { releaseHost } from '../../../../src/modules/hypervisors/machine/compute-service/steps/release-host.ts';
import type { Who } from '../../../../src/modules/hypervisors/names/hypervisor-work.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import {
  HAND_OVER_REASONS,
  maintenanceReason,
  rebootReason,
} from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { ERASURES } from '../../../../src/modules/hypervisors/tables/erasures.ts';
import {
  MAINTENANCES,
  type MaintainedHost,
} from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { OUT_OF_SERVICE } from '../../../../src/modules/hypervisors/tables/out-of-service.ts';
import { maintenanceRow } from '../../../support/maintenance-row.ts';
import { memoryScope } from '../support/memory-scope.ts';

const NOW = Date.parse('2027-01-16T12:00Z');
const ago = (hours: number) => NOW - hours * HOUR_MS;
const CLOSED_AT = ago(10);
const RUN = 'reboot-hypervisor~1';
const OUTAGE_RUN = maintenanceRow('hv1').run;
const OUTAGE_REASON = maintenanceReason(OUTAGE_RUN, maintenanceRow('hv1').reason);
const OUTAGE = {
  from: ago(7),
  closeAt: CLOSED_AT,
  lastCallAt: 0,
  noticeBy: 0,
  stopAt: ago(8),
  stopServers: true,
  ignoreLimits: false,
  outsideWindow: false,
  commands: [],
};

interface Story {
  readonly who?: Who;
  readonly claimedAt?: number;
  readonly outage?: Partial<MaintainedHost>;
  /** The outage is the one that acts. */
  readonly isOutage?: true;
  readonly isSecondLook?: true;
  /** Absent if the run has just checked the host. */
  readonly bootedAt?: number | 'silent';
  readonly hasNeverAnswered?: true;
  readonly isDown?: true;
}

/** hv1 is disabled, and its server db-1 has lost power. */
function open(story: Story) {
  const { claimedAt, outage, isOutage, bootedAt } = story;
  const { scope: tables } = memoryScope(new Date(NOW).toISOString(), []);
  const kernel = story.hasNeverAnswered ? undefined : '6.1.0-18-amd64';
  tables.table(OUT_OF_SERVICE).set('hv1', { soundAt: CLOSED_AT, kernel });
  if (claimedAt !== undefined)
    tables.table(CLAIMS).set('hv1', { by: 'kim', reason: 'Bad memory', since: claimedAt, until: ago(-24) });
  if (outage) tables.table(MAINTENANCES).set(OUTAGE_RUN, maintenanceRow('hv1', outage, { outage: OUTAGE }));

  const disableReason = isOutage ? OUTAGE_REASON : rebootReason(RUN);
  const state = { disabled: disableReason as string | undefined, isStarted: false };
  const cloud = {
    service: async () => ({ up: !story.isDown, disabled: state.disabled }),
    cordon: async (_: string, reason: string) => void (state.disabled = reason),
    uncordon: async () => void (state.disabled = undefined),
    server: async () => ({ status: 'SHUTOFF' }),
    actions: async () => [],
    start: async () => void (state.isStarted = true),
  };
  const run = async () => {
    if (bootedAt === 'silent') throw new Error('no route to host');
    return { exit: 0, stdout: `running=6.1.0-28-amd64\nboot=b\nbooted=${(bootedAt ?? NOW) / 1000}` };
  };
  const handback = { write: async () => {}, read: async () => undefined, clear: async () => {} };
  const runId = isOutage ? OUTAGE_RUN : RUN;
  const ctx = {
    cloud,
    host: () => ({ run }),
    handback,
    runId,
    disableReason,
    options: {},
  } as unknown as Context<unknown>;
  const scope = {
    ...tables,
    signal: new AbortController().signal,
    log: { info: () => {} },
    retriedFor: story.isSecondLook && 'second look',
  } as unknown as StepScope;
  return { ctx, scope, state, disableReason, runId, who: story.who ?? (isOutage ? 'outage' : 'unattended') };
}

const asked = (at: number, isIndirect?: true) => ({ by: 'kim', at, acceptChanges: false, isIndirect });

describe('releasing a hypervisor', () => {
  const { claim: TO_CLAIM, checks: TO_CHECKS } = HAND_OVER_REASONS;

  it.for<readonly [string, Story, string | undefined]>([
    ['nobody else wants it', {}, undefined],
    ['it is closed for an outage', { who: 'cleanup', outage: { stage: 'draining' } }, OUTAGE_REASON],
    ['its outage is only planned', { outage: { stage: 'planned' } }, undefined],
    ['it is claimed', { claimedAt: ago(1) }, TO_CLAIM],
    ['a run gives back a claimed host', { who: 'cleanup', claimedAt: ago(1) }, undefined],
    ['a second look finds it claimed', { who: 'cleanup', claimedAt: ago(1), isSecondLook: true }, TO_CLAIM],
    ['it was claimed during its outage', { isOutage: true, outage: {}, claimedAt: ago(9) }, TO_CLAIM],
    ['it was claimed before its outage', { isOutage: true, outage: {}, claimedAt: ago(11) }, undefined],
    [
      'somebody has ended the outage of its set after the claim',
      { isOutage: true, outage: { askedBack: asked(ago(1), true) }, claimedAt: ago(2) },
      TO_CLAIM,
    ],
    ['it is in the boot in which it was disabled', { bootedAt: ago(11) }, undefined],
    ['it has booted since', { who: 'cleanup', bootedAt: ago(1) }, TO_CHECKS],
    ['it has stopped answering', { bootedAt: 'silent' }, TO_CHECKS],
    ['it has never had SSH, and is up in Nova', { bootedAt: 'silent', hasNeverAnswered: true }, undefined],
    [
      'it has never had SSH, and is down',
      { bootedAt: 'silent', hasNeverAnswered: true, isDown: true },
      TO_CHECKS,
    ],
  ])('if %s', async ([, story, reason]) => {
    const { ctx, scope, state, disableReason, who } = open(story);
    const isBootKnown = story.bootedAt === undefined;

    const result = await releaseHost(ctx, scope, 'hv1', {
      who,
      isBootKnown,
      isOurs: (one) => one === disableReason,
    });

    expect([state.disabled, 'isHandedOver' in result]).toEqual([reason, reason !== undefined]);
    const { handedOver } = (await scope.table(OUT_OF_SERVICE).get('hv1')) ?? {};
    expect(handedOver?.reason).toBe(reason === OUTAGE_REASON ? undefined : reason);
  });
});

describe('starting a server', () => {
  it.for<readonly [string, Story, boolean]>([
    ['nobody else wants its host', {}, true],
    ['its host is claimed', { claimedAt: ago(1) }, false],
    ['a run gives back a claimed host', { who: 'cleanup', claimedAt: ago(1) }, true],
    ['a person returns a claimed host', { who: 'person', claimedAt: ago(1) }, true],
    [
      'a second look finds its host claimed',
      { who: 'cleanup', claimedAt: ago(1), isSecondLook: true },
      false,
    ],
    ['an outage is still draining its host', { who: 'cleanup', outage: { stage: 'draining' } }, true],
    ['its host is ready for a power cut', { who: 'cleanup', outage: { stage: 'ready' } }, false],
    ['its host was claimed during the outage', { isOutage: true, outage: {}, claimedAt: ago(9) }, false],
    ['its host was claimed before the outage', { isOutage: true, outage: {}, claimedAt: ago(11) }, true],
  ])('if %s', async ([, story, isStarted]) => {
    const { ctx, scope, state, runId, who } = open(story);
    const guest = {
      id: 'a',
      name: 'db-1',
      by: 'stop',
      action: null,
      hypervisor: 'hv1',
      hasCrashed: true,
    } as const;

    const attempt = new StartAttempt(ctx, scope, { ...guest, stoppedBy: runId, who }).advance();

    const refusal = await attempt.then(() => '', String);
    expect([state.isStarted, refusal.includes('db-1 was not started on hv1')]).toEqual([
      isStarted,
      !isStarted,
    ]);
  });
});

it.for([
  ['reinstallation', false, false],
  ['whileEmpty', false, false],
  ['reinstallation', true, true],
] as const)(
  'after the command of a %s, with passed checks: %s, enables the host: %s',
  async ([kind, isChecked, isEnabled]) => {
    const { ctx, scope, state, disableReason: reason } = open({});
    scope
      .table(ERASURES)
      .set('hv1', { kind, run: RUN, since: ago(1), reason, isChecked: isChecked || undefined });

    const terms = { who: 'person', isBootKnown: true, isOurs: () => true } as const;
    const error = await releaseHost(ctx, scope, 'hv1', terms).then(() => undefined, messageOf);

    expect(error).toEqual(isEnabled ? undefined : expect.stringContaining('must stay disabled'));
    expect([state.disabled === undefined, (await scope.table(ERASURES).all()).size]).toEqual([
      isEnabled,
      isEnabled ? 0 : 1,
    ]);
  },
);
