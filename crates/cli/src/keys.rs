//! Cluster keys on the command line: the options of a member, `tidings keygen`, and the control command `keys`.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use serde::Serialize;
use tidings::internal::KeyId;
use tidings::internal::key_file::{self, KeyFileError};
use tidings::registry::{Builder, ClusterKey, KeyInfo, KeysStatus, PemFiles, Plaintext, Registry};

use super::settings::spelling::variable;
use tidings_commands::KEY_VARIABLE;
use tidings_commands::exit::{CliFailure, Exit, chain};
use tidings_commands::output::Output;
use tidings_commands::output::jsonl;

/// The options for the cluster keys and certificates of a member.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Security")]
pub(super) struct KeyArgs {
    /// A file with the cluster keys, one per line; # begins a comment
    ///
    /// The member encrypts with the first key and accepts all of them. Other users must not be able to read the file.
    /// Its group may read it. A key can also be given in the environment variable
    /// TIDINGS_KEY.
    #[arg(long, env = "TIDINGS_KEY_FILE", value_name = "FILE")]
    key_file: Option<PathBuf>,

    /// Use a key file even if other users can read it
    #[arg(long, env = "TIDINGS_ALLOW_READABLE_KEY_FILE")]
    allow_readable_key_file: bool,

    /// Run without a cluster key on any address, and HTTP without tokens or a certificate
    ///
    /// Every process that can reach the port can then join the cluster, and read and change everything.
    #[arg(long, env = "TIDINGS_INSECURE")]
    insecure: bool,

    /// Also accept unencrypted datagrams, to turn on encryption in a running cluster
    ///
    /// Restart every member with `sending`, then every member with `sealing`, then every member without this option.
    #[arg(long, env = "TIDINGS_ACCEPT_PLAINTEXT", value_enum, value_name = "STEP")]
    #[arg(num_args = 0..=1, default_missing_value = "sending")]
    accept_plaintext: Option<AcceptPlaintextStep>,

    /// Certificates of the authorities to trust for streams between members, in PEM; replaces those made from the
    /// cluster key
    #[arg(long, env = "TIDINGS_TLS_CA", value_name = "FILE")]
    tls_ca: Option<PathBuf>,

    /// This member's certificate in PEM; it must be valid for the name member.tidings.internal
    #[arg(long, env = "TIDINGS_TLS_CERT", value_name = "FILE")]
    tls_cert: Option<PathBuf>,

    /// The private key of this member's certificate, in PEM
    #[arg(long, env = "TIDINGS_TLS_KEY", value_name = "FILE")]
    tls_key: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum AcceptPlaintextStep {
    /// Accept encrypted and unencrypted datagrams, and send unencrypted ones
    Sending,
    /// Accept encrypted and unencrypted datagrams, and send encrypted ones
    Sealing,
}

impl KeyArgs {
    /// Whether the member and its servers may run without protection on any address.
    pub(super) fn is_insecure(&self) -> bool {
        self.insecure
    }

    pub(super) fn has_key(&self) -> bool {
        self.key_file.is_some() || variable(KEY_VARIABLE).is_some()
    }

    /// Configures the keys, certificates and encryption of `builder`.
    pub(super) fn apply(&self, mut builder: Builder) -> Result<Builder, CliFailure> {
        for key in self.keys()? {
            builder = builder.key(key);
        }
        if let (Some(authority), Some(certificate), Some(key)) = (&self.tls_ca, &self.tls_cert, &self.tls_key) {
            let files = PemFiles { authority: authority.clone(), certificate: certificate.clone(), key: key.clone() };
            builder = builder.tls_pem(files);
        }
        let plaintext = match self.accept_plaintext {
            None => Plaintext::Refuse,
            Some(AcceptPlaintextStep::Sealing) => Plaintext::Accept,
            Some(AcceptPlaintextStep::Sending) => Plaintext::AcceptAndSend,
        };
        Ok(builder.insecure(self.insecure).accept_plaintext(plaintext))
    }

