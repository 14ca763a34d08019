/**
 * A run fails if its host or OpenStack does not answer for long, so that operators hear of it. The daemon looks again, and
 * resumes the run once everything answers, or once a person has enabled the hypervisor. A claim or a take-over always wins.
 */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Clients } from '../../../core/context.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { RunBrief } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { isStillDown } from '../harm/lost-servers/still-down.ts';
import { parseBootTime } from '../machine/probes/host-boot.ts';
import { readBoot } from '../machine/probes/steps/ask-host.ts';
import { REBOOT_JOB } from '../names/jobs.ts';
import { ONLY_SERVERS, SERVERS_DOWN } from '../names/reason.ts';
import { Verdict } from '../names/verdict.ts';
import { isOurBoot, isOutageOfEarlierRelease, listOccasions, type Occasion } from '../reboot/second-look.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { runIdInReason } from '../tables/disable-reason.ts';
import { REBOOTS, type RebootRecord } from '../tables/reboots.ts';
import { isLeftOffBy, SERVER_MOVES } from '../tables/servers.ts';
import { LOST_SERVERS, type LostServer } from '../tables/watched-servers.ts';
import { mayFollowUp } from './arming.ts';
import type { Due, Watch } from './watch-loop.ts';

const WHY = {
  'fault-ended': 'the hypervisor and OpenStack are answering again',
  enabled: 'the hypervisor is enabled and answers',
} satisfies Record<Occasion, string>;

/** Earlier versions of the job have left an unknown outcome to a person, who may be working on the host. */
const FIRST_VERSION_THAT_LOOKS_AGAIN = 5;

interface StoppedRun {
  readonly run: RunBrief;
  readonly hypervisor: string;
  /** The step at which the run is resumed on each occasion. */
  readonly steps: Partial<Record<Occasion, string | undefined>>;
  /** For the audit log. By default, it follows from the occasion. */
  readonly why?: string;
}

export function failedRebootWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    for (const stopped of [...(await listFailed(engine(), now)), ...(await listInDoubt(engine()))]) {
      const due = await lookAgain(stopped, now);
      if (due !== undefined) yield due;
    }
  }

  async function lookAgain(
    { run, hypervisor, steps, why }: StoppedRun,
    now: EpochMs,
  ): Promise<Due | undefined> {
    const { control, runs } = engine();
    const { id } = run;
    if (currentClaim(Object.fromEntries(await control.rows(CLAIMS)), hypervisor, now) !== undefined)
      return undefined;
    const mayEnable = mayFollowUp(config, id) && (await control.mode()).mode === '';
    // Servers that we have shut down never wait. A YAML job would go on to its next target.
    const mayChangeMore = mayEnable && run.job === REBOOT_JOB;
    if (!mayChangeMore && (await listStoppedServers(engine(), id)).length === 0) return undefined;

    const usedKeys = await control.retriedFor(id);
    const keyOf = (occasion: string) =>
      `${mayEnable ? '' : `${ONLY_SERVERS} `}${occasion}: ${steps[occasion as Occasion]}`;
    const isOpen = ([occasion, step]: [string, string | undefined]) =>
      step !== undefined && !usedKeys.includes(keyOf(occasion));
    if (!Object.entries(steps).some(isOpen)) return undefined;
    const present = await askEverything(clientsOf(run.job), hypervisor);
    if (present === undefined) return undefined;

    const occasion = present.disabled === undefined ? 'enabled' : 'fault-ended';
    const step = steps[occasion];
    const isLeftToUs =
      runIdInReason(present.disabled ?? '') === id &&
      isOurBoot(hypervisor, present.bootedAt, await runs.journal(id));
    if (step === undefined || (occasion === 'fault-ended' && !isLeftToUs)) return undefined;
    return { kind: 'retry', run: id, step, key: keyOf(occasion), why: why ?? WHY[occasion] };
  }

  return { what: 'look again at the reboots that have failed', everyMs: 5 * MINUTE_MS, findDue };
}

async function listFailed(engine: Engine, now: EpochMs): Promise<StoppedRun[]> {
  const { control, runs } = engine;
  const failed = [...(await control.rows(REBOOTS))].filter(([, { verdict }]) => verdict === Verdict.failed);
  if (failed.length === 0) return [];
  const briefs = await runs.briefs(failed.map(([, { run }]) => run));
  const losses = [...(await control.rows(LOST_SERVERS)).values()];
  const found: StoppedRun[] = [];
  for (const [hypervisor, record] of failed) {
    const run = briefs.find(({ id }) => id === record.run);
    if (run?.state !== 'failed') continue;
    const { id, failedStep } = run;
    if (areServersRepaired(record, losses)) {
      const steps = { 'fault-ended': failedStep, enabled: failedStep };
      found.push({ run, hypervisor, steps, why: 'its lost servers have been repaired' });
      continue;
    }
    const earlier = isOutageOfEarlierRelease(record) && {
      resumes: (await runs.getWithoutChildren(id))?.resumes,
      serversOff: await listStoppedServers(engine, id),
    };
    found.push({
      run,
      hypervisor,
      steps: listOccasions(record, { hypervisor, failedStep, ...earlier }, now),
    });
  }
  return found;
}

/** Whether only lost servers have kept the hypervisor disabled, and none of them is down any more. */
function areServersRepaired({ reason, run }: RebootRecord, allLosses: readonly LostServer[]): boolean {
  if (reason?.code !== SERVERS_DOWN) return false;
  const losses = allLosses.filter((loss) => loss.run === run);
  return losses.length > 0 && !losses.some(isStillDown);
}

/** The runs that have lost sight of an installation or a reboot. The host may show by now how that has ended. */
async function listInDoubt({ runs }: Engine): Promise<StoppedRun[]> {
  const found: StoppedRun[] = [];
  for (const run of await runs.open()) {
    if (run.job !== REBOOT_JOB || run.state !== 'needs-decision') continue;
    if ((await runs.jobVersion(run.id)) < FIRST_VERSION_THAT_LOOKS_AGAIN) continue;
    const { hypervisor } = ((await runs.getWithoutChildren(run.id))?.options ?? {}) as {
      hypervisor?: string;
    };
    const step = (await runs.journal(run.id)).find(
      ({ state, phase, running }) => state === 'unknown' && (phase === 'reboot' || running !== undefined),
    );
    if (step !== undefined && hypervisor !== undefined)
      found.push({ run, hypervisor, steps: { 'fault-ended': step.key } });
  }
  return found;
}

async function listStoppedServers({ control }: Engine, run: string): Promise<string[]> {
  return [...(await control.rows(SERVER_MOVES))].flatMap(([id, moves]) =>
    isLeftOffBy(run, moves) ? id : [],
  );
}

/** Undefined unless Nova, Neutron and the host all answer, so that the run's one retry is not wasted. */
async function askEverything(clients: Clients, hypervisor: string) {
  try {
    const { up, disabled } = await clients.cloud.service(hypervisor);
    if (!up) return undefined;
    await clients.cloud.agents(hypervisor);
    const boot = await readBoot(clients, hypervisor, new AbortController().signal);
    return boot && { disabled, bootedAt: parseBootTime(boot) };
  } catch {
    // Operators already have this error, in the report of the run.
    return undefined;
  }
}
