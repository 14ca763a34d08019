/** Puts missing signs of life into words: for a breaker, a report, and the mails about the start and the end of a suspicion. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { KOLLA_CONTAINER, LIST_TUNNELS } from '../../machine/probes/open-vswitch.ts';
import { describeStop } from '../../names/breakers.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { Sign } from '../../tables/signs-of-life.ts';
import type { Suspect } from '../../tables/watched-servers.ts';
import { MAX_NAMED } from '../lost-servers/describe-losses.ts';

const MAX_LISTED = 20;

interface SignInWords {
  /** Completes a sentence about the server. */
  readonly finding: string;
  /** The same as an event, which stays true if the server is restarted. */
  readonly event: string;
  readonly observation: string;
  readonly label: string;
  readonly command: (id: string) => string;
}

const CONSOLE_LOG = {
  label: 'To read its console log, run',
  command: (id: string) => `openstack console log show ${id}`,
};

const WORDS: Readonly<Record<Sign, SignInWords>> = {
  packets: {
    finding: 'seems not to have booted',
    event: 'sent no packet',
    observation: 'It has sent no packet since its start. The cause may be a change that its owner has made.',
    ...CONSOLE_LOG,
  },
  heartbeat: {
    finding: 'seems to hang',
    event: 'lost its heartbeat',
    observation:
      'The guest has stopped reporting to the memory balloon. If it does hang, it needs a hard reboot.',
    ...CONSOLE_LOG,
  },
  ports: {
    finding: 'has a port that is down',
    event: 'lost a port',
    observation:
      "Its ports were ACTIVE before. Check the hypervisor's network agent before you restart anything.",
    label: 'To see its ports, run',
    command: (id) => `openstack port list --server ${id}`,
  },
  tunnels: {
    finding: 'seems to be cut off',
    event: 'was cut off',
    observation:
      "None of the hypervisor's tunnels is up. Check its network and its firewall, because a restart of the server will not help.",
    label: `To see the tunnels, run this on the hypervisor (with Kolla, in ${KOLLA_CONTAINER})`,
    command: () => `sudo ${LIST_TUNNELS.join(' ')}`,
  },
};

function describeSuspect(
  { name, work, hypervisor, suspicion }: Suspect,
  as: 'finding' | 'event' = 'finding',
): string {
  const after = work === 'moved' ? 'its migration to' : 'its restart on';
  return `${name} ${WORDS[suspicion.missing[0]!][as]} after ${after} ${hypervisor}`;
}

function nameServers(suspects: readonly Suspect[]): string {
  return suspects.length > MAX_NAMED
    ? formatCount(suspects.length, 'server')
    : formatList(suspects.map(({ name }) => name));
}

function nameHosts(suspects: readonly Suspect[]): string {
  return formatList([...new Set(suspects.map(({ hypervisor }) => hypervisor))], MAX_NAMED);
}

export function describeSuspects(suspects: readonly Suspect[]): string {
  if (suspects.length === 1) return describeSuspect(suspects[0]!);
  return `${nameServers(suspects)} are missing signs of life on ${nameHosts(suspects)}`;
}

/** The reason of a stop, which may outlast the suspicion. */
export function describeLostSigns(suspects: readonly Suspect[]): string {
  if (suspects.length === 1) return describeSuspect(suspects[0]!, 'event');
  return `${nameServers(suspects)} lost signs of life on ${nameHosts(suspects)}`;
}

/** The line in a report on the suspects that have stopped nothing. */
export function describeDoubts(doubts: readonly Suspect[]): string {
  if (doubts.length === 0) return '';
  return `${nameDoubts(doubts)} That is too little to blame the update, so nothing is stopped for it.`;
}

