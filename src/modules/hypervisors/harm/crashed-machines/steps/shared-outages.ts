/**
 * Hypervisors that go down together have lost their power or their network. That excuses an update, if some of them lack
 * it or got it in another night. But a lost network crashes nothing, so the excuse ends if the others turn out to have
 * stayed up.
 */
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { probeMachines } from '../../../machine/probes/steps/probe-machines.ts';
import { runsAccused, updateBreaker } from '../../../tables/reboot-breakers.ts';
import type { Outage, Silence, WatchedBoot } from '../../../tables/watched-machines.ts';
import { hasFailedTogether, hasOtherHistory, hasStayedUp } from '../judge-machines.ts';
import type { MachineChange } from '../machine-change.ts';

interface Watched {
  readonly boots: ReadonlyMap<string, WatchedBoot>;
  readonly silences: ReadonlyMap<string, Silence>;
  readonly readKernels: () => Promise<ReadonlyMap<string, string | undefined>>;
  readonly signal: AbortSignal;
}

const MOST_WITNESSES = 3;

export async function markSharedOutages(
  { cloud }: Clients,
  changes: readonly MachineChange[],
  { boots, silences, readKernels }: Watched,
): Promise<readonly MachineChange[]> {
  const isNewOutage = (change: MachineChange): change is MachineChange & { outage: Outage } =>
    'outage' in change && change.outage.kind === 'down' && !change.silence;
  if (!changes.some(isNewOutage)) return changes;
  const kernels = await readKernels();
  const names = new Set([...kernels.keys(), ...silences.keys(), ...changes.map(({ name }) => name)]);
  const others = [...(await cloud.serviceStates([...names]))].map(([name, service]) => ({
    ...parseInstants(service, { heardAt: true }),
    name,
    kernel: boots.get(name)?.kernel ?? kernels.get(name),
  }));
  return changes.map((change) => {
    if (!isNewOutage(change)) return change;
    const company = others.filter(
      (other) => other.name !== change.name && hasFailedTogether(change.outage, other),
    );
    const { boot } = change;
    // A hypervisor that Nightshift has not rebooted shares no update with any other.
    const unlike = company.filter(
      ({ name, kernel }) =>
        boot === undefined ||
        (kernel !== undefined &&
          (!runsAccused(boots.get(name) ?? { kernel }, updateBreaker(boot)) ||
            hasOtherHistory(boot, boots.get(name)))),
    );
    const witnesses = unlike.slice(0, MOST_WITNESSES).map(({ name }) => name);
    // The two hosts of a ring may well stall at the same time.
    const hasCompany = witnesses.length > 0 || company.length > 1;
    return { ...change, hasCompany, ...(witnesses.length > 0 && { isShared: true, witnesses }) };
  });
}

/** Adds what the witnesses of earlier outages show by now, for the machines that have crashed or are still silent. */
export async function reviewSharedOutages(
  clients: Clients,
  changes: readonly MachineChange[],
  { boots, silences, signal }: Watched,
): Promise<MachineChange[]> {
  const byName = new Map(changes.map((change) => [change.name, change]));
  const undecided = [...new Set([...boots.keys(), ...silences.keys()])].flatMap((name) => {
    const [boot, silence, change] = [boots.get(name), silences.get(name), byName.get(name)];
    const { at, witnesses } = silence ?? boot?.crashes.at(-1) ?? {};
    const isOpen = change === undefined || (change.kind === 'crashed' && silence !== undefined);
    return at !== undefined && witnesses !== undefined && isOpen
      ? [{ name, boot, silence, at, witnesses }]
      : [];
  });
  if (undecided.length === 0) return [...changes];

  const services = await clients.cloud.serviceStates([
    ...new Set(undecided.flatMap(({ witnesses }) => witnesses)),
  ]);
  const back = [...services].flatMap(([name, { up }]) => (up ? [name] : []));
  const readings = await probeMachines(clients, back, { services, signal });
  for (const { at, witnesses, ...machine } of undecided) {
    const answers = witnesses
      .flatMap((name) => readings.get(name)?.answer ?? [])
      .filter(({ kind }) => kind === 'answered');
    if (answers.length === 0) continue;
    const verdict = {
      isShared: answers.some((answer) => !hasStayedUp({ at }, answer)) || undefined,
      witnesses: undefined,
    };
    const change = byName.get(machine.name) ?? {
      ...machine,
      run: (machine.boot ?? machine.silence)!.run,
      kind: 'witnesses-answered',
    };
    byName.set(machine.name, { ...change, ...verdict });
  }
  return [...byName.values()];
}
