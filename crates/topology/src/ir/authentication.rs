//! Client certificates and bearer tokens of an environment, and the variables that pass them to a client.
//!
//! The CLI, `up` and the exports all configure clients from [`Authentication::variables`], so they cannot disagree. Passwords
//! are in [`Sasl`](super::Sasl) and [`Registry`](super::Registry).

use crate::secret::{contains_password, is_secret_argument, is_secret_header, is_written_secret};
use crate::source::{Location, Spanned};
use crate::template::Template;

/// The certificates and tokens with which clients authenticate in an environment.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Authentication {
    /// For the brokers. If it has a token, the SASL mechanism is `OAUTHBEARER`.
    pub cluster: ClientCredentials,
    /// For the schema registry.
    pub registry: ClientCredentials,
    /// For the REST API of Kafka Connect. Only the CLI uses it, so it is not part of [`Authentication::variables`].
    pub connect: ClientCredentials,
}

/// The certificates and the token for one kind of server. Paths are absolute, or relative to the manifest.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct ClientCredentials {
    /// A PEM file of CA certificates.
    pub ca_file: Option<Template>,
    /// The client certificate for mutual TLS.
    pub certificate: Option<ClientCertificate>,
    /// Where bearer tokens come from.
    pub token: Option<Spanned<TokenSource>>,
    /// SASL extensions for brokers, or HTTP headers for a registry.
    pub extensions: Vec<(String, Template)>,
}

/// A client certificate and its private key.
#[derive(Clone, Debug, PartialEq)]
pub struct ClientCertificate {
    /// A PEM file with the certificate, followed by any intermediate certificates.
    pub cert_file: Template,
    /// A PEM file with the private key.
    pub key_file: Template,
    /// The password of an encrypted key.
    pub key_password: Option<Template>,
}

/// Where bearer tokens come from.
#[derive(Clone, PartialEq)]
pub enum TokenSource {
    /// A token that does not change.
    Static(Template),
    /// A file that another program keeps current.
    File(Template),
    /// A program, with its arguments, that prints a token.
    Command(Vec<String>),
    /// The client credentials grant of OAuth 2.0.
    Oidc(Box<OidcClient>),
    /// Tokens that are signed with AWS credentials, for Amazon MSK.
    AwsMskIam {
        /// The cluster's region.
        region: Template,
    },
}

/// Omits the arguments of a command, which may contain a password.
impl std::fmt::Debug for TokenSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Static(token) => f.debug_tuple("Static").field(token).finish(),
            Self::File(path) => f.debug_tuple("File").field(path).finish(),
            Self::Command(words) => f.debug_tuple("Command").field(&words.first()).finish(),
            Self::Oidc(client) => f.debug_tuple("Oidc").field(client).finish(),
            Self::AwsMskIam { region } => f.debug_struct("AwsMskIam").field("region", region).finish(),
        }
    }
}

/// A client of an identity provider.
#[derive(Clone, Debug, PartialEq)]
pub struct OidcClient {
    /// The URL of the token endpoint.
    pub endpoint: Template,
    /// The client id.
    pub client_id: Template,
    /// The client secret.
    pub client_secret: Template,
    /// The scopes to request, separated by spaces.
    pub scope: Option<Template>,
    /// The audience to request.
    pub audience: Option<Template>,
}

/// An environment variable that configures a client.
#[derive(Clone, Debug)]
pub struct AuthVariable {
    /// Its name, such as `TOPOLOGY_SSL_KEY_FILE`.
    pub name: String,
    /// Its value.
    pub value: Template,
    /// How the value must be treated.
    pub kind: AuthVariableKind,
}

/// How the value of an [`AuthVariable`] must be treated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthVariableKind {
    /// It may be shown.
    Plain,
    /// It must never be shown.
    Secret,
    /// It is the path of a file that the client must be able to read.
    File,
}

impl AuthVariable {
    /// Whether the variable is an endpoint, command or header list that is secret only because it embeds a credential.
    pub fn is_partly_secret(&self) -> bool {
        self.kind == AuthVariableKind::Secret
            && ["_ENDPOINT", "_COMMAND", "_HEADERS"].iter().any(|suffix| self.name.ends_with(suffix))
    }
}

impl Authentication {
    /// The variables for the brokers, followed by those for the registry.
    pub fn variables(&self) -> Vec<AuthVariable> {
        [self.cluster_variables(), self.registry_variables()].concat()
    }

