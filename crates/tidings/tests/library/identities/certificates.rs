//! The files of an identity, and their renewal.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use tidings::Registry;
use tidings::identity::IdentityMode;
use tidings::internal::{IdentityFiles, authority};
use tidings::registry::{MEMBER_NAME, PemFiles};
use tidings_test_support::cluster;
use tidings_test_support::members::builder;
use tidings_test_support::polling::eventually;

use super::fixture::{TestAuthority, assert_says, key, offer, start, together};

const P256: &str = "ecparam -genkey -name prime256v1";

/// Without OpenSSL 3 its tests do nothing, or fail if `TIDINGS_REQUIRE_PEERS` is set. macOS has LibreSSL instead.
fn has_openssl() -> bool {
    let is_there =
        Command::new("openssl").arg("version").output().is_ok_and(|told| told.stdout.starts_with(b"OpenSSL 3"));
    assert!(is_there || std::env::var_os("TIDINGS_REQUIRE_PEERS").is_none(), "OpenSSL 3 is not installed");
    is_there
}

fn openssl(dir: &Path, arguments: &str) -> Vec<u8> {
    let output = Command::new("openssl").args(arguments.split_whitespace()).current_dir(dir).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// Makes a folder below that of its issuer. A folder without an issuer becomes the root.
fn issue_with_openssl(issuer: &Path, name: &str, make_key: &str, alternative_names: Option<&str>) -> PathBuf {
    let dir = issuer.join(name);
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("tls.key"), openssl(&dir, make_key)).unwrap();
    let above = fs::read(issuer.join("tls.crt")).unwrap_or_default();
    let signer = if above.is_empty() { "" } else { "-CA ../tls.crt -CAkey ../tls.key" };
    let kind = alternative_names.map_or("TRUE".to_owned(), |names| format!("FALSE -addext subjectAltName={names}"));
    let own =
        openssl(&dir, &format!("req -x509 -key tls.key -subj /CN={name} {signer} -addext basicConstraints=CA:{kind}"));
    fs::write(dir.join("ca.crt"), fs::read(issuer.join("ca.crt")).as_ref().unwrap_or(&own)).unwrap();
    fs::write(dir.join("tls.crt"), [own, above].concat()).unwrap();
    dir
}

/// Waits until a member knows the certificate in a folder as that of `holder`.
async fn until_known(at: &Registry, holder: &Registry, dir: &Path) {
    let files = IdentityFiles::read(dir, cluster()).unwrap();
    eventually("it is renewed", async || at.seam().certificate_of(holder.id()).as_ref() == Some(files.certified()))
        .await;
}

#[tokio::test]
async fn certificates_of_openssl_work_with_every_kind_of_key_and_a_long_chain() {
    if !has_openssl() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let root = issue_with_openssl(dir.path(), "root", "genrsa 2048", None);
    let issuer = issue_with_openssl(&issue_with_openssl(&root, "upper", P256, None), "lower", P256, None);
    let many_names: String = (0..600).map(|n| format!(",DNS:name-{n}.example.org")).collect();
    let mut members = Vec::new();
    for (name, make_key, names) in [
        ("pkcs1", "genrsa -traditional 2048", "DNS:pkcs1.example.org"),
        ("pkcs8", "genpkey -algorithm RSA", "URI:spiffe://example.org/ns/shop/sa/pkcs8"),
        ("sec1", P256, &format!("DNS:sec1.example.org{many_names}")),
        ("p384", "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384", "DNS:p384"),
        ("ed", "genpkey -algorithm ED25519", "DNS:other,URI:spiffe://example.org/ed"),
    ] {
        let identity = issue_with_openssl(&issuer, name, make_key, Some(names));
        let member = start(builder(name, &Vec::from_iter(members.last())).identity(identity)).await;
        offer(&member, &Vec::from_iter(&members)).await;
        members.push(member);
    }
    together(&Vec::from_iter(&members)).await;
}

#[tokio::test]
async fn a_cluster_with_its_own_stream_certificates_can_turn_identities_on() {
    if !has_openssl() {
        return;
    }
    let ca = TestAuthority::new();
    let root = issue_with_openssl(&ca.path(""), "root", P256, None);
    let dir = issue_with_openssl(&root, "member", P256, Some(&format!("DNS:{MEMBER_NAME}")));
    let files = PemFiles { authority: dir.join("ca.crt"), certificate: dir.join("tls.crt"), key: dir.join("tls.key") };
    let with_files = |builder: tidings::Builder| start(builder.key(key(1)).tls_pem(files.clone()));
    let old = with_files(builder("old", &[])).await;
    let between = with_files(ca.builder("agent/between", &[&old]).identity_mode(IdentityMode::Report)).await;
    together(&[&old, &between]).await;
    old.leave().await.unwrap();
    together(&[&with_files(ca.builder("agent/new", &[&between])).await, &between]).await;
}

