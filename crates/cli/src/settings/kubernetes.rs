//! The options of the import from Kubernetes.

use std::path::{Path, PathBuf};

use tidings_agent_runtime::sources::{Kubeconfig, KubernetesImport, SourceAccess, SourceError, SourceUrl};

use super::spelling::variable;
use tidings_commands::exit::{CliFailure, Exit};

/// Where Kubernetes puts the token of a pod, and the authority of the API server.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The limit of Kubernetes for the name of a namespace.
const NAMESPACE_BYTES_MAX: usize = 63;

/// Leaves room for a namespace in the name of the source.
const CLUSTER_BYTES_MAX: usize = 32;

/// The options of the import from Kubernetes.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Kubernetes")]
pub(crate) struct KubernetesArgs {
    /// Import the endpoints of the Kubernetes Services with the label tidings/import=true
    ///
    /// In a pod this needs no other option. Set it at two agents, with equal options: each publishes its own copy, and
    /// all members show one of them. The account needs the rights to list and watch endpointslices.
    ///
    /// An endpoint is passing if it is ready, draining if it terminates but still serves, and otherwise critical. Its
    /// address has the port that the Service's label tidings/port names, or else the first for TCP by name, or 0
    /// without any. A pod that lacks this port is critical. A pod with IPv4 and IPv6 is one instance, with the tagged
    /// address lan_ipv6.
    #[arg(long, env = "TIDINGS_KUBERNETES")]
    kubernetes: bool,

    /// The API server, such as https://HOST:6443; by default that of the pod; repeatable or comma-separated
    ///
    /// With this option, the pod's token and authority are not used. Plain HTTP works on loopback only.
    #[arg(long, env = "TIDINGS_KUBERNETES_URL", value_name = "URL", value_delimiter = ',')]
    kubernetes_url: Vec<SourceUrl>,

    /// A file with the token for the API server; it may be replaced at any time
    #[arg(long, env = "TIDINGS_KUBERNETES_TOKEN_FILE", value_name = "FILE")]
    kubernetes_token_file: Option<PathBuf>,

    /// A PEM file with the authority of the API server; outside of a pod by default those of the system
    #[arg(long, env = "TIDINGS_KUBERNETES_CA", value_name = "FILE")]
    kubernetes_ca: Option<PathBuf>,

    /// A kubeconfig with the API server, and a token or a client certificate
    ///
    /// No command that the file names is run, so a user with exec is refused. Renewed credentials are read without a
    /// restart. The namespace of the context plays no part.
    #[arg(long, env = "TIDINGS_KUBERNETES_CONFIG", value_name = "FILE")]
    kubernetes_config: Option<PathBuf>,

    /// The context of the kubeconfig; by default the one that is current when the agent starts
    #[arg(long, env = "TIDINGS_KUBERNETES_CONTEXT", value_name = "NAME")]
    kubernetes_context: Option<String>,

    /// Import only from this Kubernetes namespace, so that a Role there is enough
    #[arg(long, env = "TIDINGS_KUBERNETES_NAMESPACE", value_name = "NAME", value_parser = namespace)]
    kubernetes_namespace: Option<String>,

    /// The one Kubernetes namespace whose instances a plain lookup finds
    ///
    /// The instances of every other one get its name as their namespace, so that equal services are never mixed.
    #[arg(long, env = "TIDINGS_KUBERNETES_DEFAULT_NAMESPACE", value_name = "NAME", value_parser = namespace)]
    #[arg(default_value = KubernetesImport::NAMESPACE_DEFAULT)]
    kubernetes_default_namespace: String,

    /// A name for this Kubernetes cluster; needed if other agents import another one
    ///
    /// Without different names, members take the importers of two clusters for copies, and show only one cluster.
    #[arg(long, env = "TIDINGS_KUBERNETES_CLUSTER", value_name = "NAME")]
    #[arg(value_parser = |text: &str| label(text, CLUSTER_BYTES_MAX))]
    kubernetes_cluster: Option<String>,
}

impl KubernetesArgs {
    /// Returns what to import, after it has read the files once. `None` without `--kubernetes`.
    pub(crate) fn plan(&self) -> Result<Option<KubernetesImport>, CliFailure> {
        if !self.kubernetes {
            return Ok(None);
        }
        let usage = |why: String| CliFailure::new(Exit::Usage, format!("--kubernetes: {why}"));
        let failed = |error: SourceError| CliFailure::new(Exit::Failed, format!("--kubernetes: {error}"));
        self.check_combination().map_err(|why| usage(why.to_owned()))?;
        let open = |path: &PathBuf| Kubeconfig::open(path, self.kubernetes_context.as_deref());
        let kubeconfig = self.kubernetes_config.as_ref().map(open).transpose().map_err(failed)?;
        let access = kubeconfig.as_ref().map_or_else(|| self.access(), |config| Ok(config.access())).map_err(usage)?;
        access.check().map_err(failed)?;
        let mut import = KubernetesImport::new(access);
        import.kubeconfig = kubeconfig;
        import.cluster.clone_from(&self.kubernetes_cluster);
        import.namespace.clone_from(&self.kubernetes_namespace);
        import.default_namespace.clone_from(&self.kubernetes_default_namespace);
        Ok(Some(import))
    }

    fn check_combination(&self) -> Result<(), &'static str> {
        let has_own_access =
            !self.kubernetes_url.is_empty() || self.kubernetes_token_file.is_some() || self.kubernetes_ca.is_some();
        match (&self.kubernetes_config, &self.kubernetes_context) {
            (Some(_), _) if has_own_access => {
                Err("--kubernetes-config names the server, the token and the authority; \
                 leave out --kubernetes-url, --kubernetes-token-file and --kubernetes-ca")
            }
            (None, Some(_)) => Err("--kubernetes-context needs --kubernetes-config"),
            _ => Ok(()),
        }
    }

    fn access(&self) -> Result<SourceAccess, String> {
        let mut access = SourceAccess {
            addresses: self.kubernetes_url.clone(),
            token_file: self.kubernetes_token_file.clone(),
            authority: self.kubernetes_ca.clone(),
            identity: None,
        };
        // The token of a pod goes to no server but that of its own cluster.
        if access.addresses.is_empty() {
            access.addresses.push(server_of_pod()?);
            access.token_file.get_or_insert_with(|| Path::new(SERVICE_ACCOUNT).join("token"));
            access.authority.get_or_insert_with(|| Path::new(SERVICE_ACCOUNT).join("ca.crt"));
        }
        if let Some(url) = access.addresses.iter().find(|url| !url.is_private()) {
            return Err(format!("{url} is plain HTTP, which works on loopback only; use https"));
        }
        Ok(access)
    }
}

fn server_of_pod() -> Result<SourceUrl, String> {
    let read = |name: &str| {
        let value = variable(name).map(|value| value.to_string_lossy().into_owned());
        value.ok_or_else(|| {
            format!("{name} is not set, so this is not a pod; add --kubernetes-url or --kubernetes-config")
        })
    };
    let host = read("KUBERNETES_SERVICE_HOST")?;
    let host = if host.contains(':') { format!("[{host}]") } else { host };
    format!("https://{host}:{}", read("KUBERNETES_SERVICE_PORT")?).parse()
}

fn namespace(text: &str) -> Result<String, String> {
    label(text, NAMESPACE_BYTES_MAX)
}

fn label(text: &str, bytes_max: usize) -> Result<String, String> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if !(1..=bytes_max).contains(&text.len()) || !text.bytes().all(is_allowed) {
        return Err(format!("must be 1 to {bytes_max} lower-case letters, digits and hyphens"));
    }
    Ok(text.to_owned())
}
