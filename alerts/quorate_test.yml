# Each alert fires once here, and none does during a rolling restart:
#
#   promtool test rules alerts/*_test.yml
rule_files: [quorate.yml]
evaluation_interval: 1m
tests:
# Three nodes are restarted one after the other, each for two minutes. The metadata leader
# moves, and a few writes and queries fail.
- name: a rolling restart
  interval: 1m
  input_series:
  - {series: 'up{job="quorate", instance="a"}', values: '1x59 0 0 1x120'}
  - {series: 'up{job="quorate", instance="b"}', values: '1x64 0 0 1x115'}
  - {series: 'up{job="quorate", instance="c"}', values: '1x69 0 0 1x110'}
  - {series: 'quorate_meta_map_current{instance="a"}', values: '1x59 stale _ 0 1x119'}
  - {series: 'quorate_meta_map_current{instance="b"}', values: '1x64 stale _ 0 1x114'}
  - {series: 'quorate_meta_map_current{instance="c"}', values: '1x69 stale _ 0 1x109'}
  - {series: 'quorate_meta_leaderless_sets{instance="a"}', values: '0x59 stale'}
  - {series: 'quorate_meta_leaderless_sets{instance="b"}', values: '_x60 2 0 0 0 stale'}
  - {series: 'quorate_meta_leaderless_sets{instance="c"}', values: '_x65 2 0 0 0 stale'}
  - {series: 'quorate_meta_leaderless_sets{instance="a", restarted="yes"}', values: '_x70 2 0x110'}
  - {series: 'quorate_meta_node_silence_seconds{instance="b", node="a"}', values: '_x60 60 120 0 0 stale'}
  - {series: 'quorate_meta_node_silence_seconds{instance="c", node="b"}', values: '_x65 60 120 0 0 stale'}
  - {series: 'quorate_meta_node_silence_seconds{instance="a", node="c"}', values: '_x70 60 120 0x109'}
  - {series: 'quorate_meta_node_clock_offset_seconds{instance="a", node="b"}', values: '0.002x180'}
  - {series: 'quorate_meta_seal_overdue_seconds{instance="a"}', values: '0x59 stale'}
  - {series: 'quorate_meta_replica_sets{instance="b", state="disputed"}', values: '0x64 stale _ 0x114'}
  - {series: 'quorate_remote_write_requests_total{instance="b", code="204"}', values: '0+600x64 stale _ 0+600x114'}
  - {series: 'quorate_remote_write_requests_total{instance="b", code="503"}', values: '0x59 20x5 stale _ 0x4 20x110'}
  - {series: 'quorate_write_requests_total{protocol="remote_write", result="accepted"}', values: '0+600x64 stale _ 0+600x114'}
  - {series: 'quorate_write_requests_total{protocol="remote_write", result="failed"}', values: '0x59 20x5 stale _ 0x4 20x110'}
  - {series: 'quorate_query_requests_total{instance="b", code="200"}', values: '0+60x64 stale _ 0+60x114'}
  - {series: 'quorate_query_requests_total{instance="b", code="503"}', values: '0x59 5x5 stale _ 0x4 5x110'}
  - {series: 'quorate_node_broken_replicas{instance="a"}', values: '0x59 stale _ 8 0x119'}
  - {series: 'quorate_node_damaged_files_total{instance="a"}', values: '0x59 stale _ 0x120'}
  - {series: 'quorate_node_free_bytes{instance="a"}', values: '100000000000x180'}
  - {series: 'quorate_node_space_level{instance="a"}', values: '0x180'}
  - {series: 'quorate_certificate_expiry_timestamp_seconds{instance="a", listener="http"}', values: '7776000x180'}
  - {series: 'quorate_tenant_refused_samples_total{instance="b", tenant="a"}', values: '0x180'}
  - {series: 'quorate_tenant_written_samples_total{instance="b", tenant="a"}', values: '0+900x64 stale _ 0+900x114'}
  - {series: 'quorate_config_last_reload_successful{instance="a"}', values: '1x180'}
  - {series: 'quorate_tenants_file_applied{instance="a"}', values: '1x180'}
  promql_expr_test:
  - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[3h]))', eval_time: 3h, exp_samples: []}
# Both nodes are gone.
- name: QuorateDown
  interval: 1m
  input_series:
  - {series: 'up{job="quorate", instance="a"}', values: '0x10'}
  - {series: 'up{job="quorate", instance="b"}', values: '0x10'}
  alert_rule_test:
  - alertname: QuorateDown
    eval_time: 10m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: No node of Quorate answers.
        description: "Nodes that answer Prometheus: 0. Samples are neither stored nor readable."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratedown
