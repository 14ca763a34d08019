tests:
  - name: disables a hypervisor, then moves its servers away
    cloud: { hypervisors: 7, servers: 6 }
    expect:
      inOrder: ["cloud: cordon *", "cloud: liveMigrate *"]
      never: ["*: reboot"]
