/** Resolves runs and subjects from a prefix of their name. Throws `RefusedError` if it is unknown or ambiguous. */

import { formatList } from '../../common/format.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { UserError } from '../../common/user-error.ts';
import type { Engine } from '../engine/engine.ts';
import { RefusedError } from '../engine/errors.ts';
import type { RunRecord, RunSummary } from '../engine/runs/runs.ts';

const MAX_MATCHES = 5;

/** Whether the id has a valid form. Other strings could reach other Redis keys, or files that are not logs. */
export function isValidRunId(id: string): boolean {
  return /^[\w.~@+-]{1,300}$/.test(id);
}

/** The run with exactly this id. Throws `UserError` if there is none. */
export async function getRun(
  engine: Pick<Engine, 'runs' | 'describeMissingRun'>,
  id: string,
): Promise<RunRecord> {
  const run = isValidRunId(id) ? await engine.runs.get(id) : undefined;
  if (run === undefined) throw new UserError(engine.describeMissingRun(id));
  return run;
}

/** Finds a run by its id or any unambiguous prefix. */
export async function findRun(
  engine: Pick<Engine, 'runs' | 'describeMissingRun'>,
  prefix: string,
): Promise<string> {
  const { runs } = engine;
  const found = await runs.find(prefix);
  if (found !== undefined) return found;
  const several = (await runs.list({ limit: 1000 }))
    .map(({ id }) => id)
    .filter((id) => id.startsWith(prefix));
  throw new RefusedError(
    several.length > 1
      ? `several run ids start with ${prefix}: ${formatList(several, MAX_MATCHES)}`
      : `${engine.describeMissingRun(prefix)}; to list all runs: nightshift runs`,
  );
}

/** Like `findRun`, but a job or the end of an id stands for the latest such run. Too loose for changing a run. */
export async function findRunToRead(
  engine: Pick<Engine, 'runs' | 'describeMissingRun'>,
  name: string,
): Promise<string> {
  const { runs } = engine;
  const [ofJob] = isValidRunId(name) ? await runs.list({ job: name, limit: 1 }) : [];
  const endsWithName = ({ id }: RunSummary): boolean => id.endsWith(`~${name}`) || id.endsWith(`-${name}`);
  return (
    ofJob?.id ??
    (await runs.find(name)) ??
    (await runs.list({ limit: 1000 })).find(endsWithName)?.id ??
    findRun(engine, name)
  );
}

/** Finds the subject of a note by its full name, its last word, or a prefix of either. */
export async function findSubject({ runs }: Pick<Engine, 'runs'>, words: string): Promise<string> {
  const subjects = await runs.subjects();
  const exact = subjects.filter((subject) => subject === words || nameIn(subject) === words);
  const matches =
    exact.length > 0
      ? exact
      : subjects.filter((subject) => subject.startsWith(words) || nameIn(subject).startsWith(words));
  const [only] = matches;
  if (only !== undefined && matches.length === 1) return only;
  if (matches.length > 1)
    throw new RefusedError(`"${words}" is ambiguous: ${formatList(matches, MAX_MATCHES)}`);
  const near = didYouMean(words, subjects) ?? didYouMean(words, subjects.map(nameIn));
  throw new RefusedError(
    `no run has recorded anything about "${words}"${near === undefined ? '' : `; did you mean "${near}"?`}`,
  );
}

/** `hv19` of `hypervisor hv19`. */
function nameIn(subject: string): string {
  return subject.slice(subject.indexOf(' ') + 1);
}
