tests:
  - name: changes nothing if the moved servers are well
    before: [{ job: reboot-hypervisor, options: { hypervisor: hv01 } }]
    expect: { effects: [] }
