/** A cloud whose servers get problems, are scanned by Nessus, and are patched or not. It uses no code of the job. */
import { pickIndex, type Random } from '../../../../src/common/random.ts';

export const DAY_MS = 86_400_000;

const BEHAVIOURS = [
  'ignores notices',
  'patches on the last day',
  'has automatic updates',
  'drops out of the scan',
  'locks the scanner out',
  'is never scanned',
] as const;

export interface Problem {
  readonly title: string;
  readonly plugin: number;
  readonly cves: number;
  /** An update of the operating system fixes it. */
  readonly isPackage: boolean;
  readonly from: number;
  fixedAt: number;
}

export interface Machine {
  readonly name: string;
  readonly address: string;
  readonly owner: string;
  readonly behaviour: (typeof BEHAVIOURS)[number];
  /** From when the scanner cannot examine it. */
  readonly hiddenFrom: number;
  readonly problems: readonly Problem[];
}

/** Three machines of each behaviour. All have a kernel advisory at `start`, and get more problems during the month. */
export function createMachines(random: Random, start: number): Machine[] {
  return [...BEHAVIOURS, ...BEHAVIOURS, ...BEHAVIOURS].map((behaviour, n) => {
    const isAutomatic = behaviour === 'has automatic updates';
    const problem = (title: string, plugin: number, cves: number, from: number): Problem => {
      const fixedAt = isAutomatic ? from + 1.5 * DAY_MS : Infinity;
      return { title, plugin, cves, isPackage: cves > 0, from, fixedAt };
    };
    const updates = Array.from({ length: isAutomatic ? 15 : 2 }, (_, i) => {
      const day = isAutomatic ? 2 * i + 1 : 1 + pickIndex(random, 28);
      return problem(`Library update USN-${200 + i}`, 200 + i, 1, start + day * DAY_MS);
    });
    const notebook = isAutomatic || n >= 12 ? [] : [problem('Notebook without a password', 300, 0, start)];
    const hides = behaviour === 'drops out of the scan' || behaviour === 'locks the scanner out';
    const hiddenFrom = hides ? start + (2 + pickIndex(random, 14)) * DAY_MS : Infinity;
    return {
      name: `vm${n}`,
      address: `10.0.0.${n + 1}`,
      owner: `owner${n}@alpha.example`,
      behaviour,
      hiddenFrom: behaviour === 'is never scanned' ? 0 : hiddenFrom,
      problems: [problem('Kernel update USN-100', 100, 12, start), ...notebook, ...updates],
    };
  });
}

export function problemsAt({ problems }: Machine, at: number): Problem[] {
  return problems.filter(({ from, fixedAt }) => from <= at && at < fixedAt);
}

/** Without a login, the scanner sees only what is open to the network. */
export function seenAt(machine: Machine, at: number): Problem[] {
  if (at < machine.hiddenFrom) return problemsAt(machine, at);
  return machine.behaviour === 'locks the scanner out'
    ? problemsAt(machine, at).filter(({ isPackage }) => !isPackage)
    : [];
}

export function nessusExport(machines: readonly Machine[], at: number): string {
  const hosts = machines.flatMap((machine) => {
    const isExamined = at < machine.hiddenFrom;
    if (!isExamined && machine.behaviour !== 'locks the scanner out') return [];
    const tags = Object.entries({
      'host-ip': machine.address,
      'operating-system': 'Ubuntu 24.04',
      HOST_END: new Date(at).toISOString(),
      Credentialed_Scan: isExamined,
    }).map(([name, value]) => `<tag name="${name}">${value}</tag>`);
    const items = seenAt(machine, at).map(({ title, plugin, cves, isPackage }) => {
      const family = isPackage ? 'Ubuntu Local Security Checks' : 'CGI abuses';
      const ids = Array.from({ length: cves }, (_, n) => `<cve>CVE-2026-${plugin * 100 + n}</cve>`);
      const solution = isPackage ? 'Update the packages.' : 'Set a password.';
      return `<ReportItem severity="3" pluginID="${plugin}" pluginName="${title}" pluginFamily="${family}">${ids.join('')}<solution>${solution}</solution></ReportItem>`;
    });
    return `<ReportHost name="${machine.address}"><HostProperties>${tags.join('')}</HostProperties>${items.join('')}</ReportHost>`;
  });
  return `<NessusClientData_v2><Report>${hosts.join('\n')}</Report></NessusClientData_v2>\n`;
}

/** The owner does at that time exactly what a notice says, and nothing else. */
export function followNotice(machine: Machine, text: string, at: number): void {
  const updates = text.includes('sudo apt upgrade') && text.includes('sudo reboot');
  for (const problem of problemsAt(machine, at))
    if (problem.isPackage ? updates : text.includes(problem.title) && text.includes('Set a password.'))
      problem.fixedAt = at;
}
