/** Release 0.12.0 knew only from the journal of a run that a hypervisor may be erased. */

import { entriesOf, type JournalEntry, parseJournal, unpack } from '../../core/engine/execution/journal.ts';
import { handbackDir, readHandback } from '../../core/installation/handback.ts';
import { REBOOT_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { checksKey, enableKey, reinstallKey } from '../../modules/hypervisors/names/step-keys.ts';
import { Verdict } from '../../modules/hypervisors/names/verdict.ts';
import type { Reinstall } from '../../modules/hypervisors/options/reinstall-option.ts';
import type { RebootBaseline } from '../../modules/hypervisors/reboot/boot-checks/steps/reboot-baseline.ts';
import { hasCommandStarted } from '../../modules/hypervisors/reboot/reinstall/reinstall-story.ts';
import { toErasure } from '../../modules/hypervisors/reboot/reinstall/steps/to-erasure.ts';
import { readFailedWork } from '../../modules/hypervisors/reboot/repair/failed-work.ts';
import { type Erasure, withEndedCommand } from '../../modules/hypervisors/tables/erasures.ts';
import { type MigrationStep, readStoredRows, type StoredData } from '../stored-data.ts';

/** The daemon then writes each of them to its hand-back file and to Nova. */
export const RECORD_ERASURES: MigrationStep = {
  label: 'Record the hypervisors that may be erased',
  async run(data) {
    const { redis, prefix } = data;
    for (const run of await listUnsettledRuns(data)) {
      const [job, options] = await redis.hmget(`${prefix}:run:${run}`, 'job', 'options');
      if (job !== REBOOT_JOB) continue;
      const { hypervisor: name } = JSON.parse(options ?? '{}') as { readonly hypervisor: string };
      const erasure = readOpenErasure(name, run, await readSteps(data, run));
      if (erasure !== undefined)
        await redis.hsetnx(`${prefix}:table:erasures`, name, JSON.stringify(erasure));
    }
  },
};

/** Those that are open, and those whose host is still failed or orphaned. */
async function listUnsettledRuns(data: StoredData): Promise<Set<string>> {
  const reboots = await readStoredRows<{ readonly run: string; readonly verdict: string }>(data, 'reboots');
  const orphans = await readStoredRows<{ readonly run: string; readonly undone?: true }>(data, 'orphans');
  const files = await readHandback(handbackDir(data.stateDir));
  const left = [
    ...reboots.values().filter(({ verdict }) => verdict === Verdict.failed),
    ...orphans.values().filter(({ undone }) => !undone),
    ...files.filter(({ id }) => !orphans.get(id)?.undone),
  ];
  return new Set([
    ...(await data.redis.zrange(`${data.prefix}:open`, '0', '-1')),
    ...left.map(({ run }) => run),
  ]);
}

/** With the results that are stored beside the journal. */
async function readSteps({ redis, prefix }: StoredData, run: string): Promise<JournalEntry[]> {
  const key = `${prefix}:run:${run}`;
  const journal = new Map(parseJournal(Object.entries(await redis.hgetall(`${key}:journal`)).flat()));
  for (const [step, record] of journal)
    if (record.blob !== undefined)
      journal.set(step, {
        ...record,
        value: await unpack(step, record, await redis.getBuffer(`${key}:blob:${record.n}`)),
      });
  return entriesOf(journal);
}

function readOpenErasure(name: string, run: string, steps: readonly JournalEntry[]): Erasure | undefined {
  const done = (key: string) => steps.find((step) => step.key === key && step.state === 'done');
  if (!hasCommandStarted(name, steps) || done(checksKey(name)) || done(enableKey(name))) return undefined;
  const { before } = done(`look at ${name}`)!.value as unknown as {
    readonly before: RebootBaseline & { readonly reinstall: Reinstall };
  };
  const command = steps.find(({ key }) => key === reinstallKey(name))!;
  const { expected = before } = readFailedWork(name, { kernel: before.next }, steps) ?? {};
  const erasure = toErasure(
    { name, run, before, expected, since: Date.parse(command.startedAt) },
    before.reinstall,
  );
  return command.state === 'done' && command.why === undefined ? withEndedCommand(erasure) : erasure;
}