    fn keys(&self) -> Result<Vec<ClusterKey>, CliFailure> {
        let mut keys = match &self.key_file {
            Some(path) => read_key_file(path, self.allow_readable_key_file)?,
            None => Vec::new(),
        };
        if let Some(text) = variable(KEY_VARIABLE) {
            let key = text.to_string_lossy().parse();
            keys.push(key.map_err(|e| CliFailure::new(Exit::Usage, format!("{KEY_VARIABLE}: {e}")))?);
        }
        if keys.is_empty() && self.accept_plaintext.is_some() {
            return Err(CliFailure::new(
                Exit::Usage,
                "--accept-plaintext needs a key: without one, nothing is encrypted",
            ));
        }
        Ok(keys)
    }
}

fn read_key_file(path: &Path, allow_readable: bool) -> Result<Vec<ClusterKey>, CliFailure> {
    key_file::read_key_file(path, allow_readable).map_err(|error| {
        let (exit, advice) = match &error {
            KeyFileError::Exposed(_) => (Exit::Refused, ", or use --allow-readable-key-file"),
            KeyFileError::Io(error) if error.kind() == ErrorKind::PermissionDenied => {
                (Exit::Failed, "; give it the mode 640 and a group of this user, or name a copy with --key-file")
            }
            KeyFileError::Io(error) if error.kind() == ErrorKind::NotFound => {
                (Exit::Failed, "; copy the cluster's key there, or make one for a new cluster with tidings keygen")
            }
            KeyFileError::Io(_) => (Exit::Failed, ""),
            _ => (Exit::Usage, ""),
        };
        CliFailure::new(exit, format!("key file {}: {error}{advice}", key_file::shown_path(path)))
    })
}

/// Generate a cluster key.
///
/// The key is printed, or written to a new file that only its owner can read.
#[derive(Debug, clap::Args)]
pub(super) struct KeygenArgs {
    /// The file to create; an existing file is not changed
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// Runs `tidings keygen`: prints a new key, or writes it to a file.
pub(super) async fn generate(args: &KeygenArgs, output: &Output) -> Result<(), CliFailure> {
    let key = ClusterKey::generate().map_err(|e| CliFailure::caused(Exit::Failed, &e))?;
    let text = key.secret_text();
    match &args.output {
        Some(path) => write_new(path, &text).map_err(|e| CliFailure::new(Exit::Failed, format!("{path:?}: {e}"))),
        None => {
            // If the reader of standard output has gone, the key is not needed.
            let _ = output.line(text.to_string()).await;
            Ok(())
        }
    }
}

fn write_new(path: &Path, text: &str) -> std::io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(path)?;
    writeln!(file, "{text}")?;
    file.sync_all()
}

/// A parsed control command `keys`.
#[derive(Debug)]
pub(super) enum KeysCommand {
    List,
    Add(ClusterKey),
    Use { id: KeyId, is_forced: bool },
    Remove { id: KeyId, is_forced: bool },
}

/// The arguments of the control command `keys`, as error messages name them.
pub(super) const TAKES: &str = "list, add KEY, use ID [force] or remove ID [force]";

impl KeysCommand {
    /// Parses the text after `keys`. `None` if it is not a known command. Errors do not contain the text, which may be
    /// a key.
    pub(super) fn parse(rest: &str) -> Result<Option<Self>, tidings::registry::KeyError> {
        let (word, argument) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        let argument = argument.trim();
        let forced = argument.strip_suffix("force").filter(|id| id.ends_with(char::is_whitespace));
        let is_forced = forced.is_some();
        Ok(match (word, forced.unwrap_or(argument).trim().parse::<KeyId>()) {
            ("list", _) if argument.is_empty() => Some(Self::List),
            ("add", _) => Some(Self::Add(argument.parse()?)),
            ("use", Ok(id)) => Some(Self::Use { id, is_forced }),
            ("remove", Ok(id)) => Some(Self::Remove { id, is_forced }),
            _ => None,
        })
    }

