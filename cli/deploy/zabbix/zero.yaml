# Templates for Zabbix 6.0 and 7.0. zeroproxy collects the items: see extras/zabbix.md in zero's documentation.
zabbix_export:
  version: '6.0'
  groups:
    - uuid: c0580cdc99be4c35ae1bae8bb4c3fda1
      name: Templates/zero
  templates:
    - uuid: e504517a256f492b9d3759398c463d23
      template: zero cluster
      name: zero cluster
      description: For hosts that zeroproxy registers with the metadata zero-cluster.
      groups:
        - name: Templates/zero
      tags:
        - {tag: zero, value: cluster}
      macros:
        - {macro: '{$ZERO.INTERVAL}', value: '10s'}
        - {macro: '{$ZERO.GRACE}', value: '1m'}
        - {macro: '{$ZERO.NODATA}', value: '3m'}
      items:
        - uuid: ee44c50d9dfd46a0b55dbcb7e1c9ac2a
          name: A leader answers
          key: zero.up
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: 99ee413a1e4442a89043f962b0204bbb
              name: No leader of the keepers answers
              expression: 'max(/zero cluster/zero.up,{$ZERO.GRACE})=0'
              priority: DISASTER
              description: Run zeroctl status. Check the keepers, and their network to the reporting zeroproxy.
            - uuid: f5dab49724f94446ad28e7cd39946e65
              name: zeroproxy sends no data
              expression: 'nodata(/zero cluster/zero.up,{$ZERO.NODATA},"strict")=1'
              priority: HIGH
              description: The whole fleet is unmonitored. Read the log of the reporting zeroproxy.
        - uuid: 07fd99a31d0342c1a03d4a247ce5c210
          name: Leader
          key: zero.cluster.leader
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: CHAR
          trends: '0'
        - uuid: 236efffbf8904bfa94de34e63c9c38c6
          name: Problems
          key: zero.cluster.problems
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: af8bbd5019c1425683cb29422b24259a
              name: The keepers report problems
              expression: 'min(/zero cluster/zero.cluster.problems,5m)>0'
              priority: WARNING
              description: The item Status lists the problems, as zeroctl status does.
        - uuid: 912afa410d8642d6a07323fd7050bd73
          name: Critical findings
          key: zero.cluster.critical
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: f3058d83dce14ababf4a7006836d1304
              name: The keepers report a critical finding
              expression: 'min(/zero cluster/zero.cluster.critical,5m)>0'
              priority: HIGH
              description: Writes are at risk, or the next failover would not work. The item Status has the texts and remedies.
        - uuid: 19ee493dbf8b4ae08c42cde3a24732b2
          name: Findings
          key: zero.cluster.findings
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: TEXT
          trends: '0'
          description: A JSON array with the kind, severity, subject and group of each finding.
        - uuid: 9db29858cbcb4ff3a0955844f21b68a4
          name: Status
          key: zero.cluster.status
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: TEXT
          trends: '0'
    - uuid: b26f3a7c7186442684099467bd20accd
      template: zero keeper
      name: zero keeper
      description: For hosts that zeroproxy registers with the metadata zero-keeper.
      groups:
        - name: Templates/zero
      tags:
        - {tag: zero, value: keeper}
      macros:
        - {macro: '{$ZERO.INTERVAL}', value: '10s'}
        - {macro: '{$ZERO.GRACE}', value: '1m'}
      items:
        - uuid: 6d5282007baf4e89b2c065d697f6f322
          name: The keeper answers
          key: zero.up
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: f1e0d6229ff1421695595a550de7708e
              name: The keeper does not answer
              expression: 'max(/zero keeper/zero.up,{$ZERO.GRACE})=0'
              priority: AVERAGE
              description: Start or replace the keeper before another keeper fails.
        - uuid: 88cacf8c88dd4787a3452a376b4254f6
          name: Role
          key: zero.keeper.role
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: CHAR
          trends: '0'
        - uuid: 8d53d791282f4863ad9a93f87ae978f4
          name: Term
          key: zero.keeper.term
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: 7fa8d83757fe4ff08f943bf117471f8d
              name: The keepers elect often
              expression: 'max(/zero keeper/zero.keeper.term,15m)-min(/zero keeper/zero.keeper.term,15m)>6'
              priority: WARNING
              description: Check the disks and the network of the keepers.
        - uuid: 83c74edcee8d4331a8a1c96db996e6b2
          name: Commit index
          key: zero.keeper.commit
          delay: '{$ZERO.INTERVAL}'
          history: 7d
        - uuid: 94d9cd47e9614d55b0eacf5f6247223b
          name: Ready
          key: zero.keeper.ready
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: d0b33ed2073c41a8b06f64f101034532
              name: The keeper is not ready
              expression: 'max(/zero keeper/zero.keeper.ready,5m)=0'
              priority: WARNING
              description: Read the log of the keeper.
    - uuid: 6e1114ed6b534b60b5b8b18ddb925060
      template: zero group
      name: zero group
      description: For hosts that zeroproxy registers with the metadata zero-group.
      groups:
        - name: Templates/zero
      tags:
        - {tag: zero, value: group}
      macros:
        - {macro: '{$ZERO.INTERVAL}', value: '10s'}
        - {macro: '{$ZERO.GRACE}', value: '1m'}
      items:
        - uuid: dcc8a7f864ae421784bf2e08674d1bdd
          name: The primary is writable
          key: zero.up
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: ccd771bafba344d89801bf4d10cb0a6f
              name: The host group has no writable primary
              expression: 'max(/zero group/zero.up,{$ZERO.GRACE})=0'
              priority: DISASTER
              description: Run zeroctl status. Check the primary and its agent.
        - uuid: c9930e80f6924593badd919b65ebfdc8
          name: Writable index
          key: zero.group.writable
          delay: '{$ZERO.INTERVAL}'
          history: 7d
        - uuid: 564150db703140d3afd69c90594f9204
          name: Primary
          key: zero.group.primary
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: CHAR
          trends: '0'
          triggers:
            - uuid: a83fe362b0114da4869af1cc4a52c2fd
              name: The primary has changed
              expression: 'changecount(/zero group/zero.group.primary,15m)>0'
              priority: INFO
              description: Run zeroctl switch list.
        - uuid: 4ae649e88f6d47b1b170399216d9b9ce
          name: Generation
          key: zero.group.generation
          delay: '{$ZERO.INTERVAL}'
          history: 7d
        - uuid: 5d0fbb3a2cb849d08ac517130899bddf
          name: Lag of the slowest replica
          key: zero.group.lag
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: FLOAT
          units: s
        - uuid: b0c1f13b748742b98ab4f2a6ed465d9f
          name: Held writes
          key: zero.group.held
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: fd24efcea9a94aa0990a3947c6bc2dd8
              name: Proxies hold writes
              expression: 'min(/zero group/zero.group.held,{$ZERO.GRACE})>0'
              priority: HIGH
              description: Run zeroctl status.
        - uuid: 1d23030464524a82ac7219d3b761b391
          name: Switching
          key: zero.group.switching
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: c4f14565b9b74a2595bf726290116cdb
              name: A switch does not end
              expression: 'min(/zero group/zero.group.switching,2m)>0'
              priority: HIGH
              description: Run zeroctl switch list.
        - uuid: fcf111af2ccc4e9b88ca1fd24b173c0c
          name: Frozen
          key: zero.group.frozen
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: 06b00ccd8eef4bd1b94c0c39077e283a
              name: The host group is frozen
              expression: 'min(/zero group/zero.group.frozen,{$ZERO.GRACE})>0'
              priority: HIGH
              description: Run zeroctl status to see what the keepers wait for.
        - uuid: c38693aea46a47bba1e964e490a9f4b7
          name: Degraded
          key: zero.group.degraded
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: 481e7a752dad49bda2d2fe585d53a63c
              name: Commits wait for no replica
              expression: 'min(/zero group/zero.group.degraded,{$ZERO.GRACE})>0'
              priority: AVERAGE
              description: A failover may lose writes. Bring a replica back.
    - uuid: 6991887a8d6f4457b3fade3afd66374e
      template: zero agent
      name: zero agent
      description: For hosts that zeroproxy registers with the metadata zero-agent.
      groups:
        - name: Templates/zero
      tags:
        - {tag: zero, value: agent}
      macros:
        - {macro: '{$ZERO.INTERVAL}', value: '10s'}
        - {macro: '{$ZERO.GRACE}', value: '1m'}
        - {macro: '{$ZERO.LAG.MAX}', value: '60'}
      items:
        - uuid: a9be7a32440e4108aec708038fe9dbc6
          name: The agent reports
          key: zero.up
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: 84b4ad51695f406eab60db7d9c030353
              name: The agent is silent
              expression: 'max(/zero agent/zero.up,{$ZERO.GRACE})=0'
              priority: AVERAGE
              description: Check the host and zeroagent.
        - uuid: 96c6779d1b1c45be9e2960e995050aae
          name: The database answers
          key: zero.agent.alive
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: 39669f10b2a4447989a9f6852621f0f2
              name: The database is down
              expression: 'max(/zero agent/zero.agent.alive,{$ZERO.GRACE})=0'
              priority: HIGH
              description: Read the log of the database server.
        - uuid: c0aed40840784de7be319396124797fb
          name: Load average over 1 minute
          key: zero.agent.load1
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: FLOAT
        - uuid: d0ad86924d63445b8018a13c058b4b59
          name: CPU load as a fraction
          key: zero.agent.cpu
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: FLOAT
        - uuid: b84a83a1cb2d428690e2e32c686ae5af
          name: Used memory as a fraction
          key: zero.agent.memory
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: FLOAT
        - uuid: 6e2ef60ba9b74dbd84a33084e1b3d9a9
          name: Connections
          key: zero.agent.connections
          delay: '{$ZERO.INTERVAL}'
          history: 7d
        - uuid: 2fd93bfc612747768036a7dc91f23d94
          name: Role
          key: zero.agent.role
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: CHAR
          trends: '0'
        - uuid: 3b4a2c3027424c51ad740ad681f934ed
          name: Replication lag
          key: zero.agent.lag
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: FLOAT
          units: s
          triggers:
            - uuid: eadba55095f44ea3bc66fa81fecf2f16
              name: The replica lags
              expression: 'min(/zero agent/zero.agent.lag,5m)>{$ZERO.LAG.MAX} and last(/zero agent/zero.agent.role)="replica"'
              priority: WARNING
              description: Check the load of the replica. For a delayed replica, raise the macro ZERO.LAG.MAX on this host.
        - uuid: 21b1ac23e4cb4f409ef92b605e44e06f
          name: Transactions in the binary log
          key: zero.agent.position
          delay: '{$ZERO.INTERVAL}'
          history: 7d
        - uuid: bce6a905088d430faf78f9683d7442cb
          name: Transactions received
          key: zero.agent.received
          delay: '{$ZERO.INTERVAL}'
          history: 7d
        - uuid: 25693e3b78f547d98f9e944a8467bb63
          name: Transactions applied
          key: zero.agent.applied
          delay: '{$ZERO.INTERVAL}'
          history: 7d
    - uuid: b6e0698356374ee1a7cc7087ad6383a0
      template: zero proxy
      name: zero proxy
      description: For hosts that zeroproxy registers with the metadata zero-proxy.
      groups:
        - name: Templates/zero
      tags:
        - {tag: zero, value: proxy}
      macros:
        - {macro: '{$ZERO.INTERVAL}', value: '10s'}
        - {macro: '{$ZERO.GRACE}', value: '1m'}
      items:
        - uuid: 18fd66a8d41944dc9630027ff82834c4
          name: The proxy is up
          key: zero.up
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          triggers:
            - uuid: ce7dbae003144eaebc62925b4f574087
              name: The proxy is not up
              expression: 'max(/zero proxy/zero.up,{$ZERO.GRACE})=0'
              priority: AVERAGE
              description: Run zeroctl proxy list.
        - uuid: 9b466fbea4db4e87a05d4e88a62f5dd8
          name: Load average over 1 minute
          key: zero.proxy.load1
          delay: '{$ZERO.INTERVAL}'
          history: 7d
          value_type: FLOAT
  graphs:
    - uuid: 0bd026a11e0946fd9e91c29b90e1a827
      name: Problems
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero cluster, key: zero.cluster.problems}}
    - uuid: d0e68072c5744e7587ada51ba4d37af4
      name: Commit index
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero keeper, key: zero.keeper.commit}}
    - uuid: 15bfbbe3603a4096945838f95b959e6c
      name: Term
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero keeper, key: zero.keeper.term}}
    - uuid: 43f5fdadaa274319b0a323076e2037d0
      name: Replication lag
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero group, key: zero.group.lag}}
    - uuid: 15581fc17daf413c970e3cfacd59489e
      name: Held writes
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero group, key: zero.group.held}}
    - uuid: 2775ca9d4ce0446d972666c5d722aae3
      name: Switches
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero group, key: zero.group.writable}}
        - {sortorder: '1', color: '2774A4', item: {host: zero group, key: zero.group.generation}}
    - uuid: 2c836f9a77d24b3c87214d64aac246e8
      name: Load
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero agent, key: zero.agent.load1}}
        - {sortorder: '1', color: '2774A4', item: {host: zero agent, key: zero.agent.cpu}}
        - {sortorder: '2', color: 'F63100', item: {host: zero agent, key: zero.agent.memory}}
    - uuid: 459df4e6d9eb4a9d9ea8cfd0d4b77065
      name: Connections
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero agent, key: zero.agent.connections}}
    - uuid: ec7e026fc8cb421b80bc4734d9954f5c
      name: Replication
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero agent, key: zero.agent.received}}
        - {sortorder: '1', color: '2774A4', item: {host: zero agent, key: zero.agent.applied}}
    - uuid: 140cc2484add43c08a75d5445cb723e1
      name: Load
      graph_items:
        - {sortorder: '0', color: '1A7C11', item: {host: zero proxy, key: zero.proxy.load1}}
