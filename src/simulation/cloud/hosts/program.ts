/** Interface of programs on a simulated hypervisor, and of the machine as they see it. */
import type { SimulatedDetached } from '../../job-testing/simulated-detached.ts';
import type { HostSetup, SimulatedHypervisor } from '../state.ts';
import type { HostPackageState } from './packages.ts';
import type { TemporaryFiles } from './temporary-files.ts';

export interface ShellStreams {
  readonly in: string;
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  /** Told what the simulation lacks and a real host might have, even if the script discards its errors. */
  readonly lacks?: (what: string) => void;
}

export interface ShellSession {
  readonly machine: SimulatedMachine;
  readonly user: { readonly name: string; readonly id: number };
  readonly streams: ShellStreams;
  /** The commands that have been detached on this machine. */
  readonly detached?: SimulatedDetached;
  /** `$0`, `$1` … */
  readonly args: readonly string[];
  /** Interrupts the program immediately. */
  readonly signal: AbortSignal;
}

/** Returns the exit status. */
export type ShellProgram = (session: ShellSession) => number | Promise<number>;

export function writeOut(streams: ShellStreams, text: string): number {
  if (text !== '') streams.out(text);
  return 0;
}

/** Reports unsupported options as an error instead of guessing the output. */
export function rejectArguments(streams: ShellStreams, program: string, args: readonly string[]): number {
  streams.lacks?.(`the command "${[program, ...args].join(' ')}"`);
  streams.err(`${program}: ${args.join(' ')}: not supported by the simulated host\n`);
  return 2;
}

export interface SimulatedMachine {
  readonly name: string;
  readonly kernel: string;
  readonly bootedAt: number;
  readonly now: number;
  readonly setup?: HostSetup | undefined;
  readonly packages: HostPackageState;
  readonly temporary: TemporaryFiles;
  /** Only on a host of the Ceph cluster. */
  readonly ceph?: ((session: ShellSession) => number) | undefined;
  readonly ovsVsctl?: ShellProgram | undefined;
  /** The tool that reinstalls a hypervisor. */
  readonly reinstall?: ShellProgram | undefined;
  readonly bootPrograms?: Readonly<Record<string, ShellProgram>>;
  /** Its latest boots, oldest first. The last is the present one. */
  boots(): readonly SimulatedHypervisor['boot'][];
  /** Contents by path. */
  files(): ReadonlyMap<string, string>;
  /** All domains in libvirt, including stopped ones. */
  domains(): readonly { readonly name: string; readonly id: string; readonly running: boolean }[];
  /** The lines of libvirt's logs by path. Only root can read them. */
  qemuLogs(): Readonly<Record<string, readonly string[]>>;
  /** Names of systemd units that have failed since boot. */
  failedUnits(): readonly string[];
  /** Undefined if the service does not exist. */
  service(name: string): 'active' | 'inactive' | undefined;
  start(service: string): void;
  stop(service: string): void;
  /** Returns false if the machine refuses. */
  reboot(): boolean;
  /** In simulated time. Resolves early when `signal` aborts. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
  /** Aborts with `connection`, but only if that has ended because the machine has gone down. */
  untilDown?(connection: AbortSignal): AbortSignal;
}
