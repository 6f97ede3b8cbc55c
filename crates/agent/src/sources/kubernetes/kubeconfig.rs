//! Reads the server and the credentials of one context from a kubeconfig. It runs no command that the file names.

use std::path::{Path, PathBuf};

use data_encoding::BASE64;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use tidings_core::text_file::read_text_file;

use crate::connector::verifying_config_of;
use crate::sources::client::{BearerToken, SourceAccess, SourceClient, SourceError, SourceUrl};

/// The most bytes of a kubeconfig, and of each file with certificates that it names.
const KUBECONFIG_BYTES_MAX: u64 = 4 << 20;

/// The most contexts that an error names.
const CONTEXTS_NAMED_MAX: usize = 8;

/// The most merge keys (`<<`) that lead from one to the next.
const MERGE_DEPTH_MAX: usize = 8;

const USE_OWN_CREDENTIALS: &str = "give the user a token, a tokenFile or a client certificate instead";

/// One context of a kubeconfig. Its credentials are read anew after each failure, so they can be replaced.
#[derive(Clone, Debug)]
pub struct Kubeconfig {
    path: PathBuf,
    /// A later change of `current-context` in the file is ignored, so that no other cluster is imported by accident.
    context: String,
    server: ApiServer,
}

/// The address of an API server.
#[derive(Clone, PartialEq, Eq, Debug)]
struct ApiServer {
    url: SourceUrl,
    /// What comes before each path, as behind Rancher's proxy; usually empty.
    prefix: String,
}

impl Kubeconfig {
    /// Reads the file, and the files that it names. Without `context`, its current one is meant.
    ///
    /// # Errors
    /// The first problem. No message contains a secret.
    pub fn open(path: &Path, context: Option<&str>) -> Result<Self, SourceError> {
        let (context, server, _) = read(path, context)?;
        Ok(Self { path: path.to_owned(), context, server })
    }

    /// The address of the server, for [`KubernetesImport::new`](super::KubernetesImport::new).
    pub fn access(&self) -> SourceAccess {
        SourceAccess { addresses: vec![self.server.url.clone()], ..SourceAccess::default() }
    }

    /// Whether the text is a kubeconfig with a usable current context. Reads no file. For fuzzing.
    #[doc(hidden)]
    pub fn can_decode(text: &str) -> bool {
        let Ok(file) = KubeconfigFile::parse(text) else { return false };
        let Ok((_, cluster, user)) = file.context(None) else { return false };
        let names_file = [&cluster.certificate_authority, &user.client_certificate, &user.client_key, &user.token_file];
        names_file.iter().all(|path| path.is_none()) && client(cluster, user, Path::new("")).is_ok()
    }

    pub(super) fn path_prefix(&self) -> &str {
        &self.server.prefix
    }

    pub(super) fn client(&self) -> Result<SourceClient, SourceError> {
        let (_, server, client) = read(&self.path, Some(&self.context))?;
        if server != self.server {
            let text = format!("kubeconfig {:?} names another server now; restart the agent to use it", self.path);
            return Err(SourceError::new(text));
        }
        Ok(client)
    }
}

/// The name of the context, its server, and a client for it.
fn read(path: &Path, context: Option<&str>) -> Result<(String, ApiServer, SourceClient), SourceError> {
    let read = || {
        let file = KubeconfigFile::parse(&read_text_file(path, KUBECONFIG_BYTES_MAX).map_err(|e| e.to_string())?)?;
        let (name, cluster, user) = file.context(context)?;
        let in_context = |why| format!("context {name:?}: {why}");
        let (server, client) = client(cluster, user, path.parent().unwrap_or(path)).map_err(in_context)?;
        Ok((name.to_owned(), server, client))
    };
    read().map_err(|why: String| SourceError::new(format!("kubeconfig {path:?}: {why}")))
}

