//! Parses a certificate and decrypts its key with OpenSSL, which reads every PEM format that Kafka's clients do.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use openssl::asn1::{Asn1Time, Asn1TimeRef};
use openssl::error::ErrorStack;
use openssl::pkey::{PKey, Private};
use openssl::x509::X509;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::CertifiedKey;

use super::{Certificate, CertificateFiles, timestamp};
use crate::Authority;

/// How far the clock of a certificate's issuer may be ahead.
const CLOCK_SKEW: Duration = Duration::from_secs(60);

impl CertificateFiles {
    pub(super) fn parse(&self, [chain, key]: &[Vec<u8>; 2]) -> Result<Certificate, String> {
        let failed = |error: ErrorStack| error.to_string();
        let chain = X509::stack_from_pem(chain).unwrap_or_default();
        let leaf = chain.first().ok_or("the file contains no complete PEM certificate")?;
        let key = self.decrypt(key)?;
        if !leaf.public_key().is_ok_and(|public| public.public_eq(&key)) {
            return Err(format!(
                "the key `{}` does not match it (the client's certificate must come first)",
                self.key_file
            ));
        }
        let starts = time(leaf.not_before()).map_err(failed)?;
        if starts > SystemTime::now() + CLOCK_SKEW {
            return Err(format!("it is not valid before {}", timestamp(starts)));
        }
        check_supported(leaf, &key)?;
        Ok(Certificate {
            chain: chain.iter().map(|each| each.to_pem()).collect::<Result<Vec<_>, _>>().map_err(failed)?.concat(),
            key: key.private_key_to_pem_pkcs8().map_err(failed)?,
            subject: subject(leaf),
            expires: time(leaf.not_after()).map_err(failed)?,
        })
    }

    fn decrypt(&self, pem: &[u8]) -> Result<PKey<Private>, String> {
        // Always pass a password, even an empty one, or OpenSSL would prompt on the terminal.
        let password = self.password.as_deref().unwrap_or_default().replace('\0', "");
        PKey::private_key_from_pem_passphrase(pem, password.as_bytes()).map_err(|_| {
            let problem = match (String::from_utf8_lossy(pem).contains("ENCRYPTED"), &self.password) {
                (false, _) => "is not a complete PEM private key",
                (true, None) => "is encrypted, and no key password is set",
                (true, Some(_)) => "cannot be decrypted with the key password",
            };
            format!("the key `{}` {problem}", self.key_file)
        })
    }
}

/// The certificates in a PEM file.
pub(crate) fn authorities(pem: &[u8]) -> Vec<Authority> {
    let authority = |found: &X509| Some(Authority { subject: subject(found), expires: time(found.not_after()).ok()? });
    X509::stack_from_pem(pem).unwrap_or_default().iter().filter_map(authority).collect()
}

/// Rejects certificates that OpenSSL accepts but rustls does not. The admin client and the HTTP client use rustls, and
/// the HTTP client would panic on them.
fn check_supported(leaf: &X509, key: &PKey<Private>) -> Result<(), String> {
    if leaf.version() < 2 {
        return Err("it is not an X.509 version 3 certificate; issue it with an extension such as `extendedKeyUsage=clientAuth`".to_owned());
    }
    let chain = vec![leaf.to_der().unwrap_or_default().into()];
    let key = PrivateKeyDer::Pkcs8(key.private_key_to_pkcs8().unwrap_or_default().into());
    let supported = "RSA with 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519";
    let checked = CertifiedKey::from_der(chain, key, &crate::http::crypto_provider());
    checked.map(drop).map_err(|error| format!("{error}; the key must be {supported}"))
}

fn subject(certificate: &X509) -> String {
    let entries = certificate.subject_name().entries().map(|entry| {
        let value = String::from_utf8_lossy(entry.data().as_slice());
        let escaped: String =
            value.chars().flat_map(|c| ",+\"\\<>;".contains(c).then_some('\\').into_iter().chain([c])).collect();
        format!("{}={escaped}", entry.object().nid().short_name().unwrap_or("?"))
    });
    let mut entries: Vec<String> = entries.collect();
    entries.reverse();
    entries.join(",")
}

fn time(time: &Asn1TimeRef) -> Result<SystemTime, ErrorStack> {
    let since = Asn1Time::from_unix(0)?.diff(time)?;
    let seconds = i64::from(since.days) * 86_400 + i64::from(since.secs);
    Ok(UNIX_EPOCH + Duration::from_secs(seconds.try_into().unwrap_or(0)))
}
