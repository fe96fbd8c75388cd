//! The two clusters, which start when the first scenario needs them.

use std::sync::{Mutex, OnceLock, PoisonError};

use broker::{Cluster, Listener, Protocol};

use topology_tests::kafka::{Kafka, SASL, SETTINGS};

/// The addresses of one cluster's brokers, ordered by broker id.
#[derive(Debug)]
pub(crate) struct Addresses {
    /// The listeners without authentication.
    pub(crate) plaintext: Vec<String>,
    /// The SASL listeners. Empty for an external cluster (`TOPOLOGY_TEST_KAFKA`), which has none.
    pub(crate) sasl: Vec<String>,
}

/// The embedded cluster and Apache Kafka, with the same settings.
#[derive(Default)]
pub(crate) struct Clusters {
    ours: OnceLock<Mutex<Option<Cluster>>>,
    kafka: OnceLock<Mutex<Option<Kafka>>>,
    addresses: OnceLock<[Addresses; 2]>,
}

impl Clusters {
    /// The addresses of the embedded cluster and of Apache Kafka. The first call starts both.
    pub(crate) fn addresses(&self) -> &[Addresses; 2] {
        self.addresses.get_or_init(|| {
            let mut builder = Cluster::builder().brokers(3);
            builder = builder.listener(Listener::new(Protocol::Plaintext));
            builder = builder.listener(Listener::new(Protocol::SaslPlaintext).name("SASL"));
            for (key, value) in SETTINGS.iter().chain(SASL) {
                builder = builder.config(key, value);
            }
            let ours = builder.start().expect("the embedded cluster starts");
            let split = |servers: &str| servers.split(',').map(str::to_owned).collect::<Vec<_>>();
            let embedded = Addresses {
                plaintext: split(&ours.bootstrap_servers()),
                sasl: split(&ours.bootstrap_servers_of("SASL")),
            };
            self.ours.get_or_init(|| Mutex::new(Some(ours)));
            let kafka = if let Ok(servers) = std::env::var("TOPOLOGY_TEST_KAFKA") {
                Addresses { plaintext: split(&servers), sasl: Vec::new() }
            } else {
                let kafka = Kafka::start();
                let (plaintext, sasl) = (kafka.addresses().to_vec(), kafka.sasl_addresses().to_vec());
                self.kafka.get_or_init(|| Mutex::new(Some(kafka)));
                Addresses { plaintext, sasl }
            };
            [embedded, kafka]
        })
    }

    pub(crate) fn stop(&self) {
        if let Some(ours) = self.ours.get() {
            ours.lock().unwrap_or_else(PoisonError::into_inner).take();
        }
        if let Some(kafka) = self.kafka.get() {
            kafka.lock().unwrap_or_else(PoisonError::into_inner).take();
        }
    }
}
