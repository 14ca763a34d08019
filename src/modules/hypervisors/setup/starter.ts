/**
 * The text of the first configuration: short, valid, and unable to change anything in the cloud. A line that begins
 * with `#key` is a setting to uncomment, and one that begins with `# ` is an explanation.
 */
import { dirname, join } from 'node:path';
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

# Who gets the reports, and the relay for all mail.
#operators: { mail: [cloud-ops@example.org] }
#mail: { smtp: "smtp://relay.example.org", from: nightshift@example.org }

# For patch-compliance: the lists of unpatched servers and of exploited CVEs (a URL or a file).
#feeds: { pakiti: { pakiti: { url: "https://pakiti.example.org/pakiti" } } }
#vulnerabilities: { kev: "https://www.cisa.gov/sites/default/files/feeds/known_exploited_vulnerabilities.json" }

# For watch-announcements: the mails of the list, and whom to trust.
#announcements:
#  sources: { list: { maildir: /var/mail/releases } }
#  channel: channel.yaml   # your copy of ${join(dirname(reference), 'ai-factory/channel.yaml')}

jobs:
  # Drains, updates and reboots hypervisors.
  reboot-hypervisors:
    armed: false
    window: nightly
    options:
      # rehearse --recommend suggests more settings.
      install: all   # every update, except those of your deployment tool's services
      removeOldKernels: true   # or apt fills /boot; the running and the previous kernel stay
      limit: 1000   # as many as fit into the window
      makeRoom: 10   # other servers that may move so that a drain has room
      maxWaiting: 4   # hypervisors that may wait for their servers at once
      allow: { locked: true }   # locked servers are live-migrated, and stay locked
      #monitor: { on: net1 }   # a host that pings servers as they move
    # Runs the job on these nights. Once it is armed, it reboots unattended.
    #schedule: "30 22 * * mon-thu"

  # Empties hypervisors before the campaign, which then reboots them first.
  #defragment-hypervisors: { armed: false, window: nightly, schedule: "0 22 * * mon-thu" }

  # Mails the owners of unpatched servers.
  #patch-compliance: { armed: false, schedule: "0 9 * * mon-fri", options: { feed: pakiti, policy: { preset: recommended } } }

  # Follows ai-factory-announce, and downloads and verifies each bundle.
  #watch-announcements: { armed: false, schedule: "0 * * * *" }
`;
}

function inline(value: unknown): string {
  return stringify(value, { collectionStyle: 'flow', blockQuote: false, lineWidth: 0 }).trimEnd();
}
