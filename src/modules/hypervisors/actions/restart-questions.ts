/**
 * The run of a hypervisor asks whether each of its servers may be restarted. This lets an operator answer such a question
 * by the name of the server, as in `nightshift approve hv19 gpu-a`.
 */

import { formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { shortRunName } from '../../../common/run-names.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { OWNER_QUESTIONS } from '../../openstack/owners/tables.ts';
import { isPlainName } from '../notices/consent/consent-command.ts';
import { SERVER_LISTS } from '../tables/servers.ts';
import { WAITING_HYPERVISORS } from '../tables/waiting-hypervisors.ts';

const MAX_SERVERS_SHOWN = 10;
const KEY_PREFIX = 'stop ';

interface NamedServer {
  readonly id: string;
  readonly name: string;
}

interface ServersOfRun {
  readonly hypervisor: string;
  /** The servers whose owners the run is asking. */
  readonly asked: readonly NamedServer[];
  /** All servers that were last seen on the hypervisor. */
  readonly known: readonly NamedServer[];
}

/** The key under which a run receives the answer about this server. */
export function restartQuestionKey(serverId: string): string {
  return KEY_PREFIX + serverId;
}

/** Names the servers whose owners have not agreed yet. A server whose name could mean another one is given by its ID. */
export async function listRestartQuestions(control: RunControl, run: string): Promise<string[]> {
  const { hypervisor, asked, known } = await readServers(control, run);
  const agreed = (await control.row(WAITING_HYPERVISORS, hypervisor))?.agreed ?? {};
  const isUnambiguous = ({ id, name }: NamedServer) =>
    isPlainName(name) &&
    [...asked, ...known].every((other) => other.id === id || (other.name !== name && other.id !== name));
  return asked
    .filter(({ id }) => !(id in agreed))
    .map((server) => (isUnambiguous(server) ? server.name : server.id))
    .toSorted(byName);
}

export async function isAskingAbout(control: RunControl, run: string, nameOrId: string): Promise<boolean> {
  const { asked } = await readServers(control, run);
  return asked.some(({ id, name }) => id === nameOrId || name === nameOrId);
}

/**
 * Finds the question about the server that an operator has typed. The whole key of a question is accepted even if its
 * server is unknown, so that an answer can be given in advance. The result is then undefined.
 */
export async function findRestartQuestion(
  control: RunControl,
  run: string,
  typed: string,
): Promise<{ key: string; question: string } | undefined> {
  const isWholeKey = typed.startsWith(KEY_PREFIX);
  const nameOrId = isWholeKey ? typed.slice(KEY_PREFIX.length) : typed;
  const servers = await readServers(control, run);
  const matches = matchServers(nameOrId, servers);
  if (matches.length > 1) throw new RefusedError(describeAmbiguous(plainName(nameOrId), matches));
  const [server] = matches;
  if (server !== undefined)
    return { key: restartQuestionKey(server.id), question: `May ${plainName(server.name)} be restarted?` };
  if (isWholeKey) return undefined;
  throw new RefusedError(describeUnknown(plainName(typed), servers.asked));
}

/** An id counts before a name, because an owner could name a server after the id of another one. */
function matchServers(nameOrId: string, { asked, known }: ServersOfRun): NamedServer[] {
  const withId = [...asked, ...known].find(({ id }) => id === nameOrId);
  if (withId !== undefined) return [withId];
  const hasName = ({ name }: NamedServer) => name === nameOrId;
  return asked.some(hasName) ? asked.filter(hasName) : known.filter(hasName);
}

async function readServers(control: RunControl, run: string): Promise<ServersOfRun> {
  const questions = [...(await control.rows(OWNER_QUESTIONS))]
    .map(([serverId, question]) => ({ ...question, serverId }))
    .filter((question) => question.run === run);
  // A campaign names each of its child runs after the hypervisor.
  const hypervisor = questions[0]?.hypervisor ?? shortRunName(run);
  const known: readonly NamedServer[] = (await control.row(SERVER_LISTS, hypervisor)) ?? [];
  const asked = questions.map(({ serverId: id, name }) => ({ id, name }));
  return { hypervisor, asked, known };
}

function describeAmbiguous(name: string, matches: readonly NamedServer[]): string {
  const ids = matches.map(({ id }) => `\n  ${id}`).join('');
  return `Nothing was changed, because several servers are called ${name}. Repeat the command with one of these IDs:${ids}`;
}

function describeUnknown(typed: string, asked: readonly NamedServer[]): string {
  const names = asked.map(({ name }) => plainName(name)).toSorted(byName);
  const hint =
    names.length === 0 ? '' : ` The run is asking the owners of ${formatList(names, MAX_SERVERS_SHOWN)}.`;
  return `Nothing was changed, because no server called ${typed} is known on this hypervisor.${hint}`;
}
