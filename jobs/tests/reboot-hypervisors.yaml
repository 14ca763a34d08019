tests:
  - name: reboots one hypervisor at a time, the empty one first
    options: { limit: 2 }
    expect:
      inOrder:
        ["hv03: reboot", "cloud: uncordon hv03", "cloud: liveMigrate *", "hv0?: reboot", "cloud: uncordon *"]
      never: ["*hv04*"] # disabled by somebody else
      mails: [{ to: operators@*, subject: "*2 rebooted*" }]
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
      mails: [{ to: operators@*, subject: "*2 rebooted*" }]