    /// The variables for the brokers. They include the SASL mechanism if it uses tokens, but not the security protocol.
    pub fn cluster_variables(&self) -> Vec<AuthVariable> {
        let mut variables = Variables { prefix: "TOPOLOGY_", list: Vec::new() };
        if let Some(token) = &self.cluster.token {
            let is_iam = matches!(token.value, TokenSource::AwsMskIam { .. });
            variables.text("SASL_MECHANISM", if is_iam { "AWS_MSK_IAM" } else { "OAUTHBEARER" }, token.location);
        }
        variables.credentials(&self.cluster, "SASL_EXTENSIONS");
        variables.list
    }

    /// The variables for the registry.
    pub fn registry_variables(&self) -> Vec<AuthVariable> {
        let mut variables = Variables { prefix: "TOPOLOGY_SCHEMA_REGISTRY_", list: Vec::new() };
        variables.credentials(&self.registry, "HEADERS");
        let written = self.registry.extensions.iter().find(|(name, value)| is_written_secret(name, value.written()));
        if let Some(((_, written), headers)) = written.zip(variables.list.last_mut()) {
            headers.value = Template::new(headers.value.written(), written.location());
            headers.kind = AuthVariableKind::Secret;
        }
        variables.list
    }

    /// The variables for Kafka Connect. They have the names of the registry's, because both are read in the same way.
    pub fn connect_variables(&self) -> Vec<AuthVariable> {
        Self { registry: self.connect.clone(), ..Self::default() }.registry_variables()
    }

    /// The variable with the registry's headers, in which `<secret>` replaces each credential. `None` if no header has
    /// a credential.
    pub fn redacted_headers(&self) -> Option<AuthVariable> {
        let headers = &self.registry.extensions;
        let location = headers.iter().find(|(name, value)| is_secret_header(name, value.written()))?.1.location();
        let pairs = headers.iter().map(|(name, value)| {
            format!("{name}={}", if is_secret_header(name, value.written()) { "<secret>" } else { value.written() })
        });
        let value = Template::new(pairs.collect::<Vec<_>>().join(","), location);
        Some(AuthVariable { name: "TOPOLOGY_SCHEMA_REGISTRY_HEADERS".to_owned(), value, kind: AuthVariableKind::Plain })
    }
}

struct Variables {
    prefix: &'static str,
    list: Vec<AuthVariable>,
}

impl Variables {
    fn credentials(&mut self, credentials: &ClientCredentials, extensions: &str) {
        self.add("SSL_CA_FILE", &credentials.ca_file, AuthVariableKind::File);
        if let Some(certificate) = &credentials.certificate {
            self.add("SSL_CERT_FILE", &certificate.cert_file, AuthVariableKind::File);
            self.add("SSL_KEY_FILE", &certificate.key_file, AuthVariableKind::File);
            self.add("SSL_KEY_PASSWORD", &certificate.key_password, AuthVariableKind::Secret);
        }
        if let Some(token) = &credentials.token {
            self.token(token);
        }
        if let Some((_, first)) = credentials.extensions.first() {
            let pairs = credentials.extensions.iter().map(|(name, value)| format!("{name}={}", value.written()));
            self.text(extensions, &pairs.collect::<Vec<_>>().join(","), first.location());
        }
    }

    fn token(&mut self, token: &Spanned<TokenSource>) {
        use AuthVariableKind::{File, Plain, Secret};
        let kind = |has_password: bool| if has_password { Secret } else { Plain };
        match &token.value {
            TokenSource::Static(value) => self.add("OAUTH_TOKEN", value, Secret),
            TokenSource::File(path) => self.add("OAUTH_TOKEN_FILE", path, File),
            TokenSource::Command(words) => {
                let json = Template::new(serde_json::Value::from(words.clone()).to_string(), token.location);
                self.add("OAUTH_TOKEN_COMMAND", &json, kind(words.iter().any(|word| is_secret_argument(word))));
            }
            TokenSource::Oidc(client) => {
                self.add("OAUTH_TOKEN_ENDPOINT", &client.endpoint, kind(contains_password(client.endpoint.written())));
                self.add("OAUTH_CLIENT_ID", &client.client_id, Plain);
                self.add("OAUTH_CLIENT_SECRET", &client.client_secret, Secret);
                self.add("OAUTH_SCOPE", &client.scope, Plain);
                self.add("OAUTH_AUDIENCE", &client.audience, Plain);
            }
            TokenSource::AwsMskIam { region } => self.add("AWS_REGION", region, Plain),
        }
    }

    fn text(&mut self, name: &str, value: &str, location: Location) {
        self.add(name, &Template::new(value, location), AuthVariableKind::Plain);
    }

    fn add<'a>(&mut self, name: &str, value: impl Into<Option<&'a Template>>, kind: AuthVariableKind) {
        let name = format!("{}{name}", self.prefix);
        self.list.extend(value.into().cloned().map(|value| AuthVariable { name, value, kind }));
    }
}
