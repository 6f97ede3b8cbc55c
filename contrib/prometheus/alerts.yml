# Alerts on a tidings cluster. They expect that the job that scrapes the members is named "tidings". Test them with:
# promtool test rules alerts_test.yml
groups:
  - name: tidings
    rules:
      - alert: TidingsMemberNotScraped
        expr: up{job="tidings"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          description: "Either the agent is down, or Prometheus cannot reach its HTTP address."
      - alert: TidingsIsolated
        expr: tidings_isolated == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches no other member"
          description: "It keeps its last view. Check its network, and whether UDP is blocked."
      - alert: TidingsPartitionSuspected
        expr: sum by (job) (tidings_partition_suspected) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} members suspect a partition of the cluster"
          description: "So many members were lost at once that a partition is likelier than crashes. They are not declared down for now."
      - alert: TidingsViewsDiffer
        expr: max by (job) (tidings_cluster_size) != min by (job) (tidings_cluster_size)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Members disagree on the size of the cluster"
          description: "They should agree within seconds. Compare two of them with tidings diff A B."
      - alert: TidingsFingerprintsDiffer
        expr: >
          sum by (job, instance) (rate(tidings_fingerprints_received_total{result="different"}[5m]))
          / sum by (job, instance) (rate(tidings_fingerprints_received_total[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has another view than most members"
          description: "Either records change all the time, or anti-entropy fails: see tidings_anti_entropy_exchanges_failed_total."
      - alert: TidingsMembersUnreachable
        expr: max by (job) (tidings_members{state="unreachable"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members do not answer"
          description: "tidings explain MEMBER shows why a member was found unreachable."
      - alert: TidingsMembersDown
        expr: max by (job) (tidings_members{state="down"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members are down"
          description: "They have crashed or are cut off; tidings members names them. They are listed for ten minutes, and then this alert ends."
      - alert: TidingsSuspectedWrongly
        expr: rate(tidings_suspected_total[15m]) * 60 > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is suspected again and again, although it runs"
          description: "Its responses are late or lost: check its load, its pauses and its network."
      - alert: TidingsUnwell
        expr: tidings_health_score >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a health score of {{ $value }} (0 is healthy, 8 is the worst)"
          description: "Its own probes fail, or its process is paused. It waits longer before it suspects others."
      - alert: TidingsStalls
        expr: increase(tidings_driver_stalls_total[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was paused {{ $value }} times in 15 minutes"
          description: "The process or its machine did not run for more than 250 ms. Check CPU limits, swapping and snapshots."
      - alert: TidingsLimitHit
        expr: sum by (job, instance, limit) (increase(tidings_limits_hit_total[15m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hit the limit of {{ $labels.limit }}"
          description: "Everything above the limit was dropped, refused or delayed."
      - alert: TidingsQueueFills
        expr: tidings_queue_length / on (job, instance, queue) tidings_queue_limit > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
      - alert: TidingsForgedDatagrams
        expr: sum by (job, instance, why) (rate(tidings_seal_refused_total{why=~"forged|unknown_key|clear"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses datagrams: {{ $labels.why }}"
          description: "They come from another cluster, a member with an old key, or an attacker."
      - alert: TidingsBug
        expr: increase(tidings_bugs_total[1h]) > 0 or increase(tidings_seal_not_sealed_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a bug in tidings"
          description: "Please report it, with the file that tidings debug writes."
      - alert: TidingsServicesNotSaved
        expr: increase(tidings_agent_saves_failed_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot save its services"
          description: "Services that were registered over HTTP would be lost at a restart. Check its data directory."
      - alert: TidingsEntriesWithheld
        expr: tidings_agent_withheld > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} withholds {{ $value }} entries"
          description: "No client finds them. tidings withheld lists them, and registers or discards them."
      - alert: TidingsEntriesNotTaken
        expr: max by (job) (tidings_agent_not_taken) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "no agent serves {{ $value }} entries whose holder is gone"
          description: "The logs of the agents say why. Start the holder or another agent, or register them again."
      - alert: TidingsManyOperatorChanges
        # 80 % of the limit.
        expr: max by (job) (tidings_agent_operator_changes) >= 40000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the cluster keeps {{ $value }} operators' changes, and refuses further ones at 50000"
          description: "End maintenances, weights and overrides that are not needed, or deregister their instances."
      - alert: TidingsManyLastingEntries
        # 80 % of what one agent can take. Multiply it by the number of agents that you expect to outlast any failure.
        expr: max by (job) (tidings_agent_lasting_entries) >= 14400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the cluster has {{ $value }} entries without a lease, and one agent can take at most 18000"
          description: "Run enough agents that those left after a failure can take all, or register with leases."
      - alert: TidingsCertificateRefused
        # While the files are being replaced, the key may not match the certificate. The agent tries again for a minute.
        expr: >
          increase(tidings_http_certificate_readings_total{result="refused"}[15m]) > 0
          unless on (job, instance) increase(tidings_http_certificate_readings_total{result="loaded"}[15m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate for HTTPS"
          description: "The old one stays in use until it expires. The log says what is wrong with the files."
      - alert: TidingsCertificateExpires
        # The gauges are 0 without a certificate. Lower the 14 days if yours are renewed later than that.
        expr: >
          label_replace((tidings_http_certificate_end_seconds > 0) - time(), "flag", "--http-cert", "", "") < 14 * 86400
          or
          label_replace((tidings_member_certificate_end_seconds > 0) - time(), "flag", "--tls-cert", "", "")
          < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.flag }} at {{ $labels.instance }} has less than 14 days left"
          description: "Replace its files. Then send SIGHUP for --http-cert, or restart the member for --tls-cert."
      - alert: TidingsIdentityExpires
        # In the last tenth of its life, because identities may last for an hour or for a year.
        expr: >
          tidings_identity_certificate_end_seconds - time()
          < (tidings_identity_certificate_end_seconds - tidings_identity_certificate_begin_seconds) / 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the identity of {{ $labels.instance }} is about to expire, or has expired"
          description: "Renew the files of its --identity. The member needs no restart."
      - alert: TidingsReloadFailed
        expr: tidings_agent_reload_failed > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not taken its new settings"
          description: "Its log says why. Correct them and send SIGHUP, because a restart may fail."
      - alert: TidingsRulesRefused
        expr: tidings_identity_rules_refused > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses the policy and revocations of another member"
          description: "It may still serve a revoked identity. Its log and tidings doctor say why."
      - alert: TidingsRulesNeedSigning
        expr: max by (job) (tidings_identity_rules_need_signing) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the authority of the operator who has signed the rules is ending"
          description: "No new member becomes ready without it. Run tidings policy sign with a new certificate."
      - alert: TidingsLargeRecords
        expr: max by (job, owner) (tidings_large_owner_bytes)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the records of {{ $labels.owner }} have {{ $value | humanize1024 }}B"
          description: "Every member keeps them in its memory. Find their client, or set --instance-budget there."
      - alert: TidingsSourceNotReached
        expr: max by (job, source) (tidings_source_live_importers) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "no importer reaches the source {{ $labels.source }}"
          description: "Its instances stay in use, but do not change. tidings sources says why."
      - alert: ServiceWithoutInstances
        # Agents keep the series of a lost service for an hour. A service whose instances all drain is no outage.
        expr: >-
          max by (job, service_name, service_namespace, service_group) (service_instances{status="passing"}) == 0
          unless on (job, service_name, service_namespace, service_group) (
            service_instances{status="draining"} > 0 unless ignoring (status) service_instances{status!="draining"} > 0
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            no instance of {{ $labels.service_name }} passes
            {{- with $labels.service_namespace }}, namespace {{ . }}{{ end }}
            {{- with $labels.service_group }}, group {{ . }}{{ end }}
      - alert: ServiceWithoutWeight
        expr: max by (job, service_name, service_namespace, service_group) (tidings_service_without_weight) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "all healthy instances of {{ $labels.service_name }} have weight 0"
          description: "Balancers and DNS send it no calls. Set a weight with tidings weight."
      - alert: ServiceMassDrop
        expr: max by (job) (tidings_view_services_preserved) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} services lost most of their instances at once"
          description: "The last known good instances are kept in use."
