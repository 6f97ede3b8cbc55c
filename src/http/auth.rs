//! Authorization: bearer tokens from a file, each with a scope. Knows nothing of connections.

use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use ring::hmac;
use ring::rand::SystemRandom;

use tidings::driver::operator::TokenRule;
pub use tidings::trust::key_file::mode_if_exposed;
use tidings_core::grammar::parse_word;
use tidings_core::text_file::{TextFileError, read_text};

/// Maximum size of a token file, in bytes.
pub const TOKEN_FILE_BYTES_MAX: u64 = 64 * 1024;

/// Maximum number of tokens. Each request's token is compared with all of them.
pub const TOKENS_MAX: usize = 256;

/// The minimum length of a token in bytes. Shorter ones can be guessed.
pub const TOKEN_BYTES_MIN: usize = 16;

/// The maximum length of a token in bytes.
pub const TOKEN_BYTES_MAX: usize = 256;

/// This word stands in the place of a token in a token file. Its scope applies to requests without a token.
const ANONYMOUS: &str = "anonymous";

/// What a token allows. `Write` includes `Read`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TokenScope {
    /// Reading the view and the metrics.
    Read,
    /// Everything: what `Read` allows, making changes, and reading the list of cluster keys.
    Write,
}

impl TokenScope {
    /// The scope as a word, as in a token file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
        }
    }
}

impl fmt::Display for TokenScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

type KnownToken = (hmac::Tag, Option<TokenScope>);

/// The accepted tokens. Only their digests are stored, made with a random key of this process.
#[derive(Clone)]
pub struct Tokens {
    key: hmac::Key,
    /// A token without a scope is that of a peer, and opens only the export.
    known: Vec<KnownToken>,
    anonymous: Option<TokenScope>,
}

impl PartialEq for Tokens {
    /// Whether both were read from the same tokens and scopes, in the same order.
    fn eq(&self, other: &Self) -> bool {
        let is_same = |a: &KnownToken, b: &KnownToken| a.0.as_ref() == b.0.as_ref() && a.1 == b.1;
        self.anonymous == other.anonymous
            && self.known.len() == other.known.len()
            && self.known.iter().zip(&other.known).all(|(a, b)| is_same(a, b))
    }
}

/// The key of all digests. It is the same for the whole process, so that [`Tokens`] can be compared after a reload.
static KEY: OnceLock<hmac::Key> = OnceLock::new();

fn key() -> Result<hmac::Key, TokensError> {
    if let Some(key) = KEY.get() {
        return Ok(key.clone());
    }
    let key = hmac::Key::generate(hmac::HMAC_SHA256, &SystemRandom::new()).map_err(|_| TokensError::Random)?;
    Ok(KEY.get_or_init(|| key).clone())
}

impl fmt::Debug for Tokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tokens").field("known", &self.known.len()).finish_non_exhaustive()
    }
}

/// Why tokens could not be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TokensError {
    /// The file cannot be read.
    #[error("token file {path:?}: {error}")]
    Read {
        /// The token file.
        path: PathBuf,
        /// The error of the operating system.
        error: std::io::Error,
    },
    /// Other users can read or write the file: see [`mode_if_exposed`].
    #[error("token file {path:?}: others can read it (mode {mode:03o}); chmod 600 it")]
    Readable {
        /// The token file.
        path: PathBuf,
        /// The permission bits of the file.
        mode: u32,
    },
    /// The file is too long.
    #[error("token file {path:?}: longer than {TOKEN_FILE_BYTES_MAX} bytes")]
    TooLong {
        /// The token file.
        path: PathBuf,
    },
    /// A line is malformed.
    #[error("line {line} of the tokens: {what}")]
    Line {
        /// The line number, from 1.
        line: usize,
        /// The problem. It does not contain the token.
        what: String,
    },
    /// The text contains no token.
    #[error("the token file has no token; write lines such as TOKEN read or TOKEN write")]
    None,
    /// The operating system gave no random bytes.
    #[error("no random bytes")]
    Random,
}

