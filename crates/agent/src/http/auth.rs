//! Authorization: bearer tokens from a file, each with a scope. Knows nothing of connections.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use ring::hmac;
use ring::rand::SystemRandom;

use super::token_line::parse_access;
use crate::services::requester::Requester;
pub use tidings::internal::key_file::mode_if_exposed;
use tidings::internal::operator::TokenRule;
use tidings_core::text_file::{TextFileError, read_text, read_text_lossy};

/// Maximum size of a token file, in bytes.
pub const TOKEN_FILE_BYTES_MAX: u64 = 64 * 1024;

/// Maximum number of tokens. Each request's token is compared with all of them.
pub const TOKENS_MAX: usize = 256;

/// The minimum length of a token in bytes. Shorter ones can be guessed.
pub const TOKEN_BYTES_MIN: usize = 16;

/// The maximum length of a token in bytes.
pub const TOKEN_BYTES_MAX: usize = 256;

/// The maximum length of the name of a token in bytes.
pub(super) const TOKEN_NAME_BYTES_MAX: usize = 64;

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

/// What a request may do, and for which client.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[doc(hidden)]
pub struct TokenAccess {
    /// A token for single services has `Read` here, so that a route that does not know such tokens refuses its writes.
    pub scope: Option<TokenScope>,
    pub requester: Requester,
}

impl TokenAccess {
    /// The scope for a request that writes only instances, and does so inside [`Requester::run`].
    pub const fn scope_for_instances(&self) -> Option<TokenScope> {
        if self.requester.is_limited() { Some(TokenScope::Write) } else { self.scope }
    }
}

