/** The servers that the hypervisor jobs have seen, and what `why` says about their places, moves and restarts. */
import { memoizeLatest } from '../../../../common/memoize.ts';
import type { ServerKnowledge } from '../../../openstack/actions/server-subjects.ts';
import { OWNER_NOTICES } from '../../tables/owner-notices.ts';
import { SERVER_LISTS, SHELVED, type StoredServer } from '../../tables/servers.ts';
import { readView } from '../read-view.ts';
import { findServers } from '../servers.ts';
import { whyServer, whyShelvedServer } from './explain-server.ts';
import { whyOwner, whyProject } from './explain-server-group.ts';

const listServers = memoizeLatest(
  (
    lists: ReadonlyMap<string, readonly StoredServer[]>,
    notices: ReadonlyMap<string, { readonly email?: string | null | undefined }>,
  ) =>
    [...lists].flatMap(([key, servers]) =>
      servers.map((server) => ({
        hypervisor: key === SHELVED ? undefined : key,
        owner: notices.get(server.id)?.email ?? undefined,
        ...server,
      })),
    ),
);

export default {
  async list(control) {
    return listServers(await control.rows(SERVER_LISTS), await control.rows(OWNER_NOTICES));
  },

  async describe(engine, subject, context) {
    const ids = new Set((subject.kind === 'server' ? [subject.server] : subject.servers).map(({ id }) => id));
    const { servers } = await findServers(engine.control, ({ id }) => ids.has(id), Infinity);
    const view = await readView(engine, context);
    if (subject.kind === 'owner') return whyOwner(engine, subject.name, servers, view);
    if (subject.kind !== 'server') return whyProject(engine, servers, view);
    const [server] = servers;
    return server ? whyServer(engine, server, view) : whyShelvedServer(engine, subject.server.id, view);
  },
} satisfies ServerKnowledge;