impl Tokens {
    /// Reads a token file, which other users must not have access to: see [`mode_if_exposed`]. [`parse`](Self::parse)
    /// describes the format.
    ///
    /// # Errors
    /// See [`TokensError`].
    pub fn read(path: &Path) -> Result<Self, TokensError> {
        Self::read_unless(path, 0o066)
    }

    /// Like [`read`](Self::read), for a file that other users may read, but not write.
    ///
    /// # Errors
    /// See [`TokensError`].
    pub fn read_shared(path: &Path) -> Result<Self, TokensError> {
        Self::read_unless(path, 0o022)
    }

    /// Refuses a file that is exposed by one of these permission bits.
    fn read_unless(path: &Path, forbidden: u32) -> Result<Self, TokensError> {
        let failed = |error| TokensError::Read { path: path.to_owned(), error };
        let file = File::open(path).map_err(failed)?;
        // This is the mode of the open file, not that of the path, so that the checked file is the one that is read.
        let metadata = file.metadata().map_err(failed)?;
        if let Some(mode) = mode_if_exposed(&metadata).filter(|mode| mode & forbidden != 0 && !metadata.is_dir()) {
            return Err(TokensError::Readable { path: path.to_owned(), mode });
        }
        match read_text(file, TOKEN_FILE_BYTES_MAX) {
            Ok(text) => Self::parse(&text),
            Err(TextFileError::TooLarge(_)) => Err(TokensError::TooLong { path: path.to_owned() }),
            Err(error) => Err(failed(error.into())),
        }
    }

    /// Parses tokens, one per line: `TOKEN SCOPE`, where the scope is `read`, `write` or `export`, which opens only the
    /// export to other regions. Further words are ignored, and `#` starts a comment. A line
    /// `anonymous SCOPE` allows requests without a token; by default they are refused.
    ///
    /// # Errors
    /// See [`TokensError`].
    pub fn parse(text: &str) -> Result<Self, TokensError> {
        let mut tokens = Self { key: key()?, known: Vec::new(), anonymous: None };
        for (index, line) in text.lines().enumerate() {
            let line = line.split('#').next().unwrap_or_default();
            let wrong = |what: &str| TokensError::Line { line: index + 1, what: what.to_owned() };
            let mut words = line.split_whitespace();
            let Some(token) = words.next() else { continue };
            let scopes = [("read", Some(TokenScope::Read)), ("write", Some(TokenScope::Write)), ("export", None)];
            let scope = parse_word(words.next().unwrap_or_default(), &scopes);
            let scope = scope.map_err(|_| wrong("the token must be followed by read or write, or by export"))?;
            if token == ANONYMOUS {
                tokens.anonymous = Some(scope.ok_or_else(|| wrong("the export needs a token"))?);
                continue;
            }
            if !(TOKEN_BYTES_MIN..=TOKEN_BYTES_MAX).contains(&token.len()) {
                let what = format!("tokens have {TOKEN_BYTES_MIN} to {TOKEN_BYTES_MAX} bytes, not {}", token.len());
                return Err(TokensError::Line { line: index + 1, what });
            }
            if tokens.known.len() == TOKENS_MAX {
                return Err(TokensError::Line { line: index + 1, what: format!("more than {TOKENS_MAX} tokens") });
            }
            tokens.known.push((hmac::sign(&tokens.key, token.as_bytes()), scope));
        }
        if tokens.known.is_empty() { Err(TokensError::None) } else { Ok(tokens) }
    }

    /// Which requests need a token.
    pub(crate) const fn rule(&self) -> TokenRule {
        match self.anonymous {
            None => TokenRule::Always,
            Some(TokenScope::Read) => TokenRule::ForChanges,
            Some(TokenScope::Write) => TokenRule::Never,
        }
    }

