/**
 * A run fails if its host or OpenStack does not answer for long, so that operators hear of it. The daemon looks again, and
 * resumes the run once everything answers, or once a person has enabled the hypervisor. A claim or a take-over always wins.
 */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Clients } from '../../../core/context.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { CLOUD_UNAVAILABLE } from '../../openstack/fleet/no-cloud.ts';
import { isStillDown } from '../harm/lost-servers/still-down.ts';
import { parseBootTime } from '../machine/probes/host-boot.ts';
import { readBoot } from '../machine/probes/steps/ask-host.ts';
import { REBOOT_JOB } from '../names/jobs.ts';
import { ONLY_SERVERS, SERVERS_DOWN } from '../names/reason.ts';
import { rebootKey, startKey } from '../names/step-keys.ts';
import { Verdict } from '../names/verdict.ts';
import { failedChecks, selectStepsFor } from '../reboot/reboot-story.ts';
import { isOurBoot, listOccasions, type Occasion } from '../reboot/second-look.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { runIdInReason } from '../tables/disable-reason.ts';
import { REBOOTS, type RebootRecord } from '../tables/reboots.ts';
import { SERVER_MOVES } from '../tables/servers.ts';
import { LOST_SERVERS } from '../tables/watched-servers.ts';
import { mayFollowUp } from './arming.ts';
import type { Due, Watch } from './watch-loop.ts';

const WHY = {
  'fault-ended': 'the hypervisor and OpenStack are answering again',
  enabled: 'somebody has enabled the hypervisor',
} satisfies Record<Occasion, string>;

export function failedRebootWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    for (const [hypervisor, record] of await engine().control.rows(REBOOTS)) {
      const due = record.verdict === Verdict.failed ? await lookAgain(hypervisor, record, now) : undefined;
      if (due !== undefined) yield due;
    }
  }

  async function lookAgain(hypervisor: string, record: RebootRecord, now: EpochMs): Promise<Due | undefined> {
    const { control, runs } = engine();
    const run = await runs.getWithoutChildren(record.run);
    if (run?.state !== 'failed' || run.failedStep === undefined) return undefined;
    const { id, failedStep } = run;
    if (currentClaim(Object.fromEntries(await control.rows(CLAIMS)), hypervisor, now) !== undefined)
      return undefined;
    const pendingStarts = await listPendingStarts(engine(), id, hypervisor);
    const mayEnable = mayFollowUp(config, id) && (await control.mode()).mode === '';
    // Servers that we have shut down never wait. A YAML job would go on to its next target.
    const mayChangeMore = mayEnable && run.job === REBOOT_JOB;
    if (pendingStarts.length === 0 && !mayChangeMore) return undefined;

    const journal = selectStepsFor(hypervisor, await runs.journal(id));
    const usedKeys = await control.retriedFor(id);
    const failure = {
      hypervisor,
      failedStep,
      failedAt: record.at,
      wasCloudAway: record.reason?.code === CLOUD_UNAVAILABLE || record.reason?.code === ONLY_SERVERS,
      failedChecks: failedChecks(journal),
      pendingStarts,
      wasResumedByPerson: run.resumes > usedKeys.length,
    };
    // A run that fails at the same step again is left to a person.
    const keyOf = (occasion: Occasion) => `${occasion}: ${failedStep}`;
    const isRepaired = await areServersRepaired(engine(), record);
    const occasions = (
      isRepaired ? (['fault-ended', 'enabled'] as const) : listOccasions(failure, now)
    ).filter((occasion) => !usedKeys.some((key) => key.endsWith(keyOf(occasion))));
    const present = occasions.length === 0 ? undefined : await askEverything(clientsOf(run.job), hypervisor);
    if (present === undefined) return undefined;

    const occasion = present.disabled === undefined ? 'enabled' : 'fault-ended';
    const reboot = journal.find(({ key, state }) => key === rebootKey(hypervisor) && state === 'done');
    const rebootedAt = reboot && Date.parse(reboot.startedAt);
    const isLeftToUs =
      runIdInReason(present.disabled ?? '') === id && isOurBoot(present.bootedAt, rebootedAt);
    if (!occasions.includes(occasion) || (occasion === 'fault-ended' && !isLeftToUs)) return undefined;
    const key = mayEnable ? keyOf(occasion) : `${ONLY_SERVERS} ${keyOf(occasion)}`;
    return {
      kind: 'retry',
      run: id,
      key,
      why: isRepaired ? 'its lost servers have been repaired' : WHY[occasion],
    };
  }

  return { what: 'look again at the reboots that have failed', everyMs: 5 * MINUTE_MS, findDue };
}

/** Whether only lost servers have kept the hypervisor disabled, and none of them is down any more. */
async function areServersRepaired({ control }: Engine, { reason, run }: RebootRecord): Promise<boolean> {
  if (reason?.code !== SERVERS_DOWN) return false;
  const losses = [...(await control.rows(LOST_SERVERS)).values()].filter((loss) => loss.run === run);
  return losses.length > 0 && !losses.some(isStillDown);
}

async function listPendingStarts({ control }: Engine, run: string, hypervisor: string): Promise<string[]> {
  return [...(await control.rows(SERVER_MOVES))].flatMap(([id, moves]) => {
    const move = moves.at(-1);
    const isOff = move?.how === 'stop' && move.run === run && move.runningAt === undefined;
    return isOff ? [startKey({ id, hypervisor })] : [];
  });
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
