//! HTTP basic authentication against a users file.
//!
//! Each line of the file is `name:hash` or `name:hash:role`. The hash is a bcrypt hash, as `htpasswd -B` writes it, and
//! the role is `read` (the default), `write` or `admin`. The file is reloaded when it changes.
//!
//! Verifying a bcrypt hash is slow by design, so a verified password is cached as a salted digest. Only a client's
//! first request and wrong passwords pay for bcrypt. Verification uses at most half of the CPUs, so a brute-force
//! attack delays only the clients that are logging in for the first time.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use thiserror::Error;

use crate::limiter::{ConcurrencyLimiter, LimiterError, cpu_count};

/// A user's permissions. Each role includes the permissions of the roles before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// May read schemas and check compatibility.
    Read,
    /// May also register and soft-delete schemas.
    Write,
    /// May also change configurations and modes, and delete permanently.
    Admin,
}

/// An error from loading the users file.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum AuthError {
    /// The file cannot be read.
    #[error("cannot read the users file {}", path.display())]
    Unreadable {
        /// The path of the file.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: std::io::Error,
    },
    /// A line is not a valid user entry.
    #[error("{}:{line}: {why}", path.display())]
    Line {
        /// The path of the file.
        path: PathBuf,
        /// The line number, starting at 1.
        line: usize,
        /// The reason why the line is invalid.
        why: String,
    },
}

/// Authenticates requests against the current contents of the users file.
#[derive(Debug)]
pub(crate) struct Users {
    path: PathBuf,
    contents: RwLock<Arc<UsersFile>>,
    limiter: ConcurrencyLimiter,
}

/// An authenticated user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct User {
    pub(crate) name: String,
    pub(crate) role: Role,
}

/// Why authentication failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AuthFailure {
    /// The credentials are malformed, or the user name or password is wrong.
    InvalidCredentials,
    /// The verification queue is full, so the password was not checked.
    QueueFull { queued: usize },
}

/// One version of the users file, with its cache of verified passwords. A reload discards the cache.
struct UsersFile {
    modified: Option<SystemTime>,
    entries: BTreeMap<String, UserEntry>,
    verified: RwLock<BTreeMap<String, [u8; 32]>>,
    /// Makes the cached digests useless to an attacker who later reads the memory of this process.
    salt: [u8; 32],
}

/// Omits the hashes and their salt.
impl std::fmt::Debug for UsersFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UsersFile").field("entries", &self.entries.keys()).finish_non_exhaustive()
    }
}

#[derive(Debug, PartialEq, Eq)]
struct UserEntry {
    hash: String,
    role: Role,
}

/// The user name and password from an `Authorization` header.
struct Credentials {
    name: String,
    password: String,
}

/// A hash with no known password. Unknown users are verified against it, so that rejecting them takes as long as
/// rejecting a wrong password.
const DUMMY_HASH: &str = "$2y$10$6WR.D8SmJ9MVjkuJ2VKdyOYhK6yEOtAbOJBzzd1xqaT9bwvSAdx9O";

/// The bcrypt cost factor (log2 of the rounds). One verification takes about 0.1 s.
const BCRYPT_COST: u32 = 10;

/// The maximum number of queued password checks: a few seconds of work.
const MAX_QUEUED_CHECKS: usize = 64;

/// bcrypt silently ignores the bytes of a password beyond this length.
const MAX_PASSWORD_BYTES: usize = 72;

impl Users {
    pub(crate) fn load(path: &Path) -> Result<Self, AuthError> {
        let contents = UsersFile::read(path)?;
        let (contents, limiter) =
            (RwLock::new(Arc::new(contents)), ConcurrencyLimiter::new(cpu_count() / 2, MAX_QUEUED_CHECKS));
        Ok(Self { path: path.to_owned(), contents, limiter })
    }

    pub(crate) fn count(&self) -> usize {
        self.current().entries.len()
    }

    /// Reloads the file if it has changed, and returns whether it did. An error keeps the previous users.
    pub(crate) fn reload(&self) -> Result<bool, AuthError> {
        if modified(&self.path) == self.current().modified {
            return Ok(false);
        }
        let contents = UsersFile::read(&self.path)?;
        *self.contents.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(contents);
        Ok(true)
    }

    /// Authenticates an `Authorization` header. A password that is not cached is verified on the blocking thread pool.
    pub(crate) async fn check(&self, header: &str) -> Result<User, AuthFailure> {
        let credentials = Credentials::parse(header).ok_or(AuthFailure::InvalidCredentials)?;
        let contents = self.current();
        if let Some(user) = contents.cached(&credentials) {
            return Ok(user);
        }
        // Check the cache again, so that a client's concurrent first requests share one verification.
        let check = move || contents.cached(&credentials).or_else(|| contents.verify(&credentials));
        self.limiter.run(check).await.map_err(AuthFailure::from)?.ok_or(AuthFailure::InvalidCredentials)
    }

    fn current(&self) -> Arc<UsersFile> {
        Arc::clone(&self.contents.read().unwrap_or_else(PoisonError::into_inner))
    }
}

