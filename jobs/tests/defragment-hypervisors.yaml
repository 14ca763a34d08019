tests:
  - name: disables a hypervisor, then live-migrates its servers
    cloud: { hypervisors: 7, servers: 6 }
    options: { wanted: max }
    expect:
      inOrder: ["cloud: cordon *", "cloud: liveMigrate *"]
      never: ["*: reboot"]
