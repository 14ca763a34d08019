/** An installation for stored samples: every job that ships, on one Redis and state directory, in virtual time. */
import { join } from 'node:path';
import type { Clients } from '../../src/context.ts';
import type { CronJob } from '../../src/core/engine/cron.ts';
import type { EngineOptions } from '../../src/core/engine/engine.ts';
import type { OutgoingMail } from '../../src/core/engine/outbox.ts';
import type { Registry } from '../../src/core/engine/registry.ts';
import { openVirtualEngine, type VirtualEngine } from '../../src/core/engine/virtual-engine.ts';
import { handbackIn } from '../../src/core/installation/handback.ts';
import { alertMail } from '../../src/core/mail/alert-mail.ts';
import { decisionMail, questionMail } from '../../src/core/mail/decision-mail.ts';
import { REFUSALS } from '../../src/core/mail/refusals.ts';
import { restoreYamlJob } from '../../src/core/yaml-jobs/yaml-job.ts';
import type { World } from '../../src/simulation/cloud/world.ts';
import { clientsOver } from '../support/clients.ts';
import type { TestBed } from '../support/engine.ts';

export const PREFIX = '{nightshift}';
export const OPERATORS = ['ops@example.org'];
const ZONE = 'UTC';

/** What an installation acts upon. */
export interface Site {
  /** The simulated cloud, by whose time all else lives. */
  readonly world: World;
  readonly clients: (job: string, hold: Hold) => Pick<Clients, 'cloud' | 'host'> & Partial<Clients>;
  /** Hands a mail to a relay; throws as a relay refuses. */
  readonly deliver: (mail: OutgoingMail) => void;
  readonly schedules: readonly CronJob[];
}

export interface Installation extends VirtualEngine<Clients> {
  /** What has left since it was opened, in order. */
  readonly mails: readonly OutgoingMail[];
}

type Shared = Omit<EngineOptions<Clients>, 'clock' | 'timings'>;

/** What every process of the installation is opened with. */
export function optionsOf(
  testBed: TestBed,
  site: Site,
  { jobs, mails, hold }: { jobs: Registry<Clients>; mails: OutgoingMail[]; hold: Hold },
): Shared {
  return {
    redis: { ...testBed.redis, close: () => Promise.resolve() },
    prefix: PREFIX,
    stateDir: testBed.stateDir,
    jobs,
    revive: restoreYamlJob,
    clientsFor: async ({ job, id }) => {
      const handback = handbackIn(join(testBed.stateDir, 'handback'), id);
      return clientsOver({
        operators: OPERATORS,
        zone: ZONE,
        handback: {
          write: (...args) => hold(handback.write(...args)),
          read: (...args) => hold(handback.read(...args)),
          clear: (...args) => hold(handback.clear(...args)),
        },
        ...site.clients(job, hold),
      });
    },
    deliver: async (mail) => {
      site.deliver(mail);
      mails.push(mail);
    },
    log: { info() {}, warn() {}, error() {} },
    mailHost: 'nightshift.test',
    refusals: REFUSALS,
    askOperators: (run, step, evidence) => decisionMail({ operators: OPERATORS, run, step, evidence }),
    askApproval: (run, key, question) => questionMail({ operators: OPERATORS, run, key, ...question }),
    alertMail: (alert) => alertMail(alert, { operators: OPERATORS, zone: ZONE }),
    schedules: site.schedules,
  };
}

/** Told of work that takes real time, during which the clock has to stand still. */
export type Hold = <T>(work: Promise<T>) => Promise<T>;

/** Goes on from the time at which the site's cloud is. */
export async function openInstallation(
  testBed: TestBed,
  site: Site,
  jobs: Registry<Clients>,
): Promise<Installation> {
  const mails: OutgoingMail[] = [];
  const hold: Hold = (work) => {
    virtual.clock.standStill(work);
    return work;
  };
  const virtual: VirtualEngine<Clients> = await openVirtualEngine<Clients>(
    {
      ...optionsOf(testBed, site, { jobs, mails, hold }),
      // The owners that a sample tells of are dead. Without this each would have a minute to say that it lives.
      around: (call) => (name, args, blob) =>
        call(name, 'patienceMs' in args ? { ...args, patienceMs: 0 } : args, blob),
    },
    { startAt: site.world.now, beside: site.world },
  );
  return { ...virtual, mails };
}
