# Envoy as a proxy for all services: `curl -H 'Host: web' 127.0.0.1:10000` calls an instance of web.
# Needs an agent with --http 127.0.0.1:8500 --xds. See docs/interfaces/xds.md.
node: { id: envoy, cluster: envoy }
dynamic_resources:
  ads_config:
    api_type: DELTA_GRPC
    grpc_services: [{ envoy_grpc: { cluster_name: /tidings, authority: localhost } }]
  cds_config: { ads: {} }
static_resources:
  listeners:
    - address: { socket_address: { address: 127.0.0.1, port_value: 10000 } }
      filter_chains:
        - filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: services
                # Ends a call to a program that hangs. Raise it for long polls and streams that are silent for longer.
                stream_idle_timeout: 300s
                upgrade_configs: [{ upgrade_type: websocket }]
                rds: { route_config_name: /services, config_source: { ads: {} } }
                http_filters:
                  - name: router
                    typed_config: { "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router }
  clusters:
    # No service can have a name with a slash.
    - name: /tidings
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: { http2_protocol_options: {} }
      load_assignment:
        cluster_name: /tidings
        endpoints:
          - lb_endpoints:
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8500 } } }
