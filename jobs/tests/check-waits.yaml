tests:
  - name: changes nothing for a hypervisor that is not waiting
    options: { hypervisors: [hv01] }
    expect: { effects: [] }
