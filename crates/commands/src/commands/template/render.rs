//! Renders a template with the view of an agent. The only files that this module reads are templates.

use std::fmt;
use std::io::{self, Write};
use std::net::{IpAddr, SocketAddr};
use std::path::{Component, Path};
use std::sync::Arc;

use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Kwargs, Serde, Value};
use minijinja::{Environment, Error, ErrorKind, UndefinedBehavior, context};
use tidings_core::collect::CollectTree as _;
use tidings_core::text_file::{TextFileError, read_text_file};
use tidings_core::view::scope::LookupScope;

use super::foreign_text::encode_foreign_text;
use super::names;
use super::own_text::{keep_own_text_in_slices, own_text, with_own_text_marked};
use super::template_data::{TemplateData, TemplateInstance};

/// Largest size in bytes of a template, and of each template that it includes.
const TEMPLATE_BYTES_MAX: u64 = 1024 * 1024;

/// Largest size in bytes of a rendered file.
const RENDERED_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The maximum number of steps of the template engine for one file. One line in a loop takes about ten steps.
const STEPS_MAX: u64 = 50_000_000;

/// Why a template could not be rendered.
#[derive(Debug, thiserror::Error)]
pub(super) enum RenderError {
    /// The text names the file, the line and the error.
    #[error("{0}")]
    Failed(String),
    #[error("the template needs the addresses of host names")]
    NeedsAddresses,
    #[error("the template reads services that were not fetched")]
    NeedsServices,
}

impl RenderError {
    pub(super) fn at(path: &Path, what: impl fmt::Display) -> Self {
        Self::Failed(format!("{}: {what}", path.display()))
    }

    fn of(path: &Path, error: &Error) -> Self {
        // The innermost error is the one with the place where the template is wrong.
        let mut told = error;
        while let Some(cause) = std::error::Error::source(told).and_then(|cause| cause.downcast_ref::<Error>()) {
            told = cause;
        }
        if let Some(cause) = std::error::Error::source(told)
            && cause.is::<Self>()
        {
            return Self::NeedsAddresses;
        }
        let file = match told.name() {
            None | Some(MAIN) => path.to_owned(),
            Some(name) => path.with_file_name(name),
        };
        let line = told.line().map(|line| format!(":{line}")).unwrap_or_default();
        let detail = told.detail().map(|detail| format!(": {detail}")).unwrap_or_default();
        let hint = match told.kind() {
            ErrorKind::UndefinedError => "; | default('') allows it",
            ErrorKind::OutOfFuel => "; does a loop not end?",
            _ => "",
        };
        Self::Failed(format!("{}{line}: {}{detail}{hint}", file.display(), told.kind()))
    }
}

pub(super) fn read_source(path: &Path) -> Result<String, RenderError> {
    read_text_file(path, TEMPLATE_BYTES_MAX).map_err(|error| RenderError::at(path, error))
}

/// Checks that the template has no syntax error.
pub(super) fn check(path: &Path, source: String) -> Result<(), RenderError> {
    prepared(path, source, &Arc::default()).map(drop)
}

/// Renders the template. The same template and the same view give the same bytes.
pub(super) fn render(path: &Path, source: String, scene: &Arc<TemplateData>) -> Result<Vec<u8>, RenderError> {
    let environment = prepared(path, source, scene)?;
    let template = environment.get_template(MAIN).map_err(|error| RenderError::of(path, &error))?;
    let mut rendered = BoundedBuffer(Vec::new());
    let seen = context! {
        cluster => scene.cluster.as_str(),
        datacenter => scene.datacenter.as_str(),
        agent => Value::from(Serde(&scene.agent)),
    };
    let ended = template.render_captured_to(seen, &mut rendered).map(drop);
    match ended {
        Ok(()) => Ok(rendered.0),
        Err(error) if error.kind() == ErrorKind::WriteFailure => {
            Err(RenderError::at(path, format!("the result has more than {RENDERED_BYTES_MAX} bytes")))
        }
        Err(error) => Err(RenderError::of(path, &error)),
    }
}

