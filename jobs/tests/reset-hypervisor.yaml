tests:
  - name: resets a hypervisor that hung in its reboot, and leaves it disabled
    cloud: { bmc: true, faults: [never back] }
    before: [{ job: reboot-hypervisor, options: { hypervisor: hv03, backWithinMinutes: 3 }, state: failed }]
    options: { hypervisor: hv03 }
    expect: { effects: ["bmc: reset hv03"] }
