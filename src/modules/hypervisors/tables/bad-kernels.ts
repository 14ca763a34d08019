/** Which kernels the breakers speak against. Harm stops a kernel, and only a person rejects one, with `go-back`. */

import { asTyped } from '../../../common/text/shell-quote.ts';
import { type Breaker, type Breakers, isOpenFor } from '../../../core/breakers/breakers.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { ReportAction } from '../../../core/reports/report.ts';
import { kernelOfBreaker } from '../names/breakers.ts';
import type { HostEvidence } from './fix-evidence.ts';
import type { SeenMachine } from './last-seen.ts';

type StoredBreakers = ReadonlyMap<string, Breaker> | Breakers;

export function isRejected(breakers: StoredBreakers, kernel: string | undefined): boolean {
  return kernel !== undefined && listRejectedKernels(breakers).includes(kernel);
}

export function listRejectedKernels(breakers: StoredBreakers): string[] {
  return listKernels(breakers, ({ rejected }) => rejected !== undefined);
}

/** Those whose rejection a reset has taken back. */
export function listClearedKernels(breakers: StoredBreakers): string[] {
  return listKernels(breakers, ({ state, wasRejected }) => state === 'closed' && wasRejected === true);
}

/** Those whose stop has ended, whether or not they were rejected. An outage pins a host for a mere stop. */
export function listReleasedKernels(breakers: StoredBreakers): string[] {
  return listKernels(breakers, ({ state, isSuperseded }) => state === 'closed' && !isSuperseded);
}

/** Those that are stopped on this kind of host, or were until a newer kernel replaced them. No host goes back to one. */
export function listBadKernels(breakers: StoredBreakers, kind?: string): string[] {
  return listKernels(breakers, (breaker) => breaker.isSuperseded === true || isOpenFor(breaker, kind));
}

function listKernels(breakers: StoredBreakers, fits: (breaker: Breaker) => boolean): string[] {
  const rows = Symbol.iterator in breakers ? [...breakers] : Object.entries(breakers);
  return rows.flatMap(([name, breaker]) => (fits(breaker) && kernelOfBreaker(name)) || []);
}

/** Both the command and the button show a preview first. */
export function goBackAction(kernel: string, label = 'If the kernel was at fault'): ReportAction {
  return {
    label,
    command: `nightshift go-back ${asTyped([kernel])}`,
    path: withQuery('/do/go-back', { kernel }),
  };
}

export function withRejection(evidence: HostEvidence, breakers: StoredBreakers): HostEvidence {
  const { running, newest } = evidence.answer?.kernels ?? {};
  const rejected = listRejectedKernels(breakers);
  if (rejected.length === 0) return evidence;
  return {
    ...evidence,
    ...(rejected.includes(running ?? '') && { runsRejectedKernel: true }),
    ...(rejected.includes(newest ?? '') && { isNewestKernelRejected: true }),
  };
}

/** What is known about the kernels of one machine, besides what the machine says itself. */
export interface KernelHistory extends Pick<SeenMachine, 'pin' | 'pinFailure'> {
  /** See `listBadKernels`. They include the rejected ones. */
  readonly bad: readonly string[];
  readonly rejected: readonly string[];
  /** Only read for a check of the packages, and while the machine runs a rejected kernel. */
  readonly pastFirstRing?: readonly string[];
  /** The versions of a container's QEMU that are stopped. */
  readonly stoppedImages?: readonly string[];
  /** Those that the repositories of the fleet have withdrawn, even if a person has lifted their stop. */
  readonly withdrawn?: readonly string[];
  /** The kernels that it has run. Absent if its packages have never been checked. */
  readonly booted?: readonly string[] | undefined;
}
