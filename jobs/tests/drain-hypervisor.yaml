tests:
  - name: runs the command on the empty hypervisor, then enables it
    options: { hypervisor: hv02, reason: new firmware, commands: [{ run: [update-firmware] }] }
    commands: [{ command: update-firmware, takes: 10m }]
    expect:
      inOrder: ["cloud: cordon hv02", "cloud: liveMigrate *", "hv02: update-firmware", "cloud: uncordon hv02"]
