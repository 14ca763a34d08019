/** A site whose servers are checked for patches: a cloud, a feed written by tests, and a date chosen by tests. */
import { join } from 'node:path';
import type { z } from 'zod';
import patchCompliance from '../../../../jobs/patch-compliance.ts';
import type { Clients } from '../../../../src/context.ts';
import type { EngineOptions } from '../../../../src/core/engine/engine.ts';
import type { Job, Json } from '../../../../src/core/engine/job.ts';
import type { Deliver, OutgoingMail } from '../../../../src/core/engine/outbox.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { REFUSALS } from '../../../../src/core/mail/refusals.ts';
import type { PatchFeed, Poll, ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { hypervisor } from '../../../support/builders.ts';
import { clientsOver } from '../../../support/clients.ts';
import type { DeathPoint, TestBed, TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { FIRST_POLL, poll, servers } from './polls.ts';

const JOBS: Readonly<Record<string, Job<z.ZodType, Clients>>> = { 'patch-compliance': patchCompliance };
const OPERATORS = 'ops@example.org';

/** What processes of one installation share. */
export class PatchedSite {
  readonly cloud: FakeCloud;
  readonly place: string;
  now: Date = FIRST_POLL;
  /** What the feed answers next; an error is thrown. */
  feed: readonly ReportedHost[] | Error = [];
  /** A real feed, which is polled instead. */
  source: PatchFeed | undefined;
  more: Partial<Poll> = {};
  armed: Clients['armed'] = true;
  /** The site has no other. */
  feedName = 'pakiti';
  zone: string | undefined;
  patchWithin: Clients['patchWithin'];
  /** The options in the site's configuration. */
  configured: Record<string, Json> = {};
  polls = 0;
  vulnerabilities: NonNullable<Clients['vulnerabilities']> = {};

  constructor(place: string, ...names: readonly string[]) {
    this.place = place;
    this.cloud = new FakeCloud([hypervisor('hv1')], servers(...names));
    this.cloud.users.set('alice', 'alice@alpha.example');
    this.cloud.users.set('bob', 'bob@beta.example');
  }

  /** Gives a server to somebody. */
  give(server: string, userId: string, projectId = 'alpha'): void {
    Object.assign(this.cloud.servers.get(server)!, { userId, projectId });
  }

  process(
    testBed: TestBed,
    {
      deathAt,
      leaseMs,
      takeoverMs = leaseMs ?? 6000,
      deliver,
      around,
      speed = 1,
      jobs,
      whyDisarmed,
    }: Living = {},
  ): Promise<TestEngine<Clients>> {
    const clients = clientsOver({
      cloud: this.cloud,
      host: (name) => this.cloud.host(name),
      feed: (name) => {
        if (name !== this.feedName) throw new Error(`there is no feed ${name}`);
        if (this.source !== undefined) return this.source;
        return {
          name,
          poll: () => {
            this.polls += 1;
            if (this.feed instanceof Error) return Promise.reject(this.feed);
            return Promise.resolve(poll(this.now, this.feed, { feed: name, ...this.more }));
          },
        };
      },
    });
    return testBed.engine<Clients>(
      { ...JOBS, ...jobs },
      {
        whyDisarmed,
        clientsFor: () =>
          Promise.resolve({
            ...clients,
            zone: this.zone ?? clients.zone,
            armed: this.armed,
            patchWithin: this.patchWithin,
            optionsOf: () => this.configured,
            vulnerabilities: this.vulnerabilities,
          }),
        prefix: `{${this.place}}`,
        mailHost: this.place,
        stateDir: join(testBed.stateDir, this.place),
        refusals: REFUSALS,
        clock: { now: () => this.now, realMs: (ms) => ms / speed },
        takeoverMs,
        timings: { ...(leaseMs && { leaseMs }), renewMs: takeoverMs / 5, reconcileMs: 1000, graceMs: 30_000 },
        ...(deathAt && { deathAt }),
        ...(deliver && { deliver }),
        ...(around && { around }),
      },
    );
  }
}

interface Living {
  readonly whyDisarmed?: () => string;
  /** Besides `patch-compliance`. */
  readonly jobs?: typeof JOBS;
  readonly deathAt?: (point: DeathPoint) => boolean;
  readonly takeoverMs?: number;
  /** For a process that is really killed. */
  readonly leaseMs?: number;
  readonly deliver?: Deliver;
  readonly around?: EngineOptions<Clients>['around'];
  /** How many times shorter the pauses between retries are. */
  readonly speed?: number;
}

export interface Asked {
  readonly options?: Record<string, Json>;
  readonly acting?: boolean;
  readonly trigger?: RunRecord['trigger'];
  readonly id?: string;
}

/** Works a run to its end, and sends the mails that it posted. */
export async function look(
  { engine }: TestEngine<Clients>,
  { options = {}, acting = true, trigger = { kind: 'cron' }, id }: Asked = {},
): Promise<RunRecord> {
  const run = await engine.create({
    job: 'patch-compliance',
    options: { feed: 'pakiti', policy: { timezone: 'Europe/London' }, ...options },
    trigger,
    acting,
    ...(id === undefined ? {} : { id }),
  });
  await engine.workRunTree(run);
  await engine.sendMails();
  return (await engine.runs.get(run))!;
}

/** `alice@alpha.example: 1 of your servers …` of those that owners and contacts got, and those of operators apart. */
export function mailsAt(testBed: TestBed, place: string) {
  const all = testBed.sent.filter(({ messageId }) => messageId.endsWith(`@${place}>`));
  const isReport = ({ to }: OutgoingMail) => to.includes(OPERATORS);
  return { owners: all.filter((mail) => !isReport(mail)), reports: all.filter(isReport) };
}

export function saidTo(mails: readonly OutgoingMail[]): string[] {
  return mails.map(({ to, subject }) => `${to.join(', ')}: ${subject}`).toSorted();
}

/** Every row of a table, whatever it is. */
export async function rowsOf({ engine }: TestEngine<Clients>, table: string): Promise<Record<string, Json>> {
  return Object.fromEntries(await engine.control.rows<Json>(table));
}

/** The item of a run's report that has this code. */
export function itemIn({ report }: RunRecord, code: string) {
  return report?.sections?.flatMap(({ items = [] }) => items).find((item) => item.code === code);
}
