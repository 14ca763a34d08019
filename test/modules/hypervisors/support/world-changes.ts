/** Things that people and other systems do to the world of a `StagedRun`. */
import type { Host } from '../../../../src/core/hosts/host.ts';
import { GUESTS_PROBE } from '../../../../src/modules/hypervisors/machine/probes/host-guests.ts';
import { ALL_REBOOTS } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { server } from '../../../support/builders.ts';
import { answerInTurn } from '../../../support/several-probes.ts';
import { KIM, type StagedRun } from './staged-run.ts';

export type Change = (run: StagedRun) => unknown;

/** The changes to the cloud of a run that disables hv1 and gives up. */
export const GIVEN_BACK = ['cordon hv1', 'uncordon hv1'];

/** A service that is down. */
export function refuse(): Promise<never> {
  return Promise.reject(new Error('no answer'));
}

/** Somebody else reboots hv1, after which it still needs a reboot. */
export function rebootByHand({ cloud, hv1 }: StagedRun): void {
  hv1.fault = 'comes back with its old kernel';
  hv1.reset();
  cloud.calls.pop();
  while (hv1.isAway) cloud.tick();
  hv1.fault = undefined;
}

/** Replaces what hv1 says about its guests. */
export function answerGuests({ machines, hv1 }: StagedRun, stdout: string): void {
  const run: Host['run'] = async (argv, options) =>
    answerInTurn(argv, (probe) => run(probe, options)) ??
    (argv[2] === GUESTS_PROBE ? { exit: 0, stdout, stderr: '' } : hv1.run(argv, options));
  machines.set('hv1', { run });
}

export function claim({ control, now }: StagedRun) {
  const value = { by: 'ali', why: 'disks', since: now.toISOString(), until: '2026-11-26T00:00:00.000Z' };
  return control.setRow({ table: 'claims', key: 'hv1', value }, KIM);
}

export function openBreaker({ control, now }: StagedRun) {
  const value = { state: 'open', since: now.toISOString(), why: 'a server was lost' };
  return control.setRow({ table: 'breakers', key: ALL_REBOOTS, value }, KIM);
}

/** One more server goes into ERROR on hv2 than the health check tolerates by default. */
export const failServers: Change = ({ cloud }) => {
  for (const name of ['b', 'c', 'd']) cloud.add(server(name, 'hv2', { status: 'ERROR' }));
};
