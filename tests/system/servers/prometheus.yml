global: {scrape_interval: 1s, scrape_timeout: 1s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: tidings
    static_configs: [{targets: ["10.99.0.1:8500", "10.99.0.2:8500"]}]
  - job_name: http
    http_sd_configs:
      - {url: "http://10.99.0.1:8500/v1/sd/prometheus?service=web&tag=metrics", refresh_interval: 10s}
    relabel_configs:
      - {source_labels: [__meta_tidings_member], target_label: member}
  - job_name: dns
    dns_sd_configs:
      - {names: [_web._tcp.service.tidings], refresh_interval: 10s}
    relabel_configs:
      - {source_labels: [__meta_dns_srv_record_target], target_label: target}
  - job_name: dns_a
    dns_sd_configs:
      - {names: [web.service.tidings], type: A, port: 8500, refresh_interval: 10s}
  - job_name: eureka
    eureka_sd_configs:
      - {server: "http://10.99.0.1:8500/eureka", refresh_interval: 10s}
    relabel_configs:
      - {source_labels: [__meta_eureka_app_instance_metadata_tidings_tags], target_label: tags}
