/**
 * Checker for each sentence of a patch notice. It knows the machines and the earlier mails, and uses no code or data of
 * the job. A sentence that it does not know counts as false.
 */
import type { OutgoingMail } from '../../../../src/core/engine/outbox.ts';
import { withLinePerClosure } from '../../../modules/patching/support/closed-findings.ts';
import { ADVISORIES, CVE, type Machine } from './machines.ts';

export interface MonthTruth {
  readonly machines: readonly Machine[];
  /** The tags of the CVEs that Pakiti checks for. */
  readonly checked: Map<string, string>;
  readonly stopped: Set<string>;
  readonly contact: string;
  /** By server id: the deadlines that its owner was given. Filled by the checker. */
  readonly deadlines: Map<string, number[]>;
}

/** The state of reading one mail. */
interface Reading extends MonthTruth {
  readonly now: number;
  readonly to: string;
  readonly text: string;
  /** The servers with a section, and those together with the ones whose requests are closed. */
  readonly asked: readonly Machine[];
  readonly mentioned: readonly Machine[];
  /** What the current sentence is about. */
  machine?: Machine | undefined;
  report?: Machine['reports'][number] | undefined;
  cve?: string;
  deadline?: number;
}

type Rule = readonly [RegExp, (reading: Reading, ...groups: string[]) => boolean | undefined];

const WEEK_MS = 7 * 86_400_000;
const SILENCE = 'missing reports';

/** Greetings, requests and statements of policy, which say nothing about a server. */
const NEUTRAL = [
  /^Hello\b.*,$/,
  /^(We are the|The) .*team\.?$/,
  /^We check the servers in our cloud for missing security updates\.$/,
  /^Please .* the steps below now\.$/,
  /^If (this is already fixed|its name or address has changed|their names or addresses have changed|in doubt),/,
  /^If it is not fixed( in time)?, our staff will review the case\.$/,
  /^Our policy is to inform your project's contact person/,
  /^Log in to the server and run:$/,
  /^Check that the server is running and online, and that pakiti-client runs daily\.$/,
  /^(Questions\? |Is this mail genuine\? )/,
];

const RULES: readonly Rule[] = [
  [
    /^Update on our security notice for (\d+) of your servers$/,
    ({ mentioned }, count) => mentioned.length === Number(count),
  ],
  [
    /^([\w ]+: |)(\d+) (?:of your servers|servers? in your project) needs? (?:security updates|attention)(?:, the first)?(?: (?:by|since) (.+))?$/,
    (reading, prefix, count, day = '') =>
      reading.asked.length === Number(count) &&
      (prefix.startsWith('Overdue')
        ? ['deadline was']
        : ['steps below by', ...(prefix === 'Urgent: ' ? ['earlier problems was'] : [])]
      ).some((words) => reading.text.includes(`${words} ${day}`)) &&
      (prefix !== 'Reminder: ' || reading.asked.some(({ id }) => reading.deadlines.has(id))),
  ],
  [
    /^This is an update on the problems that we wrote to you about; it needs no answer\.$/,
    ({ asked }) => asked.length === 0,
  ],
  [
    /^(One|\d+) servers?(?: in your project alpha)? needs? attention\.$/,
    ({ asked }, count) => asked.length === (Number(count) || 1),
  ],
  [
    /^We have already written to (?:its owner|their owners)\.$/,
    ({ asked, deadlines }) => asked.every(({ id }) => deadlines.has(id)),
  ],
  [
    /^This is urgent because of (\S+) on (.+?)(?:, with a deadline of .+)?\.$/,
    ({ asked, checked }, cve, names) =>
      checked.get(cve) === 'EGI-Critical' &&
      names
        .split(/, | and /)
        .every((name) =>
          asked.some((one) => one.name === name && one.reports.some(({ holes }) => holes.has(cve))),
        ),
  ],
  [
    /^Please .* the steps below by (.+)\.$/,
    (reading, time) => {
      reading.deadline = Date.parse(time);
      return reading.deadline > reading.now;
    },
  ],
  [
    /^The (?:first )?deadline (?:for earlier problems )?was (.+)\.$/,
    // The owner was asked to act by then, or sooner.
    ({ asked, deadlines, now }, time) =>
      Date.parse(time) <= now &&
      asked.some(({ id }) => deadlines.get(id)?.some((given) => given <= Date.parse(time))),
  ],
  [
    /^(?:This server has|They have) a later deadline: (.+)\.$/,
    (reading, time) => {
      noteDeadline(reading, Date.parse(time));
      return Date.parse(time) > (reading.deadline ?? reading.now);
    },
  ],
  [
    /^Server (\S+) \(([\d.]+)\)$/,
    (reading, name, address) => {
      reading.machine = reading.machines.find((one) => one.name === name);
      noteDeadline(reading, reading.deadline ?? reading.now);
      return reading.machine?.address === address;
    },
  ],
  [
    /^ID ([^,]+)(?:, owner (.+))?$/,
    ({ machine, to }, id, owner = to) => machine?.id === id && machine.owner === owner,
  ],
  [
    /^(?:Its|Their) last check on (.+) shows:$/,
    (reading, day) => {
      reading.report = lastReportFromAnAddress(reading.machine, day);
      return reading.report !== undefined;
    },
  ],
  [
    /^Our check of .+ shows:$/,
    (reading) => {
      reading.report = reading.machine?.reports.at(-1);
      return reading.report !== undefined;
    },
  ],
  [
    /^We have had no package reports under the last known names and addresses of these servers since (.+), so we cannot tell whether they are up to date\.$/,
    ({ machine, now }, day) => now - (lastReportFromAnAddress(machine, day)?.at.getTime() ?? now) >= WEEK_MS,
  ],
  [
    /^- (.+) has a (critical|serious) vulnerability \((.+)\)\.$/,
    (reading, name, severity, cve) => {
      reading.cve = cve;
      return (
        reading.report?.holes.has(cve) &&
        [ADVISORIES[cve]?.package, 'Installed software'].includes(name) &&
        reading.checked.get(cve)?.endsWith(severity === 'critical' ? 'Critical' : 'High')
      );
    },
  ],
  [
    /^Version (.+) fixes it\.$/,
    ({ cve = '' }, version) => ADVISORIES[cve]?.fixed.replace(/^0:/, '') === version,
  ],
  [/^Details: (.+)$/, ({ cve }, url) => url === `https://advisories.example.org/${cve}`],
  [
    /^We have had no package report under the name (\S+) and its last known address since (.+), so we cannot tell whether it is up to date\.$/,
    ({ machine, now }, hostname, day) => {
      const report = lastReportFromAnAddress(machine, day);
      return report?.hostname === hostname && now - report.at.getTime() >= WEEK_MS;
    },
  ],
  [/^Install updates\.$/, ({ report }) => report?.holes.has(CVE.kernel) === false],
  [
    /^(?:Install updates, then reboot\.|Reboot even if there was nothing to install:|sudo reboot)$/,
    ({ report }) => report?.holes.has(CVE.kernel),
  ],
  [/^sudo (apt|dnf) /, ({ machine }, tool) => machine?.system === (tool === 'apt' ? 'debian' : 'rocky')],
  // Stricter than the words: in this month, only a server that is really patched may count as no longer listed.
  [
    /^- (\S+), (.+): (?:fixed, thank you|no longer listed by our checks)\.$/,
    closedIf((machine, id) => (id === SILENCE ? machine.isReporting : !machine.holes.has(id))),
  ],
  [
    /^- (\S+), (.+): no longer requested, but perhaps not fixed\.$/,
    closedIf((machine, id, { checked, stopped }) =>
      id === SILENCE ? stopped.has(machine.id) : !checked.has(id),
    ),
  ],
  [
    /^You are receiving this mail because you are the contact person of the project\.$/,
    ({ to, contact }) => to === contact,
  ],
  [
    /^You are receiving this mail because you created (this server|these servers)\.$/,
    ({ mentioned, to }, what) =>
      mentioned.every(({ owner }) => owner === to) && (mentioned.length === 1) === (what === 'this server'),
  ],
];