# One of three nodes is left.
- name: QuorateMetadataWithoutLeader
  interval: 1m
  input_series:
  - {series: 'quorate_meta_map_current{instance="a"}', values: '1x4 0x10'}
  - {series: 'quorate_meta_map_current{instance="b"}', values: '1x4 stale'}
  - {series: 'quorate_meta_map_current{instance="c"}', values: '1x4 stale'}
  alert_rule_test:
  - alertname: QuorateMetadataWithoutLeader
    eval_time: 10m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: The metadata has no leader.
        description: "Only 0% of the running nodes reach a metadata leader. No new day can begin, and nothing is repaired."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratemetadatawithoutleader
# Two of four shards have lost a majority.
- name: QuorateSetsWithoutLeader
  interval: 1m
  input_series:
  - {series: 'quorate_meta_leaderless_sets{instance="a"}', values: '0 0 2x10'}
  alert_rule_test:
  - alertname: QuorateSetsWithoutLeader
    eval_time: 10m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: Some shards have no quorum.
        description: "ReplicaSets without a leader: 2. Their samples are neither stored nor readable."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratesetswithoutleader
# A tenth of the requests fails. The waits of a tenant over its rate do not count.
- name: QuorateWritesFailing
  interval: 1m
  input_series:
  - {series: 'quorate_write_requests_total{instance="a", protocol="remote_write", result="accepted"}', values: '0+90x15'}
  - {series: 'quorate_write_requests_total{instance="a", protocol="remote_write", result="failed"}', values: '0+10x15'}
  - {series: 'quorate_write_requests_total{instance="a", protocol="remote_write", result="deferred"}', values: '0+400x15'}
  alert_rule_test:
  - alertname: QuorateWritesFailing
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, protocol: remote_write}
      exp_annotations:
        summary: Writes fail.
        description: "10% of the remote_write requests fail. Senders keep their samples and retry, but only for a while."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratewritesfailing
# Half of the few OTLP requests fail, beside many good remote writes. Deferred requests and a single failed import do not count.
- name: QuorateWritesFailing for one protocol
  interval: 1m
  input_series:
  - {series: 'quorate_write_requests_total{protocol="remote_write", result="accepted"}', values: '0+9000x15'}
  - {series: 'quorate_write_requests_total{protocol="remote_write", result="deferred"}', values: '0+9000x15'}
  - {series: 'quorate_write_requests_total{protocol="remote_write", result="failed"}', values: '0x15'}
  - {series: 'quorate_remote_write_requests_total{code="503"}', values: '0+9000x15'}
  - {series: 'quorate_write_requests_total{protocol="otlp", result="accepted"}', values: '0+10x15'}
  - {series: 'quorate_write_requests_total{protocol="otlp", result="deferred"}', values: '0+10x15'}
  - {series: 'quorate_write_requests_total{protocol="otlp", result="failed"}', values: '0+10x15'}
  - {series: 'quorate_write_requests_total{protocol="import", result="failed"}', values: '0x9 1x5'}
  alert_rule_test:
  - alertname: QuorateWritesFailing
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, protocol: otlp}
      exp_annotations:
        summary: Writes fail.
        description: "50% of the otlp requests fail. Senders keep their samples and retry, but only for a while."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratewritesfailing
# In one cluster, the senders have caught up after 20 minutes.
- name: QuorateWritesShed
  interval: 1m
  input_series:
  - {series: 'quorate_remote_write_shed_requests_total{cluster="eu", class="backlog"}', values: '0+100x35'}
  - {series: 'quorate_remote_write_shed_requests_total{cluster="us", class="backlog"}', values: '0+100x20 2000x14'}
  alert_rule_test:
  - alertname: QuorateWritesShed
    eval_time: 35m
    exp_alerts:
    - exp_labels: {severity: warning, cluster: eu}
      exp_annotations:
        summary: The cluster is overloaded.
        description: "Nodes have shed writes for 30 minutes, now 1.667 requests a second. Senders retry, but may never catch up."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratewritesshed
# In one cluster, every write waits 0.4 s for a disk. In the other, one in twenty does.
- name: QuorateWritesSlow
  interval: 1m
  input_series:
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="eu", le="0.016"}', values: '0+0x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="eu", le="0.256"}', values: '0+0x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="eu", le="0.512"}', values: '0+100x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="eu", le="+Inf"}', values: '0+100x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="us", le="0.016"}', values: '0+95x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="us", le="0.256"}', values: '0+95x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="us", le="0.512"}', values: '0+100x20'}
  - {series: 'quorate_remote_write_duration_seconds_bucket{cluster="us", le="+Inf"}', values: '0+100x20'}
  alert_rule_test:
  - alertname: QuorateWritesSlow
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: warning, cluster: eu}
      exp_annotations:
        summary: Writes are slow.
        description: "A tenth of the writes takes more than 486.4ms. Senders may fall behind."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratewritesslow
# A quarter of the queries fails.
- name: QuorateQueriesFailing
  interval: 1m
  input_series:
  - {series: 'quorate_query_requests_total{instance="a", endpoint="query", code="200"}', values: '0+75x20'}
  - {series: 'quorate_query_requests_total{instance="a", endpoint="query", code="503"}', values: '0+25x20'}
  alert_rule_test:
  - alertname: QuorateQueriesFailing
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: Queries fail.
        description: "25% of the queries fail. Dashboards and alerts that need them are blind."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratequeriesfailing
# Less than storage.low_space_bytes is free.
- name: QuorateDiskAlmostFull
  interval: 1m
  input_series:
  - {series: 'quorate_node_free_bytes{instance="a"}', values: '536870912x10'}
  - {series: 'quorate_node_space_level{instance="a"}', values: '1x10'}
  alert_rule_test:
  - alertname: QuorateDiskAlmostFull
    eval_time: 10m
    exp_alerts:
    - exp_labels: {instance: a, severity: critical}
      exp_annotations:
        summary: The disk of a node is almost full.
        description: "a has 512MiB left. It takes no new replicas, and soon no writes."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratediskalmostfull
# A node loses 1 GiB an hour, and has 16 left.
- name: QuorateDiskFilling
  interval: 1m
  input_series:
  - {series: 'quorate_node_free_bytes{instance="a"}', values: '25769803776-17895697x480'}
  alert_rule_test:
  - alertname: QuorateDiskFilling
    eval_time: 8h
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: The disk of a node will be full within two weeks.
        description: "a has 16GiB left, which will not last at the rate of the last days."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratediskfilling
# Two disks lose 1.125 GiB a day. After four days, one has 11.5 GiB left, and the other ten times as much.
- name: QuorateDiskFilling, slowly
  interval: 5m
  input_series:
  - {series: 'quorate_node_free_bytes{instance="a"}', values: '17179869184-4194304x1152'}
  - {series: 'quorate_node_free_bytes{instance="b"}', values: '128312147968-4194304x1152'}
  alert_rule_test:
  - alertname: QuorateDiskFilling
    eval_time: 71h
  - alertname: QuorateDiskFilling
    eval_time: 96h
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: The disk of a node will be full within two weeks.
        description: "a has 11.5GiB left, which will not last at the rate of the last days."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratediskfilling
# A node has been gone for 11 minutes.
- name: QuorateNodeSilent
  interval: 1m
  input_series:
  - {series: 'quorate_meta_node_silence_seconds{instance="a", node="node-1"}', values: '0x11'}
  - {series: 'quorate_meta_node_silence_seconds{instance="a", node="node-2"}', values: '0+60x11'}
  alert_rule_test:
  - alertname: QuorateNodeSilent
    eval_time: 11m
    exp_alerts:
    - exp_labels: {node: node-2, severity: warning}
      exp_annotations:
        summary: A node is gone.
        description: "The cluster has not heard from node-2 for 11m 0s."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratenodesilent
# Node a stalls and misses scrapes. The disk of b is slow for a few minutes.
- name: QuorateNodeImpaired
  interval: 1m
  input_series:
  - {series: 'quorate_node_impaired{instance="a", cause="stalls"}', values: '1x4 stale _ 1x4'}
  - {series: 'quorate_node_impaired{instance="b", cause="slow_disk"}', values: '1x4 0x6'}
  - {series: 'quorate_node_impaired{instance="c", cause="crash_loop"}', values: '1x11'}
  - {series: 'quorate_node_impaired{instance="d", cause="slow_disk"}', values: '1x11'}
  - {series: 'quorate_node_impaired{instance="d", cause="stalls"}', values: '0x11'}
  - {series: 'quorate_node_stall_seconds{instance="a"}', values: '0.25x11'}
  - {series: 'quorate_node_stall_seconds{instance="d"}', values: '0.001x11'}
  - {series: 'quorate_node_sync_seconds{instance="a"}', values: '0.002x11'}
  - {series: 'quorate_node_sync_seconds{instance="b"}', values: '0.4x4 0.002x6'}
  - {series: 'quorate_node_sync_seconds{instance="c"}', values: '0.002x11'}
  - {series: 'quorate_node_sync_seconds{instance="d"}', values: '0.4x11'}
  alert_rule_test:
  - alertname: QuorateNodeImpaired
    eval_time: 11m
    exp_alerts:
    - exp_labels: {instance: a, cause: stalls, severity: warning}
      exp_annotations:
        summary: A node is much slower than its peers.
        description: "a is impaired: stalls, with typical delays of 250ms."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratenodeimpaired
    - exp_labels: {instance: d, cause: slow_disk, severity: warning}
      exp_annotations:
        summary: A node is much slower than its peers.
        description: "d is impaired: slow_disk, with typical delays of 400ms."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratenodeimpaired
