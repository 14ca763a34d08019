# Every setting of Nightshift. Copy this to config/nightshift.yaml or /etc/nightshift/nightshift.yaml and keep what
# you need: whatever is left out has the value shown here, unless a comment says otherwise. It is safe as it stands:
# nothing in the cloud is changed. `nightshift check-config` names every fault with its line.
#
# Secrets are never written here but referred to: env:NAME, file:/path or cmd:command args (no shell, 10 s).
# Relative paths start at the folder of this file.

# Absolute: nothing is changed and owners get no mail until this is false.
dryRun: true

# Times of day, schedules and dates below are on this zone's clocks. Left out: UTC.
timezone: Europe/London

# When work may be done. A window belongs to the day on which it opens: this one covers Friday 02:00, not Monday 02:00.
# Left out: there is none. In the night when clocks go forward, a job that is due in the skipped hour starts right after it; a
# window whose time from open to startBy is all skipped has as much right after it.
windows:
  nightly:
    open: "22:00"
    startBy: "04:00"                        # from here on nothing new is started
    backBy: "05:00"                         # by then everything is handed back
    days: [mon, tue, wed, thu]              # left out: every day
    except: [2026-12-24..2027-01-02, 2027-04-02]

# Who is told what happened and what needs a decision. Left out: nobody.
operators:
  mail: [cloud-ops@example.org]
  # The same as JSON to a URL: { id, subject, text, run, at }, id also in the header Idempotency-Key. It may hold a token.
  #webhook: env:OPERATORS_WEBHOOK           # or https://…, or http://… on this machine
  #webhookSecret: env:WEBHOOK_SECRET        # signs the body: X-Nightshift-Signature: sha256=<HMAC-SHA256 in hex>

# A sign of life for another monitor, given only while the daemon trusts Redis, looks at its runs and schedules, and takes
# what is due: let that monitor alarm when it stays away. Left out: there is none.
heartbeat:
  file: /run/nightshift/heartbeat           # holds the time and the daemon's name, written anew each time
  #url: env:HEARTBEAT_URL                   # asked with GET, as healthchecks.io and Uptime Kuma want it
  everySeconds: 60

# Left out: REDIS_URL from the environment, else a private Redis whose files are in stateDir.
redis:
  url: env:REDIS_URL

# The private Redis, logs of runs, the files that say how to undo what Nightshift holds, and daemon.json (readable to the
# daemon's user only), which leads commands to the daemon's Redis whatever their environment is.
stateDir: var/nightshift

# A folder with jobs of this site, beside those that come with Nightshift: a YAML file each (config/jobs/ has one to copy),
# or a TypeScript file whose default export comes from defineJob in Nightshift's src/context.ts. Left out: there are none.
#jobsDir: /etc/nightshift/jobs

# A folder with the site's own wording of mails to owners, in Liquid: copy what is to be changed from config/mail/. Each is
# checked at the start, with its line. Left out: ours.
#mailTemplates: /etc/nightshift/mail

# The HTTP interface.
http:
  listen: 127.0.0.1:7460                    # where others can reach it, say how tokens are kept from them:
  #tls: { cert: /etc/nightshift/tls.pem, key: file:/etc/nightshift/tls-key.pem }
  #insecure: true                           # instead of tls: something before it encrypts
  # Left out: nobody may ask. `nightshift token kim --may operate` makes a token and prints its entry, which holds only
  # its digest. `may` is read or operate.
  #tokens: [{ name: kim, may: operate, sha256: "64 digits that it prints" }]

# Clouds by the name they have here, each an entry of clouds.yaml; of several, `main` is the one that is looked after.
# Left out: OS_* from the environment.
clouds:
  main:
    cloud: prod
    #file: /etc/nightshift/clouds.yaml

