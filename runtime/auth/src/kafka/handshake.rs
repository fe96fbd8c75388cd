//! Makes a librdkafka client present the latest client certificate in each TLS handshake.
//!
//! librdkafka neither reloads a certificate nor exposes its `SSL_CTX`, and replacing a client would end its group
//! membership and its transaction. But OpenSSL calls the constructor of every registered `ex_data` slot for each new
//! `SSL_CTX`, and librdkafka creates its context on the thread that creates the client. Our constructor installs a
//! client certificate callback only while `presenting` runs on that thread, so other contexts are not changed.
#![expect(unsafe_code, reason = "OpenSSL is a C library")]

use std::cell::Cell;
use std::ffi::{c_int, c_long, c_void};
use std::mem::ManuallyDrop;
use std::ptr;
use std::sync::{Arc, LazyLock};

use foreign_types::{ForeignType as _, ForeignTypeRef as _};
use openssl::error::ErrorStack;
use openssl::pkey::{PKey, Private};
use openssl::ssl::SslRef;
use openssl::x509::X509;
use openssl_sys::{CRYPTO_EX_DATA, EVP_PKEY, SSL, SSL_CTX};
use rdkafka::error::{KafkaError, KafkaResult};

use crate::certificate::CertificateFiles;

type Callback = unsafe extern "C" fn(*mut SSL, *mut *mut openssl_sys::X509, *mut *mut EVP_PKEY) -> c_int;

unsafe extern "C" {
    fn SSL_CTX_set_client_cert_cb(context: *mut SSL_CTX, callback: Option<Callback>);
}

/// The `ex_data` slot in which a context owns an `Arc<CertificateFiles>`, or null.
static SLOT: LazyLock<c_int> = LazyLock::new(|| {
    openssl::init();
    // SAFETY: the callbacks have the required signatures, and use no argument pointer.
    unsafe { openssl_sys::SSL_CTX_get_ex_new_index(0, ptr::null_mut(), Some(attach), None, Some(release)) }
});

thread_local! {
    /// The files for the next context that this thread creates.
    static PENDING: Cell<Option<Arc<CertificateFiles>>> = const { Cell::new(None) };
}

/// Creates a client that presents the certificate in `files`.
pub(super) fn presenting<T>(files: &Arc<CertificateFiles>, create: impl FnOnce() -> KafkaResult<T>) -> KafkaResult<T> {
    LazyLock::force(&SLOT);
    PENDING.set(Some(Arc::clone(files)));
    let client = create();
    if PENDING.take().is_some() && client.is_ok() {
        return Err(KafkaError::ClientCreation(
            "a client certificate needs the security protocol `ssl` or `sasl_ssl`".to_owned(),
        ));
    }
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
    let Ok(Some(files)) = PENDING.try_with(Cell::take) else { return };
    // SAFETY: OpenSSL passes the context that it is creating, which no other thread knows yet.
    unsafe {
        openssl_sys::SSL_CTX_set_ex_data(context.cast(), slot, Arc::into_raw(files).cast_mut().cast());
        SSL_CTX_set_client_cert_cb(context.cast(), Some(select));
    }
}

unsafe extern "C" fn release(
    _: *mut c_void,
    files: *mut c_void,
    _: *mut CRYPTO_EX_DATA,
    _: c_int,
    _: c_long,
    _: *mut c_void,
) {
    if !files.is_null() {
        // SAFETY: `attach` stored this reference, and the context is being freed.
        drop(unsafe { Arc::from_raw(files.cast::<CertificateFiles>()) });
    }
}

/// The client certificate callback. Returns 1 and gives OpenSSL a certificate and a key, or -1 to fail the handshake.
/// It never returns 0 (no certificate), because a broker with optional client authentication would admit
/// `User:ANONYMOUS`.
unsafe extern "C" fn select(ssl: *mut SSL, leaf: *mut *mut openssl_sys::X509, key: *mut *mut EVP_PKEY) -> c_int {
    // SAFETY: OpenSSL passes a live connection, which keeps its context alive, and two writable pointers.
    unsafe {
        let files =
            openssl_sys::SSL_CTX_get_ex_data(openssl_sys::SSL_get_SSL_CTX(ssl), *SLOT).cast::<CertificateFiles>();
        let installed = files.as_ref().and_then(|files| install(SslRef::from_ptr_mut(ssl), files));
        // Clear the errors that parsing has left on this thread, or librdkafka would attribute them to the connection.
        drop(ErrorStack::get());
        let Some(installed) = installed.map(ManuallyDrop::new) else { return -1 };
        (*leaf, *key) = (installed.0.as_ptr(), installed.1.as_ptr());
    }
    1
}

/// Sets the certificate chain on the connection, because the callback can return only the leaf and the key.
fn install(ssl: &mut SslRef, files: &CertificateFiles) -> Option<(X509, PKey<Private>)> {
    let certificate = files.current().ok()?;
    let mut chain = X509::stack_from_pem(&certificate.chain).ok()?.into_iter();
    let leaf = chain.next()?;
    ssl.set_certificate(&leaf).ok()?;
    chain.try_for_each(|intermediate| ssl.add_chain_cert(intermediate)).ok()?;
    Some((leaf, PKey::private_key_from_pem(&certificate.key).ok()?))
}