# Node a is down at most scrapes. b has crashed twice, and c was repaired and restarted.
- name: QuorateNodeCrashLooping
  interval: 1m
  input_series:
  - {series: 'quorate_node_recent_crashes{instance="a"}', values: '0 stale _ 5 stale'}
  - {series: 'quorate_node_recent_crashes{instance="b"}', values: '0 1 2x6'}
  - {series: 'quorate_node_recent_crashes{instance="c"}', values: '4x5 0x2'}
  alert_rule_test:
  - alertname: QuorateNodeCrashLooping
    eval_time: 8m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: A node keeps crashing.
        description: "a has crashed at least 5 times within an hour."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratenodecrashlooping
# A firewall is in the way in one cluster. In the other one, a node is down.
- name: QuorateLinkBroken
  interval: 1m
  input_series:
  - {series: 'quorate_peer_broken_links{cluster="one", instance="a"}', values: '1x11'}
  - {series: 'quorate_meta_node_silence_seconds{cluster="one", instance="a", node="node-2"}', values: '1x11'}
  - {series: 'quorate_peer_broken_links{cluster="two", instance="b"}', values: '1x11'}
  - {series: 'quorate_meta_node_silence_seconds{cluster="two", instance="b", node="node-2"}', values: '60+60x11'}
  alert_rule_test:
  - alertname: QuorateLinkBroken
    eval_time: 11m
    exp_alerts:
    - exp_labels: {cluster: one, instance: a, severity: warning}
      exp_annotations:
        summary: A link between nodes is broken.
        description: "Nodes that a does not reach, or too slowly: 1."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratelinkbroken
# No other node can take the replicas.
- name: QuorateReplicaBroken
  interval: 1m
  input_series:
  - {series: 'quorate_node_broken_replicas{instance="a"}', values: '2x70'}
  alert_rule_test:
  - alertname: QuorateReplicaBroken
    eval_time: 70m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: Broken replicas are not replaced.
        description: "Replicas on a that have been broken for an hour: 2. They were not replaced automatically."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratereplicabroken
- name: QuorateReplicasDiffer
  interval: 1m
  input_series:
  - {series: 'quorate_meta_replica_sets{instance="a", state="disputed"}', values: '1x1'}
  - {series: 'quorate_meta_replica_sets{instance="a", state="open"}', values: '8x1'}
  alert_rule_test:
  - alertname: QuorateReplicasDiffer
    eval_time: 1m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: Replicas have different samples.
        description: "ReplicaSets whose replicas do not agree on their samples: 1. Nothing of them is deleted until somebody decides."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratereplicasdiffer
- name: QuorateSealsOverdue
  interval: 1m
  input_series:
  - {series: 'quorate_meta_seal_overdue_seconds{instance="a"}', values: '0+60x180'}
  alert_rule_test:
  - alertname: QuorateSealsOverdue
    eval_time: 3h
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: Finished days are not sealed.
        description: "A day should have been sealed 3h 0m 0s ago. Until then, its series take memory and its logs take disk space."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratesealsoverdue
- name: QuorateDropsOverdue
  interval: 1m
  input_series:
  - {series: 'quorate_meta_drop_overdue_seconds{cluster="a"}', values: '172800x130'}
  - {series: 'quorate_meta_drop_overdue_seconds{cluster="b"}', values: '3600x130'}
  alert_rule_test:
  - alertname: QuorateDropsOverdue
    eval_time: 130m
    exp_alerts:
    - exp_labels: {cluster: a, severity: warning}
      exp_annotations:
        summary: Days past their retention are not dropped.
        description: "The retention of a day ended 2d 0h 0m 0s ago. The disks fill further."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratedropsoverdue

- name: QuorateFilesDamaged
  interval: 1m
  input_series:
  - {series: 'quorate_node_damaged_files_total{instance="a"}', values: '0x10 1x20'}
  alert_rule_test:
  - alertname: QuorateFilesDamaged
    eval_time: 30m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: Files of samples were damaged.
        description: "Damaged files found on a within a day: 1. Its disk may be failing."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratefilesdamaged
- name: QuorateReplicasHeld
  interval: 1m
  input_series:
  - {series: 'quorate_raft_held_replicas{instance="a"}', values: '0x10 7x20'}
  alert_rule_test:
  - alertname: QuorateReplicasHeld
    eval_time: 30m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: A disk went back in time, and its replicas have not caught up.
        description: "Replicas on a that neither vote nor count: 7."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratereplicasheld
- name: QuorateReplicaOutvoted
  interval: 1m
  input_series:
  - {series: 'quorate_node_differing_replicas_total{instance="a"}', values: '0x10 1x20'}
  alert_rule_test:
  - alertname: QuorateReplicaOutvoted
    eval_time: 30m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: A replica had other samples than the majority of its set.
        description: "Replicas on a that differed within a day: 1. Its memory or disk may be failing."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratereplicaoutvoted
