/** A simulated cloud and what is beside it for stored samples: a feed of findings, a mailbox of bounces, and a relay. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Window } from '../../src/common/time/window.ts';
import type { CronJob } from '../../src/core/engine/cron.ts';
import type { Host } from '../../src/core/hosts/host.ts';
import type { MailboxCursor, MailboxPage } from '../../src/core/mail/mailbox.ts';
import { openStackCloud } from '../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../src/modules/openstack/api/settings/settings.ts';
import type { LoggedEvent } from '../../src/simulation/cloud/log.ts';
import { openSimulator } from '../../src/simulation/cloud/simulator.ts';
import type { Aggregate } from '../../src/simulation/cloud/state.ts';
import { host, poll } from '../modules/patching/support/polls.ts';
import { wordsSent } from '../support/detached-requests.ts';
import type { Site } from './installation.ts';
import { dumpObject, loadObject } from './sample.ts';

const START = Date.UTC(2026, 10, 23, 12);
const NIGHTLY: Window = {
  open: '22:00',
  startBy: '23:45',
  backBy: '00:45',
  days: ['mon', 'tue', 'wed', 'thu', 'fri'],
  except: [],
};

/** One of four mails that comes back is one too many. */
export const PATCHES = { feed: 'pakiti', stopAt: { mails: 4 } };
const DAILY = { zone: 'Europe/London', overlap: 'skip', acting: true } as const;
export const SCHEDULES: readonly CronJob[] = [
  { job: 'patch-compliance', cron: '0 9 * * mon-fri', options: PATCHES, catchUp: 'none', ...DAILY },
  { job: 'read-bounces', cron: '0 10 * * *', options: {}, catchUp: 'none', ...DAILY },
  { job: 'audit-cloud', cron: '35 22 * * *', options: {}, catchUp: 'last', ...DAILY, overlap: 'queue' },
];
/** Hypervisors that await no kernel. */
const EDGE: Aggregate = {
  number: 9,
  uuid: '7d0e3b0c-6a53-4c5f-8f53-0f6a8a3d1c09',
  name: 'edge',
  zone: null,
  hosts: ['hv04', 'hv05'],
  createdAt: START,
};
const OURS = { address: 'nightshift@site.example', host: 'nightshift.test' };
/** Whom the relay refuses. */
const UNKNOWN = 'carol@gamma.example';
const BOUNCED = [bounce('bob', 'beta.example'), bounce('heidi', 'theta.example')];
/** By the name of a server. */
const FINDINGS: Record<string, string[]> = {
  'cache-7': ['CVE-2026-1001', 'CVE-2026-1002'],
  'notebook-19': ['CVE-2026-1001'],
  'notebook-8': ['CVE-2026-1001'],
  'batch-13': ['CVE-2026-1004'],
  'db-12': ['CVE-2026-1003'],
};
const NIGHT_JOBS = new Set(['defragment-hypervisors', 'reboot-hypervisors', 'reboot-hypervisor']);

export interface CloudSite extends Site {
  /** Commands of the site's own that were run on its machines, in order. */
  readonly acts: string[];
  /** All that has happened in the cloud, also before it was kept. */
  readonly log: readonly LoggedEvent[];
  /** This command never answers. */
  silent: string | undefined;
  /** How many reports are in the mailbox of bounces. */
  bounces: number;
  /** No mail leaves. */
  isRelayAway: boolean;
  /** What the feed reports, by the name of a server. */
  findings: Record<string, string[]>;
  /** The whole of it, as `openCloudSite` takes it. */
  keep(): string;
  close(): Promise<void>;
}

/** Beside the state of the cloud. */
interface Kept {
  readonly acts: string[];
  readonly findings: Record<string, string[]>;
  readonly bounces: number;
  readonly before: readonly LoggedEvent[];
}