/// Relative paths begin at `folder`.
fn client(cluster: &ClusterEntry, user: &UserEntry, folder: &Path) -> Result<(ApiServer, SourceClient), String> {
    cluster.check_supported()?;
    user.check_supported()?;
    let server = cluster.server()?;
    let pem = |key, data, file| PemEntry { key, data: filled(data), file: filled(file).map(|file| folder.join(file)) };
    let authority = pem("certificate-authority", &cluster.certificate_authority_data, &cluster.certificate_authority);
    let chain = pem("client-certificate", &user.client_certificate_data, &user.client_certificate).certificates()?;
    let identity = match (chain, pem("client-key", &user.client_key_data, &user.client_key).private_key()?) {
        (Some(chain), Some(key)) => Some((chain, key)),
        (None, None) => None,
        _ => return Err("client-certificate and client-key work only together; add the missing one".to_owned()),
    };
    let tls = verifying_config_of(authority.certificates()?, identity)?;
    let server_name = filled(&cluster.tls_server_name).map(str::to_owned);
    let client = SourceClient::new(server.url.clone(), user.token(folder)?, tls, server_name);
    Ok((server, client))
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct KubeconfigFile {
    current_context: Option<String>,
    contexts: Option<Vec<NamedEntry<ContextEntry>>>,
    clusters: Option<Vec<NamedEntry<ClusterEntry>>>,
    users: Option<Vec<NamedEntry<UserEntry>>>,
}

#[derive(Deserialize)]
struct NamedEntry<T> {
    name: String,
    #[serde(alias = "context", alias = "cluster", alias = "user")]
    content: Option<T>,
}

#[derive(Deserialize)]
struct ContextEntry {
    cluster: String,
    user: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct ClusterEntry {
    server: Option<String>,
    tls_server_name: Option<String>,
    certificate_authority: Option<String>,
    certificate_authority_data: Option<String>,
    insecure_skip_tls_verify: Option<bool>,
    proxy_url: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct UserEntry {
    token: Option<String>,
    #[serde(rename = "tokenFile")]
    token_file: Option<String>,
    client_certificate: Option<String>,
    client_certificate_data: Option<String>,
    client_key: Option<String>,
    client_key_data: Option<String>,
    exec: Option<IgnoredAny>,
    auth_provider: Option<IgnoredAny>,
    username: Option<String>,
    r#as: Option<String>,
}

/// The user of a context that names none, as behind `kubectl proxy`.
static ANONYMOUS: UserEntry = UserEntry {
    token: None,
    token_file: None,
    client_certificate: None,
    client_certificate_data: None,
    client_key: None,
    client_key_data: None,
    exec: None,
    auth_provider: None,
    username: None,
    r#as: None,
};

impl KubeconfigFile {
    fn parse(text: &str) -> Result<Self, String> {
        // Only a tree of values can resolve merge keys. But only read from the text does a name such as `1.30` stay.
        match only_document(text).ok().map(with_merges_resolved).transpose()?.flatten() {
            Some(merged) => only_document(&merged).map_err(|_| invalid(None)),
            None => only_document(text),
        }
    }

    fn context<'f>(&'f self, asked: Option<&'f str>) -> Result<(&'f str, &'f ClusterEntry, &'f UserEntry), String> {
        let choose = || {
            let names = self.contexts.iter().flatten().take(CONTEXTS_NAMED_MAX).map(|one| one.name.as_str());
            match names.collect::<Vec<_>>().join(", ") {
                names if names.is_empty() => "add one with kubectl config set-context".to_owned(),
                names => format!("choose one with --kubernetes-context, such as: {names}"),
            }
        };
        let name = asked
            .or(filled(&self.current_context))
            .ok_or_else(|| format!("it has no current context; {}", choose()))?;
        let context = named(&self.contexts, name).and_then(|entry| entry.content.as_ref());
        let context = context.ok_or_else(|| format!("it has no context {name:?}; {}", choose()))?;
        let missing = |what: &str, entry: &str| format!("context {name:?} names the {what} {entry:?}; add that {what}");
        let cluster = named(&self.clusters, &context.cluster).and_then(|entry| entry.content.as_ref());
        let cluster = cluster.ok_or_else(|| missing("cluster", &context.cluster))?;
        let user = filled(&context.user).map(|user| named(&self.users, user).ok_or_else(|| missing("user", user)));
        Ok((name, cluster, user.transpose()?.and_then(|entry| entry.content.as_ref()).unwrap_or(&ANONYMOUS)))
    }
}

/// Empty documents may follow, as after a closing `---`.
fn only_document<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let mut found = None;
    for document in yaml_serde::Deserializer::from_str(text) {
        let content = Option::<T>::deserialize(document).map_err(|error| invalid(error.location()))?;
        if content.is_some() && found.is_some() {
            return Err("it has several documents; join them with kubectl config view --flatten".to_owned());
        }
        found = found.or(content);
    }
    found.ok_or_else(|| "it is empty; write it with kubectl config view --flatten".to_owned())
}

/// The text of the tree without its merge keys; `None` if it has none.
fn with_merges_resolved(mut tree: yaml_serde::Value) -> Result<Option<String>, String> {
    // Each pass resolves one level.
    for depth in 0..=MERGE_DEPTH_MAX {
        let before = tree.clone();
        tree.apply_merge().map_err(|_| invalid(None))?;
        if tree == before {
            return (depth > 0).then(|| yaml_serde::to_string(&tree).map_err(|_| invalid(None))).transpose();
        }
    }
    Err(format!("it has over {MERGE_DEPTH_MAX} merge keys in a row; resolve them with kubectl config view --flatten"))
}

/// The parser's own message is not shown, because it can quote a secret.
fn invalid(at: Option<yaml_serde::Location>) -> String {
    let place = at.map(|at| format!(" at line {}, column {}", at.line(), at.column()));
    format!("it is not a valid kubeconfig{}; check it with kubectl config view", place.unwrap_or_default())
}

impl ClusterEntry {
    fn check_supported(&self) -> Result<(), String> {
        if self.insecure_skip_tls_verify == Some(true) {
            return Err("insecure-skip-tls-verify is not supported; give the cluster its certificate-authority".into());
        }
        if filled(&self.proxy_url).is_some() {
            return Err("proxy-url is not supported; import at an agent that reaches the server itself".into());
        }
        Ok(())
    }

    fn server(&self) -> Result<ApiServer, String> {
        let text = filled(&self.server).ok_or("its cluster has no server; add one")?;
        let text = if text.contains("://") { text.to_owned() } else { format!("https://{text}") };
        let path_begins = text.match_indices('/').nth(2).map_or(text.len(), |(at, _)| at);
        let (url, prefix) = text.split_at(path_begins);
        let url: SourceUrl = url.parse()?;
        if !url.is_private() {
            return Err(format!("{url} is plain HTTP, which works on loopback only; use https"));
        }
        if !prefix.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-._~%:".contains(&byte)) {
            return Err("the path of its server may have only letters, digits and /-._~%:".to_owned());
        }
        Ok(ApiServer { url, prefix: prefix.trim_end_matches('/').to_owned() })
    }
}