/** The factual statements of the subject and the text, each with its verdict. */
export function checkMail(
  { to: [to = ''], subject, text: grouped }: Pick<OutgoingMail, 'to' | 'subject' | 'text'>,
  truth: MonthTruth,
  now: Date,
): { sentence: string; isTrue: boolean }[] {
  const text = withSectionPerServer(withLinePerClosure(grouped), truth);
  const asked = truth.machines.filter(({ name }) => text.includes(`\nServer ${name} (`));
  const mentioned = truth.machines.filter((one) => asked.includes(one) || text.includes(`\n- ${one.name}, `));
  const reading: Reading = { ...truth, now: now.getTime(), to, text, asked, mentioned };
  return [subject, ...text.split(/\n|(?<=\.) (?=[A-Z\d])/)]
    .map((sentence) => sentence.trim())
    .filter((sentence) => sentence !== '' && !NEUTRAL.some((pattern) => pattern.test(sentence)))
    .map((sentence) => {
      const [pattern, holds] = RULES.find(([each]) => each.test(sentence)) ?? [];
      return { sentence, isTrue: holds?.(reading, ...(pattern?.exec(sentence)?.slice(1) ?? [])) === true };
    });
}

/** What a mail says about a group must be true of each of its servers. A group with a wrong count stays, and so is false. */
function withSectionPerServer(text: string, { machines }: MonthTruth): string {
  const group = /\n(\d+) servers have the same problem\n(.*?)\n\n {2}The servers are:((?:\n {2}- [^\n]+)+)/gs;
  return text.replaceAll(group, (whole, count: string, said: string, list: string) => {
    const members = [...list.matchAll(/- (\S+) (\([\d.]+\))(.*)/g)];
    const sections = members.map(([, name, address, owner]) => {
      const id = machines.find((one) => one.name === name)?.id;
      return `\nServer ${name} ${address}\n  ID ${id}${owner}\n${said}`;
    });
    return members.length === Number(count) ? sections.join('\n') : whole;
  });
}

function closedIf(holds: (machine: Machine, id: string, truth: MonthTruth) => boolean): Rule[1] {
  return (reading, name, ids) => {
    const machine = reading.machines.find((one) => one.name === name);
    return (
      machine &&
      reading.deadlines.has(machine.id) &&
      ids.split(', ').every((id) => holds(machine, id, reading))
    );
  };
}

function noteDeadline({ machine, to, deadlines }: Reading, deadline: number): void {
  if (machine?.owner === to) deadlines.set(machine.id, [...(deadlines.get(machine.id) ?? []), deadline]);
}

/** The report of that day, if no later one has the same name and address. */
function lastReportFromAnAddress(machine: Machine | undefined, day: string): Reading['report'] {
  const dayOf = (at: Date) => at.toUTCString().slice(0, 16).replace(/, 0?/, ' ');
  const report = machine?.reports.find(({ at }) => dayOf(at) === day);
  const last = machine?.reports.findLast(
    ({ hostname, address }) => hostname === report?.hostname && address === report.address,
  );
  return report === last ? report : undefined;
}
