/** Stories that are no pair of the table, because their point is what the pages say days later. Only the test of truth judges them. */

import type { SimulatedServer, User } from '../../../src/simulation/cloud/state.ts';
import { Agenda } from '../promises/agenda.ts';
import type { EventName } from '../promises/events/index.ts';
import type { Site } from '../promises/site/site.ts';
import { openSiteFor } from './play.ts';
import { on, type Row } from './rows.ts';
import { watchTruth } from './truth/index.ts';
import { previewFirst } from './truth/previews.ts';

interface Story extends Pick<Row, 'fleet' | 'configure'> {
  /** Each has its name, its host if it has one, its start and its end. */
  readonly events: readonly (readonly [EventName, string | undefined, number, number?])[];
  readonly end: number;
  readonly isInCi?: true;
}

const plain = (hosts: number): Row['fleet'] => Array.from({ length: hosts }, () => [1, 0]);

export const STORIES: Readonly<Record<string, Story>> = {
  'a crash, and the next kernel': {
    fleet: plain(3),
    events: [
      ['kernel', undefined, on(0, 12)],
      ['host reboots by itself', 'hv01', on(1, 10)],
      ['kernel', undefined, on(2, 12)],
    ],
    end: on(8, 9),
  },
  'two outages of one host': {
    fleet: [...plain(2), [0, 1]],
    configure: giveEachOutageItsOwnReason,
    events: [
      ['planned outage', 'hv03', on(0, 12), on(3, 20)],
      ['planned outage', 'hv03', on(0, 14), on(8, 20)],
    ],
    end: on(1, 9),
  },
  'two owners and a contact share their hosts': {
    fleet: [
      [3, 0],
      [3, 0],
      [0, 3],
    ],
    configure: shareAmongThreeReaders,
    events: [
      ['kernel', undefined, on(0, 12)],
      ['planned outage', 'hv03', on(0, 13), on(5, 20)],
    ],
    end: on(3, 9),
    isInCi: true,
  },
  'a dead host is claimed': {
    fleet: plain(3),
    events: [
      ['host dies', 'hv02', on(1, 9), on(5, 9)],
      ['claim', 'hv02', on(1, 11), on(5, 9)],
    ],
    end: on(3, 9),
  },
  'a reinstallation takes three nights': {
    fleet: plain(3),
    configure: ({ options }) => void (options.limit = 1),
    events: [['reinstallation', undefined, on(0, 12), on(9, 9)]],
    end: on(3, 9),
  },
  'a week after an outage, a retirement and a crash': {
    fleet: [[2, 0], [1, 1], ...plain(3)],
    events: [
      ['kernel', undefined, on(0, 12)],
      ['planned outage', 'hv02', on(0, 13), on(3, 20)],
      ['retirement', 'hv01', on(1, 12), on(4, 8)],
      ['host dies', 'hv03', on(4, 10), on(4, 13)],
    ],
    end: on(11, 10),
  },
  'a retirement and an outage follow their previews': {
    fleet: [...plain(5), [1, 1]],
    configure: previewFirst,
    events: [
      ['retirement', 'hv01', on(0, 12), on(3, 8)],
      ['planned outage', 'hv06', on(1, 12), on(5, 8)],
    ],
    end: on(5, 9),
    isInCi: true,
  },
  'a retired host leaves Nova': {
    fleet: plain(5),
    events: [['retirement', 'hv01', on(0, 12), on(4, 8)]],
    end: on(7, 23),
    isInCi: true,
  },
};

/** Every third server goes to a second owner, and every third to a creator who has left the project. */
function shareAmongThreeReaders({ world, servers }: Site): void {
  const [{ userId, projectId }] = servers() as [SimulatedServer];
  const model = world.state.users.find(({ id }) => id === userId)!;
  const userNamed = (name: string): User => ({ ...model, id: name, name, email: `${name}@example.org` });
  const former = { ...userNamed('former'), leftProjects: [projectId] };
  (world.state.users as User[]).push(userNamed('second'), former, userNamed('contact'));
  world.state.projects.find(({ id }) => id === projectId)!.email = 'contact@example.org';
  for (const [i, server] of servers().entries())
    Object.assign(server, { userId: [userId, 'second', 'former'][i % 3] });
  world.changed();
}

/** With the same reason, a second outage would only move the first. */
function giveEachOutageItsOwnReason(site: Site): void {
  const ask = site.ask.bind(site);
  site.ask = (method, path, body = {}) => {
    const reason = `Job ${site.history.all.length}`;
    return ask(
      method,
      path,
      'options' in body ? { ...body, options: { ...(body.options as object), reason } } : body,
    );
  };
}

/** Returns what was wrong. */
export async function playStory(story: Story, trace: (text: string, at?: number) => void): Promise<string[]> {
  await using site = await openSiteFor(story, trace);
  const agenda = new Agenda(site);
  const judgeTruth = watchTruth(site, agenda);
  for (const [what, host, at, until = at] of story.events) {
    const turn = {
      dice: { chance: 1 },
      until,
      hosts: host === undefined ? undefined : [site.world.named(host)],
    };
    agenda.add({ at, take: () => agenda.begin(what, turn) });
  }
  await agenda.passUntil(story.end);
  const hasAll = story.events.every(([what]) => site.history.all.some((one) => one.what === what));
  return hasAll ? await judgeTruth() : ['an event of the story was refused'];
}
