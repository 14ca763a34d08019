/** What the owners of servers do of their own accord. */
import type { RandomState } from '../../../../src/common/random.ts';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { drawInt, pick } from '../../../../src/simulation/cloud/random.ts';
import { chooseHost, hasDevice } from '../../../../src/simulation/cloud/scheduler.ts';
import { deleteServer, newServer, settleOn } from '../../../../src/simulation/cloud/servers.ts';
import type { SimulatedServer, User } from '../../../../src/simulation/cloud/state.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { agreeToRestart } from '../people/owners.ts';
import { departureOf } from '../site/history.ts';
import type { Site } from '../site/site.ts';
import { type Begun, chooseFrom, type EventKind, type Turn, typedDay } from './event-kind.ts';

export const OWNER_EVENTS = {
  'servers created': { begin: createServers },
  'servers created during the work': { isAtNight: true, begin: createServers },
  'server locked': { begin: (site, { dice }) => actOnServer(site, dice, () => ({ lock: null })) },
  'server resized': {
    begin: (site, { dice }) =>
      actOnServer(site, dice, (server) => {
        const smallest = site.world.state.flavors.toSorted((a, b) => a.ramMb - b.ramMb)[0]!;
        return hasDevice(site.world.flavorOf(server)) ? undefined : { resize: { flavorRef: smallest.name } };
      }),
  },
  'server stopped': {
    isAtNight: true,
    begin: (site, { dice }) => actOnServer(site, dice, () => ({ 'os-stop': null })),
  },
  'server deleted': {
    isAtNight: true,
    begin(site, { dice }) {
      const server = chooseServer(site, dice);
      if (server === undefined || server.locked) return undefined;
      deleteServer(site.world, server);
      return { subject: server.id };
    },
  },
  'owners act on servers that have just moved': {
    hours: [100, 300],
    begin({ world, options }, { dice, until }) {
      const plans: { at: number; server: string }[] = [];
      let seen = world.log.length;
      world.watch(() => {
        for (const event of world.log.slice(seen, (seen = world.log.length)))
          if (
            event.what === 'moved' &&
            event.at < until &&
            event.server !== options.self &&
            drawInt(dice, 3) === 0
          )
            plans.push({ at: event.at + drawInt(dice, 120_000), server: event.server });
        plans.sort((a, b) => a.at - b.at);
        if (plans[0] !== undefined && plans[0].at <= world.now)
          actAsOwner(world, plans.shift()!.server, pick(dice, ['stop', 'reboot', 'delete'] as const));
      });
      return {};
    },
  },
  'owner leaves': {
    hours: [200, 600],
    begin(site, { dice }) {
      const address = site.ownerOf(site.servers().at(-1) ?? chooseServer(site, dice)!).email!;
      site.relay.unknownAddresses.add(address);
      return { subject: address, end: () => site.relay.unknownAddresses.delete(address) };
    },
  },
  'creator leaves the project': { begin: leaveProject },
  'owner agrees': { needsDaemon: true, begin: (site, { dice }) => answer(site, dice, [0]) },
  'owner chooses a night': { needsDaemon: true, begin: (site, { dice }) => answer(site, dice, [6]) },
  'owner changes the answer': { needsDaemon: true, begin: (site, { dice }) => answer(site, dice, [2, 7]) },
} satisfies Record<string, EventKind>;

/** She keeps her account and her mailbox. Those who have had a mail leave first. The project has a contact from then on. */
function leaveProject(site: Site, { dice }: Turn): Begun | undefined {
  const { world, relay, servers, ownerOf } = site;
  const candidates = servers().filter((server) => ownerOf(server).id === server.userId);
  const mailed = candidates.filter((server) => relay.mails.some(({ to }) => to === ownerOf(server).email));
  const server = chooseFrom(dice, mailed.length > 0 ? mailed : candidates);
  if (server === undefined) return undefined;
  const creator = ownerOf(server);
  const project = world.state.projects.find(({ id }) => id === server.projectId)!;
  if (project.email === undefined) {
    const name = `contact-${project.name}`;
    project.email = `${name}@example.org`;
    const contact = { id: name, name, email: project.email, password: name, projectId: project.id };
    (world.state.users as User[]).push({ ...contact, role: 'member' });
  }
  creator.leftProjects = [...(creator.leftProjects ?? []), project.id];
  return { subject: departureOf(server) };
}

/** Nova's scheduler sends them to the emptiest hosts, so they take the room that a round has left. */
function createServers({ world, servers }: Site, { dice }: Turn): Begun | undefined {
  const models = Array.from({ length: 1 + drawInt(dice, 5) }, () => chooseFrom(dice, servers()));
  const created = models.filter((model) => model !== undefined && createServerLike(world, model));
  return created.length > 0 ? {} : undefined;
}

/** False if Nova's scheduler finds no hypervisor for it. */
export function createServerLike(world: World, old: SimulatedServer): boolean {
  const host = chooseHost(world, { ...old, host: null }, { wanted: null });
  if (host === undefined) return false;
  const { projectId, userId, flavor, zone, group } = old;
  // The servers with which a site begins have the numbers below that.
  const name = `vm-${100_000 + world.nextNumber()}`;
  settleOn(
    world,
    newServer(world, { name, projectId, userId, flavor, zone, group, metadata: {} }, name),
    host,
  );
  return true;
}

/** Prefers the servers that Nightshift has just moved, because it watches those. */
function chooseServer(
  { servers, nova, options, world }: Site,
  dice: RandomState,
): SimulatedServer | undefined {
  const moved = nova.actions.slice(-3).flatMap(({ server }) => world.server(server) ?? []);
  const candidates = [...servers(), ...moved, ...moved, ...moved];
  return chooseFrom(
    dice,
    candidates.filter(({ id }) => id !== options.self),
  );
}

async function actOnServer(
  site: Site,
  dice: RandomState,
  actionFor: (server: SimulatedServer) => object | undefined,
): Promise<Begun | undefined> {
  const server = chooseServer(site, dice);
  const action = server && actionFor(server);
  const isAccepted = action !== undefined && (await site.nova.act(site.ownerOf(server!), server!.id, action));
  return isAccepted ? { subject: server!.id } : undefined;
}

/** Answers a recent mail once for each number, which says in how many days the servers may be restarted. */
async function answer(site: Site, dice: RandomState, days: readonly number[]): Promise<Begun | undefined> {
  const { relay, world } = site;
  const recent = relay.mails.filter(
    ({ at, text }) => at > world.now - 4 * DAY_MS && text.includes('/reply/'),
  );
  const mail = chooseFrom(dice, recent);
  if (mail === undefined) return undefined;
  let isSaved = false;
  for (const count of days)
    isSaved = await agreeToRestart(site, mail, count > 0 ? typedDay(world.now + count * DAY_MS) : undefined);
  return isSaved ? { subject: mail.to } : undefined;
}
