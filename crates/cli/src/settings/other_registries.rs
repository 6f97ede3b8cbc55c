//! The options for a Consul or an etcd that runs beside the cluster.

use std::path::PathBuf;

use tidings_agent_runtime::formats::prefixes::PrefixTable;
use tidings_agent_runtime::sources::{ConsulConfig, EtcdConfig, EtcdUser, ExportedServices, SourceAccess, SourceUrl};

use tidings_commands::exit::{CliFailure, Exit};

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "A running Consul or etcd")]
pub(crate) struct OtherRegistryArgs {
    /// Import the services of Consul from these agents, such as http://127.0.0.1:8500; repeatable or comma-separated
    ///
    /// One address is used at a time, and must be one agent, not a load balancer.
    /// Give this to two agents of the cluster.
    #[arg(long, env = "TIDINGS_IMPORT_CONSUL", value_name = "URL", value_delimiter = ',')]
    import_consul: Vec<SourceUrl>,

    /// A file with the ACL token for Consul; it needs https://, loopback or --insecure
    ///
    /// The token must read all services and nodes.
    /// For --export-consul it must also write the exported services, and the service tidings-exporter.
    #[arg(long, env = "TIDINGS_IMPORT_CONSUL_TOKEN_FILE", value_name = "FILE")]
    import_consul_token_file: Option<PathBuf>,

    /// The authorities of Consul's certificates, in PEM [default: those of the system]
    #[arg(long, env = "TIDINGS_IMPORT_CONSUL_CA", value_name = "FILE")]
    import_consul_ca: Option<PathBuf>,

    /// A client certificate for Consul, in PEM
    #[arg(long, env = "TIDINGS_IMPORT_CONSUL_CERT", value_name = "FILE")]
    import_consul_cert: Option<PathBuf>,

    /// The private key of the client certificate for Consul, in PEM
    #[arg(long, env = "TIDINGS_IMPORT_CONSUL_KEY", value_name = "FILE")]
    import_consul_key: Option<PathBuf>,

    /// Register this service in the Consul of --import-consul, or * for all; repeatable or comma-separated
    ///
    /// Instances with a namespace or a group are left out, and so is metadata that Consul would refuse.
    #[arg(long, env = "TIDINGS_EXPORT_CONSUL", value_name = "SERVICE", value_delimiter = ',')]
    export_consul: Vec<String>,

    /// Import the keys below --map-prefix from these servers of etcd, such as http://10.0.0.2:2379; repeatable or
    /// comma-separated
    ///
    /// One address is used at a time. Give this to two agents of the cluster.
    #[arg(long, env = "TIDINGS_IMPORT_ETCD", value_name = "URL", value_delimiter = ',')]
    import_etcd: Vec<SourceUrl>,

    /// The user for etcd; it must read the keys below the prefixes, and for --export-etcd write them
    #[arg(long, env = "TIDINGS_IMPORT_ETCD_USER", value_name = "NAME")]
    import_etcd_user: Option<String>,

    /// A file with the password of that user; it needs https://, loopback or --insecure
    #[arg(long, env = "TIDINGS_IMPORT_ETCD_PASSWORD_FILE", value_name = "FILE")]
    import_etcd_password_file: Option<PathBuf>,

    /// The authorities of etcd's certificates, in PEM [default: those of the system]
    #[arg(long, env = "TIDINGS_IMPORT_ETCD_CA", value_name = "FILE")]
    import_etcd_ca: Option<PathBuf>,

    /// A client certificate for etcd, in PEM
    ///
    /// If etcd has users, its JSON gateway refuses a certificate with a common name; give one without, and a user.
    #[arg(long, env = "TIDINGS_IMPORT_ETCD_CERT", value_name = "FILE")]
    import_etcd_cert: Option<PathBuf>,

    /// The private key of the client certificate for etcd, in PEM
    #[arg(long, env = "TIDINGS_IMPORT_ETCD_KEY", value_name = "FILE")]
    import_etcd_key: Option<PathBuf>,

    /// Put this service of the cluster into the etcd of --import-etcd, or * for all; repeatable or comma-separated
    ///
    /// An instance keeps the key that its client has put. Others get a key below each prefix that has a format.
    #[arg(long, env = "TIDINGS_EXPORT_ETCD", value_name = "SERVICE", value_delimiter = ',')]
    export_etcd: Vec<String>,
}

impl OtherRegistryArgs {
    /// Checks the options for Consul, and reads their files once. `None` if there is no Consul.
    pub(crate) fn consul(&self, is_insecure: bool) -> Result<Option<ConsulConfig>, CliFailure> {
        if self.import_consul.is_empty() {
            return Ok(None);
        }
        let access = SourceAccess {
            addresses: self.import_consul.clone(),
            token_file: self.import_consul_token_file.clone(),
            authority: self.import_consul_ca.clone(),
            identity: self.import_consul_cert.clone().zip(self.import_consul_key.clone()),
        };
        check("--import-consul", &access, access.token_file.is_some() && !is_insecure)?;
        Ok(Some(ConsulConfig { access, exported: exported("--export-consul", &self.export_consul)? }))
    }

    /// Checks the options for etcd, and reads their files once. `None` if there is no etcd.
    pub(crate) fn etcd(&self, prefixes: PrefixTable, is_insecure: bool) -> Result<Option<EtcdConfig>, CliFailure> {
        if self.import_etcd.is_empty() {
            return Ok(None);
        }
        let access = SourceAccess {
            addresses: self.import_etcd.clone(),
            token_file: None,
            authority: self.import_etcd_ca.clone(),
            identity: self.import_etcd_cert.clone().zip(self.import_etcd_key.clone()),
        };
        let user = self.import_etcd_user.clone().zip(self.import_etcd_password_file.clone());
        let user = user.map(|(name, password_file)| EtcdUser { name, password_file });
        check("--import-etcd", &access, user.is_some() && !is_insecure)?;
        if let Some(Err(error)) = user.as_ref().map(EtcdUser::password) {
            return Err(CliFailure::new(Exit::Failed, format!("--import-etcd: {error}")));
        }
        Ok(Some(EtcdConfig { access, user, prefixes, exported: exported("--export-etcd", &self.export_etcd)? }))
    }
}

fn check(flag: &str, access: &SourceAccess, guards_secret: bool) -> Result<(), CliFailure> {
    let has_tls_files = access.authority.is_some() || access.identity.is_some();
    if let Some(url) = access.addresses.iter().find(|url| has_tls_files && !url.is_tls()) {
        return Err(CliFailure::new(
            Exit::Usage,
            format!("{flag} {url} would not use the certificates; write https://"),
        ));
    }
    if let Some(url) = access.addresses.iter().find(|url| guards_secret && !url.is_private()) {
        let text = format!("{flag} {url} would send the secret in plain text; use https://, or --insecure");
        return Err(CliFailure::new(Exit::Refused, text));
    }
    access.check().map_err(|error| CliFailure::new(Exit::Failed, format!("{flag}: {error}")))
}

fn exported(flag: &str, names: &[String]) -> Result<ExportedServices, CliFailure> {
    ExportedServices::new(names).map_err(|why| CliFailure::new(Exit::Usage, format!("{flag}: {why}")))
}
