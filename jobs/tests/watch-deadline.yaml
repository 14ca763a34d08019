tests:
  - name: forecasts a deadline that is not at risk, without a mail or a change
    options: { by: 3d, hosts: [hv03] }
    expect:
      headline: "1 hypervisor should be done by *, in time for the deadline of Fri 27 Nov."
      never: ["*: reboot", "cloud: cordon *"]
      mails: []
