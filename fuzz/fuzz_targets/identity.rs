//! Tests what members with identities read before they trust it: certificates, signed rules, and patterns.
#![no_main]

use std::sync::Arc;

use tidings_core::identity::{
    Attestation, Authorities, IDENTITY_BYTES_MAX, IdentityName, IdentityPolicy, IdentityRight, RuleBook, SignedRules,
    matches_pattern,
};
use tidings_core::records::Instance;

const UNIX_S: u64 = 1_800_000_000;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let no_authority = Authorities::new("shop", &[] as &[&[u8]]).expect("there is nothing to read");
    assert!(no_authority.verify(&[bytes], UNIX_S).is_err());
    if let Ok(certified) = no_authority.read_unverified(&[bytes]) {
        assert!((1..=IDENTITY_BYTES_MAX).contains(&certified.identity.as_str().len()));
    }
    let _ = Authorities::new("shop", &[bytes]).map(|itself| itself.verify(&[bytes], UNIX_S));

    let Ok(text) = str::from_utf8(bytes) else { return };
    if let Ok(policy) = toml::from_str::<IdentityPolicy>(text) {
        assert_eq!(toml::from_str(&toml::to_string(&policy).expect("it came from TOML")), Ok(policy));
    }
    // Each line is a version of the rules, and also the name of an identity.
    let mut book = RuleBook::new("shop", &[RuleBook::DEFAULT_OPERATORS]);
    let web = Arc::new(Instance::on_port("web", 80).expect("it is valid"));
    for line in text.lines() {
        let attestation = Attestation { chain: Vec::new(), signature: Vec::new().into() };
        let signed = SignedRules { json: line.to_owned(), attestation };
        assert!(!matches!(book.add(signed.clone(), &no_authority, UNIX_S), Ok(Some(_))), "nobody has signed them");
        let _ = book.add_saved(signed);
        let identity = IdentityName::new("shop", line);
        let _ =
            (book.access().check_instance(&identity, &web), book.access().check_right(&identity, IdentityRight::Keys));
        assert!(matches_pattern(line, line), "a pattern matches its own text");
    }
});
