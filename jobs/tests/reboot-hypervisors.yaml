tests:
  - name: reboots one hypervisor at a time, the empty one first
    options: { limit: 2 }
    expect:
      inOrder:
        ["hv03: reboot", "cloud: uncordon hv03", "cloud: liveMigrate *", "hv0?: reboot", "cloud: uncordon *"]
      never: ["*hv04*"] # disabled by somebody else
      mails: [{ to: operators@*, subject: "*2 rebooted*" }]
