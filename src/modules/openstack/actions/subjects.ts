/** The servers that `why` can suggest, whichever module has seen them. */
import type { ListSubjects } from '../../../core/actions/explain.ts';
import { listStoredServers } from './server-subjects.ts';

const listSubjects: ListSubjects = async ({ control }) =>
  (await listStoredServers(control)).map(({ id, name }) => `server ${name || id}`);

export default listSubjects;