impl From<LimiterError> for AuthFailure {
    fn from(error: LimiterError) -> Self {
        match error {
            LimiterError::QueueFull { queued, .. } => Self::QueueFull { queued },
            LimiterError::Panicked => Self::InvalidCredentials,
        }
    }
}

impl UsersFile {
    fn read(path: &Path) -> Result<Self, AuthError> {
        let modified = modified(path);
        let unreadable = |source| AuthError::Unreadable { path: path.to_owned(), source };
        let text = std::fs::read_to_string(path).map_err(unreadable)?;
        let entries = entries(&text).map_err(|(line, why)| AuthError::Line { path: path.to_owned(), line, why })?;
        Ok(Self { modified, entries, verified: RwLock::default(), salt: salt() })
    }

    fn cached(&self, credentials: &Credentials) -> Option<User> {
        let verified = self.verified.read().unwrap_or_else(PoisonError::into_inner);
        let is_valid: bool = verified.get(&credentials.name)?.ct_eq(&self.digest(credentials)).into();
        if is_valid { self.user(&credentials.name) } else { None }
    }

    fn verify(&self, credentials: &Credentials) -> Option<User> {
        let hash = self.entries.get(&credentials.name).map_or(DUMMY_HASH, |entry| &entry.hash);
        let is_valid = bcrypt::verify(&credentials.password, hash).unwrap_or(false);
        if !is_valid || credentials.password.len() > MAX_PASSWORD_BYTES {
            return None;
        }
        let user = self.user(&credentials.name)?;
        let mut verified = self.verified.write().unwrap_or_else(PoisonError::into_inner);
        verified.insert(credentials.name.clone(), self.digest(credentials));
        Some(user)
    }

    fn user(&self, name: &str) -> Option<User> {
        self.entries.get(name).map(|entry| User { name: name.to_owned(), role: entry.role })
    }

    fn digest(&self, credentials: &Credentials) -> [u8; 32] {
        let hash = Sha256::new().chain_update(self.salt).chain_update(&credentials.password);
        hash.finalize().into()
    }
}

impl Credentials {
    fn parse(header: &str) -> Option<Self> {
        let (scheme, encoded) = header.trim().split_once(' ')?;
        if !scheme.eq_ignore_ascii_case("basic") {
            return None;
        }
        let text = String::from_utf8(BASE64_STANDARD.decode(encoded.trim()).ok()?).ok()?;
        let (name, password) = text.split_once(':')?;
        Some(Self { name: name.to_owned(), password: password.to_owned() })
    }
}

impl Role {
    /// The role's name in the users file.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Admin => "admin",
        }
    }
}

impl FromStr for Role {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let roles = [Self::Read, Self::Write, Self::Admin];
        let role = roles.into_iter().find(|role| role.as_str() == text);
        role.ok_or_else(|| format!("`{text}` is not a role: expected read, write or admin"))
    }
}

/// Returns a line for the users file that grants `role` to the user `name` with `password`.
///
/// # Errors
///
/// Returns a message if the name is not valid in a users file, or if the password is empty or longer than 72 bytes.
pub fn user_line(name: &str, password: &str, role: Role) -> Result<String, String> {
    if name.is_empty() || name.starts_with('#') || name.chars().any(|c| c == ':' || c.is_control()) {
        return Err(format!(
            "`{name}` is not a valid user name: it must not be empty or contain a colon or a line \
            break"
        ));
    }
    if password.is_empty() || password.len() > MAX_PASSWORD_BYTES {
        return Err(format!("a password must be 1 to {MAX_PASSWORD_BYTES} bytes long"));
    }
    let hash = bcrypt::hash_with_result(password, BCRYPT_COST).map_err(|error| error.to_string())?;
    Ok(format!("{name}:{}:{}", hash.format_for_version(bcrypt::Version::TwoY), role.as_str()))
}

fn entries(text: &str) -> Result<BTreeMap<String, UserEntry>, (usize, String)> {
    let mut entries = BTreeMap::new();
    for (index, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (name, entry) = entry(line).map_err(|why| (index + 1, why))?;
        if entries.insert(name.to_owned(), entry).is_some() {
            return Err((index + 1, format!("user `{name}` is listed twice")));
        }
    }
    if entries.is_empty() { Err((1, "the file lists no users".to_owned())) } else { Ok(entries) }
}

fn entry(line: &str) -> Result<(&str, UserEntry), String> {
    let mut fields = line.splitn(3, ':').map(str::trim);
    let name = fields.next().filter(|name| !name.is_empty()).ok_or("the name is missing")?;
    let hash = fields.next().filter(|hash| !hash.is_empty()).ok_or("expected a line of the form NAME:HASH:ROLE")?;
    // The message is logged, so it must not contain the hash.
    hash.parse::<bcrypt::HashParts>().map_err(|_| {
        format!(
            "the password hash of `{name}` is not a bcrypt hash; create one with `htpasswd -nB {name}` or \
            `topology registry user`"
        )
    })?;
    let role = fields.next().map_or(Ok(Role::Read), str::parse)?;
    Ok((name, UserEntry { hash: hash.to_owned(), role }))
}