type KnownToken = (hmac::Tag, TokenAccess);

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
    /// export to other regions. `TOKEN register services=web,web-*` may read, and write only these services.
    /// `topics=a,b` gives it other topics than those of its services.
    /// `name=NAME` names a token in the log. A label may follow `read` and `export`. `#` starts a comment.
    /// A line `anonymous SCOPE` allows requests without a token; by default they are refused.
    ///
    /// # Errors
    /// See [`TokensError`].
    pub fn parse(text: &str) -> Result<Self, TokensError> {
        let mut tokens = Self { key: key()?, known: Vec::new(), anonymous: None };
        for (index, line) in text.lines().enumerate() {
            let line = line.split('#').next().unwrap_or_default();
            let wrong = |what| TokensError::Line { line: index + 1, what };
            let mut words = line.split_whitespace();
            let Some(token) = words.next() else { continue };
            tokens.add(token, parse_access(words).map_err(wrong)?).map_err(wrong)?;
        }
        if tokens.known.is_empty() { Err(TokensError::None) } else { Ok(tokens) }
    }

    fn add(&mut self, token: &str, mut access: TokenAccess) -> Result<(), String> {
        let is_limited = access.requester.is_limited();
        if access.requester.token_name.as_ref().is_some_and(|name| token == ANONYMOUS || name.contains(token)) {
            return Err("a name needs a token, and must not contain it; remove name=".to_owned());
        }
        if token == ANONYMOUS {
            self.anonymous = Some(access.scope.ok_or("the export needs a token")?);
            return if is_limited { Err("the scope register needs a token".to_owned()) } else { Ok(()) };
        }
        if !(TOKEN_BYTES_MIN..=TOKEN_BYTES_MAX).contains(&token.len()) {
            return Err(format!("tokens have {TOKEN_BYTES_MIN} to {TOKEN_BYTES_MAX} bytes, not {}", token.len()));
        }
        if self.known.len() == TOKENS_MAX {
            return Err(format!("more than {TOKENS_MAX} tokens"));
        }
        if self.lines_of(token).any(|other| is_limited || other.requester.is_limited()) {
            return Err("an earlier line has this token too; a token with the scope register has one line".to_owned());
        }
        access.requester.token_name.get_or_insert_with(|| format!("#{}", self.known.len() + 1).into());
        self.known.push((hmac::sign(&self.key, token.as_bytes()), access));
        Ok(())
    }

    /// Which requests need a token.
    #[doc(hidden)]
    pub const fn rule(&self) -> TokenRule {
        match self.anonymous {
            None => TokenRule::Always,
            Some(TokenScope::Read) => TokenRule::ForChanges,
            Some(TokenScope::Write) => TokenRule::Never,
        }
    }

    /// What a request with this token may do; `None` if nothing. An empty token counts as none, because some clients
    /// always send one. For a token with the scope `register`, this is `Read`.
    ///
    /// Takes the same time for every wrong token, because only digests are compared.
    pub fn scope(&self, token: Option<&str>) -> Option<TokenScope> {
        self.access(token).scope
    }

    /// Like [`scope`](Self::scope), with the name and the services of the token.
    #[doc(hidden)]
    pub fn access(&self, token: Option<&str>) -> TokenAccess {
        let Some(token) = token.filter(|token| !token.is_empty()) else {
            return TokenAccess { scope: self.anonymous, ..TokenAccess::default() };
        };
        self.lines_of(token).max_by_key(|access| access.scope).cloned().unwrap_or_default()
    }

    fn lines_of(&self, token: &str) -> impl Iterator<Item = &TokenAccess> {
        let digest = hmac::sign(&self.key, token.as_bytes());
        self.known.iter().filter(move |(known, _)| known.as_ref() == digest.as_ref()).map(|(_, access)| access)
    }

    /// Whether a token has all rights that it had in `earlier`. An access without a scope is that of a peer.
    pub(super) fn still_gives(&self, token: Option<&str>, earlier: &TokenAccess) -> bool {
        let now = self.access(token);
        (now.scope.is_some() || self.is_for_export(token))
            && now.scope >= earlier.scope
            && now.scope_for_instances() >= earlier.scope_for_instances()
            && now.requester.has_patterns_of(&earlier.requester)
    }

    /// These tokens without those that an invalid token file lacks. `None` if the file cannot be read.
    pub fn still_in(&self, path: &Path) -> Option<Self> {
        // A pipe is empty when it is read again.
        let file = path.is_file().then(|| File::open(path).ok()).flatten()?;
        let text = read_text_lossy(file, TOKEN_FILE_BYTES_MAX).ok()?;
        let lines = text.split(['\r', '\n']).filter_map(|line| line.split('#').next());
        // The slip may be the separator after the token.
        let words = lines.flat_map(str::split_whitespace).flat_map(|word| word.split([':', ',', '=']).chain([word]));
        let digest = |word: &str| hmac::sign(&self.key, word.as_bytes()).as_ref().to_vec();
        let digests: BTreeSet<_> = words.map(digest).collect();
        let mut kept = self.clone();
        kept.known.retain(|(known, _)| digests.contains(known.as_ref()));
        kept.anonymous.take_if(|_| !digests.contains(&digest(ANONYMOUS)));
        Some(kept)
    }

    /// Whether this is the token of a peer.
    #[doc(hidden)]
    pub fn is_for_export(&self, token: Option<&str>) -> bool {
        token.is_some_and(|token| self.lines_of(token).any(|access| access.scope.is_none()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READER: &str = "0123456789abcdef";
    const WRITER: &str = "fedcba9876543210";

    #[test]
    fn no_words_after_register_give_a_token_other_services_or_show_a_secret() {
        let words =
            ["", "services=web,web-*", "services=", "services=web,", "name=shop", "name=", "write", "#", WRITER];
        let mut accepted = 0;
        for number in 0..words.len().pow(3) {
            let rest = [0, 1, 2].map(|place| words[number / words.len().pow(place) % words.len()]).join(" ");
            match Tokens::parse(&format!("{READER} register {rest}")).map(|tokens| tokens.access(Some(READER))) {
                Ok(TokenAccess { scope, requester }) => {
                    assert_eq!(scope, Some(TokenScope::Read), "{rest}");
                    assert_eq!(
                        ["web", "web-2", "webs"].map(|name| requester.limit().unwrap().allows(name)),
                        [true, true, false]
                    );
                    accepted += 1;
                }
                Err(error) => assert!(![READER, WRITER].iter().any(|secret| error.to_string().contains(secret))),
            }
        }
        assert!(accepted > 0);
    }

    #[test]
    fn a_word_that_may_be_meant_as_a_limit_is_refused_and_a_label_is_not() {
        let is_valid = |rest: &str| Tokens::parse(&format!("{READER} {rest}")).is_ok();
        for rest in ["write services: web", "write web", "read services web", "export Topics:a", "read a services"] {
            assert!(!is_valid(rest), "{rest}");
        }
        for rest in ["write # web", "write name=web", "read prometheus", "export services-team"] {
            assert!(is_valid(rest), "{rest}");
        }
    }

    #[test]
    fn a_token_for_single_services_is_neither_anonymous_nor_repeated() {
        for token in [ANONYMOUS, WRITER] {
            let result = Tokens::parse(&format!("{WRITER} write\n{token} register services=web"));
            assert!(matches!(result, Err(TokensError::Line { line: 2, .. })));
        }
    }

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
        assert_eq!(parse(&text), parse(&format!("# again\n{text} # ci\n")));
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
    fn a_setting_that_is_not_applied_is_refused() {
        let named = format!("read name=of-{READER}");
        for rest in ["write services=web", "read topics=a", "export a=b", "write services = web", "read name=", &named]
        {
            assert!(matches!(Tokens::parse(&format!("{READER} {rest}")), Err(TokensError::Line { .. })), "{rest}");
        }
    }

    #[test]
    fn a_token_ends_only_if_it_loses_a_right() {
        let lines = ["export", "read", "register services=a", "register services=a,b", "write"];
        let parse = |line: &str| Tokens::parse(&format!("{READER} {line}")).unwrap();
        for (old, before) in lines.iter().enumerate() {
            let access = parse(before).access(Some(READER));
            for (new, after) in lines.iter().enumerate() {
                let tokens = parse(&format!("{after} name=renamed"));
                assert_eq!(tokens.still_gives(Some(READER), &access), new >= old, "{before} to {after}");
            }
            assert!(!Tokens::parse(&format!("{WRITER} write")).unwrap().still_gives(Some(READER), &access));
        }
        let access = parse("register services=a").access(Some(READER));
        assert!(!parse("register services=a topics=b").still_gives(Some(READER), &access));
    }

    #[test]
    fn an_invalid_file_ends_only_the_tokens_that_it_lacks() {
        let tokens = Tokens::parse(&format!("{READER} read\n{WRITER} write\nanonymous read")).unwrap();
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("tokens");
        assert_eq!(tokens.still_in(&path), None);
        for slip in [format!("{WRITER} wirte"), format!("write {WRITER}"), format!("{WRITER}: write")] {
            std::fs::write(&path, [format!("# {READER} read\n{slip}\n#").as_bytes(), b"\xe4"].concat()).unwrap();
            let kept = tokens.still_in(&path).unwrap();
            let scopes = [Some(READER), Some(WRITER), None].map(|token| kept.scope(token));
            assert_eq!(scopes, [None, Some(TokenScope::Write), None], "{slip}");
        }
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
        assert_eq!([0o600, 0o640, 0o660, 0o604].map(refused), [false, false, true, true]);
        // A file of another user, who is `nobody` here. Only root can give a file away.
        if chown(&path, Some(65_534), None).is_ok() {
            assert_eq!([0o440, 0o640, 0o660, 0o444].map(refused), [false, false, true, true]);
        }
    }
}
