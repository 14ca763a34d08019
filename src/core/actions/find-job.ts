/** Looks up a job by the name that a person typed. */
import { UserError } from '../../common/user-error.ts';
import { unknownNameMessage } from '../../common/validation-messages.ts';

/** The job of that name. Throws `UserError` that suggests a similar name or lists all. */
export function findJob<Job>(jobs: ReadonlyMap<string, Job>, name: string): Job {
  const job = jobs.get(name);
  if (job === undefined) throw new UserError(unknownNameMessage('job', name, [...jobs.keys()]));
  return job;
}
