//! Reads the configuration file: its services, and the other values as the arguments of `tidings node` take them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Arg;
use tidings::MemberTags;
use tidings_core::settings;
use tidings_core::spelling::nearest_within;
use tidings_core::text_file::{TextFileError, read_text};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::config_location::mode_if_others_can_write;
use super::setting::{is_boolean, is_list, is_table, key};
use super::{service_table, spelling};
use tidings_agent_runtime::services::ServiceDefinition;

/// Largest size of a configuration file, in bytes. A larger file is refused.
pub(super) const FILE_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// The most values in a file. The parser needs a few hundred bytes for each, however short it is.
const VALUES_MAX: usize = 1_000_000;

/// Largest edit distance from a known key at which an unknown key counts as a misspelling. The error then suggests the
/// known key.
const MISSPELLING_DISTANCE_MAX: usize = 3;

/// The content of a configuration file. `values` maps the id of each argument to its values as text and its line
/// number.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigFile {
    pub(crate) path: PathBuf,
    pub(crate) values: BTreeMap<String, (Vec<String>, usize)>,
    /// The services. Their texts in `values` serve only to show and to compare them.
    pub(crate) services: Vec<ServiceDefinition>,
    /// Whether `bind` was derived from the agent's address, so that the program chooses its own port.
    pub(crate) takes_program_port: bool,
}

impl ConfigFile {
    /// Reads a configuration file. `settings` are all settings that the file may contain.
    ///
    /// # Errors
    /// Everything that is wrong with the file.
    pub(crate) fn read(path: &Path, settings: &[Arg]) -> Result<Self, Vec<FileError>> {
        let failed = |error: TextFileError| vec![FileError::Read { path: path.to_owned(), error }];
        let file = std::fs::File::open(path).map_err(|error| failed(error.into()))?;
        let about = file.metadata().map_err(|error| failed(error.into()))?;
        if let Some(mode) = mode_if_others_can_write(&about).filter(|_| about.is_file()) {
            return Err(vec![FileError::Writable { path: path.to_owned(), mode }]);
        }
        Self::parse(path, &read_text(file, FILE_BYTES_MAX).map_err(failed)?, settings)
    }

    /// Parses the content of a configuration file. `path` only appears in errors.
    pub(crate) fn parse(path: &Path, text: &str, settings: &[Arg]) -> Result<Self, Vec<FileError>> {
        let values = text.bytes().filter(|byte| b",=[{".contains(byte)).count();
        if values > VALUES_MAX {
            return Err(vec![FileError::TooManyValues { path: path.to_owned(), values }]);
        }
        let text = &tidings_commands::toml_spaces::with_plain_spaces(text);
        let reader = ConfigFileReader { path, text, settings };
        let table = DeTable::parse(text).map_err(|error| {
            let place = reader.place(error.span().map_or(0, |span| span.start));
            vec![FileError::Syntax { place, message: error.message().to_owned() }]
        })?;
        let mut file = Self { path: path.to_owned(), ..Self::default() };
        let errors: Vec<_> =
            table.get_ref().iter().filter_map(|(name, value)| reader.add(&mut file, name, value).err()).collect();
        if errors.is_empty() { Ok(file) } else { Err(errors) }
    }
}

/// For fuzzing: whether `text` is a valid configuration file.
pub(crate) fn reads(text: &str, command: impl FnOnce() -> clap::Command) -> bool {
    static SETTINGS: std::sync::OnceLock<Vec<Arg>> = std::sync::OnceLock::new();
    ConfigFile::parse(Path::new("tidings.toml"), text, SETTINGS.get_or_init(|| super::setting::settings(&command())))
        .is_ok()
}

/// What is wrong with a configuration file.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FileError {
    #[error("{}: {error}", path.display())]
    Read { path: PathBuf, error: TextFileError },
    #[error("{}: other users can write this file (mode {mode:03o}) and add commands; chmod go-w it", path.display())]
    Writable { path: PathBuf, mode: u32 },
    #[error("{}: it has about {values} values, the limit is {VALUES_MAX}; shorten its lists", path.display())]
    TooManyValues { path: PathBuf, values: usize },
    #[error("{place}: {message}")]
    Syntax { place: String, message: String },
    #[error("{place}: unknown key {key:?}{hint}")]
    UnknownKey { place: String, key: String, hint: String },
    #[error("{place}: {key} must be {expected}, not {found}")]
    Type { place: String, key: String, expected: &'static str, found: &'static str },
    #[error("{place}: {key}: {message}")]
    Value { place: String, key: String, message: String },
}

