//! Certificate authorities for tests.

use openssl::pkey::PKey;
use openssl::symm::Cipher;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

use super::{Project, SECRET};

/// A root CA and an intermediate CA. Servers know only the root, so clients must send their chain.
pub(super) struct Authority {
    pub(super) root: String,
    intermediate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    pub(super) fn new(name: &str) -> Self {
        let [(root, root_key), (intermediate, key)] = ["root", "intermediate"].map(|level| {
            let (mut parameters, key) = subject(&format!("{name} {level}"));
            parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            (parameters, key)
        });
        Self {
            root: root.self_signed(&root_key).expect("signing succeeds").pem(),
            intermediate: intermediate.signed_by(&key, &Issuer::new(root, root_key)).expect("signing succeeds").pem(),
            issuer: Issuer::new(intermediate, key),
        }
    }

    /// Writes `ca.pem`, and `server.pem` with the server's key and chain.
    pub(super) fn install(&self, project: &Project) {
        let (chain, key) = self.sign("server", 2100);
        project.write("server.pem", key + &chain);
        project.write("ca.pem", &self.root);
    }

    /// Writes `NAME.pem` and the encrypted `NAME.key`.
    pub(super) fn issue(&self, project: &Project, name: &str, expires: i32) {
        let (chain, key) = self.sign(name, expires);
        let key = PKey::private_key_from_pem(key.as_bytes())
            .and_then(|key| key.private_key_to_pem_pkcs8_passphrase(Cipher::aes_256_cbc(), SECRET.as_bytes()));
        project.write(&format!("{name}.pem"), chain);
        project.write(&format!("{name}.key"), key.expect("the key can be encrypted"));
    }

    fn sign(&self, name: &str, expires: i32) -> (String, String) {
        let (mut parameters, key) = subject(name);
        parameters.not_after = date_time_ymd(expires, 1, 1);
        (
            parameters.signed_by(&key, &self.issuer).expect("signing succeeds").pem() + &self.intermediate,
            key.serialize_pem(),
        )
    }
}

fn subject(name: &str) -> (CertificateParams, KeyPair) {
    let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).expect("the address is valid");
    parameters.distinguished_name.push(DnType::CommonName, name);
    (parameters, KeyPair::generate().expect("the system has randomness"))
}
