# An example of every setting. docs/reference/configuration.md describes each key and its default, and
# docs/reference/job-options.md describes the options of the jobs. For a first configuration, run `nightshift init`.
#
# This file is valid as it is, and changes nothing in the cloud. To use an optional section, remove the # in the first
# column. An indented #key is a further option or an alternative. `nightshift check-config` lists every error.
#
# Secrets are given as references: env:NAME, file:/path or cmd:command args.
# Relative paths start at the folder of this file.

# Until this is false, nothing in the cloud is changed and owners get no mail.
dryRun: true

# The time zone of all times, schedules and dates.
timezone: Europe/London

# Maintenance windows. A window belongs to the day on which it opens.
windows:
  nightly:
    open: "22:00"
    startBy: "04:00"
    backBy: "05:00"
    days: [mon, tue, wed, thu]
    except: [2026-12-24..2027-01-02, 2027-04-02]

# Who receives reports and requests for a decision.
#operators:
#  mail: [cloud-ops@example.org]
#  #webhook: env:OPERATORS_WEBHOOK
#  #webhookSecret: env:WEBHOOK_SECRET
#  #webhookCa: /etc/nightshift/ca.pem

# Further destinations for notifications. See docs/guides/notifications.md.
#notifications:
#  security:
#    mail: [security@example.org]
#    jobs: [patch-compliance]
#    on: [failure, recovery, report]
#    subject: "[{{ event }}] {{ subject }}"
#    text: "{{ text }}"
#    # Instead of mail, one of:
#    #slack: env:SLACK_WEBHOOK
#    #teams: env:TEAMS_WEBHOOK
#    #matrix: { url: https://matrix.example.org, room: "!abc:example.org", token: env:MATRIX_TOKEN }
#    #webhook: https://tickets.example.org/api/issues
#    #ca: /etc/nightshift/ca.pem
#    # Only with webhook:
#    #body: { title: "{{ subject }}" }
#    #contentType: application/json
#    #headers: { Authorization: env:TICKETS_AUTHORIZATION }
#    #secret: env:WEBHOOK_SECRET

# A regular signal that tells your monitoring that the daemon is working. See docs/guides/monitoring.md.
#heartbeat:
#  file: /run/nightshift/heartbeat
#  #url: env:HEARTBEAT_URL
#  #ca: /etc/nightshift/ca.pem
#  everySeconds: 60

# Your own Redis. Without it, Nightshift starts a private one.
#redis:
#  url: env:REDIS_URL
#  #ca: /etc/nightshift/ca.pem

# Where Nightshift keeps its private Redis, its logs and its other state.
#stateDir: var/nightshift

# A folder with your own jobs. config/jobs/ has examples.
#jobsDir: /etc/nightshift/jobs

# A folder with your own versions of the mail templates in config/mail/.
#mailTemplates: /etc/nightshift/mail

# The HTTP API and the web console.
#http:
#  listen: 127.0.0.1:7460
#  #tls: { cert: /etc/nightshift/tls.pem, key: file:/etc/nightshift/tls-key.pem }
#  #insecure: true   # instead of tls
#  #publicUrl: https://nightshift.example.org
#  #trustedProxies: [127.0.0.1]
#  # `nightshift token NAME --may operate` creates a token and prints its entry.
#  #tokens: [{ name: kim, may: operate, sha256: "64 digits that it prints" }]
#  #oidc:
#  #  issuer: https://login.example.org/realms/ops
#  #  clientId: nightshift
#  #  clientSecret: env:OIDC_SECRET
#  #  ca: /etc/nightshift/ca.pem
#  #  groups: { cloud-ops: operate, helpdesk: read }
#  #  label: single sign-on
#  #  scopes: [profile, email]
#  #  nameClaim: preferred_username
#  #  groupsClaim: groups
#  #  sessionHours: 12

# Entries of clouds.yaml. If there are several, Nightshift manages the one named `main`.
#clouds:
#  main:
#    cloud: prod
#    #file: /etc/nightshift/clouds.yaml