/// Converts the TOML of a configuration file to the text that the arguments take. Errors name the line.
pub(super) struct ConfigFileReader<'a> {
    path: &'a Path,
    text: &'a str,
    settings: &'a [Arg],
}

impl ConfigFileReader<'_> {
    fn line(&self, at: usize) -> usize {
        self.text.as_bytes()[..at.min(self.text.len())].iter().filter(|byte| **byte == b'\n').count() + 1
    }

    pub(super) fn place(&self, at: usize) -> String {
        format!("{}:{}", self.path.display(), self.line(at))
    }

    fn add(
        &self,
        file: &mut ConfigFile,
        name: &Spanned<Cow<'_, str>>,
        value: &Spanned<DeValue<'_>>,
    ) -> Result<(), FileError> {
        let setting = self.setting(name)?;
        let values = if key(setting) == "service" {
            let (texts, services) = service_table::read_all(self, value)?.into_iter().unzip();
            file.services = services;
            texts
        } else {
            self.values(setting, value)?
        };
        file.values.insert(setting.get_id().to_string(), (values, self.line(name.span().start)));
        Ok(())
    }

    fn setting(&self, name: &Spanned<Cow<'_, str>>) -> Result<&Arg, FileError> {
        let asked = name.get_ref();
        self.settings.iter().find(|setting| key(setting) == **asked).ok_or_else(|| {
            let known = self.settings.iter().map(key);
            FileError::UnknownKey {
                place: self.place(name.span().start),
                key: asked.to_string(),
                hint: hint(asked, known),
            }
        })
    }

    /// Returns the values of a setting as its flag takes them. Each value is validated.
    fn values(&self, setting: &Arg, value: &Spanned<DeValue<'_>>) -> Result<Vec<String>, FileError> {
        let of_one = |one: &Spanned<DeValue<'_>>| self.checked(setting, &self.text_of(setting, one)?, one.span().start);
        let values: Result<Vec<_>, _> = match value.get_ref() {
            DeValue::Table(table) if key(setting) == "tags" => {
                return table.iter().map(|(name, value)| self.tag(name.get_ref(), value)).collect();
            }
            DeValue::Table(table) if is_table(setting) => {
                table.iter().map(|(name, value)| self.entry(setting, name, value)).collect()
            }
            DeValue::Array(array) if is_list(setting) => array.iter().map(of_one).collect(),
            _ => return of_one(value),
        };
        Ok(values?.concat())
    }

    fn text_of(&self, setting: &Arg, value: &Spanned<DeValue<'_>>) -> Result<String, FileError> {
        match value.get_ref() {
            DeValue::Boolean(is) if is_boolean(setting) => Ok(is.to_string()),
            DeValue::String(text) => Ok(text.to_string()),
            DeValue::Integer(number) => Ok(number.to_string()),
            other => {
                let expected = match () {
                    () if is_boolean(setting) => "true or false",
                    () if is_list(setting) => "a list of strings",
                    () => "a string",
                };
                let place = self.place(value.span().start);
                Err(FileError::Type { place, key: key(setting), expected, found: other.type_str() })
            }
        }
    }

    /// The valid values that a text gives to a setting.
    fn checked(&self, setting: &Arg, text: &str, at: usize) -> Result<Vec<String>, FileError> {
        match spelling::values(setting, text.as_ref()) {
            Ok(values) => Ok(values.iter().map(|value| value.to_string_lossy().into_owned()).collect()),
            Err(message) => Err(FileError::Value { place: self.place(at), key: key(setting), message }),
        }
    }

    /// Converts an entry of a table such as `[tuning]` to `NAME=VALUE`, as its flag takes it.
    fn entry(
        &self,
        setting: &Arg,
        name: &Spanned<Cow<'_, str>>,
        value: &Spanned<DeValue<'_>>,
    ) -> Result<Vec<String>, FileError> {
        let text = match value.get_ref() {
            DeValue::Float(number) => number.to_string(),
            _ => self.scalar(&format!("{}.{}", key(setting), name.get_ref()), value)?,
        };
        self.checked(setting, &format!("{}={text}", name.get_ref()), name.span().start)
    }

    /// Converts an entry of the `[tags]` table to `KEY=VALUE`, as `--tags` takes it.
    fn tag(&self, name: &str, value: &Spanned<DeValue<'_>>) -> Result<String, FileError> {
        let text = self.scalar(&format!("tags.{name}"), value)?;
        MemberTags::new([(name, text)]).map(|tag| tag.to_string()).map_err(|error| FileError::Value {
            place: self.place(value.span().start),
            key: "tags".to_owned(),
            message: error.to_string(),
        })
    }

    pub(super) fn scalar(&self, key: &str, value: &Spanned<DeValue<'_>>) -> Result<String, FileError> {
        match value.get_ref() {
            DeValue::String(text) => Ok(text.to_string()),
            DeValue::Integer(number) => Ok(number.to_string()),
            DeValue::Boolean(is) => Ok(is.to_string()),
            other => {
                let place = self.place(value.span().start);
                Err(FileError::Type { place, key: key.to_owned(), expected: "a string", found: other.type_str() })
            }
        }
    }
}

