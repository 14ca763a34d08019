/** The audit suggests enabling a disabled hypervisor only if a run left it behind and it needs no repair. */
import { describe, expect, it } from 'vitest';
import { adviseOnDisabled } from '../../../../src/modules/hypervisors/audit/disabled.ts';
import { enableCommand, rebootReason } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { RebootRecord } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { reservedReason } from '../../../../src/modules/hypervisors/tables/reservations.ts';
import { hypervisor } from '../../../support/builders.ts';

const RUN = 'reboot-hypervisors~20261124T220000Z~hv1';
const KEPT = {
  run: 'defragment-hypervisors~20261124T220000Z',
  until: Date.parse('2026-11-25T05:00:00.000Z'),
};
const OURS = rebootReason(RUN);
const failed = { run: RUN, verdict: 'failed', why: 'it did not come back' } as RebootRecord;

type Known = Partial<Parameters<typeof adviseOnDisabled>[1]>;

function advise(disabled: string, known: Known = {}, up = true) {
  return adviseOnDisabled(
    { ...hypervisor('hv1', { up }), disabled },
    { ended: [RUN, KEPT.run], waiting: {}, orphanedHypervisors: [], reboots: {}, reserved: {}, ...known },
  );
}

describe("the audit's advice on disabled hypervisors", () => {
  it.each<[whose: string, reason: string, known: Known, first: RegExp | undefined]>([
    ['an operator', 'disk swap, ask Kim', {}, /^Ask the operator who disabled this hypervisor/],
    ['somebody who gave no reason', '', {}, /^Find out who disabled this hypervisor; no reason/],
    [
      'Nova',
      'AUTO: Connection to libvirt lost: 1',
      {},
      /^Nova disabled this hypervisor, and will enable it again once/,
    ],
    [
      'Nova after repeated build failures',
      'Auto-disabled due to 10 build failures',
      {},
      /^Fix the problem that made Nova disable this hypervisor/,
    ],
    [
      "an operator who added to Nightshift's disable reason",
      `${OURS}; Kim: wait`,
      {},
      /^Ask the operator who changed the disable reason/,
    ],
    ['a run that is still in progress', OURS, { ended: [] }, undefined],
    ['a reservation for a campaign', reservedReason(KEPT), { reserved: { hv1: KEPT } }, undefined],
  ])('does not suggest enabling a hypervisor that was disabled by %s', (_, reason, known, first) => {
    const advice = advise(reason, known);

    expect(JSON.stringify(advice)).not.toContain('--enable');
    if (first === undefined) expect(advice).toEqual({ look: expect.stringMatching(/^nightshift show /) });
    else expect(advice.first).toMatch(first);
  });

  it.each([
    ['a reboot', OURS],
    ['a reservation', reservedReason(KEPT)],
  ])('suggests enabling a hypervisor if a finished run left it disabled after %s', (_, reason) => {
    expect(advise(reason)).toEqual({
      look: expect.stringMatching(/^nightshift show /),
      repair: enableCommand('hv1'),
    });
  });

  it('advises operators to repair a hypervisor before they enable it if its reboot failed', () => {
    expect(advise(OURS, { reboots: { hv1: failed } }, false)).toMatchObject({
      first: 'It did not come back. Its compute service is down. Fix that first.',
      repair: enableCommand('hv1'),
    });
  });
});

it('does not offer to enable a hypervisor that an operator has claimed', () => {
  const claim = { by: 'kim', reason: 'main board ordered', since: 0, until: 1 };
  const facts = { ended: [RUN], waiting: {}, reserved: {}, orphanedHypervisors: [], reboots: {} };

  const advice = JSON.stringify(adviseOnDisabled({ ...hypervisor('hv1'), disabled: OURS, claim }, facts));

  expect(advice).toContain('Ask kim, who has claimed');
  expect(advice).not.toContain('--enable');
});
