/** How the simulated people and the checker understand Nightshift's words. Nothing else in this suite reads sentences. */
import type { DeliveredMail } from './site/relay.ts';
import { PUBLIC_URL } from './site/settings.ts';
import { START } from './site/start.ts';

/** A check is blind once its pattern has stopped matching, so the kept stories must together match each of these. */
export const CLAIMS = {
  patchedCount:
    /(?:All |(?=\d+ of ))(\d+)(?: of \d+)? (?:hypervisors? |machines? )?(?:is|are) patched(?! against)/,
  patchedInNight: /\bPatched (?:All \d+|(\d+) of (\d+)).* See the night: \S+\/nights\/([\d-]{10})/,
  protectedCount: /(CVE-[\d-]+) (?:All )?(\d+)(?: of \d+)? (?:hypervisors?|machines?) (?:is|are) patched/g,
  patchedHost: /^\S+ is patched\./,
  ownersNotified: /owner has been notified/,
  shouldBeMet:
    /(?:in time for the deadline of|should be met; the next is|deadline of(?= \w{3} \d+ \w{3} should be met)) \w{3} (\d+ \w{3})/g,
  deadlinePassed: /deadline of \w{3} \d+ \w{3} has passed/,
  missedByMany: /deadline of \w{3} (\d+ \w{3}) (?:will be missed|has passed) for (\d+) /g,
  shouldBeDone: /should be done by \w{3} (\d+ \w{3})/g,
  hostOfServer: /(\S+) should be rebooted by \w{3} (\d+ \w{3})(?: \d{4})? (\d\d:\d\d)/,
  firstRestart: /restarted, starting on \w{3} (\d+ \w{3})/g,
  nextCampaign: /(?:From|next run starts on|No reboot is planned for) \w{3} (\d+ \w{3})/g,
  tonight: /should reboot (.+?)\./,
  lastNight: /Nightshift rebooted (no|\d+) hypervisors?\..* (No|\d+) servers? (?:was|were) shut down/,
  /** A morning mail whose subject is a warning or a reminder still ends with the page of its night. */
  nightReport: /\(night of |See the night: \S+\/nights\//,
  warning: /(?:will|may) miss |overdue/,
  deadlineInDanger: /will be missed|may be missed|(?:will|may) miss |at risk|overdue|has passed|was missed/i,
  allIsWell: /Nothing (?:else )?needs attention/,
  harm: /(?<!connection )(?:was|were|has been|have been) lost|servers? went down|(?<!has not )crashed/,
  missingSign:
    /may not be working|seems? to hang|not to have booted|port that is down|(?:missing|lost) signs of life/,
  /** A reminder names only the host. */
  lossOnHost: /because a server went down on it/,
  nextStep:
    /nightshift (?!show|why)\w+|openstack \w+|jobs\.[\w-]+\.|\b(?:Add|Raise|Remove|Set|Lift|Repair|Fix|Enable|Update|Move|Install|Run|Ask|Check (?:the|that|which)|Find|Give|Correct|Reboot|Contact|Finish|Refresh|Renew|Make sure|Agree with) |Return that capacity to service|See what it is waiting for|remove the cause|is already working on/,
};

/** No story should have these sentences, so a test looks for each in the source. */
export const ADMISSIONS = { leftFreeHost: /nothing is in the way now/ };

/** Not every piece of advice comes up in a kept story, so a test looks for each in the source. */
export const ADVICE = {
  liftHold: /\b(?:held|hold|pin|pinned)\b/,
  renew: /select a newer snapshot/,
  decide: /decide whether "(.+?)" took effect/,
  dismiss: /dismiss it in the web console/,
  installDriver: /lacks drivers .* Install them/,
  unreachable: /cannot be reached|did not respond over SSH|power it on/,
  rebootByHand: /Reboot this hypervisor by hand/,
  pauseMasakari: /keep the host in maintenance there/,
  finishInstallation: /dpkg --configure|initramfs|installation/,
  failedChecks: /failed its checks|too late for its checks/,
  endMaintenance: /nightshift undrain (\S+)/,
  enableHost: /Enable it in Nova/,
  otherChoices: /Other choices.*\s*nightshift why (\S+)/,
  otherWay: /Or enable it yourself\W.*/g,
  addRule: /`patchWithin: 14d` to the configuration/,
  changeSettings: /Set these keys and reload/,
  addCapacity: /\b[Aa]dd (?:a hypervisor|or free|that capacity)|\badds? \d[\d,.]* [GT]iB/,
};

/** Mails wrap their lines anywhere. */
export function flatText({ subject, text }: DeliveredMail): string {
  return `${subject} ${text}`.replaceAll(/\s+/g, ' ');
}

export function isNightReport(mail: DeliveredMail): boolean {
  return CLAIMS.nightReport.test(flatText(mail));
}

export function mentions(text: string, name: string): boolean {
  return new RegExp(`(?<![\\w-])${name}(?![\\w-])`).test(text);
}

/** What a mail tells an owner about one server. */
export interface News {
  readonly at: number;
  readonly server: string;
  readonly kind: (typeof HEADINGS)[number][0] | 'other';
  /** The times in its heading and its fallback, such as the first and the last moment of a restart. */
  readonly times: readonly number[];
  /** The restart is only called possible. */
  readonly isPossible?: boolean;
  readonly blamesOurWork?: boolean;
}

const HEADINGS = [
  ['restart', /^(?:Possible r|R)estart (?:on|postponed until)/],
  ['question', /^Please tell us/],
  ['withdrawn', /^Restart (?:postponed|called off)|^Moved, and no restart/],
  ['outage', /^(?:Off|Possibly off|Please shut down yourself: off) from/],
  ['spared', /^(?:Moved, and no longer affected|Maintenance called off|Maintenance over)/],
  ['running', /^(?:Running|Started) again|^Started, but seems not to have booted/],
  ['down', /^(?:Still down|Not running|Down for)/],
  ['silent', /^We cannot reach its machine/],
  ['reachable', /^We can reach its machine again/],
  ['harmed', /^(?:Failed after|Went down with)/],
] as const;

/** The names of all patterns for what Nightshift claims, or tells owners. */
export const PATTERN_NAMES = [...Object.keys(CLAIMS), ...HEADINGS.map(([kind]) => kind)];

/** The names of the patterns that match what operators and owners have read. */
export function matchingPatterns(texts: readonly string[], news: readonly News[]): string[] {
  const claims = Object.entries(CLAIMS).filter(([, pattern]) =>
    texts.some((text) => text.search(pattern) >= 0),
  );
  return [...claims.map(([name]) => name), ...news.map(({ kind }) => kind)];
}

/** A mail has a paragraph for each kind of news: a heading, and an indented line for each server. */
export function readNews({ at, text }: DeliveredMail): News[] {
  return text.split(/\n(?=\S)(?<=\n\n)/).flatMap((paragraph) => {
    const heading = paragraph.split(/\n {2}/)[0]!.replaceAll('\n', ' ');
    const servers = [...paragraph.matchAll(/^ {2}(vm-\d+) \(/gm)];
    return servers.map(([, server = '']) => ({ at, server, ...readHeading(heading, paragraph) }));
  });
}

/** An owner's page has a card for each server, with the same headings as her mails. */
export function readPage(html: string, at: number): News[] {
  return (html.match(/<section.+?<\/section>/gs) ?? []).flatMap((card) =>
    [...card.matchAll(/<h3>(.+?)<\/h3>(.*?)(?=<h3>|$)/gs)].flatMap(([, heading = '', text = '']) =>
      [...new Set(card.match(/vm-\d+/g))].map((server) => ({ at, server, ...readHeading(heading, text) })),
    ),
  );
}

function readHeading(heading: string, text: string): Omit<News, 'at' | 'server'> {
  const kind = HEADINGS.find(([, pattern]) => pattern.test(heading))?.[0] ?? 'other';
  const fallback = /If that night is not possible[^.]+/.exec(text.replaceAll(/\s+/g, ' '))?.[0] ?? '';
  const times = `${heading} ${fallback}`.match(/\d+ \w{3} \d{4} \d\d:\d\d/g) ?? [];
  const isPossible = heading.startsWith('Possible');
  const blamesOurWork = heading.includes('after our maintenance');
  return { kind, isPossible, blamesOurWork, times: times.map((time) => Date.parse(`${time} UTC`)) };
}

/** The path of the owner's page, if the mail has a link to it. */
export function replyPath({ text }: DeliveredMail): string | undefined {
  return new RegExp(`${PUBLIC_URL}(/mail/reply/\\S+)`).exec(text)?.[1];
}

/** The start of a day such as `18 Jan`. Every story ends in the year in which it began. */
export function readDay(day: string): number {
  return Date.parse(`${day} ${new Date(START).getUTCFullYear()} UTC`);
}

export interface Setting {
  readonly path: string;
  readonly value: unknown;
}

/** The settings that a mail asks operators to change. */
export function readAdvisedSettings({ text }: DeliveredMail): Setting[] {
  const [, rest = ''] = text.split(ADVICE.changeSettings);
  return readSettings(/^:?\n((?: .+\n?)+)/.exec(rest)?.[1] ?? '');
}

export function readSettings(lines: string): Setting[] {
  return [...lines.matchAll(/([\w-]+(?:\.[\w-]+)+): (.+)/g)].map(([, path = '', json = '']) => ({
    path,
    value: JSON.parse(json),
  }));
}
