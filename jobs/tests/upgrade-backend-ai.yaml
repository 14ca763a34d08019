tests:
  - name: notifies users of the start time, then stops, backs up, upgrades and restarts the cluster
    options:
      release: 24.03.11
      components: { manager: [m1], agent: [a1] }
      backup: [backup-database]
      notify: [users@example.org]
      noticeHours: 48
    answers: { "upgrade to *": yes }
    commands:
      - {
          command: "* look backendai-*",
          after: "*pip install *",
          effect: read,
          stdout: "unit backendai\nActiveState=active\nVersion: 24.3.11\n",
        }
      - {
          command: "* look backendai-*",
          effect: read,
          stdout: "unit backendai\nActiveState=active\nVersion: 24.3.10\n",
        }
      - { command: "*pip index versions *", stdout: "Available versions: 24.3.11, 24.3.10\n" }
      - { command: "* shipped *==24.03.10", stdout: "<base> -> r1\n" }
      - { command: "* shipped *==24.03.11", stdout: "<base> -> r1\nr1 -> r2\n" }
      - { command: "*alembic current", stdout: "r1 (head)\n" }
      - { command: "*etcd get *status", after: "*etcd put *running", effect: read, stdout: running }
      - { command: "*etcd get *status", after: "*etcd put *frozen", effect: read, stdout: frozen }
      - { command: "*etcd get *status", effect: read, stdout: running }
      - { command: "*docker ps *", effect: read }
      - { command: "*curl *", effect: read, stdout: "200" }
    expect:
      inOrder:
        [
          "*systemctl stop *",
          "m1: backup-database",
          "*pip install *==24.03.11",
          "*alembic upgrade head",
          "*systemctl start *",
        ]
      mails:
        - { to: operators@* }
        - { to: users@example.org, text: "*starting on Thu 26 Nov 2026 10:* at the earliest*" }
        - { to: users@example.org, subject: "*available again*" }
