//! The harness that the test suites and the benchmarks share.
//!
//! Every function panics if its setup or its assertion fails, and every process is killed when its value is dropped.
//!
//! The product:
//!
//! * [`binary`]: runs `topology`, and captures its exit code and output.
//! * [`project`], [`team`]: projects and manifests that a test may change.
//! * [`cluster`], [`registry`], [`console`], [`up`]: the commands that keep running, as child processes.
//! * [`deployed`]: the containers and units of an export, as local processes.
//!
//! Its peers:
//!
//! * [`kafka`], [`jars`]: Apache Kafka and Java libraries, to compare the product with.
//! * [`apicurio`]: another schema registry.
//! * [`connect`]: a Kafka Connect worker.
//! * [`postgres`], [`mariadb`]: database servers.
//! * [`kubernetes`]: the control plane of Kubernetes, and a stand-in for the kubelet.
//! * [`browser`]: headless Chromium.
//! * [`mock_server`]: an HTTP server whose responses the test provides.
//! * [`network`]: proxies that make Kafka and HTTP servers look remote, and count their traffic.
//! * [`late_requests`]: a Kafka proxy that delivers `EndTxn` requests late.
//! * [`protocol`], [`latin1_header`]: Kafka requests and records that client libraries cannot send.
//!
//! Building blocks:
//!
//! * [`process`]: a child process that is killed on drop.
//! * [`admin`]: creates topics, and runs asynchronous clients.
//! * [`ports`]: free ports.
//! * [`poll`]: waits for a condition, instead of sleeping for a fixed time.
//! * [`released`], [`json_fields`]: the fixtures of the releases, and the output to compare with them.
//!
//! [`scenarios`] has the tests that several suites run, on different clusters.
#![expect(clippy::missing_panics_doc, reason = "any failure panics, as in a test")]

pub mod admin;
pub mod apicurio;
pub mod binary;
pub mod browser;
mod class_archive;
pub mod cluster;
pub mod connect;
pub mod console;
pub mod deployed;
mod file_lock;
pub mod jars;
pub mod json_fields;
pub mod kafka;
pub mod kubernetes;
pub mod late_requests;
pub mod latin1_header;
pub mod mariadb;
pub mod mock_server;
pub mod network;
pub mod poll;
pub mod ports;
pub mod postgres;
pub mod process;
pub mod project;
pub mod protocol;
pub mod registry;
pub mod released;
pub mod scenarios;
pub mod team;
pub mod up;
