/** The wording of the end of a hypervisor's reboot. */
import { expect, it } from 'vitest';
import { PermanentError } from '../../../../src/common/errors.ts';
import { CHECKS_FAILED } from '../../../../src/modules/hypervisors/names/reason.ts';
import { explainOutcome } from '../../../../src/modules/hypervisors/obstacles/describe-outcome.ts';
import { describeOutcome } from '../../../../src/modules/hypervisors/reboot/outcome-report.ts';
import { failedResult } from '../../../../src/modules/hypervisors/reboot/steps/return-to-service.ts';

it('words a stored outcome from its facts, with one sentence for each', () => {
  const updated = [{ name: 'qemu', from: '1', to: '2' }];
  const facts = { kernel: '6.1.0-28', bootMs: 41_000, checks: 12, wasReset: true, updated };
  const reason = {
    code: 'rebooted',
    facts,
    remarks: ['the host still reports that it needs a reboot'],
  } as const;

  expect(explainOutcome({ reason, why: 'an earlier wording' })).toBe(
    'it rebooted into kernel 6.1.0-28 after a reset through its BMC, and passed all 12 checks within 41 s. Nightshift updated qemu from 1 to 2. The host still reports that it needs a reboot',
  );
});

it('shows the text of an outcome that an earlier release stored', () => {
  expect(explainOutcome({ why: '12 of 12 checks' })).toBe('12 of 12 checks');
});

it.each([
  [CHECKS_FAILED, 'hv04 failed its checks', 'hv04 failed its checks. It is still disabled.'],
  [undefined, 'hv04-db did not start', 'hv04-db did not start. hv04 is still disabled.'],
])('names the hypervisor that stays disabled after an error with the code %s', (code, message, headline) => {
  const result = failedResult('hv04', new PermanentError(message, { code }));

  expect(result.reason?.code).toBe(code ?? 'step-failed');
  expect(describeOutcome({ ...result, run: 'r1' }).headline).toBe(headline);
});
