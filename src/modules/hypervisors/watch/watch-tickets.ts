/**
 * Tells webhooks and chats when a host has failed, and when it is back. It compares what they have heard with the state of
 * the host, so it does not matter which run or person has brought the host back.
 */

import { rootJobOf } from '../../../common/run-names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { isMailRecipient, recipientsOf } from '../../../core/channels/notification-routing.ts';
import type { Config } from '../../../core/config/read-config.ts';
import type { Mail } from '../../../core/engine/job.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { operatorMail } from '../../../core/reports/operator-mail.ts';
import { unlessCloudIsAway } from '../machine/probes/steps/probe-machines.ts';
import { HOST_TICKETS, type HostTicket } from '../tables/host-tickets.ts';
import { REBOOTS } from '../tables/reboots.ts';
import { REPAIR_CHECKS } from '../tables/repair-checks.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';
import { type FaultRecords, findHostFault, type HostFault, isBack } from './failed-hosts.ts';
import type { Due, Watch } from './watch-loop.ts';

export function ticketWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  const hasChannels =
    config.operators.webhook !== undefined ||
    Object.values(config.notifications).some(({ mail }) => mail === undefined);

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    if (!hasChannels) return;
    const { control } = engine();
    const tickets = await control.rows(HOST_TICKETS);
    const records = await control.rows(REBOOTS);
    const checks = await control.rows(REPAIR_CHECKS);
    const machines = await control.rows(WATCHED_MACHINES);
    const factsOf = (host: string): FaultRecords => ({
      record: records.get(host),
      check: checks.get(host),
      machine: machines.get(host),
    });

    for (const host of new Set([...records.keys(), ...machines.keys()])) {
      const fault = tickets.has(host) ? undefined : findHostFault(factsOf(host), now);
      if (!fault?.isAlarming) continue;
      const ticket = { openedAt: now, run: fault.run };
      yield { kind: 'open-ticket', host, ticket, mail: ticketMail(config, host, ticket, fault) };
    }

    for (const [host, ticket] of tickets) {
      const facts = factsOf(host);
      if (findHostFault(facts, now) !== undefined) continue;
      const { cloud } = clientsOf(rootJobOf(ticket.run));
      const isController = facts.machine?.boot?.kind === 'controller';
      const services = isController ? undefined : await unlessCloudIsAway(() => cloud.serviceStates([host]));
      if (isBack(facts, services?.get(host), now))
        yield { kind: 'close-ticket', host, ticket, mail: ticketMail(config, host, ticket) };
    }
  }

  return { what: 'tell webhooks and chats about failed hosts', everyMs: MINUTE_MS, findDue };
}

/** Without a `fault`, it is the recovery. Mail addresses get neither, because they have the alarm and its end. */
function ticketMail(
  config: Config,
  host: string,
  { openedAt, run }: HostTicket,
  fault?: HostFault,
): (Mail & { readonly id: string }) | undefined {
  const event = fault === undefined ? 'recovery' : 'failure';
  const cause = { event, job: rootJobOf(run), about: { host, key: `host:${host}`, run } };
  const operators = recipientsOf(config, cause).filter((recipient) => !isMailRecipient(recipient));
  if (operators.length === 0) return undefined;
  const subject = `${host} ${STATES[fault?.kind ?? 'back']}`;
  const headline = fault?.kind === 'failed' ? `${subject}. ${asSentence(fault.why)}` : `${subject}.`;
  const site = { operators, zone: config.timezone, consoleUrl: config.http.publicUrl, runId: run };
  return {
    ...operatorMail(site, subject, { headline, sections: [] }),
    id: `${event}.${host}.${openedAt}`,
    cause,
  };
}

const STATES = {
  failed: 'has failed',
  silent: 'has stopped answering',
  down: 'has crashed',
  back: 'is back in service',
} as const;