export function nameDoubts(doubts: readonly Suspect[]): string {
  const ports = doubts.filter(({ suspicion }) => suspicion.isPortUnconfirmed);
  const others = doubts.filter((doubt) => !ports.includes(doubt));
  const names = formatList(
    ports.map(({ name }) => name),
    MAX_NAMED,
  );
  return [
    others.length > 0 && `${describeSuspects(others)}.`,
    ports.length > 0 && `Neutron shows a port of ${names} as down, which may be out of date.`,
  ]
    .filter(Boolean)
    .join(' ');
}

export function suspectItem(suspect: Suspect) {
  const { id, hypervisor, suspicion } = suspect;
  // A guest that has not booted cannot have its other signs.
  const words = suspicion.missing.includes('packets')
    ? [WORDS.packets]
    : suspicion.missing.map((sign) => WORDS[sign]);
  return {
    code: 'signs-missing',
    facts: { server: id, hypervisor, signs: suspicion.missing },
    text: [`${describeSuspect(suspect)}.`, ...words.map(({ observation }) => observation)].join(' '),
    actions: words.map(({ label, command }) => ({ label, command: command(id) })),
  } satisfies ReportItem;
}

/** Explains each kind of finding once. The reader has already had the explanations for the suspects in `told`. */
export function suspectSection(suspects: readonly Suspect[], told: readonly Suspect[] = []): ReportSection {
  const items: ReportItem[] = suspects.slice(0, MAX_LISTED).map((suspect, i) => {
    const signs = suspect.suspicion.missing.join();
    const isExplained = [...told, ...suspects.slice(0, i)].some(
      ({ suspicion }) => suspicion.missing.join() === signs,
    );
    return { ...suspectItem(suspect), ...(isExplained && { text: `${describeSuspect(suspect)}.` }) };
  });
  const more = suspects.slice(MAX_LISTED).map(({ name }) => name);
  if (more.length > 0) items.push({ text: `The others are ${formatList(more, 100)}.` });
  return { key: 'suspected', title: 'Missing signs of life', state: NEEDS_ATTENTION, items };
}

export function suspicionMail(site: MailSite, suspects: readonly Suspect[], incidents?: ReportSection): Mail {
  const servers = nameServers(suspects);
  const subject = suspects.length === 1 ? describeSuspects(suspects) : `${servers} are missing signs of life`;
  // An incident has the commands for only its first suspect.
  const told = suspects.filter(({ id }) => incidents?.items?.some(({ facts }) => facts?.server === id));
  const others = suspects.filter((suspect) => !told.includes(suspect));
  return operatorMail(site, subject, {
    headline: `Action needed: check ${servers}, although Nova shows no fault. Nightshift will write again when it knows more.`,
    sections: [
      ...(incidents ? [incidents] : []),
      ...(others.length > 0 ? [suspectSection(others, told)] : []),
    ],
  });
}

/** `held` are the breakers that the former suspects keep open. */
export function endOfSuspicionMail(site: MailSite, ended: readonly Suspect[], held: readonly string[]): Mail {
  const are = ended.length === 1 ? 'is' : 'are';
  const haveReturned = ended.every(({ suspicion }) => suspicion.end === 'returned');
  const subject = `${nameServers(ended)} ${are} ${haveReturned ? 'showing signs of life again' : 'no longer suspected'}`;
  const voided = ended.filter(({ suspicion }) => suspicion.end === 'void');
  const sentences = [
    `${subject}.`,
    ...(haveReturned
      ? []
      : [
          `${nameServers(voided)} ${voided.length === 1 ? 'was' : 'were'} stopped, restarted, moved or deleted.`,
        ]),
    ...(held.length === 0 && ended.some(({ suspicion }) => !suspicion.isLone)
      ? ['This no longer holds any work back.']
      : []),
  ];
  const items = held.map((breaker) => ({
    text: asSentence(`${describeStop(breaker, 'still stopped')}, because the cause is unknown`),
    actions: [{ label: 'If it is safe to go on, run', command: resetCommand(breaker) }],
  }));
  return operatorMail(site, subject, {
    headline: sentences.join(' '),
    sections: [{ key: 'attention', title: 'What to do', state: NEEDS_ATTENTION, items }],
  });
}
