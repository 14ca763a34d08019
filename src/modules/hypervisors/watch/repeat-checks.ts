/** Repeats the checks of a failed hypervisor, so that the views can say how it is now. It changes nothing. */

import { isMapping } from '../../../common/is-mapping.ts';
import type { Clients } from '../../../core/context.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { MachineReading } from '../machine/probes/reach.ts';
import { REBOOT_JOB } from '../names/jobs.ts';
import { CHECKS_FAILED } from '../names/reason.ts';
import { inheritedRules } from '../options/inherited-rules.ts';
import { configuredRules, parseStoredRules } from '../options/site-rules.ts';
import type { CheckingScope } from '../reboot/boot-checks/steps/verify-host.ts';
import { type FailedWork, readFailedWork } from '../reboot/repair/failed-work.ts';
import { askRemovedVersions, findPresentState } from '../reboot/repair/steps/judge-failed-host.ts';
import { chooseWayBack } from '../reboot/repair/ways-back.ts';
import type { RebootRecord } from '../tables/reboots.ts';
import type { RepairCheck, RepairFinding } from '../tables/repair-checks.ts';

interface FailedHypervisor {
  readonly name: string;
  readonly record: RebootRecord;
  readonly reading: MachineReading;
  readonly earlier: RepairCheck | undefined;
}

export async function repeatChecks(
  engine: Engine,
  clients: Clients,
  failed: FailedHypervisor,
): Promise<RepairCheck> {
  const { name, record, reading, earlier } = failed;
  const work =
    readFailedWork(name, record, await engine.runs.journal(record.run)) ??
    (earlier?.work as FailedWork | undefined);
  const finding = await findState(engine, clients, failed, work);
  const isEnabled = reading.service?.disabled === undefined;
  const isUnchanged = earlier?.kind === finding.kind && earlier.isEnabled === isEnabled;
  const since = isUnchanged ? earlier.since : engine.clock.now().getTime();
  return { ...finding, failedAt: record.at, isEnabled, since, work };
}

async function findState(
  { control, runs }: Engine,
  clients: Clients,
  { name, record, reading, earlier }: FailedHypervisor,
  recorded: FailedWork | undefined,
): Promise<RepairFinding> {
  const run = await runs.getWithoutChildren(record.run);
  const ownOptions = run?.job === REBOOT_JOB && isMapping(run.options) ? run.options : {};
  const site = configuredRules(clients);
  const rules = inheritedRules(site, Object.keys(ownOptions), ownOptions);
  const options = parseStoredRules(JSON.stringify({ ...site, ...ownOptions, ...rules }));
  const scope: CheckingScope = {
    signal: new AbortController().signal,
    table: (table) => ({ get: (key) => control.row(table, key), all: () => control.rows(table) }),
  };
  const work = recorded?.stage === 'drain' ? undefined : recorded;
  const state = await findPresentState({ ...clients, options }, scope, { name, work }, reading);
  if (state.kind !== 'sound') return state;
  if (work === undefined) return { kind: 'answers' };

  // A step of a YAML job may have checks of its own, which are not known here.
  const areChecksKnown = run === undefined || run.job === REBOOT_JOB;
  const hadFailedThem =
    record.reason?.code === CHECKS_FAILED || (earlier !== undefined && earlier.kind !== 'answers');
  const isHealed = areChecksKnown && hadFailedThem && !work.hasPassedChecks;
  const way = chooseWayBack(work, state.boot);
  if (way === 'fell-back') return { kind: 'fell-back', kernel: state.boot.running };
  // Nothing shows that a host which has stayed up would reboot now.
  if (way === 'not-rebooted' && work.stage === 'reboot') return { kind: 'answers' };
  // Whoever has removed the update decides when the host returns.
  const hasItsUpdate =
    isHealed && (await askRemovedVersions(clients, { ...work, name }, scope.signal))?.length === 0;
  return { kind: hasItsUpdate ? 'healed' : 'answers' };
}
