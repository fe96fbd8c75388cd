//! Serves the embedded cluster with the settings of `topology cluster serve`, until it is killed.
//!
//! The `services` benchmark has only a debug CLI, whose brokers would limit the throughput of both sides. This program has the
//! optimised brokers without a release build of the CLI.

use broker::Cluster;

fn main() -> Result<(), broker::Error> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let ["--ports", ports, "--data", directory] = args[..] else {
        panic!("usage: embedded-cluster --ports PORT,... --data DIR");
    };
    let builder = Cluster::builder()
        .ports(ports.split(',').map(|port| port.parse::<u16>().expect("a port is a number")))
        .folder(directory)
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS");
    broker::serve(&builder, |_| {}, std::future::pending())
}
