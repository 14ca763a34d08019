/** A hypervisor of the simulated cloud: its operating system, reboots and compute service. */

import { CallError } from '../../src/common/errors.ts';
import type { CommandOptions, CommandResult, Host } from '../../src/core/hosts/host.ts';
import { ENDED, HELLO } from '../../src/core/steps/detached-script.ts';
import { BOOT_FILES_PROBE } from '../../src/modules/hypervisors/machine/next-boot/boot-files.ts';
import { bootEndProbe } from '../../src/modules/hypervisors/machine/probes/boot-end.ts';
import { BOOT_PROBE } from '../../src/modules/hypervisors/machine/probes/host-boot.ts';
import { GUESTS_PROBE } from '../../src/modules/hypervisors/machine/probes/host-guests.ts';
import { STATE_PROBE } from '../../src/modules/hypervisors/machine/probes/host-state.ts';
import { NEED_PROBE } from '../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import { SERVICE_PROBE } from '../../src/modules/hypervisors/machine/probes/service-probe.ts';
import { SUDO_PROBE } from '../../src/modules/hypervisors/machine/probes/sudo-rules.ts';
import { rebootRequest } from '../../src/modules/hypervisors/reboot/steps/reboot.ts';
import { PACKAGE_PROBE } from '../../src/modules/hypervisors/updates/package-managers/package-probe.ts';
import type {
  ComputeService,
  Hypervisor,
  NetworkAgent,
  Resources,
} from '../../src/modules/openstack/fleet/cloud.ts';
import { readRequest } from '../../src/simulation/job-testing/read-request.ts';
import type { FakeCloud } from './fake-cloud.ts';
import { answerInTurn } from './several-probes.ts';

/** What goes wrong with it. */
export type HostFault =
  | 'unreachable'
  | 'comes back with its old kernel'
  | 'never comes back'
  | 'refuses to reboot'
  | 'has lost its sudo rules'
  | 'answers and never reboots'
  | 'registers a second service'
  | 'registers a second hypervisor'
  | 'has a libvirt that fails'
  | 'fails new servers'
  | 'hangs on new servers';

/** What the probe says where nothing is missing. */
const WHOLE_BOOT = `images=yes
image=/boot/vmlinuz
initramfs=/boot/initrd.img
modules=/lib/modules/next
boot_df=/dev/sda2 499656 211468 251492 46% /boot
`;
/** What the probe says of its devices, units and clock. */
const STATE = `model=PowerEdge R640
units_exit=0
system=running
ntp=yes
/sys/bus/pci/devices/0000:3b:00.0/uevent:DRIVER=nvidia
/sys/bus/pci/devices/0000:3b:00.0/uevent:PCI_ID=10DE:20B5
`;
/** What the probe says of a host with fresh package lists and no pending update. */
export const NO_UPDATES = 'manager=apt\nlists:0\nnow=0\ninstalled_exit=0\npending_exit=0\npackages=listed\n';
/** The commands that it knows as the site's update, and as the probe of it. */
export const UPDATE = 'update-host';
export const UPDATE_PROBE = 'is-updated';
/** Long before any story begins. */
const FIRST_BOOT_SECONDS = Date.UTC(2020, 0, 1) / 1000;
const AWAY_SECONDS = 12;
/** Nova calls a service up for so long after its last heartbeat. */
const UP_SECONDS = 15;
const [, , BOOT_END_SCRIPT] = bootEndProbe();
const [, , REBOOT_SCRIPT] = rebootRequest('', '');

export class FakeHost implements Host {
  readonly name: string;
  readonly seed: Hypervisor;
  readonly #cloud: FakeCloud;
  readonly #begun = new Map<string, { readonly as: string; readonly ended: CommandResult }>();
  disabled: string | undefined;
  fault: HostFault | undefined;
  kernel = '6.1.0-18';
  /** The kernel that boots next. */
  next = '6.1.0-28';
  hasBrokenPackageDatabase = false;
  /** What it says of the files of that kernel. */
  bootFiles = WHOLE_BOOT;
  /** What it says of its devices, units and clock. */
  state = STATE;
  /** What it says of them once it has rebooted. */
  stateAfter: string | undefined;
  isUpdated = false;
  /** Names of its processes that are not guests. */
  services: string[] = [];
  /** Its compute service has ended without a word. */
  isDead = false;
  /** Its network agents, and those of them that nobody hears of any more. */
  agents = ['neutron-openvswitch-agent'];
  readonly deadAgents = new Set<string>();
  /** What its update does. */
  onUpdate: () => CommandResult = () => said('unpacking\ndone\n');
  reboots = 0;
  #boot = 1;
  #awayUntil: number | undefined;
  #heardAt = 0;
  #updatedAt = -Infinity;
  #reportedAt = 0;
  #serviceId: string;

