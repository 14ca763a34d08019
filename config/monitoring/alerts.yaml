# Alert rules for Prometheus. All daemons of an installation report the same counts, hence `max without (instance)`.
# Prometheus renames the label `job` of these metrics to `exported_job`.
groups:
  - name: nightshift
    rules:
      - alert: NightshiftDown
        # The first part names the installation, and fires even while another one is up.
        expr: >-
          (max by (job) (up) == 0 and on (job) last_over_time(nightshift_redis_up[7d]))
          or on () absent(nightshift_redis_up)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'No Nightshift daemon{{ with $labels.job }} of {{ . }}{{ end }} can be scraped'
          description: 'Check the service, and the token that Prometheus uses: nightshift health'
      - alert: NightshiftCannotWork
        # Each daemon judges itself, so this alert keeps its instance.
        expr: nightshift_healthy == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The daemon {{ $labels.instance }} cannot do its work'
          description: 'For the reason, run this on its machine: nightshift health'
      - alert: NightshiftRedisDown
        expr: max without (instance) (nightshift_redis_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'No daemon reaches Redis'
          description: 'Runs wait, and a hypervisor may stay disabled. Check Redis: nightshift check-config --connect'
      - alert: NightshiftRedisLostData
        expr: max without (instance) (nightshift_redis_doubted) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Redis lost data, so no job is started'
          description: 'Read the handback folder in the state directory, then: nightshift accept-redis'
      - alert: NightshiftJobFailing
        expr: max without (instance) (nightshift_job_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The job {{ $labels.exported_job }} is failing'
          description: 'See: nightshift runs --job {{ $labels.exported_job }}'
      - alert: NightshiftDecisionNeeded
        expr: max without (instance) (nightshift_runs{state="needs-decision"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'A run of {{ $labels.exported_job }} needs a decision'
          description: 'See: nightshift runs --state needs-decision'
      - alert: NightshiftStillFrozen
        expr: max without (instance) (nightshift_frozen) == 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: 'Maintenance has been frozen for a day'
          description: 'See who froze it, and why: nightshift activity'
      - alert: NightshiftMailsStuck
        expr: max without (instance) (nightshift_mails_waiting) > 0
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: 'The outbox has not been empty for three hours'
          description: 'Check the relay: nightshift check-config --connect'
      - alert: NightshiftHypervisorFailed
        expr: sum by (job) (max without (instance) (nightshift_hypervisors_failed_unclaimed)) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Hypervisors out of service after a failed reboot: {{ $value }}'
          description: 'See: nightshift hypervisors --state failed'
      - alert: NightshiftFleetNotChecked
        expr: time() - max without (instance) (nightshift_hypervisors_seen_timestamp_seconds) > 8 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'No job has checked the hypervisors for eight days'
          description: 'See: nightshift schedule'
      - alert: NightshiftDeadlineAtRisk
        expr: max without (instance) (nightshift_campaign_on_time) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The reboot campaign is expected to miss its deadline'
          description: 'See what would help: nightshift forecast'
      - alert: NightshiftMachinesOverdue
        expr: max without (instance) (nightshift_patch_machines{state="overdue"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Security updates are overdue on hypervisors or controllers'
          description: 'See: nightshift why patching'
      - alert: NightshiftFindingsOverdue
        expr: sum by (job, rule) (max without (instance) (nightshift_findings{state="overdue"})) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Overdue patch findings under the rule {{ $labels.rule }}: {{ $value }}'
          description: 'See: nightshift findings --state overdue'