fn hint(asked: &str, known: impl Iterator<Item = String>) -> String {
    let known: Vec<_> = known.collect();
    let edits_max = MISSPELLING_DISTANCE_MAX.min(asked.chars().count() / 2);
    match nearest_within(edits_max, asked, known.iter().map(String::as_str)) {
        Some(known) => format!("; did you mean {known:?}?"),
        None => settings::suggestion(asked).map_or_else(
            || "; tidings config show lists all".to_owned(),
            |meant| format!("; did you mean {meant:?} in the table [tuning]?"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use clap::CommandFactory as _;
    use proptest::prelude::*;

    use super::*;
    use crate::Cli;
    use crate::settings::setting::settings;

    fn parsed(text: &str) -> Result<ConfigFile, String> {
        ConfigFile::parse(Path::new("t.toml"), text, &settings(&Cli::command()))
            .map_err(|errors| errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
    }

    #[test]
    fn an_unknown_key_is_named_with_its_line_and_what_was_meant() {
        let error = parsed("cluster = \"c\"\n\njion = [\"127.0.0.1:1\"]\nbnd = \"x\"\n").unwrap_err();
        assert!(error.contains("t.toml:3: unknown key \"jion\"; did you mean \"join\"?"), "{error}");
        assert!(error.contains("t.toml:4: unknown key \"bnd\"; did you mean \"bind\"?"), "{error}");
        assert!(parsed("quite_another = 1").unwrap_err().contains("tidings config show"));
        for heartbeat in ["heartbeat = \"1s\"", "probe_interval = \"1s\"", "[tuning]\nprobe_every = \"1s\""] {
            let error = parsed(heartbeat).unwrap_err();
            assert!(error.contains("did you mean") && error.contains("probe_interval"), "{error}");
        }
    }

    #[test]
    fn a_wrong_type_or_value_is_named_with_its_line() {
        assert_eq!(parsed("\nname = true").unwrap_err(), "t.toml:2: name must be a string, not boolean");
        assert_eq!(parsed("insecure = 1.5").unwrap_err(), "t.toml:1: insecure must be true or false, not float");
        assert_eq!(parsed("join = [1.5]").unwrap_err(), "t.toml:1: join must be a list of strings, not float");
        let error = parsed("bind = \"here\"").unwrap_err();
        assert!(error.starts_with("t.toml:1: bind: invalid value 'here'"), "{error}");
        let error = parsed("name = \"a\"\nname = \"b\"").unwrap_err();
        assert!(error.starts_with("t.toml:2: "), "{error}");
    }

    #[test]
    fn a_service_table_is_the_spec_of_the_flag() {
        let file = parsed(
            "[[service]]\nname = \"web\"\naddr = \"127.0.0.1:80\"\ntag = [\"a\", \"b\"]\nweight = 3\n\
             meta = { text = \"x,y\\\\z\" }\n",
        );
        let file = file.expect("it is right");
        let (specs, line) = &file.values["service"];
        assert_eq!(*line, 1);
        let instance = file.services[0].instance.clone();
        assert_eq!(instance, tidings_commands::spec::parse_service(&specs[0]).expect("it is shown as a flag").instance);
        assert_eq!((instance.weight, instance.tags.len()), (3, 2));
        assert_eq!(instance.meta.values().next().map(ToString::to_string), Some("x,y\\z".to_owned()));
        let error = parsed("[[service]]\nname = \"web\"\n\n[[service]]\nnaem = \"x\"\n").unwrap_err();
        assert!(error.contains("t.toml:1") && error.contains("addr"), "{error}");
    }

    #[test]
    fn a_check_table_is_the_check_of_the_spec() {
        let file = parsed(
            "[[service]]\nname = \"web\"\naddr = \"127.0.0.1:80\"\ncheck = [\"tcp:h:1\"]\n\n[[service]]\nname = \"db\"\n\
             addr = \"127.0.0.1:81\"\n\n[[service.check]]\ntarget = \"http://h/x,y\"\ninterval = \"2s\"\n\
             header = [\"A: b c\", \"B: d\"]\nredirects = false\n\n[[service.check]]\ntarget = \"exec:test -e 'a b'\"\n",
        );
        let file = file.expect("it is right");
        let checks = |n: usize| file.services[n].checks.clone();
        assert_eq!(checks(0).len(), 1);
        let [http, command] = &checks(1)[..] else { panic!("two checks") };
        assert_eq!((http.interval, http.kind.as_str()), (Duration::from_secs(2), "http"));
        let tidings_agent_runtime::checks::CheckKind::Http(asked) = &http.kind else { panic!("an HTTP check") };
        assert_eq!((asked.url.as_str(), asked.headers["A"][0].as_str()), ("http://h/x,y", "b c"));
        assert!(format!("{:?}", command.kind).contains("\"a b\""));
        let error = parsed("[[service]]\nname = \"w\"\naddr = \"h:1\"\n[[service.check]]\ntarget = \"tcp:h\"\n");
        assert!(error.unwrap_err().contains("tcp \"h\" is not HOST:PORT"));
    }

    #[test]
    fn a_check_hides_no_other_key_of_its_table() {
        for check in ["\"tcp:h:1\"", "[\"tcp:h:1\"]", "{ target = \"tcp:h:1\" }"] {
            let file =
                parsed(&format!("[[service]]\nname = \"w\"\naddr = \"h:1\"\ncheck = {check}\n")).expect("it is right");
            assert_eq!(file.values["service"].0, ["addr=h:1,name=w,check=tcp:h:1"]);
        }
    }

    #[test]
    fn a_tuning_table_is_the_settings_of_the_flag() {
        let file =
            parsed("[tuning]\nprobe_interval = \"500ms\"\nprobe_attempts = 5\nindirect_probes = 4\n").expect("right");
        let (values, _) = &file.values["tuning"];
        assert_eq!(values, &["indirect_probes=4", "probe_attempts=5", "probe_interval=500ms"]);
        let error = parsed("[tuning]\n\nprobe_intervl = \"1s\"\n").unwrap_err();
        assert!(error.starts_with("t.toml:3: tuning: ") && error.contains("probe_interval"), "{error}");
        let error = parsed("[tuning]\nprobe_attempts = \"0\"\n").unwrap_err();
        assert!(error.contains("probe_attempts must be 1 to 8, not 0"), "{error}");
        assert!(parsed("tuning = [\"probe_attempts=5\"]").is_ok());
    }

    #[test]
    fn every_setting_is_a_flag_a_variable_and_a_key_of_one_name() {
        let settings = settings(&Cli::command());
        assert!(settings.len() > 10);
        for setting in &settings {
            let variable = format!("TIDINGS_{}", key(setting).to_uppercase());
            assert_eq!(setting.get_env().map(|env| env.to_string_lossy().into_owned()), Some(variable));
            assert!(setting.get_help().is_some(), "{} has no help", key(setting));
            let error = parsed(&format!("{} = 1979-05-27", key(setting))).unwrap_err();
            assert!(error.contains("not datetime") || error.contains("tables"), "the key is known: {error}");
        }
    }

    proptest! {
        #[test]
        fn parsing_any_text_does_not_panic(text in ".{0,200}") {
            let _ = parsed(&text);
        }

        #[test]
        fn parsing_any_value_does_not_panic(at in 0usize..40, value in "(true|-?[0-9]{1,30}|\"[ -!#-~]{0,40}\"|\\[\"[a-z:,]{0,20}\"\\])") {
            let settings = settings(&Cli::command());
            let _ = parsed(&format!("{} = {value}", key(&settings[at % settings.len()])));
        }
    }
}