/// The name of the main template. Included templates have the names of their files.
const MAIN: &str = "<template>";

fn prepared(path: &Path, source: String, scene: &Arc<TemplateData>) -> Result<Environment<'static>, RenderError> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    let mut syntax = SyntaxConfig::builder();
    syntax.keep_trailing_newline(true).trim_blocks(true).lstrip_blocks(true);
    let syntax = syntax.build().expect("the usual delimiters are valid");
    let source = with_own_text_marked(source, &syntax).map_err(|error| RenderError::of(path, &error))?;
    environment.set_syntax(syntax.clone());
    environment.set_fuel(Some(STEPS_MAX));
    encode_foreign_text(&mut environment);
    keep_own_text_in_slices(&mut environment);
    let folder = path.parent().map(Path::to_owned).unwrap_or_default();
    environment
        .set_loader(move |name| include(&folder, name)?.map(|text| with_own_text_marked(text, &syntax)).transpose());
    add_functions(&mut environment, scene);
    names::add_filters(&mut environment);
    environment.add_template_owned(MAIN, source).map_err(|error| RenderError::of(path, &error))?;
    Ok(environment)
}

/// Reads a template that the main template includes. It must be in the same folder or below.
fn include(folder: &Path, name: &str) -> Result<Option<String>, Error> {
    let is_below = Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
    if !is_below {
        return Err(Error::new(ErrorKind::InvalidOperation, format!("{name:?} is not below the template's folder")));
    }
    match read_text_file(&folder.join(name), TEMPLATE_BYTES_MAX) {
        Ok(text) => Ok(Some(text)),
        Err(TextFileError::Io(error)) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::new(ErrorKind::InvalidOperation, format!("{name:?}: {error}"))),
    }
}

fn add_functions(environment: &mut Environment<'static>, scene: &Arc<TemplateData>) {
    let of = Arc::clone(scene);
    environment.add_function("instances", move |service: Option<String>, more: Kwargs| instances(&of, service, &more));
    let of = Arc::clone(scene);
    environment.add_function("services", move |more: Kwargs| {
        let (tag, scope) = (text(&more, "tag")?, scope(&more)?);
        more.assert_all_used()?;
        let services = of.services(&scope);
        let wanted = services.values().filter(|service| tag.as_ref().is_none_or(|tag| service.tags.contains(tag)));
        Ok::<_, Error>(wanted.map(value).collect::<Value>())
    });
    let of = Arc::clone(scene);
    environment.add_function("members", move |more: Kwargs| {
        let (state, zone) = (text(&more, "state")?, text(&more, "zone")?);
        more.assert_all_used()?;
        let wanted = of.members.iter().filter(|member| {
            state.as_ref().is_none_or(|state| member.state == *state)
                && zone.as_ref().is_none_or(|zone| member.zone == *zone)
        });
        Ok::<_, Error>(wanted.map(value).collect::<Value>())
    });
    let of = Arc::clone(scene);
    environment.add_function("zones", move || {
        let zones: std::collections::BTreeSet<&str> =
            of.members.iter().map(|member| member.zone.as_str()).collect_tree();
        zones.into_iter().filter(|zone| !zone.is_empty()).collect::<Value>()
    });
    environment.add_function("env", |name: String, more: Kwargs| {
        let default: Option<Value> = more.get("default")?;
        more.assert_all_used()?;
        std::env::var(&name).ok().map(own_text).or(default).ok_or_else(|| {
            Error::new(ErrorKind::UndefinedError, format!("the environment has no {name:?}, and there is no default="))
        })
    });
    environment.add_function("fail", |text: String| Err::<Value, _>(Error::new(ErrorKind::InvalidOperation, text)));
    let of = Arc::clone(scene);
    environment.add_function("resolve", move |instance: &Value| resolve(&of, instance));
}

