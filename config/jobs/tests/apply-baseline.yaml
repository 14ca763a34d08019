tests:
  - name: runs the playbook once for each database host
    hosts: { db01: { groups: [db] }, db02: { groups: [db] }, web01: { groups: [web] } }
    commands: [{ command: ansible-playbook *, takes: 3m }]
    expect:
      effects: ["localhost: ansible-playbook *baseline.yml --become", "localhost: ansible-playbook *baseline.yml --become"]
