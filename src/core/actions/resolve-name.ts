/** Looks up a run by its id, and the subject of a note by its name. */

import { formatList } from '../../common/format.ts';
import { plainName } from '../../common/names.ts';
import { isValidRunId } from '../../common/run-names.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { UserError } from '../../common/user-error.ts';
import type { Engine } from '../engine/engine.ts';
import { RefusedError } from '../engine/errors.ts';
import type { RunRecord } from '../engine/runs/runs.ts';
import { type ExplainEngine, listSubjects } from './explain.ts';

const MAX_MATCHES = 5;

/** The run with exactly this id. Throws `UserError` if there is none. */
export async function getRun(
  engine: Pick<Engine, 'runs' | 'describeMissingRun'>,
  id: string,
): Promise<RunRecord> {
  const run = isValidRunId(id) ? await engine.runs.get(id) : undefined;
  if (run === undefined) throw new UserError(engine.describeMissingRun(id));
  return run;
}

/** Finds the subject of a note by its full name, its last word, or a prefix of either. */
export async function findSubject(engine: ExplainEngine, words: string, rawConfig: unknown): Promise<string> {
  const subjects = await engine.runs.subjects();
  const exact = subjects.filter((subject) => subject === words || nameIn(subject) === words);
  const matches =
    exact.length > 0
      ? exact
      : subjects.filter((subject) => subject.startsWith(words) || nameIn(subject).startsWith(words));
  const [only] = matches;
  if (only !== undefined && matches.length === 1) return only;
  if (matches.length > 1)
    throw new RefusedError(`"${words}" is ambiguous: ${formatList(matches, MAX_MATCHES)}`);
  const known = await listSubjects(engine, rawConfig);
  const names = known.map(nameIn);
  const near =
    names.find((name) => name.toLowerCase().startsWith(`${nameIn(words).toLowerCase()}.`)) ??
    didYouMean(words, known) ??
    didYouMean(words, names) ??
    names.find((name) => name.toLowerCase().startsWith(words.toLowerCase()));
  throw new RefusedError(
    `no run has recorded anything about "${words}"${near === undefined ? '' : `; did you mean "${plainName(near)}"?`}`,
  );
}

/** `hv19` of `hypervisor hv19`. */
function nameIn(subject: string): string {
  return subject.slice(subject.indexOf(' ') + 1);
}
