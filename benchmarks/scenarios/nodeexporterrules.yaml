# The alerts of the scenario node-exporter. They are plain PromQL, so that all systems accept them.
# Without stale markers, a relabelled host has two revisions for a while, so no rule matches on instance alone
# before it has aggregated.
groups:
  - name: hosts
    rules:
      - alert: Down
        expr: up{job="node"} == 0
        for: 2m
      - alert: Flapping
        expr: changes(up{job="node"}[30m]) > 4
      - alert: RarelyUpToday
        expr: avg_over_time(up{job="node"}[1d]) < 0.99
      - alert: Rebooted
        expr: node_time_seconds - node_boot_time_seconds < 600
      - alert: CollectorBroke
        expr: node_scrape_collector_success == 0 and node_scrape_collector_success offset 10m == 1
        for: 5m
      - alert: CPUBusy
        expr: 1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[2m])) > 0.9
        for: 10m
      - alert: CPUStolen
        expr: avg by (instance) (rate(node_cpu_seconds_total{mode="steal"}[5m])) > 0.15
        for: 10m
      - alert: CPUWaitsForDisks
        expr: avg by (instance) (rate(node_cpu_seconds_total{mode="iowait"}[5m])) > 0.25
        for: 10m
      - alert: CPUInKernel
        expr: sum by (instance) (rate(node_cpu_seconds_total{mode=~"system|irq|softirq"}[5m])) / sum by (instance) (rate(node_cpu_seconds_total[5m])) > 0.5
        for: 15m
      - alert: RunQueueLong
        expr: max by (instance) (node_load5) / count by (instance) (node_cpu_seconds_total{mode="idle"}) > 4
        for: 15m
      - alert: LoadAboveUsual
        expr: node_load15 > 4 + 3 * avg_over_time(node_load15[1d])
        for: 10m
      - alert: MemoryLow
        expr: node_memory_MemAvailable_bytes < 0.08 * node_memory_MemTotal_bytes
        for: 5m
      - alert: MemoryRunsOut
        expr: predict_linear(node_memory_MemAvailable_bytes[2h], 4 * 3600) < 0
        for: 30m
      - alert: MemoryStalls
        expr: rate(node_pressure_memory_stalled_seconds_total[2m]) > 0.1
        for: 5m
      - alert: MajorFaultsHigh
        expr: rate(node_vmstat_pgmajfault[2m]) > 800
        for: 5m
      - alert: SwapFull
        expr: node_memory_SwapFree_bytes < 0.2 * node_memory_SwapTotal_bytes
        for: 5m
      - alert: KilledForMemory
        expr: increase(node_vmstat_oom_kill[10m]) > 0
      - alert: FilesystemFull
        expr: node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.07 unless node_filesystem_readonly == 1
        for: 5m
      - alert: FilesystemFills
        expr: predict_linear(node_filesystem_avail_bytes{fstype!~"tmpfs|overlay"}[6h], 2 * 86400) < 0
        for: 30m
      - alert: InodesLow
        expr: node_filesystem_files_free < 0.05 * node_filesystem_files
        for: 5m
      - alert: FilesystemUnreadable
        expr: node_filesystem_device_error > 0
        for: 2m
      - alert: DiskSaturated
        expr: rate(node_disk_io_time_seconds_total[5m]) > 0.9
        for: 15m
      - alert: DiskReadsSlow
        expr: rate(node_disk_read_time_seconds_total[2m]) / (rate(node_disk_reads_completed_total[2m]) > 0) > 0.08
        for: 5m
      - alert: DiskWritesSlow
        expr: rate(node_disk_write_time_seconds_total[2m]) / (rate(node_disk_writes_completed_total[2m]) > 0) > 0.08
        for: 5m
      - alert: DiskTrafficHigh
        expr: sum by (instance) (rate(node_disk_read_bytes_total[5m]) + rate(node_disk_written_bytes_total[5m])) > 400e6
        for: 10m
      - alert: NetworkInboundHigh
        expr: sum by (instance) (rate(node_network_receive_bytes_total{device!="lo"}[5m])) > 110e6
        for: 10m
      - alert: NetworkOutboundHigh
        expr: sum by (instance) (rate(node_network_transmit_bytes_total{device!="lo"}[5m])) > 110e6
        for: 10m
      - alert: NetworkErrors
        expr: rate(node_network_receive_errs_total[5m]) + rate(node_network_transmit_errs_total[5m]) > 1
        for: 5m
      - alert: LinkFlapping
        expr: increase(node_network_carrier_changes_total[15m]) > 3
      - alert: Retransmissions
        expr: rate(node_netstat_Tcp_RetransSegs[5m]) > 0.05 * rate(node_netstat_Tcp_OutSegs[5m])
        for: 10m
      - alert: ListenQueueOverflows
        expr: increase(node_netstat_TcpExt_ListenOverflows[5m]) > 50
        for: 5m
      - alert: ConnectionTableFull
        expr: node_nf_conntrack_entries > 0.85 * node_nf_conntrack_entries_limit
        for: 5m
      - alert: FileDescriptorsLow
        expr: node_filefd_allocated > 0.85 * node_filefd_maximum
        for: 5m
      - alert: ClockDrifts
        expr: abs(avg_over_time(node_timex_offset_seconds[5m])) > 0.1
        for: 10m
      - alert: ClockUnsynchronised
        expr: max_over_time(node_timex_sync_status[5m]) == 0
        for: 10m
