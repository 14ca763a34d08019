# An example of an Ansible playbook. It needs playbooks/baseline.yml beside it, ansible-core on the daemon's machine,
# and in nightshift.yaml: localCommands: { jobs: [apply-baseline] }
summary: Apply the baseline playbook to the database hosts, one at a time

options:
  contact: { type: string, pattern: '\S+@\S+', default: ops@example.org, about: The address shown at login }

targets:
  from: hosts
  where: { group: db }

steps:
  - name: baseline
    ansible:
      playbook: playbooks/baseline.yml
      vars: { contact: "{{ options.contact }}" }
      become: true
    effect: idempotent
    timeout: 30m
