tests:
  - name: reports at once and the next morning, and changes nothing
    options: { by: 3d, hosts: [hv03] }
    within: 23h
    expect:
      state: waiting
      never: ["*: reboot", "cloud: cordon *"]
      mails:
        - { to: operators@*, subject: "*Reboots due *1 hypervisor left" }
        - { to: operators@*, subject: "*Reboots due *1 hypervisor left" }
