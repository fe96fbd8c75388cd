//! Translates the authentication of an environment to Java properties. Config providers read the secrets and keys.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use topology::internal::ir::{SaslMechanism, TokenSource};

use super::{CLUSTER, ClientSettings, LoginSettings, REGISTRY, is_standard_oidc, pairs};
use crate::login;

const SECURITY: &str = "org.apache.kafka.common.security";
/// The config providers: the name, the property that sets the class, and the class.
const PROVIDERS: [(&str, &str, &str); 2] = [
    ("env", "config.providers.env.class", "EnvVarConfigProvider"),
    ("dir", "config.providers.dir.class", "DirectoryConfigProvider"),
];
/// The characters to percent-encode in a `file:` URL.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');

impl ClientSettings<'_> {
    pub(in crate::internal::client) fn java_login(&self) -> LoginSettings {
        let mut settings = self.registry_token();
        for (property, variable) in std::mem::take(&mut settings.secrets) {
            settings.set(unprefixed(property), format!("${{env:{variable}}}"));
        }
        self.add_sasl(&mut settings);
        self.add_tls(&mut settings, CLUSTER, unprefixed);
        self.add_tls(&mut settings, REGISTRY, |property| property);
        if self.has_registry_password() {
            settings.set("basic.auth.credentials.source", "USER_INFO");
            settings.set("basic.auth.user.info", format!("${{env:{REGISTRY}USERNAME}}:${{env:{REGISTRY}PASSWORD}}"));
        }
        let mut used = PROVIDERS.to_vec();
        used.retain(|(name, ..)| settings.properties.iter().any(|(_, value)| value.contains(&format!("${{{name}:"))));
        if !used.is_empty() {
            settings.set("config.providers", used.iter().map(|(name, ..)| *name).collect::<Vec<_>>().join(","));
        }
        for (_, property, class) in used {
            settings.set(property, format!("org.apache.kafka.common.config.provider.{class}"));
        }
        settings
    }

    /// Adds the TLS properties of the brokers or the registry. `named` maps a `schema.registry.*` property name to the
    /// name to set.
    fn add_tls(&self, settings: &mut LoginSettings, prefix: &str, named: fn(&'static str) -> &'static str) {
        if let Some(file) = self.value(prefix, "SSL_CA_FILE") {
            settings.set(named("schema.registry.ssl.truststore.type"), "PEM");
            settings.set(named("schema.registry.ssl.truststore.location"), file);
        }
        // The contents are inlined, because `ssl.keystore.location` needs the certificate and the key in one file.
        let content = |variable| {
            let (directory, file) = self.value(prefix, variable)?.rsplit_once('/')?;
            Some(format!("${{dir:{directory}/:{file}}}"))
        };
        if let Some((certificate, key)) = content("SSL_CERT_FILE").zip(content("SSL_KEY_FILE")) {
            let property = named("schema.registry.ssl.keystore.key");
            settings.set(named("schema.registry.ssl.keystore.type"), "PEM");
            settings.set(named("schema.registry.ssl.keystore.certificate.chain"), certificate);
            settings.set(property, key);
            settings.notes.push(format!("The file of {property} must be PKCS #8. It is read when the client starts."));
        }
        if self.has_key_password(prefix) {
            settings
                .notes
                .push("Java 17 cannot read a key that is encrypted with PBES2, the default of OpenSSL.".to_owned());
            settings.set(named("schema.registry.ssl.key.password"), format!("${{env:{prefix}SSL_KEY_PASSWORD}}"));
        }
    }

    fn add_sasl(&self, settings: &mut LoginSettings) {
        if let Some(sasl) = login::security(self.environment).and_then(|security| security.sasl.as_ref()) {
            let module = if sasl.mechanism == SaslMechanism::Plain { "plain.Plain" } else { "scram.Scram" };
            let options = r#"username="${env:TOPOLOGY_SASL_USERNAME}" password="${env:TOPOLOGY_SASL_PASSWORD}""#;
            settings.set("sasl.mechanism", login::mechanism(sasl.mechanism));
            settings.set("sasl.jaas.config", format!("{SECURITY}.{module}LoginModule required {options};"));
        } else if let Some(region) = self.value(CLUSTER, "AWS_REGION") {
            settings.set("sasl.mechanism", "AWS_MSK_IAM");
            settings.set("sasl.jaas.config", "software.amazon.msk.auth.iam.IAMLoginModule required;");
            settings.set("sasl.client.callback.handler.class", "software.amazon.msk.auth.iam.IAMClientCallbackHandler");
            settings.notes.push(format!(
                "Add software.amazon.msk:aws-msk-iam-auth to the class path, and set AWS_REGION={region}."
            ));
        } else if let Some(token) = login::cluster_token(self.environment) {
            self.add_oauth(settings, token);
        }
    }

    fn add_oauth(&self, settings: &mut LoginSettings, token: &TokenSource) {
        let option = |name: &str, value: &str| format!(" {name}={}", serde_json::Value::from(value));
        let mut options = self.values(CLUSTER, &[("clientId", "OAUTH_CLIENT_ID"), ("scope", "OAUTH_SCOPE")]);
        if matches!(token, TokenSource::Oidc(_)) {
            settings.set("sasl.oauthbearer.header.urlencode", "true");
            options.push(("clientSecret", format!("${{env:{CLUSTER}OAUTH_CLIENT_SECRET}}")));
        }
        let extensions = pairs(self.value(CLUSTER, "SASL_EXTENSIONS"));
        let extensions = extensions.map(|(name, value)| option(&format!("extension_{name}"), value));
        let options: String = options.iter().map(|(name, value)| option(name, value)).chain(extensions).collect();
        settings.set("sasl.mechanism", "OAUTHBEARER");
        settings.set("sasl.jaas.config", format!("{SECURITY}.oauthbearer.OAuthBearerLoginModule required{options};"));
        let file =
            self.value(CLUSTER, "OAUTH_TOKEN_FILE").map(|path| format!("file:{}", utf8_percent_encode(path, ESCAPED)));
        let endpoint = self.value(CLUSTER, "OAUTH_TOKEN_ENDPOINT").filter(|_| is_standard_oidc(token));
        let Some(url) = file.as_deref().or(endpoint) else {
            return settings.notes.push(self.callback_note("a sasl.login.callback.handler.class", CLUSTER, token));
        };
        settings.set(
            "sasl.login.callback.handler.class",
            format!("{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler"),
        );
        settings.set("sasl.oauthbearer.token.endpoint.url", url);
        settings.notes.push(format!("Add org.bitbucket.b_c:jose4j to the class path, and start the JVM with -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={url}"));
    }
}

fn unprefixed(property: &'static str) -> &'static str {
    property.trim_start_matches("schema.registry.")
}
