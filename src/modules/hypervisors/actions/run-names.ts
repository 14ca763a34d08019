/** Lets people name a run by its hypervisor, and the question to an owner by the name of the server. */

import { formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { shortRunName } from '../../../common/run-names.ts';
import type { RunNames } from '../../../core/actions/run-names.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { OWNER_QUESTIONS } from '../../openstack/owners/tables.ts';
import { isPlainName } from '../names/consent-command.ts';
import { DRAIN_JOB, REBOOT_JOB, RETURN_JOB } from '../names/jobs.ts';
import { SERVER_LISTS } from '../tables/servers.ts';
import { WAITING_HYPERVISORS } from '../tables/waiting-hypervisors.ts';

const MAX_SERVERS = 10;
/** The key of the question whether a server may be restarted is this word and the id of the server. */
const STOP_KEY_PREFIX = 'stop ';

export default {
  subjectOptions: Object.fromEntries(
    [REBOOT_JOB, DRAIN_JOB, RETURN_JOB, 'reset-hypervisor'].map((job) => [job, 'hypervisor']),
  ),
  async openQuestions({ control }, { id: run, job }) {
    if (job !== REBOOT_JOB) return [];
    const { askedServers, knownServers, hypervisor } = await readServers(control, run);
    const agreed = (await control.row(WAITING_HYPERVISORS, hypervisor))?.agreed ?? {};
    // A question is offered under the name of its server only if that name cannot mean another server.
    const isUnique = ({ id, name }: NamedServer) =>
      isPlainName(name) &&
      [...askedServers, ...knownServers].every(
        (other) => other.id === id || (other.name !== name && other.id !== name),
      );
    return askedServers
      .filter(({ id }) => !(id in agreed))
      .map((server) => (isUnique(server) ? server.name : server.id))
      .toSorted(byName);
  },
  async findQuestion({ control }, { id: run, job }, typed) {
    if (job !== REBOOT_JOB) return undefined;
    const nameOrId = typed.startsWith(STOP_KEY_PREFIX) ? typed.slice(STOP_KEY_PREFIX.length) : typed;
    const { askedServers, knownServers } = await readServers(control, run);
    const [server, ...namesakes] = matchServers(nameOrId, askedServers, knownServers);
    // The id of a server that is in no list yet can be given in advance.
    if (server === undefined && typed.startsWith(STOP_KEY_PREFIX)) return undefined;
    if (server === undefined) throw new RefusedError(describeUnknown(plainName(typed), askedServers));
    if (namesakes.length > 0) {
      const ids = [server, ...namesakes].map(({ id }) => `\n  ${id}`).join('');
      throw new RefusedError(
        `Nothing was changed, because several servers are called ${plainName(nameOrId)}. Repeat the command with one of these IDs:${ids}`,
      );
    }
    return { key: STOP_KEY_PREFIX + server.id, question: `May ${plainName(server.name)} be restarted?` };
  },
} satisfies RunNames;

interface NamedServer {
  readonly id: string;
  readonly name: string;
}

/** An id counts before a name, because an owner could name a server after the id of another one. */
function matchServers(
  nameOrId: string,
  askedServers: readonly NamedServer[],
  knownServers: readonly NamedServer[],
) {
  const withId = [...askedServers, ...knownServers].find(({ id }) => id === nameOrId);
  if (withId !== undefined) return [withId];
  const hasName = ({ name }: NamedServer) => name === nameOrId;
  return askedServers.some(hasName) ? askedServers.filter(hasName) : knownServers.filter(hasName);
}

/** `askedServers` has the servers whose owners the run is asking, and `knownServers` all that were last seen on its hypervisor. */
async function readServers(control: RunControl, run: string) {
  const questions = [...(await control.rows(OWNER_QUESTIONS))].filter(([, question]) => question.run === run);
  const hypervisor = questions[0]?.[1].hypervisor ?? shortRunName(run);
  const knownServers: readonly NamedServer[] = (await control.row(SERVER_LISTS, hypervisor)) ?? [];
  const askedServers = questions.map(([id, { name }]) => ({
    id,
    name: name ?? knownServers.find((server) => server.id === id)?.name ?? id,
  }));
  return { askedServers, knownServers, hypervisor };
}

function describeUnknown(typed: string, askedServers: readonly NamedServer[]): string {
  const names = askedServers.map(({ name }) => plainName(name)).toSorted(byName);
  const hint =
    names.length === 0 ? '' : ` The run is asking the owners of ${formatList(names, MAX_SERVERS)}.`;
  return `Nothing was changed, because no server called ${typed} is known on this hypervisor.${hint}`;
}
