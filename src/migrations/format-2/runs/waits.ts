/**
 * Up to 0.10.0, a run stayed open for as long as its hypervisor was waiting for servers. This ends those runs, and completes
 * their rows. The questions, notices, answers and the reason in Nova stay valid, because the row names the same run.
 * The run of a YAML job stays open, because its later steps count on the reboot.
 */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { Trigger } from '../../../core/engine/job.ts';
import { PRELUDE } from '../../../core/engine/redis/scripts.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import { forEachRun, isOpen, type Journal, mayContinue, readJournal, type StoredRun } from './stored-runs.ts';
import { isPastWait, listNewSteps, listOldWaits, readEndOfWait, readRebootStep } from './wait-journals.ts';

type StoredWait = { run: string; since: string; until?: string; rebootedBy?: string };
type StoredQuestion = { run: string; hypervisor: string; need: string; deadline: string };
type OldWait = { name: string; options: { waitDays?: number }; rebootedBy: string };

/** The default of `waitDays` in those releases. */
const WAIT_DAYS = 7;

/** Writes the rows, and ends the run or changes its journal, all at once. */
const CONVERT = `${PRELUDE}
for _, row in ipairs(args.rows) do redis.call('HSET', key('table', row[1]), row[2], row[3]) end
local journal = run_key(args.run) .. ':journal'
for _, step in ipairs(args.steps or {}) do
  if step[2] then redis.call('HSET', journal, step[1], step[2]) else redis.call('HDEL', journal, step[1]) end
end
-- A replay gives the lease up for the wait. Past the wait, the hypervisor may be down meanwhile.
if args.keptLease then redis.call('HSETNX', run_key(args.run) .. ':released', args.keptLease, 1) end
if args.steps then return end
redis.call('HSET', run_key(args.run), 'fence', next_fence(args.run))
disown(args.run)
close_run(args.run, 'succeeded')
`;

export async function convertWaits(data: StoredData): Promise<void> {
  const waits = await readStoredRows<StoredWait>(data, 'waits');
  const questions = [...(await readStoredRows<StoredQuestion>(data, 'owner-questions')).values()];
  const convert = (args: object) => data.redis.eval(CONVERT, 1, data.prefix, JSON.stringify(args));

  /** Returns none unless the run is waiting for this hypervisor. */
  async function listRows(run: StoredRun, journal: Journal, { name, options, rebootedBy }: OldWait) {
    const stored = waits.get(name)?.run === run.id ? waits.get(name) : undefined;
    const since = journal.get(`begin to wait for ${name}`)?.startedAt ?? stored?.since;
    if (since === undefined || isPastWait(journal, name)) return [];

    const asked = questions.find((question) => question.run === run.id && question.hypervisor === name);
    const afterWaitDays = new Date(
      Date.parse(since) + (options.waitDays ?? WAIT_DAYS) * DAY_MS,
    ).toISOString();
    const until = stored?.until ?? asked?.deadline ?? afterWaitDays;
    const need = asked?.need ?? 'it needs a reboot';
    // A run deleted its questions once all owners had agreed, and kept their consents only in its journal.
    const settled = { run: run.id, hypervisor: name, need, at: since, deadline: until };
    const unknown = { why: 'it cannot be live-migrated', cause: 'unknown', outlook: null, remindAt: null };
    const { agreed = [] } = await readEndOfWait(data, run, { journal, name });
    return [
      ...agreed.map(({ id, name: server, askedIn }) => [
        'owner-questions',
        id,
        JSON.stringify({ ...settled, ...unknown, name: server, askedIn, noticeHours: 0 }),
      ]),
      ['waits', name, JSON.stringify({ ...stored, run: run.id, options, rebootedBy, need, since, until })],
    ];
  }

  async function endRun(run: StoredRun): Promise<void> {
    const { options: written = '{}', trigger = '{}', cancel, outdated } = run.fields;
    if (!isOpen(run) || cancel !== undefined || outdated !== undefined) return;
    const options = JSON.parse(written) as OldWait['options'] & { hypervisor: string };
    const rebootedBy = (JSON.parse(trigger) as Partial<Trigger>).kind === 'run' ? 'campaign' : 'new run';
    const wait = { name: options.hypervisor, options, rebootedBy };
    const rows = await listRows(run, await readJournal(data, run), wait);
    if (rows.length > 0) await convert({ run: run.id, rows });
  }

  async function letYamlRunGoOn(run: StoredRun): Promise<void> {
    const options = mayContinue(run) ? await readRebootStep(data, run) : undefined;
    if (options === undefined) return;
    const journal = await readJournal(data, run);
    for (const name of listOldWaits(journal)) {
      const rows = await listRows(run, journal, { name, options, rebootedBy: 'same run' });
      const steps = await listNewSteps(data, run, { journal, name });
      const keptLease = isPastWait(journal, name) ? `hypervisor ${name}` : undefined;
      await convert({ run: run.id, rows, steps, keptLease });
    }
  }

  await forEachRun(data, (run) =>
    run.fields.job === 'reboot-hypervisor' ? endRun(run) : letYamlRunGoOn(run),
  );

  // The other rows belong to runs that have ended or are about to be retired.
  await rewriteRows<StoredWait>(data, 'waits', (row) => (row.rebootedBy === undefined ? undefined : row));
  const open = new Set((await readStoredRows<StoredWait>(data, 'waits')).values().map(({ run }) => run));
  await rewriteRows<StoredQuestion>(data, 'owner-questions', (row) => (open.has(row.run) ? row : undefined));
}
