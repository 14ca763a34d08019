# An example of a list option, excluded hosts, and one mail with the output of all hosts.
summary: Delete old compressed logs

options:
  groups: { type: list, values: [web, db], default: [web, db], about: The groups of hosts to clean }
  days: { type: integer, min: 7, default: 30, about: How many days of logs to keep }

targets:
  from: hosts
  where: { group: "{{ options.groups }}" }
  except: { tag: keep-logs }
  batch: 10
  maxFailed: 3

steps:
  - name: clean
    script: |
      #!/bin/bash
      set -euo pipefail
      count=$(find /var/log -xdev -type f -name '*.gz' -mtime "+$1" -delete -print | wc -l)
      echo "deleted $count"
    args: ["{{ options.days }}"]
    capture: { files: 'deleted (\d+)' }
    sudo: true
    effect: idempotent
  - mail:
      to: operators
      subject: Logs older than {{ options.days }} days were deleted
      text: |
        Files deleted on each host:
        {{ steps.clean.files }}
