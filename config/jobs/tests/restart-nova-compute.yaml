tests:
  - name: leaves out hv04, which is disabled
    expect:
      effects:
        - "hv01: sudo systemctl restart nova-compute"
        - "hv02: sudo systemctl restart nova-compute"
        - "hv03: sudo systemctl restart nova-compute"
