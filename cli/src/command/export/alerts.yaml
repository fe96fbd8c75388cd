# Alerts over the metrics of `topology console` and of the services: written by `topology export grafana`.
groups:
  - name: kafka
    rules:
      - alert: ClusterNotKnown
        expr: kminion_exporter_up == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The cluster or the registry answers only in part: the console says what is missing" }
      - alert: BrokerDown
        expr: topology_broker_up == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Broker {{ $labels.broker_id }} does not answer" }
      - alert: RegistryDown
        expr: topology_registry_up == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The schema registry does not answer: services cannot start, nor read records of schemas that are new to them" }
      - alert: PartitionsLeaderless
        expr: topology_partitions_leaderless > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} partitions have no leader: nobody can write or read them" }
      - alert: PartitionsUnderReplicated
        expr: topology_partitions_under_replicated > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} partitions have fewer replicas in sync than they should" }
      - alert: DiskFillsUp
        expr: predict_linear(topology_broker_free_bytes[6h], 24 * 3600) < 0
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.path }} of broker {{ $labels.broker_id }} is full within a day" }
      - alert: ManifestDiffers
        expr: topology_manifest_differences > 0
        for: 1h
        labels: { severity: info }
        annotations: { summary: "The cluster differs from the manifest: `topology plan` says how" }

  - name: services
    rules:
      - alert: GroupDoesNotKeepUp
        expr: topology_consumer_group_verdict{verdict=~"falls-behind|stalled|stopped"} == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The group {{ $labels.group_id }} does not keep up: {{ $labels.verdict }}" }
      - alert: ServiceNotReady
        expr: topology_process_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.process }} is not ready" }
      - alert: ServiceRestarts
        expr: increase(topology_process_restarts_total[10m]) > 3
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.process }} ends again and again" }
      - alert: RecordsGivenUp
        expr: increase(topology_records_dead_total[5m]) > 0
        labels: { severity: warning }
        annotations: { summary: "Records of {{ $labels.topic }} have become dead letters: `topology dlq list` says why" }
      - alert: RecordsLate
        expr: increase(topology_records_late_total[5m]) > 0
        labels: { severity: warning }
        annotations: { summary: "Stage {{ $labels.stage }} of {{ $labels.instance }} has dropped late records, so its results are incomplete: an input is out of order by more than `grace`" }
      - alert: RecordsLost
        expr: increase(topology_records_lost_total[5m]) > 0
        labels: { severity: critical }
        annotations: { summary: "Records of {{ $labels.topic }} were deleted before {{ $labels.instance }} read them" }
      - alert: RecordsNotWritten
        expr: increase(topology_records_unproduced_total[5m]) > 0
        labels: { severity: critical }
        annotations: { summary: "Kafka has not taken records for {{ $labels.topic }}" }
      - alert: OutboxWaits
        expr: topology_outbox_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Records wait in the outbox of {{ $labels.instance }}" }