# SSH access to hypervisors.
#ssh:
#  user: nightshift
#  key: file:/etc/nightshift/id_ed25519
#  passphrase: env:NIGHTSHIFT_SSH_PASSPHRASE
#  #agent: env:SSH_AUTH_SOCK   # instead of key
#  #config: /etc/nightshift/ssh_config   # uses OpenSSH, instead of key, agent, knownHosts and jump
#  knownHosts: /etc/nightshift/known_hosts
#  jump: bastion.example.org
#  port: 22
#  addresses:
#    hv01.example.org: 192.0.2.11

# Hosts other than hypervisors on which your own jobs run. See docs/reference/steps.md#inventories.
#inventories:
#  site: { file: /etc/nightshift/hosts.yaml }
#  #lab: { ansible: /etc/ansible/hosts }

# Secrets that your own jobs use as {{ secrets.NAME }}.
#secrets:
#  caToken:
#    from: file:/run/secrets/ca-token
#    jobs: [renew-certificates]

# Jobs that may run commands on this machine, with all permissions of the daemon.
#localCommands:
#  jobs: [apply-baseline]

# Webhooks with which other programs start jobs. See docs/guides/webhooks.md.
#webhooks:
#  certificate-expires:
#    job: renew-certificates
#    #secret: file:/etc/nightshift/webhook-secret   # for GitHub and GitLab, instead of a token
#    go: true
#    forEach: alerts
#    when: { item.status: firing }
#    options: { onlyHosts: "{{ item.labels.instance }}" }
#    key: "{{ item.fingerprint }} {{ item.startsAt }}"

# Support for programs that call Rundeck's API. See docs/guides/move-from-rundeck.md.
#rundeck:
#  api: true
#  jobs:
#    3f2a7c1e-5b0d-4e8a-9c64-1d2e3f4a5b6c:
#      job: renew-certificates
#      name: Renew certificates
#      group: web
#      project: production
#      options: { days_left: days }

# Outgoing mail. Without this section, mails are saved in stateDir/mail, and no owner counts as notified.
#mail:
#  smtp: smtps://relay.example.org
#  user: env:SMTP_USER
#  password: file:/run/secrets/smtp
#  from: "Cloud patching <patching@example.org>"
#  #ca: /etc/nightshift/ca.pem
#  #maxPerMinute: 60
#  connections: 2
#  #bounces: { address: patchd@example.org, verp: true }
#  #dkim: { domain: example.org, selector: nightshift, key: file:/etc/nightshift/dkim.pem }
#  #listId: "Cloud patching <patching.example.org>"
#  #oauth2:   # instead of password
#  #  tokenUrl: https://login.microsoftonline.com/TENANT/oauth2/v2.0/token
#  #  clientId: 00000000-0000-0000-0000-000000000000
#  #  clientSecret: file:/run/secrets/oauth2
#  #  scope: https://outlook.office365.com/.default
#  #  refreshToken: file:/run/secrets/oauth2-refresh
#  #  ca: /etc/nightshift/ca.pem
#  #folder: var/mail   # instead of smtp

# The name and contact details in mails to server owners.
#site:
#  name: Example Cloud
#  contact: support@example.org
#  url: https://cloud.example.org/patching

# IMAP mailboxes that jobs read.
#mailboxes:
#  bounces:
#    imap: imaps://imap.example.org
#    user: patchd
#    password: file:/run/secrets/imap
#    #oauth2:   # instead of password
#    #  tokenUrl: https://oauth2.googleapis.com/token
#    #  clientId: 1234.apps.googleusercontent.com
#    #  clientSecret: file:/run/secrets/oauth2
#    #  refreshToken: file:/run/secrets/oauth2-refresh
#    #  scope: https://mail.google.com/
#    #  ca: /etc/nightshift/ca.pem
#    folder: INBOX
#    #ca: /etc/nightshift/ca.pem
#  announcements:
#    imap: imaps://imap.example.org
#    user: releases
#    password: file:/run/secrets/imap-releases