/** A new site, or the one that `kept` describes. */
export async function openCloudSite(kept?: string): Promise<CloudSite> {
  const dir = mkdtempSync(join(tmpdir(), 'ns-stored-'));
  const keepIn = join(dir, 'simulator.json');
  const known: Partial<Kept> = kept === undefined ? {} : loadObject(kept);
  const { acts = [], findings = { ...FINDINGS }, bounces = 1, before = [], ...state } = known;
  if (kept !== undefined) writeFileSync(keepIn, JSON.stringify({ state }));
  // Its time goes on by those who wait for it, and not by itself.
  const clock = { now: () => START };
  const simulator = await openSimulator({ seed: 7, hypervisors: 12, servers: 30, clock, keepIn });
  const { world, inProcess } = simulator;
  clock.now = () => world.now;
  if (kept === undefined) Object.assign(world.state, { aggregates: [...world.state.aggregates, EDGE] });
  const env = { ...simulator.env, OS_AUTH_URL: inProcess.authUrl };
  const settings = { ...readOpenStackSettings({ env, cwd: dir, home: dir }), timing: { retryForMs: 0 } };
  const cloud = openStackCloud(settings, (asked) => inProcess.exchange(asked));

  const site: CloudSite = {
    world,
    acts,
    silent: undefined,
    bounces,
    isRelayAway: false,
    findings,
    schedules: SCHEDULES,
    clients: (job) => ({
      cloud,
      host: (name) => ownCommands(name, inProcess.host(name)),
      feed: (name) => ({ name, poll: async () => poll(new Date(world.now), reported(site)) }),
      mailbox: () => ({
        read: async (after) => pageOf(BOUNCED.slice(0, site.bounces), after),
        watch: () => Promise.reject(new Error('nobody watches it')),
      }),
      bounces: OURS,
      ...(NIGHT_JOBS.has(job) && { window: { name: 'nightly', times: NIGHTLY, zone: 'UTC' } }),
    }),
    deliver({ to }) {
      if (site.isRelayAway)
        throw Object.assign(new Error('the relay is away'), { retryable: true, forAll: true });
      if (!to.includes(UNKNOWN)) return;
      throw Object.assign(new Error('550 5.1.1 no such user'), {
        refused: [{ address: UNKNOWN, reply: '550 5.1.1 no such user' }],
      });
    },
    get log() {
      return [...before, ...world.log];
    },
    keep: () => dumpObject({ acts, findings, bounces: site.bounces, before: site.log, ...world.state }),
    async close() {
      await simulator.close();
      rmSync(dir, { recursive: true, force: true });
    },
  };
  /** As a hypervisor's own shell, with two commands of the site beside it. */
  function ownCommands(name: string, shell: Host): Host {
    return {
      async run(argv, options) {
        const [program = ''] = argv;
        const isOwn = (word: string): boolean => word === 'restart-agents' || word === 'rotate-keys';
        if (!wordsSent(argv, options).some(isOwn)) return shell.run(argv, options);
        // The samples were stored with hosts that run these commands only over the connection.
        if (!isOwn(program)) return { exit: 0, stdout: 'nightshift unable it has no flock\n', stderr: '' };
        acts.push(`${program} ${name}`);
        if (site.silent === program) await new Promise(() => {});
        return { exit: 0, stdout: '', stderr: '' };
      },
    };
  }
  return site;
}

function reported({ findings }: CloudSite) {
  return Object.entries(findings).map(([name, ids]) => host(name, ids));
}

async function pageOf(mails: readonly string[], after: MailboxCursor | undefined): Promise<MailboxPage> {
  const from = after?.uid ?? 0;
  const raws = mails.slice(from, from + 1);
  return {
    mails: raws.map((raw, i) => ({
      uid: from + i + 1,
      receivedAt: new Date(START),
      raw: Buffer.from(raw),
      isCut: false,
    })),
    cursor: { uidValidity: '1', uid: from + raws.length },
    more: mails.length > from + raws.length,
    renumbered: false,
  };
}

/** A report on a mail of ours to somebody whom another server does not know. */
function bounce(name: string, host: string): string {
  const to = OURS.address.replace('@', `+b=${name}=${host}@`);
  return `Delivered-To: ${to}
Date: ${new Date(START).toUTCString()}
Content-Type: multipart/report; report-type=delivery-status; boundary=b

--b
Content-Type: message/delivery-status

Reporting-MTA: dns; x

Final-Recipient: rfc822; ${name}@${host}
Action: failed
Status: 5.1.1

--b--
`;
}