/// The template function `resolve`: the addresses of an instance as `IP:PORT`.
fn resolve(scene: &TemplateData, instance: &Value) -> Result<Value, Error> {
    let wrong = || Error::new(ErrorKind::InvalidOperation, "resolve takes an instance");
    let host = instance.get_attr("host")?;
    let host = host.as_str().ok_or_else(wrong)?;
    let port = u16::try_from(instance.get_attr("port")?).map_err(|_| wrong())?;
    let ips: Vec<IpAddr> = match (host.parse(), &scene.resolved) {
        (Ok(ip), _) => vec![ip],
        (_, Some(resolved)) => resolved.get(host).into_iter().flatten().copied().collect(),
        (_, None) => return Err(Error::from(ErrorKind::InvalidOperation).with_source(RenderError::NeedsAddresses)),
    };
    Ok(ips.into_iter().map(|ip| SocketAddr::new(ip, port).to_string()).collect())
}

/// Reads the arguments `namespace` and `group` of a template function.
fn scope(more: &Kwargs) -> Result<LookupScope, Error> {
    Ok(LookupScope::of(text(more, "namespace")?.as_deref(), text(more, "group")?.as_deref()))
}

fn text(more: &Kwargs, name: &str) -> Result<Option<String>, Error> {
    more.get(name)
}

/// The template function `instances`. `tag` is one tag or a list; an instance must have all of them.
fn instances(scene: &TemplateData, service: Option<String>, more: &Kwargs) -> Result<Value, Error> {
    let tags: Vec<String> = match more.get::<Option<Value>>("tag")? {
        None => Vec::new(),
        Some(one) if one.as_str().is_some() => vec![one.to_string()],
        Some(several) => several.try_iter()?.map(|tag| tag.to_string()).collect(),
    };
    let (zone, scope) = (text(more, "zone")?, scope(more)?);
    let is_healthy = more.get::<Option<bool>>("healthy")?.unwrap_or(true);
    more.assert_all_used()?;
    let is_wanted = |instance: &&TemplateInstance| {
        zone.as_ref().is_none_or(|zone| instance.zone == *zone) && tags.iter().all(|tag| instance.tags.contains(tag))
    };
    Ok(if is_healthy {
        scene.callable(service.as_deref(), &scope).filter(is_wanted).map(value).collect()
    } else {
        scene.within(service.as_deref(), &scope).filter(is_wanted).map(value).collect()
    })
}

fn value(of: impl serde::Serialize) -> Value {
    Value::from(Serde(of))
}

/// A buffer that refuses more than [`RENDERED_BYTES_MAX`] bytes.
struct BoundedBuffer(Vec<u8>);

