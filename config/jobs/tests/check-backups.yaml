tests:
  - name: reports the host that has no recent backup
    hosts: { db01: { groups: [db] }, db02: { groups: [db] } }
    commands:
      - { command: script newest *, on: db02, exit: 1, stderr: no backup from the last 26 hours }
      - { command: script newest *, stdout: /var/backups/db/today.gz }
      - { command: gzip --test /var/backups/db/today.gz }
    expect:
      state: failed
      effects: []
      error: "*db02*no backup*"
