tests:
  - name: updates the packages of the nodes with one deployment
    options: { phase: system }
    kubernetes:
      - list: openstackversions
        items:
          - metadata: { name: openstack }
            spec: { targetVersion: 18.0.4 }
            status: { deployedVersion: 18.0.4, availableVersion: 18.0.4, conditions: [] }
      - list: openstackdataplaneservices
        items: [{ metadata: { name: update-system }, spec: { edpmServiceType: update-system } }]
      - list: openstackdataplanenodesets
        items: [{ metadata: { name: compute }, spec: { services: [nova], nodes: { compute-0: {} } } }]
      - list: openstackdataplanedeployments
        after: "kubernetes: create *"
        items:
          - metadata:
              name: nightshift-update-system-test-a1
              labels: { nightshift/version: test, nightshift/phase: update-system }
            spec: { nodeSets: [compute], servicesOverride: [update-system] }
            status:
              conditions: [{ type: DeploymentReady, status: "True" }]
              nodeSetConditions: { compute: [{ type: NodeSetDeploymentReady, status: "True" }] }
    expect:
      effects: ["kubernetes: create OpenStackDataPlaneDeployment *"]
