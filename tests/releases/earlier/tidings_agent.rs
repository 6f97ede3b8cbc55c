// Written by tests/releases/frozen_rust.rs. Do not edit.
use crate::type_checks::*;
fn c0() where tidings_agent::http::auth::TokensError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings_agent::http::server::HttpError: From<tidings_agent::http::auth::TokensError> {  }
fn c1() { of(&tidings_agent::http::server::CLOSE_MAX).is::<std::time::Duration>(); }
fn c2() { of(&tidings_agent::http::server::CONNECTIONS_MAX).is::<u64>(); }
fn c3() { of(&tidings_agent::http::server::HEAD_BYTES_MAX).is::<usize>(); }
fn c4() { of(&tidings_agent::http::server::HEAD_WAIT_MAX).is::<std::time::Duration>(); }
fn c5() { of(&tidings_agent::http::server::HTTP2_STREAMS_MAX).is::<u32>(); }
fn c6() { if let tidings_agent::http::server::HttpError::NotLoopback { addr } = any::<&tidings_agent::http::server::HttpError>() { of(addr).is::<std::net::SocketAddr>(); } }
fn c7() { if let tidings_agent::http::server::HttpError::NotBuilt { feature } = any::<&tidings_agent::http::server::HttpError>() { of(feature).is::<&'static str>(); } }
fn c8() { if let tidings_agent::http::server::HttpError::Bind { addr, error } = any::<&tidings_agent::http::server::HttpError>() { of(addr).is::<std::net::SocketAddr>(); of(error).is::<std::io::Error>(); } }
fn c9() { if let tidings_agent::http::server::HttpError::Tls(f0) = any::<&tidings_agent::http::server::HttpError>() { of(f0).is::<_>(); } }
fn c10() { if let tidings_agent::http::server::HttpError::Tokens(f0) = any::<&tidings_agent::http::server::HttpError>() { of(f0).is::<tidings_agent::http::auth::TokensError>(); } }
fn c11() { if let tidings_agent::http::server::HttpError::Threads(f0) = any::<&tidings_agent::http::server::HttpError>() { of(f0).is::<std::io::Error>(); } }
fn c12() where tidings_agent::http::server::HttpError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings_agent::http::auth::TokensError> {  }
fn c13() { of(&<tidings_agent::http::server::HttpServer>::open(any::<tidings_agent::services::LocalServices>(), any::<tidings_agent::http::server::HttpServerConfig>())).is::<Result<tidings_agent::http::server::HttpServer, tidings_agent::http::server::HttpError>>(); }
fn c14() { of(&<tidings_agent::http::server::HttpServer>::addr(any::<&tidings_agent::http::server::HttpServer>())).is::<std::net::SocketAddr>(); }
fn c15() { of(&<tidings_agent::http::server::HttpServer>::url(any::<&tidings_agent::http::server::HttpServer>())).is::<String>(); }
fn c16() { of(&<tidings_agent::http::server::HttpServer>::set_tokens(any::<&tidings_agent::http::server::HttpServer>(), any::<tidings_agent::http::auth::Tokens>())).is::<()>(); }
fn c17() { of(&<tidings_agent::http::server::HttpServer>::reload_certificate(any::<&tidings_agent::http::server::HttpServer>())).is::<Result<bool, tidings_agent::http::server::HttpError>>(); }
fn c18() { of(&<tidings_agent::http::server::HttpServer>::set_drain_timeout(any::<&tidings_agent::http::server::HttpServer>(), any::<std::time::Duration>())).is::<()>(); }
fn c19() { of(&<tidings_agent::http::server::HttpServer>::set_settings(any::<&tidings_agent::http::server::HttpServer>(), any::<Vec<tidings_agent::http::ConfigEntry>>())).is::<()>(); }
async fn c20() { of(&send(<tidings_agent::http::server::HttpServer>::close(any::<tidings_agent::http::server::HttpServer>())).await).is::<()>(); }
fn c21() where tidings_agent::http::server::HttpServer: Send + Sync + std::fmt::Debug {  }
fn c22() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().bind).is::<std::net::SocketAddr>(); }
fn c23() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().cluster).is::<std::sync::Arc<str>>(); }
fn c24() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().datacenter).is::<std::sync::Arc<str>>(); }
fn c25() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().tokens).is::<Option<tidings_agent::http::auth::Tokens>>(); }
fn c26() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().https).is::<Option<tidings_agent::http::server::HttpsFiles>>(); }
fn c27() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().is_insecure).is::<bool>(); }
fn c28() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().settings).is::<Vec<tidings_agent::http::ConfigEntry>>(); }
fn c29() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().drain_timeout).is::<std::time::Duration>(); }
fn c30() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().dns).is::<Option<tidings_agent::dns::DnsCountersHandle>>(); }
fn c31() { of(&any::<&tidings_agent::http::server::HttpServerConfig>().apis).is::<tidings_agent::http::server::OptionalApis>(); }
fn c32() { of(&<tidings_agent::http::server::HttpServerConfig>::new(any::<std::net::SocketAddr>(), any::<&str>())).is::<tidings_agent::http::server::HttpServerConfig>(); }
fn c33() { of(&<tidings_agent::http::server::HttpServerConfig>::check(any::<&tidings_agent::http::server::HttpServerConfig>())).is::<Result<(), tidings_agent::http::server::HttpError>>(); }
fn c34() where tidings_agent::http::server::HttpServerConfig: Send + Sync + Clone + std::fmt::Debug {  }
fn c35() { let tidings_agent::http::server::HttpsFiles { certificate: _, key: _ } = any::<&tidings_agent::http::server::HttpsFiles>(); }
fn c36() { of(&any::<&tidings_agent::http::server::HttpsFiles>().certificate).is::<std::path::PathBuf>(); }
fn c37() { of(&any::<&tidings_agent::http::server::HttpsFiles>().key).is::<std::path::PathBuf>(); }
fn c38() where tidings_agent::http::server::HttpsFiles: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {  }
fn c39() { of(&any::<&tidings_agent::http::server::OptionalApis>().etcd).is::<bool>(); }
fn c40() { of(&any::<&tidings_agent::http::server::OptionalApis>().eureka).is::<bool>(); }
fn c41() { of(&any::<&tidings_agent::http::server::OptionalApis>().xds).is::<bool>(); }
fn c42() { of(&any::<&tidings_agent::http::server::OptionalApis>().xds_client_authority).is::<Option<std::path::PathBuf>>(); }
fn c43() { of(&any::<&tidings_agent::http::server::OptionalApis>().deregister_after).is::<std::time::Duration>(); }
fn c44() where tidings_agent::http::server::OptionalApis: Send + Sync + Clone + std::fmt::Debug + Default {  }
fn c45() { if let tidings_agent::http::server::HttpError::ApiNotLoopback { api, addr } = any::<&tidings_agent::http::server::HttpError>() { of(api).is::<&'static str>(); of(addr).is::<std::net::SocketAddr>(); } }
fn c46() { if let tidings_agent::http::server::HttpError::ApiBind { api, addr, error } = any::<&tidings_agent::http::server::HttpError>() { of(api).is::<&'static str>(); of(addr).is::<std::net::SocketAddr>(); of(error).is::<std::io::Error>(); } }
fn c47() { of(&<tidings_agent::http::server::HttpServer>::zookeeper_addr(any::<&tidings_agent::http::server::HttpServer>())).is::<Option<std::net::SocketAddr>>(); }
fn c48() { of(&<tidings_agent::http::server::HttpServer>::nacos_addr(any::<&tidings_agent::http::server::HttpServer>())).is::<Option<std::net::SocketAddr>>(); }
fn c49() { of(&any::<&tidings_agent::http::server::OptionalApis>().zookeeper).is::<Option<std::net::SocketAddr>>(); }
fn c50() { of(&any::<&tidings_agent::http::server::OptionalApis>().nacos).is::<Option<std::net::SocketAddr>>(); }
