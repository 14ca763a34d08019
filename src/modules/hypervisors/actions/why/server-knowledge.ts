/** The servers that the hypervisor jobs have seen, and what `why` says about their places, moves and restarts. */
import type { ServerKnowledge } from '../../../openstack/actions/server-subjects.ts';
import { OWNER_NOTICES } from '../../tables/owner-notices.ts';
import { SERVER_LISTS } from '../../tables/servers.ts';
import { readView } from '../read-view.ts';
import { findServers } from '../servers.ts';
import { whyServer } from './explain-server.ts';
import { whyOwner, whyProject } from './explain-server-group.ts';

export default {
  async list(control) {
    const notices = await control.rows(OWNER_NOTICES);
    return [...(await control.rows(SERVER_LISTS))].flatMap(([hypervisor, servers]) =>
      servers.map((server) => ({ ...server, hypervisor, owner: notices.get(server.id)?.email ?? undefined })),
    );
  },

  async describe(engine, subject, context) {
    const ids = new Set((subject.kind === 'server' ? [subject.server] : subject.servers).map(({ id }) => id));
    const { servers } = await findServers(engine.control, ({ id }) => ids.has(id), Infinity);
    const view = await readView(engine, context);
    if (subject.kind === 'owner') return whyOwner(engine, subject.name, servers, view);
    return subject.kind === 'project'
      ? whyProject(engine, servers, view)
      : servers[0] && whyServer(engine, servers[0], view);
  },
} satisfies ServerKnowledge;