# Your monitoring, which jobs use for health checks and to silence alerts.
#prometheus:
#  url: https://prometheus.example.org
#  #insecure: true
#  token: env:PROMETHEUS_TOKEN
#  #user: nightshift   # instead of token
#  #password: file:/run/secrets/prometheus
#  #ca: /etc/nightshift/ca.pem
#alertmanager:
#  url: https://alertmanager.example.org
#  #insecure: true
#  user: nightshift
#  password: file:/run/secrets/alertmanager
#  #token: env:ALERTMANAGER_TOKEN   # instead of user and password
#  #ca: /etc/nightshift/ca.pem

# Security updates must be running within this period. See docs/jobs/reboot-hypervisors.md.
#patchWithin: 14d

# Vulnerabilities that every hypervisor must be patched against. See docs/guides/required-fixes.md.
#fixes:
#  CVE-2026-53359:
#    by: 2027-07-15
#    fixedIn:
#      debian 12: { kernel: [6.1.177-1, 6.12.95-1~deb12u1] }
#    mitigation:
#      check: grep -qxE 'N|0' /sys/module/kvm_*/parameters/nested
#      apply: sudo /usr/local/sbin/disable-nested-kvm

# Hypervisors that also run Ceph, routers or control services. See docs/guides/host-roles.md.
#hostRoles:
#  handledBySite: [cinder-volume]
#  recoverWithinMinutes: 60
#  ceph:
#    on: [ceph1, ceph2]
#    command: [sudo, -n, ceph]
#  routers:
#    move: false
#  masakari:
#    monitorSeconds: 60

# Management controllers, for resetting hypervisors that hang in a reboot. See docs/guides/reset.md.
#bmc:
#  - hypervisors: "*"
#    redfish: "https://{{ shortname }}-bmc.example.org"
#    #ipmi: "{{ shortname }}-bmc.example.org"   # instead of redfish
#    #cipherSuite: 17
#    #ironic:   # instead of redfish
#      #node: "{{ shortname }}"
#      #cloud: undercloud   # instead of user, password and ca
#      #file: /etc/nightshift/clouds.yaml
#      #url: https://ironic.example.org:6385 # instead of cloud, for an Ironic without Keystone
#    user: nightshift
#    password: file:/run/secrets/bmc
#    #ca: /etc/nightshift/ca.pem
#    #fingerprints: ["AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB"]   # instead of ca
#    checkUuid: true

# The cluster that runs the control plane, for update-edpm.
#kubernetes:
#  url: https://api.cluster.example.org:6443
#  token: file:/run/secrets/kubernetes
#  namespace: openstack
#  #ca: /etc/nightshift/ca.pem

# The manager node of an OSISM cloud, for upgrade-osism and scale-osism.
#osism:
#  manager: manager.example.org
#  #sequence: /etc/nightshift/osism.yaml

# Sources of data about CVEs, for deadlines that depend on risk. See docs/guides/owner-deadlines.md.
#vulnerabilities:
#  kev: https://www.cisa.gov/sites/default/files/feeds/known_exploited_vulnerabilities.json
#  epss: https://epss.empiricalsecurity.com/epss_scores-current.csv.gz
#  assessments: https://raw.githubusercontent.com/cisagov/vulnrichment/develop
#  #ca: /etc/nightshift/mirror-ca.pem

