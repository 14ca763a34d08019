tests:
  - name: drains a hypervisor before its reboot, and enables it afterwards
    options: { hypervisor: hv01 }
    expect:
      inOrder: ["cloud: cordon hv01", "cloud: liveMigrate *", "hv01: reboot", "cloud: uncordon hv01"]

  - name: does not reboot when migrations fail
    options: { hypervisor: hv01 }
    cloud: { faults: [refuse] }
    expect:
      inOrder: ["cloud: cordon hv01", "cloud: uncordon hv01"]
      never: ["*: reboot"]
