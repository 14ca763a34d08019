# An example job in YAML. Copy it to your `jobsDir`; the name of the file is the name of the job.
# `nightshift run restart-metadata-agents --option version=24.1` shows what it would do, and changes nothing.
summary: Restart the metadata agents that run an old version, three at a time

options:
  version: { type: string, pattern: '\d+(\.\d+)*', required: true, about: The version that should be running }

# You can filter hypervisors by aggregate, zone, name (with *), up and enabled. A hypervisor must match every key.
targets:
  from: hypervisors
  where: { aggregate: general, up: true }
  batch: 3            # three at a time; the next batch starts when the whole batch has finished
  maxFailed: 1        # if more than one fails, the remaining hypervisors are skipped
  takes: 10m          # a hypervisor is started only if the maintenance window stays open this long

# Logs show each step with its target, as in "restart hv07". `{{ }}` inserts one value, which no shell interprets.
steps:
  - name: restart
    ssh: [sudo, systemctl, restart, neutron-metadata-agent]
    # The effect says whether the step is safe to repeat: read (it changes nothing), idempotent (repeating is harmless),
    # verify (a check decides), or once (the default: if the outcome is unknown, an operator is asked).
    effect: idempotent
    unless: { ssh: [cat, /run/neutron-metadata-agent.version], stdout: "{{ options.version }}" }
    expect: { exit: 0 }
    timeout: 2m
  - name: active
    wait: { ssh: [systemctl, is-active, neutron-metadata-agent], stdout: active, within: 5m }

# These steps always run, even if the run fails or is cancelled.
finally:
  - mail: { to: operators, template: report }
