/** The look at Nova's compute services, which tells a dead hypervisor from a fault of Nova or of its message bus. */

import { isDeepStrictEqual } from 'node:util';
import { codeOf, isRetryable, messageOf } from '../../../common/errors.ts';
import { byName } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { recipientsOf } from '../../../core/channels/notification-routing.ts';
import type { Mail } from '../../../core/engine/job.ts';
import type { IdentifiedMail } from '../../../core/engine/runs/run-control.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import type { MailSite } from '../../../core/reports/operator-mail.ts';
import type { ServiceState } from '../../openstack/fleet/cloud.ts';
import { mayDrain } from '../../openstack/fleet/may-drain.ts';
import { CREDENTIAL_REFUSED } from '../../openstack/fleet/no-cloud.ts';
import { cloudFaultMail, endOfCloudFaultMail, followFault } from '../harm/crashed-machines/cloud-fault.ts';
import { stateOfMachine } from '../harm/crashed-machines/crashes.ts';
import { type Inspection, listHostsDown } from '../harm/steps/inspect.ts';
import { probeMachines } from '../machine/probes/steps/probe-machines.ts';
import { CAMPAIGN_JOB, CHECK_JOB } from '../names/jobs.ts';
import { CLOUD_FAULT, type CloudFault, type CloudSymptom, PRESENT_FAULT } from '../tables/cloud-fault.ts';
import { isRetirement, listHostsThatMayBeOff, MAINTENANCES } from '../tables/maintenances.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';
import type { Due } from './watch-loop.ts';

/** One hypervisor that lacks only its compute service says nothing about the bus. */
const WITNESSES = 2;
const MOST_ASKED = 5;

type Services = ReadonlyMap<string, ServiceState>;

/** Returns whether an inspection may find a dead hypervisor. This takes one list of the compute services. */
export async function* lookAtCloud(
  installation: BackgroundContext,
  inspection: Inspection,
): AsyncGenerator<Due, boolean> {
  const { config, clientsOf, engine } = installation;
  const { now } = inspection;
  const known = await engine().control.row(CLOUD_FAULT, PRESENT_FAULT);
  if (!mayDrain(config)) {
    if (known !== undefined) yield { kind: 'cloud-fault' };
    return false;
  }
  let services: Services;
  try {
    services = await clientsOf(CHECK_JOB).cloud.serviceStates([], { withDown: true });
  } catch (error) {
    if (isRetryable(error) || codeOf(error) === CREDENTIAL_REFUSED)
      yield* recordFault(installation, { known, symptom: { kind: 'nova', why: messageOf(error) }, now });
    throw error;
  }
  const down = await listHostsDown(services, inspection);
  const symptom = await findBusFault(installation, { services, down }, inspection);
  if (symptom !== undefined) yield* recordFault(installation, { known, symptom, now });
  else if (known !== undefined) {
    const end = { down: [...services.keys()], now };
    const mail = known.isTold
      ? address(installation, known, 'recovery', (site) => endOfCloudFaultMail(site, known, end))
      : undefined;
    yield { kind: 'cloud-fault', mail };
  }
  return down.length > 0;
}

/** A disabled hypervisor may be booting, and a silent one has its own item. */
async function findBusFault(
  { clientsOf }: BackgroundContext,
  { services, down }: { readonly services: Services; readonly down: readonly string[] },
  { rows, now, signal }: Inspection,
): Promise<CloudSymptom | undefined> {
  if (down.length < WITNESSES) return undefined;
  const machines = await rows(WATCHED_MACHINES);
  const hypervisors = down
    .filter((name) => services.get(name)!.disabled === undefined)
    .filter((name) => !['silent', 'down'].includes(stateOfMachine(machines.get(name), now)))
    .toSorted(byName);
  const readings = await probeMachines(clientsOf(CHECK_JOB), hypervisors.slice(0, MOST_ASKED), { signal });
  const answering = [...readings.values()].filter(({ answer }) => answer.kind === 'answered');
  return answering.length < WITNESSES ? undefined : { kind: 'bus', hypervisors };
}

async function* recordFault(
  installation: BackgroundContext,
  { known, symptom, now }: { known: CloudFault | undefined; symptom: CloudSymptom; now: EpochMs },
): AsyncGenerator<Due> {
  const fault = followFault(known, symptom, { now, isExplained: await isExplained(installation, now) });
  if (isDeepStrictEqual(fault, known)) return;
  const isNews = fault.isTold && !known?.isTold;
  const mail = isNews
    ? address(installation, fault, 'failure', (site) => cloudFaultMail(site, fault))
    : undefined;
  yield { kind: 'cloud-fault', fault, mail };
}

/** A campaign waits for the end of a fault and reports it, and a planned outage may take the controllers too. */
async function isExplained({ engine }: BackgroundContext, now: EpochMs): Promise<boolean> {
  const { runs, control } = engine();
  if ((await runs.open()).some(({ job, acting }) => job === CAMPAIGN_JOB && acting)) return true;
  return (await control.rows(MAINTENANCES))
    .values()
    .some(
      (row) =>
        row.outage &&
        !isRetirement(row) &&
        listHostsThatMayBeOff(row, now).length > 0 &&
        now >= row.outage.stopAt,
    );
}

/** The outbox takes each id once, so several daemons send one mail. */
function address(
  { config }: BackgroundContext,
  { since }: CloudFault,
  event: 'failure' | 'recovery',
  write: (site: MailSite) => Mail | undefined,
): IdentifiedMail | undefined {
  const cause = { event, job: CHECK_JOB };
  const operators = recipientsOf(config, cause);
  if (operators.length === 0) return undefined;
  const mail = write({ operators, zone: config.timezone, consoleUrl: config.http.publicUrl });
  return mail && { ...mail, id: `cloud-fault.${since}.${event}`, cause };
}
