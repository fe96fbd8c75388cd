//! Runs `plan`, `apply` and the other provisioning commands against the embedded cluster.

mod acls;
mod external;
mod flow_edits;
mod frozen_broker;
mod ownership;
mod permissions;
mod prefixes;
mod replicas;
mod risks;
mod sequences;
mod target;
mod throttles;
mod users;
