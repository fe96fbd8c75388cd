//! Checks that OpenSSL outlives the threads of a client.
#![cfg(feature = "tls")]
#![expect(unsafe_code, reason = "exit handlers are a C interface")]

use std::ffi::c_int;
use std::process::Command;

use rdkafka::consumer::{BaseConsumer, DefaultConsumerContext};

use super::ClientConfig;

/// Set in the child process, in which no other test has initialized OpenSSL.
const CHILD: &str = "TOPOLOGY_TEST_EXIT_CHILD";

unsafe extern "C" {
    safe fn atexit(handler: extern "C" fn()) -> c_int;
}

/// Stands in for a client thread that is still running after all later exit handlers.
extern "C" fn use_openssl() {
    // SAFETY: the buffer has the given length.
    if unsafe { openssl_sys::RAND_bytes([0].as_mut_ptr(), 1) } != 1 {
        std::process::abort();
    }
}

#[test]
fn openssl_stays_usable_while_a_process_with_a_plaintext_client_exits() {
    if std::env::var_os(CHILD).is_some() {
        assert_eq!(atexit(use_openssl), 0);
        let mut config = ClientConfig::new();
        config.set("group.id", "billing").create_with_context::<_, BaseConsumer>(DefaultConsumerContext).unwrap();
        return;
    }
    let name = "kafka::tests::openssl_stays_usable_while_a_process_with_a_plaintext_client_exits";
    let child =
        Command::new(std::env::current_exe().unwrap()).args(["--exact", name]).env(CHILD, "1").output().unwrap();
    assert!(child.status.success() && String::from_utf8_lossy(&child.stdout).contains("1 passed"), "{child:?}");
}
