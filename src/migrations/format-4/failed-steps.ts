/**
 * Corrects the steps at which a failed run of a YAML job is resumed. Earlier releases named only one, which an earlier phase
 * may have tolerated, and named it even if the cleanup had undone a phase.
 */
import { parseJournal } from '../../core/engine/execution/journal.ts';
import { JobHosts } from '../../core/engine/runs/job-hosts.ts';
import type { Definition } from '../../core/yaml-jobs/definition.ts';
import { restoreDefinition } from '../../core/yaml-jobs/yaml-job.ts';
import type { StoredData } from '../stored-data.ts';

export async function correctFailedSteps({ redis, prefix }: StoredData): Promise<void> {
  const hosts = new JobHosts(redis, prefix);
  for (const id of await redis.hkeys(`${prefix}:table:selected hosts`)) {
    const key = `${prefix}:run:${id}`;
    const [failedStep, digest] = await redis.hmget(key, 'failedStep', 'definition');
    const definition = failedStep
      ? readDefinition(await redis.hget(`${prefix}:definitions`, digest ?? ''))
      : undefined;
    if (definition === undefined) continue;
    const results = await hosts.results(id);
    const journal = parseJournal(Object.entries(await redis.hgetall(`${key}:journal`)).flat());
    const cleanup = new Set([...definition.onError, ...definition.finally].map(({ label }) => label));
    const { ofCleanup = [], ofWork = [] } = Object.groupBy(
      [...journal].map(([step, record]) => ({ step, ...record })).toSorted((a, b) => a.n - b.n),
      ({ name = '' }) => (cleanup.has(name) ? 'ofCleanup' : 'ofWork'),
    );
    const isUndone = ofCleanup.some(
      ({ effect, target = '' }) => effect !== 'read' && results.get(target) === 'target-interrupted',
    );
    if (isUndone) {
      await redis.hdel(key, 'failedStep');
      continue;
    }
    const fatal = new Set(definition.steps.flatMap((step) => (step.continueOnError ? [] : step.label)));
    const lastPhase = ofWork.slice(ofWork.findLastIndex(({ name, target }) => name && !target) + 1);
    const failures = lastPhase.filter(({ state, name = '' }) => state === 'failed' && fatal.has(name));
    for (const note of await hosts.notes(id)) {
      const resumeAt = failures.find(({ target }) => note.subject.endsWith(` ${target}`))?.step;
      if (resumeAt !== undefined)
        await redis.hset(`${key}:notes`, note.subject, JSON.stringify({ ...note, resumeAt }));
    }
    if (failures[0] !== undefined && !failures.some(({ step }) => step === failedStep))
      await redis.hset(key, 'failedStep', failures[0].step);
  }
}

/** A run whose definition cannot be read cannot be resumed either. */
function readDefinition(source: string | null): Definition | undefined {
  try {
    return source === null ? undefined : restoreDefinition(source);
  } catch {
    return undefined;
  }
}