fn modified(path: &Path) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

/// Returns random bytes, derived from `RandomState`, which the operating system seeds.
fn salt() -> [u8; 32] {
    use std::hash::{BuildHasher as _, RandomState};
    let numbers = [1_u64, 2, 3, 4].map(|number| RandomState::new().hash_one(number).to_be_bytes());
    Sha256::digest(numbers.concat()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> (tempfile::TempDir, PathBuf) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("users");
        std::fs::write(&path, text).unwrap();
        (directory, path)
    }

    /// A user entry with the lowest bcrypt cost, to keep the tests fast.
    fn line(name: &str, password: &str, role: &str) -> String {
        format!("{name}:{}{role}\n", bcrypt::hash(password, 4).unwrap())
    }

    fn basic(text: &str) -> String {
        format!("Basic {}", BASE64_STANDARD.encode(text))
    }

    #[tokio::test]
    async fn authenticates_only_the_correct_password() {
        let (_directory, path) = file(&format!("# ours\n\n{}{}", line("ann", "a:b", ":admin"), line("ben", "c", "")));
        let users = Users::load(&path).unwrap();
        for _ in 0..2 {
            let ann = users.check(&basic("ann:a:b")).await;
            assert_eq!(ann, Ok(User { name: "ann".to_owned(), role: Role::Admin }));
            assert_eq!(users.check(&basic("ben:c")).await.unwrap().role, Role::Read);
            for wrong in ["ann:c", "ben:a:b", "cas:c", "ann", ":", "ann:"] {
                assert_eq!(users.check(&basic(wrong)).await, Err(AuthFailure::InvalidCredentials), "{wrong}");
            }
        }
        for wrong in ["", "Basic", "Basic !", "Bearer YW5uOmE6Yg==", "Basic /w=="] {
            assert_eq!(users.check(wrong).await, Err(AuthFailure::InvalidCredentials), "{wrong}");
        }
    }

    #[tokio::test]
    async fn cached_logins_bypass_a_full_verification_queue() {
        let (_directory, path) = file(&line("ann", "a", ""));
        let mut users = Users::load(&path).unwrap();
        users.limiter = ConcurrencyLimiter::new(1, 1);
        assert!(users.check(&basic("ann:a")).await.is_ok());
        let (guesses, ann) = (["eve:1", "eve:2", "eve:3"].map(basic), basic("ann:a"));
        let (first, second, third, ann) = tokio::join!(
            users.check(&guesses[0]),
            users.check(&guesses[1]),
            users.check(&guesses[2]),
            users.check(&ann),
        );
        assert_eq!(
            [first, second, third].map(Result::unwrap_err),
            [AuthFailure::InvalidCredentials, AuthFailure::InvalidCredentials, AuthFailure::QueueFull { queued: 1 }]
        );
        assert_eq!(ann.unwrap().name, "ann");
    }

    #[tokio::test]
    async fn reload_revokes_removed_users() {
        let (_directory, path) = file(&line("ann", "a", ""));
        let users = Users::load(&path).unwrap();
        assert!(users.check(&basic("ann:a")).await.is_ok());
        assert!(!users.reload().unwrap());
        std::fs::write(&path, line("ben", "b", "")).unwrap();
        let later = SystemTime::now() + std::time::Duration::from_secs(2);
        std::fs::File::options().write(true).open(&path).unwrap().set_modified(later).unwrap();
        assert!(users.reload().unwrap());
        assert!(users.check(&basic("ann:a")).await.is_err());
        assert!(users.check(&basic("ben:b")).await.is_ok());
    }

    #[test]
    fn invalid_entries_are_reported_with_their_line() {
        let wrong = |text: &str| Users::load(&file(text).1).unwrap_err().to_string();
        let good = line("ann", "a", "");
        for (text, line) in [("ann\n", 1), ("\nann:secret\n", 2), (":x\n", 1), ("", 1)] {
            assert!(wrong(text).contains(&format!(":{line}: ")), "{}", wrong(text));
        }
        assert_eq!(entries(&format!("{good}{good}")).unwrap_err().0, 2);
        assert_eq!(entries(&format!("{}:owner", good.trim_end())).unwrap_err().0, 1);
        assert!(
            !entries("ann:secret").unwrap_err().1.contains("secret"),
            "messages are logged, so they must not contain the hash"
        );
    }

    #[test]
    fn generated_entries_can_be_parsed() {
        let line = user_line("ann", "secret", Role::Write).unwrap();
        let entries = entries(&line).unwrap();
        assert_eq!(entries["ann"].role, Role::Write);
        assert!(bcrypt::verify("secret", &entries["ann"].hash).unwrap());
        assert!(user_line("a:b", "x", Role::Read).is_err() && user_line("a", "", Role::Read).is_err());
    }

    #[test]
    fn the_dummy_hash_costs_as_much_as_real_hashes() {
        let parts: bcrypt::HashParts = DUMMY_HASH.parse().unwrap();
        assert!(parts.get_cost() >= 10);
    }
}
