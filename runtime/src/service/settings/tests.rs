//! Tests of the environment variables of a service.

use super::*;

fn read(variables: &[(&str, &str)]) -> Result<Settings, SettingsError> {
    Settings::read(Environment::of(variables))
}

/// The problems reported for these variables and a valid broker list, one per line.
fn problems(variables: &[(&str, &str)]) -> Vec<String> {
    let all: Vec<_> = [("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092")].iter().chain(variables).copied().collect();
    let message = read(&all).err().map(|error| error.to_string()).unwrap_or_default();
    message.lines().skip(1).map(|line| line.trim().to_owned()).collect()
}

#[test]
fn needs_only_the_brokers() {
    let settings = read(&[("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092")]).unwrap();
    assert_eq!(settings.bootstrap_servers(), "b:9092");
    assert_eq!(settings.http_listen(), "127.0.0.1:0");
    assert_eq!(settings.instance(), "0");
    assert!(settings.registry().is_none());
    assert_eq!(settings.stuck_after(), Some(Duration::from_mins(1)));
}

#[test]
fn refuses_a_prefix_that_would_be_ignored() {
    for (variable, value, expected) in [
        ("TOPOLOGY_KAFKA_PREFIX", "dev.", "set it in the environment of the process"),
        ("TOPOLOGY_KAFKA_PREFIX", "dev/", "found `dev/`"),
        ("TOPOLOGY_KEY_VERSIONS", "guests=0", "found `guests=0`"),
        ("TOPOLOGY_UNPREFIXED_TOPICS", "rates", "set it in the environment of the process"),
        ("TOPOLOGY_PREFIX", "dev.", "did you mean `TOPOLOGY_KAFKA_PREFIX`?"),
    ] {
        let problems = problems(&[(variable, value)]);
        assert!(matches!(&problems[..], [one] if one.ends_with(expected)), "{problems:?}");
    }
    // Earlier releases pass the variable to librdkafka as `prefix`. They refuse to start only if librdkafka rejects it.
    assert!(properties::fault("prefix", "dev.").is_some());
}

#[test]
fn reports_all_problems_at_once() {
    let error = read(&[
        ("TOPOLOGY_HTTP_LISTEN", "nowhere"),
        ("TOPOLOGY_LOG_FORMAT", "xml"),
        ("TOPOLOGY_SCHEMA_REGISTRY_URL", "registry:8081"),
        ("TOPOLOGY_KAFKA_ENABLE_IDEMPOTENCE", "false"),
    ])
    .unwrap_err();
    assert_eq!(
        error.to_string(),
        "the service's environment variables are not valid:\
         \n  TOPOLOGY_KAFKA_ENABLE_IDEMPOTENCE: `enable.idempotence` cannot be changed: without it a retry could write a record twice or out of order\
         \n  TOPOLOGY_BOOTSTRAP_SERVERS: not set; expected the bootstrap brokers as host:port,...\
         \n  TOPOLOGY_SCHEMA_REGISTRY_URL: expected a URL that begins with http:// or https://\
         \n  TOPOLOGY_HTTP_LISTEN: expected host:port, found `nowhere`\
         \n  TOPOLOGY_LOG_FORMAT: expected text or json, found `xml`"
    );
}

#[test]
fn passes_librdkafka_properties() {
    let settings = read(&[
        ("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092"),
        ("TOPOLOGY_KAFKA_LINGER_MS", "0"),
        ("TOPOLOGY_KAFKA_ENABLE_IDEMPOTENCE", "true"),
    ])
    .unwrap();
    let properties: Vec<_> = settings.kafka().collect();
    assert_eq!(properties, [("enable.idempotence", "true"), ("linger.ms", "0")]);
}

#[test]
fn never_prints_a_secret() {
    let settings = read(&[
        ("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092"),
        ("TOPOLOGY_SCHEMA_REGISTRY_URL", "http://r"),
        ("TOPOLOGY_SCHEMA_REGISTRY_USERNAME", "me"),
        ("TOPOLOGY_SCHEMA_REGISTRY_PASSWORD", "hunter2"),
        ("TOPOLOGY_SASL_PASSWORD", "hunter2"),
        ("TOPOLOGY_KAFKA_SASL_PASSWORD", "hunter2"),
    ])
    .unwrap();
    let printed = format!("{settings:?}");
    assert!(printed.contains("***") && !printed.contains("hunter2"), "{printed}");
}

#[test]
fn reports_the_missing_feature_of_a_secure_protocol() {
    let message = problems(&[("TOPOLOGY_SECURITY_PROTOCOL", "SASL_SSL")]);
    assert_eq!(message.is_empty(), cfg!(feature = "tls"), "{message:?}");
    assert!(message.iter().all(|problem| problem.contains("`sasl_ssl` needs the cargo feature `tls`")), "{message:?}");
}

#[test]
fn rejects_a_misspelt_log_level() {
    for wrong in
        ["inf", "warning", "banana", "info,debg", "info,kafka:debug", "kafka=debg", "info,kafka=", "warn ,info"]
    {
        let message = problems(&[("TOPOLOGY_LOG", wrong)]);
        assert!(
            message.len() == 1 && message[0].contains("off, error, warn, info, debug or trace"),
            "{wrong}: {message:?}"
        );
    }
    for right in
        ["info", "WARN", "off", "3", "info,kafka=debug", "kafka=trace", "info,shop_billing", "warn,a::b=off,", ""]
    {
        assert!(problems(&[("TOPOLOGY_LOG", right)]).is_empty(), "{right}");
    }
}