# How hypervisors are reached. Left out: they are not.
ssh:
  user: nightshift
  key: file:/etc/nightshift/id_ed25519
  passphrase: env:NIGHTSHIFT_SSH_PASSPHRASE
  #agent: env:SSH_AUTH_SOCK                 # instead of key: the socket of an agent
  knownHosts: /etc/nightshift/known_hosts   # left out: those of ssh; host keys are always checked
  jump: bastion.example.org                 # user@host:port; left out: straight
  port: 22
  addresses:                                # only where a hypervisor's name is not where its SSH listens
    hv01.example.org: 192.0.2.11

# How mail is sent. Left out: it is kept in stateDir/mail and none is sent.
mail:
  smtp: smtps://relay.example.org
  user: env:SMTP_USER
  password: file:/run/secrets/smtp
  from: "Cloud patching <patching@example.org>"
  #ca: /etc/nightshift/ca.pem               # left out: the authorities that this machine trusts
  #maxPerMinute: 60                         # by all daemons together; left out: as many as the relay takes
  connections: 2                            # to the relay at once, by each daemon
  # Where bounces go: the sender on the envelope, which no reader sees. With verp it names the reader,
  # patchd+b=ann=site.example@example.org, so that each bounce tells whom it did not reach. Left out: the address of from.
  #bounces: { address: patchd@example.org, verp: true }
  #dkim: { domain: example.org, selector: nightshift, key: file:/etc/nightshift/dkim.pem }   # an RSA key; left out: unsigned
  #listId: "Cloud patching <patching.example.org>"   # by which readers sort the mails; left out: none
  #folder: var/mail                         # instead of smtp: mail is kept here and none is sent

# Mailboxes that jobs read, by names of your own; nothing in them is changed. Left out: there are none.
mailboxes:
  bounces:                                  # the one that read-bounces reads
    imap: imaps://imap.example.org          # or imap://… with STARTTLS; never without TLS
    user: patchd
    password: file:/run/secrets/imap
    folder: INBOX
    #ca: /etc/nightshift/ca.pem             # left out: the authorities that this machine trusts
  announcements:                            # subscribed to the list of releases; see `announcements`
    imap: imaps://imap.example.org
    user: releases
    password: file:/run/secrets/imap-releases

# The monitoring of the site, for jobs whose options ask for it. Left out: they have none.
prometheus:
  url: https://prometheus.example.org       # http://… where nothing secret is sent
  token: env:PROMETHEUS_TOKEN               # left out: nobody signs in
  #user: nightshift                         # instead of token
  #password: file:/run/secrets/prometheus
  #ca: /etc/nightshift/ca.pem               # left out: the authorities that this machine trusts
alertmanager:
  url: https://alertmanager.example.org
  user: nightshift
  password: file:/run/secrets/alertmanager
  #token: env:ALERTMANAGER_TOKEN            # instead of user and password
  #ca: /etc/nightshift/ca.pem

# The cluster in which the control plane runs, for jobs that update it (update-edpm). Left out: they cannot.
kubernetes:
  url: https://api.cluster.example.org:6443
  token: file:/run/secrets/kubernetes       # of a service account that may read and patch openstackversions, read and create openstackdataplane*, and list jobs (batch)
  namespace: openstack
  #ca: /etc/nightshift/ca.pem               # left out: the authorities that this machine trusts

# The manager of a cloud that OSISM runs, for the job that upgrades it (upgrade-osism). Left out: it cannot.
osism:
  manager: manager.example.org              # reached by ssh (above), by a user who may call osism and docker
  #sequence: /etc/nightshift/osism.yaml     # which commands, in which order: copy config/osism/scs.yaml; left out: that one