  constructor(cloud: FakeCloud, seed: Hypervisor) {
    this.#cloud = cloud;
    this.seed = seed;
    this.name = seed.name;
    this.disabled = seed.disabled;
    this.#serviceId = `service-${seed.name}`;
  }

  /** Somebody has taken it out of service, or it is rebooting. */
  get isOut(): boolean {
    return this.#awayUntil !== undefined || this.disabled?.startsWith('nightshift') === true;
  }

  get isAway(): boolean {
    return this.#awayUntil !== undefined;
  }

  advance(): void {
    const { now } = this.#cloud;
    if (this.#awayUntil !== undefined && now >= this.#awayUntil) this.#comeBack();
    if (this.#awayUntil !== undefined || now % 2 !== 0) return;
    this.#reportedAt = now;
    if (!this.isDead) this.#heardAt = now;
  }

  /** Disables or enables its service. Nova shows the time of this change as if it were a heartbeat. */
  updateService(disabled: string | undefined): void {
    this.disabled = disabled;
    this.#updatedAt = this.#cloud.now;
  }

  asHypervisor(used: Resources): Hypervisor {
    const { disabled: _, ...seed } = this.seed;
    const disabled =
      this.disabled === undefined
        ? {}
        : { disabled: this.disabled, traits: [...seed.traits, 'COMPUTE_STATUS_DISABLED'] };
    return { ...seed, ...disabled, up: this.asService().up && seed.up, used };
  }

  asService(): ComputeService {
    return {
      id: this.#serviceId,
      hypervisorId: `${this.name}-${this.fault === 'registers a second hypervisor' && this.reboots > 0 ? 2 : 1}`,
      up: this.#cloud.now - this.#heardAt < UP_SECONDS,
      ...(this.disabled === undefined ? {} : { disabled: this.disabled }),
      forcedDown: false,
      heardAt: this.#cloud.at(Math.max(this.#heardAt, this.#updatedAt)),
    };
  }

  asAgents(): NetworkAgent[] {
    const isHeard = this.#cloud.now - this.#reportedAt < UP_SECONDS;
    return this.agents.map((binary) => {
      const isDead = this.deadAgents.has(binary);
      return { binary, alive: isHeard && !isDead, heardAt: this.#cloud.at(isDead ? 0 : this.#reportedAt) };
    });
  }

  /** Each kernel's package has its release as its version. */
  #kernelPackages(): string {
    const image = `linux-image-${this.next} ${this.next} linux ${this.next} 1`;
    return `kernel_build=#1 SMP Debian ${this.kernel} (2026-01-01)\ninstalled:ii  ${image}\n`;
  }

  async run(argv: readonly string[], options: CommandOptions): Promise<CommandResult> {
    const several = answerInTurn(argv, (probe) => this.run(probe, options));
    if (several !== undefined) return several;
    this.#cloud.tick();
    if (this.#awayUntil !== undefined || this.fault === 'unreachable')
      throw sshError('connection refused', false);
    const request = readRequest(argv, options.input);
    if (request !== undefined) return this.#apart(request.words, options);
    const boot = `running=${this.kernel}\nboot=${this.#bootId}\n`;
    switch (argv[2] ?? '') {
      case BOOT_PROBE:
        return said(this.reboots === 0 ? `${boot}booted=${FIRST_BOOT_SECONDS}\n` : boot);
      case NEED_PROBE:
        return said(
          `${boot}names=${this.name}\nnext=${this.next}\n${this.#services()}${this.#needsUpdate(argv[5])}`,
        );
      case SERVICE_PROBE:
        return said(this.#services());
      case PACKAGE_PROBE:
        if (this.hasBrokenPackageDatabase)
          return said(`${boot}manager=apt\ninstalled_exit=2\npackages=listed\n`);
        return said(
          `${boot}${this.#kernelPackages()}${NO_UPDATES}${argv[7]?.includes(UPDATE_PROBE) ? `check:${this.isUpdated ? 0 : 1}\n` : ''}`,
        );
      // Nobody shuts it down in an orderly way, so the last job of a watched boot is its start.
      case BOOT_END_SCRIPT:
        return said('__REALTIME_TIMESTAMP=1000\nJOB_TYPE=start\n');
      case BOOT_FILES_PROBE:
        return said(this.bootFiles);
      case GUESTS_PROBE:
        return said(this.#guests());
      case SUDO_PROBE:
        return said(this.fault === 'has lost its sudo rules' ? 'user=1000\npermitted=\n' : 'user=0\n');
      case STATE_PROBE:
        return said(`${this.state}state=told\n`);
      case REBOOT_SCRIPT:
        return this.#reboot(argv[4] ?? '');
      case 'exit 0':
      case 'exit 1':
        return { ...said(`${argv[2]}\n`), exit: Number(argv[2]?.slice(-1)) };
      case UPDATE:
        return this.#update(options);
      case UPDATE_PROBE:
        return { ...said(''), exit: this.isUpdated ? 0 : 1 };
      default:
        throw new Error(`the fake host does not know the command ${argv.join(' ')}`);
    }
  }

  get #bootId(): string {
    return `${this.name}-boot-${this.#boot}`;
  }

  #guests(): string {
    if (this.fault === 'has a libvirt that fails') return 'domains_exit=1\nprocesses=0\n';
    const domains = this.#cloud.running(this.name).map(({ id }) => `domain:${id}\n`);
    return `domains_exit=0\n${domains.join('')}processes=${domains.length}\n`;
  }

  #services(): string {
    return this.services.map((name) => `service:${name}\n`).join('');
  }

  #needsUpdate(probe = ''): string {
    return probe === UPDATE_PROBE ? `update=${this.isUpdated ? 0 : 1}\n` : '';
  }

  #update({ onLine }: CommandOptions): CommandResult {
    if (this.isUpdated) this.#cloud.violations.push(`${this.name} was updated twice`);
    const ended = this.onUpdate();
    this.isUpdated ||= ended.exit === 0;
    for (const line of ended.stdout.split('\n')) onLine?.('stdout', line);
    this.#cloud.changed(`update ${this.name}`);
    return ended;
  }