- name: QuorateOpenReplicasDisagree
  interval: 1m
  input_series:
  - {series: 'quorate_node_disagreeing_replicas{instance="a"}', values: '0x10 1x20'}
  alert_rule_test:
  - alertname: QuorateOpenReplicasDisagree
    eval_time: 30m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: Open replicas have different samples, and no majority agrees.
        description: "Replicas on a that differ from another one: 1. All are kept, and queries may be wrong."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateopenreplicasdisagree
- name: QuorateDamageRemains
  interval: 1m
  input_series:
  - {series: 'quorate_node_damaged_replicas{instance="a"}', values: '0x10 1x20'}
  alert_rule_test:
  - alertname: QuorateDamageRemains
    eval_time: 30m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: Damaged replicas are not repaired.
        description: "Replicas on a that are damaged and not replaced: 1."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratedamageremains
- name: QuorateClockOff
  interval: 1m
  input_series:
  - {series: 'quorate_meta_node_clock_offset_seconds{instance="a", node="node-1"}', values: '0.001x15'}
  - {series: 'quorate_meta_node_clock_offset_seconds{instance="a", node="node-2"}', values: '-30x15'}
  alert_rule_test:
  - alertname: QuorateClockOff
    eval_time: 15m
    exp_alerts:
    - exp_labels: {node: node-2, severity: warning}
      exp_annotations:
        summary: The clock of a node is wrong.
        description: "The clock of node-2 differs by 30s from those of the other nodes. A minute is too much for a metadata leader."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateclockoff
# It expires on the fourth day.
- name: QuorateCertificateExpiring
  interval: 1m
  input_series:
  - {series: 'quorate_certificate_expiry_timestamp_seconds{instance="a", listener="peer"}', values: '345600x180'}
  - {series: 'quorate_certificate_expiry_timestamp_seconds{instance="a", listener="http"}', values: '7776000x180'}
  alert_rule_test:
  - alertname: QuorateCertificateExpiring
    eval_time: 3h
    exp_alerts:
    - exp_labels: {instance: a, listener: peer, severity: warning}
      exp_annotations:
        summary: A certificate expires soon.
        description: "The certificate of the peer listener of a expires in 3d 21h 0m 0s."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratecertificateexpiring
# One tenant in ten samples is over a limit.
- name: QuorateTenantRefused
  interval: 1m
  input_series:
  - {series: 'quorate_tenant_refused_samples_total{instance="a", tenant="team-a"}', values: '0+10x120'}
  - {series: 'quorate_tenant_written_samples_total{instance="a", tenant="team-a"}', values: '0+90x120'}
  - {series: 'quorate_tenant_refused_samples_total{instance="a", tenant="team-b"}', values: '0x120'}
  - {series: 'quorate_tenant_written_samples_total{instance="a", tenant="team-b"}', values: '0+90x120'}
  alert_rule_test:
  - alertname: QuorateTenantRefused
    eval_time: 2h
    exp_alerts:
    - exp_labels: {severity: warning, tenant: team-a}
      exp_annotations:
        summary: Samples of a tenant are rejected.
        description: "10% of the samples of tenant team-a are over a limit or invalid."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratetenantrefused
# Only the sum over both leaders is near the team's limit, and the tenant is far from its own.
- name: QuorateSeriesLimitNear
  interval: 1m
  input_series:
  - {series: 'quorate_tenant_limit_active_series{instance="a", tenant="shared", selector="{team=\"a\"}"}', values: '50x30'}
  - {series: 'quorate_tenant_limit_active_series{instance="b", tenant="shared", selector="{team=\"a\"}"}', values: '45x30'}
  - {series: 'quorate_tenant_limit_max_series{instance="a", tenant="shared", selector="{team=\"a\"}"}', values: '100x30'}
  - {series: 'quorate_tenant_limit_max_series{instance="b", tenant="shared", selector="{team=\"a\"}"}', values: '100x30'}
  - {series: 'quorate_tenant_limit_active_series{instance="a", tenant="shared"}', values: '890x30'}
  - {series: 'quorate_tenant_limit_max_series{instance="a", tenant="shared"}', values: '1000x30'}
  alert_rule_test:
  - alertname: QuorateSeriesLimitNear
    eval_time: 30m
    exp_alerts:
    - exp_labels: {severity: warning, tenant: shared, selector: '{team="a"}'}
      exp_annotations:
        summary: A tenant or a team is near its limit of series.
        description: 'Tenant shared uses 95% of its limit for {team="a"}.'
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateserieslimitnear
- name: QuorateMemoryShort
  interval: 1m
  input_series:
  - {series: 'go_memstats_heap_alloc_bytes{job="quorate", instance="a"}', values: '900 950 990 900 960 990 900 950 990 900 960 990 900 950 990 900 960 990 900 950 990 900 960 990 900 950 990 900 960 990 900 950 990 900 960 990 900 950 990 900 960'}
  - {series: 'go_gc_gomemlimit_bytes{job="quorate", instance="a"}', values: '1000x40'}
  alert_rule_test:
  - alertname: QuorateMemoryShort
    eval_time: 40m
    exp_alerts:
    - exp_labels: {instance: a, job: quorate, severity: warning}
      exp_annotations:
        summary: A node is short of memory.
        description: "a permanently uses 90% of its memory limit. It slows down, and rejects large queries."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratememoryshort
