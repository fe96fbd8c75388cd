//! Decides whether a name is that of a secret, by its words.
//!
//! The last word says what a value is: `db.pass` is a password, and `password.file` is a file. Every output masks by this one
//! rule. Only a few names make a manifest fail, and that set cannot grow, because released manifests must keep working.

/// How sure it is that a value is a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Certainty {
    /// The value is accepted, but masked where it is shown.
    Likely,
    /// The value does not belong in a manifest.
    Certain,
}

/// What a name identifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameKind {
    /// A configuration key.
    Key,
    /// A parameter of a URL.
    Parameter,
    /// An HTTP header.
    Header,
}

/// The last words of the names of secrets. `*` stands for the rest of a word, which also covers misspellings.
const SECRET_WORDS: &str = "*password *passwd *passphrase *pwd passw* pasw* passo* passph* pass dbpass keypass storepass passcode pw \
    psk *secret secr* *token jwt bearer cookie authorization *credential *credentials creds keyfile license sas \
    *apikey *accesskey *accountkey *appkey *authkey *clientkey *masterkey *privatekey *saskey *secretkey *sharedkey \
    *subscriptionkey";
/// The last words that only give the form of what precedes them, as in `private.key.base64`.
const FORM_WORDS: &str = "b base content contents data encoded hex json pem plain raw string text value";
/// The words after which `key` is not a credential.
const DATA_WORDS: &str = "aggregate attribute business by cache column composite dedup document entity event field foreign group \
    hash header id idempotency include incrementing index join kafka label lookup merge message msg object offset order ordering \
    output partition path payload primary property public range record redis routing row schema shard sort stream surrogate \
    table tag time timestamp topic unique upsert value";
/// The words after which `key` and `token` are credentials, whatever the value.
const CREDENTIAL_WORDS: &str = "access account admin api app application auth bearer client decryption encryption function \
    hmac license master oauth private refresh sas secret security shared signing subscription";
/// The last words whose value can also be a mode, a name or a file.
const AMBIGUOUS_WORDS: &str = "authorization bearer config cookie jwt keyfile license sas";

/// The endings of the keys and the parameters that are [`Certainty::Certain`].
const CERTAIN_ENDINGS: &str = "password passwd .pwd secret .token apikey .api.key";
/// The endings that are so only for keys.
const CERTAIN_KEY_ENDINGS: &str = "passphrase secretkey .secret.key .secret.access.key .private.key .account.key \
    .credentials.json .keystore.key .auth.user.info";
/// The parts of the headers that are so.
const CERTAIN_HEADER_PARTS: &str = "auth cookie credential jwt key pass secret session signature token";

/// Whether a name is that of a secret.
pub(crate) fn classify(name: &str, kind: NameKind) -> Option<Certainty> {
    if is_certain(name, kind) {
        return Some(Certainty::Certain);
    }
    let text = separated(name);
    let mut words = last_words(&text);
    let is_secret = match (words.next()?, words.next(), words.next()) {
        ("key" | "sig" | "signature", None, _) => kind == NameKind::Parameter,
        ("key", Some(qualifier), _) => !is_listed(DATA_WORDS, qualifier) && !name.contains(' '),
        ("id", Some("key"), Some("secret")) | ("config", Some("jaas"), _) | ("signature", Some("access"), _) => true,
        (last, ..) => is_listed(SECRET_WORDS, last),
    };
    is_secret.then_some(Certainty::Likely)
}

/// Whether a name is that of a key or a token of an unknown kind, such as `project.key`, so that its value must decide.
pub(crate) fn is_vague(name: &str) -> bool {
    let text = separated(name);
    let mut words = last_words(&text);
    matches!(words.next(), Some("key" | "token"))
        && words.next().is_some_and(|qualifier| !is_listed(CREDENTIAL_WORDS, qualifier))
        && !is_certain(name, NameKind::Key)
}

/// Whether a name is that of any key but a public one, such as `primary.key`, which can be a column or a credential.
pub(crate) fn may_be_private_key(name: &str) -> bool {
    let text = separated(name);
    last_words(&text).next().is_some_and(|last| last.ends_with("key")) && !text.contains("pub")
}

/// Whether a configuration key clearly names a secret, as `db.pass` does.
pub(crate) fn is_clear(key: &str) -> bool {
    let is_ambiguous = last_words(&separated(key)).next().is_some_and(|last| is_listed(AMBIGUOUS_WORDS, last));
    classify(key, NameKind::Key).is_some() && !is_vague(key) && !is_ambiguous
}

/// The words of a [`separated`] name, backwards from the one that says what the value is.
fn last_words(text: &str) -> impl Iterator<Item = &str> {
    text.split_ascii_whitespace().rev().skip_while(|word| is_listed(FORM_WORDS, word))
}

fn is_certain(name: &str, kind: NameKind) -> bool {
    let lower = name.to_ascii_lowercase();
    let dotted = format!(".{}", lower.replace(['_', '-'], "."));
    let mut endings = CERTAIN_ENDINGS.split(' ');
    match kind {
        NameKind::Key => endings.chain(CERTAIN_KEY_ENDINGS.split(' ')).any(|ending| dotted.ends_with(ending)),
        NameKind::Parameter => {
            !matches!(lower.rsplit_once('.'), Some((_, "key")))
                && endings.any(|ending| dotted.ends_with(ending.trim_start_matches('.')))
        }
        NameKind::Header => CERTAIN_HEADER_PARTS.split(' ').any(|part| lower.contains(part)),
    }
}

/// The words of a name in lower case, between spaces. Digits and punctuation separate words, and so does camel case.
fn separated(name: &str) -> String {
    let mut text = String::with_capacity(name.len());
    let mut previous = ' ';
    for character in name.chars() {
        if previous.is_ascii_lowercase() && character.is_ascii_uppercase() {
            text.push(' ');
        }
        text.push(if character.is_ascii_alphabetic() { character.to_ascii_lowercase() } else { ' ' });
        previous = character;
    }
    text
}

fn is_listed(list: &str, word: &str) -> bool {
    list.split_ascii_whitespace().any(|pattern| match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
        (Some(end), _) => word.ends_with(end),
        // A longer word is a compound, such as `secretname`.
        (_, Some(start)) => word.starts_with(start) && word.len() <= start.len() + 4,
        _ => word == pattern,
    })
}
