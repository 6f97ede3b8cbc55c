//! What each path stands for: a folder, an instance, an entry of Dubbo's mapping, or nothing.

use std::sync::Arc;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use tidings_agent_runtime::formats::dubbo::{DubboRole, is_provider, provider_url};
use tidings_agent_runtime::formats::prefixes::{PrefixRule, PrefixTable, ValueFormat};
use tidings_agent_runtime::services::dubbo_mapping::MappedName;
use tidings_core::records::Instance;

/// Maximum size of a path, in bytes. A URL of Dubbo lists all methods of its interface.
pub(super) const PATH_BYTES_MAX: usize = 16 * 1024;

const DEFAULT_ROOTS: [&str; 2] = ["/services/", "/dubbo/"];

/// Curator reads this, and would replace its list of servers by any data there.
const SERVER_LIST: &str = "/zookeeper/config";

const MAPPING: &str = "mapping";
const METADATA_REPORT: &str = "metadata";

/// What Java's `URLEncoder` encodes.
const URL_ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'*');

/// What a path stands for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum PathPlace<'a> {
    /// A root, one of its ancestors, or a node of ZooKeeper itself.
    FixedFolder,
    /// It exists whether or not a client has created it, because agents share nothing but instances.
    Folder,
    Instance(InstancePlace<'a>),
    Mapping(MappedName),
    /// A part of Dubbo's metadata report. Nothing is stored there.
    Report,
    Outside,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct InstancePlace<'a> {
    pub(super) namespace: Option<Arc<str>>,
    /// The name of the service, or of Dubbo's interface.
    pub(super) folder: String,
    /// `None` outside the layout of Dubbo.
    pub(super) role: Option<DubboRole>,
    pub(super) name: &'a str,
}

impl InstancePlace<'_> {
    pub(super) fn service(&self) -> String {
        self.role.map_or_else(|| self.folder.clone(), |role| role.service(&self.folder))
    }
}

/// The roots that are served. Each has a format, and the longest is the first.
pub(super) struct TreeLayout(Vec<PrefixRule>);

impl TreeLayout {
    pub(super) fn new(prefixes: &PrefixTable) -> Self {
        let is_root = |rule: &&PrefixRule| rule.prefix.starts_with('/') && is_valid_path(&format!("{}x", rule.prefix));
        let mut roots: Vec<_> = prefixes.rules().iter().filter(is_root).cloned().collect();
        roots.extend(DEFAULT_ROOTS.map(|prefix| PrefixRule {
            prefix: prefix.to_owned(),
            namespace: None,
            format: None,
        }));
        roots.sort_by(|a, b| b.prefix.cmp(&a.prefix));
        roots.dedup_by(|a, b| a.prefix == b.prefix);
        for root in &mut roots {
            root.format = Some(format_of(root));
        }
        Self(roots)
    }

    /// The deepest of the fixed folders.
    pub(super) fn fixed_folders(&self) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter_map(|root| root.prefix.strip_suffix('/'))
            .filter(|path| !path.is_empty())
            .chain([SERVER_LIST])
    }

    /// The path must be [valid](is_valid_path).
    pub(super) fn place<'a>(&self, path: &'a str) -> PathPlace<'a> {
        let is_within =
            |folder: &str| folder.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        if path == "/" || self.fixed_folders().any(is_within) {
            return PathPlace::FixedFolder;
        }
        let Some(root) = self.root_of(path) else { return PathPlace::Outside };
        let namespace = root.namespace.clone();
        let parts: Vec<_> = path[root.prefix.len()..].splitn(4, '/').collect();
        match (is_for_dubbo(root), &parts[..]) {
            (true, [MAPPING, interface]) => PathPlace::Mapping(MappedName { name: (*interface).into(), namespace }),
            (_, [_]) | (true, [_, _]) => PathPlace::Folder,
            (true, [METADATA_REPORT, second, ..]) if DubboRole::of_category(second).is_none() => PathPlace::Report,
            (false, [service, name]) => {
                PathPlace::Instance(InstancePlace { namespace, folder: (*service).to_owned(), role: None, name })
            }
            (true, [interface, category, name]) => match DubboRole::of_category(category) {
                None => PathPlace::Outside,
                role => PathPlace::Instance(InstancePlace { namespace, folder: url_decoded(interface), role, name }),
            },
            _ => PathPlace::Outside,
        }
    }

    /// Whether this is a path for an instance of the service. Another agent may have other roots.
    pub(super) fn is_path_of(&self, path: &str, service: &str) -> bool {
        is_valid_path(path) && matches!(self.place(path), PathPlace::Instance(place) if place.service() == service)
    }

    /// The paths that show an instance that no client of ZooKeeper has registered, each with the format of its data.
    pub(super) fn paths_of<'l>(&'l self, instance: &'l Instance) -> impl Iterator<Item = (String, ValueFormat)> + 'l {
        let roots = self.0.iter().filter(|root| root.shows(instance) && is_for_dubbo(root) == is_provider(instance));
        roots.filter_map(|root| {
            let (rest, format) = if is_for_dubbo(root) {
                let [interface, url] = [&*instance.service, &provider_url(instance)].map(url_encoded);
                (format!("{interface}/providers/{url}"), ValueFormat::Address)
            } else {
                (format!("{}/{}", instance.service, instance.address), root.format?)
            };
            let path = format!("{}{rest}", root.prefix);
            // With the roots `/` and `/prod/`, a service named `prod` must not appear in that environment.
            (self.root_of(&path) == Some(root) && self.is_path_of(&path, &instance.service)).then_some((path, format))
        })
    }

    /// The paths that list the applications of an interface.
    pub(super) fn mapping_paths<'l>(&'l self, interface: &'l MappedName) -> impl Iterator<Item = String> + 'l {
        let paths = self.0.iter().map(|root| format!("{}{MAPPING}/{}", root.prefix, interface.name));
        paths.filter(|path| is_valid_path(path) && self.place(path) == PathPlace::Mapping(interface.clone()))
    }

    /// The service or the interface to which a folder belongs.
    pub(super) fn service_of_folder(&self, path: &str) -> String {
        let below_root = self.root_of(path).and_then(|root| path[root.prefix.len()..].split('/').next());
        url_decoded(below_root.unwrap_or_default())
    }

    fn root_of(&self, path: &str) -> Option<&PrefixRule> {
        self.0.iter().find(|root| path.starts_with(&root.prefix))
    }
}