# Who tells which machines are not patched, by names of your own, for jobs whose option `feed` names one. Left out: nobody.
feeds:
  pakiti:
    pakiti:                                 # a Pakiti 3 server; machines without a tagged CVE are not in its list
      url: https://pakiti.example.org/pakiti
      timezone: Europe/London               # of the server's clocks; left out: the one above
      user: nightshift                      # left out, as password: nobody signs in so
      password: file:/run/secrets/pakiti
      #cert: /etc/nightshift/pakiti.pem     # a client certificate, where the server wants one
      #key: file:/etc/nightshift/pakiti-key.pem
      #ca: /etc/nightshift/ca.pem           # left out: the authorities that this machine trusts
      tags: [EGI-Critical, Critical, EGI-High, High, Moderate, Medium, Low]  # worst first; others come after them
      #hostGroup: Cloud                     # only machines that report for this one (`site`); left out: all
      #staleAfter: 2d                       # 12h, 2d, 1w: when no machine reported for so long, nothing is taken for resolved
      packages: true                        # ask which version closes what: a call for each CVE and operating system
  exporters:
    prometheus:                             # apt_upgrades_pending, yum_upgrades_pending and node_reboot_required of machines that are up
      url: https://prometheus.example.org   # http://… where nothing secret is sent
      token: env:PROMETHEUS_TOKEN           # left out: nobody signs in
      #user: nightshift                     # instead of token
      #password: file:/run/secrets/prometheus
      #ca: /etc/nightshift/ca.pem
      targets: { job: openstack-vms }       # which targets are machines: label and regular expression; left out: all
      labels:                               # which labels say
        serverId: instance_id               # the server's id
        host: instance_name                 # its name
        address: instance                   # its address, with or without a port
        #projectId: project_id              # its project's id (not its name); left out: that is not told
      securityOrigins:                      # which origins of updates count; * stands for anything
        apt: ["*-security*"]
        yum: ["*"]                          # yum's origins do not tell security updates from others
  scans:
    drop:                                   # a CSV or NDJSON file that others write: jobs/patch-compliance.md, "Feeds"
      file: /var/lib/scans/findings.csv
      #url: https://scans.example.org/findings.ndjson      # instead of file; or a reference, where it holds a token
      #token: env:SCANS_TOKEN               # with url, as the next three
      #user: nightshift                     # instead of token
      #password: file:/run/secrets/scans
      #ca: /etc/nightshift/ca.pem
      #machineFiles: /var/lib/rundeck/collated/machine_files  # instead: the folder that the Rundeck jobs wrote
      timezone: Europe/London               # of times without an offset; left out: the one above
      tags: [Critical, High]                # worst first; left out: as for Pakiti
      complete: true                        # false: it holds only what is new, so nothing is resolved by it
      listsClean: false                     # true: machines that are well are in it, too, so who is not does not report
      staleAfter: 7d                        # a file that was written longer ago is a broken feed: operators hear of it, no owner is written to

