/** Compares the text of mails with what is true of the machines. It uses no code or data of the job. */
import type { OutgoingMail } from '../../../../src/core/engine/outbox.ts';
import { withLinePerClosure } from './closed-findings.ts';
import { DAY_MS, type Machine, problemsAt, seenAt } from './scanned-cloud.ts';

export interface Claim {
  readonly what: string;
  readonly machine?: Machine;
  readonly at: number;
  readonly isTrue: boolean;
}

/** A deadline that an owner was given. `titles` is empty if the notice only asked for the server to be scannable. */
export interface Warning {
  readonly machine: Machine;
  readonly titles: readonly string[];
  readonly isSilent: boolean;
  readonly deadline: number;
}

type Mail = Pick<OutgoingMail, 'to' | 'subject' | 'text'>;

export class NoticeChecker {
  readonly claims: Claim[] = [];
  readonly warnings: Warning[] = [];
  /** The times of all scans so far. */
  readonly scans: number[] = [];
  readonly #machines: readonly Machine[];

  constructor(machines: readonly Machine[]) {
    this.#machines = machines;
  }

  /** Whether a scan from after the deadline showed that the owner had not done what was asked. */
  isMissed({ machine, titles, isSilent, deadline }: Warning, scan: number): boolean {
    const remains = seenAt(machine, scan).some(({ title }) => titles.includes(title));
    return scan >= deadline && (remains || (isSilent && scan >= machine.hiddenFrom));
  }

  readNotice({ to, subject, text }: Mail, at: number): void {
    const scan = this.scans.at(-1)!;
    for (const machine of this.#named(text)) {
      const claim = (what: string, isTrue: boolean) => this.claims.push({ what, machine, at, isTrue });
      if (!to.includes(machine.owner)) {
        claim('reported to the contact', this.#isOverdue(machine));
        continue;
      }
      if (subject.startsWith('Overdue')) claim('overdue', this.#isOverdue(machine));
      const titles = machine.problems.map(({ title }) => title).filter((title) => text.includes(title));
      const seen = seenAt(machine, scan).map(({ title }) => title);
      for (const title of titles) claim('has a problem', seen.includes(title));
      const isSilent = text.includes('package report');
      if (isSilent) claim('cannot be examined', scan >= machine.hiddenFrom);
      for (const [, plugin] of withLinePerClosure(text).matchAll(
        /^- \S+, (?:CVE-2026-|nessus-)(\d{3}).*: (?:fixed|no longer listed)/gm,
      )) {
        const { fixedAt } = machine.problems.find((problem) => problem.plugin === Number(plugin))!;
        claim(
          'fixed',
          this.scans.some((time) => fixedAt <= time && time < machine.hiddenFrom),
        );
      }
      const deadline = Date.parse(/steps below by (.+)\./.exec(text)?.[1] ?? '');
      if (Number.isNaN(deadline)) continue;
      claim('has time left', deadline > at);
      const isFirst = !this.warnings.some((warning) => warning.machine === machine);
      if (isFirst) claim('has a day or more', deadline - at >= DAY_MS);
      this.warnings.push({ machine, titles, isSilent, deadline });
    }
  }

  /** A mail to operators has only a part of the report. */
  readOperatorMail({ text }: Mail, at: number): void {
    const scan = this.scans.at(-1)!;
    const overdue = this.#namedIn(text, 'Overdue');
    const count = /^(\d+) (?:more )?servers? (?:is|are) (?:still )?overdue/.exec(text)?.[1] ?? overdue.length;
    const age = /latest scan was (\d+) days ago/.exec(text)?.[1];
    this.claims.push(
      ...overdue.map((machine) => ({
        what: 'mailed to operators',
        machine,
        at,
        isTrue: this.#isOverdue(machine),
      })),
      ...this.#namedIn(text, 'Not examined').map((machine) => ({
        what: 'not examined',
        machine,
        at,
        isTrue: scan >= machine.hiddenFrom,
      })),
      { what: 'number overdue in a mail', at, isTrue: Number(count) === overdue.length },
      {
        what: 'age of the scan',
        at,
        isTrue: age === undefined ? at - scan < 4 * DAY_MS : Number(age) === Math.floor((at - scan) / DAY_MS),
      },
    );
  }

  /** `text` is the whole report of a run. */
  readReport(text: string, at: number): void {
    const scan = this.scans.at(-1)!;
    const section = (title: string) => this.#namedIn(text, title);
    const count = (pattern: RegExp) => Number(pattern.exec(text)?.[1] ?? 0);
    const overdue = section('Overdue');
    const overdueCount = count(/(\d+) servers? (?:is|are) overdue/);
    const blamedCount = count(/(\d+)\s+of\s+them\s+despite/) || overdueCount;
    const patched = this.#machines.filter(
      (one) => scan < one.hiddenFrom && problemsAt(one, scan).length === 0,
    );
    const [unexamined, hidden] = [
      section('Not examined'),
      this.#machines.filter((one) => scan >= one.hiddenFrom),
    ];
    this.claims.push(
      ...overdue.map((machine) => ({
        what: 'reported to operators',
        machine,
        at,
        isTrue: this.#isOverdue(machine),
      })),
      { what: 'number overdue despite a warning', at, isTrue: blamedCount === overdue.length },
      { what: 'number overdue', at, isTrue: overdueCount <= this.#machines.length - patched.length },
      { what: 'number patched', at, isTrue: count(/(\d+) \w+ examined and/) <= patched.length },
      {
        what: 'time of the scan',
        at,
        isTrue: Date.parse(/latest scan is from ([^,]+),/.exec(text)?.[1] ?? '') === scan,
      },
      {
        what: 'not examined',
        at,
        isTrue: new Set(unexamined).symmetricDifference(new Set(hidden)).size === 0,
      },
    );
  }

  #isOverdue(machine: Machine): boolean {
    return this.warnings.some(
      (warning) => warning.machine === machine && this.isMissed(warning, this.scans.at(-1)!),
    );
  }

  #namedIn(text: string, title: string): Machine[] {
    return this.#named(text.split('\n\n').find((part) => part.startsWith(title)) ?? '');
  }

  #named(text: string): Machine[] {
    return this.#machines.filter(({ name }) => new RegExp(`\\b${name}\\b`).test(text));
  }
}
