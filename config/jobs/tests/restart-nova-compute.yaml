tests:
  - name: does not restart nova-compute on a disabled hypervisor
    expect:
      effects:
        - "hv01: sudo systemctl restart nova-compute"
        - "hv02: sudo systemctl restart nova-compute"
        - "hv03: sudo systemctl restart nova-compute"