# What watch-announcements reads, and what becomes of it. Left out: no announcements are read.
announcements:
  # Whom the site believes about releases: lists, senders, hosts, keys. Left out: config/ai-factory/channel.yaml that comes
  # with Nightshift, which names nobody who exists: copy it and put your own there.
  channel: config/ai-factory/channel.yaml
  sources:                                  # by names of your own; each of one kind
    list: { mailbox: announcements }        # one of `mailboxes`; it is listened to, so a mail is read within seconds
    #maildir: { maildir: /var/mail/releases/Maildir }
    #mbox: { mbox: /var/mail/releases }     # read on where it was left; read from its beginning when it was written over
    #drop: { folder: /var/lib/nightshift/announcements }   # files *.eml: write each beside its place and rename it
    archive:                                # an mbox behind a URL, gzipped or not; {since}: a day, for archives that take one
      archive: https://lists.example.org/archives/list/announce@lists.example.org/export/announce.mbox.gz?start={since}
      token: env:ARCHIVE_TOKEN              # left out: nobody signs in
      #user: nightshift                     # instead of token
      #password: file:/run/secrets/archive
      #ca: /etc/nightshift/ca.pem           # left out: the authorities that this machine trusts
    notes: { feed: https://docs.example.org/blog/rss.xml }   # RSS or Atom of release notes: tells of what no mail told, overrides none
  bundles:
    dir: /var/lib/nightshift/bundles        # a folder for each version; left out: bundles in stateDir
    keep: 5                                 # so many, the newest; never one that is installed or is being fetched
    maxGiB: 50                              # of one bundle, unpacked
    deliver: { host: bastion.example.org, dir: /srv/bundles }   # where a verified one is put, by ssh (above), once the job may act; left out: nowhere
  mirrors:                                  # where hosts of the channel are inside the site; left out: they are on the Internet
    addresses: { downloads.ai-factory.example: 192.0.2.20 }   # 192.0.2.20:8443 where it listens on another port than 443
    ca: /etc/nightshift/ca.pem              # left out: the authorities that this machine trusts
  matrix: config/ai-factory/downtime-matrix.yaml   # how long what is down; left out: the one that comes with Nightshift
  inventory: /etc/nightshift/inventory.yaml # what the site has: versions, nodes, whom to tell; left out: plans say what they cannot know
  remind: 2wd                               # while a security release is not installed: daily, weekly, 3d, 2wd, never
  preReleases: false                        # true: release candidates are fetched and reported, too

# A job that is left out is not armed and runs only when somebody asks for it.
jobs:
  reboot-hypervisors:
    armed: false                            # true | false | { aggregates: [canary] } | { projects: [pilot] }
    schedule: "30 22 * * mon-thu"           # minute, hour, day of month, month, day of week, as in crontab(5); or @daily
    overlap: skip                           # when the run before is not over: skip | queue (work it after that one)
    catchUp: none                           # when no daemon lived: none | last (run the last instant late)
    longWaitHours: 24                       # a run that waits longer, and has not said until when, is told to operators once
    window: nightly
    options: { limit: 12 }                  # `nightshift jobs reboot-hypervisors` lists what there is
  defragment-hypervisors:                   # moves servers together, so that the campaign finds hypervisors empty
    armed: false
    schedule: "0 22 * * mon-thu"
    window: nightly
    options: { maxMoves: 200 }              # wanted: campaign (as many as the campaign takes) | a number | max
  update-edpm:                              # walks the minor update of a cloud that openstack-k8s-operators run
    armed: false
    window: nightly
    options: { stageMinutes: 90 }
  update-ai-factory:                        # carries out the update to a release that watch-announcements has delivered
    armed: false
    window: nightly                         # for components that need one
    options:
      envFile: /etc/ai-factory/env          # on the bastion: VAULT_PASSWORD and what else is the site's own (jobs/update-ai-factory.md)
      #backup: [/usr/local/bin/back-up-controllers]   # run there before OpenStack is updated; left out: a person has to agree
  upgrade-osism:                            # walks the upgrade of a cloud that OSISM manages, or replaces containers of a few services
    armed: false
    window: nightly
    options: { commandMinutes: 60, customers: { to: [announce@example.org] }, noticeHours: 24 }
  scale-osism:                              # adds a compute node to that cloud, or drains and removes one
    armed: false
    window: nightly
  upgrade-backend-ai:                       # walks a Backend.AI cluster through its releases; everything stands still meanwhile
    armed: false
    window: nightly                         # must be as long as a major upgrade takes
    options:
      components: { manager: [bai-m1], agent: [bai-a1, bai-a2], agent-watcher: [bai-a1, bai-a2], webserver: [bai-m1] }   # and on which hosts
      user: bai                             # owns their Python environments
      backup: [/usr/local/bin/save-database]  # on the first manager; must not write over what it saved before
      minorMinutes: 20                      # of standing still, for each upgrade
      majorMinutes: 180                     # with what a person does by hand
  roll-services:                            # updates, restarts or reboots the machines of clustered services, one at a time
    armed: false
    window: nightly
    options:
      clusters:                             # kind: galera | rabbitmq | etcd; for all others `check`, a command of your own
        database: { kind: galera, units: [mariadb], members: [ctl1, ctl2, ctl3] }
      #before: [{ on: aquilon, run: [aq, compile, --hostname, "{{ machine }}"] }]   # offers packages, one machine at a time
      #updateProbe: site-has-its-packages   # exits 0 when nothing waits
  patch-compliance:                         # polls a feed, judges every server, tells owners and operators
    armed: false                            # { projects: [pilot] }: owners of these are written to, by id or name
    schedule: "0 9 * * mon-fri"
    catchUp: last
    options:
      feed: pakiti                          # one of `feeds`
      maxOwnersPerDay: 50                   # get their first mail of a day: what is new, then reminders
      stopAt: { days: 14, mails: 20, bouncedPercent: 10, complainedPercent: 2 }   # then no owner is written to until a person resets it
      doubtAt: { servers: 10, vanishedPercent: 50 }   # a list that is so much shorter, or hears of so few, is doubted until a person resets it
      keepDays: 400                         # trends, and exemptions that have ended
      policy:                               # the patching terms; all of it may be left out
        #timezone: Europe/London            # left out, the one above
        workday: { from: "09:00", to: "17:00" }
        workingDays: [mon, tue, wed, thu, fri]
        holidays: [2026-12-24..2027-01-02]
        clockStart: firstSeen               # or advisory: when it was published or tagged
        rules:                              # the first that fits counts; what none fits is no breach
          - { match: { tags: [EGI-Critical] }, grace: 7d, clockStart: advisory, remind: daily, critical: true }
          - { match: { kev: true }, grace: 14d, remind: daily, critical: true }
          - { match: { rebootRequired: true }, grace: 5wd, remind: 2wd }
          - { match: { severity: [critical, high, unknown] }, grace: 14d }   # also scoreMin: 7, package: ["openssl*"]
          - { match: { pendingSecurity: true }, grace: 30d }
          - { match: { notReportingFor: 7d }, grace: 7d }
        kev: []                             # CVEs that are known to be exploited
        minServerAge: 7d
        escalation:                         # days from the due date; operators decide on proposals, nothing is done by itself
          - { at: first, to: [owner] }
          - { at: -2d, to: [owner] }
          - { at: +0d, to: [owner, projectContacts] }
          - { at: +3d, to: [owner, projectContacts, operators], propose: [lock] }   # or shelve, networkOff, reboot
        digest: { at: "09:00", days: [mon, tue, wed, thu, fri], criticalImmediately: true }   # not before: the job has to run later
        #quietHours: { from: "20:00", to: "07:00", exceptCritical: true }
        #exemptions: [{ server: 3f2a0000-0000-4000-8000-000000000001, cve: CVE-2026-1234, until: 2026-12-31, reason: "release on Friday", approvedBy: kim }]
        resolve: { afterCompletePolls: 2 }
        reopenKeepsClock: 14d               # what comes back so soon goes on with its date
        hosts: {}                           # ids of servers by what the feed calls them, where names do not tell
        services: { users: [octavia, trove, magnum, heat, sahara, manila], projects: [service, services] }   # make servers for others
  read-bounces: { schedule: "*/15 * * * *" }   # marks addresses that mails do not reach; changes nothing else, so it need not be armed
  watch-announcements: { schedule: "*/15 * * * *", catchUp: last }   # and when a mail comes; armed, it delivers bundles to the bastion
  #audit-cloud: { schedule: "0 7 * * *", options: { mail: true } }   # only looks, so it need not be armed

# How many days what is over is kept. Tables of jobs keep what they are made of: see their `keepDays`, and `nightshift person`.
keep:
  runsDays: 90                              # runs after their end; the newest 10 of each job stay
  logsDays: 90                              # their logs, after the last line; never longer than the run itself
  mailsDays: 30                             # what mails said, after they were sent; that they were is kept with the run
  ledgerDays: 400                           # what became of each instant of a schedule; 32 or more

# Hardly ever needed.
engine:
  concurrency: 8                            # runs worked at a time by one daemon
  leaseMs: 6000                             # a daemon that is silent for so long has lost its runs
  renewMs: 1500
  reconcileMs: 2000                         # how often each daemon looks for work that was left lying
  drainMs: 60000                            # a daemon that ends waits so long for steps that cannot be interrupted
  hideMailMs: 120000                        # a mail that is being sent is hidden from other daemons; 110000 or more