#[test]
fn suggests_the_nearest_variable() {
    let message =
        problems(&[("TOPOLOGY_LOGS", "info"), ("TOPOLGY_INSTANCE", "1"), ("TOPOLOGY_ENV", "local"), ("PATH", "/")]);
    let expected = [
        "TOPOLOGY_LOGS: unknown variable; did you mean `TOPOLOGY_LOG`?",
        "TOPOLGY_INSTANCE: unknown variable; did you mean `TOPOLOGY_INSTANCE`?",
    ];
    assert_eq!(message, expected);
}

#[test]
fn lists_the_allowed_values() {
    let wrong = [
        ("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092,c:port", "found `c:port`"),
        ("TOPOLOGY_SECURITY_PROTOCOL", "tls", "plaintext, ssl, sasl_plaintext or sasl_ssl, found `tls`"),
        ("TOPOLOGY_SASL_MECHANISM", "scram", "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, found `SCRAM`"),
        ("TOPOLOGY_SASL_MECHANISM", "gssapi", "has no Kerberos"),
        ("TOPOLOGY_STATE_MEMORY", "128", "such as 512MiB or 2GiB, found `128`"),
        ("TOPOLOGY_STATE_MEMORY", "0MiB", "a size of at least 1MiB"),
        ("TOPOLOGY_STUCK_AFTER", "60", "a duration such as 90s or 5m, or off, found `60`"),
        ("TOPOLOGY_AUTO_MIGRATE", "yes", "on or off, found `yes`"),
        ("TOPOLOGY_ON_GAP", "fail", "warn or stop, found `fail`"),
        ("TOPOLOGY_KAFKA_LINGER_MS", "soon", "linger.ms"),
        ("TOPOLOGY_KAFKA_LINGR_MS", "5", "lingr.ms"),
        ("TOPOLOGY_SCHEMA_REGISTRY_URL", "http://a:1,http://b:1", "one URL"),
    ];
    for (variable, value, expected) in wrong {
        let message = problems(&[(variable, value)]);
        assert!(message.len() == 1 && message[0].starts_with(variable) && message[0].contains(expected), "{message:?}");
    }
    for right in ["90s", "5m", "500ms", "1h", "off"] {
        assert!(problems(&[("TOPOLOGY_STUCK_AFTER", right)]).is_empty(), "{right}");
    }
    for right in ["localhost", "b:9092, c:9092", "PLAINTEXT://b:9092", "[::1]:9092", "::1"] {
        assert!(problems(&[("TOPOLOGY_BOOTSTRAP_SERVERS", right)]).is_empty(), "{right}");
    }
}

#[test]
fn has_one_name_for_each_property() {
    let settings = read(&[
        ("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092"),
        ("TOPOLOGY_KAFKA_DELIVERY_TIMEOUT_MS", "9000"),
        ("TOPOLOGY_KAFKA_COMPRESSION_CODEC", "none"),
    ])
    .unwrap();
    let properties: Vec<_> = settings.kafka().collect();
    assert_eq!(properties, [("compression.type", "none"), ("message.timeout.ms", "9000")]);

    let both = [("TOPOLOGY_KAFKA_DELIVERY_TIMEOUT_MS", "9000"), ("TOPOLOGY_KAFKA_MESSAGE_TIMEOUT_MS", "8000")];
    let message = problems(&both);
    assert!(message[0].contains("the same property as TOPOLOGY_KAFKA_DELIVERY_TIMEOUT_MS"), "{message:?}");
    assert!(problems(&[("TOPOLOGY_KAFKA_ISOLATION_LEVEL", "dirty")])[0].contains("librdkafka rejects"));
    assert!(problems(&[("TOPOLOGY_KAFKA_REQUEST_REQUIRED_ACKS", "1")])[0].contains("records could be lost"));
}

#[test]
fn never_repeats_the_value_of_a_property() {
    let message = problems(&[("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "hunter2")]);
    assert!(message.len() == 1 && !message[0].contains("hunter2"), "{message:?}");
}

#[test]
fn serves_state_only_on_loopback_by_default() {
    let is_open = |state: &str, address: &str| {
        let settings = read(&[("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092"), ("TOPOLOGY_HTTP_STATE", state)]).unwrap();
        settings.http_state().is_open(address.parse().unwrap())
    };
    let (local, open) = ("127.0.0.1:80", "0.0.0.0:80");
    assert_eq!(["", "on", "off", "report:80"].map(|state| is_open(state, local)), [true, true, false, true]);
    assert_eq!(["", "on", "off", "report:80"].map(|state| is_open(state, open)), [false, true, false, true]);
    let expected = "TOPOLOGY_HTTP_STATE: expected on, off or host:port, found `yes`";
    assert_eq!(problems(&[("TOPOLOGY_HTTP_STATE", "yes")]), [expected]);
}

#[test]
fn prefers_the_state_dir_variable_and_accepts_its_alias() {
    let directory = |variables: &[(&str, &str)]| {
        let settings = read(&[&[("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092")], variables].concat()).unwrap();
        settings.state_dir().map(Path::to_path_buf)
    };
    let (new, old) = (("TOPOLOGY_STATE_DIR", "/new"), ("TOPOLOGY_STATE_FOLDER", "/old"));
    assert_eq!(directory(&[]), None);
    assert_eq!(directory(&[old]), Some(PathBuf::from("/old")));
    assert_eq!(directory(&[new]), Some(PathBuf::from("/new")));
    assert_eq!(directory(&[new, old]), Some(PathBuf::from("/new")));
}

#[test]
fn accepts_durations_of_several_units() {
    let settings = read(&[
        ("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092"),
        ("TOPOLOGY_STUCK_AFTER", "1h30m"),
        ("TOPOLOGY_REJOIN_WITHIN", "1m30s"),
    ])
    .unwrap();
    assert_eq!(settings.stuck_after(), Some(Duration::from_mins(90)));
    assert_eq!(settings.rejoin_within(), Some(Duration::from_secs(90)));
}