- name: QuorateSeriesMemoryShort
  interval: 1m
  input_series:
  - {series: 'quorate_series_memory_needed_bytes{job="quorate", instance="a"}', values: '900x10'}
  - {series: 'quorate_series_memory_limit_bytes{job="quorate", instance="a"}', values: '1000x10'}
  alert_rule_test:
  - alertname: QuorateSeriesMemoryShort
    eval_time: 10m
    exp_alerts:
    - exp_labels: {instance: a, job: quorate, severity: warning}
      exp_annotations:
        summary: A node has little or no memory for new series.
        description: "The series on a need 90% of their memory. From 100% on, new series are rejected."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateseriesmemoryshort
- name: QuorateOpenFilesShort
  interval: 1m
  input_series:
  - {series: 'process_open_fds{job="quorate", instance="a"}', values: '900x20'}
  - {series: 'process_max_fds{job="quorate", instance="a"}', values: '1000x20'}
  alert_rule_test:
  - alertname: QuorateOpenFilesShort
    eval_time: 20m
    exp_alerts:
    - exp_labels: {instance: a, job: quorate, severity: warning}
      exp_annotations:
        summary: A node has almost too many open files.
        description: "a has 90% of the files open that it may open."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateopenfilesshort
- name: QuorateConfigurationInvalid
  interval: 1m
  input_series:
  - {series: 'quorate_config_last_reload_successful{instance="a"}', values: '0x20'}
  - {series: 'quorate_tenants_file_applied{instance="a"}', values: '1x20'}
  - {series: 'quorate_tokens_file_applied{instance="b"}', values: '0x20'}
  alert_rule_test:
  - alertname: QuorateConfigurationInvalid
    eval_time: 20m
    exp_alerts:
    - exp_labels: {instance: b, severity: warning}
      exp_annotations:
        summary: A changed configuration is not in effect.
        description: "The configuration, tenants file or tokens file of b has an error (value 0). The last valid one still applies."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateconfigurationinvalid
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: A changed configuration is not in effect.
        description: "The configuration, tenants file or tokens file of a has an error (value 0). The last valid one still applies."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateconfigurationinvalid
- name: QuorateRulesFailing
  interval: 1m
  input_series:
  - {series: 'quorate_rule_groups_failing{instance="a"}', values: '1x20'}
  - {series: 'quorate_rule_groups_failing{instance="b"}', values: '0x20'}
  - {series: 'quorate_rule_groups_unassigned{instance="a"}', values: '2x20'}
  - {series: 'quorate_rule_groups_unassigned{instance="b"}', values: '2x20'}
  alert_rule_test:
  - alertname: QuorateRulesFailing
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: Rule groups are not evaluated, or their results are not stored.
        description: "3 rule groups fail. Their alerts may not fire, and their series have gaps."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoraterulesfailing

- name: QuorateRuleFilesNotApplied
  interval: 1m
  input_series:
  - {series: 'quorate_rule_files_applied{instance="a"}', values: '0x20'}
  - {series: 'quorate_rule_files_applied{instance="b"}', values: '1x17 0x2'} # a change is on its way
  alert_rule_test:
  - alertname: QuorateRuleFilesNotApplied
    eval_time: 20m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: Rule files are not in effect.
        description: "A rule file of a is invalid, or differs from the stored rules (value 0). The stored rules still apply."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoraterulefilesnotapplied

- name: QuorateAlertmanagersUnreachable
  interval: 1m
  input_series:
  - {series: 'quorate_alertmanagers_unreachable{instance="a"}', values: '1x20'}
  - {series: 'quorate_alertmanagers_unreachable{instance="b"}', values: '0x20'}
  alert_rule_test:
  - alertname: QuorateAlertmanagersUnreachable
    eval_time: 4m # a restart of the Alertmanager
  - alertname: QuorateAlertmanagersUnreachable
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: Alerts of rules in Quorate reach no Alertmanager.
        description: "Nodes whose alerts reach nobody: 1."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratealertmanagersunreachable

