# An example job in YAML. Copy it to your `jobsDir`; the name of the file is the name of the job.
# Restarting nova-compute breaks migrations in progress, so do not run it during a drain.
summary: Restart nova-compute on the enabled hypervisors, four at a time

targets:
  from: hypervisors
  where: { up: true, enabled: true }
  batch: 4

steps:
  - name: restart
    ssh: [sudo, systemctl, restart, nova-compute]
    effect: idempotent   # may be repeated after a crash
  - name: check
    wait: { ssh: [systemctl, is-active, nova-compute], stdout: active, within: 2m }