#[tokio::test]
async fn running_members_change_their_authority() {
    let (old, new) = (TestAuthority::new(), TestAuthority::new());
    let web = old.member("service/web", &[]).await;
    let payments = old.member("service/payments", &[&web]).await;
    offer(&payments, &[&web]).await;
    let trusted = [&old, &new].map(|ca| fs::read(ca.path("ca/ca.crt")).unwrap());
    let both = trusted.concat();
    for (hours, issuer, bundle) in [(2, &old, &both), (3, &new, &both), (4, &new, &trusted[1])] {
        fs::write(issuer.path("ca/ca.crt"), bundle).unwrap();
        for identity in ["service/web", "service/payments"] {
            let valid_for = Duration::from_secs(hours * 3_600);
            authority::issue(identity, issuer.path("ca"), old.path(identity), valid_for).unwrap();
        }
        until_known(&web, &payments, &old.path("service/payments")).await;
        until_known(&payments, &web, &old.path("service/web")).await;
        assert!(web.lookup("payments").is_ok());
    }
    let late = new.member("agent/late", &[&web]).await;
    assert!(late.lookup("payments").is_ok());
    together(&[&web, &payments, &late]).await;
}

#[cfg(unix)]
#[tokio::test]
async fn a_secret_of_kubernetes_is_followed_and_bad_files_change_nothing() {
    use std::os::unix::fs::symlink;
    let ca = TestAuthority::new();
    let mount = ca.path("mount");
    fs::create_dir(&mount).unwrap();
    for name in ["tls.crt", "tls.key", "ca.crt"] {
        symlink(format!("..data/{name}"), mount.join(name)).unwrap();
    }
    let swap = |hours: u64| {
        let version = format!("..{hours}");
        fs::rename(ca.issue_for("service/web", Duration::from_secs(hours * 3_600)), mount.join(&version)).unwrap();
        symlink(version, mount.join("..data_tmp")).unwrap();
        fs::rename(mount.join("..data_tmp"), mount.join("..data")).unwrap();
    };
    swap(1);
    let web = start(builder("web", &[]).identity(&mount)).await;
    let (cut, renamed) = (ca.member("agent/cut", &[&web]).await, ca.member("agent/renamed", &[&web]).await);
    fs::write(ca.path("agent/cut/tls.crt"), "-----BEGIN CERTIFICATE-----\nMIIB").unwrap();
    authority::issue("agent/other", ca.path("ca"), ca.path("agent/renamed"), Duration::from_secs(600)).unwrap();
    for hours in [2, 3] {
        swap(hours);
        until_known(&web, &web, &mount).await;
    }
    let late = ca.member("agent/late", &[&cut]).await;
    together(&[&web, &cut, &renamed, &late]).await;
    assert_eq!(late.identity_of(renamed.id()).as_deref(), Some("agent/renamed"));
}

#[tokio::test]
async fn a_member_with_an_expired_certificate_stays_but_opens_no_stream_until_it_is_renewed() {
    let ca = TestAuthority::new();
    let agent = ca.member("agent/a", &[]).await;
    ca.issue_for("service/web", Duration::from_secs(4));
    let web = ca.member("service/web", &[&agent]).await;
    offer(&web, &[&agent]).await;
    eventually("it has expired", async || ca.builder("service/web", &[]).check().is_err()).await;
    assert_says(ca.builder("service/web", &[]).start().await.unwrap_err(), "the certificate expired");
    assert!(web.seam().stats_of(agent.id(), true).await.is_err());
    assert!(agent.lookup("web").is_ok());
    ca.issue("service/web");
    together(&[&agent, &web]).await;
}

#[test]
fn files_from_windows_are_read_and_wrong_files_are_named() {
    let ca = TestAuthority::new();

    assert_says(IdentityFiles::read(ca.path("missing"), cluster()).unwrap_err(), "needs tls.crt, tls.key and ca.crt");
    let other = TestAuthority::new();
    for (name, problem) in [("tls.crt", "is not the key"), ("tls.key", "is not the key"), ("ca.crt", "no authority")] {
        let dir = ca.issue("service/web");
        let text = format!("\u{feff}{}", fs::read_to_string(dir.join(name)).unwrap().replace('\n', "\r\n"));
        for bytes in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
            fs::write(dir.join(name), bytes).unwrap();
            IdentityFiles::read(&dir, cluster()).unwrap();
        }
        fs::copy(other.issue("service/web").join(name), dir.join(name)).unwrap();
        assert_says(IdentityFiles::read(&dir, cluster()).unwrap_err(), problem);
    }
}