# Feeds that list unpatched machines. See docs/guides/patch-feeds.md.
#feeds:
#  pakiti:
#    pakiti:
#      url: https://pakiti.example.org/pakiti
#      timezone: Europe/London
#      user: nightshift
#      password: file:/run/secrets/pakiti
#      #cert: /etc/nightshift/pakiti.pem
#      #key: file:/etc/nightshift/pakiti-key.pem
#      #ca: /etc/nightshift/ca.pem
#      tags: [EGI-Critical, Critical, EGI-High, High, Moderate, Medium, Low]
#      #hostGroup: Cloud
#      #staleAfter: 2d
#      packages: true
#  exporters:
#    prometheus:
#      url: https://prometheus.example.org
#      token: env:PROMETHEUS_TOKEN
#      #user: nightshift   # instead of token
#      #password: file:/run/secrets/prometheus
#      #ca: /etc/nightshift/ca.pem
#      targets: { job: openstack-vms }
#      labels:
#        serverId: instance_id
#        host: instance_name
#        address: instance
#        #projectId: project_id
#      securityOrigins:
#        apt: ["*-security*"]
#        yum: ["*"]
#  scans:
#    drop:
#      file: /var/lib/scans/findings.csv
#      #url: https://scans.example.org/findings.ndjson   # instead of file
#      #token: env:SCANS_TOKEN
#      #user: nightshift   # instead of token
#      #password: file:/run/secrets/scans
#      #ca: /etc/nightshift/ca.pem
#      #machineFiles: /var/lib/rundeck/collated/machine_files   # instead of file
#      timezone: Europe/London
#      tags: [Critical, High]
#      complete: true
#      listsClean: false
#      dateOrder: dayFirst
#      scanLogsIn: true
#      #layout:
#      #  name: Acme JSON
#      #  has: [report/assets]
#      #  machines: report/assets
#      #  findings: issues
#      #  lookup: { in: report/checks, key: check }
#      #  total: report/count
#      #  unfinished: { report/state: [running] }
#      #  filePerMachine: false
#      #  host: name
#      #  addresses: ip
#      #  os: system
#      #  lastReport: scanned
#      #  dateOrder: monthFirst
#      #  loginFailed: { login: [failed] }
#      #  examined: { login: [ok] }
#      #  listsClean: true
#      #  endOfLife: { support: [ended] }
#      #  cve: cves
#      #  id: "acme-{check}"
#      #  title: summary
#      #  solution: advice
#      #  rating: level
#      #  ratings: { P1: critical, P2: high }
#      #  score: [cvss3, cvss2]
#      #  package: component
#      #  installed: version
#      #  fixed: fixedIn
#      #  advisedAt: published
#      #  url: link
#      #  skip: { state: [done] }
#      #  noFix: { fixedIn: [""] }
#      #  systemPackage: { kind: [deb, rpm] }
#      staleAfter: 7d

# Release announcements and bundles. See docs/jobs/watch-announcements.md.
#announcements:
#  # Copy config/ai-factory/channel.yaml, and replace its placeholders.
#  channel: /etc/nightshift/channel.yaml
#  sources:
#    list: { mailbox: announcements }
#    #maildir: { maildir: /var/mail/releases/Maildir }
#    #mbox: { mbox: /var/mail/releases }
#    #drop: { folder: /var/lib/nightshift/announcements }
#    archive:
#      archive: https://lists.example.org/archives/list/announce@lists.example.org/export/announce.mbox.gz?start={since}
#      token: env:ARCHIVE_TOKEN
#      #user: nightshift   # instead of token
#      #password: file:/run/secrets/archive
#      #ca: /etc/nightshift/ca.pem
#    notes: { feed: https://docs.example.org/blog/rss.xml }
#  bundles:
#    dir: /var/lib/nightshift/bundles
#    keep: 5
#    maxGiB: 50
#    deliver: { host: bastion.example.org, dir: /srv/bundles }
#  mirrors:
#    addresses: { downloads.ai-factory.example: 192.0.2.20 }
#    ca: /etc/nightshift/ca.pem
#  matrix: /etc/nightshift/downtime-matrix.yaml
#  inventory: /etc/nightshift/inventory.yaml
#  remind: 2wd
#  preReleases: false

# A job that is not listed here is not armed and has no schedule.
jobs:
  reboot-hypervisors:
    armed: false
    schedule: "30 22 * * mon-thu"
#    schedules:
#      weekend: { schedule: "30 22 * * sat", options: { limit: 30 } }
    overlap: skip
#    timezone: Europe/Berlin
    catchUp: window
    longWaitHours: 24
#    keepSuccessfulRuns: 100
    hidden: false
    window: nightly
    options: { limit: 12 }
  defragment-hypervisors:
    armed: false
    schedule: "0 22 * * mon-thu"
    window: nightly
    options: { maxMoves: 200 }
