/**
 * Up to 0.10.0, a run stayed open for as long as its hypervisor was waiting for servers. This ends those runs, and completes
 * their rows. The questions, notices, answers and the reason in Nova stay valid, because the row names the same run.
 */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { Json, Trigger } from '../../../core/engine/job.ts';
import { PRELUDE } from '../../../core/engine/redis/scripts.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import { forEachRun, isOpen, type Journal, readJournal, readResult, type StoredRun } from './stored-runs.ts';

type StoredWait = { run: string; since: string; until?: string; rebootedBy?: string };
type StoredQuestion = { run: string; need: string; deadline: string };
type Consent = { id: string; name: string; askedIn?: Json };

/** The default of `waitDays` in those releases. */
const WAIT_DAYS = 7;

/** Ends the run and writes its rows, all at once. */
const CONVERT = `${PRELUDE}
for _, row in ipairs(args.rows) do redis.call('HSET', key('table', row[1]), row[2], row[3]) end
redis.call('HSET', run_key(args.run), 'fence', next_fence(args.run))
disown(args.run)
close_run(args.run, 'succeeded')
`;

export async function convertWaits(data: StoredData): Promise<void> {
  const waits = await readStoredRows<StoredWait>(data, 'waits');
  const questions = await readStoredRows<StoredQuestion>(data, 'owner-questions');
  await forEachRun(data, async (run) => {
    const { job, options = '{}', trigger = '{}', cancel, outdated } = run.fields;
    if (job !== 'reboot-hypervisor' || !isOpen(run) || cancel !== undefined || outdated !== undefined) return;
    const given = JSON.parse(options) as { hypervisor: string; waitDays?: number };
    const [name, journal] = [given.hypervisor, await readJournal(data, run)];
    const stored = waits.get(name)?.run === run.id ? waits.get(name) : undefined;
    const since = journal.get(`begin to wait for ${name}`)?.startedAt ?? stored?.since;
    if (since === undefined || isPastWait(journal)) return;

    const asked = [...questions.values()].find((question) => question.run === run.id);
    const afterWaitDays = new Date(Date.parse(since) + (given.waitDays ?? WAIT_DAYS) * DAY_MS).toISOString();
    const row = {
      ...stored,
      run: run.id,
      options: given,
      rebootedBy: (JSON.parse(trigger) as Partial<Trigger>).kind === 'run' ? 'campaign' : 'new run',
      need: asked?.need ?? 'it needs a reboot',
      since,
      until: stored?.until ?? asked?.deadline ?? afterWaitDays,
    };
    // A run deleted its questions once all owners had agreed, and kept their consents only in its journal.
    const settled = { run: run.id, hypervisor: name, need: row.need, at: since, deadline: row.until };
    const unknown = { why: 'it cannot be live-migrated', cause: 'unknown', outlook: null, remindAt: null };
    const rows = (await readConsents(data, run, journal)).map(({ id, name: server, askedIn }) => [
      'owner-questions',
      id,
      JSON.stringify({ ...settled, ...unknown, name: server, askedIn, noticeHours: 0 }),
    ]);
    rows.push(['waits', name, JSON.stringify(row)]);
    await data.redis.eval(CONVERT, 1, data.prefix, JSON.stringify({ run: run.id, rows }));
  });

  // The other rows belong to runs that have ended or are about to be retired.
  await rewriteRows<StoredWait>(data, 'waits', (row) => (row.rebootedBy === undefined ? undefined : row));
  const open = new Set((await readStoredRows<StoredWait>(data, 'waits')).values().map(({ run }) => run));
  await rewriteRows<StoredQuestion>(data, 'owner-questions', (row) => (open.has(row.run) ? row : undefined));
}

function isPastWait(journal: Journal): boolean {
  return journal.keys().some((key) => /^uncordon |^look at \S+ after the wait$/.test(key));
}

async function readConsents(data: StoredData, run: StoredRun, journal: Journal): Promise<Consent[]> {
  for (const step of journal) {
    const result = step[0].startsWith('answers of the owners')
      ? await readResult(data, run, step)
      : undefined;
    const { agreed } = (result ?? {}) as { agreed?: Consent[] };
    if (agreed !== undefined) return agreed;
  }
  return [];
}