impl UserEntry {
    fn check_supported(&self) -> Result<(), String> {
        let unsupported = [
            (self.exec.is_some(), "its user has exec, and tidings runs no command from a kubeconfig"),
            (self.auth_provider.is_some(), "its user has an auth-provider, which is not supported"),
            (filled(&self.username).is_some(), "its user has a username, which is not supported"),
            (filled(&self.r#as).is_some(), "its user acts as another one, which is not supported"),
        ];
        unsupported
            .iter()
            .find(|(is_so, _)| *is_so)
            .map_or(Ok(()), |(_, why)| Err(format!("{why}; {USE_OWN_CREDENTIALS}")))
    }

    /// As with kubectl, the file counts if there are both.
    fn token(&self, folder: &Path) -> Result<BearerToken, String> {
        let token = match (filled(&self.token_file), filled(&self.token)) {
            (Some(file), _) => BearerToken::InFile(folder.join(file)),
            (None, Some(text)) => BearerToken::given(text).ok_or("its token must be one word of ASCII")?,
            (None, None) => BearerToken::None,
        };
        token.header().map_err(|error| error.to_string())?;
        Ok(token)
    }
}

/// Text in PEM, which stands in Base64 under the key with `-data`, or else in the file that the key names.
struct PemEntry<'a> {
    key: &'static str,
    data: Option<&'a str>,
    file: Option<PathBuf>,
}

impl PemEntry<'_> {
    fn certificates(&self) -> Result<Option<Vec<CertificateDer<'static>>>, String> {
        let Some(text) = self.text()? else { return Ok(None) };
        let found = CertificateDer::pem_slice_iter(&text).collect::<Result<Vec<_>, _>>().ok();
        let found = found.filter(|found| !found.is_empty());
        found.map(Some).ok_or_else(|| format!("{} must hold certificates in PEM", self.key))
    }

    fn private_key(&self) -> Result<Option<PrivateKeyDer<'static>>, String> {
        let key = self.text()?.map(|text| PrivateKeyDer::from_pem_slice(&text));
        key.transpose().map_err(|_| format!("{} must hold a private key in PEM, without a password", self.key))
    }

    fn text(&self) -> Result<Option<Vec<u8>>, String> {
        let key = self.key;
        if let Some(data) = self.data {
            let data: String = data.split_whitespace().collect();
            return BASE64.decode(data.as_bytes()).map(Some).map_err(|_| format!("{key}-data must be Base64"));
        }
        let read =
            |file| read_text_file(file, KUBECONFIG_BYTES_MAX).map_err(|error| format!("{key} {file:?}: {error}"));
        Ok(self.file.as_deref().map(read).transpose()?.map(String::into_bytes))
    }
}