- name: QuorateAlertsUndelivered
  interval: 1m
  input_series:
  - {series: 'quorate_alerts_undelivered{instance="a"}', values: '3x20'}
  - {series: 'quorate_alerts_undelivered{instance="b"}', values: '0x20'}
  alert_rule_test:
  - alertname: QuorateAlertsUndelivered
    eval_time: 4m # a restart of the Alertmanager
  - alertname: QuorateAlertsUndelivered
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: Alerts of rules in Quorate are not delivered.
        description: "3 alerts have not reached an Alertmanager, or there is none."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratealertsundelivered

- name: QuorateForwarderStuck
  interval: 1m
  input_series:
  - {series: 'quorate_forwarders_failing{instance="a"}', values: '1x20'}
  - {series: 'quorate_forwarders_failing{instance="b"}', values: '0x20'}
  alert_rule_test:
  - alertname: QuorateForwarderStuck
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: A forwarder cannot send samples on.
        description: "The endpoints of 1 forwarders take no samples. They are sent later, as long as the retention keeps them."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateforwarderstuck

- name: QuorateArchiveUnreachable
  interval: 1m
  input_series:
  - {series: 'quorate_archive_unreachable{instance="a"}', values: '1x20'}
  - {series: 'quorate_archive_unreachable{instance="b"}', values: '0x9 1x4 0x5'}
  alert_rule_test:
  - alertname: QuorateArchiveUnreachable
    eval_time: 20m
    exp_alerts:
    - exp_labels: {instance: a, severity: warning}
      exp_annotations:
        summary: A node cannot reach the archive.
        description: "a cannot reach the archive (value 1). New samples may not be backed up, and queries over cold days fail."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratearchiveunreachable

# No point is complete after the 10th minute. The alert outlasts an election, and ends with the next complete point.
- name: QuorateBackupBehind
  interval: 1m
  input_series:
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="a"}', values: '0+60x10 600x87 stale'}
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="b"}', values: '_x100 0 600x19 7260+60x10'}
  - {series: 'quorate_archive_waiting_bytes{instance="a"}', values: '0x98 stale'}
  - {series: 'quorate_archive_waiting_bytes{instance="b"}', values: '_x100 0x31'}
  alert_rule_test:
  - alertname: QuorateBackupBehind
    eval_time: 100m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: The backup is behind.
        description: "A restore would lack the writes of the last 1h 30m 0s."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratebackupbehind
  - {alertname: QuorateBackupIncomplete, eval_time: 100m, exp_alerts: []}
  - {alertname: QuorateBackupBehind, eval_time: 122m, exp_alerts: []}

# A first upload advances for an hour, and then stops.
- name: QuorateBackupIncomplete
  interval: 1m
  input_series:
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="a"}', values: '0x200'}
  - {series: 'quorate_archive_waiting_bytes{instance="a"}', values: '65536-1024x60 4096x139'}
  alert_rule_test:
  - alertname: QuorateBackupIncomplete
    eval_time: 190m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No complete point is known, and the upload does not advance.
        description: "A restore may lack samples. Sealed files that wait for upload: 4kiB."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratebackupincomplete
  - {alertname: QuorateBackupIncomplete, eval_time: 150m, exp_alerts: []}
  - {alertname: QuorateBackupBehind, eval_time: 190m, exp_alerts: []}

# The leader has not read the archive since its start, and no sealed set waits.
- name: QuorateBackupIncomplete without a backlog
  interval: 1m
  input_series:
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="a"}', values: '0x70'}
  - {series: 'quorate_archive_waiting_bytes{instance="a"}', values: '0x70'}
  alert_rule_test:
  - alertname: QuorateBackupIncomplete
    eval_time: 70m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No complete point is known, and the upload does not advance.
        description: "A restore may lack samples. Sealed files that wait for upload: 0B."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratebackupincomplete

- name: QuorateArchiveForked
  interval: 1m
  input_series:
  - {series: 'quorate_archive_forks{instance="a"}', values: '1x20 0x10'}
  alert_rule_test:
  - alertname: QuorateArchiveForked
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: The archive has writes that the cluster may lack.
        description: "Points with such writes: 1. Disks went back in time, or a copy of them writes to the same archive."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratearchiveforked
  - {alertname: QuorateArchiveForked, eval_time: 25m, exp_alerts: []}

# A new leader has not checked the archive yet.
- name: QuorateArchiveObjectsMissing
  interval: 1m
  input_series:
  - {series: 'quorate_archive_missing_objects{instance="a"}', values: '0x9 3x9 stale'}
  - {series: 'quorate_archive_missing_objects{instance="b"}', values: '_x20 0x130'}
  alert_rule_test:
  - alertname: QuorateArchiveObjectsMissing
    eval_time: 30m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: The archive has lost objects.
        description: "Objects that points need and the archive lacks: 3. These points cannot be restored whole."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratearchiveobjectsmissing
  - {alertname: QuorateArchiveObjectsMissing, eval_time: 40m, exp_alerts: []}

