tests:
  - name: applies the inventory to all hosts
    osism: { commands: [{ apply: nova }] }
    commands:
      - command: osism get versions manager
        stdout: |
          | Module        | OSISM version   | Module release   |
          | kolla-ansible | 9.5.0           | 2024.2           |
      - { command: osism get tasks, effect: read }
      - { command: osism lock status, effect: read, stderr: Tasks are UNLOCKED }
      - { command: "*osism apply *", takes: 10m }
    expect:
      headline: The inventory was applied to all hosts.
      inOrder: ["*osism apply configuration*", "*osism apply hosts*"]
