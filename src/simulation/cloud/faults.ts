/** Faults injected into the simulated cloud. They may be changed at any time. */
import type { FailureOn, FaultRule } from './failures.ts';

/**
 * Fault of a live migration, described in `FAILURES`; a number is its duration in seconds. `refuse`, `prefail`, `fail`,
 * `stuck` and numbers can also be set by the metadata key `lab:migrate` of a server.
 */
export type MigrationFault = Exclude<FailureOn<'migration'>, 'slow'> | number;

/**
 * Fault of a reboot, described in `FAILURES`.
 */
export type RebootFault = FailureOn<'reboot'>;

export interface ApiFault {
  readonly service: 'identity' | 'compute' | 'placement' | 'network' | 'image' | 'volume' | 'instance-ha';
  /** Default: every method. */
  readonly method?: string;
  /** Prefix of the path below the service. Default: every path. */
  readonly path?: string;
  /** An HTTP status, no response, or a connection reset. */
  readonly answer: number | 'silence' | 'reset';
  /** Number of requests to affect. Default: all until the fault is removed. */
  times?: number;
}

/** Harm that leaves a server ACTIVE in Nova. */
export type GuestFault = {
  readonly what: 'guests hang' | 'guests lose port' | 'guests do not boot';
  /** How long after its arrival or its start a guest is hit. Default: at once. */
  readonly seconds?: number;
  /** It passes after this time, as with a late port or a guest that reboots itself. Default: never. */
  readonly forSeconds?: number;
};

/** `seconds` count from the moment at which a guest begins to run on the kernel. An empty hypervisor stays well. */
export type KernelFault = KernelHarm & {
  /** The names of the hypervisors on which the kernel does this. Default: all. */
  readonly hosts?: readonly string[];
  /** It harms only the guests that boot with UEFI. */
  readonly isOnlyUefi?: boolean;
};

type KernelHarm =
  | GuestFault
  | { readonly what: 'tunnels break' }
  /** A feature of Nova's `cpu_info`, such as `rdseed`, or a trait, such as `HW_CPU_X86_MPX`. */
  | { readonly what: 'loses CPU feature'; readonly feature: string }
  /** Live migrations from hosts without this fault fail once they run, and Nova shows no reason. */
  | { readonly what: 'guests cannot arrive' }
  /** libvirt refuses the definition of a new server, which ends in ERROR. */
  | { readonly what: 'builds fail' }
  | { readonly what: 'host freezes' | 'host reboots' | 'guests die'; readonly seconds: number }
  | { readonly what: 'lacks driver'; readonly driver: string };

export interface InjectedFaults {
  /** By server id. */
  readonly migrations: Record<string, MigrationFault>;
  /** By hypervisor name. */
  readonly reboots: Record<string, RebootFault>;
  /** By server id: the error with which a start fails. The server stays SHUTOFF. */
  starts?: Record<string, string>;
  /** By server id: what happens to the guest whenever it has been moved or started, on any kernel. */
  guests?: Record<string, GuestFault>;
  /** The names of the hypervisors that drop the packets of their tunnels. */
  brokenTunnels?: string[];
  /** By release, as `uname -r` prints it. */
  kernels?: Record<string, KernelFault>;
  /** The same for updates of QEMU, by the version of its package. */
  qemus?: Record<string, KernelFault>;
  /** The share of live migrations after which Neutron shows a working port as DOWN. */
  stalePorts?: number;
  /** Cells whose database refuses connections, or accepts them without responding. */
  readonly cells: Record<string, 'refused' | 'silent'>;
  readonly api: ApiFault[];
  /** Rules for further faults; the first match applies. */
  readonly rules: FaultRule[];
  /** `hangs`: Nova's conductor accepts requests, but does not process them. */
  conductor: 'works' | 'hangs';
}

export function noFaults(): InjectedFaults {
  return { migrations: {}, reboots: {}, cells: {}, api: [], rules: [], conductor: 'works' };
}

/** The fault requested by a server's metadata, with the same values as in the test lab. */
export function faultInMetadata(metadata: Readonly<Record<string, string>>): MigrationFault | undefined {
  const asked = metadata['lab:migrate'];
  if (asked === undefined) return undefined;
  if (asked === 'refuse' || asked === 'prefail' || asked === 'fail' || asked === 'stuck') return asked;
  return Number.isFinite(Number(asked)) ? Number(asked) : undefined;
}