/// Whether ZooKeeper allows a path, and it is within the limit.
pub(super) fn is_valid_path(path: &str) -> bool {
    let is_name = |name: &str| !matches!(name, "" | "." | "..") && !name.contains(char::is_control);
    path == "/"
        || (path.len() <= PATH_BYTES_MAX && path.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_name)))
}

/// The parent of a valid path, and the last name; `None` for `/`.
pub(super) fn split_path(path: &str) -> Option<(&str, &str)> {
    let (parent, name) = path.rsplit_once('/').filter(|(_, name)| !name.is_empty())?;
    Some((if parent.is_empty() { "/" } else { parent }, name))
}

pub(super) fn url_decoded(name: &str) -> String {
    percent_decode_str(&name.replace('+', " ")).decode_utf8_lossy().into_owned()
}

pub(super) fn url_encoded(text: &str) -> String {
    utf8_percent_encode(text, URL_ENCODED).to_string()
}

/// The rules are shared with etcd, whose other formats no client of ZooKeeper reads.
fn format_of(rule: &PrefixRule) -> ValueFormat {
    match rule.format {
        Some(format @ (ValueFormat::Address | ValueFormat::Curator | ValueFormat::Spring | ValueFormat::Dubbo)) => {
            format
        }
        _ if rule.prefix.ends_with("/dubbo/") => ValueFormat::Dubbo,
        _ => ValueFormat::Curator,
    }
}

fn is_for_dubbo(root: &PrefixRule) -> bool {
    root.format == Some(ValueFormat::Dubbo)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(rules: &[&str]) -> TreeLayout {
        TreeLayout::new(&PrefixTable::new(rules.iter().map(|rule| rule.parse().unwrap()).collect()).unwrap())
    }

    #[test]
    fn each_depth_below_a_root_has_one_meaning() {
        let layout = layout(&["/prod/dubbo/ namespace=prod"]);
        for (path, place) in [
            ("/prod", "FixedFolder"),
            ("/zookeeper/config", "FixedFolder"),
            ("/services/web", "Folder"),
            ("/services/web/1", "Instance"),
            ("/services/web/1/x", "Outside"),
            ("/servicesx", "Outside"),
            ("/dubbo/a.Cart/routers", "Folder"),
            ("/dubbo/a.Cart/routers/x", "Outside"),
            ("/prod/dubbo/a.Cart/consumers/x", "Instance(InstancePlace { namespace: Some(\"prod\")"),
            ("/dubbo/mapping/a.Cart", "Mapping"),
            ("/dubbo/metadata/a.Cart/1.0/provider/shop", "Report"),
            ("/dubbo/metadata/providers/x", "Instance"),
        ] {
            assert!(format!("{:?}", layout.place(path)).starts_with(place), "{path}");
        }
    }

    #[test]
    fn an_instance_gets_no_path_that_belongs_to_another_root_or_is_not_allowed() {
        let layout = layout(&["/services/prod/ namespace=prod"]);
        let paths = |service| layout.paths_of(&Instance::on_port(service, 1).unwrap()).map(|(path, _)| path).collect();
        let found: [Vec<_>; 3] = ["web", "prod", ".."].map(paths);
        assert_eq!(found, [vec!["/services/web/0.0.0.0:1"], vec![], vec![]]);
    }
}