  /** What runs apart from its connection is over at once here, and its end is kept. */
  async #apart([act, name = '', as = '', , , , ...argv]: readonly string[], options: CommandOptions) {
    if (act === 'begin' && this.#begun.get(name)?.as !== as) {
      options.onLine?.('stdout', `${HELLO}follows ${as}`);
      const ended = await this.run(argv, options);
      this.#begun.set(name, { as, ended });
    }
    const begun = this.#begun.get(name);
    if (begun === undefined) return said(`${HELLO}none\n`);
    const { exit, stdout, stderr } = begun.ended;
    if (act === 'look' || act === 'stop') return said(`${HELLO}ended ${begun.as}\n`);
    return {
      exit: 0,
      stdout: `${HELLO}follows ${begun.as}\n${stdout}`,
      stderr: `${stderr}\n${ENDED}${exit}\n`,
    };
  }

  #reboot(bootId: string): CommandResult {
    if (bootId !== this.#bootId) return { ...said(''), exit: 75 };
    if (this.fault === 'refuses to reboot') return { exit: 1, stdout: '', stderr: 'Access denied\n' };
    if (this.fault === 'answers and never reboots') return said('');
    const aboard = this.#cloud.running(this.name);
    const { violations } = this.#cloud;
    if (aboard.length > 0) {
      violations.push(`${this.name} was to reboot under ${aboard.map(({ id }) => id).join(', ')}`);
      return { ...said(''), exit: 76 };
    }
    if (this.reboots > 0) violations.push(`${this.name} was rebooted twice`);
    if (this.disabled === undefined) violations.push(`${this.name} was rebooted in service`);
    this.reboots += 1;
    this.#awayUntil = this.fault === 'never comes back' ? Infinity : this.#cloud.now + AWAY_SECONDS;
    this.#cloud.changed(`reboot ${this.name}`);
    throw sshError('connection closed', true);
  }

  /** As its BMC does it. */
  reset(): void {
    this.#awayUntil = this.#cloud.now + 2;
    this.#cloud.changed(`reset ${this.name}`);
  }

  /** Goes down and stays down, for so long that Nova has noticed. */
  hang(): void {
    this.#awayUntil = Infinity;
    this.#heardAt = -UP_SECONDS;
  }

  #comeBack(): void {
    this.#awayUntil = undefined;
    this.#boot += 1;
    this.state = this.stateAfter ?? this.state;
    if (this.fault !== 'comes back with its old kernel') this.kernel = this.next;
    if (this.fault === 'registers a second service') this.#serviceId += '-2';
  }
}

function said(stdout: string): CommandResult {
  return { exit: 0, stdout, stderr: '' };
}

function sshError(why: string, sent: boolean): Error {
  return new CallError(why, { retryable: true, sent });
}
