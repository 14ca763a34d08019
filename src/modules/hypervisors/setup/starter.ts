/** The text of the first configuration: short, valid, and unable to change anything in the cloud. */
import { stringify } from 'yaml';

export interface Starter {
  /** Path of the reference of all settings. */
  readonly reference: string;
  readonly timezone: string;
  readonly stateDir: string;
  /** Undefined: the cloud of the OS_* variables, or the only one in clouds.yaml. */
  readonly cloud: { readonly cloud: string; readonly file: string } | undefined;
  readonly ssh: { readonly user: string; readonly knownHosts?: string } & (
    | { readonly key: string }
    | { readonly agent: string }
  );
  readonly tokenHash: string;
}

export function formatStarterConfig({
  reference,
  timezone,
  stateDir,
  cloud,
  ssh,
  tokenHash,
}: Starter): string {
  const clouds =
    cloud === undefined
      ? '#clouds: { main: { cloud: prod } }   # an entry of clouds.yaml; default: the OS_* variables'
      : `clouds: ${inline({ main: cloud })}`;
  return `# All settings are explained in ${reference}
dryRun: true   # nothing in the cloud is changed until this is false
patchWithin: 14d   # security updates must be running within this period
timezone: ${inline(timezone)}
stateDir: ${inline(stateDir)}
${clouds}
ssh: ${inline(ssh)}
http:
  tokens:
    - { name: admin, may: operate, sha256: "${tokenHash}" }
keep: { successfulRuns: 500, failedRuns: 500 }   # of each job, so that Redis stops growing
windows: { nightly: { open: "22:00", startBy: "04:00", backBy: "05:00" } }
jobs:
  reboot-hypervisors:
    armed: false
    window: nightly
    options:
      # rehearse --recommend suggests more settings.
      limit: 1000   # as many as fit into the window
      rings: [{ hypervisors: 2 }, all]   # a new kernel goes to two hypervisors first
      ringDays: 0.9   # the others follow in the next night
      makeRoom: 10   # other servers that may move so that a drain has room
      maxWaiting: 4   # hypervisors that may wait for their servers at once
      allow: { locked: true }   # locked servers are live-migrated, and stay locked
      gate: { errorServers: false }   # only harm to moved servers ends a night
      #monitor: { on: net1 }   # a host that pings servers as they move
      # Installs kernel, QEMU, libvirt and microcode updates after each drain.
      # The value "all" installs every update.
      #install: needed
    # Runs the job on these nights. Once it is armed, it reboots unattended.
    #schedule: "30 22 * * mon-thu"
`;
}

function inline(value: unknown): string {
  return stringify(value, { collectionStyle: 'flow', blockQuote: false, lineWidth: 0 }).trimEnd();
}
