//! `plan`, `apply` and `drift` with limited ACLs, on Apache Kafka.

use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::scenarios::permissions::{self, Listeners};

fn listeners(kafka: &Kafka) -> Listeners<'_> {
    Listeners { admin: &kafka.addresses()[0], sasl: &kafka.sasl_addresses()[0] }
}

#[test]
fn first_acls_and_validation_on_apache_kafka() {
    // The shared cluster has `allow.everyone.if.no.acl.found=true`, and these ACLs cover only the topic `fares`.
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    permissions::the_first_acl_closes_a_resource(listeners(&kafka));
    permissions::the_brokers_validate_the_plan(listeners(&kafka));
}

#[cfg(test)]
mod closed {
    use super::*;

    #[test]
    fn limited_principals_on_apache_kafka() {
        let kafka = Kafka::single(&[("allow.everyone.if.no.acl.found", "false")]);
        permissions::the_documented_acls_suffice(listeners(&kafka));
        topology_tests::scenarios::teams::teams_share_a_cluster(listeners(&kafka));
        permissions::unreadable_resources_are_not_reported_as_unchanged(listeners(&kafka));
        permissions::a_principal_does_not_lock_itself_out(listeners(&kafka));
    }
}