# The first collection of a new leader fails too.
- name: QuorateArchiveNotCollected
  interval: 5m
  input_series:
  - {series: 'quorate_archive_collection_failed{instance="a"}', values: '1x35 stale'}
  - {series: 'quorate_archive_collection_failed{instance="b"}', values: '_x36 0x12 1x30'}
  alert_rule_test:
  - alertname: QuorateArchiveNotCollected
    eval_time: 370m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: Old points of the archive are not deleted.
        description: "The collection has failed for hours (value 1). The archive grows."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratearchivenotcollected
  - {alertname: QuorateArchiveNotCollected, eval_time: 5h, exp_alerts: []}

- name: QuorateRestoreOnHold
  interval: 5m
  input_series:
  - {series: 'quorate_restore_on_hold{instance="a"}', values: '1x80'}
  - {series: 'quorate_restore_on_hold{instance="b"}', values: '1x80'}
  alert_rule_test:
  - alertname: QuorateRestoreOnHold
    eval_time: 370m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: A restored cluster is still on hold.
        description: "Nodes on hold: 2. Backups, retention, purges, rules and forwarders wait."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoraterestoreonhold
  - {alertname: QuorateRestoreOnHold, eval_time: 5h, exp_alerts: []}

# It takes six hours. Meanwhile a day is sealed, the leader changes, and one collection is refused.
- name: a long first upload
  interval: 5m
  input_series:
  - {series: 'up{job="quorate", instance="a"}', values: '1x96'}
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="a"}', values: '0x47 stale'}
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="b"}', values: '_x48 0x23 21600+300x24'}
  - {series: 'quorate_archive_waiting_bytes{instance="a"}', values: '6000-100x23 4800-100x23 stale'}
  - {series: 'quorate_archive_waiting_bytes{instance="b"}', values: '_x48 2400-100x24 0x23'}
  - {series: 'quorate_archive_collection_failed{instance="b"}', values: '_x48 0x12 1x12 0x22'}
  promql_expr_test:
  - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[8h]))', eval_time: 8h, exp_samples: []}

- name: a point each hour
  interval: 5m
  input_series:
  - {series: 'up{job="quorate", instance="a"}', values: '1x47'}
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="a"}', values: '1x12 3601x11 7201x11 10801x10'}
  - {series: 'quorate_archive_waiting_bytes{instance="a"}', values: '0x47'}
  promql_expr_test:
  - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[235m]))', eval_time: 235m, exp_samples: []}

- name: an archive that is ended
  interval: 5m
  input_series:
  - {series: 'up{job="quorate", instance="a"}', values: '1x48'}
  - {series: 'quorate_archive_complete_timestamp_seconds{instance="a"}', values: '1+300x6 stale'}
  - {series: 'quorate_archive_waiting_bytes{instance="a"}', values: '0x6 stale'}
  - {series: 'quorate_archive_unreachable{instance="a"}', values: '0x48'}
  - {series: 'quorate_restore_on_hold{instance="a"}', values: '0x48'}
  promql_expr_test:
  - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[4h]))', eval_time: 4h, exp_samples: []}
# One node has restarted, and has not counted yet. An operator confirms the change after 20 minutes.
- name: QuorateRetentionUnconfirmed
  interval: 1m
  input_series:
  - {series: 'quorate_retention_unconfirmed_tenants{instance="a"}', values: '2x20 0x5'}
  - {series: 'quorate_retention_unconfirmed_tenants{instance="b"}', values: '2x10 0 2x8 0x5'}
  alert_rule_test:
  - alertname: QuorateRetentionUnconfirmed
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: A retention from a file hides samples, which will be purged.
        description: "Tenants with such samples: 2. Restore the file within a week of its change, or confirm the change."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quorateretentionunconfirmed
  - {alertname: QuorateRetentionUnconfirmed, eval_time: 22m, exp_alerts: []}

# One node has rejected a renewal. On another, the key arrives a minute after its certificate.
- name: QuorateCertificateUnusable
  interval: 1m
  input_series:
  - {series: 'quorate_certificate_usable{instance="a", listener="peer", source="in_use"}', values: '1x15'}
  - {series: 'quorate_certificate_usable{instance="a", listener="peer", source="on_disk"}', values: '1 0x14'}
  - {series: 'quorate_certificate_usable{instance="b", listener="peer", source="on_disk"}', values: '1x14 0'}
  alert_rule_test:
  - alertname: QuorateCertificateUnusable
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: warning, instance: a, listener: peer, source: on_disk}
      exp_annotations:
        summary: A certificate does not work.
        description: "The certificates (on_disk) of the peer listener of a do not work (value 0). Correct them before the node restarts."
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/runbook.md#quoratecertificateunusable
