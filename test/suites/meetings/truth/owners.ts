/** Owners: a link shows the moves of its reader's servers, and no hypervisor or server of somebody else. */
import type { Look } from './look.ts';

export function* owners({ site, ownersLinks, areOwnersKnown, histories }: Look): Iterable<string> {
  for (const { to, text, html } of ownersLinks) {
    const cards = html.match(/<section.+?<\/section>/gs) ?? [];
    const page = html.replaceAll(/<style.*?<\/style>/gs, '');
    const isContact = site.world.state.projects.some(({ email }) => email === to);
    const [host] = /\bhv\d+/.exec(page) ?? [];
    if (host !== undefined) yield `the link of ${to} names ${host}`;
    for (const server of site.servers()) {
      const { id, userId } = server;
      const isHers = site.ownerOf(server).email === to;
      const wasHers = site.world.state.users.some((user) => user.id === userId && user.email === to);
      if (page.includes(id) && !isHers && !wasHers) yield `the link of ${to} shows ${id} of another owner`;
      if (page.includes(id) && isContact && !text.includes(id))
        yield `the link of the contact ${to} shows ${id}, which its mail does not name`;
      const wasMoved = areOwnersKnown && histories.get(id)?.some(({ code }) => code === 'live-migrated');
      const showsMove = cards.some((card) => card.includes(id) && card.includes('We moved it'));
      if (isHers && !isContact && wasMoved && !showsMove) yield `the link of ${to} lacks the move of ${id}`;
    }
  }
}
