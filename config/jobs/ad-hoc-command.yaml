# Runs any command on a group of hosts. Whoever may start this job has all rights of the SSH user there.
#   nightshift run ad-hoc-command -o group=web -o command='uptime' --go --follow
title: Ad-hoc command
summary: Run a shell command on a group of hosts
restricted: true
options:
  group: { type: string, required: true, about: "A group of the inventories, or all" }
  command: { type: string, required: true, about: A command line for sh }
targets: { from: hosts, where: { group: "{{ options.group }}" }, pool: 10, maxFailed: 100% }
steps:
  - name: command
    script: eval "$1"
    args: ["{{ options.command }}"]
