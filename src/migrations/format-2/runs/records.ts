/** Gives the records of runs the fields that earlier releases did not store. The sentences here are theirs. */

import { createHash } from 'node:crypto';
import { idPrefix } from '../../../common/run-names.ts';
import { APPROVAL_PREFIX } from '../../../core/engine/execution/journal.ts';
import type { Report } from '../../../core/engine/job.ts';
import type { RunQuestion } from '../../../core/engine/runs/records.ts';
import type { StoredData } from '../../stored-data.ts';
import { forEachRun, isOpen, type Journal, readJournal, type StoredRun } from './stored-runs.ts';

export async function convertRecords(data: StoredData): Promise<void> {
  const { redis, prefix } = data;
  const places = await redis.hgetall(`${prefix}:slots`);
  await forEachRun(data, async (run) => {
    const { key, fields } = run;
    const added = missingFields(run, isOpen(run) ? await readJournal(data, run) : new Map());
    if (Object.keys(added).length > 0) await redis.hset(key, added);
    if (fields.lostData !== undefined) await redis.hdel(key, 'lostData');
    // An empty owner kept the daemons of 0.1.0 away.
    if (fields.owner === '') await redis.hdel(key, 'owner', 'leaseUntil');
    await dateNotes(data, run);
    // 0.1.0 stored only the latest number of places for each slot.
    for (const name of isOpen(run) ? await redis.sunion(`${key}:slots`, `${key}:lined`) : [])
      await redis.hsetnx(key, `places:${name}`, places[name] ?? '1');
  });
  await redis.del(`${prefix}:slots`, `${prefix}:nodes:versioned`);
}

export function missingFields(run: StoredRun, journal: Journal): Record<string, string> {
  const { state, jobVersion, defaults, waitingFor, waitingCode, lostData, report } = run.fields;
  const questions =
    state === 'waiting' && run.fields.questions === undefined ? questionsIn(run, journal) : [];
  const fields = {
    jobVersion: jobVersion === undefined && '1',
    defaults: defaults === undefined && '{}',
    waitingCode: waitingFor !== undefined && waitingCode === undefined && codeOfWait(run.id, waitingFor),
    questions: questions.length > 0 && JSON.stringify(questions),
    // Releases up to 0.3.0 only parked a run after a loss of data.
    outdated: lostData !== undefined && (state === 'needs-decision' || !isOpen(run)) && '1',
    report: report !== undefined && withOutcome(JSON.parse(report) as Report),
  };
  return Object.fromEntries(Object.entries(fields).flatMap(([name, text]) => (text ? [[name, text]] : [])));
}

function codeOfWait(id: string, waitingFor: string): string {
  if (waitingFor.startsWith('an operator: Redis lost data')) return 'data-loss';
  return waitingFor.includes(idPrefix(id)) ? 'child' : 'other';
}

/** 0.1.0 stored the keys of questions in the journal, and the words of the first in what the run waits for. */
function questionsIn(
  { fields: { waitingFor = '', waitingUntil } }: StoredRun,
  journal: Journal,
): RunQuestion[] {
  const keys = [...journal]
    .filter(([key, { state }]) => state === 'begun' && key.startsWith(APPROVAL_PREFIX))
    .map(([key]) => key.slice(APPROVAL_PREFIX.length));
  const words = keys.length === 1 ? /^an answer to "(.*)"$/s.exec(waitingFor)?.[1] : undefined;
  const until = waitingUntil === undefined ? {} : { until: new Date(Number(waitingUntil)).toISOString() };
  return keys.map((key) => ({ key, question: words ?? key, about: [], otherwise: 'no', ...until }));
}

/** The report with the code for a headline such as `hv07: given back, db-1 did not move.`, if it lacks that code. */
function withOutcome(report: Report): string | undefined {
  const code = report.code === undefined ? /^\S+: (given back|held), /.exec(report.headline)?.[1] : undefined;
  return code && JSON.stringify({ ...report, code });
}

/** Releases up to 0.3.0 did not record when a run has published a note. */
async function dateNotes({ redis }: StoredData, { key, fields }: StoredRun): Promise<void> {
  const [notes, dated] = await Promise.all([redis.hvals(`${key}:notes`), redis.hkeys(`${key}:noted`)]);
  const digests = new Set(notes.map((note) => createHash('sha1').update(note).digest('hex')));
  const undated = [...digests.difference(new Set(dated))];
  const at = fields.startedAt ?? fields.createdAt ?? '0';
  if (undated.length > 0) await redis.hset(`${key}:noted`, new Map(undated.map((digest) => [digest, at])));
}
