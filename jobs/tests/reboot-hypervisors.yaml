tests:
  - name: reboots one hypervisor at a time, the empty one first
    options: { limit: 2, rings: [] }
    expect:
      inOrder:
        ["hv03: reboot", "cloud: uncordon hv03", "cloud: liveMigrate *", "hv0?: reboot", "cloud: uncordon *"]
      never: ["*hv04*"] # disabled by somebody else
      mails: [{ to: operators@*, subject: "*2 hypervisors patched*" }]
  - name: drains hypervisors of two zones at once
    cloud: { hypervisors: 12, servers: 19 }
    options: { hosts: [hv01, hv07], parallel: { hypervisors: 2, servers: 2 }, pollMs: 20000 }
    expect:
      inOrder:
        [
          "cloud: cordon *",
          "cloud: cordon *",
          "cloud: liveMigrate *",
          "cloud: uncordon *",
          "cloud: uncordon *",
        ]
      mails: [{ to: operators@*, subject: "*2 hypervisors patched*" }]
  - name: selects the package snapshot once the hypervisor is empty, before its reboot
    options:
      hosts: [hv01]
      snapshot: 20261201
      snapshotProbe: which-snapshot
      updateProbe: "true"
      before: [{ on: aquilon, run: [aq, manage, "{{ machine }}", "{{ snapshot }}"] }]
    commands:
      - { command: "*aq manage *", on: aquilon, takes: 1m }
      - { command: "*which-snapshot*", after: "*aq manage*", stdout: "20261201", effect: read }
      - { command: "*which-snapshot*", stdout: "20261101", effect: read }
    expect:
      inOrder:
        ["cloud: liveMigrate *", "aquilon: aq manage hv01 20261201", "hv01: reboot", "cloud: uncordon hv01"]
  - name: does not move a hypervisor to an older snapshot
    options:
      hosts: [hv01]
      snapshot: 20261201
      snapshotProbe: which-snapshot
      updateProbe: "true"
      before: [{ on: aquilon, run: [aq, manage, "{{ machine }}", "{{ snapshot }}"] }]
    commands: [{ command: "*which-snapshot*", stdout: "20270101", effect: read }]
    expect:
      effects: []
