//! Lists SCRAM users.

use std::collections::BTreeMap;

use krafka::admin::DescribeUserScramCredentialsOptions;
use krafka::error::KrafkaError;
use schema::internal::CollectMap as _;
use topology::internal::ir::{Credentials, ScramMechanism};

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::withheld;
use crate::model::error::Error;
use crate::model::reply::Reply;

impl Cluster {
    /// Lists all SCRAM users with their mechanisms and iterations.
    pub(crate) async fn users(&self) -> Result<Reply<BTreeMap<String, Credentials>>, Error> {
        // A null list also means all users, but Apache Kafka then sends no response instead of an authorization error.
        let all_users = Some(Vec::new());
        let request =
            self.admin.describe_user_scram_credentials(all_users, DescribeUserScramCredentialsOptions::default());
        let response = match request.await {
            Ok(response) => response,
            Err(error) => return withheld(error, "list its SCRAM users"),
        };
        let credentials = |(name, infos): (String, Result<Vec<krafka::admin::ScramCredentialInfo>, KrafkaError>)| {
            let known = infos.ok()?.into_iter().filter_map(|info| {
                Some((mechanism(info.mechanism)?, u32::try_from(info.iterations).unwrap_or_default()))
            });
            Some((name, known.collect_map()))
        };
        Ok(Reply::Told(response.into_iter().filter_map(credentials).collect_map()))
    }
}

/// `None` for a mechanism of a newer Kafka version.
fn mechanism(mechanism: krafka::auth::ScramMechanism) -> Option<ScramMechanism> {
    match mechanism {
        krafka::auth::ScramMechanism::Sha256 => Some(ScramMechanism::Sha256),
        krafka::auth::ScramMechanism::Sha512 => Some(ScramMechanism::Sha512),
        _ => None,
    }
}
