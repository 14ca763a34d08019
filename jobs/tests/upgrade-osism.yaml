tests:
  - name: applies the roles of the sequence in order
    osism:
      commands:
        - { apply: keystone, action: upgrade, felt: everybody }
        - { apply: nova, action: upgrade, felt: customers }
    answers: { "*": yes }
    commands:
      - command: osism get versions manager
        stdout: |
          | Module        | OSISM version   | Module release   |
          | kolla-ansible | 9.5.0           | 2024.2           |
      - { command: osism get tasks, effect: read }
      - { command: osism lock status, effect: read, stderr: Tasks are UNLOCKED }
      - { command: "*osism apply *", takes: 10m }
    expect:
      inOrder: ["*osism apply -a upgrade keystone", "*osism apply -a upgrade nova"]