    /// What a request with this token may do; `None` if nothing. An empty token counts as none, because some clients
    /// always send one.
    ///
    /// Takes the same time for every wrong token, because only digests are compared.
    pub fn scope(&self, token: Option<&str>) -> Option<TokenScope> {
        let Some(token) = token.filter(|token| !token.is_empty()) else { return self.anonymous };
        let mut found = None;
        for (known, scope) in &self.known {
            if hmac::verify(&self.key, token.as_bytes(), known.as_ref()).is_ok() {
                found = found.max(*scope);
            }
        }
        found
    }

    /// Whether this is the token of a peer.
    pub(crate) fn is_for_export(&self, token: Option<&str>) -> bool {
        let is_it = |known: &hmac::Tag| {
            token.is_some_and(|token| hmac::verify(&self.key, token.as_bytes(), known.as_ref()).is_ok())
        };
        self.known.iter().any(|(known, scope)| scope.is_none() && is_it(known))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READER: &str = "0123456789abcdef";
    const WRITER: &str = "fedcba9876543210";

    #[test]
    fn a_token_allows_what_its_line_says_and_no_more() {
        let text = format!("# tokens\n{READER} read prometheus\n\n{WRITER}\twrite # ci\n");
        let tokens = Tokens::parse(&text).unwrap();
        assert_eq!(tokens.scope(Some(READER)), Some(TokenScope::Read));
        assert_eq!(tokens.scope(Some(WRITER)), Some(TokenScope::Write));
        for wrong in [None, Some(""), Some("0123456789abcde"), Some("0123456789abcdef0"), Some("anonymous")] {
            assert_eq!(tokens.scope(wrong), None, "{wrong:?}");
        }
        assert!(!format!("{tokens:?}").contains(READER));
    }

    #[test]
    fn tokens_are_the_same_only_where_every_line_is() {
        let parse = |text: &str| Tokens::parse(text).unwrap();
        let text = format!("{READER} read\n{WRITER} write");
        assert_eq!(parse(&text), parse(&format!("# again\n{text} ci\n")));
        for other in [format!("{READER} read"), text.replace("read", "write"), format!("{text}\nanonymous read")] {
            assert_ne!(parse(&text), parse(&other), "{other}");
        }
    }

    #[test]
    fn without_a_token_only_what_is_said_of_anonymous_is_allowed() {
        let tokens = Tokens::parse(&format!("anonymous read\n{WRITER} write")).unwrap();
        assert_eq!((tokens.scope(None), tokens.scope(Some(""))), (Some(TokenScope::Read), Some(TokenScope::Read)));
        assert_eq!(tokens.scope(Some("another token of nobody")), None, "a wrong token is not none");
    }

    #[test]
    fn a_wrong_line_is_named_and_never_shown() {
        for (text, line) in [("secret-secret-secret", 1), ("\nshort write", 2), ("secret-secret-secret all", 1)] {
            let error = Tokens::parse(text).unwrap_err().to_string();
            assert!(error.contains(&format!("line {line}")) && !error.contains("secret-"), "{error}");
        }
        assert!(matches!(Tokens::parse("# none\n"), Err(TokensError::None)));
        let many: String = (0..=TOKENS_MAX).map(|n| format!("token-number-{n:08} read\n")).collect();
        assert!(Tokens::parse(&many).unwrap_err().to_string().contains("256"));
    }

    #[cfg(unix)]
    #[test]
    fn a_file_that_others_can_read_is_refused() {
        use std::os::unix::fs::{PermissionsExt as _, chown};
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("tokens");
        std::fs::write(&path, format!("{READER} read")).unwrap();
        let refused = |mode| {
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
            match Tokens::read(&path) {
                Err(TokensError::Readable { mode: found, .. }) => found == mode,
                read => read.map(|_| false).unwrap(),
            }
        };
        assert_eq!([0o600, 0o640, 0o604].map(refused), [false, true, true]);
        // A file of another user, who is `nobody` here. Only root can give a file away.
        if chown(&path, Some(65_534), None).is_ok() {
            assert_eq!([0o440, 0o640, 0o660, 0o444].map(refused), [false, false, true, true]);
        }
    }
}