impl Write for BoundedBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        if self.0.len() + bytes.len() > RENDERED_BYTES_MAX {
            return Err(std::io::Error::other("too much"));
        }
        self.0.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::sample::select;
    use proptest::strategy::Strategy;
    use serde_json::json;

    use super::super::foreign_text::is_special;
    use super::super::template_data::tests::{listed, scene};
    use super::*;

    fn render(path: &Path, scene: &Arc<TemplateData>) -> Result<Vec<u8>, RenderError> {
        super::render(path, read_source(path)?, scene)
    }

    fn made(template: &str, scene: &TemplateData) -> Result<String, String> {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("x.j2");
        std::fs::write(&path, template).expect("it can be written");
        let rendered = render(&path, &Arc::new(scene.clone())).map_err(|error| error.to_string())?;
        Ok(String::from_utf8(rendered).expect("text"))
    }

    fn two() -> TemplateData {
        scene(&[
            listed("web", "2", "10.0.0.2", json!({ "tags": ["v1", "v2"], "meta": { "rack": "b7" } })),
            listed("web", "1", "10.0.0.1", json!({ "tags": ["v1"], "zone": "us" })),
            listed("db", "3", "10.0.0.3", json!({ "healthy": false, "unhealthy_reason": "critical" })),
        ])
    }

    #[test]
    fn a_template_sees_what_it_asks_for_and_no_more() {
        let scene = two();
        let of = |what: &str| made(&format!("{{% for i in {what} %}}{{{{ i.host }}}} {{% endfor %}}"), &scene).unwrap();
        assert_eq!(of("instances('web')"), "10.0.0.1 10.0.0.2 ");
        assert_eq!(of("instances('web', tag='v2')"), "10.0.0.2 ");
        assert_eq!(of("instances('web', tag=['v1', 'v2'])"), "10.0.0.2 ");
        assert_eq!(of("instances('web', zone='us')"), "10.0.0.1 ");
        assert_eq!(of("instances('db')"), "", "it should get no calls");
        assert_eq!(of("instances('db', healthy=false)"), "10.0.0.3 ");
        assert_eq!(of("instances(healthy=false)"), "10.0.0.3 10.0.0.1 10.0.0.2 ");
        assert_eq!(of("members(zone='eu')"), "10.0.0.1 ");
        let text = "{{ cluster }} {{ agent.name }} {{ zones() | join }} {% for s in services() %}{{ s.name }} \
                    {{ s.healthy }}/{{ s.instances }} {% endfor %}";
        assert_eq!(made(text, &scene).unwrap(), "c a eu db 0/1 web 2/2 ");
        assert_eq!(made("{{ instances('web', tag='v2')[0].meta.rack }}", &scene).unwrap(), "b7");
    }

    #[test]
    fn equal_scenes_give_equal_bytes_and_the_text_of_the_template_stays() {
        let template = "{% for i in instances(healthy=false) %}{{ i }} <&> {% endfor %}{{ members() }}\n";
        let one = made(template, &two()).unwrap();
        assert_eq!(one, made(template, &two()).unwrap());
        assert!(one.contains("<&>") && one.ends_with('\n'));
        assert!(!one.contains("evidence"), "an age would be another at every look");
    }

    fn with_team(template: &str, team: &str) -> String {
        let more = json!({ "tags": ["urlprefix-/a", "v=1.2"], "meta": { "team": team } });
        let template = format!("{{% set i = instances('web')[0] %}}{{% set team = i.meta.team %}}{template}");
        made(&template, &scene(&[listed("web", "web@a", "::1", more)])).unwrap()
    }

    #[test]
    fn only_the_text_of_other_members_is_escaped_and_only_when_it_is_printed() {
        for (template, printed) in [
            ("{{ team }}", "a%20b%3B%0A"),
            ("{{ team | raw }}|{{ 'x ' ~ team | raw }}", "a b;\n|x a b;\n"),
            ("{{ team | tojson }}{{ ', ' ~ team | tojson }}", r#""a b;\n", "a b;\n""#),
            ("{{ ' ' ~ team | upper ~ ';' }}", " A%20B%3B%0A;"),
            ("{{ team | trim }}", "a%20b%3B"),
            ("{{ team == 'a b;\\n' }} {{ team | split(' ') | first }} {{ team | length }}", "True a 5"),
            ("{{ [team, 'c'] | join(' ') }}|{{ 'x %s;' | format(team) }}", "a%20b%3B%0A c|x a%20b%3B%0A;"),
            ("{% macro line(x) %}# {{ x }};{% endmacro %}{{ line(team) }}", "# a%20b%3B%0A;"),
            ("{% macro line(x) %}# {{ x | trim }};{% endmacro %}{{ line(team) }}", "# a%20b%3B;"),
            ("{{ 'at ' ~ (team | split(' '))[0] }}{{ (team | split(' '))[1] }}{{ ' {' }}", "at ab%3B%0A {"),
            ("{{ 'x ' ~ team | replace(' ', '-') }}{{ ' y' if team is startingwith('a ') }}", "x a-b%3B%0A y"),
            ("{{ ['b c', 'a'] | sort(reverse=true) | join(' ') }}{{ team | tojson(indent=1) }}", r#"b c a"a b;\n""#),
            ("{{ i.id }} {{ i.address }} {{ i.tags | join(' ') }}", "web@a [::1]:80 urlprefix-/a v=1.2"),
            ("{{ env('TIDINGS_NO_SUCH', default='a b;\\n') }}{{ team }}", "a b;\na%20b%3B%0A"),
        ] {
            assert_eq!(with_team(template, "a b;\n"), printed, "{template}");
        }
        assert_eq!(with_team("{{ ' ' ~ team | ident }}", "a b"), with_team(" {{ team | ident }}", "a b"));
    }

    proptest::proptest! {
        #![proptest_config(proptest::prelude::ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            cases: 256,
            ..Default::default()
        })]

        #[test]
        fn own_text_is_intact_and_no_text_of_a_member_adds_a_special_character(
            (expression, own) in any_expression(),
            team in "[a ;\n#{}\"\u{85}]{1,4}",
        ) {
            let text = with_team(&format!("{MACRO}{{{{ {expression} }}}}"), &team);
            let special: String = text.chars().filter(|c| is_special(*c) && *c != '%').collect();
            proptest::prop_assert_eq!(special, own, "{} gives {}", expression, text);
        }
    }

    const MACRO: &str = "{% macro line(x) %}#{{ x }};{% endmacro %}";

    /// An expression, and the special characters that it has written itself.
    fn any_expression() -> impl Strategy<Value = (String, String)> {
        let own = "[a ;#{]{1,3}".prop_map(|text| (format!("'{text}'"), text.replace('a', "")));
        let foreign = ["team", "team[1:]", "team | trim", "team | split(' ') | first", "team | replace(' ', '-')"];
        let foreign = select(foreign.to_vec()).prop_map(|text| (format!("({text})"), String::new()));
        own.boxed().prop_union(foreign.boxed()).prop_recursive(4, 16, 2, |inner| {
            (inner.clone(), inner, 0..14).prop_map(|((a, of_a), (b, of_b), form)| match form {
                0 => (format!("({a} ~ {b})"), of_a + &of_b),
                1 => (format!("({a} + {b})"), of_a + &of_b),
                2 => (format!("([{a}, {b}] | join(' '))"), format!("{of_a} {of_b}")),
                3 => (format!("('%s;%s' | format({a}, {b}))"), format!("{of_a};{of_b}")),
                4 => (format!("line({a})"), format!("#{of_a};")),
                5 => (format!("({a} if team == team ~ '' else {b})"), of_a),
                6 => (format!("({{team: {a}, 'x y z 1': {b}}}[team])"), of_a),
                7 => (format!("({a} | upper | title | string)"), of_a),
                8 => (format!("(('x' ~ {a} ~ 'x') | trim)"), of_a),
                9 => (format!("(('x' ~ {a}) | indent(2, true))"), format!("  {of_a}")),
                10 => (format!("({a} | reverse)"), of_a.chars().rev().collect()),
                11 => (format!("('xx' ~ {a})[1:]"), of_a),
                12 => (format!("(('q' ~ {a}) | replace('q', '{{ '))"), format!("{{ {of_a}")),
                _ => (format!("(missing | default({a}) * 2)"), of_a.repeat(2)),
            })
        })
    }

    #[test]
    fn a_value_of_a_member_changes_no_text_of_the_template() {
        for (template, printed) in [
            ("{{ ' backup' if team == 'hot standby' }};", " backup;"),
            ("{{ {'hot standby': ' backup', 'other': ''}[team] }};", " backup;"),
            ("{% macro m() %}{% if team in 'hot standby' %} backup{% endif %};{% endmacro %}{{ m() }}", " backup;"),
            ("{{ (' backup; # ' ~ team ~ ' ') | trim }}", "backup; # hot%20standby"),
            ("{{ ('backup; # ' ~ team) | indent(2, true) }}", "  backup; # hot%20standby"),
            (
                "{{ team | replace('0', ' ') | tojson }}{{ team | replace('t', ' ', count=1) }}",
                "\"hot standby\"ho %20standby",
            ),
            (
                "{{ 'x %s' | format(a=team) }}{{ (team if false) | replace('a', 'b') | title }}",
                "x {'a': 'hot%20standby'}",
            ),
            ("{{ ['a', team] | map('indent', 1, true) | join(';') }}", " a; hot%20standby"),
            ("{{ 'a' ' b' }}{{ ['c d', team][0:] }}{{ team | e }}", "a b['c d', 'hot%20standby']hot standby"),
            (
                "{{ team | replace(' ', '; ') }} {{ env('TIDINGS_NO_SUCH', default=team) }}",
                "hot; standby hot%20standby",
            ),
        ] {
            assert_eq!(with_team(template, "hot standby"), printed, "{template}");
        }
        assert!(made("\n{% autoescape false %}{% endautoescape %}", &two()).unwrap_err().contains("line 2"));
    }

    #[test]
    fn an_error_names_file_and_line_and_what_is_wrong() {
        for (template, line, what) in [
            ("a\n{{ nothing }}", "x.j2:2", "default"),
            ("a\nb\n{{ instances('web')[0].meta.none }}", "x.j2:3", "default"),
            ("{{ nothing | replace('a', 'b') }}", "x.j2:1", "default"),
            ("{% if %}", "x.j2:1", "syntax"),
            ("{{ fail('nobody serves web') }}", "x.j2:1", "nobody serves web"),
            ("\n{{ instances(tga='v2') }}", "x.j2:2", "tga"),
            ("\n{{ env('TIDINGS_NO_SUCH') }}", "x.j2:2", "TIDINGS_NO_SUCH"),
            ("{% include '../secret' %}", "x.j2:1", "below"),
        ] {
            let error = made(template, &two()).unwrap_err();
            assert!(error.contains(line) && error.contains(what), "{template}: {error}");
        }
        assert_eq!(made("{{ env('TIDINGS_NO_SUCH', default='x') }}", &two()).unwrap(), "x");
    }

    #[test]
    fn what_is_included_is_named_when_it_is_wrong() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).expect("it can be written");
        write("x.j2", "{% include 'part.j2' %}");
        write("part.j2", "one\n{{ nothing }}");
        let scene = Arc::new(two());
        let error = render(&dir.path().join("x.j2"), &scene).unwrap_err().to_string();
        assert!(error.contains("part.j2:2"), "{error}");
        write("part.j2", "{{ cluster }}");
        assert_eq!(render(&dir.path().join("x.j2"), &scene).unwrap(), b"c");
    }

    #[test]
    fn what_does_not_end_or_is_too_much_fails() {
        let much = "{% for a in range(9999) %}{% for b in range(9999) %}{{ 'x' * 100 }}{% endfor %}{% endfor %}";
        let error = made(much, &two()).unwrap_err();
        assert!(error.contains(&RENDERED_BYTES_MAX.to_string()), "{error}");
        let long = "{% for a in range(9999) %}{% for b in range(9999) %}{% set x = a * b %}{% endfor %}{% endfor %}";
        let error = made(long, &two()).unwrap_err();
        assert!(error.contains("does a loop not end"), "{error}");
        let big = "x".repeat(TEMPLATE_BYTES_MAX as usize + 1);
        assert!(made(&big, &two()).unwrap_err().contains("limit of 1 MiB"));
    }

    #[test]
    fn identifiers_are_plain_and_stay_distinct() {
        let ident = |text: &str| made("{{ instances()[0].id | ident }}", &scene(&[listed("s", text, "h", json!({}))]));
        assert_eq!(ident("web_1").unwrap(), "web_1");
        let (one, other) = (ident("a; } b").unwrap(), ident("a; } c").unwrap());
        assert!(one.starts_with("a____b_") && one.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'), "{one}");
        assert_ne!(ident("a-b").unwrap(), ident("a.b").unwrap());
        assert_ne!(one, other);
        assert_eq!(made("{{ 'Web-1' | label }}", &two()).unwrap(), "web-1");
    }
}
