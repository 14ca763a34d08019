/**
 * A site whose owners receive patch notices, poll by poll: evaluates polls, and records who was notified and
 * which rows remain.
 */
import type { Owner, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import type { EvaluatedServer } from '../../../../src/modules/patching/findings/finding-history.ts';
import { contactRow, type NoticeRow } from '../../../../src/modules/patching/notices/notice-log.ts';
import type {
  NoticeDecision,
  NoticeRound,
  PatchNotices,
  ServerWithOwner,
} from '../../../../src/modules/patching/notices/notice-types.ts';
import { decideNotices } from '../../../../src/modules/patching/notices/notices.ts';
import type { Poll } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { Memory, type Site } from './polls.ts';

export const ALICE: Owner = { email: 'alice@alpha.example', name: 'alice', by: 'user' };
export const BOB: Owner = { email: 'bob@beta.example', name: 'bob', by: 'user' };
export const CONTACT: Owner = { email: 'lead@alpha.example', name: 'alpha', by: 'project' };

export class NoticeSite {
  readonly memory: Memory;
  readonly site: Site;
  /** By server id; alice's where nobody is named. */
  readonly owners: Readonly<Record<string, Owner>>;
  /** The announced restart of every server. */
  restart: ServerWithOwner['restart'];
  log: ReadonlyMap<string, NoticeRow> = new Map();
  #judged: ReadonlyMap<string, EvaluatedServer> = new Map();

  constructor(site: Site, owners: Readonly<Record<string, Owner>> = {}) {
    this.site = site;
    this.memory = new Memory(site);
    this.owners = owners;
  }

  /** Judges a poll, and decides right when it was taken. */
  see(one: Poll, more: Partial<NoticeRound & Site> = {}): PatchNotices {
    this.judge(one, more);
    return this.decide(new Date(one.takenAt), more);
  }

  judge(one: Poll, more: Partial<Site> & { now?: Date } = {}): void {
    this.memory.note(this.log);
    this.#judged = this.memory.see(one, more).servers;
  }

  /** Decides by the latest judgement, and keeps the rows as tables would: as JSON. */
  decide(now: Date, more: Partial<NoticeRound & Site> = {}): PatchNotices {
    const notices = this.ask(now, more);
    const rows = new Map(this.log);
    const changed = [...notices.owners, ...notices.contacts].flatMap((one) => [
      ...(one.row === undefined ? [] : [[one.key, one.row] as const]),
      ...(one.contactRow === undefined ? [] : [[contactRow(one.to), one.contactRow] as const]),
    ]);
    for (const [key, row] of [...changed, ...notices.spent])
      if (row === null) rows.delete(key);
      else rows.set(key, JSON.parse(JSON.stringify(row)) as NoticeRow);
    this.log = rows;
    return notices;
  }

  /** As `decide`, by one who dies before anything is kept. */
  ask(now: Date, { servers = this.site.servers, ...more }: Partial<NoticeRound & Site> = {}): PatchNotices {
    const owned = servers.flatMap((server: Server) => {
      const evaluated = this.#judged.get(server.id);
      return evaluated
        ? [{ server, evaluated, owner: this.owners[server.id] ?? ALICE, restart: this.restart }]
        : [];
    });
    return decideNotices({
      owned,
      log: this.log,
      policy: this.site.policy,
      zone: 'UTC',
      now,
      contacts: {},
      unreachable: new Map(),
      maxOwnersPerDay: 100,
      ...more,
    });
  }
}

/** `first alice@alpha.example: web CVE-1`, or `grace alice@alpha.example`. */
export function said(decisions: readonly NoticeDecision[]): string[] {
  return decisions.map((decision) => {
    if ('hold' in decision) return `${decision.hold} ${decision.to.email}`;
    const about = decision.send.servers.map(({ server, open, resolved }) =>
      [
        server.id,
        ...open.map(({ finding, news }) => `${finding.id}${news ? `=${news}` : ''}`),
        ...resolved.map(({ id }) => `(${id})`),
      ].join(' '),
    );
    return `${decision.send.kind} ${decision.to.email}: ${about.join(', ')}`;
  });
}
