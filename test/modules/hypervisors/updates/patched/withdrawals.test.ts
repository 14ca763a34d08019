/** When the checks of a fleet show that a kernel was withdrawn, and when that is over. */
import { expect, it } from 'vitest';
import type {
  CheckedHost,
  CheckedKernels,
  HostEvidence,
} from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import {
  hasWithdrawalEnded,
  listWithdrawnKernels,
  toMachineKernels,
} from '../../../../../src/modules/hypervisors/updates/patched/withdrawals.ts';

const [OLD, KERNEL, SUCCESSOR] = ['6.1.0-50-amd64', '6.1.0-51-amd64', '6.1.0-52-amd64'];
/** The dates of the repositories' content. The stop opens between Tuesday and Wednesday. */
const [MONDAY, TUESDAY, STOPPED_AT, WEDNESDAY] = [100, 200, 250, 300];

function checked(kernels: Partial<CheckedKernels>, contentAt: number, pendingKernel?: string): HostEvidence {
  const answer = {
    kernels: { running: OLD, next: kernels.offered?.kernel ?? OLD, booted: [], ...kernels },
    updates: { open: [], contentAt, pendingKernel },
  };
  return { answer: answer as Partial<CheckedHost> as CheckedHost };
}

const lastOffer = { offered: { kernel: KERNEL, contentAt: MONDAY } };
const dropped = checked({ ...lastOffer, isWithdrawn: true }, TUESDAY);
const silent: HostEvidence = { ...dropped, failure: { kind: 'no-answer' } };
const has = (kernel: string, contentAt = TUESDAY) => checked({ offered: { kernel, contentAt } }, contentAt);
const couldGet = (kernel: string, contentAt = TUESDAY) =>
  checked({ offered: { kernel: OLD, contentAt } }, contentAt, kernel);
const stale = has(KERNEL, MONDAY);

it.each<[string, boolean, HostEvidence[]]>([
  ['all hosts have lost it', true, [dropped, dropped, dropped]],
  ['the only host that has installed it has lost it', true, [dropped, has(OLD), has(OLD)]],
  ['only stale mirrors still have it', true, [dropped, dropped, stale, stale, stale]],
  ['one mirror is a little behind', true, [dropped, dropped, has(KERNEL)]],
  ['other hosts follow another series', true, [dropped, has('6.12.0-1-amd64')]],
  ['one host has lost a repository', false, [dropped, has(KERNEL)]],
  ['the others could install it', false, [dropped, couldGet(KERNEL)]],
  ['two of five hosts have lost a repository', false, [dropped, dropped, ...Array(3).fill(has(KERNEL))]],
  ['only one host was checked', false, [dropped, stale]],
  ['a lost repository also hides its successor', false, [dropped, couldGet(SUCCESSOR)]],
  ['a successor is installed elsewhere', false, [dropped, has(SUCCESSOR)]],
  ['the hosts that had lost it no longer answer', false, [silent, silent, has(OLD)]],
  ['no host has been checked', false, [{}]],
])('if %s, that a kernel is withdrawn is %s', (_, isWithdrawn, fleet) => {
  expect(listWithdrawnKernels(fleet.map(toMachineKernels))).toEqual(isWithdrawn ? [KERNEL] : []);
});

it.each<[string, boolean, HostEvidence[]]>([
  ['it is on offer again', true, [has(KERNEL, WEDNESDAY), silent]],
  ['a host that lacks it could install it again', true, [couldGet(KERNEL, WEDNESDAY), silent]],
  ['it has been removed from all hosts', true, [has(OLD), has(OLD)]],
  ['nothing has changed', false, [dropped, dropped]],
  ['only one of three mirrors has it again', false, [dropped, dropped, has(KERNEL, WEDNESDAY)]],
  ['no host answers', false, [silent, silent]],
  ['its successor is only on offer', false, [checked(lastOffer, WEDNESDAY, SUCCESSOR), stale]],
  ['a stale mirror would install it', false, [has(OLD), couldGet(KERNEL, MONDAY)]],
  ['a successor has replaced it, which ends its stop in the ordinary way', false, [has(SUCCESSOR)]],
])('if %s, that its withdrawal has ended is %s', (_, hasEnded, fleet) => {
  expect(hasWithdrawalEnded(KERNEL, STOPPED_AT, fleet.map(toMachineKernels))).toBe(hasEnded);
});