fn named<'f, T>(entries: &'f Option<Vec<NamedEntry<T>>>, name: &str) -> Option<&'f NamedEntry<T>> {
    entries.iter().flatten().find(|entry| entry.name == name)
}

/// kubectl writes an empty text for what is not set.
fn filled(text: &Option<String>) -> Option<&str> {
    text.as_deref().map(str::trim).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn file(cluster: &str, user: &str) -> String {
        format!(
            "current-context: c\ncontexts: [{{name: c, context: {{cluster: k, user: u}}}}]\n\
             clusters: [{{name: k, cluster: {{{cluster}}}}}]\nusers: [{{name: u, user: {{{user}}}}}]\n"
        )
    }

    fn open(text: &str) -> Result<Kubeconfig, String> {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("config"), text).unwrap();
        Kubeconfig::open(&folder.path().join("config"), None).map_err(|error| error.to_string())
    }

    const SERVER: &str = "server: 'https://api.example:6443'";

    #[test]
    fn what_cannot_be_used_is_refused_with_its_reason_and_without_a_secret() {
        for (text, reason) in [
            (file(SERVER, "exec: {command: aws}, token: secret"), "runs no command"),
            (file(SERVER, "auth-provider: {name: oidc}"), "auth-provider"),
            (file(SERVER, "username: a, password: secret"), "username"),
            (file(SERVER, "token: 'a secret'"), "one word"),
            (file(SERVER, "tokenFile: missing"), "token file"),
            (file(SERVER, "client-key-data: secret!"), "client-key-data must be Base64"),
            (file(SERVER, "client-certificate-data: c2VjcmV0"), "certificates in PEM"),
            (file(&format!("{SERVER}, insecure-skip-tls-verify: true"), ""), "certificate-authority"),
            (file(&format!("{SERVER}, proxy-url: 'http://p'"), ""), "proxy-url"),
            (file("server: 'http://api.example'", ""), "loopback only"),
            (file("server: 'https://a:secret@api.example'", ""), "must not contain a user"),
            (file(SERVER, "").replace("user: u", "user: v"), "names the user \"v\""),
            (file(SERVER, "").replace("current-context: c", ""), "--kubernetes-context, such as: c"),
            ("secret".to_owned(), "not a valid kubeconfig"),
            (file(SERVER, "<<: secret"), "not a valid kubeconfig"),
            ([file(SERVER, ""), file(SERVER, "")].join("---\n"), "several documents"),
            ("---\n".to_owned(), "it is empty"),
        ] {
            let error = open(&text).unwrap_err();
            assert!(error.contains(reason) && !error.replace("secrets", "").contains("secret"), "{text}: {error}");
        }
    }

    #[test]
    fn the_forms_that_kubectl_reads_give_the_same_server() {
        let plain = file(SERVER, "token: t");
        for text in [
            format!("---\n{plain}---\n# the end\n"),
            format!("shared: &shared {{{SERVER}}}\n{}", file("<<: *shared", "token: t")),
            format!("a: &a {{{SERVER}}}\nb: &b {{<<: *a}}\n{}", file("<<: *b", "token: t")),
            format!("# cat <<EOF\n{}", plain.replace("context: c", "context: '1.30'").replace("name: c", "name: 1.30")),
            plain.replace("https://", ""),
        ] {
            assert_eq!(open(&text).unwrap().server, open(&plain).unwrap().server, "{text}");
        }
    }

    #[test]
    fn a_server_may_have_a_path() {
        let opened = open(&file("server: 'https://rancher.example/k8s/clusters/c-1/'", "token: t")).unwrap();
        assert_eq!(
            (&*opened.server.url.to_string(), opened.path_prefix()),
            ("https://rancher.example:443", "/k8s/clusters/c-1")
        );
    }

    proptest! {
        #[test]
        fn a_damaged_file_is_refused_or_names_a_private_server(at: usize, damage in ".{0,3}") {
            let mut text = file("server: 'http://127.0.0.1:8001/a'", "token: t");
            text.insert_str(at % text.len(), &damage);
            let server = KubeconfigFile::parse(&text).and_then(|file| file.context(None)?.1.server());
            prop_assert!(server.ok().is_none_or(|server| server.url.is_private()));
        }
    }
}
