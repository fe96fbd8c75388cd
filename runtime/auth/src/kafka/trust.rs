//! Makes a librdkafka client trust the latest CA certificates in each TLS handshake.
//!
//! librdkafka reads `ssl.ca.location` once. This module reaches the client's `SSL_CTX` as `handshake` does, and
//! installs a callback that replaces a connection's trust store when its handshake starts. OpenSSL still verifies the
//! broker.
#![expect(unsafe_code, reason = "OpenSSL is a C library")]

use std::cell::Cell;
use std::ffi::{c_int, c_long, c_void};
use std::ptr;
use std::sync::{Arc, LazyLock};

use foreign_types::ForeignTypeRef as _;
use openssl::error::ErrorStack;
use openssl::ssl::SslRef;
use openssl::x509::X509;
use openssl::x509::store::{X509Store, X509StoreBuilder};
use openssl_sys::{CRYPTO_EX_DATA, SSL, SSL_CTX};

use crate::TrustFile;

const SSL_CB_HANDSHAKE_START: c_int = 0x10;

unsafe extern "C" {
    fn SSL_CTX_set_info_callback(context: *mut SSL_CTX, callback: Option<unsafe extern "C" fn(*mut SSL, c_int, c_int)>);
}

/// The CA file of a client, and its contents before librdkafka read it.
struct Trust {
    file: TrustFile,
    initial: Arc<[u8]>,
}

/// The `ex_data` slot in which a context owns a `Box<Trust>`, or null.
static SLOT: LazyLock<c_int> = LazyLock::new(|| {
    openssl::init();
    // SAFETY: the callbacks have the required signatures, and use no argument pointer.
    unsafe { openssl_sys::SSL_CTX_get_ex_new_index(0, ptr::null_mut(), Some(attach), None, Some(release)) }
});

thread_local! {
    /// The file for the next context that this thread creates.
    static PENDING: Cell<Option<Box<Trust>>> = const { Cell::new(None) };
}

/// Creates a client that reloads its `ssl.ca.location`, if that is a file and its only source of trusted certificates.
pub(super) fn reloading<T>(properties: &rdkafka::ClientConfig, create: impl FnOnce() -> T) -> T {
    // A reloaded trust store would lack the certificates and revocations of these properties.
    let has_others = ["ssl.ca.pem", "ssl.crl.location"].iter().any(|name| properties.get(name).is_some());
    let file = properties.get("ssl.ca.location").filter(|_| !has_others).map(TrustFile::new);
    let Some(trust) = file.and_then(|file| Some(Trust { initial: file.current().ok()?, file })) else {
        return create();
    };
    LazyLock::force(&SLOT);
    PENDING.set(Some(Box::new(trust)));
    let client = create();
    PENDING.set(None);
    client
}

unsafe extern "C" fn attach(
    context: *mut c_void,
    _: *mut c_void,
    _: *mut CRYPTO_EX_DATA,
    slot: c_int,
    _: c_long,
    _: *mut c_void,
) {
    let Ok(Some(trust)) = PENDING.try_with(Cell::take) else { return };
    // SAFETY: OpenSSL passes the context that it is creating, which no other thread knows yet.
    unsafe {
        openssl_sys::SSL_CTX_set_ex_data(context.cast(), slot, Box::into_raw(trust).cast());
        SSL_CTX_set_info_callback(context.cast(), Some(refresh));
    }
}

unsafe extern "C" fn release(
    _: *mut c_void,
    trust: *mut c_void,
    _: *mut CRYPTO_EX_DATA,
    _: c_int,
    _: c_long,
    _: *mut c_void,
) {
    if !trust.is_null() {
        // SAFETY: `attach` stored this box, and the context is being freed.
        drop(unsafe { Box::from_raw(trust.cast::<Trust>()) });
    }
}

unsafe extern "C" fn refresh(ssl: *mut SSL, event: c_int, _: c_int) {
    if event & SSL_CB_HANDSHAKE_START == 0 {
        return;
    }
    // SAFETY: OpenSSL passes a live connection on the thread that uses it, and the connection keeps its context alive.
    let (trust, ssl) = unsafe {
        let trust = openssl_sys::SSL_CTX_get_ex_data(openssl_sys::SSL_get_SSL_CTX(ssl), *SLOT).cast::<Trust>();
        (trust.as_ref(), SslRef::from_ptr_mut(ssl))
    };
    if let Some(store) = trust.and_then(Trust::changed_store) {
        ssl.set_verify_cert_store(store).ok();
    }
    // Clear the errors that parsing has left on this thread, or librdkafka would attribute them to the connection.
    drop(ErrorStack::get());
}

impl Trust {
    fn changed_store(&self) -> Option<X509Store> {
        let pem = self.file.current().ok().filter(|pem| *pem != self.initial)?;
        let certificates = X509::stack_from_pem(&pem).ok().filter(|all| !all.is_empty())?;
        let mut store = X509StoreBuilder::new().ok()?;
        certificates.into_iter().try_for_each(|certificate| store.add_cert(certificate)).ok()?;
        Some(store.build())
    }
}
