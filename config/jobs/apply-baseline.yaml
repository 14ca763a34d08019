# An example of an Ansible playbook. Copy playbooks/baseline.yml along with this file, install ansible-core on the
# daemon's machine, and add this to nightshift.yaml: localCommands: { jobs: [apply-baseline] }
summary: Apply the baseline playbook to the database hosts, one at a time

options:
  contact: { type: string, pattern: '\S+@\S+', default: ops@example.org, about: The contact address shown at login }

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