    /// Executes the command. Returns the keys of this member, and for each key the members that lack it.
    pub(super) async fn execute(self, registry: &Registry) -> Result<String, String> {
        let done = match self {
            Self::List => registry.keys().await,
            Self::Add(key) => registry.add_key(key).await,
            Self::Use { id, is_forced } => registry.use_key(id, is_forced).await,
            Self::Remove { id, is_forced } => registry.remove_key(id, is_forced).await,
        };
        done.map(|status| answer(&status)).map_err(|error| chain(&error))
    }
}

fn answer(status: &KeysStatus) -> String {
    #[derive(Serialize)]
    struct Key<'a> {
        id: KeyId,
        fingerprint: String,
        in_use: bool,
        lacking: Vec<&'a str>,
    }
    #[derive(Serialize)]
    struct Unanswered<'a> {
        member: &'a str,
        addr: String,
        reason: String,
    }
    #[derive(Serialize)]
    struct Answer<'a> {
        ts: String,
        event: &'static str,
        keys: Vec<Key<'a>>,
        unanswered: Vec<Unanswered<'a>>,
    }
    let key = |key: &KeyInfo| Key {
        id: key.id,
        fingerprint: format!("{:016x}", key.fingerprint),
        in_use: key.is_in_use,
        lacking: status.lacking(key.id).map(|member| &*member.name).collect(),
    };
    let unanswered = status.members.iter().filter_map(|member| {
        let reason = member.keys.as_ref().err()?.to_string();
        Some(Unanswered { member: &member.name, addr: member.addr.to_string(), reason })
    });
    let answer = Answer {
        ts: jsonl::now(),
        event: "keys",
        keys: status.ours.iter().map(key).collect(),
        unanswered: unanswered.collect(),
    };
    serde_json::to_string(&answer).expect("text and numbers alone")
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: [u8; 32] = [7; 32];

    fn key_file(text: &str, mode: u32) -> tempfile::NamedTempFile {
        use std::os::unix::fs::PermissionsExt as _;
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        std::fs::set_permissions(file.path(), std::fs::Permissions::from_mode(mode)).unwrap();
        file
    }

    #[test]
    fn a_key_file_that_others_can_read_is_refused_unless_allowed() {
        let text = format!("# prod\n\n{}  # of May\n", *ClusterKey::new(KEY).secret_text());
        for mode in [0o660, 0o604, 0o644] {
            let file = key_file(&text, mode);
            let refusal = read_key_file(file.path(), false).unwrap_err();
            assert_eq!(refusal.exit, Exit::Refused);
            assert!(refusal.to_string().contains(&format!("{mode:03o}")), "{refusal}");
            assert_eq!(read_key_file(file.path(), true).unwrap(), [ClusterKey::new(KEY)]);
        }
        for mode in [0o600, 0o640] {
            assert!(read_key_file(key_file(&text, mode).path(), false).is_ok());
        }
    }

    #[test]
    fn a_broken_key_file_is_told_by_line_and_never_shown() {
        let secret = ClusterKey::new(KEY).secret_text();
        let text = format!("{}\n{}\n", *secret, secret.replacen('w', "x", 1));
        let error = read_key_file(key_file(&text, 0o600).path(), false).unwrap_err().to_string();
        assert!(error.contains("line 2") && !error.contains("BwcH"), "{error}");
        let error = read_key_file(key_file("# none\n", 0o600).path(), false).unwrap_err().to_string();
        assert!(error.contains("no key"), "{error}");
    }

    #[test]
    fn a_generated_key_file_is_for_its_owner_and_replaces_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("key");
        let secret = ClusterKey::new(KEY).secret_text();
        write_new(&path, &secret).unwrap();
        assert_eq!(read_key_file(&path, false).unwrap(), [ClusterKey::new(KEY)]);
        assert!(write_new(&path, &secret).is_err());
    }

    #[test]
    fn keys_takes_four_words_and_shows_no_secret() {
        assert!(matches!(KeysCommand::parse("list"), Ok(Some(KeysCommand::List))));
        assert!(matches!(KeysCommand::parse("use 7"), Ok(Some(KeysCommand::Use { id: 7, is_forced: false }))));
        assert!(matches!(
            KeysCommand::parse("remove 255"),
            Ok(Some(KeysCommand::Remove { id: 255, is_forced: false }))
        ));
        for wrong in ["", "lists", "list all", "use", "use 256", "remove x"] {
            assert!(matches!(KeysCommand::parse(wrong), Ok(None)), "{wrong}");
        }
        assert!(!KeysCommand::parse("add tdk1_secret").unwrap_err().to_string().contains("secret"));
    }
}
