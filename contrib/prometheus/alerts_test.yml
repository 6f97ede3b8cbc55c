rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - {series: 'tidings_members{job="tidings", instance="a", state="left"}', values: "3x40"}
      - {series: 'tidings_members{job="tidings", instance="a", state="down"}', values: "0x11 1x28"}
    alert_rule_test:
      - {eval_time: 4m, alertname: TidingsMembersDown, exp_alerts: []}
      - eval_time: 6m
        alertname: TidingsMembersDown
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings}
            exp_annotations:
              summary: "1 members are down"
              description: "They have crashed or are cut off; tidings members names them. They are listed for ten minutes, and then this alert ends."
  - interval: 15s
    input_series:
      - {series: 'up{job="tidings", instance="a"}', values: "1x40"}
      - {series: 'up{job="tidings", instance="b"}', values: "1x9 0x30"}
      - {series: 'tidings_isolated{job="tidings", instance="a"}', values: "0x9 1x30"}
      - {series: 'tidings_isolated{job="tidings", instance="b"}', values: "0x40"}
      - {series: 'tidings_cluster_size{job="tidings", instance="a"}', values: "1x40"}
      - {series: 'tidings_cluster_size{job="tidings", instance="b"}', values: "2x40"}
      - {series: 'tidings_limits_hit_total{job="tidings", instance="a", limit="rumors"}', values: "0x9 7x30"}
      - {series: 'tidings_limits_hit_total{job="tidings", instance="a", limit="hellos"}', values: "7x40"}
      - {series: 'tidings_queue_length{job="tidings", instance="a", queue="rumors"}', values: "4000x40"}
      - {series: 'tidings_queue_limit{job="tidings", instance="a", queue="rumors"}', values: "4096x40"}
      - {series: 'tidings_queue_length{job="tidings", instance="a", queue="repeats"}', values: "4000x40"}
      - {series: 'service_instances{job="tidings", instance="a", service_name="web", status="passing"}', values: "0x40"}
      - {series: 'service_instances{job="tidings", instance="b", service_name="web", status="passing"}', values: "0x40"}
      - {series: 'service_instances{job="tidings", instance="b", service_name="web", status="critical"}', values: "3x40"}
      - {series: 'service_instances{job="tidings", instance="b", service_name="db", status="passing"}', values: "1x40"}
      - {series: 'tidings_http_certificate_readings_total{job="tidings", instance="a", result="refused"}', values: "0x9 1x9 7x20"}
      - {series: 'tidings_http_certificate_readings_total{job="tidings", instance="a", result="loaded"}', values: "0x40"}
      - {series: 'tidings_http_certificate_readings_total{job="tidings", instance="b", result="refused"}', values: "0x9 2x30"}
      - {series: 'tidings_http_certificate_readings_total{job="tidings", instance="b", result="loaded"}', values: "0x11 1x28"}
      - {series: 'tidings_source_live_importers{job="tidings", instance="a", source="us"}', values: "2x9 0x30"}
      - {series: 'tidings_source_live_importers{job="tidings", instance="a", source="asia"}', values: "1x40"}
      - {series: 'tidings_large_owner_bytes{job="tidings", instance="a", owner="big"}', values: "20971520x40"}
    alert_rule_test:
      - {eval_time: 1m, alertname: TidingsIsolated, exp_alerts: []}
      - eval_time: 5m
        alertname: TidingsSourceNotReached
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, source: us}
            exp_annotations:
              summary: "no importer reaches the source us"
              description: "Its instances stay in use, but do not change. tidings sources says why."
      - eval_time: 5m
        alertname: TidingsLargeRecords
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, owner: big}
            exp_annotations:
              summary: "the records of big have 20MiB"
              description: "Every member keeps them in its memory. Find their client, or set --instance-budget there."
      - eval_time: 8m
        alertname: TidingsCertificateRefused
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a, result: refused}
            exp_annotations:
              summary: "a cannot use its new certificate for HTTPS"
              description: "The old one stays in use until it expires. The log says what is wrong with the files."
      - eval_time: 5m
        alertname: TidingsIsolated
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings, instance: a}
            exp_annotations:
              summary: "a reaches no other member"
              description: "It keeps its last view. Check its network, and whether UDP is blocked."
      - eval_time: 6m
        alertname: TidingsMemberNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: b}
            exp_annotations:
              summary: "b does not answer Prometheus"
              description: "Either the agent is down, or Prometheus cannot reach its HTTP address."
      - eval_time: 6m
        alertname: TidingsViewsDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings}
            exp_annotations:
              summary: "Members disagree on the size of the cluster"
              description: "They should agree within seconds. Compare two of them with tidings diff A B."
      - eval_time: 9m
        alertname: TidingsLimitHit
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a, limit: rumors}
            exp_annotations:
              summary: "a hit the limit of rumors"
              description: "Everything above the limit was dropped, refused or delayed."
      - eval_time: 5m
        alertname: TidingsQueueFills
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a, queue: rumors}
            exp_annotations: {summary: "rumors of a is 97.66% full"}
      - eval_time: 5m
        alertname: ServiceWithoutInstances
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings, service_name: web}
            exp_annotations: {summary: "no instance of web passes"}
      - {eval_time: 9m, alertname: TidingsBug, exp_alerts: []}
  - interval: 15s
    input_series:
      - {series: 'tidings_partition_suspected{job="tidings", instance="a"}', values: "1x40"}
      - {series: 'tidings_partition_suspected{job="tidings", instance="b"}', values: "1x40"}
      - {series: 'tidings_members{job="tidings", instance="a", state="unreachable"}', values: "2x40"}
      - {series: 'tidings_suspected_total{job="tidings", instance="a"}', values: "0+1x240"}
      - {series: 'tidings_health_score{job="tidings", instance="a"}', values: "5x40"}
      - {series: 'tidings_driver_stalls_total{job="tidings", instance="a"}', values: "0+1x40"}
      - {series: 'tidings_fingerprints_received_total{job="tidings", instance="a", result="equal"}', values: "0+1x80"}
      - {series: 'tidings_fingerprints_received_total{job="tidings", instance="a", result="different"}', values: "0+3x80"}
      - {series: 'tidings_seal_refused_total{job="tidings", instance="a", why="forged"}', values: "0+30x80"}
      - {series: 'tidings_seal_refused_total{job="tidings", instance="a", why="replay"}', values: "0+30x80"}
      - {series: 'tidings_bugs_total{job="tidings", instance="a"}', values: "0 1x40"}
      - {series: 'tidings_agent_saves_failed_total{job="tidings", instance="a"}', values: "0 1x40"}
      - {series: 'tidings_view_services_preserved{job="tidings", instance="a"}', values: "2x40"}
    alert_rule_test:
      - eval_time: 5m
        alertname: TidingsPartitionSuspected
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings}
            exp_annotations:
              summary: "2 members suspect a partition of the cluster"
              description: "So many members were lost at once that a partition is likelier than crashes. They are not declared down for now."
      - eval_time: 6m
        alertname: TidingsMembersUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings}
            exp_annotations:
              summary: "2 members do not answer"
              description: "tidings explain MEMBER shows why a member was found unreachable."
      - eval_time: 40m
        alertname: TidingsSuspectedWrongly
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a}
            exp_annotations:
              summary: "a is suspected again and again, although it runs"
              description: "Its responses are late or lost: check its load, its pauses and its network."
      - eval_time: 6m
        alertname: TidingsUnwell
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a}
            exp_annotations:
              summary: "a has a health score of 5 (0 is healthy, 8 is the worst)"
              description: "Its own probes fail, or its process is paused. It waits longer before it suspects others."
      - eval_time: 16m
        alertname: TidingsFingerprintsDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a}
            exp_annotations:
              summary: "a has another view than most members"
              description: "Either records change all the time, or anti-entropy fails: see tidings_anti_entropy_exchanges_failed_total."
      - eval_time: 12m
        alertname: TidingsForgedDatagrams
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a, why: forged}
            exp_annotations:
              summary: "a refuses datagrams: forged"
              description: "They come from another cluster, a member with an old key, or an attacker."
      - eval_time: 2m
        alertname: ServiceMassDrop
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings}
            exp_annotations:
              summary: "2 services lost most of their instances at once"
              description: "The last known good instances are kept in use."
      - eval_time: 5m
        alertname: TidingsBug
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings, instance: a}
            exp_annotations:
              summary: "a has found a bug in tidings"
              description: "Please report it, with the file that tidings debug writes."
      - eval_time: 5m
        alertname: TidingsServicesNotSaved
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a}
            exp_annotations:
              summary: "a cannot save its services"
              description: "Services that were registered over HTTP would be lost at a restart. Check its data directory."
  - interval: 15s
    input_series:
      - {series: 'service_instances{job="tidings", service_name="old", status="passing"}', values: "0x40"}
      - {series: 'service_instances{job="tidings", service_name="old", status="draining"}', values: "1x40"}
      - {series: 'service_instances{job="tidings", service_name="web", status="passing"}', values: "0x40"}
      - {series: 'service_instances{job="tidings", service_name="web", status="draining"}', values: "1x40"}
      - {series: 'service_instances{job="tidings", service_name="web", status="critical"}', values: "1x40"}
      - {series: 'tidings_http_certificate_end_seconds{job="tidings", instance="a"}', values: "2000000x40"}
      - {series: 'tidings_http_certificate_end_seconds{job="tidings", instance="b"}', values: "0x40"}
      - {series: 'tidings_member_certificate_end_seconds{job="tidings", instance="a"}', values: "86400x40"}
    alert_rule_test:
      - eval_time: 5m
        alertname: ServiceWithoutInstances
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings, service_name: web}
            exp_annotations: {summary: "no instance of web passes"}
      - eval_time: 6m
        alertname: TidingsCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a, flag: --tls-cert}
            exp_annotations:
              summary: "the certificate of --tls-cert at a has less than 14 days left"
              description: "Replace its files. Then send SIGHUP for --http-cert, or restart the member for --tls-cert."
  - interval: 15s
    input_series:
      - {series: 'tidings_agent_withheld{job="tidings", instance="a"}', values: "0x9 2x50"}
      - {series: 'tidings_agent_withheld{job="tidings", instance="b"}', values: "0x60"}
      - {series: 'tidings_agent_not_taken{job="tidings", instance="a"}', values: "3x1 0x7 3x50"}
      - {series: 'tidings_agent_not_taken{job="tidings", instance="b"}', values: "0x9 3x50"}
      - {series: 'tidings_agent_operator_changes{job="tidings", instance="a"}', values: "39999x29 40000x30"}
      - {series: 'tidings_agent_lasting_entries{job="tidings", instance="a"}', values: "14399x29 14400x30"}
    alert_rule_test:
      - {eval_time: 2m, alertname: TidingsEntriesWithheld, exp_alerts: []}
      - {eval_time: 15s, alertname: TidingsEntriesNotTaken, exp_alerts: []}
      - {eval_time: 7m, alertname: TidingsManyOperatorChanges, exp_alerts: []}
      - {eval_time: 7m, alertname: TidingsManyLastingEntries, exp_alerts: []}
      - eval_time: 5m
        alertname: TidingsEntriesWithheld
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a}
            exp_annotations:
              summary: "a withholds 2 entries"
              description: "No client finds them. tidings withheld lists them, and registers or discards them."
      - eval_time: 5m
        alertname: TidingsEntriesNotTaken
        exp_alerts:
          - exp_labels: {severity: critical, job: tidings}
            exp_annotations:
              summary: "no agent serves 3 entries whose holder is gone"
              description: "The logs of the agents say why. Start the holder or another agent, or register them again."
      - eval_time: 14m
        alertname: TidingsManyOperatorChanges
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings}
            exp_annotations:
              summary: "the cluster keeps 40000 operators' changes, and refuses further ones at 50000"
              description: "End maintenances, weights and overrides that are not needed, or deregister their instances."
      - eval_time: 14m
        alertname: TidingsManyLastingEntries
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings}
            exp_annotations:
              summary: "the cluster has 14400 entries without a lease, and one agent can take at most 18000"
              description: "Run enough agents that those left after a failure can take all, or register with leases."
  - interval: 1m
    input_series:
      - {series: 'tidings_identity_certificate_begin_seconds{job="tidings", instance="a"}', values: "0x60"}
      - {series: 'tidings_identity_certificate_end_seconds{job="tidings", instance="a"}', values: "3600x60"}
    alert_rule_test:
      - {eval_time: 53m, alertname: TidingsIdentityExpires, exp_alerts: []}
      - eval_time: 57m
        alertname: TidingsIdentityExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: tidings, instance: a}
            exp_annotations:
              summary: "the identity of a is about to expire, or has expired"
              description: "Renew the files of its --identity. The member needs no restart."