#  drain-hypervisor:
#    armed: false
#    options: { remindMinutes: 60 }
#  reset-hypervisor:
#    armed: false
#  update-edpm:
#    armed: false
#    window: nightly
#    options: { stageMinutes: 90 }
#  update-ai-factory:
#    armed: false
#    window: nightly
#    options:
#      envFile: /etc/ai-factory/env
#      #backup: [/usr/local/bin/back-up-controllers]
#  upgrade-osism:
#    armed: false
#    window: nightly
#    options: { commandMinutes: 60, customers: { to: [announce@example.org] }, noticeHours: 24 }
#  scale-osism:
#    armed: false
#    window: nightly
#  upgrade-backend-ai:
#    armed: false
#    window: nightly
#    options:
#      components: { manager: [bai-m1], agent: [bai-a1, bai-a2], agent-watcher: [bai-a1, bai-a2], webserver: [bai-m1] }
#      user: bai
#      backup: [/usr/local/bin/save-database]
#      minorMinutes: 20
#      majorMinutes: 180
#  roll-services:
#    armed: false
#    window: nightly
#    options:
#      clusters:
#        database: { kind: galera, units: [mariadb], members: [ctl1, ctl2, ctl3] }
#      #before: [{ on: aquilon, run: [aq, compile, --hostname, "{{ machine }}"] }]
#      #updateProbe: site-has-its-packages
#  patch-compliance:
#    armed: false
#    schedule: "0 9 * * mon-fri"
#    catchUp: last
#    options:
#      feed: pakiti
#      maxOwnersPerDay: 5000
#      stopAt: { days: 14, mails: 20, bouncedPercent: 10, complainedPercent: 2 }
#      doubtAt: { servers: 10, vanishedPercent: 50 }
#      keepDays: 400
#      policy:
#        #timezone: Europe/London
#        workday: { from: "09:00", to: "17:00" }
#        workingDays: [mon, tue, wed, thu, fri]
#        holidays: [2026-12-24..2027-01-02]
#        #clockStart: firstSeen
#        #preset: recommended
#        #rules:
#        #  - { match: { kev: true, exposed: true }, grace: 2d, remind: daily, critical: true }
#        kev: []
#        exposure: { trustedSources: [], publicAddresses: [], blockedAddresses: [] }
#        #waitForAutoUpdates: 3d
#        minServerAge: 7d
#        escalation:
#          - { at: first, to: [owner] }
#          - { at: -2d, to: [owner] }
#          - { at: +0d, to: [owner, projectContacts] }
#          - { at: +3d, to: [owner, projectContacts, operators], propose: [lock] }
#        digest: { at: "09:00", days: [mon, tue, wed, thu, fri], criticalImmediately: true }
#        #quietHours: { from: "20:00", to: "07:00", exceptCritical: true }
#        #exemptions: [{ server: 3f2a0000-0000-4000-8000-000000000001, cve: CVE-2026-1234, until: 2026-12-31, reason: "release on Friday", approvedBy: kim }]
#        resolve: { afterCompletePolls: 2 }
#        reopenKeepsClock: 14d
#        hosts: {}
#        services: { users: [octavia, trove, magnum, heat, sahara, manila], projects: [service, services] }
#  read-bounces: { schedule: "*/15 * * * *" }
#  watch-announcements: { schedule: "*/15 * * * *", catchUp: last }
#  audit-cloud: { schedule: "0 7 * * *", options: { mail: true } }

# How long runs, logs and mails are kept.
#keep:
#  runsDays: 90
#  successfulRuns: 500
#  failedRuns: 500
#  logsDays: 90
#  mailsDays: 30
#  outputMiB: 16
#  ledgerDays: 400

# Tuning of the engine, which is rarely needed.
#engine:
#  concurrency: 8   # if set, it also limits long commands, parallel drains and cleanup
#  leaseMs: 6000
#  renewMs: 1500
#  reconcileMs: 2000
#  drainMs: 60000
#  hideMailMs: 120000
